"""Leases and sessions end at random moments, at both ends of a route, and agents are killed.

Afterwards every copy must be right, and no route may have seen a conflict or a restore.
"""
import contextlib
import os
import random
import sqlite3
import time

from case import rows
from lease_case import LeaseCase
from trees import ZooKeeper

new_case = LeaseCase
STEPS = 400 if os.environ.get("KVTEST_LONG") else 120
PACE_S = 0.03  # on average
KEYS = [f"/k{number}" for number in range(12)]
DATA_S = 75  # the loss of such a lease is noticed within a third of that
ROUTES = {"-".join(kinds): kinds for kinds in (("zk", "etcd"), ("etcd", "consul"), ("consul", "zk"), ("etcd", "etcd"))}


class Storm:
    def __init__(self, case, sources, targets):
        seed = os.environ.get("SEED") or random.randrange(1 << 30)
        print(f"# {case.folder.name}: SEED={seed}")
        self.case, self.sources, self.targets, self.random = case, sources, targets, random.Random(int(seed))
        self.leases = {source: [self.hold(source) for _ in range(3)] for source in sources}

    def hold(self, source):
        return source.hold(DATA_S) if source.scheme == "etcd" and self.random.random() < 0.3 else source.hold()

    def write(self):
        source = self.random.choice(self.sources)
        source.put(self.random.choice(KEYS), str(self.random.random()), self.random.choice([0, *self.leases[source]]))

    def delete(self):
        self.random.choice(self.sources).delete(self.random.choice(KEYS))

    def end_original(self):
        source = self.random.choice(self.sources)
        source.end(self.leases[source].pop(0))
        self.leases[source].append(self.hold(source))

    def saved_sessions(self, tree):
        for path in self.case.folder.glob("*.state"):
            with contextlib.closing(sqlite3.connect(path, timeout=60)) as state:
                owners = {lease for _, lease in tree.dump().values()}
                yield from (name for name, in state.execute("SELECT name FROM lease") if is_session_of(name, owners))

    def end_copy(self):
        target = self.random.choice(self.targets)
        if isinstance(target, ZooKeeper):
            for saved in list(self.saved_sessions(target))[:1]:
                target.end_saved_session(saved)
        elif leases := [lease for _, lease in target.dump().values() if lease]:
            target.end(self.random.choice(leases))

    def kill_agent(self):
        agent = self.random.choice(self.case.agents)
        assert agent.process.poll() is None, agent.log.read_text()[-3000:]
        agent.process.kill()
        agent.process.wait()
        agent.start()

    def rage(self):
        actions = {self.write: 70, self.delete: 10, self.end_original: 8, self.end_copy: 10, self.kill_agent: 2}
        for action in self.random.choices(list(actions), list(actions.values()), k=STEPS):
            action()
            time.sleep(self.random.uniform(0, 2 * PACE_S))


def is_session_of(saved, owners):
    return "#" in saved and int(saved.split("#")[0], 16) in owners


def prepare(case, kinds):
    """A key that stays keeps the source from looking wiped."""
    case.choose(*kinds)
    case.settings = {"lease_ttl": "10s"}
    case.old.put("/stays", "1")


def expect_untroubled(case, *routes):
    for route in routes:
        case.wait(route)
        status = case.status(route)
        for name in "conflicts", "held_keys", "quarantine":
            case.expect_equal(f"{name} of {route}", status[name], 0)
    for agent in case.agents:
        case.expect('"msg":"held"' not in agent.log.read_text(), f"a route was held: see {agent.log}")


@rows(**ROUTES)
def one_route(case, kinds):
    prepare(case, kinds)
    case.start()
    Storm(case, [case.old], [case.new]).rage()
    case.await_content(case.new, case.old.content())
    expect_untroubled(case, "app")


@rows(**ROUTES)
def ha(case, kinds):
    prepare(case, kinds)
    for _ in range(2):
        case.launch(ha={"ttl": "10s"})
    case.wait()
    Storm(case, [case.old], [case.new]).rage()
    case.await_content(case.new, case.old.content())
    case.agent = next(agent for agent in case.agents if agent.statuses()["app"]["ha"]["role"] == "leader")
    expect_untroubled(case, "app")


@rows(**ROUTES)
def shared_target(case, kinds):
    prepare(case, kinds)
    second = case.tree(case.old.server, "second")
    second.put("/stays", "2")
    case.start(case.route("app", case.old.uri(), case.new.uri()), case.route("second", second.uri(), case.new.uri()))
    Storm(case, [case.old, second], [case.new]).rage()
    case.await_content(case.new, second.content() | case.old.content())
    expect_untroubled(case, "app", "second")


@rows(**ROUTES)
def chain(case, kinds):
    prepare(case, kinds)
    last = case.tree(case.old.server, "last")
    case.start(case.route("app", case.old.uri(), case.new.uri()), case.route("next", case.new.uri(), last.uri()))
    Storm(case, [case.old], [case.new, last]).rage()
    for tree in case.new, last:
        case.await_content(tree, case.old.content())
    expect_untroubled(case, "app", "next")


@rows(**ROUTES)
def reverse_route(case, kinds):
    prepare(case, kinds)
    case.start()
    case.cutover()
    Storm(case, [case.new], [case.old]).rage()
    case.await_content(case.old, case.new.content())
    expect_untroubled(case, "app-back")


SAMPLE = ["one_route-zk-etcd", "one_route-etcd-consul", "one_route-consul-zk", "ha-etcd-etcd", "ha-consul-zk",
          "shared_target-etcd-consul", "shared_target-zk-etcd", "chain-consul-zk", "reverse_route-zk-etcd"]
