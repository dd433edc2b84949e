"""Each way in which values come back without their ACLs, with each kind of URI. A row is named WAY-URI, such as conflict-copy.

A way loses /secret and /vault, and returns the screens that may print a command to bring them back. The row pastes that command.
"""
import re
import shlex
import typing

from acl_judge import (SETTINGS, access, acl_lines, agent_stopped, at_roots, await_hold, delete_secrets, harm, on_terminal,
                       plant_secrets, plant_settings, private, public, wipe)
from case import PATIENCE_S, ROWS, Failure, await_that, row, rows
from relay import Relay
from znodes import OPEN, Tree

DIGEST = {"digest": "env:LOGIN"}
URIS = {"copy": DIGEST | {"acls": "copy"}, "login": DIGEST, "open": DIGEST | {"acls": "open"},
        "no_inherit": DIGEST | {"inherit_acls": "no"}, "no_login": {}}
LINES_BESIDE = 4
ABOUT_OTHER_ACLS = re.compile("target drops the ACL|If that warns")  # of the route's own copies, and of a rejoin


class Loss(typing.NamedTuple):
    screens: dict  # by name; the first one must have the command
    primary: Tree  # where the command writes
    has_acls: bool = False  # the values have, so nothing may warn

    def command(self):
        return first_command(next(iter(self.screens.values())))


def acls_of(case):
    """For the settings and for the secrets. Without a login, kvmirror can only work on an open tree."""
    return (public(), private()) if "digest" in case.old.options else (OPEN, OPEN)


def plant(case, options):
    case.old.options, case.new.options = dict(options), dict(options)
    plant_settings(case.old, acls_of(case)[0])
    plant_secrets(case.old, acls_of(case)[1])


# ---- pasting a command ----

def command_in(line):
    found = re.search(r"kvmirror (sync .*)", line)
    return found and found[1]


def first_command(screen):
    commands = [command for command in map(command_in, screen.splitlines()) if command and "--dry-run" not in command]
    if not commands:
        raise Failure(f"no command is printed: {screen}")
    return shlex.split(commands[0])


def warns(stderr):
    return any("warning" in line for line in acl_lines(stderr))


def is_write(request):
    """Does it create, delete or set one of the tree's keys, alone or in a transaction?"""
    return int.from_bytes(request[8:12], "big") in (1, 2, 5, 14, 15) and re.search(rb"/(secret|vault|setting)", request)


def paste(case, words, tree, must_warn):
    """Runs the dry run, and then the command. A relay looks at the command's output before it passes on each write."""
    dry_run = case.run(*words, "--dry-run", program="KVMIRROR").stderr
    case.expect(warns(dry_run) == must_warn, f"the dry run {'is silent' if must_warn else 'warns'}: {words}: {dry_run}")

    errors, before_writes, relay = case.folder / "pasted.err", [], Relay(tree.address)
    relay.before_each_request = lambda request: is_write(request) and before_writes.append(errors.read_text())
    words = [word.replace(f"//{tree.address}", f"//{relay.address}") for word in words]
    with errors.open("w") as file:
        code = case.spawn("KVMIRROR", words, file).wait(PATIENCE_S)
    if code != 0 or not before_writes:
        raise Failure(f"{words} has {'failed' if code else 'written nothing'}: {errors.read_text()}")
    if must_warn:
        case.expect(warns(before_writes[0]), f"no warning comes before the first write: {words}: {errors.read_text()}")
    else:
        case.expect(not warns(errors.read_text()), f"the command warns: {words}: {errors.read_text()}")


def expect_warning_beside_commands(case, name, screen, must_warn):
    lines = [line for line in screen.splitlines() if command_in(line) or not ABOUT_OTHER_ACLS.search(line)]
    for number, line in enumerate(lines):
        if command_in(line):
            around = "\n".join(lines[max(0, number - LINES_BESIDE):number + LINES_BESIDE + 1])
            if bool(acl_lines(around)) != must_warn:
                case.expect(False, f"{name} has {'no' if must_warn else 'a'} warning beside the command:\n{around}")
                return


