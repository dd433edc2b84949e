"""Each way in which lost values come back. A row is named WAY-SITUATION, such as conflict-healthy.

A way loses /secret and /vault. It returns a screen with the command that brings them back, and the tree that this writes to.
The row pastes that command. In the situation login_replaced, the application has got a new login since the values were saved.
"""
import re
import shlex

from acl_judge import (APP, FORMER_APP, SECRETS, SETTINGS, access, agent_stopped, at_roots, delete_secrets, expect_access, expect_no_leak,
                       plant, plant_secrets, plant_settings, private, protect, public, wipe)
from case import ROWS, Failure, await_that, row, rows
from drawing import draw
from znodes import OPEN, Tree


def commands_in(screen):
    return [shlex.split(command) for command in re.findall(r"kvmirror (sync .*|undelete .* --since .*)", screen) if "--dry-run" not in command]


def lose_secrets(case, lose):
    screen, primary = lose(case)
    if not commands_in(screen):
        raise Failure(f"no command is printed: {screen}")
    return commands_in(screen)[0], primary


def healthy(case, lose):
    plant(case.old)
    rights = access(case.old)
    words, primary = lose_secrets(case, lose)
    case.run(*words, program="KVMIRROR")
    expect_access(case, primary, rights)


def root(case, lose):
    with at_roots(case):
        healthy(case, lose)


def rights_of_new_tree(case):
    model = Tree(case.old.server, f"{case.old.prefix}-model")
    plant(model)
    return access(model)


def login_replaced(case, lose):
    """The command refuses, and names the settings that decide."""
    plant(case.old, FORMER_APP)
    words, primary = lose_secrets(case, lose)
    for key in filter(primary.has, ["", *SETTINGS]):
        primary.set_acl(key, public(APP))
    refusal = case.run(*words, program="KVMIRROR", codes=(1,))
    expect_no_leak(case, primary, rights_of_new_tree(case))
    case.expect_words(refusal.stdout + refusal.stderr, "acls=copy")
    case.run(*(f"{word}&acls=copy" if word == primary.uri() else word for word in words), program="KVMIRROR")
    case.expect_acl(primary, "/secret", private(FORMER_APP))


def way(*situations):
    def add(lose):
        for situation in healthy, *situations:
            ROWS[f"{lose.__name__}-{situation.__name__}"] = situation, (lose,)
        return lose
    return add


def status(case):
    return case.command("status", "app", "--verbose", codes=range(3))


# ---- files that a route saves ----

def restore_older_source(case):
    """A prefix that was created again while kvmirror was not looking counts as a restore."""
    acl = case.old.acl("")
    wipe(case.old)
    plant_settings(case.old, acl)


@way(login_replaced)
def rollback(case):
    case.settings |= {"rollback": "follow", "max_delete": "100%"}
    case.start()
    with agent_stopped(case):
        restore_older_source(case)
    case.wait()
    return status(case), case.old


@way()
def rollback_and_failover(case):
    rollback(case)
    case.command("failover", "app", "--force")
    return status(case), case.new


@way(root, login_replaced)
def conflict(case):
    case.start()
    for key in "/secret", "/vault/key":
        case.new.set(key, b"edited")
    case.reconcile()
    delete_secrets(case.old)
    case.wait()
    return status(case), case.old


@way()
def conflict_and_cutover(case):
    conflict(case)
    case.cutover()
    file = re.search(r"\S+-replaced\.sqlite", case.command("status", "app", "--list", "replaced"))[0]
    return status(case).replace("sqlite:FILE", f"sqlite:{file}"), case.new


@way()
def recreated(case):
    """An application creates the lost secrets again with defaults, so the route logs their copies."""
    case.settings["delete"] = "never"
    case.start()
    delete_secrets(case.old)
    case.wait()
    plant_secrets(case.old, private(), b"default")
    case.wait()
    delete_secrets(case.old)
    return case.command("status", "app", "--key", "/"), case.old


@way(root)
def undelete(case):
    case.start()
    delete_secrets(case.old)
    case.wait()
    return case.command("status", "app", "--key", "/"), case.old


@way()
def undelete_after_cutover(case):
    case.start()
    case.cutover()
    case.wait("app-back")
    delete_secrets(case.new)
    case.wait("app-back")
    return case.command("status", "app-back", "--key", "/"), case.new


