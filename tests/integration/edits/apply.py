"""apply.py [PATTERN]: applies the edits of table.py, for test_edits.sh.

Each case has two small trees of its own. It copies them, makes the edit while a key is deleted, and checks the copy,
the status and the log. The functions in MODES are the ways in which an edit takes effect.
"""
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import zlib

from stores import STORES, changed
from table import ALL, ANEW, EDITS, KEPT, OTHER_DATA

BEFORE, AFTER = 0, 1
FIRST_KEYS = {"still": "1", "beat": "1", "gone": "1", "other-beat": "1", "other-gone": "1"}
WARNING = "--list foreign"
QUESTION = "the target has an earlier copy"
ROUTES_PER_AGENT = 30
PATIENCE_S = 120
NUMBERS = itertools.count(1000)


class Failure(Exception):
    pass


def kvmirror(*words, code=0, env=None):
    """Returns the output of a command that must end with this code."""
    done = subprocess.run([os.environ["KVMIRROR_RELEASE"], *words], capture_output=True, text=True, env=env, check=False)
    if code is not None and done.returncode != code:
        raise Failure(f"{' '.join(words)} ended with {done.returncode}: {done.stdout}{done.stderr}")
    return done


class Case:
    def __init__(self, edit, backend, mode, side, undoes):
        step = -1 if undoes else 1
        self.edit, self.mode, self.side = edit, mode, side
        self.uris, self.settings = edit.uris[::step], edit.settings[::step]
        self.id = f"r{next(NUMBERS)}"
        self.title = f"{mode}, {backend} at {side}: " + " -> ".join(repr(u or s or "") for u, s in zip(self.uris, self.settings))
        self.stores = {end: STORES[backend if side in (end, "both") else "partner"] for end in ("source", "target")}
        self.starts_anew = edit.ledger == ANEW or (mode == "nightly" and edit.ledger != KEPT)
        self.keys = {}  # that both ends must have
        self.leftovers = {}  # that only the target must have
        self.has_failed = False

    def fail(self, why):
        self.has_failed = True
        print(f"FAIL: {self.id}, {self.title}: {why}")

    def route(self, when):
        route = dict(self.settings[when])
        route["name"] = self.id + route.get("name", "")
        for end, store in self.stores.items():
            route[end] = store.uri(self.uris[when] if self.side in (end, "both") else "", self.id + end)
        if re.search("[?&](user|token|digest|cert)=", route["source"]) and "://" in route["target"]:
            route["target"] += "&acls=open" if "?" in route["target"] else "?acls=open"  # no server here checks a login
        return route

    def routes(self, when):
        route = self.route(when)
        if self.mode != "pair":
            return [route]
        reverse = route | {"name": self.id + "reverse", "source": route["target"], "target": route["source"]}
        if "prefer" in route:
            reverse["prefer"] = "source" if route["prefer"] == "target" else "target"
        return [route, reverse]

    def write(self, end, changes):
        self.stores[end].write(self.id + end, changes)
        self.keys = changed(self.keys, changes)

    def change_keys(self, end="source"):
        self.write(end, {"gone": None, "new": "1"})
        if not self.starts_anew:  # a new ledger would rightly wait before it overwrites
            self.write(end, {"beat": "2"})
        if self.starts_anew or self.settings[AFTER].get("delete") == "never":
            self.leftovers = {"gone": "1"}

    # These three return what is wrong, or None.

    def check_keys(self):
        for end, expected in ("target", self.keys | self.leftovers), ("source", self.keys):
            if (found := self.stores[end].read(self.id + end)) != expected:
                return f"the {end} has {found}, not {expected}"
        return None

    def check_route(self, status):
        if self.starts_anew and self.leftovers:
            reason = (status.get("advice") or {}).get("reason")
            return None if reason == "ledger_lost" and status["held_keys"] == 1 else f"no question: {status['health']}"
        if status["phase"] != "FOLLOWING" or status["health"]["level"] != "fine" or status["intents"]:
            return f"{status['name']} is {status['phase']}: {status['health']}"
        if status["conflicts"] or status["foreign"] > len(self.leftovers):
            return f"{status['conflicts']} conflicts, {status['foreign']} foreign keys"
        return None

    def check_log(self, log):
        if self.starts_anew:
            return None if QUESTION in log else f"no question in: {log}"
        alarm = re.search(f".*({WARNING}|{QUESTION}|new ledger|different store|is another one).*", log)
        return alarm and f"a false alarm: {alarm[0]}"


