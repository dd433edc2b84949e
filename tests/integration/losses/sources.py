"""The sources of test_losses.sh. Unlike in stores.py, changes are written in transactions, as by a recursive delete.

`register` writes a key with a lease or session that outlasts the test.
"""
import functools
import json
import os
import subprocess

import stores
from stores import encode


class Etcd(stores.Etcd):
    def write(self, tree, changes):
        operations = []
        for key, value in changes.items():
            name = {"key": encode(f"/{tree}/{key}")}
            operations.append({"request_delete_range": name} if value is None else {"request_put": name | {"value": encode(value)}})
        return self.call("POST", "/v3/kv/txn", json.dumps({"success": operations}))

    def register(self, tree, key):
        lease = self.call("POST", "/v3/lease/grant", json.dumps({"TTL": 9000}))["ID"]
        self.call("POST", "/v3/kv/put", json.dumps({"key": encode(f"/{tree}/{key}"), "value": encode("up"), "lease": lease}))

    def compact(self):
        revision = self.write("elsewhere", {"key": "1"})["header"]["revision"]
        self.call("POST", "/v3/kv/compaction", json.dumps({"revision": revision}))


class ZooKeeper(stores.ZooKeeper):
    """Its clients delete a tree znode by znode."""

    def __init__(self, reader):
        super().__init__("zk", "zk")
        self.reader = reader

    def uri(self, template, tree):
        return super().uri(f"{template}?reader={self.reader}&session_timeout_ms=120s", tree)

    @functools.cached_property
    def session(self):
        return subprocess.Popen([os.environ["ZKHAND"], self.addresses["plain"]], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def register(self, tree, key, make_parent="null"):
        path = f"/{tree}/{key}"
        print(f"{make_parent} {os.path.dirname(path)}", f"ephemeral {path} up", "say done", sep="\n", file=self.session.stdin, flush=True)
        assert self.session.stdout.readline() == "done\n"


class Consul(stores.Consul):
    MAX_OPERATIONS = 64

    def write(self, tree, changes):
        # In two transactions, a total loss would be none: the remaining keys witness that the first ones were deleted.
        if len(changes) > self.MAX_OPERATIONS and set(changes.values()) == {None} and changes.keys() == self.read(tree).keys():
            self.call("DELETE", f"/v1/kv/{tree}/?recurse")
            return
        operations = []
        for key, value in changes.items():
            operation = {"Verb": "delete"} if value is None else {"Verb": "set", "Value": encode(value)}
            operations.append({"KV": operation | {"Key": f"{tree}/{key}"}})
        for first in range(0, len(operations), self.MAX_OPERATIONS):
            self.call("PUT", "/v1/txn", json.dumps(operations[first:first + self.MAX_OPERATIONS]))

    def register(self, tree, key):
        session = self.call("PUT", "/v1/session/create", json.dumps({"Checks": []}))["ID"]
        assert self.call("PUT", f"/v1/kv/{tree}/{key}?acquire={session}", "up")


class Sqlite(stores.Sqlite):
    def write(self, tree, changes):
        super().write(tree, {})  # creates the file
        with self.connect(tree) as db:
            db.execute("BEGIN IMMEDIATE")
            for key, value in changes.items():
                if value is None:
                    db.execute("DELETE FROM kv WHERE key = ?", [f"/p/{key}"])
                else:
                    db.execute("REPLACE INTO kv(key, value) VALUES (?, ?)", [f"/p/{key}", value])
            db.execute("COMMIT")


SOURCES = {
    "etcd": Etcd("etcd", "etcd"),
    "compacted": Etcd("etcd", "compacted"),
    "zk": ZooKeeper("fast"),
    "zk_general": ZooKeeper("general"),
    "consul": Consul("consul", "consul"),
    "sqlite": Sqlite("sqlite", ".db"),
}
