"""An application's view of each kind of store: flat trees of text, read and written without kvmirror.

A tree is one path segment. `write` takes a dictionary of changes, in which None deletes a key.
"""
import base64
import contextlib
import functools
import http.client
import json
import os
import pathlib
import sqlite3
import subprocess


def encode(text):
    return base64.b64encode(text.encode()).decode()


def decode(text):
    return base64.b64decode(text or "").decode()


def changed(keys, changes):
    return {key: value for key, value in (keys | changes).items() if value is not None}


class Server:
    def __init__(self, scheme, name):
        self.scheme, self.name = scheme, name

    @functools.cached_property
    def addresses(self):
        addresses = [f"127.0.0.1:{port}" for port in os.environ[f"PORTS_{self.name}"].split()]
        return dict(zip(("plain", "tls", "front"), addresses))

    def uri(self, template, tree):
        if "://" not in template:
            template = "{scheme}://{plain}/{tree}" + template
        return template.format(scheme=self.scheme, tree=tree, **self.addresses,
                               localhost=self.addresses["plain"].replace("127.0.0.1", "localhost"))

    def call(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection(self.addresses["plain"], timeout=60)) as connection:
            connection.request(method, path, body)
            answer = connection.getresponse()
            assert answer.status in (200, 404), (path, answer.read())
            return json.loads(answer.read() or "[]")


class Etcd(Server):
    def read(self, tree):
        answer = self.call("POST", "/v3/kv/range", json.dumps({"key": encode(f"/{tree}/"), "range_end": encode(f"/{tree}0")}))
        return {decode(pair["key"]).removeprefix(f"/{tree}/"): decode(pair.get("value")) for pair in answer.get("kvs", [])}

    def write(self, tree, changes):
        for key, value in changes.items():
            name = encode(f"/{tree}/{key}")
            if value is None:
                self.call("POST", "/v3/kv/deleterange", json.dumps({"key": name}))
            else:
                self.call("POST", "/v3/kv/put", json.dumps({"key": name, "value": encode(value)}))


class Consul(Server):
    def read(self, tree):
        return {pair["Key"].removeprefix(f"{tree}/"): decode(pair["Value"]) for pair in self.call("GET", f"/v1/kv/{tree}/?recurse")}

    def write(self, tree, changes):
        for key, value in changes.items():
            self.call("DELETE" if value is None else "PUT", f"/v1/kv/{tree}/{key}", value)


class ZooKeeper(Server):
    def ask(self, commands):
        return subprocess.check_output([os.environ["ZKHAND"], self.addresses["plain"]], input="\n".join(commands) + "\n", text=True)

    def read(self, tree):
        return dict(line.lstrip("/").split(" ", 1) for line in self.ask([f"dump /{tree}"]).splitlines())

    def write(self, tree, changes):
        self.ask(f"del /{tree}/{key}" if value is None else f"put /{tree}/{key} {value}" for key, value in changes.items())


class Local:
    """The tree is /p of a file or folder of its own."""

    def __init__(self, scheme, suffix):
        self.scheme, self.suffix = scheme, suffix

    def path(self, tree):
        return pathlib.Path(tree + self.suffix)

    def uri(self, template, tree):
        if "{path}" not in template:
            template = "{scheme}:{path}?prefix=/p" + template.replace("?", "&")
        return template.format(scheme=self.scheme, path=self.path(tree), here=os.getcwd())


class Sqlite(Local):
    def connect(self, tree):
        return contextlib.closing(sqlite3.connect(self.path(tree), timeout=60, isolation_level=None))

    def read(self, tree):
        with self.connect(tree) as db:
            return dict(db.execute("SELECT substr(CAST(key AS TEXT), 4), CAST(value AS TEXT) FROM kv WHERE CAST(key AS TEXT) LIKE '/p/%'"))

    def write(self, tree, changes):
        if not self.path(tree).exists():  # only kvmirror can create the tables
            subprocess.check_output([os.environ["KVMIRROR_RELEASE"], "store", "put", f"sqlite:{self.path(tree)}", "/created", "1"])
        with self.connect(tree) as db:
            for key, value in changes.items():
                if value is None:
                    db.execute("DELETE FROM kv WHERE key = ?", [f"/p/{key}"])
                else:
                    db.execute("INSERT OR REPLACE INTO kv(key, value) VALUES (?, ?)", [f"/p/{key}", value])


class Folder(Local):
    def read(self, tree):
        keys = {}
        for file in self.path(tree).glob("p/[!.]*"):
            with contextlib.suppress(FileNotFoundError):
                keys[file.name] = file.read_text()
        return keys

    def write(self, tree, changes):
        folder = self.path(tree) / "p"
        folder.mkdir(parents=True, exist_ok=True)
        for key, value in changes.items():
            if value is None:
                (folder / key).unlink()
            else:
                (folder / key).write_text(value)


class Document(Local):
    def read(self, tree):
        return json.loads(self.path(tree).read_text())["p"] if self.path(tree).exists() else {}

    def write(self, tree, changes):
        self.path(tree).write_text(json.dumps({"p": changed(self.read(tree), changes)}))


# By the names of `kvmirror backends`. The partner is at the end of a route that is not edited.
STORES = {
    "etcd": Etcd("etcd", "etcd"),
    "zookeeper": ZooKeeper("zk", "zk"),
    "consul": Consul("consul", "consul"),
    "sqlite": Sqlite("sqlite", ".db"),
    "dir": Folder("dir", ""),
    "file": Document("file", ".json"),
    "partner": Etcd("etcd", "partner"),
}
