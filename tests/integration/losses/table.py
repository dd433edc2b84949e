"""The rows of test_losses.sh, and which values each of them may destroy.

A row is named SOURCE-WAY-DELETE-LOSS-DEFAULTS-TIMING, or SOURCE-WAY-DELETE-STORY for the other stories of play.py.
"""
import itertools
import random
import re
import typing

# "compacted" is an etcd that is compacted during each gap, and "zk_general" is ZooKeeper with reader=general.
SOURCES = ("etcd", "compacted", "zk", "zk_general", "consul", "sqlite")
WAYS = ("running", "paused", "restarted", "job", "takeover")
DELETES = ("owned", "never")
# How many keys are written before the lost ones, are lost, and are written after them.
LOSSES = {"4_of_4": (0, 4, 0), "oldest_20_of_120": (0, 20, 100), "newest_20_of_120": (100, 20, 0), "80_of_80": (0, 80, 0)}
DEFAULTS = ("some", "all")  # of the lost keys get one
TIMINGS = ("at_once", "later")  # the defaults are written before the route has seen the loss, or afterwards
ALWAYS = "zk.*-paused-owned-80_of_80-some-at_once|.*-restarted-never-80_of_80-some-later"  # in the sample


class Row(typing.NamedTuple):
    source: str
    way: str
    delete: str
    loss: str
    defaults: str = ""
    timing: str = ""

    @property
    def name(self):
        return "-".join(filter(None, self))

    @property
    def may_doubt(self):
        """After a gap, this loss looks like a wiped server. The route may then write nothing."""
        return (self.source, self.delete, self.loss) == ("consul", "never", "80_of_80") and self.way != "running"

    @property
    def infers_total_loss(self):
        """If all keys are deleted, does the route only find them missing?"""
        if self.source.startswith("zk"):
            return self.way != "running"
        return self.way == "job" or self.source in ("compacted", "consul")

    def may_destroy(self, gets_default):
        """May the value of a lost key be neither at the target, nor saved, nor logged?"""
        is_seen_missing = self.timing == "later" or not gets_default
        if self.source == "sqlite" and not is_seen_missing:
            # The file has no creation index, and logs only the last change of a key. So nothing but a hold of the
            # other keys tells a default from an edit.
            return (self.way, self.delete, self.loss, self.defaults) != ("job", "owned", "80_of_80", "some")
        return False


def arrangements():
    return [each for each in itertools.product(SOURCES, WAYS, DELETES) if each[:2] != ("compacted", "running")]


def losses_of(arrangement):
    return [Row(*arrangement, *story) for story in itertools.product(LOSSES, DEFAULTS, TIMINGS)]


def other_stories_of(arrangement):
    source, way, delete = arrangement
    stories = ["edits"]
    if delete == "never" and way != "job":
        stories.append("queue")
    if delete == "owned" and source != "sqlite":
        stories.append("members")
    if delete == "owned" and Row(*arrangement, "new_name").infers_total_loss:
        stories.append("new_name")
    if delete == "owned" and source.startswith("zk"):
        stories += ["members_with_parent", "members_with_new_parent", "markers"]
    if delete == "owned" and source == "consul":
        stories.append("locked_only_key")
        if way != "running":  # it may see the lock first, and then the loss of the only mirrored key
            stories.append("locked_last_key")
    return [Row(*arrangement, story) for story in stories]


def all_rows():
    return [row for each in arrangements() for row in [*losses_of(each), *other_stories_of(each)]]


def sample():
    """For each arrangement the other stories, and for each timing a loss in which the defaults may destroy nothing."""
    rows = []
    for each in arrangements():
        rows += other_stories_of(each)
        for timing in TIMINGS:
            choices = [row for row in losses_of(each) if row.timing == timing and not row.may_destroy(gets_default=True)]
            random.Random(f"{each} {timing}").shuffle(choices)
            rows += choices[:1]
    return rows + [row for row in all_rows() if re.fullmatch(ALWAYS, row.name) and row not in rows]
