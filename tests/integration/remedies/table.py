"""The rows of test_remedies.sh, and which remedy each of them expects.

The route `app` copies from the site A to B, and switches. The route `second` copies from A to a backup, or to the site C.
A row is named SWITCH-OLD-STORES-KIND-ROLLBACK-AGENT-MOVE, and -TWIST if it has one.
"""
import itertools
import random
import typing

# For each switch, what may become of the old store. One that is "back" has never died, unless there was a failover.
# A rebuilt store is empty, at the same address. So is a renewed one, which is an etcd with another cluster ID.
SWITCHES = {
    "failover": ("dead", "back", "rebuilt"),
    "cutover": ("dead", "back", "rebuilt"),
    "finish": ("dead", "back", "rebuilt"),
    "back": ("dead", "back", "rebuilt"),       # cutover and --back; the second route is moved twice
    "failback": ("dead", "back", "rebuilt"),   # the same with failover --back
    "return": ("back", "rebuilt", "renewed"),  # failover, --rejoin and cutover --back; it is moved twice
    "rejoin": ("back", "rebuilt", "renewed"),  # failover and --rejoin; it stays at A
    "stay": ("back", "rebuilt", "renewed"),    # as "return", but it stays at A
    "rehearsal": ("back",),                    # failover --force and --forget
    "none": ("back",),
}
# The kinds of A, B and C. "alike" are etcds with the same cluster ID.
STORES = {"etcd": ("etcd", "etcd", "etcd"), "alike": ("alike", "alike", "alike"), "zk_etcd": ("zk", "etcd", "etcd"),
          "zk": ("zk", "zk", "zk"), "consul": ("consul", "consul", "consul")}
KINDS = ("backup", "standby")
ROLLBACKS = ("hold", "strict")
AGENTS = ("same", "other", "ha")  # `ha` runs no backup, which therefore has a third agent
# With "restart", the agent is down while its source changes. With "held", it is reloaded, and restarted while it waits.
MOVES = ("reload", "restart", "held")

# What happens to the primary once the second route follows it. A snapshot is taken after the switch, but an early one
# before it. A "new" server has another address.
LOSSES = ("wiped", "restored", "restored_early", "new_empty", "new_restored")
# Losses at B that only one kind of store can have: an "alike" etcd is restored with another cluster ID, and an export of a
# Consul, with its mark, is imported into another that has higher indexes. Each has one row, in the sample.
RARE_LOSSES = ("restored_renewed", "imported")
# What happens before the second route follows the primary, with the switch and the old store.
EARLIER_TWISTS = {
    "ahead": [("failover", "dead"), ("failover", "rebuilt")],     # it has writes that never reached B
    "wiped_first": [("failover", "dead"), ("cutover", "back")],   # B is wiped, and the state file puts its mark back
    "restored_first": [("cutover", "back")],                      # B loses writes that it has, but keeps the mark
    "slow_start": [("failover", "dead"), ("finish", "back")],     # B does not answer while its agent restarts
    "state_1.0": [("failover", "dead"), ("cutover", "back")],     # its state file is as version 1.0 leaves it
}


class Row(typing.NamedTuple):
    switch: str
    old: str
    stores: str
    kind: str
    rollback: str
    agent: str
    move: str
    twist: str = ""

    @property
    def name(self):
        return "-".join(filter(None, self))

    @property
    def is_moved(self):
        return self.switch not in ("rejoin", "stay", "rehearsal", "none")

    @property
    def ends_at_a(self):
        return self.switch not in ("failover", "cutover", "finish", "rejoin")

    @property
    def shares_agent(self):
        return self.agent == "same" or (self.agent, self.kind) == ("ha", "standby")

    @property
    def may_refuse_refill(self):
        """An agent refuses it if a route of its own has copied from the same source since a later switch."""
        return self.shares_agent and self.switch in ("cutover", "back", "return", "rejoin", "stay")

    @property
    def may_lose_ledger(self):
        """A route starts afresh if its source becomes another kind of store, or a Consul with higher indexes."""
        return self.stores in ("zk_etcd", "consul") and self.is_moved

    def needs_own_server(self, site):
        """Is that server ever killed or restored, or must its index be low?"""
        if self.twist in LOSSES and site == ("A" if self.ends_at_a else "B"):
            return True
        if site == "B" and self.twist in (*EARLIER_TWISTS, *RARE_LOSSES):
            return True
        if self.switch in ("back", "failback"):
            return site == "B" and (self.switch == "failback" or self.old != "back")
        return site == "A" and (self.switch in ("failover", "return", "rejoin", "stay") or self.old != "back")

    def is_possible(self):
        if self.old == "renewed" and self.stores != "etcd":
            return False
        if self.twist and self.stores == "zk_etcd" and self.is_moved:
            return False
        if self.twist in ("slow_start", "state_1.0") and self.agent == "ha":  # the other agent would take over
            return False
        if self.twist == "restored_early" and self.switch == "none":
            return False
        if self.twist == "restored_early" and self.may_lose_ledger:  # a refill would not know of the earlier deletes
            return False
        return self.is_moved or self.twist != "" or (self.move, self.shares_agent) != ("restart", True)