@row
def undelete_of_directory(case):
    """It has no value, and another ACL than its child."""
    plant(case.old)
    case.old.create_all([("/folder", None, private()), ("/folder/key", b"value", public())])
    case.start()
    case.old.delete("/folder")
    screen = case.command("undelete", "app", "/folder", "--since", "1h")
    case.expect("has not kept" not in screen, screen)
    case.expect_acl(case.old, "/folder", private())
    case.expect_acl(case.old, "/folder/key", public())


@rows(open_parent=OPEN, public_parent=public())
def undelete_without_acls(case, parent_acl):
    """A folder keeps no ACLs, so every value in it may be a secret."""
    folder = f"dir:{case.folder}/copies"
    words = case.old.uri(), folder, "/secret", "--since", "1h", "--state", case.folder / "sync.db"
    plant_settings(case.old, public(), parent_acl)
    case.old.create("/secret", b"password", private())
    case.sync(*words[:2], *words[-2:])
    case.old.delete("/secret")
    case.sync(*words[:2], *words[-2:])
    done = case.run("undelete", *words, codes=(1 if parent_acl == OPEN else 0,), program="KVMIRROR")
    if parent_acl == OPEN:
        case.expect_words(done.stderr, "its former ACL is unknown")
        case.expect_gone(case.old, "/secret")
    else:
        case.expect_words(done.stderr, "without world:anyone:r")
        case.expect_acl(case.old, "/secret", private())


@way(login_replaced)
def released_hold(case):
    case.start()
    with agent_stopped(case):
        restore_older_source(case)
    case.await_hold()
    case.release()
    case.wait()
    return status(case), case.old


@way()
def held_deletes(case):
    """The route follows a restore, and replaces the secrets. It holds the deletes of the settings."""
    case.settings |= {"rollback": "follow", "max_delete": "1"}
    case.start()
    with agent_stopped(case):
        wipe(case.old)
        case.old.create("", acl=public())
        case.old.create(SETTINGS[0], b"value", public())
        plant_secrets(case.old, private(), b"older")
    case.await_hold()
    await_that("the secrets are replaced", lambda: case.new.value("/secret") == case.new.value("/vault/key") == b"older")
    screen = status(case)
    delete_secrets(case.old)
    return screen, case.old


# ---- files that a command saves ----

@way(root, login_replaced)
def rejoin_file(case):
    acl = case.old.acl("/secret")
    delete_secrets(case.old)
    case.start()
    case.command("failover", "app", "--force")
    plant_secrets(case.old, acl)
    result = case.command("failover", "app", "--rejoin")
    case.wait("app-back")
    return result.replace("--include KEY", "--include '/**'"), case.new


@way(login_replaced)
def refill_undo(case):
    acl = case.old.acl("/secret")
    delete_secrets(case.old)
    case.start()
    with agent_stopped(case):
        restore_older_source(case)
        case.old.set(SETTINGS[0], b"older")
        plant_secrets(case.old, acl)
    case.await_hold()
    result = case.command("refill", "app", "--delete", "all")
    case.wait()
    return result, case.old


@way()
def sync_file(case):
    """The secrets were the target's own."""
    delete_secrets(case.old)
    plant(case.new)
    return case.sync(case.old.uri(), case.new.uri(), "--delete", "all", "--max-delete", "100%"), case.new


@way(login_replaced)
def sync_rollback(case):
    case.settings |= {"rollback": "follow", "max_delete": "100%"}
    case.sync(case.old.uri(), case.new.uri())
    restore_older_source(case)
    return case.sync(case.old.uri(), case.new.uri()), case.old


@rows(open={"acls": "open"}, inherit={"inherit_acls": "yes"})
def saved_without_acls(case, options):
    """The file has only the ACLs of the copies, so the znodes inherit at the source. A null znode makes it keep attributes."""
    plant_settings(case.old, private())
    plant_secrets(case.old, private())
    case.old.create("/vault/null", acl=private())
    rights = access(case.old)
    case.new.create("", acl=private(FORMER_APP))
    case.new.options |= options
    words, primary = lose_secrets(case, sync_rollback)
    case.run(*words, program="KVMIRROR")
    expect_access(case, primary, rights)


