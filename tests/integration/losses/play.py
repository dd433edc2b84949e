"""play.py PATTERN: runs the rows of table.py, for test_losses.sh.

Rows with the same way are the routes of one configuration. A function named check_* returns what is wrong, or None.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import signal
import sqlite3
import subprocess
import sys
import time

from sources import SOURCES
from stores import STORES
from table import LOSSES, WAYS, all_rows, sample

ROWS_PER_GROUP = 60
PATIENCE_S = 120
ALARM = "more than half of the keys were deleted"
TARGET = STORES["partner"]


class Failure(Exception):
    """It fails all rows of a group."""


def real_values(letter, count):
    return {f"{letter}{number:03}": f"real-{letter}{number}" for number in range(count)}


def some_of(keys):
    return f"{len(keys)} ({', '.join(sorted(keys)[:3])}{', ...' if len(keys) > 3 else ''})"


class Case:
    """A row with its tree, which has the row's name in both stores."""

    def __init__(self, row, sizes):
        self.row, self.name, self.source = row, row.name, SOURCES[row.source]
        self.parts = [real_values(letter, count) for letter, count in zip("akz", sizes)]
        self.present = {}  # at the source
        self.is_in_doubt = False
        self.has_failed = False

    def fail(self, why):
        self.has_failed = True
        print(f"FAIL: {self.name}: {why.strip()}")

    def route_settings(self):
        return {"name": self.name, "source": self.source.uri("", self.name), "target": TARGET.uri("", self.name),
                "rollback": "hold", "leases": "skip", "delete": self.row.delete}

    def write(self, changes):
        self.source.write(self.name, changes)
        self.present = {key: value for key, value in (self.present | changes).items() if value}

    def fill(self):
        for part in filter(None, self.parts):
            self.write(part)

    def first_change(self):
        pass

    def check_hold(self, is_held):
        return "the route is held" if is_held else None

    def check_saved(self, saved):
        return f"values were saved needlessly: {some_of(dict(saved))}" if saved else None

    def check_kept(self, _):
        """It gets the values of the saved files and of the log together."""
        return None

    def allowed_alarms(self):
        """How often the agents of a route with `delete: never` may report a mass delete."""
        return [0]

    def check_copied(self):
        missing = dict(self.present.items() - TARGET.read(self.name).items())
        return f"keys were not copied: {some_of(missing)}" if missing and not self.is_in_doubt else None


class Loss(Case):
    def __init__(self, row):
        super().__init__(row, LOSSES[row.loss])
        self.lost = self.parts[1]
        self.defaults = dict.fromkeys(list(self.lost)[::4 if row.defaults == "some" else 1], "default")

    def first_change(self):
        if self.row.timing == "later":
            self.write(dict.fromkeys(self.lost))

    def second_change(self):
        if self.row.timing == "at_once":
            self.write(dict.fromkeys(self.lost))
        self.write(self.defaults)

    def check_hold(self, is_held):
        return None if self.row.delete == "owned" or self.is_in_doubt else super().check_hold(is_held)

    def allowed_alarms(self):
        if self.row.loss != "80_of_80" or self.is_in_doubt:
            return [0]
        return [0, 1] if (self.row.defaults, self.row.timing) == ("all", "at_once") else [1]

    def check_saved(self, _):
        return None

    def check_kept(self, saved):
        gone = dict(self.lost.items() - TARGET.read(self.name).items() - saved)
        gone = {key for key in gone if not self.row.may_destroy(gets_default=key in self.defaults)}
        faults = {"real values were overwritten unsaved": gone & self.defaults.keys(),
                  "real values were deleted unsaved": gone - self.defaults.keys()}
        return "; ".join(f"{what}: {some_of(keys)}" for what, keys in faults.items() if keys) or None


class Control(Case):
    """It leaves the newest key alone, without which a route cannot rule out that a compacted etcd was restored."""

    def __init__(self, row):
        super().__init__(row, (5, 10, 5))

    def first_change(self):
        self.write(dict.fromkeys([*self.parts[1], "new"], "edited"))
        self.write({"newest": "1"})

    def second_change(self):
        self.write(dict.fromkeys([*self.parts[1], *self.parts[2], "new"], "edited-again"))

    def check_kept(self, saved):
        return self.check_saved(saved)


