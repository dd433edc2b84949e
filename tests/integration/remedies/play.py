"""play.py PATTERN: runs the rows of table.py, for test_remedies.sh.

A function named check_* returns what is wrong, if anything.
"""
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import sys
import time
import traceback

from agents import PATIENCE_S, Agent, Failure, await_no_fault
from old_state import forget_old_identity
from on_call import Advice, is_waiting, saved_values
from servers import Backup, Server, Tree
from stores import changed
from table import LOSSES, RARE_LOSSES, SAMPLE, STORES, Row, all_rows, values_missing_from_sample

ROWS_AT_ONCE = 10
KEYS = 24
SHARED = {(kind, site): Server(kind, os.getcwd()) for kind in itertools.chain(*STORES.values()) for site in "ABC"}


class Stage:
    """The stores, the agents and the applications of one row."""

    def __init__(self, row, cleanup):
        self.row, self.cleanup = row, cleanup
        self.folder = pathlib.Path(row.name).absolute()
        self.folder.mkdir()
        kind_a, kind_b, kind_c = STORES[row.stores]
        self.a, self.b = self.tree_at("A", kind_a), self.tree_at("B", kind_b)
        self.copy = Backup(self.folder) if row.kind == "backup" else self.tree_at("C", kind_c)
        self.primary = self.source = self.a  # of the applications, and of the second route
        self.keys = {}  # what the applications have written
        self.deleted = set()
        self.rounds = itertools.count(1)
        self.first_agents = self.add_agents(*(["one", "two"] if row.agent == "ha" else ["one"]))
        self.second_agents = self.first_agents if row.shares_agent else self.add_agents("other")
        self.agents = list(dict.fromkeys(self.first_agents + self.second_agents))

    def own_tree(self, kind):
        server = Server(kind, self.folder)
        self.cleanup.callback(server.end)
        return Tree(server, self.row.name)

    def tree_at(self, site, kind):
        return self.own_tree(kind) if self.row.needs_own_server(site) else Tree(SHARED[kind, site], self.row.name)

    def add_agents(self, *names):
        agents = [Agent(self.folder, name) for name in names]
        for agent in agents:
            self.cleanup.callback(agent.kill)
        return agents

    def configure(self):
        first = {"name": "app", "source": self.a.uri, "target": self.b.uri, "rollback": "strict", "leases": "skip"}
        second = {"name": "second", "source": self.source.uri, "target": self.copy.uri, "rollback": self.row.rollback, "leases": "skip"}
        for agent in self.agents:
            settings = {"state": str(agent.state), "routes": []}
            if agent in self.first_agents:
                settings["routes"].append(first)
                if self.row.agent == "ha":
                    settings["ha"] = {"ttl": "5s"}
            if agent in self.second_agents:
                settings["routes"].append(second)
            agent.conf.write_text(json.dumps(settings, indent=1))

    def write(self, changes):
        self.primary.write(changes)
        self.deleted |= {key for key, value in changes.items() if value is None}
        self.keys = changed(self.keys, changes)

    def work(self):
        """The applications change a third of their keys, delete a quarter, and create as many."""
        number, names = next(self.rounds), sorted(self.keys)
        self.write({**dict.fromkeys(names[-KEYS // 3:], f"changed-{number}"), **dict.fromkeys(names[:KEYS // 4]),
                    **{f"new{number}_{index}": "created" for index in range(KEYS // 4)}})

    def command(self, *words):
        return self.first_agents[0].command(*words)

    def switch(self, command, primary):
        verb, *options = command.split()
        if command in ("cutover", "cutover --back"):
            options += ["--quiet", "200ms"]
        self.command(verb, "app", *options, "--timeout", f"{PATIENCE_S}s")
        self.primary = primary

    def await_route(self, name):
        agents = self.second_agents if name == "second" else self.first_agents
        agents[0].command("wait", name, "--timeout", f"{PATIENCE_S}s")

    def leader(self):
        """The agent that runs the second route, and its status. That is empty if no agent does."""
        for agent in self.second_agents:
            status = agent.statuses().get("second", {})
            if status.get("source") == self.source.uri and (status["ha"] or {}).get("role") != "standby":
                return agent, status
        return None, {}

    def has_lost_ledger(self):
        return self.row.may_lose_ledger and any("new ledger" in agent.log.read_text() for agent in self.second_agents)

    def check_tree(self, tree, what):
        """Without its ledger, the second route does not delete its earlier copies."""
        may_keep = self.deleted if tree == self.copy and self.has_lost_ledger() else ()
        found = {key: value for key, value in tree.read().items() if key not in may_keep}
        faults = {"lacks or has undone": sorted(dict(self.keys.items() - found.items())),
                  "has deleted keys": sorted(found.keys() - self.keys.keys())}
        return "; ".join(f"{what} {fault}: {' '.join(keys)}" for fault, keys in faults.items() if keys)

    def check_follows(self):
        status = self.leader()[1]
        if status.get("phase") != "FOLLOWING" or status["hold"]:
            return f"the second route does not follow: {status.get('health')}"
        return self.check_tree(self.copy, "the copy")

    def await_advice(self, may_follow=False, is_final=lambda advice: True):
        """The first advice that the second route gives, or None if it follows instead."""
        found = []

        def check():
            agent, status = self.leader()
            if is_waiting(status):
                found[:] = [Advice(agent, status)]
                return None if is_final(found[0]) else f"the advice is still {found[0]}"
            found[:] = [None]
            return self.check_follows() if may_follow else f"the second route does not wait: {status.get('health')}"

        await_no_fault(check)
        if found[0] and len(self.second_agents) > 1:
            await_no_fault(lambda: self.check_standby_agrees(found[0]))
        return found[0]

    def check_standby_agrees(self, advice):
        """The operator may ask either agent. The standby needs a moment to learn of the hold."""
        for agent in set(self.second_agents) - {advice.agent}:
            status = agent.statuses()["second"]
            if not is_waiting(status) or status["hold"] != self.leader()[1].get("hold"):
                return f"the standby agent does not show the hold: {status['health']}"
            theirs = Advice(agent, status)
            if (theirs.reason, theirs.knows_of_switch()) != (advice.reason, advice.knows_of_switch()):
                fault = f"the leader shows {advice}, but the standby agent shows {theirs}"
                if self.row.is_moved:
                    raise Failure(fault)
                return fault  # a rejoin has changed the advice for the same hold
        return None

    @contextlib.contextmanager
    def change_of_source(self):
        """Around whatever moves the second route, or changes its source behind its back."""
        source = self.source
        if self.row.move == "restart":
            for agent in self.second_agents:
                agent.stop()
        yield
        self.configure()
        for agent in self.second_agents:
            if self.row.move == "restart":
                agent.start()
            elif self.source != source:
                agent.command("ctl", "reload")

    def restart_if_due(self, advice):
        """With `ha`, the other agent takes over."""
        if self.row.move != "held" and self.row.twist not in ("slow_start", "state_1.0"):
            return False
        advice.agent.stop()
        if self.row.twist == "state_1.0":
            forget_old_identity(advice.agent.state, "second")
        if self.row.twist == "slow_start":
            self.start_without_source(advice)
        else:
            advice.agent.start()
        return True

    def start_without_source(self, before):
        """Until the agent has read the source's marks, it must not advise as if there had been no switch."""
        self.source.server.do("freeze")
        before.agent.start()
        status = before.agent.statuses()["second"]
        self.source.server.do("thaw")
        if is_waiting(status) and (now := Advice(before.agent, status)).names[0] in ("refill", "failover"):
            now.expect(before.names[0] == now.names[0] and now.knows_of_switch(), f"before the restart, it was {before}")


class Play(Stage):
    """The stories, and what the operator must be offered in them."""

    def __init__(self, row, cleanup):
        super().__init__(row, cleanup)
        self.last_writes = {}  # that only the second route has copied

    # ---- the verdicts ----

    def expect_mirror(self):
        """The primary is judged again after the route has caught up, because a remedy can work in the background."""
        def check():
            if fault := self.check_tree(self.primary, "the primary"):
                raise Failure(fault)
            return self.check_follows()

        await_no_fault(check)
        self.write({"latest": str(next(self.rounds))})
        await_no_fault(check)

    def release_after_switch(self, may_follow=False, was_waiting=False):
        """`was_waiting`: since before the switch, so its advice changes only when it next reads the marks."""
        row = self.row
        advice = self.await_advice(may_follow or row.may_lose_ledger, lambda advice: not was_waiting or advice.names[0] == "release")
        if advice and self.restart_if_due(advice):
            advice = self.await_advice()
        if advice and row.twist == "state_1.0" and advice.reason != "source_rejoined":
            advice.expect(advice.knows_of_switch(), "a release must ask about the switch")
            advice.paste(advice.ways_that_ask_about_switch()[0])
        elif advice:
            preview = advice.paste(advice.ways[0])
            if fault := self.check_tree(self.primary, f"after the first remedy of {advice}, the primary"):
                raise Failure(fault)
            self.judge_release(advice, preview)
        self.expect_mirror()
        if unsaved := self.last_writes and self.last_writes.items() - saved_values(self.second_agents):
            raise Failure(f"the release has not saved {unsaved}")

    def judge_release(self, advice, preview):
        reason = "deletes_held" if self.row.rollback == "follow" else "source_rejoined"
        advice.expect(advice.reason == reason and advice.names[0] == "release", "the release must be first")
        if self.row.switch == "rejoin" and self.row.agent == "same":
            advice.expect("refill" not in advice.names, "a refill would be refused")
        elif not self.has_lost_ledger() and not self.row.may_refuse_refill:
            advice.way_named("refill")
        if hidden := [key for key in self.last_writes if key not in preview]:
            raise Failure(f"the steps before the release do not name {hidden}: {preview}")

    def recover_from_loss(self):
        advice = self.await_advice()
        if self.restart_if_due(advice):
            advice = self.await_advice()
        if self.row.twist == "restored_first":
            way = advice.way_named("refill")
        else:
            way, remedy = advice.ways[0], {"backup": "refill", "standby": "failover"}[self.row.kind]
            advice.expect(way["name"] == remedy, f"after a real loss, the {remedy} must be first")
        advice.paste(way)
        if way["name"] == "refill":
            self.expect_mirror()
        elif fault := self.check_tree(self.copy, "the new primary"):
            raise Failure(fault)

    # ---- parts of stories ----

    def fail_over(self, command, primary):
        self.primary.server.do("die")
        await_no_fault(self.check_source_is_missed)
        self.switch(command, primary)

    def check_source_is_missed(self):
        done = self.first_agents[0].ask("failover", "app", "--dry-run", *(["--back"] if self.primary == self.b else []))
        return done.stdout + done.stderr if done.returncode else None

    def give_up(self, old, is_dead):
        if self.row.old == "dead":
            old.server.do("die")
        elif self.row.old != "back":
            old.server.do({"rebuilt": "rebuild", "renewed": "renew"}[self.row.old])
        elif is_dead:
            old.server.do("boot")

    def move(self):
        with self.change_of_source():
            self.work()
            self.source = self.primary
        self.release_after_switch()

    def leave(self, old, is_dead=False, feeder=None):
        """The route `feeder` would keep the old store up to date. It is paused, so that the second route lags behind."""
        if feeder:
            self.command("ctl", "pause", feeder)
        self.give_up(old, is_dead)
        if self.row.old == "back":
            await_no_fault(self.check_reads_source)
        elif self.row.old == "rebuilt":
            self.await_advice()
        self.move()

    def check_reads_source(self):
        status = self.leader()[1]
        return None if status.get("phase") == "FOLLOWING" else f"the second route is {status.get('phase')}"

    def cut_over_and_move(self):
        self.switch("cutover", self.b)
        with self.change_of_source():
            self.source = self.b
        self.await_route("app-back")
        self.expect_mirror()

    def rejoin_under_second_route(self, then):
        """It is not moved, and need not wait unless A has lost its history."""
        self.fail_over("failover", self.b)
        self.work()
        is_watching = self.row.move != "restart" or self.row.shares_agent
        with contextlib.nullcontext() if is_watching else self.change_of_source():
            self.give_up(self.a, is_dead=True)
            if is_watching and self.row.old != "back":
                self.await_advice()
            self.switch("failover --rejoin", self.b)
            then()
        self.release_after_switch(may_follow=self.row.old == "back", was_waiting=is_watching)

    # ---- the switches ----

    def play_failover(self):
        if self.row.twist == "ahead":
            self.get_ahead()
        self.fail_over("failover", self.b)
        self.leave(self.a, is_dead=True)

    def play_cutover(self):
        self.switch("cutover", self.b)
        self.leave(self.a, feeder="app-back")

    def play_finish(self):
        self.switch("cutover", self.b)
        self.switch("cutover --finish", self.b)
        self.leave(self.a)

    def play_back(self):
        self.cut_over_and_move()
        self.switch("cutover --back", self.a)
        self.leave(self.b, feeder="app")

    def play_failback(self):
        self.cut_over_and_move()
        self.await_route("app-back")
        self.fail_over("failover --back", self.a)
        self.leave(self.b, is_dead=True)

    def play_return(self):
        self.fail_over("failover", self.b)
        self.move()
        self.give_up(self.a, is_dead=True)
        self.switch("failover --rejoin", self.b)
        self.switch("cutover --back", self.a)
        self.command("ctl", "pause", "app")
        self.move()

    def play_rejoin(self):
        self.rejoin_under_second_route(self.expect_no_refill)

    def play_stay(self):
        def return_to_a():
            self.switch("cutover --back", self.a)
            self.write(dict.fromkeys(self.keys, "returned"))  # a release would not cover deletes since the route's last count

        self.rejoin_under_second_route(return_to_a)

    def play_rehearsal(self):
        self.switch("failover --force", self.b)
        self.switch("failover --forget", self.a)

    def play_none(self):
        pass

    # ---- the twists ----

    def expect_no_refill(self):
        """The agent that has rejoined the store knows that the second route's copy is outdated."""
        if self.row.shares_agent and self.row.old != "back" and self.row.rollback != "follow":
            self.await_advice().agent.command("refill", "second", exit_code=1)

    def get_ahead(self):
        self.command("ctl", "pause", "app")
        self.last_writes = {"key10": "last-write", "order": "paid"}
        self.a.write(self.last_writes)
        self.await_route("second")

    def await_mark(self):
        await_no_fault(lambda: None if self.primary.has_mark() else "the agent does not put the mark back")

    def lose_b_before_move(self):
        """The second route has the only good copy, although the switch is newer than its last look at A, or names A."""
        if self.row.switch == "failover":
            self.fail_over("failover", self.b)
        else:
            self.switch("cutover", self.b)
            self.b.server.do("save")
            self.work()
            self.expect_mirror()
        if self.row.twist == "wiped_first":
            self.b.server.do("rebuild")
            self.await_mark()
        else:
            self.b.server.do("restore", self.b.server.files)
        with self.change_of_source():
            self.source = self.b
        self.recover_from_loss()

    def lose_primary(self):
        server, twist = self.primary.server, self.row.twist
        if twist in ("restored", "new_restored", "restored_renewed"):
            server.do("save")
        self.work()
        self.expect_mirror()
        self.await_route("second")
        with self.change_of_source():
            if twist.startswith("new_"):
                server.do("die")
                self.primary = self.source = self.own_tree(server.kind)
            if twist == "wiped":
                server.do("rebuild")
            elif twist == "restored_renewed":
                server.do("restore_renewed")
            elif twist != "new_empty":
                self.primary.server.do("restore", server.files)
        if twist == "wiped" and self.row.switch not in ("rehearsal", "none"):
            self.await_mark()
        self.recover_from_loss()

    def import_old_export(self):
        """The second route loses its ledger, so it cannot refill. But it must not take the old mark for a new switch."""
        export = {tree: self.primary.client.read(tree) for tree in (self.row.name, ".kvmirror/primary")}
        self.work()
        self.expect_mirror()
        self.await_route("second")
        self.primary.server.do("die")
        with self.change_of_source():
            self.source = self.own_tree("consul")
            self.source.client.write("other", {f"key{number}": "busy" for number in range(500)})
            for tree, keys in export.items():
                self.source.client.write(tree, keys)
        advice = self.await_advice()
        advice.expect(advice.names == ["repair", "release"], "the repair must be first")

    def play(self):
        self.configure()
        for value in "first", "second", "third":  # production has a longer history than its standby
            self.write({f"key{number:02}": value for number in range(KEYS)})
        for agent in self.agents:
            agent.start()
        self.await_route("app")
        self.await_route("second")
        if self.row.twist == "restored_early":
            (self.a if self.row.ends_at_a else self.b).server.do("save")
        if self.row.twist in ("wiped_first", "restored_first"):
            self.lose_b_before_move()
        else:
            getattr(self, f"play_{self.row.switch}")()
        if self.row.twist == "imported":
            self.import_old_export()
        elif self.row.twist in LOSSES + RARE_LOSSES:
            self.lose_primary()
        for agent in self.agents:
            agent.stop()


def passes(row):
    began = time.monotonic()
    with contextlib.ExitStack() as cleanup:
        try:
            Play(row, cleanup).play()
        except Failure as failure:
            steps = [frame.name for frame in traceback.extract_tb(failure.__traceback__) if frame.filename == __file__]
            print(f"FAIL: {row.name}: in {', '.join(steps[2:])}: {str(failure).strip()}\n", end="")
            return False
        except Exception:  # such as a server that does not answer; the other rows go on
            print(f"FAIL: {row.name}: {traceback.format_exc()}", end="")
            return False
    print(f"# {row.name}: {time.monotonic() - began:.0f} s\n", end="")
    return True


def chosen_rows(pattern):
    if re.fullmatch(r"(\w+-){6}\w+(-[\w.]+)?", pattern):
        return [Row(*pattern.split("-"))]
    if pattern:
        return [row for row in all_rows() if re.search(pattern, row.name)]
    return all_rows() if os.environ.get("KVTEST_LONG") else SAMPLE


def main():
    if missing := values_missing_from_sample():
        sys.exit(f"the sample lacks {missing}")
    rows = chosen_rows(sys.argv[1])
    if not rows:
        sys.exit(f"no row matches {sys.argv[1]}")
    with concurrent.futures.ThreadPoolExecutor(ROWS_AT_ONCE) as pool:
        failed = [row.name for row, has_passed in zip(rows, pool.map(passes, rows)) if not has_passed]
        for server in SHARED.values():
            server.end()
    print(f"# {len(failed)} of {len(rows)} rows have failed", *failed, sep="\n  ")
    sys.exit(bool(failed))


main()
