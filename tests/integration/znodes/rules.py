"""A row for each rule about the ACL of a parent. A row is named after its function and its variant, such as login-read_only."""
import json
import re
import typing

from case import await_that, row, rows
from relay import Relay
from ways import BACKUP, INCLUDE, LEAVES, NONEMPTY, SHAPES, back_up, expect_trees, grow, prepare
from znodes import LOGIN, OPEN, grant, own_acl, user

PARENT, CHILD = "/parent", "/parent/key"
LOCAL, OFFICE = grant("ip", "127.0.0.1"), grant("ip", "192.0.2.1")
READERS = grant("ip", "192.0.2.0/24", "r")


def prepare_family(case, parent_acl=None, child_acl=None):
    """The route copies only the child. The prefix is a parent, too."""
    case.settings |= INCLUDE
    case.old.create("", acl=parent_acl)
    case.old.create(PARENT, acl=parent_acl)
    case.old.create(CHILD, b"value", child_acl)


# ---- which ACL a parent gets ----

class Acls(typing.NamedTuple):
    parent: list
    expected: list
    child: list = own_acl(CHILD)


def copy_family(case, acls):
    prepare_family(case, acls.parent, acls.child)
    case.start()
    for key in "", PARENT:
        case.expect_acl(case.new, key, acls.expected)
    case.expect_acl(case.new, CHILD, acls.child)

    if sorted(acls.expected) == sorted(acls.parent + LOGIN):
        expect_outdated(case, [])

    # kvmirror has not locked itself out.
    case.old.create("/key", b"value", acls.child)
    case.old.delete(CHILD)
    case.wait()
    case.expect_gone(case.new, PARENT)
    case.expect_fine()


TEAM = user("team")


@rows(alone=Acls(LOGIN, LOGIN),
      open=Acls(OPEN, OPEN),
      open_child=Acls(LOGIN + TEAM, LOGIN + TEAM, OPEN),
      as_anyone=Acls(OPEN + TEAM, OPEN + TEAM),
      read_only=Acls(user("kvmirror", "ra") + TEAM, user("kvmirror", "ra") + TEAM + LOGIN),
      unnamed=Acls(grant("world", "anyone", "ra") + TEAM, grant("world", "anyone", "ra") + TEAM + LOGIN))
def login(case, acls):
    copy_family(case, acls)


@rows(granted=Acls(LOGIN + user("second"), LOGIN + user("second"), LOGIN + user("second") + TEAM),
      added=Acls(LOGIN + READERS, LOGIN + READERS + user("second"), LOGIN + user("second") + TEAM))
def other_login_at_target(case, acls):
    case.new.options["digest"] = "env:SECOND_LOGIN"
    copy_family(case, acls)


SASL = grant("sasl", "kvmirror")


@rows(granted=Acls(LOGIN + SASL, LOGIN + SASL, LOGIN + SASL + TEAM),
      added=Acls(LOGIN + READERS, LOGIN + READERS + SASL, LOGIN + SASL + TEAM))
def sasl_at_target(case, acls):
    case.new.options = {"acls": "copy", "sasl": "digest-md5", "user": "kvmirror", "password": "env:PASSWORD"}
    copy_family(case, acls)


@rows(granted=Acls(LOCAL + READERS, LOCAL + READERS, LOCAL),
      granted_to_fewer=Acls(LOCAL + READERS, LOCAL + OFFICE, LOCAL + OFFICE),
      not_granted=Acls(LOGIN + OFFICE, LOCAL + READERS, LOCAL + READERS))
def no_login_at_target(case, acls):
    del case.new.options["digest"]
    copy_family(case, acls)


@row
def no_login_prefers_protected_key(case):
    del case.new.options["digest"]
    prepare_family(case, LOGIN, OPEN)
    case.old.create(f"{CHILD}2", b"value", LOCAL)
    case.start()
    case.expect_acl(case.new, PARENT, LOCAL)


