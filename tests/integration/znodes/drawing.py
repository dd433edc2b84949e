"""What the rows of test_numbers.sh share: an application that draws sequential numbers, and the copies of its counters.

A whole reading of the source refreshes every counter, and would hide that the route has not passed one on. So after it has drawn,
a row neither runs `kvmirror wait` nor restarts a route that can reach its source. It awaits the counter in the copy instead.
"""
import contextlib
import sqlite3
import time
import typing

from case import await_that
from relay import behind_relay
from znodes import OPEN, own_acl

ARRIVAL_S = 30  # a counter takes about a second
SLOW_READ_S = 0.5  # a backup rests 100 times as long as a reading has taken, so longer than ARRIVAL_S
UNCHANGING = "/unchanging"  # only a whole reading asks for this znode

# A null parent with a persistent child is a directory. The others are keys, at least while they are empty.
SHAPES = {"valued": b"value", "null": None, "directory": None}
KINDS = "ephemeral", "persistent"
OLD_PARENTS, NEW_PARENTS = ([f"/table/{age}-{shape}-{kind}" for shape in SHAPES for kind in KINDS] for age in ("old", "new"))
LOCK, CLOCK = "/table/lock", "/table/clock"
PARENTS = ["", *OLD_PARENTS, *NEW_PARENTS]


class Style(typing.NamedTuple):
    options: dict = {}  # of both URIs
    skips_leases: bool = False


# A route that skips leased keys does not raise a counter by copying them.
READERS = {"fast": Style({}, True), "general": Style({"reader": "general"}, True)}
PROTECTED = Style({"digest": "env:LOGIN"}, True)
STYLES = {"default": Style(), "general": Style({"reader": "general"}), "protected": PROTECTED,
          **{f"{name}_skip": style for name, style in READERS.items()}}


# ---- the application ----

def acl_for(tree, key):
    return own_acl(key) if "digest" in tree.options else OPEN


def create_parents(tree, parents):
    """A parent's name says which shape it has."""
    znodes = [(parent, None if "null" in parent or "directory" in parent else b"value") for parent in parents]
    znodes += [(f"{parent}/child", b"child") for parent in parents if "directory" in parent]
    tree.create_all((key, value, acl_for(tree, key)) for key, value in znodes)


def draw_one(tree, parent):
    path = tree.client.create(f"{tree.prefix}{parent}/n-", b"", ephemeral="persistent" not in parent, sequence=True)
    tree.client.delete(path)
    return int(path[-10:])


def draw(tree, parents):
    """Draws several numbers below each parent, and returns the last ones by parent.

    The last znode comes and goes in one transaction. Otherwise the route might copy it, which also raises the target's counter.
    """
    last = {}
    for parent in parents:
        last[parent] = max(draw_one(tree, parent) for _ in range(3)) + 1
        transaction = tree.client.transaction()
        transaction.create(f"{tree.prefix}{parent}/n-", b"", ephemeral="persistent" not in parent, sequence=True)
        transaction.delete(f"{tree.prefix}{parent}/n-{last[parent]:010}")
        tree.commit(transaction.operations)
    return last


# ---- the copies ----

def next_number(stat):
    """Stat's cversion counts both the creates and the deletes of children, and the counter only the creates."""
    return (stat.cversion + stat.numChildren) // 2 if stat else 0


class Standby:
    def __init__(self, tree):
        self.tree = tree

    def uri(self):
        return self.tree.uri()

    def counter(self, parent):
        return next_number(self.tree.stat(parent))

    def has(self, key):
        return self.tree.has(key)


