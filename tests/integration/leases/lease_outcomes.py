"""What becomes of a lock and a token, with default settings, however they travel."""
import json
import re
import shlex

from case import ROWS, await_that, row, rows
from lease_case import LeaseCase

new_case = LeaseCase
HOUR_S = 3600
PLAIN, LOCK, TOKEN = {"/plain": ("1", False)}, {"/lock": ("me", True)}, {"/token": ("t", True)}
FROM_ETCD = {kind: ("etcd", kind) for kind in ("etcd", "consul", "zk")}
TO_ETCD = {kind: (kind, "etcd") for kind in ("etcd", "consul")}
EVERY_KIND = {"-".join(kinds): kinds for kinds in (("etcd", "etcd"), ("etcd", "zk"), ("zk", "consul"), ("consul", "etcd"), ("zk", "zk"))}


def fill(case, kinds):
    """Returns the lock's lease, and the source's content. ZooKeeper has no tokens."""
    case.choose(*kinds)
    lock = case.old.hold()
    case.old.put("/plain", "1")
    case.old.put("/lock", "me", lock)
    if kinds[0] != "zk":
        case.old.put("/token", "t", case.old.hold(HOUR_S))
    return lock, case.old.content()


def quarantine(case, route="app"):
    return sorted(case.listed(route))


@rows(etcd="etcd", consul="consul")
def nothing_is_paid_without_leased_keys(case, kind):
    case.old, case.new = case.tree(f"{kind}_idle", "app"), case.tree(f"{kind}_idle", "copy")
    case.old.put("/plain", "1")
    case.start()
    case.restart()
    case.wait()
    case.expect_equal("leases", case.new.leases(), [])


@rows(**EVERY_KIND)
def copies_end_with_their_originals(case, kinds):
    lock, content = fill(case, kinds)
    case.settings = {"delete": "never", "max_delete": 0}
    case.start()
    case.expect_equal("the copies", case.new.content(), content)
    case.old.end(lock)
    case.await_content(case.new, {key: found for key, found in content.items() if key != "/lock"})


@rows(**TO_ETCD)
def a_token_outlasts_the_agent_and_a_lock_does_not(case, kinds):
    fill(case, kinds)
    case.settings = {"lease_ttl": "5s"}
    case.start()
    case.expect_equal("the token's TTL", case.new.ttl("/token"), HOUR_S)
    case.agent.stop()
    case.await_content(case.new, PLAIN | TOKEN)
    case.agent.start()
    case.wait()
    case.expect_equal("the copies after wait", case.new.content(), PLAIN | LOCK | TOKEN)
    case.expect_fine()


@row
def revoking_one_token_leaves_the_others(case):
    fill(case, ("etcd", "etcd"))
    case.old.put("/other", "t", case.old.hold(HOUR_S))
    case.start()
    case.command("failover", "app", "--force")
    case.new.end(case.new.dump()["/other"][1])
    case.expect_equal("the primary", case.new.content(), PLAIN | TOKEN)


@rows(**EVERY_KIND)
def a_failover_frees_the_locks(case, kinds):
    _, content = fill(case, kinds)
    is_saved = "/token" in content and kinds[1] != "etcd"
    case.start()
    plan = json.loads(case.run("failover", "app", "--force", "--dry-run", "--json", "-c", case.agent.conf).stdout)
    case.expect_equal("data that would expire", plan["expiring_data"], int(is_saved))
    case.expect_equal("the copies after a dry run", case.new.content(), content)
    printed = case.command("failover", "app", "--force")
    case.expect_equal("the primary", case.new.content(), PLAIN | (TOKEN if kinds[1] == "etcd" else {}))
    if is_saved:
        case.run(*shlex.split(re.search(r"kvmirror (sync .*)", printed)[1]), "--meta-prefix", case.meta_prefix)
        case.expect_equal("with the saved keys", case.new.content(), PLAIN | {"/token": ("t", False)})


@rows(**FROM_ETCD)
def a_failover_back_does_the_same(case, kinds):
    case.choose(*reversed(kinds))
    case.old.put("/plain", "1")
    case.start()
    case.cutover()
    case.new.put("/lock", "me", case.new.hold())
    case.new.put("/token", "t", case.new.hold(HOUR_S))
    case.await_content(case.old, PLAIN | LOCK | TOKEN)
    case.wait("app-back")
    printed = case.command("failover", "app", "--back", "--force")
    case.expect_equal("the primary", case.old.content(), PLAIN | (TOKEN if kinds[1] == "etcd" else {}))
    case.expect_equal("a token is saved", "Saved 1" in printed, kinds[1] != "etcd")


@row
def a_failover_names_tokens_that_have_expired(case):
    fill(case, ("etcd", "consul"))
    case.start()
    case.agent.stop()
    case.new.end(case.new.dump()["/token"][1])
    done = json.loads(case.run("failover", "app", "--force", "--json", "-c", case.agent.conf).stdout.splitlines()[-1])
    case.expect_equal("expired", [each["key"] for each in done["expired"]["keys"]], ["/token"])
    case.expect_equal("data that it saves", done["expiring_data"], 0)