@row
def unknown_scheme(case):
    """Only the old server knows x509."""
    prepare_family(case, LOGIN + grant("x509", "CN=ops"))
    case.launch()
    await_that("the key is quarantined", lambda: case.status()["quarantine"] == 1)
    reason = case.command("status", "app", "--list", "quarantine")
    case.expect(f"parent {case.new.prefix}," in reason, f"the reason does not name the prefix: {reason}")
    for key in "", PARENT:
        case.new.create(key)
    case.await_znode(case.new, CHILD)


PARTLY_HIDDEN = user("kvmirror", "r") + TEAM + READERS  # without `a`, the server hides the digests


def expect_visible_entries(case, key):
    case.expect_acl(case.new, key, READERS + LOGIN)
    case.expect(re.search(r'"warn".*ACL', case.agent.log.read_text()), "the log has no warning")


@row
def hidden_digests_of_prefix(case):
    case.old.create("", acl=PARTLY_HIDDEN)
    case.old.create("/key", b"value")
    case.start()
    expect_visible_entries(case, "")
    case.expect_fine()


@row
def above_prefix(case):
    prepare_family(case)
    case.old.client.set_acls(case.above_new.prefix, LOGIN)
    case.sync(case.old.uri(), case.new.uri())
    for key in "", "/copies":
        case.expect_acl(case.above_new, key, OPEN)
    case.expect_acl(case.new, "", own_acl(""))


@rows(open=OPEN, protected=LOGIN + TEAM)
def existing_parent(case, acl):
    prepare_family(case)
    for key in "", PARENT:
        case.new.create(key, acl=acl)
    case.start()
    case.old.create("/key", b"value")
    case.old.delete(CHILD)
    case.wait()
    for key in "", PARENT:
        case.expect_acl(case.new, key, acl)
    case.expect_fine()


@row
def changed_acl(case):
    """The ACL is read for each create, but a later change is not copied."""
    prepare_family(case)
    case.old.create("/key", b"value")
    case.start()
    case.old.set_acl(PARENT, LOGIN + TEAM)
    case.reconcile()
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.old.delete(CHILD)
    case.wait()
    case.old.create(CHILD, b"again")
    case.wait()
    case.expect_acl(case.new, PARENT, LOGIN + TEAM)


@row
def many_parents(case):
    """More than fit into one write."""
    prepare_family(case)
    keys = [f"/p{number}{rest}" for number in range(200) for rest in ("", "/inner", "/inner/key")]
    case.old.create_all((key, b"value", own_acl(key)) for key in keys)
    case.sync(case.old.uri(), case.new.uri())
    for key in keys:
        case.expect_acl(case.new, key, own_acl(key))


@rows(default={}, open={"acls": "open"})
def without_acls_copy(case, options):
    case.old.options = case.new.options = {"digest": "env:LOGIN", **options}
    prepare_family(case)
    case.start()
    for key in "", PARENT, CHILD:
        case.expect_acl(case.new, key, OPEN)
    expect_open_parents(case, [])


# ---- other reasons why a parent is missing ----

@row
def quarantined_parent(case):
    case.new.options["jute_maxbuffer"] = 65536
    case.old.create("")
    case.old.create(PARENT, b"x" * 100_000)
    case.old.create(CHILD, b"value")
    case.launch()
    await_that("the parent is quarantined", lambda: case.status()["quarantine"])
    case.await_znode(case.new, CHILD)
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.old.set(PARENT, b"small")
    await_that("the parent is copied", lambda: case.new.value(PARENT) == b"small")
    case.wait()
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.expect_fine()


@row
def returning_container(case):
    """The application makes a container while the new store is primary. Only that store removes it when it is empty."""
    prepare(case, SHAPES["plain"])
    case.start()
    case.cutover()
    case.new.create_container(PARENT)
    case.new.create(CHILD, b"job")
    case.cutover("--back")
    case.old.delete(CHILD)
    await_that("the server removes the container", lambda: not case.new.has(PARENT))
    case.old.create(CHILD, b"next job")
    case.wait()
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.expect(case.status()["health"]["level"] == "fine", "the route is not fine")


