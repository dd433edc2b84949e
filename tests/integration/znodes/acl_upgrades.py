"""A route has dropped ACLs, as 1.1 did by default. Then the default takes effect, and nothing may become more open."""
import contextlib

from acl_judge import SECRETS, SETTINGS, access, allowed, expect_access, plant, private, protect
from case import row, rows
from znodes import OPEN, user

TEAM = "other team"


@contextlib.contextmanager
def dropping_acls(case):
    """The agent is stopped afterwards."""
    for tree in case.old, case.new:
        tree.options["acls"] = "open"
    yield
    case.agent.stop()
    for tree in case.old, case.new:
        del tree.options["acls"]


def fill_standby(case):
    """Returns the rights at the source."""
    plant(case.old)
    case.start()
    case.expect_acl(case.new, "/secret", OPEN)
    return access(case.old)


def upgrade(case, route="app"):
    case.restart()
    case.wait(route)


@row
def upgrade_before_cutover(case):
    with dropping_acls(case):
        rights = fill_standby(case)
    upgrade(case)
    expect_access(case, case.new, rights)
    case.expect_fine()
    case.cutover()
    case.wait("app-back")
    for tree in case.old, case.new:
        expect_access(case, tree, rights)


@rows(protected_source=True, open_source=False)
def upgrade_protected_by_hand(case, is_source_protected):
    with dropping_acls(case):
        fill_standby(case)
        protect(case.new)
        case.new.set_acl("/secret", private() + user(TEAM, "r"))
        case.new.set_acl(SETTINGS[0], private())
        for key in [] if is_source_protected else case.old.keys():
            case.old.set_acl(key, OPEN)
    rights = access(case.new)
    upgrade(case)
    case.old.set("/secret", b"newer")
    case.reconcile()
    case.expect(case.new.value("/secret") == b"newer", "the secret is not copied")
    expect_access(case, case.new, rights)
    case.expect(("read", "/secret") in allowed(case.new, TEAM), "the other team has lost its right")
    case.expect_fine()


def expect_old_store_closed(case, rights):
    """The application changes a secret at the open primary, and adds one."""
    case.new.set("/secret", b"newer")
    case.new.create("/vault/later", b"password", OPEN)
    case.wait("app-back")
    case.expect_acl(case.old, "/vault/later", private())
    case.reconcile("app-back")
    case.expect(case.old.value("/secret") == b"newer", "the secret is not copied back")
    expect_access(case, case.old, rights)


@rows(open_primary=False, protected_by_hand=True)
def upgrade_after_cutover(case, is_protected):
    """The switch back also closes the former primary."""
    with dropping_acls(case):
        rights = fill_standby(case)
        case.cutover()
        if is_protected:
            protect(case.new)
    at_primary = access(case.new)
    upgrade(case, "app-back")
    expect_access(case, case.new, at_primary)
    if not is_protected:
        expect_old_store_closed(case, rights)
    case.cutover("--back")
    case.wait()
    for tree in case.old, case.new:
        expect_access(case, tree, rights)


@row
def upgrade_after_failover(case):
    with dropping_acls(case):
        rights = fill_standby(case)
        case.command("failover", "app", "--force")
    case.restart()
    case.command("failover", "app", "--rejoin")
    expect_old_store_closed(case, rights)


@row
def upgrade_before_refill(case):
    """The copies are open, so the znodes that come back inherit."""
    with dropping_acls(case):
        fill_standby(case)
    case.old.delete("")
    case.old.create("", acl=private())
    case.restart()
    case.await_hold()
    case.command("refill", "app")
    case.wait()
    for key in *SETTINGS, *SECRETS:
        case.expect_acl(case.old, key, private())
