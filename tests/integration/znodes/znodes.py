"""Reads and writes znodes as the superuser, without kvmirror's code."""
import os
import posixpath

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.protocol.serialization import Create, Create2, Delete, SetData
from kazoo.security import ACL, Id, make_digest_acl_credential

PASSWORD = "secret"  # of every user
RIGHTS = {"c": 4, "d": 8, "r": 1, "w": 2, "a": 16}


def grant(scheme, name, rights="cdrwa"):
    """An ACL with one entry. ACLs are lists, so + joins them."""
    return [ACL(sum(map(RIGHTS.get, rights)), Id(scheme, name))]


def user(name, rights="cdrwa"):
    return grant("digest", make_digest_acl_credential(name, PASSWORD), rights)


OPEN = grant("world", "anyone")
LOGIN = user("kvmirror")


def own_acl(key):
    """It differs for each key, so that the ACL of one znode cannot pass for another's."""
    return LOGIN + user(f"owner{key}")


def describe(acl):
    def entry(perms, who):
        rights = "".join(letter for letter, bit in RIGHTS.items() if perms & bit)
        return f"{who.scheme}:{who.id[:who.id.find(':') + 3] if who.scheme == 'digest' else who.id}:{rights}"
    return ",".join(entry(*each) for each in acl) if acl else "missing"


class CreateContainer(Create2):
    type = 19
    FLAGS = 4


class Server:
    def __init__(self, name):
        self.address = os.environ[f"ADDRESS_{name}"]
        self.client = KazooClient(self.address, timeout=120, auth_data=[("digest", os.environ["SUPERUSER"])])
        self.client.start(120)


class Tree:
    """One end of a route. A key is a path below the prefix, and the key "" is the prefix itself."""

    def __init__(self, server, prefix):
        self.server, self.client, self.prefix = server, server.client, prefix
        self.address = server.address  # for kvmirror; it may become a relay's
        self.options = {"digest": "env:LOGIN"}

    def uri(self):
        options = "&".join(f"{name}={value}" for name, value in self.options.items())
        return f"zk://{self.address}{self.prefix}?{options}".rstrip("?")

    def create(self, key, value=None, acl=None, **flags):
        self.make_room(key)
        self.client.create(self.prefix + key, value, acl or own_acl(key), **flags)

    def create_all(self, znodes):
        """Takes (key, value, ACL). In one transaction, so that a route never sees a parent as a leaf."""
        self.commit(Create(self.prefix + key, value, acl, flags=0) for key, value, acl in znodes)

    def create_container(self, key):
        result = self.client.handler.async_result()  # kazoo has no call for this
        self.client._call(CreateContainer(self.prefix + key, b"", own_acl(key), CreateContainer.FLAGS), result)
        result.get()

    def create_open_parent(self, key):
        """As kvmirror 0.9 does."""
        self.make_room(key)
        self.commit([Create(self.prefix + key, None, OPEN, flags=0), SetData(self.prefix + key, None, version=0)])

    def make_room(self, key):
        if key == "":
            self.client.ensure_path(posixpath.dirname(self.prefix))

    def set(self, key, value):
        self.client.set(self.prefix + key, value)

    def set_acl(self, key, acl):
        self.client.set_acls(self.prefix + key, acl)

    def delete(self, key):
        """With everything below it, in one transaction."""
        self.commit(Delete(self.prefix + each, version=-1) for each in reversed(self.keys(key)))

    def commit(self, operations):
        transaction = self.client.transaction()
        transaction.operations.extend(operations)  # its own methods refuse null data
        results = transaction.commit()
        if any(isinstance(result, Exception) for result in results):
            raise RuntimeError(f"a transaction has failed: {results}")

    def fresh(self, client=None):
        """In an ensemble, a client's server may lack what another client has just written."""
        client = client or self.client
        if len(client.hosts) > 1:
            client.sync("/")
        return client

    def keys(self, top=""):
        children = sorted(self.fresh().get_children(self.prefix + top))
        return [top, *(key for child in children for key in self.keys(f"{top}/{child}"))]

    def stat(self, key):
        return self.fresh().exists(self.prefix + key)

    def has(self, key):
        return self.stat(key) is not None

    def value(self, key):
        return self.fresh().get(self.prefix + key)[0]

    def acl(self, key):
        """Empty if the znode is missing."""
        try:
            return self.fresh().get_acls(self.prefix + key)[0]
        except NoNodeError:
            return []
