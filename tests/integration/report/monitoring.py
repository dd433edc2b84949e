#!/usr/bin/env python3
"""monitoring.py SCRAPE ROOT: do the alerts, the dashboard and the manual use
only metrics, labels and values that /metrics really has?

SCRAPE is the text of /metrics. Prints what is wrong, one line a fault, and
exits with 1 when there is any. With a third argument, a file, it also writes
the dashboard's queries there as recording rules, for `promtool check rules`.
"""

import json
import re
import sys

# Prometheus adds these to every series.
ADDED = {"instance", "job"}
# Their values depend on the agent, not on the program.
OPEN = {"route", "version", "revision", "backend", "le", "instance", "job"}
faults = []


def fault(where, what):
    faults.append(f"{where}: {what}")


def read_scrape(text):
    """{metric: type}, {metric: {label: values}}, both by the full name."""
    types, labels = {}, {}
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            _, _, name, kind = line.split(" ")
            types[name] = kind
        elif not line.startswith("#"):
            name, rest = re.match(r"(\w+)(.*)", line).groups()
            of = labels.setdefault(name, {})
            for label, value in re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', rest):
                of.setdefault(label, set()).add(value)
    return types, labels


def check_query(where, query, labels):
    """Every selector of the query must fit a series that there is."""
    found = False
    known = set(ADDED)
    for name, matchers in re.findall(
        r"\b((?:kvmirror|process)_\w+)(\{[^}]*\})?", query
    ):
        found = True
        if name not in labels:
            fault(where, f"no metric {name}")
            continue
        known |= set(labels[name])
        for label, op, value in re.findall(
            r'(\w+)\s*(=~|!~|!=|=)\s*"([^"]*)"', matchers
        ):
            if label not in labels[name] and label not in ADDED:
                fault(where, f"{name} has no label {label}")
            elif label not in OPEN:
                for one in value.split("|") if "~" in op else [value]:
                    if one not in labels[name][label]:
                        fault(where, f"{name} has no {label}={one}")
    if not found:
        fault(where, f"no metric of kvmirror in: {query}")
    for group in re.findall(
        r"\b(?:by|without|on|ignoring)\s*\(([^)]*)\)", query
    ):
        for label in re.findall(r"[^\s,]+", group):
            if label not in known:
                fault(where, f"no metric there has a label {label}")
    return known


def metrics_of(query):
    return set(re.findall(r"\b(?:kvmirror|process)_\w+", query))


def check_rules(text, labels):
    """Returns the alerts' names, each with its metrics. The file's form is
    promtool's business."""
    names = {}
    for block in re.split(r"(?m)^ *- alert: *", text)[1:]:
        name = block.split("\n", 1)[0]
        expr = re.search(r"(?ms)^ *expr: *(?:>-\n)?(.*?)^ *(?:for|labels):", block)
        known = check_query(name, expr[1], labels)
        for label in re.findall(r"\$labels\.(\w+)", block):
            if label not in known:
                fault(name, f"its text names a label {label}")
        if f"runbook: deploy/docs/on-call.md#{name.lower()}\n" not in block:
            fault(name, "its runbook is not its heading in the manual")
        names.setdefault(name, set()).update(metrics_of(expr[1]))
    return names


def check_dashboard(dashboard, labels):
    """Returns its queries."""
    queries = []
    ids = set()
    for panel in dashboard["panels"]:
        where = "dashboard, " + panel["title"]
        if panel["id"] in ids:
            fault(where, "its id is taken")
        ids.add(panel["id"])
        if panel["type"] != "row" and not panel.get("description"):
            fault(where, "no description")
        for target in panel.get("targets", []):
            known = check_query(where, target["expr"], labels)
            for label in re.findall(r"{{(\w+)}}", target.get("legendFormat", "")):
                if label not in known:
                    fault(where, f"its legend names a label {label}")
            queries.append(target["expr"])
    for variable in dashboard["templating"]["list"]:
        if variable["type"] == "query":
            check_query("dashboard, " + variable["name"], variable["query"]["query"], labels)
    return queries


def check_shown(alerts, queries):
    """The dashboard must show at least one metric of each alert."""
    shown = metrics_of(" ".join(queries))
    for name, metrics in alerts.items():
        if not metrics & shown:
            fault("dashboard", f"it shows nothing of {name}")


def check_metrics_page(page, types, labels):
    """metrics.md lists exactly the metrics, labels and values of the scrape."""
    rows = re.findall(r"(?m)^\| `((?:kvmirror|process)_\w+)` \| (\w+) \| (.*?) \| .* \|$", page)
    for name, kind, cell in rows:
        if types.get(name) != kind:
            fault("manual", f"{name} is no {kind}: {types.get(name)}")
            continue
        series = name if kind != "histogram" else name + "_count"
        have = {k: v for k, v in labels[series].items() if k != "route"}
        told = {
            label: set(re.findall(r"`(\w+)`", values))
            for label, values in re.findall(r"`(\w+)`(?:: ((?:`\w+`(?:, )?)+))?", cell)
        } if cell else {}
        for label, values in have.items():
            if label not in told:
                fault("manual", f"{name}: label {label} is missing")
            elif told[label] and told[label] != values:
                fault("manual", f"{name}: {label} has the values {sorted(values)}")
        if set(told) - set(have):
            fault("manual", f"{name} has no label {set(told) - set(have)}")
    listed = [name for name, _, _ in rows]
    for name in set(types) ^ set(listed):
        fault("manual", f"{name} is {'missing' if name in types else 'no metric'}")
    if len(listed) != len(set(listed)):
        fault("manual", "a metric is listed twice")


def check_alerts_page(page, alerts):
    """on-call.md has a section, which begins with a severity, for exactly these alerts."""
    found = re.findall(r"(?m)^### (Kvmirror\w+)\n\n(?:Critical|Warning): ", page)
    if set(found) != set(alerts):
        fault("manual", f"alerts of the sections: {set(found) ^ set(alerts)}")


def as_rules(queries):
    """The queries with Grafana's variables filled in."""
    out = "groups:\n- name: dashboard\n  rules:\n"
    for i, query in enumerate(queries):
        query = query.replace("$__rate_interval", "1m")
        query = re.sub(r"\$(instance|route)\b", ".*", query)
        out += f"  - record: query{i}\n    expr: {json.dumps(query)}\n"
    return out


def main():
    root = sys.argv[2]
    with open(sys.argv[1], encoding="utf-8") as f:
        types, labels = read_scrape(f.read())
    with open(root + "/deploy/prometheus/rules.yml", encoding="utf-8") as f:
        alerts = check_rules(f.read(), labels)
    with open(root + "/deploy/grafana/kvmirror.json", encoding="utf-8") as f:
        queries = check_dashboard(json.load(f), labels)
    check_shown(alerts, queries)
    with open(root + "/deploy/docs/on-call.md", encoding="utf-8") as f:
        check_alerts_page(f.read(), alerts)
    with open(root + "/deploy/docs/reference/metrics.md", encoding="utf-8") as f:
        check_metrics_page(f.read(), types, labels)
    if len(sys.argv) > 3:
        with open(sys.argv[3], "w", encoding="utf-8") as f:
            f.write(as_rules(queries))
    for line in faults:
        print(line)
    print(f"{len(types)} metrics, {len(alerts)} alerts, {len(queries)} queries")
    return 1 if faults or not alerts or not queries else 0


if __name__ == "__main__":
    sys.exit(main())
