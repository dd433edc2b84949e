"""The tree that the rows of test_acl_warnings.sh protect, and the clients that try to get at it.

Everybody may read the prefix and the settings. Only the application and kvmirror may change them, read /secret, or look into /vault.
"""
import contextlib
import functools
import os
import re
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError

from case import PATIENCE_S, Failure, await_that
from znodes import LOGIN, OPEN, PASSWORD, Server, Tree, grant, user

SETTINGS = [f"/setting{number}" for number in range(3)]
SECRETS = "/secret", "/vault"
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


def delete_secrets(tree):
    for key in SECRETS:
        tree.delete(key)


def wipe(tree):
    """The tree is then as on a new server."""
    if tree.prefix:
        tree.delete("")
        return
    for child in set(tree.client.get_children("/")) - {"zookeeper"}:
        tree.delete(f"/{child}")
    tree.set_acl("", OPEN)


def await_hold(case):
    await_that("the route is held", lambda: (status := case.status())["phase"] == "HELD" or status["held_keys"])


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
    client = KazooClient(hosts, timeout=120, auth_data=[("digest", f"{login}:{PASSWORD}")] if login else None)
    client.start(120)
    return client


def may(client, action, path):
    """Sends the request. A write is in a transaction whose last step fails, so the tree stays as it is."""
    if action == "read":
        try:
            return bool(client.get(path))
        except NoAuthError:
            return False
    transaction = client.transaction()
    getattr(transaction, action)(path, *([b""] if action == "set_data" else []))
    transaction.check("/no such znode", 0)
    return not isinstance(transaction.commit()[0], NoAuthError)


# What the ACL of each znode decides.
ATTEMPTS = {
    "prefix": [("read", ""), ("create", "/intruder"), ("delete", SETTINGS[0])],
    "secret": [("read", "/secret"), ("set_data", "/secret")],
    "directory": [("read", "/vault"), ("create", "/vault/intruder"), ("delete", "/vault/key"), ("read", "/vault/key")],
}
VISITORS = {"a stranger": None, "the revoked login": FORMER_APP, "the application": APP}


def access(tree, columns=ATTEMPTS):
    """Maps (who, action, key) to whether the server allows it."""
    hosts = ",".join(f"{host}:{port}" for host, port in tree.client.hosts)  # not a relay's address
    return {(who, action, key): may(visitor(hosts, login), action, tree.prefix + key or "/")
            for who, login in VISITORS.items() for column in columns for action, key in ATTEMPTS[column]}


def harm(before, after):
    """Describes each right that the application has lost, or that somebody else has gained."""
    return [f"{who} {'can now' if is_allowed else 'can no longer'} {action} {key or 'the prefix'}"
            for (who, action, key), is_allowed in after.items()
            if is_allowed != before[who, action, key] and is_allowed != (who == "the application")]


# ---- what kvmirror says ----

def on_terminal(case, *words, codes=(0,)):
    """Like case.command(). On a terminal, kvmirror shows other and shorter screens."""
    ours, theirs = os.openpty()
    process = case.spawn("KVMIRROR_RELEASE", [*words, "-c", case.agent.conf], theirs)
    os.close(theirs)
    shown = b""
    with contextlib.suppress(OSError):  # how a terminal reports its end
        while more := os.read(ours, 65536):
            shown += more
    os.close(ours)
    screen = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]|\r", "", shown.decode())
    if process.wait(PATIENCE_S) not in codes:
        raise Failure(f"`{' '.join(words)}` ended with {process.returncode}: {screen}")
    return screen


def acl_lines(text):
    return [line for line in text.splitlines() if re.search(r"\bACLs?\b", line)]


def names_prefix(text, tree):
    """Does a line about ACLs have the tree's prefix as a word?"""
    return any(re.search(rf"(?<![\w/]){re.escape(tree.prefix or '/')}(?![\w/-])", line) for line in acl_lines(text))
