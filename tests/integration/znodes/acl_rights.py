"""The ACLs that an administrator has set at the target, and the rights of kvmirror's own login."""
from acl_judge import (APP, FORMER_APP, SECRETS, SETTINGS, access, agent_stopped, allowed, delete_secrets, expect_access, expect_no_leak,
                       plant, plant_secrets, plant_settings, private, protect, public, wipe)
from case import await_that, row, rows
from relay import behind_relay
from znodes import LOGIN, OPEN, grant, user

TEAM = "other team"
PREFIX = "/."  # its entry in the quarantine
ANYONE_READS = grant("world", "anyone", "r")


def expect_secret(case, tree, value):
    case.expect(tree.value("/secret") == value, f"the secret at {tree.prefix} is {tree.value('/secret')}")


# ---- an administrator's own ACL ----

@rows(restart=lambda case: case.restart(), reconcile=lambda case: case.reconcile(), cutover=lambda case: case.cutover())
def own_acl_stays(case, step):
    plant(case.old)
    case.new.create("", acl=private() + user(TEAM))
    case.start()
    case.new.set_acl("/secret", private() + user(TEAM, "r"))
    case.new.set_acl(SETTINGS[0], private())
    rights, of_team = access(case.new), allowed(case.new, TEAM)
    for key in "/secret", SETTINGS[0]:
        case.old.set(key, b"newer")
    case.wait()
    case.expect_fine()
    step(case)
    case.wait("app-back" if "app-back" in case.agent.statuses() else "app")
    expect_secret(case, case.new, b"newer")
    expect_access(case, case.new, rights)
    case.expect(("read", "/secret") in of_team and allowed(case.new, TEAM) == of_team, "the other team has lost its rights")


@row
def own_acl_yields_to_change(case):
    """Otherwise a login that the source revokes would stay."""
    plant(case.old, FORMER_APP)
    case.start()
    case.new.set_acl("/secret", private(FORMER_APP) + user(TEAM))
    protect(case.old)
    case.reconcile()
    expect_access(case, case.new, access(case.old))


@rows(forward=False, reverse=True)
def opened_on_purpose(case, is_reverse):
    """The copy follows, so that the application can give up its login. But the old store is never opened."""
    plant(case.old)
    case.start()
    rights = access(case.old)
    if is_reverse:
        case.cutover()
    primary, standby = (case.new, case.old) if is_reverse else (case.old, case.new)
    for key in "", "/secret":
        primary.set_acl(key, OPEN)
    primary.set("/secret", b"newer")
    case.reconcile("app-back" if is_reverse else "app")
    expect_secret(case, standby, b"newer")
    expect_access(case, standby, rights if is_reverse else access(primary))


# ---- a prefix that others use too ----

def share_prefix(case, acl):
    case.new.create("", acl=acl)
    case.new.create("/neighbour", b"value", acl)


@row
def shared_open_prefix(case):
    """The source's ACL would lock the neighbour out. Without it, a stranger could replace the copies."""
    plant(case.old)
    share_prefix(case, OPEN)
    case.launch()
    case.expect_words(case.await_listed(PREFIX), "setAcl", "acls=open")
    case.await_listed("/secret")
    case.cutover(codes=(1,))
    case.expect(case.new.keys() == ["", "/neighbour"], f"the target has {case.new.keys()}")
    case.expect_acl(case.new, "", OPEN)

    case.new.set_acl("", public() + user(TEAM))
    await_that("nothing is listed", lambda: not case.listed())
    case.wait()
    expect_access(case, case.new, access(case.old))
    case.expect_acl(case.new, "", public() + user(TEAM))
    case.expect_fine(foreign=1)


@row
def shared_open_prefix_for_sync(case):
    plant(case.old)
    share_prefix(case, OPEN)
    case.expect_words(case.refused_sync(case.old.uri(), case.new.uri()), "setAcl", "acls=open")
    case.expect(case.new.keys() == ["", "/neighbour"], f"the target has {case.new.keys()}")
    case.new.options["acls"] = "open"
    case.sync(case.old.uri(), case.new.uri())
    case.expect_acl(case.new, "/secret", OPEN)


@rows(running=False, stopped=True)
def shared_prefix_with_replaced_login(case, is_stopped):
    """Only the administrator knows the right ACL, so the prefix is listed until somebody sets it. The entry outlasts a restart."""
    plant(case.old, FORMER_APP)
    share_prefix(case, public(FORMER_APP) + user(TEAM))
    relay = behind_relay(case.old)
    case.start()
    if is_stopped:
        case.agent.stop()
    protect(case.old)
    if is_stopped:
        case.agent.start()
    case.expect_words(case.await_listed(PREFIX), "setAcl")
    relay.cut()
    case.restart()
    case.expect_words(case.command("failover", "app", "--force", "--dry-run"), PREFIX)
    relay.mend()
    case.restart()
    case.wait()
    case.cutover(codes=(1,))
    case.expect_acl(case.new, "", public(FORMER_APP) + user(TEAM))

    case.new.set_acl("", public() + user(TEAM))
    await_that("nothing is listed", lambda: not case.listed())
    case.cutover()
    expect_access(case, case.new, access(case.old))
    case.expect_acl(case.new, "", public() + user(TEAM))


