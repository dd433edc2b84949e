"""An administrator's view of a tree in each kind of store: its keys and the rights to them, without kvmirror.

Each tree has these methods:

    uri()             how kvmirror reaches it
    read()            its keys and values; a key has no leading slash
    write(changes)    None deletes a key
    births()          for each key, a number that changes if it is deleted and created again; files have none
    grant(access)     sets the rights of kvmirror's user, and its secret
"""
import base64
import contextlib
import functools
import hashlib
import http.client
import json
import os
import pathlib
import sqlite3
import subprocess
import threading
import uuid

from table import ALL, NOTHING, PART

IS_ROOT = os.geteuid() == 0
NOBODY = 65534
META = "/.meta"  # the meta prefixes are below it


def as_agent(program, *words):
    """The command that runs kvmirror as the agents' user."""
    user = [f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"] if IS_ROOT else []
    return ["setpriv", *user, "--pdeathsig", "KILL", os.environ[program], *words]


def give_to_agent(path):
    if IS_ROOT:
        os.chown(path, NOBODY, NOBODY)


def agent_folder(name):
    path = pathlib.Path(name).absolute()
    path.mkdir(parents=True, exist_ok=True)
    give_to_agent(path)
    return path


def replace_file(path, text):
    new = pathlib.Path("new-file")
    new.write_text(text)
    new.chmod(0o600)
    give_to_agent(new)
    new.rename(path)


def encode(text):
    return base64.b64encode(text.encode()).decode()


def decode(text):
    return base64.b64decode(text or "").decode()


def request(server, method, path, body, headers):
    with contextlib.closing(http.client.HTTPConnection(os.environ[f"ADDRESS_{server}"], timeout=60)) as connection:
        connection.request(method, path, body and json.dumps(body), headers)
        answer = connection.getresponse()
        text = answer.read()
        assert answer.status == 200 or (method, answer.status) == ("GET", 404), (path, body, text)
        return json.loads(text or "[]")


class Tree:
    def __init__(self, name, is_source, is_target):
        self.name, self.is_source, self.is_target = name, is_source, is_target
        self.access = None

    def births(self):
        return {}


class ServerTree(Tree):
    """It has a user of its own, who may write only to a target."""

    @property
    def secret_file(self):
        return agent_folder("secrets") / self.name

    def secret(self, which):
        return which

    def grant(self, access):
        if not self.access or access.in_file != self.access.in_file:
            replace_file(self.secret_file, self.secret(access.in_file))
        if not self.access or access._replace(in_file=None) != self.access._replace(in_file=None):
            self.grant_at_server(self.access, access)
        self.access = access


@functools.cache
def etcd_token():
    return request("etcd", "POST", "/v3/auth/authenticate", {"name": "root", "password": "rootpw"}, {})["token"]


def etcd(path, **body):
    return request("etcd", "POST", f"/v3/{path}", body, {"Authorization": etcd_token()})


def etcd_range(first, end):
    return {"key": encode(first), "range_end": encode(end)}


class Etcd(ServerTree):
    def uri(self):
        return f"etcd://{os.environ['ADDRESS_etcd']}/{self.name}?user={self.name}&password=file:{self.secret_file}"

    def entries(self):
        answer = etcd("kv/range", **etcd_range(f"/{self.name}/", f"/{self.name}0"))
        return {decode(entry["key"]).removeprefix(f"/{self.name}/"): entry for entry in answer.get("kvs", [])}

    def read(self):
        return {key: decode(entry.get("value")) for key, entry in self.entries().items()}

    def births(self):
        return {key: entry["create_revision"] for key, entry in self.entries().items()}

    def write(self, changes):
        for key, value in changes.items():
            if value is None:
                etcd("kv/deleterange", key=encode(f"/{self.name}/{key}"))
            else:
                etcd("kv/put", key=encode(f"/{self.name}/{key}"), value=encode(value))

    def ranges(self, rights):
        bounds = {ALL: [("/", "0")], PART: [("/", "/sec/"), ("/sec0", "0")], NOTHING: []}[rights]
        return [etcd_range(f"/{self.name}{first}", f"/{self.name}{end}") for first, end in bounds]

    def permit(self, keys):
        etcd("auth/role/grant", name=self.name, perm=keys | {"permType": "READWRITE" if self.is_target else "READ"})

    def grant_at_server(self, old, new):
        if not old:
            etcd("auth/role/add", name=self.name)
            etcd("auth/user/add", name=self.name, password=new.accepted)
            etcd("auth/user/grant", user=self.name, role=self.name)
            self.permit(etcd_range(f"{META}/", f"{META}0"))
            old = new._replace(rights=NOTHING)
        if new.accepted != old.accepted:
            etcd("auth/user/changepw", name=self.name, password=new.accepted)
        if new.rights != old.rights:
            for keys in self.ranges(new.rights):
                self.permit(keys)
            for keys in self.ranges(old.rights):
                etcd("auth/role/revoke", role=self.name, **keys)


class Partner(Etcd):
    """A tree that kvmirror can always access."""

    @staticmethod
    @functools.cache
    def password_file():
        path = agent_folder("secrets") / "root"
        replace_file(path, "rootpw")
        return path

    def uri(self):
        return f"etcd://{os.environ['ADDRESS_etcd']}/{self.name}?user=root&password=file:{self.password_file()}"


def consul(method, path, body=None):
    return request("consul", method, f"/v1/{path}", body, {"X-Consul-Token": os.environ["CONSUL_ROOT"]})


class Consul(ServerTree):
    policy = token = None  # their IDs

    def uri(self):
        return f"consul://{os.environ['ADDRESS_consul']}/{self.name}?token=file:{self.secret_file}"

    def entries(self):
        return {entry["Key"].removeprefix(f"{self.name}/"): entry for entry in consul("GET", f"kv/{self.name}/?recurse")}

    def read(self):
        return {key: decode(entry["Value"]) for key, entry in self.entries().items()}

    def births(self):
        return {key: entry["CreateIndex"] for key, entry in self.entries().items()}

    def write(self, changes):
        for key, value in changes.items():
            operation = {"Verb": "delete"} if value is None else {"Verb": "set", "Value": encode(value)}
            consul("PUT", "txn", [{"KV": operation | {"Key": f"{self.name}/{key}"}}])

    def secret(self, which):
        return str(uuid.uuid5(uuid.NAMESPACE_URL, f"{self.name}/{which}"))

    def rules(self, rights):
        level = "write" if self.is_target else "read"
        rules = [("session_prefix", "", level), ("key_prefix", f"{META[1:]}/", level)]
        if rights != NOTHING:
            rules.append(("key_prefix", f"{self.name}/", level))
        if rights == PART:
            rules.append(("key_prefix", f"{self.name}/sec/", "deny"))
        return "\n".join(f'{kind} "{prefix}" {{ policy = "{policy}" }}' for kind, prefix, policy in rules)

    def grant_at_server(self, old, new):
        if not old or new.rights != old.rights:
            path = f"acl/policy/{self.policy}" if old else "acl/policy"
            self.policy = consul("PUT", path, {"Name": self.name, "Rules": self.rules(new.rights)})["ID"]
        if not old or new.accepted != old.accepted:
            token = consul("PUT", "acl/token", {"SecretID": self.secret(new.accepted), "Policies": [{"ID": self.policy}]})
            if old:
                consul("DELETE", f"acl/token/{self.token}")
            self.token = token["AccessorID"]


ZKHAND_LOCK = threading.Lock()


@functools.cache
def zkhand():
    command = [os.environ["ZKHAND"], os.environ["ADDRESS_zk"], "admin:pw"]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def zk(*commands):
    """Returns the lines that the commands print."""
    with ZKHAND_LOCK:
        print(*commands, "say done", sep="\n", file=zkhand().stdin, flush=True)
        lines = []
        while (line := zkhand().stdout.readline()) != "done\n":
            assert line, f"zkhand has ended in {commands}"
            lines.append(line.rstrip("\n"))
        return lines


class ZooKeeper(ServerTree):
    def __init__(self, *arguments, reader):
        super().__init__(*arguments)
        self.reader = reader
        zk(f"null /{self.name}")

    def uri(self):
        options = f"reader={self.reader}&digest=file:{self.secret_file}" + ("&inherit_acls=yes" if self.is_target else "")
        return f"zk://{os.environ['ADDRESS_zk']}/{self.name}?{options}"

    def read(self):
        return dict(line[1:].split(" ", 1) for line in zk(f"dump /{self.name}"))

    def births(self):
        return {key: line.split()[0] for key in self.read() for line in zk(f"stat /{self.name}/{key}")}

    def write(self, changes):
        zk(*(f"del /{self.name}/{key}" if value is None else f"inherit /{self.name}/{key} {value}" for key, value in changes.items()))

    def secret(self, which):
        return f"{self.name}:{which}"

    def grant_at_server(self, old, new):
        digest = base64.b64encode(hashlib.sha1(self.secret(new.accepted).encode()).digest()).decode()
        entry = f"{'cdrwa' if self.is_target else 'r'} {self.name}:{digest}"
        if old and PART in (old.rights, new.rights):
            zk(f"allow /{self.name}/sec {entry if new.rights == ALL else ''}")
        else:
            zk(f"allow /{self.name} {'' if new.rights == NOTHING else entry}")
            if new.rights == PART:
                zk(f"null /{self.name}/sec", f"allow /{self.name}/sec")
        # An open heartbeat moves the route's position past the changes that the server withholds.
        if self.is_source:
            zk(f"openup /{self.name}/g-beat")


class LocalTree(Tree):
    """The agent's user owns the folder, and loses its rights by the folder's mode."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.folder = agent_folder(f"trees/{self.name}")

    def grant(self, access):
        self.folder.chmod(0 if access.rights == NOTHING else 0o700)


class Folder(LocalTree):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.subtree = agent_folder(self.folder / "sec")

    def uri(self):
        return f"dir:{self.folder}"

    def read(self):
        keys = {}
        for folder, _, names in os.walk(self.folder):
            for file in (pathlib.Path(folder, name) for name in names if not name.startswith(".kvmirror-tmp-")):
                with contextlib.suppress(FileNotFoundError):
                    keys[str(file.relative_to(self.folder))] = file.read_text()
        return keys

    def write(self, changes):
        for key, value in changes.items():
            file = self.folder / key
            if value is None:
                file.unlink()
            else:
                file.parent.mkdir(exist_ok=True)
                replace_file(file, value)

    def grant(self, access):
        self.subtree.chmod(0 if access.rights == PART else 0o700)
        super().grant(access)


class Sqlite(LocalTree):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.file = self.folder / "keys.db"
        # Only kvmirror can create the tables.
        subprocess.check_output(as_agent("KVMIRROR_RELEASE", "store", "put", self.uri(), "/created", "1"))
        self.write({"created": None})

    def uri(self):
        return f"sqlite:{self.file}"

    def connect(self):
        return contextlib.closing(sqlite3.connect(self.file, timeout=60, isolation_level=None))

    def read(self):
        with self.connect() as db:
            return dict(db.execute("SELECT substr(CAST(key AS TEXT), 2), CAST(value AS TEXT) FROM kv"))

    def write(self, changes):
        with self.connect() as db:
            for key, value in changes.items():
                if value is None:
                    db.execute("DELETE FROM kv WHERE key = ?", [f"/{key}"])
                else:
                    db.execute("REPLACE INTO kv(key, value) VALUES (?, ?)", [f"/{key}", value])


TREES = {
    "etcd": Etcd,
    "zk": functools.partial(ZooKeeper, reader="fast"),
    "zk_general": functools.partial(ZooKeeper, reader="general"),
    "consul": Consul,
    "sqlite": Sqlite,
    "dir": Folder,
}
