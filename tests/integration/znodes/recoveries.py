"""Each way in which the applications come to use a copy. A row is named WAY-STYLE, such as cutover-general_skip.

Every row draws below all PARENTS while the route follows, and draws once more at the recovered store.
"""
import json

from case import await_that, rows
from drawing import (PARENTS, PROTECTED, STYLES, Standby, acl_for, await_read, backup, draw, draw_everywhere, expect_arrival,
                     expect_new_numbers, follow, kill, prepare, recover, standby)
from relay import behind_relay


def follow_and_draw(case, style, make_copy=standby, **top_level):
    prepare(case, style)
    copy, relay = follow(case, make_copy, **top_level)
    return copy, relay, draw_everywhere(case.old)


def fail_over(case, *words):
    recover(case, case.command, "failover", "app", "--force", *words)


# ---- switches ----

@rows(**STYLES)
def cutover(case, style):
    _, _, last = follow_and_draw(case, style)
    recover(case, case.cutover, caveats=0)
    expect_new_numbers(case, case.new, last)


def cut_over_and_draw(case, style):
    prepare(case, style)
    follow(case, standby)
    case.cutover()
    case.wait("app-back")
    return draw_everywhere(case.new)


@rows(**STYLES)
def back(case, style):
    last = cut_over_and_draw(case, style)
    recover(case, case.cutover, "--back", caveats=0)
    expect_new_numbers(case, case.old, last)


@rows(**STYLES)
def failover_back(case, style):
    relay = behind_relay(case.new)
    last = cut_over_and_draw(case, style)
    expect_arrival(case, Standby(case.old), last)
    relay.cut()
    fail_over(case, "--back")
    expect_new_numbers(case, case.old, last)


@rows(**STYLES)
def rejoin_and_back(case, style):
    copy, relay, last = follow_and_draw(case, style)
    await_read(case.old, copy)
    relay.cut()
    expect_arrival(case, copy, last)
    case.command("failover", "app", "--force")
    expect_new_numbers(case, case.new, last)
    draw(case.new, PARENTS)
    relay.mend()
    case.command("failover", "app", "--rejoin")
    case.wait("app-back")
    last = draw(case.new, PARENTS)
    case.cutover("--back")
    expect_new_numbers(case, case.old, last)


# ---- the source dies just after the route has read its last changes ----

@rows(**STYLES)
def failover_agent_alive(case, style):
    copy, relay, last = follow_and_draw(case, style)
    await_read(case.old, copy)
    relay.cut()
    expect_arrival(case, copy, last)
    fail_over(case)
    expect_new_numbers(case, case.new, last)


@rows(**STYLES)
def failover_agent_restarted(case, style):
    copy, relay, last = follow_and_draw(case, style)
    await_read(case.old, copy)
    relay.cut()
    case.agent.stop()
    case.agent.start()
    fail_over(case)
    expect_new_numbers(case, case.new, last)


@rows(**STYLES)
def failover_agent_lost(case, style):
    copy, relay, last = follow_and_draw(case, style)
    expect_arrival(case, copy, last)
    kill(case.agent)
    relay.cut()
    case.launch()
    fail_over(case)
    expect_new_numbers(case, case.new, last)


@rows(**STYLES)
def ha(case, style):
    copy, relay, last = follow_and_draw(case, style, ha=True)
    await_read(case.old, copy)
    relay.cut()
    expect_arrival(case, copy, last)
    fail_over(case)
    expect_new_numbers(case, case.new, last)


@rows(**STYLES)
def ha_after_takeover(case, style):
    prepare(case, style)
    copy, relay = follow(case, standby, ha=True)
    leader = case.agent
    case.launch(ha=True)
    last = draw(case.old, [""])
    leader.stop()
    await_that("the standby agent leads", lambda: case.status()["phase"] == "FOLLOWING")
    case.wait()
    expect_arrival(case, copy, last)
    last = draw_everywhere(case.old)
    await_read(case.old, copy)
    relay.cut()
    expect_arrival(case, copy, last)
    fail_over(case)
    expect_new_numbers(case, case.new, last)


# ---- refills ----

def lose_and_refill(case, relay, reason):
    """While the route cannot see it, the source is wiped. It went back if it has an older value afterwards."""
    relay.cut()
    case.old.delete("")
    if reason == "source_went_back":
        case.old.create("", acl=acl_for(case.old, ""))
        case.old.create("/table", b"older", acl_for(case.old, "/table"))
    relay.mend()
    await_that("the route is held", lambda: case.status()["phase"] == "HELD")
    found = json.loads(case.run("refill", "app", "--dry-run", "--json", "-c", case.agent.conf).stdout)["reason"]
    case.expect(found == reason, f"the refill's reason is {found}")
    recover(case, case.command, "refill", "app")


def refill(case, style, make_copy, reason):
    copy, relay, last = follow_and_draw(case, style, make_copy)
    expect_arrival(case, copy, last)
    lose_and_refill(case, relay, reason)
    expect_new_numbers(case, case.old, last)


@rows(**STYLES)
def refill_standby_deletes_held(case, style):
    refill(case, style, standby, "deletes_held")


@rows(**STYLES)
def refill_standby_went_back(case, style):
    refill(case, style, standby, "source_went_back")


@rows(**STYLES)
def refill_backup_deletes_held(case, style):
    refill(case, style, backup, "deletes_held")


@rows(**STYLES)
def refill_backup_went_back(case, style):
    refill(case, style, backup, "source_went_back")


# ---- restores ----

def restore(case, source, tree, last, *words):
    case.settings = {}  # those of the backup
    recover(case, case.sync, source, tree.uri(), *words)
    for parent in filter(None, last):
        case.expect_acl(tree, parent, acl_for(tree, parent))
    expect_new_numbers(case, tree, last)


@rows(**STYLES)
def restore_all(case, style):
    copy, _, last = follow_and_draw(case, style, backup)
    expect_arrival(case, copy, last)
    kill(case.agent)
    restore(case, copy.uri("at=0s"), case.new, last)


@rows(**STYLES)
def restore_tree(case, style):
    """As in getting-keys-back.md."""
    copy, _, last = follow_and_draw(case, style, backup)
    await_read(case.old, copy)
    expect_arrival(case, copy, last)
    moment = copy.select("SELECT max(revision) FROM kv_log")
    case.old.delete("/table")
    case.wait()
    if style is PROTECTED:
        case.old.options["acls"] = "copy"  # each znode has a login that its parent lacks
    restore(case, copy.uri(f"at=r{moment}.."), case.old, last, "--include", "/table/**", "--include", "/table", "--conflict", "target-wins")