@row
def own_prefix_with_replaced_login(case):
    """Nobody else has children there, so it gets the source's ACL."""
    plant(case.old, FORMER_APP)
    case.new.create("", acl=public(FORMER_APP) + user(TEAM))
    case.start()
    with agent_stopped(case):
        protect(case.old)
    case.wait()
    expect_access(case, case.new, access(case.old))
    case.expect_fine()


# ---- the least rights ----

def grant_at_source(case, rights):
    acl = user(APP) + user("kvmirror", rights)
    if not case.old.has(""):
        plant(case.old)
    for key in case.old.keys():
        case.old.set_acl(key, acl if key in SECRETS else acl + ANYONE_READS)


def grant_at_target(case, rights):
    """kvmirror has another login there, and no right above the prefix."""
    case.new.options["digest"] = "env:SECOND_LOGIN"
    acl = user(APP) + user("second", rights) + ANYONE_READS
    if case.new.has(""):
        case.new.set_acl("", acl)
    else:
        case.new.create("", acl=acl)
        case.above_new.set_acl("/copies", ANYONE_READS)


@row
def least_rights(case):
    grant_at_source(case, "ra")
    grant_at_target(case, "cdrwa")
    case.start()
    case.old.set("/secret", b"newer")
    case.old.delete(SETTINGS[1])
    case.old.set_acl(SETTINGS[0], user(APP) + user("kvmirror", "ra"))
    case.reconcile()
    expect_secret(case, case.new, b"newer")
    case.expect_gone(case.new, SETTINGS[1])
    expect_access(case, case.new, access(case.old))
    case.expect_fine()


@row
def former_rights_at_source(case):
    """With `r`, which was enough for 1.1, the server hides the digests. A backup still gets the values."""
    grant_at_source(case, "r")
    grant_at_target(case, "cdrwa")
    for target in case.new.uri(), "sqlite:backup.db":
        case.expect_words(case.refused_sync(case.old.uri(), target), "source", "`a`")
    case.expect_gone(case.new, "/secret")
    case.expect_words(case.run("store", "tree", "sqlite:backup.db").stdout, "password")
    case.launch()
    case.expect_words(case.await_listed("/secret"), "source", "`a`")
    screen = case.command("status", "app", codes=range(3))
    case.expect("right to write" not in screen, f"status advises a grant that would not help: {screen}")

    grant_at_source(case, "ra")
    case.reconcile()
    expect_access(case, case.new, access(case.old))
    case.expect_fine()


@row
def former_rights_at_target(case):
    """`cdrw` on the prefix is enough until its ACL must change."""
    plant(case.old, FORMER_APP)
    grant_at_target(case, "cdrw")
    case.start()
    protect(case.old)
    case.expect_words(case.await_listed(PREFIX), "cdrwa")
    grant_at_target(case, "cdrwa")
    await_that("nothing is listed", lambda: not case.listed())
    case.reconcile()
    expect_access(case, case.new, access(case.old))


@row
def no_login(case):
    """Everybody may read the tree, but kvmirror could not change its copies."""
    plant_settings(case.old, public())
    case.old.options = case.new.options = {}
    case.expect_words(case.refused_sync(case.old.uri(), case.new.uri()), "login")
    expect_no_leak(case, case.new, access(case.old))
    case.new.options = {"digest": "env:LOGIN"}
    case.old.options = {"digest": "env:LOGIN"}
    case.sync(case.old.uri(), case.new.uri())
    expect_access(case, case.new, access(case.old))


# ---- other logins ----

SASL = {"sasl": "digest-md5", "user": "kvmirror", "password": "env:PASSWORD"}


@rows(both=(SASL, SASL), source=(SASL, {"digest": "env:SECOND_LOGIN"}), target=({"digest": "env:LOGIN"}, SASL))
def sasl(case, options):
    """There and back again. The refill leaves out the login that kvmirror has added at the target."""
    case.old.options, case.new.options = options
    acl = user(APP) + (grant("sasl", "kvmirror") if case.old.options == SASL else LOGIN)
    plant_settings(case.old, acl + ANYONE_READS)
    plant_secrets(case.old, acl)
    rights = access(case.old)
    case.start()
    with agent_stopped(case):
        wipe(case.old)
    case.await_hold()
    case.command("refill", "app")
    case.wait()
    case.expect_acl(case.old, "/secret", acl)
    case.cutover()
    expect_access(case, case.new, rights)
    acl = case.new.acl("/secret")
    delete_secrets(case.new)
    plant_secrets(case.new, acl, b"newer")
    case.cutover("--back")
    expect_secret(case, case.old, b"newer")
    expect_access(case, case.old, rights)