@rows(keep="keep", drop="drop")
def leases(case, policy):
    case.settings |= INCLUDE | {"leases": policy}
    for key in "", PARENT:
        case.old.create(key)
    case.old.create(CHILD, b"value", ephemeral=True)
    case.start()
    for key in "", PARENT, CHILD:
        case.expect_acl(case.new, key, own_acl(key))
    case.expect(bool(case.new.stat(CHILD).ephemeralOwner) == (policy == "keep"), "the copy has the wrong owner")
    case.expect_fine()


@rows(leases=({"leases": "skip"}, {}), ephemerals=({}, {"ephemerals": "skip"}))
def skipped_child(case, variant):
    settings, options = variant
    case.settings |= settings
    case.old.options |= options
    for key in "", PARENT:
        case.old.create(key)
    case.old.create(CHILD, b"value", ephemeral=True)
    case.start()
    for key in "", PARENT:
        case.expect_acl(case.new, key, own_acl(key))
    case.expect_gone(case.new, CHILD)
    case.expect_fine()


@row
def raised_counter(case):
    case.settings["counters"] = "keep"
    prepare_family(case)
    for _ in range(5):
        case.old.create(f"{PARENT}/done-", sequence=True)
    case.old.create(f"{CHILD}-", b"job", sequence=True)
    case.sync(case.old.uri(), case.new.uri())
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    name = case.new.client.create(f"{case.new.prefix}{CHILD}-", sequence=True)
    case.expect(int(name[-10:]) >= 7, f"the next name is {name}")


@row
def ha_journal_below_prefix(case):
    """A limit: the lock needs the prefix before any key does, and creates it open."""
    prepare(case, SHAPES["same_prefix"])
    case.meta_prefix = f"{case.new.prefix}/.kvmirror"
    case.start(ha=True)
    case.expect_acl(case.new, "/first", own_acl("/first"))
    expect_open_parents(case, [""])


@row
def followed_backup(case):
    prepare(case, SHAPES["plain"])
    back_up(case)
    case.start(case.route("app", BACKUP, case.new.uri()) | INCLUDE)
    expect_trees(case, "/first")
    case.old.create_all([(PARENT, None, own_acl(PARENT)), (CHILD, b"value", OPEN)])
    case.command("ctl", "pause", "app")  # the backup saves the parent after the key
    back_up(case)
    case.command("ctl", "resume", "app")
    case.await_znode(case.new, CHILD)
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.expect_fine()


# ---- the source does not give the ACL ----

def start_behind_relay(case):
    """The route has read the parent, but has not needed it at the target yet.

    It would copy nothing below a parent that had been unreadable from the start.
    """
    relay = Relay(case.old.address, case.old.prefix + PARENT)
    case.old.address = relay.address
    case.settings |= INCLUDE
    for key in "", "/key", PARENT, f"{PARENT}/left-out":
        case.old.create(key, b"value")
    case.start()
    return relay


@row
def source_hides_digests(case):
    relay = start_behind_relay(case)
    relay.before_next_request = lambda: case.old.set_acl(PARENT, PARTLY_HIDDEN)
    case.old.create(CHILD, b"value")
    case.await_znode(case.new, CHILD)
    expect_visible_entries(case, PARENT)


@row
def source_denies(case):
    relay = start_behind_relay(case)
    relay.before_next_request = lambda: case.old.set_acl(PARENT, TEAM)
    case.old.create(CHILD, b"value")
    case.await_znode(case.new, CHILD)
    case.expect_acl(case.new, PARENT, LOGIN)


@row
def source_lacks_parent(case):
    """Nothing shows how protected the parent was, so it is not created."""
    case.settings["delete"] = "never"  # so that any copy stays to be judged
    relay = start_behind_relay(case)
    relay.before_next_request = lambda: case.old.delete(PARENT)
    case.old.create_all([(CHILD, b"value", OPEN), ("/key2", b"value", OPEN)])
    await_that("the parent is deleted", lambda: not case.old.has(PARENT))
    case.wait()
    case.expect_gone(case.new, PARENT)
    case.expect(case.new.has("/key2"), "the other key of the write is missing")

    case.old.create_all([(PARENT, None, own_acl(PARENT)), (CHILD, b"value", OPEN)])
    case.await_znode(case.new, CHILD)
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.expect_fine()


