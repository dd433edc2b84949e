"""Counters that a listing finds behind: the budget, the pace, and what becomes of those that stay behind.

A relay fakes the high counters, so no server has to make millions of steps.
"""
import json
import time

from case import await_that, row, rows
from drawing import (CLOCK, LOCK, STYLES, Style, age, await_read, backup, create_parents, draw, expect_arrival,
                     expect_new_numbers, kill, prepare, standby)
from relay import behind_relay
from znodes import grant, own_acl, user

IDS = "/table/ids"
TOO_FAR = 20_000_000  # the budget is half of that
SMALL_GAP = 1000


def prepare_gaps(case, gaps, style=Style()):
    """Takes steps by parent. Returns the relay in front of the source, and the last numbers of those parents and of CLOCK."""
    prepare(case, style, [])
    for parent in *gaps, CLOCK:
        create_parents(case.old, [parent])
    draw(case.old, gaps)
    relay = behind_relay(case.old)
    return relay, draw(case.old, [CLOCK]) | {parent: age(case, relay, parent, steps) for parent, steps in gaps.items()}


def only(last, *parents):
    return {parent: last[parent] for parent in parents}


# ---- the budget ----

def expect_left_behind(case, last, *parents):
    """No step is wasted on these parents. The keys and the small gap have arrived all the same."""
    for parent in parents:
        case.expect(case.new.value(parent) == b"value", f"{parent} is not copied")
        case.expect(standby(case).counter(parent) < SMALL_GAP, f"{parent} was raised to {standby(case).counter(parent)}")
    expect_new_numbers(case, case.new, only(last, CLOCK))


@rows(one={IDS: TOO_FAR}, together={IDS: 6_000_000, LOCK: 6_000_000})
def too_far(case, gaps):
    _, last = prepare_gaps(case, gaps)
    case.start()
    listed = case.listed()
    case.expect(set(listed) == {f"{parent}/" for parent in gaps}, f"the quarantine has {listed}")
    case.expect_words(listed[f"{IDS}/"], f"{last[IDS] + 1} steps", " MB ", "counters: all", "counters: drop")
    case.expect(case.status()["health"]["level"] != "fine", "the route is fine")
    case.expect_words(case.cutover(codes=(1,)), IDS)
    await_read(case.old, standby(case))
    expect_left_behind(case, last, *gaps)


@rows(mirror=False, restore=True)
def too_far_for_sync(case, is_restore):
    _, last = prepare_gaps(case, {IDS: TOO_FAR})
    source = case.old.uri()
    if is_restore:
        case.sync(source, backup(case).uri())
        source = backup(case).uri("at=0s")
    case.expect_words(case.sync(source, case.new.uri(), codes=(1,)), IDS, "steps")
    expect_left_behind(case, last, IDS)
    case.sync(source, case.new.uri(), "--counters", "drop")


