"""The rows of test_losses.sh, and which values each of them may destroy.

A row is named SOURCE-WAY-DELETE-LOSS-DEFAULTS-TIMING, and a control SOURCE-WAY-DELETE-edits.
"""
import itertools
import random
import typing

SOURCES = ("etcd", "compacted", "zk", "consul", "sqlite")  # the second is an etcd that is compacted during each gap
WAYS = ("running", "paused", "restarted", "job", "takeover")
DELETES = ("owned", "never")
# How many keys are written before the lost ones, are lost, and are written after them.
LOSSES = {"4_of_4": (0, 4, 0), "oldest_20_of_120": (0, 20, 100), "newest_20_of_120": (100, 20, 0), "80_of_80": (0, 80, 0)}
DEFAULTS = ("some", "all")  # of the lost keys get one
TIMINGS = ("at_once", "later")  # the defaults are written before the route has seen the loss, or afterwards
EDITS = "edits"
SAMPLED = {"at_once": 2, "later": 1}  # losses of each arrangement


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

    def may_destroy(self, gets_default):
        """May the value of a lost key be neither at the target nor saved?"""
        is_seen_missing = self.timing == "later" or not gets_default
        if self.source == "sqlite" and self.way == "job" and not is_seen_missing:
            # Without a creation index, only the hold of the other keys tells a default from an edit.
            return (self.delete, self.loss, self.defaults) != ("owned", "80_of_80", "some")
        if self.delete == "never" or self.way == "job":
            return False
        return self.is_delete_proven(is_seen_missing)

    def is_delete_proven(self, is_seen_missing):
        """Does the source report the delete to an agent, or has it a witness in Consul?"""
        older, _, newer = LOSSES[self.loss]
        if self.source == "consul":
            return self.way == "running" and newer > 0
        if self.source == "zk":
            # A delete during a gap counts as reported, unless all keys are lost.
            return self.way == "running" or (is_seen_missing and older + newer > 0)
        return self.source != "compacted"


def arrangements():
    return [each for each in itertools.product(SOURCES, WAYS, DELETES) if each[:2] != ("compacted", "running")]


def losses_of(arrangement):
    return [Row(*arrangement, *story) for story in itertools.product(LOSSES, DEFAULTS, TIMINGS)]


def all_rows():
    return [row for each in arrangements() for row in [*losses_of(each), Row(*each, EDITS)]]


def sample():
    """For each arrangement its control, and a few of the losses in which the defaults may destroy nothing."""
    rows = []
    for each in arrangements():
        rows.append(Row(*each, EDITS))
        for timing, count in SAMPLED.items():
            choices = [row for row in losses_of(each) if row.timing == timing and not row.may_destroy(gets_default=True)]
            random.Random(f"{each} {timing}").shuffle(choices)
            rows += choices[:count]
    return rows
