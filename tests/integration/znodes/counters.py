"""When a following route passes counters on, which ones, and at what cost."""
import concurrent.futures
import copy as copying
import time

from kazoo.protocol.serialization import Create, Delete

from case import await_that, row, rows
from drawing import (CLOCK, LOCK, OLD_PARENTS, PARENTS, PROTECTED, READERS, SLOW_READ_S, UNCHANGING, Backup, Standby, await_read, backup,
                     create_parents, draw, draw_everywhere, expect_arrival, expect_new_numbers, follow, kill, prepare,
                     slow_down_readings, standby)
from relay import behind_relay
from znodes import OPEN

each_copy = rows(**{f"{kind.__name__}_{name}": (kind, style) for kind in (standby, backup) for name, style in READERS.items()})
each_backup = rows(**READERS, protected=PROTECTED)


def start(case, variant, parents=OLD_PARENTS):
    make_copy, style = variant
    prepare(case, style, parents)
    return follow(case, make_copy)


def let_counters_pass(case, copy):
    """For a row that expects nothing to happen. Whatever the route had to pass on before, it has had two chances to."""
    for _ in range(2):
        expect_arrival(case, copy, draw(case.old, [CLOCK]))


def sibling(tree):
    other = copying.copy(tree)
    other.prefix += "-2"
    return other


# ---- interruptions just after the route has read the changes ----

def interrupt(case, variant, action):
    copy, relay = start(case, variant)
    last = draw_everywhere(case.old)
    await_read(case.old, copy)
    action(relay)
    expect_arrival(case, copy, last)


@each_copy
def source_is_cut_off(case, variant):
    interrupt(case, variant, lambda relay: relay.cut())


@each_copy
def agent_stops(case, variant):
    interrupt(case, variant, lambda relay: case.agent.stop())


@each_copy
def agent_stops_without_source(case, variant):
    interrupt(case, variant, lambda relay: (relay.cut(), case.agent.stop()))


@each_copy
def route_is_paused(case, variant):
    interrupt(case, variant, lambda relay: case.command("ctl", "pause", "app"))


@each_copy
def drawn_while_disconnected(case, variant):
    copy, relay = start(case, variant)
    relay.cut()
    last = draw_everywhere(case.old)
    relay.mend()
    expect_arrival(case, copy, last)


@rows(**READERS)
def target_is_cut_off(case, style):
    """The source stays connected, so no whole reading makes up for a batch that is dropped."""
    prepare(case, style)
    relay, copy = behind_relay(case.new), standby(case)
    case.start()
    expect_arrival(case, copy, draw(case.old, OLD_PARENTS))
    cuts = []

    def cut_once(request):
        if b"kvmirror-counter" in request and not cuts:
            cuts.append(request)
            relay.cut()

    relay.before_each_request = cut_once
    last = draw(case.old, OLD_PARENTS)
    await_that("the route raises a counter", lambda: cuts)
    relay.mend()
    expect_arrival(case, copy, last)


@row
def transient_parent_is_not_created(case):
    """With `data`, nothing would delete the copy of an empty parent. So a following route leaves out one that has had few children."""
    queue = "/table/queue-null"
    prepare(case, READERS["fast"], [queue, CLOCK])
    case.old.options |= {"data": "nonempty"}
    copy, _ = follow(case, standby)
    draw(case.old, [queue])
    let_counters_pass(case, copy)
    case.expect_gone(case.new, queue)


# ---- two routes with the same source URI share one store ----

def start_two(case, variant):
    """Returns the copies of the routes "app" and "second"."""
    make_copy, style = variant
    prepare(case, style, [*OLD_PARENTS, CLOCK])
    relay = behind_relay(case.old)
    if make_copy is backup:
        slow_down_readings(relay)
    copies = make_copy(case), Backup(case, "second.db") if make_copy is backup else Standby(sibling(case.new))
    case.start(*(case.route(name, case.old.uri(), copy.uri()) for name, copy in zip(("app", "second"), copies)))
    case.wait("second")
    last = draw_everywhere(case.old)
    for copy in copies:
        expect_arrival(case, copy, last)
    return copies


def remove_route(case, name):
    case.agent.configure(routes=[route for route in case.agent.settings["routes"] if route["name"] != name])
    case.command("ctl", "reload")
    await_that(f"{name} is removed", lambda: case.status(name)["phase"] == "UNCONFIGURED")


@each_copy
def first_of_two_is_removed(case, variant):
    _, second = start_two(case, variant)
    remove_route(case, "app")
    expect_arrival(case, second, draw(case.old, PARENTS))


@each_copy
def second_of_two_is_removed(case, variant):
    first, _ = start_two(case, variant)
    remove_route(case, "second")
    expect_arrival(case, first, draw(case.old, PARENTS))


