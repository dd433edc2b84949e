"""Each step that compares the ACL of the prefix, in each situation. A row is named STEP-SITUATION, or STEP-root_SITUATION.

The standby is the store that the step fills, or makes primary. The rows at the end are for routes without acls=copy.
"""
import contextlib
import re
import typing

from acl_judge import (APP, FORMER_APP, SECRETS, SETTINGS, access, acl_lines, agent_stopped, at_roots, await_hold, harm,
                       names_prefix, on_terminal, plant_secrets, plant_settings, private, public, wipe)
from case import ROWS, await_that, row, rows
from relay import Relay
from znodes import LOGIN, OPEN, user

# W  Access to the prefix gets worse, and kvmirror names the prefix in a warning.
# -  Access stays as it was, and kvmirror says nothing about ACLs.
# !  Access stays as it was. kvmirror cannot know that, and warns.
# s  kvmirror is silent whatever the access: an administrator has chosen the ACL, or the source's is unknown.
# .  There is no such row.
PREFIXES = """
                    healthy  open_copy  open_both  all_open  replaced  chosen  superset
single_sync         -        W          -          -         .         s       .
verify              -        W          -          -         W         s       s
cutover             -        W          -          -         W         s       s
back                -        W          -          -         W         s       s
failover_forced     -        W          -          -         W         s       s
failover_dead       -        W          -          -         W         s       s
failover_restarted  -        W          !          -         s         s       s
failover_lost       -        W          !          -         s         s       s
rejoin              -        W          -          -         W         s       s
rejoin_wiped        -        .          !          -         -         .       .
refill              -        .          -          -         .         .       .
refill_wiped        -        W          !          -         W         .       .
"""
# A root always exists, so it never gets a copied ACL. In a healthy row, an administrator has protected both roots.
ROOTS = """
                    healthy  open_copy  open_both  all_open  replaced
single_sync         -        W          -          -         .
verify              -        W          -          -         .
cutover             -        W          -          -         .
back                -        W          -          -         W
failover_forced     -        W          -          -         .
failover_dead       -        W          -          -         .
failover_restarted  -        W          !          -         .
failover_lost       -        W          !          -         .
failover_wiped      -        W          !          -         .
rejoin              -        W          -          -         W
rejoin_wiped        W        .          !          -         .
refill              -        .          !          -         .
refill_wiped        W        W          !          -         .
"""


# ---- situations ----

class Situation(typing.NamedTuple):
    prefix: list = public()
    settings: list = public()
    secrets: list = private()
    made_beforehand: list = []  # somebody has created the target's prefix, with this ACL
    set_at_target: list = []  # somebody sets this ACL after the first copy
    # These happen just before the step:
    opens_standby: bool = False
    replaces_login: bool = False


SITUATIONS = {
    "healthy": Situation(),
    "open_copy": Situation(opens_standby=True),
    "open_both": Situation(prefix=OPEN),  # but the znodes below it are protected
    "all_open": Situation(OPEN, OPEN, OPEN),
    "replaced": Situation(public(FORMER_APP), public(FORMER_APP), private(FORMER_APP), replaces_login=True),
    "chosen": Situation(made_beforehand=LOGIN + user("other team")),
    "superset": Situation(set_at_target=public() + user("other team")),
}


def replace_login(tree):
    """As `setAcl -R` does."""
    for key in "", *SETTINGS:
        tree.set_acl(key, public(APP))
    for key in "/secret", "/vault", "/vault/key":
        tree.set_acl(key, private(APP))


class Story:
    """Leads up to a step, and remembers who could do what at the primary."""

    def __init__(self, case, situation):
        self.case, self.situation = case, situation
        self.before = self.standby = None
        plant_settings(case.old, situation.settings, situation.prefix)
        plant_secrets(case.old, situation.secrets)
        if situation.made_beforehand:
            case.new.create("", acl=situation.made_beforehand)
        if not case.new.prefix:
            case.new.set_acl("", situation.prefix)

    def start(self):
        self.case.start()
        if self.situation.set_at_target:
            self.case.new.set_acl("", self.situation.set_at_target)

    def unfold(self, primary, standby, route=None):
        """The route gets every chance to notice the situation. Returns what `verify` says."""
        if self.situation.opens_standby and standby.has(""):
            standby.set_acl("", OPEN)
        elif self.situation.opens_standby:
            standby.create("", acl=OPEN)
        if self.situation.replaces_login:
            replace_login(primary)
        self.before, self.standby = access(primary), standby
        if route:
            self.case.reconcile(route)
            return self.case.command("ctl", "verify", route, "--wait")

    def mirror(self):
        self.start()
        return self.unfold(self.case.old, self.case.new, "app")


# ---- steps; each returns what kvmirror has printed ----