class Queue(Case):
    """All of its jobs are replaced, again and again."""

    def __init__(self, row):
        super().__init__(row, (20,))

    def turn_over(self, letter):
        done = dict.fromkeys(self.present)
        self.write(real_values(letter, 20))
        self.write(done)

    def first_change(self):
        self.turn_over("b")

    def second_change(self):
        self.turn_over("c")


class NewName(Case):
    """All keys are lost, and an application writes one that the tree never had."""

    def __init__(self, row):
        super().__init__(row, (20,))

    def second_change(self):
        self.write(dict.fromkeys(self.present))
        self.write({"initialized": "1"})

    def check_hold(self, _):
        return None  # it may be taken for a queue

    def check_saved(self, _):
        return None

    def check_kept(self, saved):
        gone = dict(self.parts[0].items() - TARGET.read(self.name).items() - saved)
        return f"real values were deleted unsaved: {some_of(gone)}" if gone else None


class Members(Case):
    """A small tree is lost, and a member registers. That key is skipped, so the source counts as empty."""

    def __init__(self, row):
        super().__init__(row, (4,))

    def second_change(self):
        self.write(dict.fromkeys(self.present))
        self.source.register(self.name, "members/one")

    def check_hold(self, is_held):
        if not self.row.infers_total_loss:
            return super().check_hold(is_held)
        values = {key: value for key, value in TARGET.read(self.name).items() if value}
        return None if is_held and values == self.parts[0] else "the deletes are not held"


class MembersWithParent(Members):
    """The first member creates a parent znode with empty data, which is mirrored."""

    def fill(self):
        super().fill()
        if self.row.loss == "members_with_parent":
            self.write({"members": ""})

    def second_change(self):
        self.write(dict.fromkeys([*self.present, "members"]))
        self.source.register(self.name, "members/one", make_parent="put")


class Markers(Case):
    """A deployment deletes an allow list of empty znodes, and creates all but one again."""

    def __init__(self, row):
        super().__init__(row, ())

    def fill(self):
        self.write(dict.fromkeys("abcd", ""))
        self.source.register(self.name, "members/one")

    def second_change(self):
        self.write(dict.fromkeys("abcd"))
        self.write(dict.fromkeys("abc", ""))

    def check_saved(self, _):
        return None  # a precaution is allowed


class Locked(Case):
    """A session locks a mirrored key, which the source therefore still has. If there is another key, it is deleted."""

    def __init__(self, row):
        super().__init__(row, (1 if row.loss == "locked_only_key" else 2,))

    def second_change(self):
        self.source.register(self.name, "a000")
        del self.present["a000"]
        self.write(dict.fromkeys(self.present))

    def check_saved(self, _):
        return None  # a precaution is allowed


STORIES = {"edits": Control, "queue": Queue, "members": Members, "members_with_parent": MembersWithParent,
           "members_with_new_parent": MembersWithParent, "markers": Markers,
           "new_name": NewName, "locked_only_key": Locked, "locked_last_key": Locked}


def check_exit(done):
    return f"{done.args[1]} ended with {done.returncode}: {done.stdout}{done.stderr}" if done.returncode else None