@each_copy
def one_of_two_is_paused(case, variant):
    first, second = start_two(case, variant)
    case.command("ctl", "pause", "second")
    await_that("the route is paused", lambda: case.status("second")["phase"] == "PAUSED")
    before = [second.counter(parent) for parent in PARENTS]
    last = draw(case.old, PARENTS)
    expect_arrival(case, first, last)
    let_counters_pass(case, first)
    case.expect([second.counter(parent) for parent in PARENTS] == before, "the paused route has raised counters")
    case.command("ctl", "resume", "second")
    expect_arrival(case, second, last)


# ---- filters ----

QUEUE = "/queue-persistent"


def start_drained_queue(case, variant):
    """The filter leaves out the queue's own znode."""
    make_copy, style = variant
    case.settings |= {"include": [f"{QUEUE}/**", "/table/**"]}
    prepare(case, style, [QUEUE])
    create_parents(case.old, [f"{QUEUE}/job", "/table/key"])
    copy, _ = follow(case, make_copy)
    case.old.delete(f"{QUEUE}/job")
    case.wait()
    return copy


@each_copy
def empty_queue(case, variant):
    copy = start_drained_queue(case, variant)
    expect_arrival(case, copy, draw(case.old, [QUEUE]))


@rows(**READERS)
def empty_queue_at_cutover(case, style):
    start_drained_queue(case, (standby, style))
    case.agent.stop()
    last = draw(case.old, [QUEUE])
    case.agent.start()
    case.wait()
    case.cutover()
    expect_new_numbers(case, case.new, last)


@rows(exclude={"exclude": [LOCK, f"{LOCK}/**"]}, include={"include": [CLOCK, f"{CLOCK}/**"]})
def excluded_parent(case, filters):
    case.settings |= filters
    case.new.client.ensure_path(case.new.prefix + LOCK)
    copy, _ = start(case, (standby, READERS["fast"]), [LOCK, CLOCK])
    draw(case.old, [LOCK])
    let_counters_pass(case, copy)
    case.cutover()
    case.expect(case.new.stat(LOCK).cversion == 0, "the excluded parent's counter was raised")


# ---- the parents in a backup ----

@each_backup
def slow_reading_lowers_nothing(case, style):
    """Numbers are drawn while a reading descends into a deep tree, so what it has read above is outdated when it is saved."""
    deep = [UNCHANGING + "/deep" * depth for depth in range(1, 5)]
    prepare(case, style, [LOCK])
    create_parents(case.old, deep)
    copy, relay = follow(case, backup)
    drawn, seen = [draw(case.old, [LOCK])], [copy.counter(LOCK)]

    def draw_during_reading(request):
        if deep[0].encode() in request:
            drawn.append(draw(case.old, [LOCK]))
            time.sleep(SLOW_READ_S)

    relay.before_each_request = draw_during_reading
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(case.wait)
        while concurrent.futures.wait([waiting], timeout=0.05).not_done:
            seen.append(copy.counter(LOCK))
        waiting.result()
    slow_down_readings(relay)
    seen.append(copy.counter(LOCK))
    case.expect(len(drawn) > 1, "`wait` has not made the backup read the tree")
    case.expect(seen == sorted(seen), f"the saved counter went down: {[b for a, b in zip([None, *seen], seen) if a != b]}")
    expect_arrival(case, copy, drawn[-1])


@each_backup
def busy_lock_adds_no_rows(case, style):
    locks = [LOCK, f"{LOCK}-null"]
    copy, _ = start(case, (backup, style), locks)
    counts = []
    for _ in range(4):
        expect_arrival(case, copy, draw(case.old, locks))
        counts.append(copy.select("SELECT count(*) FROM kv_parents"))
    case.wait()
    counts.append(copy.select("SELECT count(*) FROM kv_parents"))
    case.expect(max(counts) == counts[0], f"kv_parents grows: {counts}")


@each_backup
def deleted_directory_stays_away(case, style):
    """The counters of the old parents have been saved when they are deleted, and those of the new ones are still to be."""
    copy, _ = start(case, (backup, style), [*OLD_PARENTS, CLOCK])
    expect_arrival(case, copy, draw(case.old, OLD_PARENTS))
    doomed = list(filter(None, draw_everywhere(case.old)))
    await_read(case.old, copy)
    for parent in doomed:
        case.old.delete(parent)
    case.wait()
    expect_arrival(case, copy, draw(case.old, [CLOCK]))
    kill(case.agent)
    case.settings = {}
    case.sync(copy.uri("at=0s"), case.new.uri())
    for parent in doomed:
        case.expect_gone(case.new, parent)


@each_backup
def short_lived_directory_stays_away(case, style):
    """No reading of the whole tree comes between the delete and the restore."""
    directory = "/table/job-null"
    copy, _ = start(case, (backup, style), [CLOCK])
    create_parents(case.old, [directory])
    expect_arrival(case, copy, draw(case.old, [directory]))
    case.old.delete(directory)
    let_counters_pass(case, copy)
    kill(case.agent)
    case.settings = {}
    case.sync(copy.uri("at=0s"), case.new.uri())
    case.expect_gone(case.new, directory)