def stories():
    """Each is a switch, an old store, the values of `rollback`, and a twist."""
    for switch, olds in SWITCHES.items():
        if switch not in ("rehearsal", "none"):
            yield from ((switch, old, ROLLBACKS, "") for old in olds)
        if switch not in ("rejoin", "failback", "finish"):
            yield from ((switch, olds[0], ROLLBACKS, loss) for loss in LOSSES)
    for twist, places in EARLIER_TWISTS.items():
        yield from ((switch, old, ROLLBACKS, twist) for switch, old in places)
    # The route does not stop for the rebuilt store, but holds its deletes.
    yield from ((switch, "rebuilt", ("follow",), "") for switch in ("rejoin", "stay"))


SAMPLE = [Row(*name.split("-")) for name in """
    failover-dead-etcd-backup-hold-same-reload-wiped
    failover-dead-etcd-backup-hold-same-reload-ahead
    failover-dead-etcd-backup-hold-other-restart-wiped_first
    failover-dead-alike-backup-hold-same-reload-restored_renewed
    failover-dead-consul-backup-hold-same-held
    failover-dead-consul-backup-hold-same-reload-imported
    failover-back-zk_etcd-standby-strict-same-reload
    failover-rebuilt-alike-standby-strict-other-restart
    cutover-dead-etcd-standby-hold-ha-held-restored
    cutover-back-etcd-backup-hold-other-reload-restored_first
    cutover-back-etcd-backup-hold-same-reload-state_1.0
    cutover-back-alike-backup-hold-same-reload
    finish-back-zk-backup-strict-other-held-slow_start
    back-dead-etcd-backup-hold-same-restart-new_restored
    failback-dead-etcd-standby-strict-same-reload
    return-back-etcd-backup-hold-ha-reload-restored_early
    rejoin-rebuilt-etcd-backup-hold-same-reload
    rejoin-rebuilt-etcd-backup-follow-same-reload
    stay-renewed-etcd-backup-hold-other-restart
    rehearsal-back-etcd-backup-hold-same-reload-new_empty
    none-back-etcd-standby-strict-same-reload-wiped
""".split()]


def all_rows():
    """Each story is played with each agent between two etcds, and once with each other pair of stores."""
    rows = list(SAMPLE)
    for switch, old, rollbacks, twist in stories():
        for stores, agents in [*(("etcd", [agent]) for agent in AGENTS), *((name, AGENTS) for name in STORES if name != "etcd")]:
            choices = [Row(switch, old, stores, *each, twist) for each in itertools.product(KINDS, rollbacks, agents, MOVES)]
            choices = [row for row in choices if row.is_possible()]
            random.Random(f"{switch} {old} {twist} {stores} {agents}").shuffle(choices)
            rows += choices[:1]
    return list(dict.fromkeys(rows))


def values_missing_from_sample():
    dimensions = {"switch": SWITCHES, "old": itertools.chain(*SWITCHES.values()), "stores": STORES, "kind": KINDS,
                  "rollback": ROLLBACKS, "agent": AGENTS, "move": MOVES, "twist": [*LOSSES, *RARE_LOSSES, *EARLIER_TWISTS]}
    return [value for field, values in dimensions.items() for value in set(values) - {getattr(row, field) for row in SAMPLE}]
