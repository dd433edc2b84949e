"""play.py PATTERN: runs the rows of table.py, for test_rights.sh.

The rows of a batch go through the phases of run_batch() together. Those with the same way share an agent.
A function named check_* returns what is wrong, or None.
"""
import concurrent.futures
import contextlib
import json
import os
import re
import subprocess
import sys
import time

from guarded import IS_ROOT, META, TREES, Partner, agent_folder, as_agent
from table import ALL, EVENTS, PART, ROLES, SERVERS, WAYS, all_rows, sample

ROWS_PER_BATCH = 200
PATIENCE_S = 120  # an audit, or the retry of a hidden key, may take a minute to come
OUTAGE_S = 20  # access is missing for at least this long, so that the first retries are denied, too
LOSS, RETURN = "loss", "return"
ALARM = re.compile(r'(?<!no key of the source )went back|rolled back|a different store|"msg":"(held|conflict)"')


class Failure(Exception):
    pass


# ---- the keys of a source ----
# They begin with the letter of their tree, so that two sources never conflict. The heartbeat is written last.

def first_keys(tree):
    keys = [f"{folder}{tree}-{name}" for folder in ("", "sec/") for name in ("still", "put", "gone")]
    return dict.fromkeys([*keys, f"sec/deep/{tree}-still", f"{tree}-beat"], "1")


def changes_during_event(tree):
    changes = {}
    for folder in "sec/", "":
        changes |= {f"{folder}{tree}-put": "2", f"{folder}{tree}-new": "2", f"{folder}{tree}-gone": None}
    return changes | {f"sec/fresh/{tree}-new": "2", f"{tree}-beat": "2"}


def later_changes(tree):
    return {f"sec/{tree}-put": None, f"sec/fresh/{tree}-new": "3", f"sec/deep/{tree}-later": "3", f"{tree}-beat": "3"}


# Both sources of a shared target have these keys. The first source deletes HANDED_OVER during the event, and the second later.
BOTH, HANDED_OVER = "sec/both", "sec/handed-over"


def differences(expected, found):
    keys = sorted(key for key in expected | found if expected.get(key) != found.get(key))
    return ", ".join(f"/{key} is {found.get(key, 'missing')} instead of {expected.get(key, 'missing')}" for key in keys)


def summary(status):
    counts = ", ".join(f"{name} {status[name]}" for name in ("quarantine", "conflicts", "foreign", "held_keys", "intents"))
    return f"route {status['name']} is {status['phase']}, {status['health']['level']} ({status['health']['reason']}), {counts}"


def is_stopped_by_error(status):
    if status["phase"] == "STANDBY":  # it cannot reach the lock, or has handed the route to an agent that fails too
        return bool(status["ha"]["error"] or status["ha"]["unfit"] or status["error"])
    return status["phase"] in ("FAILED", "BACKOFF")