def alive(cases):
    return [case for case in cases if not case.has_failed]


class Agent:
    """Runs the routes of several cases for the length of a `with` block."""

    def __init__(self, cases, when, name="first", **top_level):
        self.cases, self.top_level = cases, top_level
        self.base = pathlib.Path(f"{cases[0].id}-{name}")
        self.conf, self.log = self.base.with_suffix(".yaml"), self.base.with_suffix(".out")
        self.configure(when)

    def __enter__(self):
        with self.log.open("a") as log:
            command = ["setpriv", "--pdeathsig", "KILL", os.environ["KVMIRROR"], "run", "-c", self.conf]
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self.process.terminate()
        if self.process.wait(PATIENCE_S) != 0:
            raise Failure(f"the agent ended with {self.process.returncode}: {self.log.read_text()[-2000:]}")

    def configure(self, when):
        self.when = when
        routes = [route for case in self.cases for route in case.routes(when)]
        self.conf.write_text(json.dumps({"state": f"{self.base}.state", **self.top_level, "routes": routes}, indent=1))

    def command(self, *words, **rest):
        return kvmirror(*words, "-c", str(self.conf), **rest)

    def for_each_route(self, *words):
        for case in alive(self.cases):
            try:
                self.command(*words, case.route(self.when)["name"])
            except Failure as failure:
                case.fail(failure)

    def switch(self, *options):
        self.command("cutover", *(case.id for case in alive(self.cases)), "--quiet", "0.1", *options)

    def await_routes(self, check, suffix=""):
        """Waits until check(case, status of a route) finds nothing wrong."""
        deadline = time.monotonic() + PATIENCE_S
        waiting = [(case, route["name"] + suffix) for case in alive(self.cases) for route in case.routes(self.when)]
        while waiting:
            time.sleep(0.2)
            if self.process.poll() is not None:
                raise Failure("the agent has ended")
            answer = json.loads(self.command("status", "--json", code=None).stdout or "{}")
            routes = {route["name"]: route for route in answer["routes"]} if answer.get("pid") == self.process.pid else {}
            faults = {(case, name): check(case, routes[name]) if name in routes else f"no route {name}" for case, name in waiting}
            waiting = [key for key, fault in faults.items() if fault]
            if time.monotonic() > deadline:
                for case, name in waiting:
                    case.fail(faults[case, name])
                return

    def await_copies(self, suffix=""):
        self.await_routes(lambda case, status: case.check_route(status) or case.check_keys(), suffix)

    def pause(self):
        self.for_each_route("ctl", "pause")
        self.await_routes(lambda _, status: status["phase"] != "PAUSED" and "it is not paused")

    def check_outcome(self, suffix=""):
        self.await_copies(suffix)
        lines = self.log.read_text().splitlines()
        for case in alive(self.cases):
            if fault := case.check_log("\n".join(line for line in lines if f'"route":"{case.id}' in line)):
                case.fail(fault)


# ---- the modes ----

def restart(cases):
    with Agent(cases, BEFORE) as agent:
        agent.await_copies()
    for case in cases:
        case.change_keys()
        if case.mode == "pair":
            case.write("target", {"other-gone": None, "other-beat": "2"})
    with Agent(cases, AFTER) as agent:
        agent.check_outcome()


def reload(cases):
    with Agent(cases, BEFORE) as agent:
        agent.await_copies()
        agent.pause()
        for case in cases:
            case.change_keys()
        agent.configure(AFTER)
        answer = agent.command("ctl", "reload")
        for case in alive(cases):
            if bool(re.search(f"status {case.id}.*{WARNING}", answer.stdout + answer.stderr)) != case.starts_anew:
                case.fail(f"ctl reload {'does not warn' if case.starts_anew else 'warns'}")
        agent.for_each_route("ctl", "resume")
        agent.check_outcome()


def rolling_update(cases):
    """The second agent has the edit, and gets its ledgers from the journals."""
    with Agent(cases, BEFORE, ha={"ttl": "20s"}) as first:
        first.await_copies()
        with Agent(cases, AFTER, "second", ha={"ttl": "20s"}) as second:
            second.for_each_route("wait", "--timeout", f"{PATIENCE_S}s")
        first.await_copies()
    for case in cases:
        case.change_keys()
    with second:
        second.check_outcome()