@rows(**READERS)
def directory_is_deleted_during_backlog(case, style):
    """The watch reads the delete long before the route writes it. Until then, a view of the backup needs the counter."""
    directory = "/table/lock-null"
    case.settings |= {"limit": "all"}
    copy, _ = start(case, (backup, style), [directory, CLOCK])
    last = draw(case.old, [directory])
    expect_arrival(case, copy, last)
    deleted = "SELECT max(revision) FROM kv_log WHERE gone AND key = ?", directory.encode()
    before = copy.select(*deleted)
    case.command("ctl", "limit", "app", "--max-writes", "20")
    backlog = [f"/table/backlog-{number:03}" for number in range(120)]
    create_parents(case.old, backlog)
    case.old.delete(directory)
    await_that("the delete is written", lambda: copy.select(*deleted) > before)
    case.wait()
    case.settings = {}
    case.sync(copy.uri(f"at=r{copy.select(*deleted) - 1}"), case.new.uri())
    expect_new_numbers(case, case.new, last)


# ---- cost ----

LOCKS = 200


class MeteredRoute:
    """A route in an agent of its own, with a relay in front of each store."""

    def __init__(self, case, target, **settings):
        source, self.target = copying.copy(case.old), target
        self.relays = behind_relay(source), behind_relay(target)
        case.start(case.route("app", source.uri(), target.uri()) | settings)
        self.before = [relay.counts() for relay in self.relays]

    def requests(self):
        """Since the start: to the source, and to the target."""
        return [(relay.counts() - before).total() for relay, before in zip(self.relays, self.before)]


def await_value(trees, key, value):
    """By a watch, because a row needs hundreds of these."""
    for tree in trees:
        while True:
            changed = tree.client.handler.event_object()
            if tree.client.get(tree.prefix + key, watch=lambda _, event=changed: event.set())[0] == value:
                break
            await_that(f"{key} is copied", lambda event=changed: event.wait(1))


@rows(**{name + shape: (style, LOCK + shape) for name, style in READERS.items() for shape in ("", "_null")})
def cost_of_locks(case, variant):
    """Both routes see each step by itself, so the load of the machine does not decide how many events one read covers."""
    style, lock = variant
    prepare(case, style, [lock, CLOCK])
    plain, keeping = MeteredRoute(case, sibling(case.new), counters="drop"), MeteredRoute(case, case.new)
    began = time.monotonic()
    raises = []
    plain.relays[1].before_each_request = lambda request: b"kvmirror-counter" in request and raises.append(request)

    def tick(value):
        case.old.set(CLOCK, value)
        await_value([plain.target, keeping.target], CLOCK, value)

    for _ in range(LOCKS):
        path = case.old.client.create(f"{case.old.prefix}{lock}/n-", b"", ephemeral=True, sequence=True)
        tick(b"locked")
        case.old.client.delete(path)
        tick(b"free")
    expect_arrival(case, Standby(case.new), {lock: int(path[-10:])})
    without, with_keep = plain.requests(), keeping.requests()
    seconds = time.monotonic() - began
    at_source, at_target = (more - less for more, less in zip(with_keep, without))
    print(f"# {case.folder.name}: requests to source and target for {LOCKS} locks: {with_keep} with keep, {without} without, in {seconds:.0f} s\n", end="")
    case.expect(at_source < LOCKS / 4, f"{LOCKS} locks cost the source {at_source} more requests")
    # The manual promises three requests a second, however many locks are taken.
    case.expect(at_target < 3 * seconds + LOCKS / 4, f"{LOCKS} locks in {seconds:.0f} s cost the target {at_target} more requests")
    case.expect(not raises and plain.target.stat(lock).cversion == 0, "the route with `counters: drop` has raised a counter")


@rows(**READERS)
def idle_parent_is_left_alone(case, style):
    copy, _ = start(case, (standby, style), [LOCK, CLOCK])
    expect_arrival(case, copy, draw(case.old, [LOCK]))
    let_counters_pass(case, copy)
    before = case.new.stat(LOCK).cversion
    let_counters_pass(case, copy)
    case.expect(case.new.stat(LOCK).cversion == before, "the counter of an idle parent was raised")


@each_copy
def rate_limit_does_not_apply(case, variant):
    """At that rate, the skipped numbers would take much longer than the row waits for them. A standby obeys only `limit: all`."""
    if variant[0] is backup:
        case.settings |= {"limit": "all"}
    copy, _ = start(case, variant, [LOCK])
    case.command("ctl", "limit", "app", "--max-writes", "1")
    child, numbers = f"{case.old.prefix}{LOCK}/child", 500
    case.old.commit(numbers * [Create(child, b"", OPEN, flags=0), Delete(child, version=-1)])
    expect_arrival(case, copy, {LOCK: numbers - 1})