def stall_write(case):
    case.old.options |= {"timeout_ms": 4000, "session_timeout_ms": 6000}
    relay = start_behind_relay(case)
    relay.withholds = True
    case.old.create(CHILD, b"value")
    error = await_that("the route shows an error", lambda: case.status()["error"] or case.new.has(PARENT))
    case.expect(not case.new.has(PARENT), "the parent was created without the source's answer")
    case.expect("source" in str(error) and case.new.address not in str(error), f"the error does not blame the source: {error}")
    return relay


@row
def silent_source_returns(case):
    stall_write(case).withholds = False
    case.await_znode(case.new, CHILD)
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.wait()
    case.expect_fine()


@row
def silent_source_failover(case):
    relay = stall_write(case)
    case.command("failover", "app", "--force")
    relay.withholds = False
    case.agent.stop()
    case.expect_gone(case.new, PARENT)


# ---- a key is deleted, but its znode has children ----

def start_with_key(case, source={}, target={}):
    case.old.options |= source
    case.new.options |= target
    case.old.create("")
    for key in "/key", PARENT:
        case.old.create(key, b"value")
    case.start()


def expect_emptied(case, key, acl):
    case.expect(case.new.value(key) is None, f"{case.new.prefix}{key} still has a value")
    case.expect_acl(case.new, key, acl)


def stop_being_key(case):
    case.old.create(CHILD, b"value")
    case.wait()
    case.old.set(PARENT, b"")
    case.wait()


DATA = {"leaves_source": (LEAVES, {}), "leaves_both": (LEAVES, LEAVES),
        "nonempty_source": (NONEMPTY, {}), "nonempty_both": (NONEMPTY, NONEMPTY)}


@rows(**DATA)
def emptied(case, options):
    start_with_key(case, *options)
    stop_being_key(case)
    expect_emptied(case, PARENT, own_acl(PARENT))
    case.expect_fine()
    case.old.delete(PARENT)
    case.wait()
    case.expect_gone(case.new, PARENT)


@rows(**DATA)
def emptied_reverse(case, options):
    start_with_key(case, *options)
    stop_being_key(case)
    before = case.old.stat(PARENT)
    case.cutover()
    case.reconcile("app-back")
    case.expect_fine("app-back")
    case.cutover("--back")
    case.expect(case.old.stat(PARENT) == before, "the reverse route has written the parent")
    expect_emptied(case, PARENT, own_acl(PARENT))


@rows(**DATA)
def emptied_key_returns(case, options):
    start_with_key(case, *options)
    stop_being_key(case)
    case.old.set_acl(PARENT, OPEN)
    case.old.set(PARENT, b"again")
    case.wait()
    case.old.delete(CHILD)
    case.wait()
    case.expect(case.new.value(PARENT) == b"again", "the key has not returned")
    case.expect_acl(case.new, PARENT, OPEN)
    case.expect_fine()


@row
def emptied_after_update(case):
    """A new value alone must not count as a change of the ACL."""
    start_with_key(case, LEAVES)
    case.old.set(PARENT, b"newer")
    case.wait()
    stop_being_key(case)
    expect_emptied(case, PARENT, own_acl(PARENT))


def change_acl_of_key(case):
    case.old.set_acl(PARENT, LOGIN + TEAM)
    case.reconcile()
    case.expect_acl(case.new, PARENT, LOGIN + TEAM)


@row
def emptied_after_set_acl(case):
    start_with_key(case)
    change_acl_of_key(case)
    case.new.create(CHILD, b"foreign")
    case.old.delete(PARENT)
    case.wait()
    expect_emptied(case, PARENT, LOGIN + TEAM)
    case.expect_fine(foreign=1)
    case.expect(case.new.stat(PARENT).aversion == 16, "the ACL is not tagged")


@rows(**DATA)
def emptied_after_set_acl_goes(case, options):
    start_with_key(case, *options)
    change_acl_of_key(case)
    stop_being_key(case)
    expect_emptied(case, PARENT, LOGIN + TEAM)
    case.old.delete(PARENT)
    case.wait()
    case.expect_gone(case.new, PARENT)
    case.expect_fine()


