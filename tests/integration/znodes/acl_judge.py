"""The tree that the rows of test_acl_outcomes.sh protect, and the clients that try to get at it.

Everybody may read the prefix and the settings. Only the application and kvmirror may change them, read /secret, or look into /vault.
"""
import contextlib
import functools
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NoNodeError

from znodes import LOGIN, OPEN, PASSWORD, Server, Tree, grant, user

SETTINGS = [f"/setting{number}" for number in range(3)]
SECRETS = "/secret", "/vault", "/vault/key"
APP, FORMER_APP = "app-new", "app-old"


def private(login=APP):
    return LOGIN + user(login)


def public(login=APP):
    return private(login) + grant("world", "anyone", "r")


def plant_settings(tree, acl, prefix_acl=None):
    if tree.prefix:
        tree.create("", acl=prefix_acl or acl)
    else:
        tree.set_acl("", prefix_acl or acl)
    tree.create_all((key, b"value", acl) for key in SETTINGS)


def plant_secrets(tree, acl, value=b"password"):
    tree.create_all([("/secret", value, acl), ("/vault", None, acl), ("/vault/key", value, acl)])


def plant(tree, login=APP):
    plant_settings(tree, public(login))
    plant_secrets(tree, private(login))


def protect(tree, login=APP):
    """Sets the ACLs that plant() gives. This also replaces a login."""
    for key in "", *SETTINGS:
        tree.set_acl(key, public(login))
    for key in SECRETS:
        tree.set_acl(key, private(login))


def delete_secrets(tree):
    for key in "/secret", "/vault":
        tree.delete(key)


def wipe(tree):
    """The tree is then as on a new server."""
    if tree.prefix:
        tree.delete("")
        return
    for child in set(tree.client.get_children("/")) - {"zookeeper"}:
        tree.delete(f"/{child}")
    tree.set_acl("", OPEN)


@contextlib.contextmanager
def agent_stopped(case):
    case.agent.stop()
    yield
    case.agent.start()


# ---- roots ----

ROOTS_IN_USE = threading.Lock()
whole_server = functools.cache(Server)


@contextlib.contextmanager
def at_roots(case):
    """Gives the row two whole servers, as soon as the previous row has finished with them."""
    with ROOTS_IN_USE:
        case.old, case.new = Tree(whole_server("whole_old"), ""), Tree(whole_server("whole_new"), "")
        wipe(case.old)
        wipe(case.new)
        try:
            yield
        finally:
            for agent in case.agents:
                agent.stop()


# ---- who may do what ----

@functools.cache
def visitor(hosts, login):
    """The login is None, USER or USER:PASSWORD."""
    auth_data = login and [("digest", login if ":" in login else f"{login}:{PASSWORD}")]
    client = KazooClient(hosts, timeout=120, auth_data=auth_data)
    client.start(120)
    return client


def may(client, action, path):
    """Sends the request. A write is in a transaction whose last step fails, so the tree stays as it is."""
    if action == "read":
        try:
            return bool(client.get(path))
        except (NoAuthError, NoNodeError):
            return False
    transaction = client.transaction()
    getattr(transaction, action)(path, *([b""] if action == "set_data" else []))
    transaction.check("/no such znode", 0)
    return not isinstance(transaction.commit()[0], (NoAuthError, NoNodeError))


# The ACL of a parent decides who creates and deletes its children.
ATTEMPTS = [("read", ""), ("create", "/intruder"), ("delete", SETTINGS[0]), ("read", SETTINGS[0]), ("set_data", SETTINGS[0]),
            ("read", "/secret"), ("set_data", "/secret"),
            ("read", "/vault"), ("create", "/vault/intruder"), ("delete", "/vault/key"), ("read", "/vault/key")]
VISITORS = {"a stranger": None, "the revoked login": FORMER_APP, "the application": APP}


def allowed(tree, login):
    """The attempts that the server allows."""
    client = tree.fresh(visitor(tree.server.address, login))
    return {(action, key) for action, key in ATTEMPTS if may(client, action, tree.prefix + key or "/")}


def access(tree):
    return {(who, *attempt) for who, login in VISITORS.items() for attempt in allowed(tree, login)}


def describe_access(rights):
    return ", ".join(f"{who} can {action} {key or 'the prefix'}" for who, action, key in sorted(rights)[:4])


def expect_no_leak(case, tree, rights):
    """Nobody but the application has more than these rights."""
    gained = {right for right in access(tree) - rights if right[0] != "the application"}
    case.expect(not gained, f"at {tree.prefix or '/'}, {describe_access(gained)}")


def expect_access(case, tree, rights):
    expect_no_leak(case, tree, rights)
    lost = rights - access(tree)
    case.expect(not lost, f"at {tree.prefix or '/'}, it is no longer true that {describe_access(lost)}")