def switched(cases):
    with Agent(cases, BEFORE) as agent:
        agent.await_copies()
        agent.switch()
        agent.await_copies("-back")
    for case in cases:
        case.change_keys("target")
    with Agent(cases, AFTER) as agent:
        agent.check_outcome("-back")
        agent.switch("--back")
        for case in alive(cases):
            case.write("source", {"other-gone": None})
        agent.check_outcome()


def sync_once(case, when, code=0):
    route = case.route(when)
    del route["name"]
    words = [route.pop("source"), route.pop("target")]
    for name, value in route.items():
        option = "--" + name.replace("_", "-")
        words += [option] if name == "allow_empty" else [option, value]
    if case.mode == "sync":
        words += ["--state", f"{case.id}.state"]
    return kvmirror("sync", *words, code=code, env=os.environ | {"XDG_STATE_HOME": os.path.abspath(case.id)}).stderr


def check_second_sync(case):
    has_same_file = case.mode == "sync" or case.uris[BEFORE] == case.uris[AFTER]
    if has_same_file and case.starts_anew:
        log = sync_once(case, AFTER, code=2)
        return None if "belongs to a different" in log else log
    log = sync_once(case, AFTER, code=1 if case.starts_anew else 0)
    return case.check_keys() or case.check_log(log)


def sync(cases):
    for case in cases:
        try:
            sync_once(case, BEFORE)
            case.change_keys()
            if fault := check_second_sync(case):
                case.fail(fault)
        except Failure as failure:
            case.fail(failure)


# "sync" has --state, and "nightly" has not.
MODES = {"restart": restart, "reload": reload, "sync": sync, "nightly": sync, "ha": rolling_update, "pair": restart, "switched": switched}


# ---- the table ----

def settings_in_error(route):
    """The program lists the known settings when it refuses another."""
    pathlib.Path("unknown.yaml").write_text(json.dumps({"routes": [route]}))
    return re.search("takes: (.*)", kvmirror("check", "-c", "unknown.yaml", code=2).stderr)[1].split(", ")


def names_in_program():
    names = {*settings_in_error({"no_setting": 1}), *settings_in_error({"verify": {"no_setting": 1}})}
    for backend in map(json.loads, kvmirror("backends", "--json").stdout.splitlines()):
        names |= {f"{backend['name']} {option}" for option in ["prefix", *(row["name"] for row in backend["options"])]}
    return names


def names_in_table():
    names = {"source", "target", *OTHER_DATA}
    for edit in EDITS:
        for name, value in edit.settings[AFTER].items():
            names |= {name, *value} if isinstance(value, dict) else {name}
        names |= {f"{backend} {option}" for backend in edit.backends.split() for option in re.findall(r"[?&](\w+)=", edit.uris[AFTER])}
    return names


def combinations(edit):
    for backend, mode, side in itertools.product(edit.backends.split(), edit.modes.split(), edit.sides.split()):
        for undoes in False, True:
            yield Case(edit, backend, mode, side, undoes)


def sample(cases):
    """One case of each edit; of those that run in all modes, one in each. A new row does not change the others' cases."""
    shuffled = sorted(cases, key=lambda case: zlib.crc32(case.title.encode()))
    return list({(id(case.edit), case.mode if case.edit.modes == ALL else None): case for case in shuffled}.values())


def run_batch(cases):
    for case in cases:
        case.write("source", FIRST_KEYS)
    try:
        MODES[cases[0].mode](cases)
    except Failure as failure:
        cases[0].fail(f"or another route of its agent: {failure}")


def main():
    if unmatched := names_in_program() ^ names_in_table():
        sys.exit(f"table.py and the program differ in: {', '.join(sorted(unmatched))}")
    cases = [case for edit in EDITS for case in combinations(edit)]
    if len(sys.argv) > 1:
        cases = [case for case in cases if re.search(sys.argv[1], case.title)]
    elif not os.environ.get("KVTEST_LONG"):
        cases = sample(cases)
    for mode in MODES:
        began = time.monotonic()
        chosen = [case for case in cases if case.mode == mode]
        for first in range(0, len(chosen), ROUTES_PER_AGENT):
            run_batch(chosen[first:first + ROUTES_PER_AGENT])
        print(f"# {mode}: {len(chosen)} cases, {time.monotonic() - began:.0f} s")
    sys.exit(not cases or alive(cases) != cases)


main()