class Backup:
    def __init__(self, case, name="backup.db"):
        self.file = case.folder / name

    def uri(self, option="history=1d"):
        return f"sqlite:{self.file.name}?{option}"

    def select(self, query, *parameters):
        with contextlib.closing(sqlite3.connect(f"{self.file.as_uri()}?mode=ro", uri=True, timeout=60)) as database:
            has_table = database.execute("SELECT 1 FROM sqlite_master WHERE name = 'kv_parents'").fetchall()
            return (has_table and database.execute(query, parameters).fetchall()[0][0]) or 0

    def counter(self, parent):
        return self.select("SELECT max(counter) FROM kv_parents WHERE until IS NULL AND key = ?", (parent or "/").encode())

    def has(self, key):
        return self.select("SELECT count(*) FROM kv_log WHERE key = ?", key.encode())


# ---- setting a row up ----

def prepare(case, style, parents=OLD_PARENTS):
    """Fills the old tree. Each parent has given out numbers already."""
    for tree in case.old, case.new:
        tree.options = dict(style.options)
    if style.skips_leases:
        case.settings |= {"leases": "skip"}
    case.old.create("", acl=acl_for(case.old, ""))
    create_parents(case.old, ["/table", UNCHANGING, *parents])
    draw(case.old, ["", *parents])


def age(case, relay, parent, steps):
    """Through the relay, the old parent seems to have had so many more children. Returns the last number that it would have given out."""
    relay.fake_cversion(case.old.stat(parent), lambda cversion, children: cversion + 2 * steps)
    return next_number(case.old.stat(parent)) + steps - 1


def standby(case):
    return Standby(case.new)


def backup(case):
    return Backup(case)


def slow_down_readings(relay):
    """Otherwise a backup rereads so small a tree every few seconds."""
    relay.before_each_request = lambda request: UNCHANGING.encode() in request and time.sleep(SLOW_READ_S)


def follow(case, make_copy, **top_level):
    """Starts the route "app" to a standby or a backup. Returns that copy, and the relay in front of the source."""
    copy, relay = make_copy(case), behind_relay(case.old)
    if make_copy is backup:
        slow_down_readings(relay)
    case.start(case.route("app", case.old.uri(), copy.uri()), **top_level)
    return copy, relay


def draw_everywhere(tree):
    create_parents(tree, NEW_PARENTS)
    return draw(tree, PARENTS)


def await_read(tree, copy):
    """Returns as soon as the route has read all changes so far. Their counters are usually not passed on yet."""
    marker = f"/table/marker-{time.monotonic_ns()}"
    create_parents(tree, [marker])
    await_that("the marker is copied", lambda: copy.has(marker))


# ---- judging ----

def some(items):
    return ", ".join(item or "/" for item in list(items)[:4])


def expect_arrival(case, copy, last):
    """The copy gets a counter above each of the last numbers."""
    deadline, behind = time.monotonic() + ARRIVAL_S, dict(last)

    def is_decided():
        for parent in list(behind):
            if copy.counter(parent) > last[parent]:
                del behind[parent]
        return not behind or time.monotonic() > deadline

    await_that("the counters arrive", is_decided)
    case.expect(not behind, f"{len(behind)} of {len(last)} counters have not arrived, such as {some(behind)}")


def expect_new_numbers(case, tree, last):
    """The judge: the application draws again, at the recovered store."""
    wrong = []
    for parent, number in last.items():
        if not tree.has(parent):
            wrong.append(f"{parent or '/'} is missing")
        elif (following := draw_one(tree, parent)) <= number:
            wrong.append(f"{parent or '/'} gives {following} after {number}")
    case.expect(not wrong, f"{len(wrong)} of {len(last)} parents repeat numbers: {some(wrong)}")


def expect_caveats(case, count, what, output):
    """So many lines say that the last numbers can be given out again."""
    found = sum("number" in line.lower() and "again" in line for line in output.splitlines())
    case.expect(found == count, f"{what} has {found} lines about repeated numbers instead of {count}: {output[-1000:]}")


def recover(case, run, *words, caveats=1):
    """Runs a command after its dry run."""
    expect_caveats(case, caveats, "the dry run", run(*words, "--dry-run"))
    expect_caveats(case, caveats, "the result", run(*words))


def kill(agent):
    process, agent.process = agent.process, None
    process.kill()
    process.wait()
