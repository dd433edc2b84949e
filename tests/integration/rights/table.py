"""The rows of test_rights.sh. A row is named KIND-ROLE-EVENT-WAY, such as zk-source-subtree_lost-running.

Each row has one guarded tree, whose rights change. Its other trees are in etcd, and are always accessible.
"""
import itertools
import re
import typing
import zlib

SERVERS = ("etcd", "zk", "zk_general", "consul")  # zk has the fast reader
KINDS = (*SERVERS, "sqlite", "dir")

# The routes for each role of the guarded tree "g", as (source, target). The first route wins.
ROLES = {
    "source": [("g", "a")],
    "target": [("a", "g")],
    "pair_first": [("g", "a"), ("a", "g")],
    "pair_second": [("a", "g"), ("g", "a")],
    "shared_first": [("g", "a"), ("b", "a")],
    "shared_second": [("b", "a"), ("g", "a")],
    "shared_target": [("a", "g"), ("b", "g")],
}

# What kvmirror's user may access. PART is everything except the subtree /sec.
ALL, PART, NOTHING = "all", "part", "nothing"


class Access(typing.NamedTuple):
    rights: str = ALL
    accepted: str = "old"  # the secret that the server accepts
    in_file: str = "old"  # the secret in kvmirror's file


class Event(typing.NamedTuple):
    before: Access
    during: Access
    after: Access


ROTATED = Access(accepted="new", in_file="new")
EVENTS = {
    "tree_lost": Event(Access(), Access(NOTHING), Access()),
    "subtree_lost": Event(Access(), Access(PART), Access()),
    "tree_late": Event(Access(NOTHING), Access(NOTHING), Access()),
    "subtree_late": Event(Access(PART), Access(PART), Access()),
    # Right after the grant, the application also writes to the znode /sec itself.
    "subtree_late_written": Event(Access(PART), Access(PART), Access()),
    "server_first": Event(Access(), Access(accepted="new"), ROTATED),
    "file_first": Event(Access(), Access(in_file="new"), ROTATED),
}

# How the agent meets the event. It is interrupted either while access is lost, or while it returns.
# The last two are followed by `wait`, which should come as soon as possible.
WAYS = ("running", "sync", "pause_at_loss", "takeover_at_loss", "restart_at_loss",
        "pause_at_return", "takeover_at_return", "restart_at_return")

# These rows have lost data or stopped a route, so the sample always has them.
ALWAYS = """
    (zk|zk_general)-source-(tree_lost|subtree_lost|subtree_late)-running
    zk-source-subtree_late_written-running
    (zk|zk_general)-source-server_first-(running|restart_at_return)
    zk-source-subtree_lost-(takeover|pause)_at_return
    zk-(pair_first|shared_first)-subtree_lost-running
    consul-source-(tree_lost|subtree_lost)-(running|restart_at_return)
    (etcd|zk|consul)-target-subtree_lost-(running|sync)
    zk-target-server_first-(running|restart_at_return)
    sqlite-shared_first-tree_lost-restart_at_loss
""".split()


class Row(typing.NamedTuple):
    kind: str
    role: str
    event: str
    way: str

    @property
    def name(self):
        return "-".join(self)

    def is_possible(self):
        has_one_route = len(ROLES[self.role]) == 1
        is_takeover = self.way.startswith("takeover")
        if (is_takeover or self.way == "sync") and not has_one_route:
            return False
        if self.event == "subtree_late_written":
            return self.kind.startswith("zk") and self.role == "source"
        if self.kind in SERVERS:
            return True
        if EVENTS[self.event].after == ROTATED:  # files have no credentials
            return False
        if is_takeover and self.role == "target":  # nor locks
            return False
        if self.kind == "sqlite":  # a file's permissions cover all its keys
            return EVENTS[self.event].during.rights == NOTHING
        return not self.role.startswith("pair")

    def features(self):
        """What the sample must cover."""
        shape = self.role.split("_")[0]
        return {(self.kind, shape), (self.kind, self.event), (self.kind, self.way), (self.role, self.event),
                (shape, self.way), (self.event, self.way)}


def all_rows():
    """In a fixed random order, so that any slice has rows of every sort."""
    rows = filter(Row.is_possible, itertools.starmap(Row, itertools.product(KINDS, ROLES, EVENTS, WAYS)))
    return sorted(rows, key=lambda row: zlib.crc32(row.name.encode()))


def sample(rows):
    chosen = [row for row in rows if re.fullmatch("|".join(ALWAYS), row.name)]
    features = {row: row.features() for row in rows}
    missing = set().union(*features.values()).difference(*map(features.get, chosen))
    while missing:
        chosen.append(max(rows, key=lambda row: len(features[row] & missing)))
        missing -= features[chosen[-1]]
    return chosen