FREEZE = "--freeze", "true", "--quiet", "200ms"


def with_dry_run(case, *words):
    return {"the dry run": case.command(*words, "--dry-run"), "the dry run on a terminal": on_terminal(case, *words, "--dry-run"),
            "the result": case.command(*words)}


def single_sync(case, story):
    story.unfold(case.old, case.new)
    runs = {"the dry run": ["--dry-run"], "the first run": [], "the second run": [], "a later dry run": ["--dry-run"]}
    return {name: case.sync(case.old.uri(), case.new.uri(), *words) for name, words in runs.items()}


def verify(case, story):
    return {"verify": story.mirror(), "the log": case.agent.log.read_text()}


def cutover(case, story):
    story.mirror()
    return with_dry_run(case, "cutover", "app", *FREEZE)


def back(case, story):
    story.start()
    case.cutover()
    story.unfold(case.new, case.old, "app-back")
    return with_dry_run(case, "cutover", "app", "--back", *FREEZE)


def failover_forced(case, story):
    story.mirror()
    return with_dry_run(case, "failover", "app", "--force")


def lose_source(case, story):
    relay = Relay(case.old.address)
    case.old.address = relay.address
    story.mirror()
    relay.cut()
    await_that("the route misses its source", lambda: case.status()["phase"] != "FOLLOWING")


def failover_dead(case, story):
    lose_source(case, story)
    return with_dry_run(case, "failover", "app")


def failover_restarted(case, story):
    lose_source(case, story)
    case.agent.stop()
    case.agent.start()
    return with_dry_run(case, "failover", "app")


def failover_lost(case, story):
    lose_source(case, story)
    case.agent.stop()
    for file in case.folder.glob("*.state*"):
        file.unlink()
    return with_dry_run(case, "failover", "app")


def failover_wiped(case, story):
    """The restarted agent finds an open root, which says nothing about the one that was lost."""
    story.mirror()
    with agent_stopped(case):
        wipe(case.old)
    await_hold(case)
    return with_dry_run(case, "failover", "app", "--force")


def rejoin(case, story, befall=lambda tree: None):
    story.start()
    case.command("failover", "app", "--force")
    story.unfold(case.new, case.old)
    befall(case.old)
    printed = with_dry_run(case, "failover", "app", "--rejoin")
    case.wait("app-back")
    return printed


def rejoin_wiped(case, story):
    return rejoin(case, story, wipe)


def empty(tree):
    for key in *SETTINGS, *SECRETS:
        tree.delete(key)


def refill(case, story, befall=empty):
    story.mirror()
    story.standby = case.old  # the refill writes there
    with agent_stopped(case):
        befall(case.old)
    await_hold(case)
    return with_dry_run(case, "refill", "app")


def refill_wiped(case, story):
    return refill(case, story, wipe)


# ---- with acls=copy ----

def judge_prefix(case, step, situation, verdict, has_roots):
    with at_roots(case) if has_roots else contextlib.nullcontext():
        story = Story(case, situation)
        printed = step(case, story)
        damage = harm(story.before, access(story.standby, ["prefix"]))
        case.expect(verdict == "s" or bool(damage) == (verdict == "W"), f"the table says {verdict}, but the harm is {damage}")
        damage_below = harm(story.before, access(story.standby, ["secret", "directory"]))
        case.expect(not damage_below, f"copied ACLs do not hold: {damage_below}")
    for name, text in printed.items():
        if verdict in "W!":
            case.expect(names_prefix(text, story.standby), f"{name} does not name the prefix; harm: {damage[:1]}\n{text}")
        elif verdict in "-s":
            case.expect(not acl_lines(text), f"{name} raises a false alarm: {acl_lines(text)}")


def add_rows(table, has_roots):
    situations, *lines = map(str.split, table.strip().splitlines())
    for step, *verdicts in lines:
        for situation, verdict in zip(situations, verdicts, strict=True):
            if verdict != ".":
                name = f"{step}-{'root_' if has_roots else ''}{situation}"
                ROWS[name] = judge_prefix, (globals()[step], SITUATIONS[situation], verdict, has_roots)


add_rows(PREFIXES, has_roots=False)
add_rows(ROOTS, has_roots=True)


@row
def protected_while_following(case):
    """No full comparison comes between the change of the ACL and the failover."""
    relay = Relay(case.old.address)
    case.old.address = relay.address
    Story(case, SITUATIONS["open_both"]).start()
    case.old.set_acl("", public())
    await_that("the log names the prefix", lambda: names_prefix(case.agent.log.read_text(), case.new))
    relay.cut()
    text = case.command("failover", "app", "--force")
    case.expect(names_prefix(text, case.new), f"the failover does not name the prefix: {text}")


