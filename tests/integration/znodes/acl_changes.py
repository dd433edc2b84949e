"""The ACL of a key changes after its copy was made."""
from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl_credential

from acl_judge import APP, FORMER_APP, SECRETS, SETTINGS, VISITORS, access, allowed, expect_access, plant, plant_secrets, private, public, visitor
from case import await_that, row, rows
from relay import behind_relay
from znodes import LOGIN, OPEN, PASSWORD, grant, user

MULTI = 14  # an opcode


@rows(with_state=(), stateless=("--stateless",))
def rotated_password(case, words):
    """The former digest has kvmirror's user name, but is not the login that kvmirror adds."""
    former = "kvmirror", "former password"
    plant(case.old)
    acls = {key: case.old.acl(key) for key in ("", *SECRETS)}
    for added in grant("digest", make_digest_acl_credential(*former)), []:
        for key, acl in acls.items():
            case.old.set_acl(key, acl + added)
        case.sync(case.old.uri(), case.new.uri(), *words)
        rights = allowed(case.new, ":".join(former))
        case.expect((("read", "/secret") in rights) == bool(added), f"the former password allows {rights}")
    case.expect(rights == allowed(case.old, None), f"the former password allows {rights}")


@row
def rotated_while_running(case):
    """The session has both digests until the agent restarts. kvmirror has `ra` at the source, so it adds its login to each copy."""
    former, file = "kvmirror:former password", case.folder / "digest"

    def grant_at_source(*logins):
        for key in "", "/secret":
            case.old.set_acl(key, user(APP) + [entry for login in logins for entry in grant("digest", make_digest_acl_credential(*login.split(":")), "ra")])

    def replace_digest(login):
        file.with_suffix(".new").write_text(login)
        file.with_suffix(".new").replace(file)

    case.old.create("", acl=private())
    case.old.create("/secret", b"password", private())
    grant_at_source(former, f"next:{PASSWORD}")
    case.old.options["digest"] = case.new.options["digest"] = f"file:{file}"
    replace_digest(former)
    case.start()
    for key in "", "/secret":
        case.new.set_acl(key, user(APP) + user("next"))
    replace_digest(f"next:{PASSWORD}")
    grant_at_source(f"next:{PASSWORD}")
    case.old.set("/secret", b"newer")
    await_that("the new value is copied", lambda: case.new.value("/secret") == b"newer", patience_s=240)
    case.reconcile()
    case.expect(not allowed(case.new, former), f"the former password allows {allowed(case.new, former)}")


@row
def diff_by_another_login(case):
    """The login that the route has added is no difference for an administrator either."""
    acl = user(APP) + user("kvmirror", "ra")
    case.old.create("", acl=private())
    case.old.create("/secret", b"password", acl)
    case.sync(case.old.uri(), case.new.uri(), "--stateless")
    (case.folder / "digest").write_text(f"{APP}:{PASSWORD}")
    case.old.options["digest"] = case.new.options["digest"] = f"file:{case.folder / 'digest'}"
    words = "diff", case.old.uri(), case.new.uri(), "--meta-prefix", case.meta_prefix
    case.run(*words)
    case.new.set_acl("/secret", acl + user(FORMER_APP))
    case.run(*words, codes=(1,))


@row
def own_acl_outlasts_rehearsal(case):
    """The route has not seen that ACL before the rehearsal."""
    plant(case.old)
    case.start()
    for key in "", "/secret":
        case.new.set_acl(key, private(FORMER_APP))
    case.command("failover", "app", "--force")
    case.command("failover", "app", "--forget")
    case.wait()
    for key in "", "/secret":
        case.expect_acl(case.new, key, private(FORMER_APP))


@row
def protected_after_create(case):
    """As a secret is made in zkCli. The ACL changes once the route has read it, and the copy is closed long before the first audit."""
    def protect_before_copy(request):
        if int.from_bytes(request[8:12], "big") == MULTI and b"/secret" in request:
            relay.before_each_request = None
            case.old.set_acl("/secret", private())

    case.old.create("", acl=public())
    relay = behind_relay(case.new)
    case.start()
    relay.before_each_request = protect_before_copy
    case.old.create("/secret", b"password", OPEN)
    case.await_znode(case.new, "/secret")
    await_that("the copy is protected", lambda: access(case.new) == access(case.old), patience_s=25)
    case.expect(("read", "/secret") not in allowed(case.new, None), "a stranger can read the copy")


# ---- the value changes too ----

CHANGES = {"/replaced": (private(FORMER_APP), private()), "/protected": (OPEN, private()), "/opened": (private(), public())}


def readable(tree):
    """Who can read which value right now."""
    found = set()
    for who, login in VISITORS.items():
        for key in CHANGES:
            try:
                found.add((who, key, visitor(tree.server.address, login).get(tree.prefix + key)[0]))
            except NoAuthError:
                pass
    return found


@rows(sync=False, following=True)
def acl_before_data(case, follows):
    """Before each of kvmirror's requests, the visitors read the target. None gets a value that the source has never shown it."""
    def sync():
        case.sync(case.old.uri(), case.new.uri())

    case.old.create("", acl=public())
    case.old.create_all((key, b"older", acl) for key, (acl, _) in CHANGES.items())
    relay = behind_relay(case.new)
    (case.start if follows else sync)()
    before, seen = readable(case.old), readable(case.new)
    relay.before_each_request = lambda request: seen.update(readable(case.new))
    for key, (_, acl) in CHANGES.items():
        case.old.set_acl(key, LOGIN)
        case.old.set(key, b"newer")
        case.old.set_acl(key, acl)
    (case.reconcile if follows else sync)()
    relay.before_each_request = None
    after = readable(case.old)
    case.expect(not seen - before - after, f"the target has shown {sorted(seen - before - after)}")
    case.expect(readable(case.new) == after, f"the target ends with {sorted(readable(case.new))}")


# ---- the primary opens a znode after a switch ----

@rows(key="/secret", prefix="")
def back_with_opened_acl(case, key):
    """The old store is never opened. But its ACL has a revoked login, so only the administrator can allow the switch back."""
    plant(case.old)
    case.old.set_acl(key, private(FORMER_APP))
    case.start()
    case.cutover()
    case.wait("app-back")
    case.new.set_acl(key, public())
    case.new.set("/secret", b"newer")
    rights = access(case.new)
    case.cutover("--back", codes=(1,))
    case.expect_words(case.await_listed(key or "/.", "app-back"), "setAcl")
    case.expect_acl(case.old, key, private(FORMER_APP))

    case.old.set_acl(key, public())
    case.reconcile("app-back")
    case.cutover("--back")
    case.wait()
    case.expect(case.old.value("/secret") == b"newer", "the secret is not copied back")
    for tree in case.old, case.new:
        expect_access(case, tree, rights)


@row
def rejoin_with_opened_acl(case):
    """One opened znode does not mean that the primary lacks the ACLs. So a later public znode gets its own, and does not inherit."""
    case.old.create("", acl=private())
    plant_secrets(case.old, private())
    case.start()
    case.command("failover", "app", "--force")
    case.new.set_acl("/secret", public())
    case.command("failover", "app", "--rejoin")
    case.wait("app-back")
    case.new.create(SETTINGS[0], b"value", public() + user("newcomer"))
    case.wait("app-back")
    case.expect(("set_data", SETTINGS[0]) in allowed(case.old, "newcomer"), "the new login is locked out")
    case.expect(("read", "/secret") not in allowed(case.old, None), "the old store's secret is opened")
