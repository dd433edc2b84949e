"""Routes whose source needs a login, to servers that may need none. Between ZooKeeper and etcd, no ACL is copied."""
import json
import os
import subprocess

from acl_judge import SECRETS, SETTINGS, access, allowed, expect_access, plant, plant_secrets, plant_settings, private, public, whole_server, wipe
from case import await_that, row, rows
from znodes import OPEN, Tree

ETCD_LOGIN = {"user": "m", "password": "env:ETCD_PASSWORD"}  # of etcd_auth in lib.sh


class Etcd:
    """Like a Tree."""

    def __init__(self, case, name, options):
        self.address, self.prefix, self.options = os.environ[f"ADDRESS_etcd_{name}"], f"/m{case.old.prefix}", dict(options)
        self.login = ["--user", "m:mpw"] if name == "closed" else []

    def uri(self):
        return Tree.uri(self).replace("zk:", "etcd:", 1)

    def ctl(self, *words, check=True):
        command = "etcdctl", "--endpoints", self.address, "--dial-timeout", "60s", "--command-timeout", "60s", *words
        return subprocess.run(command, capture_output=True, text=True, check=check).stdout

    def set(self, key, value):
        self.ctl(*self.login, "put", self.prefix + key, value)

    def has(self, key):
        return bool(self.ctl(*self.login, "get", self.prefix + key))

    def shows_to_strangers(self, key):
        return bool(self.ctl("get", self.prefix + key, check=False))


def fill_closed_etcd(case):
    case.old = Etcd(case, "closed", ETCD_LOGIN)
    for key in SETTINGS[0], "/secret", "/vault/key":
        case.old.set(key, "password")


def fill_gated_zookeeper(case):
    """It admits nobody without a login, so its ACLs are open."""
    case.old = Tree(whole_server("gated"), case.old.prefix)
    plant_settings(case.old, OPEN)
    plant_secrets(case.old, OPEN)


# ---- refusals; each arrangement returns whether the URIs alone show the open target ----

def etcd_without_login(case):
    plant(case.old)
    case.new = Etcd(case, "open", {})
    return True


def etcd_ignores_login(case):
    plant(case.old)
    case.new = Etcd(case, "open", ETCD_LOGIN)
    return False


def zookeeper_without_login(case):
    fill_closed_etcd(case)
    case.new.options = {}
    return True


def zookeeper_inherits_open_acl(case):
    fill_closed_etcd(case)
    return False


def zookeeper_without_gate(case):
    fill_gated_zookeeper(case)
    return False


each_arrangement = rows(**{arrange.__name__: arrange for arrange in (
    etcd_without_login, etcd_ignores_login, zookeeper_without_login, zookeeper_inherits_open_acl, zookeeper_without_gate)})


@each_arrangement
def refused_sync(case, arrange):
    uris_show_it = arrange(case)
    (case.folder / "checked.yaml").write_text(json.dumps({"routes": [case.route("app", case.old.uri(), case.new.uri())]}))
    checked = case.run("check", "checked.yaml", codes=(2 if uris_show_it else 0,))
    case.expect(("acls=open" in checked.stdout + checked.stderr) == uris_show_it, f"check says: {checked.stdout}{checked.stderr}")
    case.expect_words(case.sync(case.old.uri(), case.new.uri(), codes=(3,)), "everybody could read", "acls=open")
    case.expect_gone(case.new, "/secret")
    case.new.options["acls"] = "open"
    case.sync(case.old.uri(), case.new.uri())
    case.expect(case.new.has("/secret"), "acls=open does not accept the target")


@each_arrangement
def refused_route(case, arrange):
    """The agent starts all the same, and its other route runs."""
    arrange(case)
    case.launch(case.route("app", case.old.uri(), case.new.uri()), case.route("backup", case.old.uri(), "sqlite:backup.db"))
    await_that("the route fails", lambda: case.status()["phase"] == "FAILED")
    case.expect_words(str(case.status()["error"]), "acls=open")
    case.wait("backup")
    case.expect_gone(case.new, "/secret")


@row
def gate_at_both_ends(case):
    fill_gated_zookeeper(case)
    case.new = Tree(case.old.server, case.new.prefix)
    case.sync(case.old.uri(), case.new.uri())
    case.expect_acl(case.new, "/secret", OPEN)


@row
def gate_with_protected_prefix(case):
    """Only the values that a stranger could read are left out."""
    fill_gated_zookeeper(case)
    for key in "", "/secret":
        case.old.set_acl(key, private())
    case.expect_words(case.refused_sync(case.old.uri(), case.new.uri()), "acls=open")
    case.expect_acl(case.new, "/secret", private())
    case.expect_gone(case.new, "/vault/key")


@row
def gate_with_later_key(case):
    """The same holds for a key that the watch reports."""
    case.old = Tree(whole_server("gated"), case.old.prefix)
    plant_settings(case.old, private())
    case.start()
    case.old.create("/secret", b"password", OPEN)
    await_that("the key is listed or copied", lambda: "/secret" in case.listed() or case.new.has("/secret"))
    case.expect(not allowed(case.new, None), "a stranger can read the copy")