@row
def a_rejoin_deletes_a_revoked_token(case):
    fill(case, ("etcd", "etcd"))
    case.old.put("/revoked", "t", case.old.hold(HOUR_S))
    case.start()
    case.command("failover", "app", "--force")
    case.new.end(case.new.dump()["/revoked"][1])
    saved = re.search(r"sqlite:\S+", case.command("failover", "app", "--rejoin"))[0]
    case.wait("app-back")
    case.expect_equal("the old store", case.old.content(), PLAIN | LOCK | TOKEN)
    case.sync(saved, case.new.uri())
    case.expect_equal("the TTL of the saved token", case.new.ttl("/revoked"), HOUR_S)


@row
def a_primary_whose_tokens_have_ended_is_not_wiped(case):
    case.choose("etcd", "etcd")
    case.old.put("/token", "t", case.old.hold(HOUR_S))
    case.start()
    case.command("failover", "app", "--force")
    case.new.end(case.new.dump()["/token"][1])
    case.command("failover", "app", "--rejoin")
    case.expect_equal("the old store", case.old.content(), {})


@row
def an_undo_makes_no_token_permanent(case):
    fill(case, ("etcd", "etcd"))
    case.new.put("/token", "theirs", case.new.hold(HOUR_S))
    undo = re.search(r"kvmirror (sync sqlite:.*)", case.sync(case.old.uri(), case.new.uri()))[1]
    case.new.delete("/token")
    case.run(*shlex.split(undo), "--meta-prefix", case.meta_prefix, codes=(1,))
    case.expect_equal("the target", case.new.content(), PLAIN)


@row
def a_copy_on_a_forgotten_lease_is_no_success(case):
    fill(case, ("etcd", "etcd"))
    case.sync(case.old.uri(), case.new.uri(), "--stateless")
    case.sync(case.old.uri(), case.new.uri(), "--stateless")
    case.old.put("/token", "t")
    case.expect_words(case.sync(case.old.uri(), case.new.uri(), "--stateless", codes=(1,)), "/token")


@row
def diff_reports_a_permanent_lock(case):
    fill(case, ("etcd", "etcd"))
    case.sync(case.old.uri(), case.new.uri())
    case.new.put("/lock", "me")
    case.expect_words(case.run("diff", case.old.uri(), case.new.uri(), codes=(1,)).stdout, "/lock")


@rows(**TO_ETCD)
def a_cutover_waits_for_locks_and_carries_tokens(case, kinds):
    lock, _ = fill(case, kinds)
    case.start()
    case.expect_words(case.cutover("--timeout", "2s", codes=(1,)), "/lock")
    case.old.end(lock)
    case.cutover()
    case.expect_equal("the primary", case.new.content(), PLAIN | TOKEN)
    case.wait("app-back")
    case.expect_fine("app-back")
    case.new.end(case.new.dump()["/token"][1])
    case.await_content(case.old, PLAIN)


@rows(**FROM_ETCD)
def a_single_sync_makes_nothing_permanent(case, kinds):
    fill(case, kinds)
    keeps_token = kinds[1] == "etcd"
    printed = case.sync(case.old.uri(), case.new.uri(), codes=(0 if keeps_token else 1,))
    case.expect_words(printed, "left out 1 leased key", *([] if keeps_token else ["/token", "only while kvmirror follows"]))
    case.expect_equal("the copies", case.new.content(), PLAIN | (TOKEN if keeps_token else {}))
    case.run("diff", case.old.uri(), case.new.uri(), codes=(0 if keeps_token else 1,))


@rows(**TO_ETCD)
def a_restore_brings_tokens_back_and_no_locks(case, kinds):
    fill(case, kinds)
    case.sync(case.old.uri(), "sqlite:backup.db")
    case.expect_words(case.run("store", "list", "sqlite:backup.db").stdout, "/lock", "/token")
    case.sync("sqlite:backup.db", case.new.uri())
    case.expect_equal("the restored keys", case.new.content(), PLAIN | TOKEN)
    case.expect_equal("the token's TTL", case.new.ttl("/token"), HOUR_S)


@row
def a_restore_spares_live_locks(case):
    _, content = fill(case, ("etcd", "etcd"))
    case.sync(case.old.uri(), "sqlite:backup.db")
    for words in (), ("--delete", "all"):
        case.sync("sqlite:backup.db", case.old.uri(), *words)
        case.expect_equal("the live store", case.old.content(), content)


@row
def a_pair_quarantines_leased_keys(case):
    lock, _ = fill(case, ("etcd", "etcd"))
    case.launch(case.route("app", case.old.uri(), case.new.uri()), case.route("back", case.new.uri(), case.old.uri()))
    await_that("both keys are listed", lambda: quarantine(case) == ["/lock", "/token"])
    case.await_content(case.new, PLAIN)
    case.expect_equal("the originals", case.old.leased(), ["/lock", "/token"])
    case.old.end(lock)
    await_that("the lock is no longer listed", lambda: quarantine(case) == ["/token"])


@rows(**EVERY_KIND)
def permanent_copies_become_leased(case, kinds):
    _, content = fill(case, kinds)
    case.settings = {"leases": "drop"}
    case.start()
    case.expect_equal("leased copies", case.new.leased(), [])
    case.settings = {}
    case.restart()
    case.await_content(case.new, content)
    case.expect_fine()


SAMPLE = list(ROWS)
