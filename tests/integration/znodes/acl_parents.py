"""Parents that are no keys. Their ACLs decide who can create and delete the keys."""
from acl_judge import FORMER_APP, access, allowed, expect_access, plant, plant_settings, private, protect, public
from case import await_that, row, rows
from drawing import draw
from relay import GET_ACL, behind_relay
from znodes import OPEN

NONEMPTY = {"data": "nonempty"}
INCLUDE = {"include": ["/setting*", "/secret", "/vault/**"]}


def sync(case):
    case.sync(case.old.uri(), case.new.uri())


@rows(reconcile=lambda case: case.reconcile(), cutover=lambda case: case.cutover())
def parent_opened_at_target(case, step):
    """Nothing has changed at the source."""
    case.settings |= INCLUDE
    plant(case.old)
    case.start()
    for key in case.new.keys():
        case.new.set_acl(key, OPEN)
    step(case)
    expect_access(case, case.new, access(case.old))


@row
def parent_left_out_by_target(case):
    """Only the target's URI makes it no key."""
    case.new.options |= NONEMPTY
    plant(case.old)
    case.old.set_acl("/vault", OPEN)
    sync(case)
    protect(case.old)
    sync(case)
    expect_access(case, case.new, access(case.old))


@rows(sync=sync, agent=lambda case: case.start())
def parent_has_value_at_target(case, step):
    """The source's is a directory. The target's open znode is a key that the route has not written."""
    plant(case.old)
    case.new.create("", acl=public())
    case.new.create("/vault", b"value", OPEN)
    step(case)
    expect_access(case, case.new, access(case.old))
    case.expect(case.new.value("/vault") == b"value", "the target's value is lost")


@rows(filled=(INCLUDE, {}, True), include=(INCLUDE, {}, False), wildcard=({"include": ["/setting*", "/v*/*"]}, {}, False),
      nonempty=({}, NONEMPTY, False))
def empty_parent_with_replaced_login(case, variant):
    """It is created only for its counter, as a queue usually is."""
    settings, options, is_filled = variant
    case.settings |= settings
    case.old.options |= options
    plant_settings(case.old, public())
    case.old.create("/vault", acl=private(FORMER_APP))
    draw(case.old, ["/vault"])
    sync(case)
    case.expect(("create", "/vault/intruder") in allowed(case.new, FORMER_APP), "the empty parent is not copied")
    case.old.set_acl("/vault", private())
    if is_filled:
        case.old.create("/vault/key", b"password", private())
    sync(case)
    expect_access(case, case.new, access(case.old))


@row
def only_listed_parent_is_polled(case):
    """The poll that finds the administrator's ACL does not read those of all other parents."""
    parents = [f"/parent{number}" for number in range(100)]
    case.old.options |= NONEMPTY
    plant(case.old)
    case.old.create_all(znode for key in parents for znode in ((key, None, private()), (f"{key}/key", b"value", private())))
    case.new.create("", acl=public())
    case.new.create_all([("/vault", None, OPEN), ("/vault/neighbour", b"value", OPEN)])
    relays = behind_relay(case.old), behind_relay(case.new)
    case.start()
    case.await_listed("/vault/.")
    before = [relay.counts() for relay in relays]
    case.new.set_acl("/vault", private())
    await_that("nothing is listed", lambda: not case.listed())
    reads = [(relay.counts() - counts)[GET_ACL] for relay, counts in zip(relays, before)]
    case.expect(0 < max(reads) < len(parents), f"the route has read {reads} ACLs")


@row
def diff_finds_open_prefix(case):
    plant(case.old)
    sync(case)
    words = "diff", case.old.uri(), case.new.uri(), "--meta-prefix", case.meta_prefix
    case.run(*words)
    case.new.set_acl("", OPEN)
    found = case.run(*words, codes=(1,)).stdout
    case.expect(found.split()[:2] == ["changed", "."], f"diff prints: {found}")