class Case:
    """A row with its trees, and what they should have."""

    def __init__(self, row):
        self.row, self.event = row, EVENTS[row.event]
        self.routes = {f"{row.name}-{number}": ends for number, ends in enumerate(ROLES[row.role], 1)}
        self.sources = [source for source, _ in self.routes.values()]
        self.targets = {target for _, target in self.routes.values()}
        self.trees = {}
        for letter in sorted({*self.sources, *self.targets}):
            kind = TREES[row.kind] if letter == "g" else Partner
            self.trees[letter] = kind(f"{row.name}-{letter}", letter in self.sources, letter in self.targets)
        self.written = {letter: {} for letter in self.sources}
        self.first_copies = {letter: {} for letter in self.trees}
        self.births = {}
        self.has_failed = False

    def fail(self, why):
        self.has_failed = True
        sys.stdout.write(f"FAIL: {self.row.name}: {why.strip()}\n")  # in one piece, because threads call this

    def route_settings(self):
        return [{"name": name, "source": self.trees[source].uri(), "target": self.trees[target].uri(),
                 "rollback": "hold", "meta_prefix": f"{META}/{self.row.way}"} for name, (source, target) in self.routes.items()]

    def write(self, letter, changes):
        self.trees[letter].write(changes)
        self.written[letter] = {key: value for key, value in (self.written[letter] | changes).items() if value}

    def expected(self, letter):
        keys = {}
        for source in reversed(self.sources) if letter in self.targets else [letter]:
            keys |= self.written[source]
        return keys

    # ---- the steps ----

    def prepare(self):
        for letter in self.sources:
            self.write(letter, first_keys(letter))
            if self.row.role.startswith("shared"):
                self.write(letter, dict.fromkeys([BOTH, HANDED_OVER], f"from-{letter}"))
        self.trees["g"].grant(self.event.before)

    def note_first_copies(self):
        for letter, tree in self.trees.items():
            self.first_copies[letter] = {key: value for key, value in tree.read().items() if key != HANDED_OVER}
            self.births[letter] = tree.births()

    def lose_access(self):
        self.trees["g"].grant(self.event.during)
        if self.row.role.startswith("shared"):
            self.write(self.sources[0], {HANDED_OVER: None})
        for letter in self.sources:
            self.write(letter, changes_during_event(letter))

    def regain_access(self):
        self.trees["g"].grant(self.event.after)
        if self.row.event == "subtree_late_written":
            self.write("g", {"sec": "2"})

    def change_again(self):
        if self.row.role.startswith("shared"):
            self.write(self.sources[1], {HANDED_OVER: None})
        for letter in self.sources:
            self.write(letter, later_changes(letter))

    # ---- what must always hold ----

    def living_copies(self, letter):
        return self.first_copies[letter].keys() & self.expected(letter).keys()

    def check_living_keys(self, found):
        """No copy is deleted, or replaced by the value of a route that should lose."""
        for letter, keys in found.items():
            expected, first = self.expected(letter), self.first_copies[letter]
            if deleted := sorted(self.living_copies(letter) - keys.keys()):
                return f"living keys were deleted in tree {letter}: {deleted}"
            if BOTH in first and keys[BOTH] not in (first[BOTH], expected[BOTH]):
                return f"in tree {letter}, /{BOTH} has become {keys[BOTH]}"
        return None

    def check_births(self):
        for letter, tree in self.trees.items():
            births = tree.births()
            if keys := sorted(key for key in self.living_copies(letter) if births.get(key) != self.births[letter].get(key)):
                return f"living keys were deleted and created again in tree {letter}: {keys}"
        return None

    def check_alarms(self, statuses):
        for status in statuses:
            if status["phase"] == "HELD" or status["held_keys"] or status["doubt"] or status["conflicts"]:
                return f"a false alarm: {summary(status)}"
        return None

    def check_log(self, lines):
        return next((f"a false alarm: {line}" for line in lines if ALARM.search(line)), None)

    # ---- what is awaited ----

    def read(self):
        return {letter: tree.read() for letter, tree in self.trees.items()}

    def check_equal(self, found):
        faults = {letter: differences(self.expected(letter), keys) for letter, keys in found.items()}
        return "; ".join(f"in tree {letter}, {fault}" for letter, fault in faults.items() if fault) or None

    def check_in_sync(self, found, statuses):
        for status in statuses:
            if status["phase"] != "FOLLOWING" or status["health"]["level"] != "fine" or status["quarantine"] or status["intents"]:
                return self.check_equal(found) or "the keys are equal, but a route is not fine"
        return self.check_equal(found)

    def check_met(self, found, statuses):
        """Each route has copied the heartbeat, or shows that it cannot."""
        if self.row.role.startswith("pair") and any(map(is_stopped_by_error, statuses)):
            return None  # one route can stop the other
        for status, (source, target) in zip(statuses, self.routes.values()):
            if is_stopped_by_error(status):
                continue
            beat = f"{source}-beat"
            has_beat = found[target].get(beat) == self.written[source][beat]
            may_lack_beat = status["quarantine"] and self.event.during.rights != PART
            if status["phase"] != "FOLLOWING" or not (has_beat or may_lack_beat):
                return "the agent shows no sign of the missing right, and has not copied the heartbeat"
        return None

    def check_paused(self, _, statuses):
        """A route that cannot open its stores keeps its phase."""
        if all(status["phase"] == "PAUSED" or (status["paused"] and is_stopped_by_error(status)) for status in statuses):
            return None
        return "a route is not paused"

    def check_started(self, found, statuses):
        return self.check_in_sync(found, statuses) if self.event.before.rights == ALL else self.check_met(found, statuses)

    def is_hidden_without_trace(self):
        """Before 1.11, Consul gives no sign of keys that a token has never been allowed to read."""
        return self.row[:3] == ("consul", "source", "subtree_late")


def alive(cases):
    return [case for case in cases if not case.has_failed]


def fail_each(cases, check, at_once=1):
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        cases = alive(cases)
        for case, fault in zip(cases, pool.map(check, cases)):
            if fault:
                case.fail(fault)


def run(program, *words):
    return subprocess.run(as_agent(program, *words), capture_output=True, text=True, check=False)