@row
def too_far_is_dropped(case):
    """The setting ends the entry. The cutover still closes the gaps that the budget allows."""
    relay, last = prepare_gaps(case, {IDS: TOO_FAR})
    case.start()
    case.await_listed(f"{IDS}/")
    case.settings["counters"] = "drop"
    case.restart()
    case.wait()
    case.expect_fine()
    last[CLOCK] = age(case, relay, CLOCK, SMALL_GAP // 2)
    case.cutover()
    expect_left_behind(case, last, IDS)


@row
def too_far_is_allowed(case):
    """The row does not await the end. Keys are copied meanwhile."""
    prepare_gaps(case, {IDS: TOO_FAR})
    case.start()
    case.await_listed(f"{IDS}/")
    case.settings |= {"counters": "all", "max_writes": 2000}
    case.restart()
    await_that("the route raises the counter", lambda: standby(case).counter(IDS) > 2 * SMALL_GAP)
    await_read(case.old, standby(case))


# ---- the pace ----

@rows(wait=lambda case: case.start(), sync=lambda case: case.sync(case.old.uri(), case.new.uri()),
      cutover=lambda case: (case.launch(), case.await_znode(case.new, IDS), case.cutover()))
def gap_is_awaited(case, run):
    """A step is two writes, and only the first second's may come at once."""
    steps, max_writes = 5000, 2000
    case.settings["max_writes"] = str(max_writes)
    _, last = prepare_gaps(case, {IDS: steps})
    began = time.monotonic()
    run(case)
    seconds = time.monotonic() - began
    expect_new_numbers(case, case.new, last)
    case.expect(seconds > 2 * steps / max_writes - 1.5, f"{steps} steps took only {seconds:.1f} s")


# ---- a failover names the counters that are behind ----

def refused(case, **top_level):
    relay, _ = prepare_gaps(case, {IDS: 0})
    case.start(**top_level)
    case.new.set_acl(IDS, grant("world", "anyone", "rw"))
    draw(case.old, [IDS])
    case.expect_words(case.await_listed(f"{IDS}/"), "no permission", "counters: drop")
    return relay


def beyond_budget(case, **top_level):
    relay, _ = prepare_gaps(case, {IDS: TOO_FAR})
    case.start(**top_level)
    return relay


def being_raised(case, **top_level):
    case.settings["max_writes"] = 100
    relay, _ = prepare_gaps(case, {IDS: 1_000_000})
    case.launch(**top_level)
    case.expect_words(case.await_listed(f"{IDS}/"), "being raised")
    return relay


each_cause = rows(**{cause.__name__: cause for cause in (refused, beyond_budget, being_raised)})


def expect_named_by_failover(case):
    for words in ["--dry-run"], []:
        case.expect_words(case.command("failover", "app", "--force", *words), IDS, "can repeat")


@each_cause
def named_after_restart(case, fall_behind):
    fall_behind(case).cut()
    kill(case.agent)
    case.agent.start()
    expect_named_by_failover(case)


@each_cause
def named_without_agent(case, fall_behind):
    fall_behind(case).cut()
    case.agent.stop()
    expect_named_by_failover(case)


# ---- the source was restored, and only a counter shows it ----

def go_back(case, make_copy, restarts):
    relay, last = prepare_gaps(case, {LOCK: 100})
    copy = make_copy(case)
    case.start(case.route("app", case.old.uri(), copy.uri()))
    expect_arrival(case, copy, last)
    if restarts:
        case.agent.stop()
    relay.cut()
    relay.cversions = {}
    relay.mend()
    if restarts:
        case.agent.start()
    case.await_hold()
    case.expect_words(case.command("status", "app", codes=range(3)), LOCK, "refill")
    return last


@rows(restart=(standby, True), outage=(standby, False), backup=(backup, True))
def went_back(case, variant):
    last = go_back(case, *variant)
    case.command("refill", "app")
    case.wait()
    expect_new_numbers(case, case.old, last)
    case.expect_fine()


@row
def went_back_is_released(case):
    """The same loss does not hold the route again."""
    go_back(case, standby, True)
    case.release()
    case.wait()
    case.restart()
    case.wait()
    case.expect_fine()


# ---- an empty parent that is no key ----

QUEUE = "/table/queue-null"


def by_sync(case):
    case.sync(case.old.uri(), case.new.uri())


def by_restore(case):
    case.sync(case.old.uri(), backup(case).uri())
    case.settings = {}
    case.sync(backup(case).uri("at=0s"), case.new.uri())


def by_cutover(case):
    case.start()
    case.cutover()


def by_failover(case):
    case.start()
    case.command("failover", "app", "--force")


REASONS = {"filter": ({"include": [f"{QUEUE}/**", CLOCK]}, {}), "nonempty": ({}, {"data": "nonempty"})}


@rows(**{f"{way.__name__}_{name}": (way, *reason) for way in (by_sync, by_restore, by_cutover, by_failover) for name, reason in REASONS.items()})
def empty_parent(case, variant):
    """With `data`, a following route creates only a parent that has had many children."""
    way, settings, options = variant
    _, last = prepare_gaps(case, {QUEUE: SMALL_GAP if options and way is by_failover else 0}, STYLES["protected"])
    case.settings |= settings
    case.old.options |= options
    way(case)
    expect_new_numbers(case, case.new, last)
    case.expect_acl(case.new, QUEUE, own_acl(QUEUE))


@rows(**REASONS)
def empty_parent_and_back(case, reason):
    """The reverse route copies a job and its delete."""
    settings, options = reason
    prepare_gaps(case, {QUEUE: 0}, STYLES["protected"])
    case.settings |= settings
    case.old.options |= options
    by_cutover(case)
    create_parents(case.new, [f"{QUEUE}/job"])
    case.await_znode(case.old, f"{QUEUE}/job")
    case.new.delete(f"{QUEUE}/job")
    last = draw(case.new, [QUEUE])
    case.wait("app-back")
    case.cutover("--back")
    expect_new_numbers(case, case.old, last)
    case.expect_acl(case.old, QUEUE, own_acl(QUEUE))


# ---- other sources and arrangements ----

def start_pair(case):
    prepare(case, Style(), [QUEUE])
    case.start(case.route("app", case.old.uri(), case.new.uri()), case.route("opposite", case.new.uri(), case.old.uri()))
    case.wait("opposite")


@row
def pair_continues_numbers(case):
    start_pair(case)
    for here, there in (case.old, case.new), (case.new, case.old):
        last = draw(here, [QUEUE])
        case.wait()
        case.wait("opposite")
        expect_new_numbers(case, there, last)


@row
def pair_with_same_name(case):
    """Each side adds a job to the queue, and must keep it."""
    start_pair(case)
    case.agent.stop()
    jobs = {case.old: b"one job", case.new: b"another job"}
    (key,) = {tree.client.create(f"{tree.prefix}{QUEUE}/n-", job, sequence=True)[len(tree.prefix):] for tree, job in jobs.items()}
    case.agent.start()
    case.expect_words(await_that("the name is listed", lambda: (case.listed() | case.listed("opposite")).get(key)), "sequential")
    case.wait()
    case.wait("opposite")
    for tree, job in jobs.items():
        case.expect(tree.value(key) == job, f"{job} has become {tree.value(key)}")


@rows(**{f"{way.__name__}_{name}": (way, STYLES[name]) for way in (by_restore, by_cutover, by_failover) for name in ("default", "general")})
def converted_keeper(case, variant):
    """The cversion of a znode that was converted for ClickHouse Keeper counts only the creates of its children."""
    way, style = variant
    relay, last = prepare_gaps(case, {LOCK: 0}, style)
    case.old.client.ensure_path("/played/api_version")
    relay.aliases = {b"/keeper/api_version": b"/played/api_version"}
    relay.fake_cversion(case.old.stat(LOCK), lambda cversion, children: (cversion + children) // 2)
    way(case)
    expect_new_numbers(case, case.new, last)


@row
def diff_says_behind(case):
    prepare(case, Style(), [LOCK])
    create_parents(case.old, [CLOCK])
    uris = case.old.uri(), case.new.uri()
    case.sync(*uris, "--counters", "drop")
    found = case.run("diff", *uris, "--meta-prefix", case.meta_prefix, codes=(1,)).stdout
    case.expect(found.split() == ["behind", LOCK, "behind", "."], f"diff prints: {found}")
    first = json.loads(case.run("diff", *uris, "--meta-prefix", case.meta_prefix, "--json", codes=(1,)).stdout.splitlines()[0])
    case.expect({"behind", LOCK} <= set(map(str, first.values())), f"diff --json prints: {first}")
    case.sync(*uris)
    case.run("diff", *uris, "--meta-prefix", case.meta_prefix)


@row
def diff_says_prefix_is_behind(case):
    prepare(case, Style(), [])
    uris = case.old.uri(), case.new.uri()
    case.sync(*uris, "--counters", "drop")
    found = case.run("diff", *uris, "--meta-prefix", case.meta_prefix, codes=(1,)).stdout
    case.expect(found.split() == ["behind", "."], f"diff prints: {found}")
    case.sync(*uris)
    case.run("diff", *uris, "--meta-prefix", case.meta_prefix)


# ---- a parent reaches the target after the counters were compared ----

def repaired(case):
    case.settings["verify"] = {"every": "24h", "repair": "yes"}
    case.start()
    case.new.delete(LOCK)
    case.command("ctl", "verify", "app", "--wait", codes=(0, 1))


def digests_shown(case):
    """Without `a`, the source hides the digests, and the parent is quarantined."""
    case.old.set_acl(LOCK, user("kvmirror", "r") + user("app"))
    case.start()
    case.await_listed(LOCK)
    case.old.set_acl(LOCK, own_acl(LOCK))


@rows(repaired=repaired, digests_shown=digests_shown)
def late_parent(case, arrive):
    prepare(case, STYLES["protected"], [LOCK])
    last = draw(case.old, [LOCK])
    case.old.set("/table", b"newer")  # the parent's children are not the source's last change
    arrive(case)
    case.await_znode(case.new, LOCK)
    expect_arrival(case, standby(case), last)
    expect_new_numbers(case, case.new, last)