class Agent:
    def __init__(self, name, cases, **top_level):
        self.conf, self.log = pathlib.Path(f"{name}.yaml"), pathlib.Path(f"{name}.out")
        routes = [case.route_settings() for case in cases]
        self.conf.write_text(json.dumps({"state": f"{name}.state", **top_level, "routes": routes}, indent=1))
        self.process = None

    def failure(self, what):
        return Failure(f"{self.conf.stem} {what}: {self.log.read_text()[-2000:]}")

    def launch(self, *words):
        with self.log.open("a") as log:
            command = ["setpriv", "--pdeathsig", "KILL", os.environ["KVMIRROR"], *words, "-c", self.conf]
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)

    def stop(self):
        self.process.terminate()
        if self.process.wait(PATIENCE_S) != 0:
            raise self.failure(f"ended with {self.process.returncode}")

    @contextlib.contextmanager
    def frozen(self):
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)

    def command(self, *words):
        return subprocess.run([os.environ["KVMIRROR_RELEASE"], *words, "-c", self.conf], capture_output=True, text=True, check=False)

    def statuses(self):
        """Of each route by its name, or of none while the agent is starting."""
        if self.process.poll() is not None:
            raise self.failure(f"has ended with {self.process.returncode}")
        answer = json.loads(self.command("status", "--json").stdout or "{}")
        return {route["name"]: route for route in answer["routes"]} if answer.get("pid") == self.process.pid else {}

    def saved(self, route):
        """The keys and values to which `status --list replaced` leads."""
        done = self.command("status", route, "--list", "replaced", "--json")
        if fault := check_exit(done):
            raise Failure(fault)
        pairs = set()
        for entry in map(json.loads, done.stdout.splitlines()):
            with contextlib.closing(sqlite3.connect(entry["file"], timeout=PATIENCE_S)) as db:
                pairs.update(db.execute("SELECT substr(CAST(key AS TEXT), 2), CAST(value AS TEXT) FROM kv"
                                        " WHERE CAST(key AS TEXT) = ?", [entry["key"]]))
        return pairs

    def logged(self, route):
        path = self.conf.with_suffix(".state-deleted.sqlite")
        if not path.exists():
            return set()
        with contextlib.closing(sqlite3.connect(path, timeout=PATIENCE_S)) as db:
            return set(db.execute("SELECT substr(CAST(key AS TEXT), 2), CAST(value AS TEXT) FROM value"
                                  " WHERE route = (SELECT id FROM route WHERE name = ?)", [route]))


# ---- the ways to meet a change ----

class Group:
    """The cases of one way. A subclass has gap(), during which the routes do not follow their sources."""

    def __init__(self, name, cases):
        self.name, self.cases = name, cases
        self.agents = []
        self.agent = self.add_agent()  # the one that does the work

    def add_agent(self, **top_level):
        self.agents.append(Agent(f"{self.name}-{len(self.agents) + 1}", self.cases, **top_level))
        return self.agents[-1]

    def alive(self):
        return [case for case in self.cases if not case.has_failed]

    def fail_each(self, check):
        cases = self.alive()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            for case, fault in zip(cases, pool.map(check, cases)):
                if fault:
                    case.fail(fault)

    def await_phase(self, agent, *phases):
        deadline = time.monotonic() + PATIENCE_S
        while True:
            found = {name: status["phase"] for name, status in agent.statuses().items()}
            late = [case for case in self.alive() if found.get(case.name) not in phases]
            if not late or time.monotonic() > deadline:
                break
            time.sleep(0.3)
        for case in late:
            case.fail(f"the route is {found.get(case.name)} instead of {' or '.join(phases)}")

    def start(self):
        self.agent.launch("run")

    def stop(self):
        self.agent.stop()

    def check_wait(self, case):
        deadline = time.monotonic() + PATIENCE_S
        timeout_s = 2 if case.row.may_doubt else PATIENCE_S
        while True:
            if case.row.may_doubt:
                case.is_in_doubt = bool(self.agent.statuses()[case.name]["doubt"])
            if case.is_in_doubt:
                return None
            done = self.agent.command("wait", case.name, "--timeout", f"{timeout_s}s", "--json")
            if done.returncode == 1 and json.loads(done.stdout)["reason"] == "deletes_held":
                return None  # check_hold() judges that
            fault = check_exit(done)
            if not fault or not case.row.may_doubt or time.monotonic() > deadline:
                return fault

    def catch_up(self):
        self.await_phase(self.agent, "FOLLOWING", "HELD")
        self.fail_each(self.check_wait)

    def meet(self, changes):
        with self.gap():
            for change in changes:
                change()
            SOURCES["compacted"].compact()

    def settle(self):
        self.catch_up()
        self.fail_each(Case.check_copied)

    def held_routes(self):
        return {name for name, status in self.agent.statuses().items() if status["held_keys"] or status["doubt"]}

    def check_alarms(self, case):
        lines = [line for agent in self.agents for line in agent.log.read_text().splitlines()]
        count = sum(ALARM in line and f'"route":"{case.name}"' in line for line in lines)
        if case.row.delete == "never" and count not in case.allowed_alarms():
            return f"a mass delete was reported {count} times"
        return None

    def check_values(self, case):
        saved = {pair for agent in self.agents for pair in agent.saved(case.name)}
        logged = {pair for agent in self.agents for pair in agent.logged(case.name)}
        return case.check_saved(saved) or case.check_kept(saved | logged)

    def play(self):
        for case in self.cases:
            case.fill()
        self.start()
        self.settle()
        self.meet([case.first_change for case in self.alive()])
        self.settle()
        self.meet([case.second_change for case in self.alive()])
        self.settle()
        held = self.held_routes()
        self.fail_each(lambda case: case.check_hold(case.name in held))
        self.fail_each(self.check_values)
        self.stop()
        self.fail_each(self.check_alarms)