# ---- histories and targets ----

BACKUP, NEWEST = "sqlite:backup.db?history=1d", "sqlite:backup.db?at=0s"


@way(root, login_replaced)
def history(case):
    case.sync(case.old.uri(), BACKUP)
    delete_secrets(case.old)
    case.sync(case.old.uri(), BACKUP)
    screen = case.run("store", "history", "sqlite:backup.db").stderr
    return re.sub(r" --include \S+", "", screen).replace("at=MOMENT", "at=r1"), case.old


@way()
def delete_never(case):
    case.settings["delete"] = "never"
    case.old.create_all((f"/vault/{number}", b"password", private()) for number in range(100))
    case.start()
    delete_secrets(case.old)
    await_that("status offers to copy back", lambda: commands_in(status(case)))
    return status(case), case.old


@way()
def sync_copy_back(case):
    """A single `sync` has no agent that could refill the source."""
    case.sync(case.old.uri(), case.new.uri())
    restore_older_source(case)
    return case.sync(case.old.uri(), case.new.uri(), codes=(1,)), case.old


# ---- commands that a person types ----

def export_tree(case):
    (case.folder / "export.json").write_text(case.run("store", "tree", case.old.uri(), "--json").stdout)


@way(login_replaced)
def export(case):
    export_tree(case)
    delete_secrets(case.old)
    return f"kvmirror sync file:export.json '{case.old.uri()}'", case.old


@row
def export_to_new_store(case):
    """An export has only keys. A new parent of protected keys gets the first one's ACL, so it can be tighter than its original."""
    plant(case.old)
    export_tree(case)
    case.sync("file:export.json", case.new.uri())
    listing = {(who, "read", "") for who in ("a stranger", "the revoked login")}
    rights = access(case.old)
    expect_no_leak(case, case.new, rights)
    case.expect(rights - access(case.new) <= listing, f"these rights are lost: {rights - access(case.new)}")


@row
def restore_over_replaced_login(case):
    """The znodes exist, and have the new login."""
    plant(case.old, FORMER_APP)
    case.sync(case.old.uri(), BACKUP)
    protect(case.old)
    case.old.set("/secret", b"newer")
    rights = access(case.old)
    case.expect_words(case.refused_sync(NEWEST, case.old.uri()), "acls=copy", "inherit_acls=yes")
    expect_access(case, case.old, rights)

    case.old.options["inherit_acls"] = "yes"
    case.sync(NEWEST, case.old.uri())
    case.expect(case.old.value("/secret") == b"password", "the secret is not restored")
    expect_access(case, case.old, rights)


@rows(inherit=({"inherit_acls": "yes"}, private()), open=({"acls": "open"}, OPEN))
def restore_without_acls(case, variant):
    """Nothing shows how protected the znodes were, so none is created until the URI chooses."""
    options, acl = variant
    plant(case.old)
    case.sync(f"{case.old.uri()}&acls=open", BACKUP)
    case.new.create("", acl=private())
    case.expect_words(case.refused_sync(NEWEST, case.new.uri()), "inherit_acls=yes", "acls=open")
    case.expect(case.new.keys() == [""], f"the restore has created {case.new.keys()}")
    case.new.options |= options
    case.sync(NEWEST, case.new.uri())
    for key in SECRETS:
        case.expect_acl(case.new, key, acl)


@rows(new_prefix=False, existing_prefix=True)
def restore_without_acls_lacks_parents(case, has_prefix):
    """Nor is a parent created for its counter."""
    plant(case.old)
    case.old.create("/queue", acl=private())
    draw(case.old, ["", "/vault", "/queue"])
    case.sync(f"{case.old.uri()}&acls=open&data=nonempty", BACKUP)
    if has_prefix:
        case.new.create("", acl=private())
    case.expect_words(case.refused_sync(NEWEST, case.new.uri()), "inherit_acls=yes", "acls=open")
    for key in ["/vault", "/queue"] if has_prefix else [""]:
        case.expect_gone(case.new, key)
    case.new.options["acls"] = "open"
    case.sync(NEWEST, case.new.uri())
    case.expect(case.new.has("/queue"), "the backup lacks the empty parent")