@row
def emptied_at_old_store(case):
    """The old store's ACLs were set with setAcl -R, and it keeps a child that the route excludes."""
    case.settings["exclude"] = [CHILD]
    start_with_key(case)
    change_acl_of_key(case)
    case.old.create(CHILD, b"secret")
    case.cutover()
    case.new.delete(PARENT)
    case.wait("app-back")
    case.expect_fine("app-back")
    case.cutover("--back")
    case.expect_acl(case.old, PARENT, LOGIN + TEAM)


@rows(leaves_source={}, leaves_both=LEAVES)
def drained_queue(case, target):
    """The parent becomes a key with null data at the source, while its copy still has children."""
    case.settings["delete"] = "never"
    case.old.options |= LEAVES
    case.new.options |= target
    for key in "", PARENT, f"{CHILD}0":
        case.old.create(key)
    case.start()
    for number in range(2):
        for change, job in (case.old.delete, number), (case.old.create, number + 1):
            change(f"{CHILD}{job}")
            case.wait()
            case.command("ctl", "verify", "app", "--wait")
            case.expect(not case.status()["conflicts"], "the route has a conflict")
            case.expect_acl(case.new, PARENT, own_acl(PARENT))


@row
def emptied_above_foreign_child(case):
    start_with_key(case)
    case.new.create(CHILD, b"foreign")
    case.old.delete(PARENT)
    case.wait()
    expect_emptied(case, PARENT, own_acl(PARENT))
    case.expect_fine(foreign=1)
    case.cutover()
    case.wait("app-back")
    case.expect_gone(case.old, PARENT)
    case.cutover("--back")
    case.agent.stop()
    case.sync(case.old.uri(), case.new.uri(), "--delete", "all")
    case.expect_gone(case.new, PARENT)


@rows(as_created=False, after_set_acl=True)
def emptied_prefix(case, sets_acl):
    prepare(case, SHAPES["prefix_value"])
    case.start()
    if sets_acl:
        case.new.set_acl("", own_acl(""))
    case.old.set("", None)
    case.wait()
    expect_emptied(case, "", own_acl(""))
    case.expect_fine()
    case.cutover()
    case.cutover("--back")
    expect_trees(case, "/first")


# ---- what the user is told ----

@rows(at="", below="/second")
def shared_prefix(case, rest):
    prepare_family(case)
    case.sync(case.old.uri(), case.new.uri())
    case.old.prefix += "-second"
    case.new.prefix += rest
    for tree in case.old, case.new:
        tree.options["digest"] = "env:SECOND_LOGIN"
    case.old.create("", acl=user("second"))
    case.old.create("/key-second", b"value", user("second"))
    output = case.sync(case.old.uri(), case.new.uri(), codes=(1, 3))
    case.expect("create shared prefixes first" in output, f"the error gives no advice: {output}")


def expect_advice(case, command, output, keys):
    case.expect(("setAcl" in output) == bool(keys), f"{command} should {'' if keys else 'not '}mention setAcl: {output}")
    if keys:
        named = set(re.findall(rf"(?<!\d){case.new.prefix}([\w/-]*)", output))  # but not in a URI
        case.expect(named == set(keys), f"{command} names {sorted(named)} instead of {keys}")


def expect_verify_names(case, route, keys):
    verify = "ctl", "verify", route, "--wait"
    answer = json.loads(case.run(*verify, "--json", "-c", case.agent.conf).stdout)
    found = answer["verify"].get("open_parents") or {"count": 0, "paths": []}
    paths = [case.new.prefix + key for key in keys]
    case.expect((found["count"], sorted(found["paths"])) == (len(paths), paths), f"open_parents is {found}, not {paths}")
    expect_advice(case, "verify", case.command(*verify), keys)


def expect_open_parents(case, keys):
    expect_verify_names(case, "app", keys)
    expect_advice(case, "the dry run", case.command("cutover", "app", "--dry-run"), keys)


LEFT_OPEN = ["", "/first", "/first/inner"]
UPGRADED = {name: SHAPES[name] for name in ("include", "any_child", "leaves_source", "leaves_values", "leaves_both",
                                            "nonempty_source", "nonempty_both")}