def bring_back(case, lose, options):
    plant(case, options)
    before = access(case.old)
    loss = lose(case)
    must_warn = "digest" in options and not loss.has_acls
    for name, screen in loss.screens.items():
        expect_warning_beside_commands(case, name, screen, must_warn)
    paste(case, loss.command(), loss.primary, must_warn)
    case.expect(all(map(loss.primary.has, ("/secret", "/vault/key"))), "the secrets are not back")
    damage = harm(before, access(loss.primary))
    case.expect(bool(damage) == must_warn, f"the secrets are {'still' if must_warn else 'no longer'} protected: {damage}")


def bring_back_to_root(case, lose):
    with at_roots(case):
        bring_back(case, lose, URIS["copy"])


def way(*uris, root=False):
    """Adds a row for each kind of URI: those that are named, and the three usual ones."""
    def add(lose):
        for name in "copy", "login", "no_login", *uris:
            ROWS[f"{lose.__name__}-{name}"] = bring_back, (lose, URIS[name])
        if root:
            ROWS[f"{lose.__name__}-root"] = bring_back_to_root, (lose,)
        return lose
    return add


def screens(case):
    """Each variant of `status`, and each record of the log."""
    found = {"status in a pipe": case.command("status", "app", codes=range(3))}
    for variant in "status", "status app", "status --verbose", "status app --list replaced":
        found[variant] = on_terminal(case, *variant.split(), codes=range(3))
    return found | {f"log record {number}": line for number, line in enumerate(case.agent.log.read_text().splitlines())}


# ---- files that a route saves ----

def restore_older_source(case):
    """A prefix that was created again while kvmirror was not looking counts as a restore."""
    wipe(case.old)
    plant_settings(case.old, acls_of(case)[0])


@way("open", "no_inherit")
def rollback(case):
    case.settings |= {"rollback": "follow", "max_delete": "100%"}
    case.start()
    with agent_stopped(case):
        restore_older_source(case)
    case.wait()
    return Loss(screens(case), case.old)


@way()
def rollback_without_agent(case):
    rollback(case)
    case.agent.stop()
    return Loss(screens(case), case.old)


@way()
def rollback_and_failover(case):
    rollback(case)
    case.command("failover", "app", "--force")
    return Loss(screens(case), case.new)


@way(root=True)
def conflict(case):
    case.start()
    for key in "/secret", "/vault/key":
        case.new.set(key, b"edited")
    case.reconcile()
    delete_secrets(case.old)
    case.wait()
    return Loss(screens(case), case.old)


@way()
def conflict_and_cutover(case):
    conflict(case)
    case.cutover()
    found = screens(case)
    file = re.search(r"\S+-replaced\.sqlite", found["status app --list replaced"])[0]
    return Loss({name: screen.replace("sqlite:FILE", f"sqlite:{file}") for name, screen in found.items()}, case.new)


@way()
def routine_save(case):
    """An application creates the lost secrets again with defaults, so the route saves their copies."""
    case.settings["delete"] = "never"
    case.start()
    delete_secrets(case.old)
    case.wait()
    plant_secrets(case.old, acls_of(case)[1], b"default")
    case.wait()
    delete_secrets(case.old)
    return Loss(screens(case), case.old)


@way()
def released_hold(case):
    case.start()
    with agent_stopped(case):
        restore_older_source(case)
    await_hold(case)
    release = re.search(r"kvmirror (ctl release .*)", case.command("status", "app", codes=range(3)))[1]
    released = case.run(*shlex.split(release)).stdout
    case.wait()
    return Loss(screens(case) | {"ctl release": released}, case.old)


@way()
def held_deletes(case):
    """The route follows a restore, and replaces the secrets. It holds the deletes of the settings."""
    case.settings |= {"rollback": "follow", "max_delete": "1"}
    case.start()
    with agent_stopped(case):
        wipe(case.old)
        case.old.create("", acl=acls_of(case)[0])
        case.old.create(SETTINGS[0], b"value", acls_of(case)[0])
        plant_secrets(case.old, acls_of(case)[1], b"older")
    await_hold(case)
    await_that("the secrets are replaced", lambda: case.new.value("/secret") == case.new.value("/vault/key") == b"older")
    found = screens(case)
    delete_secrets(case.old)
    return Loss(found, case.old)


# ---- files that a command saves ----

