"""Each step that fills a standby or makes it primary, in each situation. A row is named STEP-SITUATION, or STEP-root_SITUATION.

Afterwards, each visitor must have the same rights at the standby as at the primary before.
"""
import contextlib
import typing

from acl_judge import (FORMER_APP, SECRETS, SETTINGS, access, agent_stopped, at_roots, delete_secrets, expect_access, plant_secrets,
                       plant_settings, private, protect, public, wipe)
from case import ROWS, await_that
from relay import behind_relay
from znodes import OPEN


# ---- situations ----

class Situation(typing.NamedTuple):
    prefix: list = public()
    settings: list = public()
    secrets: list = private()
    change: typing.Callable = lambda primary, standby: None  # happens after the first copy


def protect_primary(primary, standby):
    protect(primary)


def open_standby(primary, standby):
    for key in "", *SECRETS:
        standby.set_acl(key, OPEN)


SITUATIONS = {
    "healthy": Situation(),
    "private": Situation(private(), private()),
    "open_prefix": Situation(prefix=OPEN),
    "all_open": Situation(OPEN, OPEN, OPEN),
    "protected_later": Situation(OPEN, OPEN, OPEN, protect_primary),
    "login_replaced": Situation(public(FORMER_APP), public(FORMER_APP), private(FORMER_APP), protect_primary),
    "standby_opened": Situation(change=open_standby),
}


class Story:
    """Leads up to a step, and remembers who could do what at the primary."""

    def __init__(self, case, situation):
        self.case, self.situation = case, situation
        plant_settings(case.old, situation.settings, situation.prefix)
        plant_secrets(case.old, situation.secrets)
        self.rights = None

    def unfold(self, primary, standby):
        self.situation.change(primary, standby)
        self.rights = access(primary)

    def start(self, *routes, **top_level):
        self.case.start(*routes, **top_level)
        self.unfold(self.case.old, self.case.new)

    def mirror(self):
        """ZooKeeper reports no change of an ACL. `verify` stands in for the regular comparison."""
        self.start()
        self.case.command("ctl", "verify", "app", "--wait", codes=(0, 1))
        self.case.wait()


# ---- steps; each returns the standby ----

def first_copy(case, story):
    story.unfold(case.old, case.new)
    case.start()
    return case.new


def second_sync(case, story, *words):
    case.sync(case.old.uri(), case.new.uri(), *words)
    story.unfold(case.old, case.new)
    case.sync(case.old.uri(), case.new.uri(), *words)
    return case.new


def stateless_sync(case, story):
    return second_sync(case, story, "--stateless")


def following(case, story):
    """An ACL is copied with the next value, and the prefix's by itself."""
    story.start()
    for key in *SETTINGS, *SECRETS:
        case.old.set(key, b"newer")
    case.wait()
    return case.new


def audit(case, story):
    """Nobody asks for anything. A small tree is compared every minute."""
    story.start()
    await_that("the ACLs are copied", lambda: access(case.new) == story.rights, patience_s=240)
    return case.new


def verify(case, story):
    story.mirror()
    return case.new


def restart(case, story):
    story.start()
    case.restart()
    case.wait()
    return case.new


def ha(case, story):
    case.start(ha=True)
    leader = case.agent
    case.launch(ha=True)
    story.unfold(case.old, case.new)
    leader.stop()
    await_that("the standby agent leads", lambda: case.status()["phase"] == "FOLLOWING")
    case.wait()
    return case.new


def pair(case, story, is_opposite=False):
    case.start(case.route("app", case.old.uri(), case.new.uri()), case.route("opposite", case.new.uri(), case.old.uri()))
    case.wait("opposite")
    primary, standby = (case.new, case.old) if is_opposite else (case.old, case.new)
    story.unfold(primary, standby)
    for route in "app", "opposite":
        case.reconcile(route)
    expect_access(case, primary, story.rights)
    return standby


def pair_opposite(case, story):
    return pair(case, story, is_opposite=True)


def cutover(case, story):
    story.start()
    case.cutover()
    case.wait("app-back")
    expect_access(case, case.old, story.rights)
    return case.new