class Running(Group):
    def meet(self, changes):
        """There is no gap. The agent is only slow for a moment, so that a delete and a put meet in one batch."""
        for change in changes:
            with self.agent.frozen():
                change()
            self.agent.statuses()  # it runs again; otherwise the moments would add up to a gap


class Paused(Group):
    @contextlib.contextmanager
    def gap(self):
        self.fail_each(lambda case: check_exit(self.agent.command("ctl", "pause", case.name)))
        self.await_phase(self.agent, "PAUSED")
        yield
        self.fail_each(lambda case: check_exit(self.agent.command("ctl", "resume", case.name)))


class Restarted(Group):
    @contextlib.contextmanager
    def gap(self):
        self.stop()
        yield
        self.start()


class Takeover(Group):
    """Each new leader knows the routes only from their journals."""

    def add_agent(self):
        return super().add_agent(ha={"ttl": "60s", "priority": 9 - len(self.agents)})

    @contextlib.contextmanager
    def gap(self):
        standby = self.add_agent()
        standby.launch("run")
        self.await_phase(standby, "STANDBY")
        with standby.frozen():
            self.stop()
            yield
        self.agent = standby


class Job(Group):
    gap = contextlib.nullcontext
    held = frozenset()  # the routes whose last pass has exited with 1

    def start(self):
        pass

    stop = start

    def catch_up(self):
        self.agent.launch("sync", "--json")
        results = {result["route"]: result for result in map(json.loads, self.agent.process.communicate()[0].splitlines())}
        if self.agent.process.returncode not in (0, 1):
            raise self.agent.failure(f"ended with {self.agent.process.returncode}")
        self.held = {name for name, result in results.items() if result["exit_code"] != 0}
        for case in self.cases:
            case.is_in_doubt = case.name in self.held and case.row.may_doubt

    def held_routes(self):
        return self.held


GROUPS = {"running": Running, "paused": Paused, "restarted": Restarted, "job": Job, "takeover": Takeover}


def run_group(group):
    began = time.monotonic()
    try:
        group.play()
    except (Failure, subprocess.TimeoutExpired) as failure:
        print(f"FAIL: {failure}")
        for case in group.alive():
            case.fail(f"its group {group.name} has failed")
        for agent in group.agents:
            agent.process.kill()
    print(f"# {group.name}: {len(group.cases)} rows, {time.monotonic() - began:.0f} s")


def main():
    pattern = sys.argv[1]
    rows = all_rows() if pattern or os.environ.get("KVTEST_LONG") else sample()
    cases = [STORIES.get(row.loss, Loss)(row) for row in rows if re.search(pattern, row.name)]
    if not cases:
        sys.exit(f"no row matches {pattern}")
    for way in WAYS:
        chosen = [case for case in cases if case.row.way == way]
        groups = -(-len(chosen) // ROWS_PER_GROUP)
        for number in range(groups):
            run_group(GROUPS[way](f"{way}{number + 1}", chosen[number::groups]))
    failed = sorted(case.name for case in cases if case.has_failed)
    print(f"# {len(failed)} of {len(cases)} rows have failed", *failed, sep="\n  ")
    sys.exit(bool(failed))


main()
