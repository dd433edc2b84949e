"""The sites of test_layouts.sh, as applications see them. Each has the keys below `root`, which is empty for a whole server.

Keys begin with a slash, and the value None deletes one.
"""
import contextlib
import functools
import itertools
import json
import os
import re
import sqlite3
import subprocess
import threading

import stores
from stores import decode, encode


class Server(stores.Server):
    def __init__(self, kind, site, root):
        super().__init__(kind, kind + site)
        self.root = root
        self.address = self.addresses["plain"]  # for the agents
        self.link = None

    def uri_of(self, prefix):
        return f"{self.scheme}://{self.address}{self.root}{prefix}"

    def add_link(self):
        """Puts a proxy between the agents and the server, so that it can die for one row alone."""
        self.link = subprocess.Popen([os.environ["NETLINE"], self.address.split(":")[1]], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.address = f"127.0.0.1:{int(self.link.stdout.readline())}"
        return self.link

    def set_silent(self, is_silent):
        print("stall" if is_silent else "resume", file=self.link.stdin, flush=True)
        assert self.link.stdout.readline() == "done\n"


class Etcd(Server):
    def call_for_all(self, verb):
        return self.call("POST", f"/v3/kv/{verb}", json.dumps({"key": encode(f"{self.root}/"), "range_end": encode(f"{self.root}0")}))

    def read(self):
        return {decode(pair["key"]).removeprefix(self.root): decode(pair.get("value"))
                for pair in self.call_for_all("range").get("kvs", []) if not decode(pair["key"]).startswith("/.kvmirror/")}

    def write(self, key, value):
        name = {"key": encode(self.root + key)}
        if value is None:
            self.call("POST", "/v3/kv/deleterange", json.dumps(name))
        else:
            self.call("POST", "/v3/kv/put", json.dumps(name | {"value": encode(value)}))

    def wipe(self):
        self.call_for_all("deleterange")


class Consul(Server):
    def read(self):
        return {f"/{pair['Key']}".removeprefix(self.root): decode(pair["Value"])
                for pair in self.call("GET", f"/v1/kv{self.root}/?recurse") if not pair["Key"].startswith(".kvmirror/")}

    def write(self, key, value):
        self.call("DELETE" if value is None else "PUT", f"/v1/kv{self.root}{key}", value)

    def wipe(self):
        self.call("DELETE", f"/v1/kv{self.root}/?recurse")


@functools.cache
def zk_session(address):
    """All rows share it."""
    return subprocess.Popen([os.environ["ZKHAND"], address], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, errors="replace")


class ZooKeeper(Server):
    lock = threading.Lock()

    def ask(self, *commands):
        with self.lock:
            session = zk_session(self.addresses["plain"])
            print(*commands, "say done", sep="\n", file=session.stdin, flush=True)
            return "".join(itertools.takewhile(lambda line: line != "done\n", session.stdout))

    def top_znodes(self):
        return {line.split()[0].split("/")[1] for line in self.ask("acls /").splitlines()} - {"", "zookeeper"}

    def read(self):
        """Leaves out /.kvmirror, and parents with empty data."""
        pairs = re.findall(r"^(/[\w/]+) (\S+)$", self.ask(f"dump {self.root or '/'}"), re.MULTILINE)
        return dict(pairs)

    def write(self, key, value):
        self.ask(f"del {self.root}{key}" if value is None else f"put {self.root}{key} {value}")

    def wipe(self):
        self.ask(*(f"delall /{name}" for name in self.top_znodes()))


class Folder:
    def __init__(self, path):
        self.path = path

    def uri_of(self, prefix):
        return f"dir:{self.path}{prefix}"

    def read(self):
        return {f"/{file.relative_to(self.path)}": file.read_text() for file in self.path.rglob("*") if file.is_file()}

    def write(self, key, value):
        file = self.path / key.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        if value is None:
            file.unlink()
        else:
            file.write_text(value)


class Backup:
    def __init__(self, path):
        self.path = path

    def uri_of(self, prefix):
        return f"sqlite:{self.path}?prefix={prefix}"

    def read(self):
        with contextlib.closing(sqlite3.connect(self.path, timeout=60)) as db:
            return dict(db.execute("SELECT CAST(key AS TEXT), CAST(value AS TEXT) FROM kv"))


SERVERS = {"etcd": Etcd, "zk": ZooKeeper, "consul": Consul}


def open_site(site, row, folder):
    if site == "folder":
        return Folder(folder / "folder")
    if site == "backup":
        return Backup(folder / "backup.db")
    kind = row.servers[site]
    return SERVERS[kind](kind, site, "" if row.needs_whole_servers else f"/{row.name}")


def wipe_servers():
    for kind, server in SERVERS.items():
        for site in "ABC":
            server(kind, site, "").wipe()