@way("open", root=True)
def rejoin_file(case):
    delete_secrets(case.old)
    case.start()
    case.command("failover", "app", "--force")
    plant_secrets(case.old, acls_of(case)[1])
    result = case.command("failover", "app", "--rejoin")
    case.wait("app-back")
    return Loss({"the rejoin": result} | screens(case), case.new)


@way("open")
def refill_undo(case):
    delete_secrets(case.old)
    case.start()
    with agent_stopped(case):
        restore_older_source(case)
        case.old.set(SETTINGS[0], b"older")
        plant_secrets(case.old, acls_of(case)[1])
    await_hold(case)
    result = case.command("refill", "app", "--delete", "all")
    case.wait()
    return Loss({"the refill": result} | screens(case), case.old)


@way("open", "no_inherit")
def sync_file(case):
    """The secrets were the target's own."""
    delete_secrets(case.old)
    plant_settings(case.new, acls_of(case)[0])
    plant_secrets(case.new, acls_of(case)[1])
    return Loss({"sync": case.sync(case.old.uri(), case.new.uri(), "--delete", "all", "--max-delete", "100%")}, case.new)


@way()
def sync_rollback(case):
    case.settings |= {"rollback": "follow", "max_delete": "100%"}
    case.sync(case.old.uri(), case.new.uri())
    restore_older_source(case)
    return Loss({"sync": case.sync(case.old.uri(), case.new.uri())}, case.old)


# ---- histories and targets ----

def copies_acls(case):
    return case.old.options.get("acls") == "copy"


@way("open", "no_inherit", root=True)
def history(case):
    words = case.old.uri(), "sqlite:backup.db?history=1d", "--state", "backup.state"
    case.sync(*words)
    delete_secrets(case.old)
    case.sync(*words)
    screen = case.run("store", "history", "sqlite:backup.db").stderr
    filled_in = re.sub(r" --include \S+", "", screen).replace("at=MOMENT", "at=r1")
    return Loss({"store history": filled_in}, case.old, copies_acls(case))


@way("open")
def delete_never(case):
    case.settings["delete"] = "never"
    case.old.create_all((f"/vault/{number}", b"password", acls_of(case)[1]) for number in range(100))
    case.start()
    delete_secrets(case.old)
    await_that("status offers to copy back", lambda: command_in(case.command("status", "app", codes=range(3))))
    return Loss(screens(case), case.old, copies_acls(case))


@way()
def sync_copy_back(case):
    """A single `sync` has no agent that could refill the source."""
    words = case.old.uri(), case.new.uri()
    case.sync(*words)
    restore_older_source(case)
    return Loss({"sync": case.sync(*words, codes=(1,))}, case.old, copies_acls(case))


# ---- commands that a person types ----

@row
def export(case):
    plant(case, URIS["login"])
    (case.folder / "export.json").write_text(case.run("store", "tree", case.old.uri(), "--format", "consul").stdout)
    delete_secrets(case.old)
    paste(case, ["sync", "file:export.json", case.old.uri()], case.old, must_warn=True)


@rows(missing_keys=["--delete", "never", "--conflict", "target-wins"], ordinary_mirror=[])
def typed_copy(case, options):
    """The source is open, so the route has no dropped ACLs to warn of."""
    plant(case, URIS["no_login"])
    case.new.options = DIGEST
    paste(case, ["sync", case.old.uri(), case.new.uri(), *options], case.new, must_warn=bool(options))


# ---- --quiet ----

@rows(saved_values=(conflict, True), history=(history, True), delete_never=(delete_never, False))
def quiet_create(case, variant):
    lose, must_warn = variant
    plant(case, URIS["login"])
    loss = lose(case)
    paste(case, [*loss.command(), "--quiet"], loss.primary, must_warn)


@rows(saved_values=conflict, history=history)
def quiet_overwrite(case, lose):
    """The secrets exist again, so they keep their ACLs."""
    plant(case, URIS["login"])
    before = access(case.old)
    words = [word for word in lose(case).command() if word not in ("--conflict", "target-wins")]
    plant_secrets(case.old, private(), b"default")
    paste(case, [*words, "--quiet"], case.old, must_warn=False)
    case.expect(access(case.old) == before, f"the command has changed who may do what: {harm(before, access(case.old))}")
