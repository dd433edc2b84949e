"""A row for each rule about the ACL of a parent. A row is named after its function and its variant, such as login-read_only."""
import typing

from case import await_that, row, rows
from relay import Relay
from ways import BACKUP, INCLUDE, LEAVES, NONEMPTY, SHAPES, back_up, expect_trees, grow, prepare
from znodes import LOGIN, OPEN, grant, own_acl, user

PARENT, CHILD = "/parent", "/parent/key"
LOCAL = grant("ip", "127.0.0.1")
READERS = grant("ip", "192.0.2.1", "r")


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
    case.new.options = {"sasl": "digest-md5", "user": "kvmirror", "password": "env:PASSWORD"}
    copy_family(case, acls)


@row
def no_login_at_target(case):
    del case.new.options["digest"]
    copy_family(case, Acls(LOCAL + READERS, LOCAL + READERS, LOCAL))


def expect_refusal(case, key, *words):
    """The child is listed with these words, and the target lacks `key`. `status` does not advise a right that would not help."""
    case.expect_words(case.await_listed(CHILD), *words)
    case.expect_gone(case.new, key)
    case.command("wait", "app", "--timeout", "10s", codes=(0, 1))
    error = str(case.status()["error"])
    case.expect("right to write" not in error, f"the route's error is: {error}")


@rows(parent=(LOGIN + READERS, LOCAL), child=(LOCAL, LOGIN + READERS), open_child=(LOGIN, OPEN))
def no_login_is_refused(case, acls):
    """One of the ACLs would lock kvmirror out."""
    del case.new.options["digest"]
    prepare_family(case, *acls)
    case.launch()
    expect_refusal(case, CHILD, "login")


@row
def unknown_scheme(case):
    """Only the old server knows x509."""
    prepare_family(case, LOGIN + grant("x509", "CN=ops"))
    case.launch()
    expect_refusal(case, "", f"{case.new.prefix} ", "scheme")
    for key in "", PARENT:
        case.new.create(key)
    case.reconcile()
    case.expect_acl(case.new, CHILD, own_acl(CHILD))


PARTLY_HIDDEN = user("kvmirror", "r") + TEAM + READERS  # without `a`, the server hides the digests


@row
def hidden_digests_of_prefix(case):
    prepare_family(case)
    case.old.set_acl("", PARTLY_HIDDEN)
    case.launch()
    expect_refusal(case, "", "`a`")
    case.old.set_acl("", own_acl(""))
    case.reconcile()
    for key in "", PARENT, CHILD:
        case.expect_acl(case.new, key, own_acl(key))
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
    """The source's ACL wins at a znode that the route has not written, except at a protected prefix."""
    prepare_family(case)
    for key in "", PARENT:
        case.new.create(key, acl=acl)
    case.start()
    case.old.create("/key", b"value")
    case.old.delete(CHILD)
    case.wait()
    case.expect_acl(case.new, "", own_acl("") if acl == OPEN else acl)
    case.expect_acl(case.new, PARENT, own_acl(PARENT))
    case.expect_fine()


@rows(granted=own_acl(PARENT) + TEAM, revoked=LOGIN, opened=OPEN)
def changed_acl(case, acl):
    """The prefix follows each change, but another parent is never opened."""
    prepare_family(case)
    case.start()
    for key in "", PARENT:
        case.old.set_acl(key, acl)
    case.reconcile()
    case.expect_acl(case.new, "", acl)
    case.expect_acl(case.new, PARENT, own_acl(PARENT) if acl == OPEN else acl)
    case.expect_fine()


@row
def many_parents(case):
    """More than fit into one write."""
    prepare_family(case)
    keys = [f"/p{number}{rest}" for number in range(200) for rest in ("", "/inner", "/inner/key")]
    case.old.create_all((key, b"value", own_acl(key)) for key in keys)
    case.sync(case.old.uri(), case.new.uri())
    for key in keys:
        case.expect_acl(case.new, key, own_acl(key))


@rows(open_at_source=({"acls": "open"}, {}, OPEN), open_at_target=({}, {"acls": "open"}, OPEN),
      copy_at_source=({"acls": "copy"}, {}, None), inherit=({}, {"inherit_acls": "yes"}, LOGIN + TEAM))
def written_option(case, variant):
    source, target, acl = variant
    case.old.options |= source
    case.new.options |= target
    prepare_family(case)
    case.new.create("", acl=LOGIN + TEAM)
    case.start()
    case.expect_acl(case.new, "", LOGIN + TEAM)
    for key in PARENT, CHILD:
        case.expect_acl(case.new, key, acl or own_acl(key))
    case.expect_fine()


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
    """The lock needs the prefix before any key does."""
    prepare(case, SHAPES["same_prefix"])
    case.meta_prefix = f"{case.new.prefix}/.kvmirror"
    case.start(ha=True)
    expect_trees(case, "/first")
    case.expect_fine()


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
    expect_refusal(case, PARENT, "`a`")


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
    case.old.set_acl(PARENT, LOGIN + TEAM)
    case.old.set(PARENT, b"again")
    case.wait()
    case.old.delete(CHILD)
    case.wait()
    case.expect(case.new.value(PARENT) == b"again", "the key has not returned")
    case.expect_acl(case.new, PARENT, LOGIN + TEAM)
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


# ---- parents that exist at the target ----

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
    expect_trees(case, "/first", "/later")
    case.expect_fine()


@rows(**UPGRADED)
def open_parents_after_cutover(case, shape):
    """A parent whose ACL was set, by the route or by hand, is still no key."""
    start_over_open_parents(case, shape)
    case.cutover()
    case.new.set_acl("/first", own_acl("/first"))
    case.reconcile("app-back")
    for key in LEFT_OPEN:
        case.expect(case.old.value(key) == shape.parent_value, f"{case.old.prefix}{key} has become {case.old.value(key)}")
    case.cutover("--back")
    expect_trees(case, "/first", "/later")


@row
def open_parents_among_many_keys(case):
    """The ledger has several pages."""
    case.settings |= INCLUDE
    parents = ["", "/a", "/a-b"]
    for parent in parents:
        case.old.create(parent)
        case.new.create_open_parent(parent)
        case.old.create_all((f"{parent}/key{number}", b"value", LOGIN) for number in range(2600))
    case.start()
    for parent in parents:
        case.expect_acl(case.new, parent, own_acl(parent))