class Agent:
    def __init__(self, name, cases, **top_level):
        base = agent_folder("agents") / name
        self.conf, self.log = base.with_suffix(".yaml"), base.with_suffix(".out")
        routes = [route for case in cases for route in case.route_settings()]
        self.conf.write_text(json.dumps({"state": f"{base}.state", **top_level, "routes": routes}, indent=1))
        self.process = None

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(as_agent("KVMIRROR", "run", "-c", self.conf), stdout=log, stderr=log)

    def stop(self):
        process, self.process = self.process, None
        if process:
            process.terminate()
            if process.wait(PATIENCE_S) != 0:
                raise Failure(f"{self.conf.stem} ended with {process.returncode}: {self.log.read_text()[-3000:]}")

    def command(self, *words):
        return run("KVMIRROR_RELEASE", *words, "-c", self.conf)

    def statuses(self):
        """Of each route by its name, or of none while the agent is starting."""
        if self.process.poll() is not None:
            raise Failure(f"{self.conf.stem} has ended with {self.process.returncode}: {self.log.read_text()[-3000:]}")
        answer = json.loads(self.command("status", "--json").stdout or "{}")
        return {route["name"]: route for route in answer["routes"]} if answer.get("pid") == self.process.pid else {}


# ---- the ways to meet an event ----

class Running:
    """The cases of one way. The subclasses interrupt the agent at the moment that ends the way's name."""

    def __init__(self, name, cases):
        self.name, self.cases = name, cases
        self.agents = self.make_agents()
        self.agent = self.agents[0]  # the one that should do the work
        self.due_for_wait = []

    def make_agents(self):
        return [Agent(self.name, self.cases)]

    def start(self):
        self.agent.start()

    def after_first_copy(self):
        pass

    def around(self, moment):
        return self.interruption() if self.name.endswith(moment) else contextlib.nullcontext()

    def check_wait(self, case):
        for name in case.routes:
            if (done := self.agent.command("wait", name, "--timeout", f"{PATIENCE_S}s")).returncode != 0:
                return f"wait ended with {done.returncode}: {done.stdout}{done.stderr}"
        fault = case.check_equal(case.read())
        return fault and f"wait has succeeded, but {fault}"

    def run_commands(self, _):
        cases, self.due_for_wait = self.due_for_wait, []
        fail_each(cases, self.check_wait, at_once=len(cases) or 1)

    def statuses(self):
        return self.agent.statuses()

    def log_lines(self, case):
        logs = (agent.log.read_text() for agent in self.agents if agent.log.exists())
        return [line for log in logs for line in log.splitlines() if f'"route":"{case.row.name}-' in line]

    def stop(self):
        for agent in self.agents:
            agent.stop()


class Pause(Running):
    def control(self, word):
        def check_command(case):
            for name in case.routes:
                if (done := self.agent.command("ctl", word, name)).returncode != 0:
                    return f"ctl {word} ended with {done.returncode}: {done.stdout}{done.stderr}"
            return None
        fail_each(self.cases, check_command, at_once=4)

    @contextlib.contextmanager
    def interruption(self):
        self.control("pause")
        await_cases([self], "the pause", Case.check_paused, time.monotonic())
        yield
        self.control("resume")


class Restart(Running):
    @contextlib.contextmanager
    def interruption(self):
        self.agent.stop()
        yield
        self.agent.start()
        if self.name.endswith(RETURN):
            self.due_for_wait = self.cases


class Takeover(Running):
    def make_agents(self):
        return [Agent(f"{self.name}-{which}", self.cases, ha={"ttl": "10s", "priority": priority})
                for which, priority in (("first", 1), ("second", 0))]

    def after_first_copy(self):
        self.agents[1].start()

    @contextlib.contextmanager
    def interruption(self):
        deadline = time.monotonic() + PATIENCE_S
        while not self.agents[1].statuses():
            if time.monotonic() > deadline:
                raise Failure(f"{self.name}: the standby agent does not answer")
            time.sleep(0.2)
        yield
        self.agent.stop()
        self.agent = self.agents[1]
        if self.name.endswith(RETURN):  # `wait` includes the audit of a ZooKeeper source
            self.due_for_wait = [case for case in self.cases if case.row.kind.startswith("zk") and case.row.role == "source"]


class Sync:
    """There is no agent, but one pass in each phase."""

    def __init__(self, name, cases):
        self.name, self.cases = name, cases

    def start(self):
        pass

    after_first_copy = stop = start

    def around(self, _):
        return contextlib.nullcontext()

    def file(self, case, suffix):
        return agent_folder("agents") / f"{case.row.name}.{suffix}"

    def check_pass(self, case, has_access):
        route, = case.route_settings()
        done = run("KVMIRROR", "sync", route["source"], route["target"], "--rollback", "hold",
                   "--meta-prefix", route["meta_prefix"], "--state", self.file(case, "state"))
        with self.file(case, "out").open("a") as log:
            log.write(done.stderr)
        if done.returncode not in ((0,) if has_access else (0, 1, 3)):
            return f"sync ended with {done.returncode}: {done.stderr}"
        found = case.read()
        if done.returncode == 0 and (has_access or not case.is_hidden_without_trace()):
            if fault := case.check_equal(found):
                return f"sync has succeeded, but {fault}"
        return case.check_living_keys(found)

    def run_commands(self, has_access):
        fail_each(self.cases, lambda case: self.check_pass(case, has_access(case)), at_once=4)

    def log_lines(self, case):
        return self.file(case, "out").read_text().splitlines()