@rows(write=lambda case: case.old.create("/vault/later", b"password", private()),
      reconcile=lambda case: case.command("ctl", "reconcile", "app", codes=range(4)))
def wiped_while_inheriting(case, step):
    """The prefix has protected the copies. A new one would inherit an open ACL."""
    plant(case.old)
    case.new.create("", acl=private())
    case.new.options["inherit_acls"] = "yes"
    case.start()
    wipe(case.new)
    step(case)
    await_that("the route refuses or copies", lambda: case.status()["phase"] == "FAILED" or case.listed() or case.new.has("/vault"))
    case.expect_gone(case.new, "/vault")
    case.expect_gone(case.new, "/secret")
    case.expect_words(f"{case.status()['error']} {case.listed()}", "inherit", "acls=open")

    case.new.create("", acl=private())
    case.restart()
    case.reconcile()
    case.expect_acl(case.new, "/secret", private())
    case.expect(not allowed(case.new, None), "a stranger has access")


# ---- znodes from etcd inherit their parent's ACL ----

@row
def from_etcd(case):
    fill_closed_etcd(case)
    case.new.create("", acl=private())
    case.start()
    case.old.set("/vault/later", "password")
    case.wait()
    for key in *SECRETS, "/vault/later":
        case.expect_acl(case.new, key, private())


@row
def open_copy_from_etcd(case):
    """Only the prefix was protected. A copy that an administrator has made public is still written."""
    fill_closed_etcd(case)
    case.new.create("", acl=private())
    case.new.create("/secret", b"older", OPEN)
    case.new.create(SETTINGS[0], b"older", public())
    case.start()
    case.expect_words(case.await_listed("/secret"), "setAcl -R", "acls=open")
    case.expect(case.new.value("/secret") == b"older", "a stranger can read the secret")
    case.expect(case.new.value(SETTINGS[0]) == b"password", "the public copy is outdated")
    case.new.set_acl("/secret", private())
    case.reconcile()
    case.expect(case.new.value("/secret") == b"password", "the secret is not copied")


def by_reverse_route(case):
    case.cutover()
    case.new.set("/vault/later", "password")


def by_rejoin(case):
    case.command("failover", "app", "--force")
    case.new.set("/vault/later", "password")
    case.command("failover", "app", "--rejoin")


@rows(reverse_route=by_reverse_route, rejoin=by_rejoin)
def back_from_etcd(case, switch):
    """The znodes that the old store has keep their ACLs."""
    plant(case.old)
    rights = access(case.old)
    case.meta_prefix = f"/m{case.meta_prefix}"
    case.new = Etcd(case, "closed", ETCD_LOGIN)
    case.start()
    case.expect(case.new.has("/secret") and not case.new.shows_to_strangers("/secret"), "the copy is missing or open")
    switch(case)
    case.new.set("/secret", "newer")
    case.wait("app-back")
    case.expect(case.old.value("/secret") == b"newer", "the secret is not copied back")
    case.expect_acl(case.old, "/vault/later", private())
    expect_access(case, case.old, rights)


@rows(default=({}, private()), inherit=({"inherit_acls": "yes"}, public()))
def back_below_public_parent(case, variant):
    """etcd shows the new key only to a login, and cannot say whether it is a secret."""
    options, acl = variant
    plant(case.old)
    case.old.options |= options
    case.meta_prefix = f"/m{case.meta_prefix}"
    case.new = Etcd(case, "closed", ETCD_LOGIN)
    case.start()
    case.cutover()
    case.new.set("/later", "password")
    case.wait("app-back")
    case.expect_acl(case.old, "/later", acl)
    case.expect_acl(case.old, SETTINGS[0], public())


@row
def rejoin_wiped_from_etcd(case):
    plant(case.old)
    case.meta_prefix = f"/m{case.meta_prefix}"
    case.new = Etcd(case, "closed", ETCD_LOGIN)
    case.start()
    case.command("failover", "app", "--force")
    wipe(case.old)
    case.command("failover", "app", "--rejoin", codes=(0, 1))
    case.expect_words(case.await_listed("/secret", "app-back"), "its former ACL")
    case.expect_gone(case.old, "")
    case.old.create("", acl=private())
    case.reconcile("app-back")
    case.expect_acl(case.old, "/secret", private())


@row
def refill_from_etcd(case):
    plant(case.old)
    case.new = Etcd(case, "closed", ETCD_LOGIN)
    case.start()
    case.agent.stop()
    case.old.delete("")
    case.agent.start()
    case.await_hold()
    case.expect_words(case.command("refill", "app", codes=(1,)), "its former ACL", "acls=open")
    case.expect_gone(case.old, "")
    case.old.create("", acl=public())
    case.command("refill", "app")
    for key in *SETTINGS, *SECRETS:
        case.expect_acl(case.old, key, private())