def cut_over(case, story):
    case.start()
    case.cutover()
    case.wait("app-back")
    story.unfold(case.new, case.old)


def reverse_route(case, story):
    """The application creates its secrets again at the new store."""
    cut_over(case, story)
    acl = case.new.acl("/secret")
    delete_secrets(case.new)
    case.wait("app-back")
    plant_secrets(case.new, acl)
    case.wait("app-back")
    return case.old


def back(case, story):
    cut_over(case, story)
    case.cutover("--back")
    return case.old


def fail_over(case):
    case.command("failover", "app", "--force")
    return case.new


def failover(case, story):
    relay = behind_relay(case.old)
    story.mirror()
    relay.cut()
    return fail_over(case)


def failover_wiped(case, story):
    """The restarted agent finds an open root or no prefix, which says nothing about the lost one."""
    story.mirror()
    with agent_stopped(case):
        wipe(case.old)
    case.await_hold()
    return fail_over(case)


def rejoin(case, story, befall=lambda tree: None):
    case.start()
    fail_over(case)
    story.unfold(case.new, case.old)
    befall(case.old)
    case.command("failover", "app", "--rejoin")
    case.wait("app-back")
    return case.old


def rejoin_wiped(case, story):
    return rejoin(case, story, wipe)


def empty(tree):
    delete_secrets(tree)
    for key in SETTINGS:
        tree.delete(key)


def lose_and_refill(case, befall):
    with agent_stopped(case):
        befall(case.old)
    case.await_hold()
    case.command("refill", "app")
    case.wait()
    return case.old


def refill(case, story, befall=empty):
    story.mirror()
    lose_and_refill(case, befall)
    expect_access(case, case.new, story.rights)
    return case.old


def refill_wiped(case, story):
    return refill(case, story, wipe)


BACKUP = "sqlite:backup.db?history=1d"


def back_up(case, story):
    story.start(case.route("app", case.old.uri(), BACKUP))
    case.reconcile()


def refill_from_backup(case, story):
    back_up(case, story)
    return lose_and_refill(case, wipe)


def restore(case, story):
    back_up(case, story)
    case.sync("sqlite:backup.db?at=0s", case.new.uri())
    return case.new


# x  There is such a row.
# r  There is also one for two roots. A root always exists, so no create gives it an ACL.
# A route that only follows or resumes does not read the standby, so it cannot notice that somebody has opened that.
TABLE = """
                    healthy  private  open_prefix  all_open  protected_later  login_replaced  standby_opened
first_copy          r        r        x            x         .                .               .
second_sync         r        x        x            x         r                r               r
stateless_sync      x        x        x            x         x                x               x
following           x        x        x            x         r                x               x
audit               .        .        .            .         x                x               .
verify              x        x        x            x         x                r               r
restart             x        x        x            x         x                r               .
ha                  r        x        x            x         x                x               .
pair                r        x        x            x         x                x               .
pair_opposite       .        .        .            .         x                x               .
cutover             r        r        x            x         r                r               r
reverse_route       x        x        x            x         .                .               .
back                r        x        x            x         x                r               x
failover            r        x        x            x         x                x               r
failover_wiped      r        r        x            x         x                x               x
rejoin              r        x        x            x         x                r               x
rejoin_wiped        r        r        x            x         x                x               .
refill              r        x        x            x         x                x               x
refill_wiped        r        r        x            x         x                r               x
refill_from_backup  r        x        x            x         x                x               .
restore             r        r        x            x         x                x               .
"""


def judge(case, step, situation, has_roots):
    with at_roots(case) if has_roots else contextlib.nullcontext():
        story = Story(case, situation)
        standby = step(case, story)
        expect_access(case, standby, story.rights)


def add_rows():
    situations, *lines = map(str.split, TABLE.strip().splitlines())
    for step, *cells in lines:
        for situation, cell in zip(situations, cells, strict=True):
            for root in {".": [], "x": [""], "r": ["", "root_"]}[cell]:
                ROWS[f"{step}-{root}{situation}"] = judge, (globals()[step], SITUATIONS[situation], bool(root))


add_rows()