def start_over_open_parents(case, shape):
    prepare(case, shape)
    for key in *LEFT_OPEN, "/first/public":
        case.new.create_open_parent(key)
    for key in "/first/inner/key", "/first/public/key":
        case.new.create(key, key.encode())
    grow(case.old, "/later", shape)
    case.start()


@rows(**UPGRADED)
def open_parents(case, shape):
    start_over_open_parents(case, shape)
    expect_open_parents(case, LEFT_OPEN)
    case.expect_fine()
    expect_advice(case, "the cutover", case.cutover(), LEFT_OPEN)
    case.wait("app-back")
    expect_verify_names(case, "app-back", LEFT_OPEN)
    for key in LEFT_OPEN:
        case.expect_acl(case.new, key, OPEN)
        case.expect_acl(case.old, key, own_acl(key))


@rows(**UPGRADED)
def open_parents_closed(case, shape):
    start_over_open_parents(case, shape)
    expect_open_parents(case, LEFT_OPEN)
    for key in LEFT_OPEN:
        case.new.set_acl(key, own_acl(key))
    expect_open_parents(case, [])
    expect_advice(case, "the cutover", case.cutover(), [])
    case.cutover("--back")


@rows(**UPGRADED)
def open_parents_closed_after_cutover(case, shape):
    start_over_open_parents(case, shape)
    case.cutover()
    for key in LEFT_OPEN:
        case.new.set_acl(key, own_acl(key))
    case.reconcile("app-back")
    for key in LEFT_OPEN:
        case.expect(case.old.value(key) == shape.parent_value, f"{case.old.prefix}{key} has become {case.old.value(key)}")
    expect_verify_names(case, "app-back", [])
    case.cutover("--back")


@row
def open_parents_among_many_keys(case):
    """Each is named once, although the comparison takes several pages."""
    case.settings |= INCLUDE
    parents = ["", "/a", "/a-b"]
    for parent in parents:
        case.old.create(parent)
        case.new.create_open_parent(parent)
        case.old.create_all((f"{parent}/key{number}", b"value", LOGIN) for number in range(2000))
    case.start()
    expect_open_parents(case, parents)


@row
def open_at_both_ends(case):
    prepare_family(case, OPEN)
    case.start()
    expect_open_parents(case, [])
    expect_advice(case, "the cutover", case.cutover(), [])


@row
def open_parents_in_log(case):
    """Nobody has asked for a verify."""
    start_over_open_parents(case, SHAPES["include"])
    await_that("the log warns", lambda: "3 parents have the open ACL" in case.agent.log.read_text())
    case.agent.stop()
    case.agent.log.unlink()
    case.agent.start()
    await_that("it warns after a restart", lambda: "3 parents have the open ACL" in case.agent.log.read_text())


# ---- parents whose ACL is outdated ----

def expect_outdated(case, keys):
    result = json.loads(case.command("ctl", "verify", "app", "--wait", "--json"))
    paths = (result["verify"]["outdated_parents"] or {"paths": []})["paths"]
    case.expect(paths == [case.new.prefix + key for key in keys], f"verify calls {paths} outdated")


@rows(granted=LOGIN + TEAM + own_acl(""), revoked=LOGIN, opened=OPEN, hidden=PARTLY_HIDDEN)
def outdated_prefix(case, acl):
    prepare(case, SHAPES["plain"])
    case.start()
    expect_outdated(case, [])
    case.old.set_acl("", acl)
    expect_outdated(case, [""])
    case.expect_fine()
    dry_run = case.command("cutover", "app", "--dry-run", codes=(0, 1) if acl == PARTLY_HIDDEN else (0,))
    case.expect("outdated or incomplete ACL" in dry_run, f"the dry run does not warn: {dry_run}")
    case.new.set_acl("", LOGIN + TEAM)  # whatever an administrator chooses
    expect_outdated(case, [])


# ---- saved values ----

@row
def saved_values_lack_acls(case):
    prepare_family(case)
    for key in "", PARENT, CHILD:
        case.new.create(key, b"replaced")
    case.start()
    screen = case.command("status", "app")
    case.expect("comes back with its parent's ACL" in screen, f"status does not warn: {screen}")