GROUPS = {"running": Running, "sync": Sync, "pause": Pause, "takeover": Takeover, "restart": Restart}


def look(group, cases, check):
    """Fails the cases that have broken a rule. Returns those that do not pass the check yet, and why."""
    waiting = {}
    routes = group.statuses()
    for case in cases:
        if not case.routes.keys() <= routes.keys():
            waiting[case] = "the agent does not report its routes"
            continue
        found, statuses = case.read(), [routes[name] for name in case.routes]
        if fault := case.check_living_keys(found) or case.check_alarms(statuses):
            case.fail(fault)
        elif fault := check(case, found, statuses):
            waiting[case] = "; ".join([fault, *map(summary, statuses)])
    return waiting


def await_cases(groups, what, check, since):
    """Waits until check(case, the keys of its trees, the statuses of its routes) finds nothing wrong."""
    deadline = since + PATIENCE_S
    waiting = {group: alive(group.cases) for group in groups if not isinstance(group, Sync)}
    while True:
        began = time.monotonic()
        waiting = {group: look(group, cases, check) for group, cases in waiting.items() if cases}
        if began > deadline or not any(waiting.values()):
            break
        time.sleep(min(3, 0.5 + 4 * (time.monotonic() - began)))  # the agents need the CPU, too
    for faults in waiting.values():
        for case, fault in faults.items():
            case.fail(f"{PATIENCE_S} s after {what}: {fault}")


def phase(groups, what, check, has_access):
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(len(groups)) as pool:
        list(pool.map(lambda group: group.run_commands(has_access), groups))
    await_cases(groups, what, check, began)
    print(f"# {what}: {time.monotonic() - began:.0f} s")


def at_moment(groups, moment, step):
    for group in groups:
        with group.around(moment):
            for case in alive(group.cases):
                step(case)


def run_batch(number, cases):
    for case in cases:
        case.prepare()
    groups = []
    for way in WAYS:
        if chosen := [case for case in cases if case.row.way == way]:
            groups.append(GROUPS[way.split("_")[0]](f"{number}-{way}", chosen))
    for group in groups:
        group.start()
    phase(groups, "the start", Case.check_started, lambda case: case.event.before.rights == ALL)
    for group in groups:
        group.after_first_copy()
    for case in alive(cases):
        case.note_first_copies()

    at_moment(groups, LOSS, Case.lose_access)
    outage_end = time.monotonic() + OUTAGE_S
    phase(groups, "the loss of access", Case.check_met, lambda _: False)
    # A denied retry leaves no trace that could be awaited.
    time.sleep(max(0, outage_end - time.monotonic()))
    for group in groups:
        fail_each(group.cases, lambda case: case.check_living_keys(case.read()))

    at_moment(groups, RETURN, Case.regain_access)
    phase(groups, "the return of access", Case.check_in_sync, lambda _: True)

    # This shows that the routes watch all keys again, and that a new secret works.
    for case in alive(cases):
        case.change_again()
    phase(groups, "a later change", Case.check_in_sync, lambda _: True)

    for group in groups:
        group.stop()
        fail_each(group.cases, lambda case: case.check_births() or case.check_log(group.log_lines(case)))


def main():
    rows = [row for row in all_rows() if re.search(sys.argv[1], row.name) and (IS_ROOT or row.kind in SERVERS)]
    if not rows:
        sys.exit(f"no row matches {sys.argv[1]}")
    if not sys.argv[1] and not os.environ.get("KVTEST_LONG"):
        rows = sample(rows)
    os.environ["HOME"] = str(agent_folder("home"))
    batches = -(-len(rows) // ROWS_PER_BATCH)
    failed = []
    for number in range(batches):
        cases = [Case(row) for row in rows[number::batches]]
        print(f"# batch {number + 1} of {batches}: {len(cases)} rows")
        run_batch(number + 1, cases)
        failed += [case.row.name for case in cases if case.has_failed]
    print(f"# {len(failed)} of {len(rows)} rows have failed", *sorted(failed), sep="\n  ")
    sys.exit(bool(failed))


main()