@rows(cutover=("cutover", "app", *FREEZE), failover=("failover", "app", "--force"))
def second_rotation(case, words):
    """The administrator has followed the first warning, so the target's ACL is no longer kvmirror's."""
    Story(case, SITUATIONS["replaced"]).start()
    case.new.set_acl("", public(FORMER_APP))
    case.expect(not acl_lines(case.command("ctl", "verify", "app", "--wait")), "an equal ACL is questioned")
    replace_login(case.old)
    case.reconcile()
    case.command("ctl", "verify", "app", "--wait")
    for name, text in with_dry_run(case, *words).items():
        case.expect(names_prefix(text, case.new), f"{name} does not name the prefix: {text}")
        case.expect(not re.search(r"(^|: ) *; ", text, re.MULTILINE), f"{name} is garbled: {text}")


@row
def restore_over_revoked_login(case):
    """The prefix and /vault exist, so they keep their ACLs."""
    Story(case, Situation())
    case.sync(case.old.uri(), "sqlite:backup.db?history=1d")
    case.expect(not acl_lines(case.sync("sqlite:backup.db?at=0s", case.old.uri())), "equal ACLs are questioned")
    case.old.set_acl("", public(FORMER_APP))
    case.old.set_acl("/vault", private(FORMER_APP))
    text = case.sync("sqlite:backup.db?at=0s", case.old.uri())
    case.expect(any("(/, /vault)" in line for line in acl_lines(text)), f"the restore does not name both parents: {text}")


@row
def rejoin_removes_login(case):
    """The old store got the new login too late for the standby."""
    Story(case, SITUATIONS["replaced"]).start()
    case.command("failover", "app", "--force")
    replace_login(case.old)
    for name, text in with_dry_run(case, "failover", "app", "--rejoin").items():
        case.expect(re.search("removed? logins from 6 znodes", text), f"{name} does not count the znodes: {text}")


@row
def cutover_after_set_acl(case):
    """No reconcile has copied the new ACLs, so the stores differ. Nobody has written to the target."""
    Story(case, SITUATIONS["replaced"]).start()
    replace_login(case.old)
    text = case.command("cutover", "app", *FREEZE, codes=(1,))
    reason = next(line for line in text.splitlines() if "aborted" in line)
    case.expect(acl_lines(reason), f"the cutover does not mention ACLs: {reason}")
    case.expect(not re.search("what writes|writer|client", reason), f"the cutover blames a writer: {reason}")


# ---- without acls=copy ----

def stop_copying_acls(case, has_login=True):
    case.old.options = case.new.options = {"digest": "env:LOGIN"} if has_login else {}


@rows(**{step.__name__: step for step in (single_sync, cutover, failover_forced, failover_dead, failover_restarted, failover_lost,
                                          refill, refill_wiped, rejoin_wiped)})
def uncopied(case, step):
    """The copies are open, so each step that puts them to use must mention ACLs."""
    stop_copying_acls(case)
    story = Story(case, Situation())
    before = access(case.old)
    printed = step(case, story)
    damage = harm(before, access(story.standby))
    case.expect(damage, "the secrets are still protected")
    for name, text in printed.items():
        case.expect(acl_lines(text), f"{name} does not warn that {damage[:1]}:\n{text}")


class Newcomers(typing.NamedTuple):
    has_login: bool = True
    exist: bool = True


@rows(secrets=Newcomers(), nothing=Newcomers(exist=False), no_login=Newcomers(has_login=False))
def rejoin_creates(case, newcomers):
    """The old store is intact. It lacks only what applications have created since the failover."""
    stop_copying_acls(case, newcomers.has_login)
    plant_settings(case.old, public() if newcomers.has_login else OPEN)
    case.start()
    case.command("failover", "app", "--force")
    if newcomers.exist:
        plant_secrets(case.new, private() if newcomers.has_login else OPEN)
    printed = with_dry_run(case, "failover", "app", "--rejoin")
    case.wait("app-back")
    columns = ["secret", "directory"] if newcomers.exist else []
    damage = harm(access(case.new, columns), access(case.old, columns))
    case.expect(bool(damage) == all(newcomers), f"the harm is {damage}")
    for name, text in printed.items():
        case.expect(bool(acl_lines(text)) == bool(damage), f"the harm is {damage}, but {name} says: {text}")


@row
def back_creates(case):
    """The reverse route has given the new secrets their parent's ACL."""
    stop_copying_acls(case)
    plant_settings(case.old, public())
    case.start()
    case.cutover()
    plant_secrets(case.new, private())
    case.wait("app-back")
    printed = with_dry_run(case, "cutover", "app", "--back", *FREEZE)
    damage = harm(access(case.new), access(case.old, ["secret", "directory"]))
    for name, text in printed.items():
        case.expect(acl_lines(text) or not damage, f"{name} does not warn that {damage[:1]}:\n{text}")
