"""The sources of test_losses.sh. Unlike in stores.py, changes are written in transactions, as by a recursive delete."""
import json

import stores
from stores import encode


class Etcd(stores.Etcd):
    def write(self, tree, changes):
        operations = []
        for key, value in changes.items():
            name = {"key": encode(f"/{tree}/{key}")}
            operations.append({"request_delete_range": name} if value is None else {"request_put": name | {"value": encode(value)}})
        return self.call("POST", "/v3/kv/txn", json.dumps({"success": operations}))

    def compact(self):
        revision = self.write("elsewhere", {"key": "1"})["header"]["revision"]
        self.call("POST", "/v3/kv/compaction", json.dumps({"revision": revision}))


class Consul(stores.Consul):
    MAX_OPERATIONS = 64

    def write(self, tree, changes):
        operations = []
        for key, value in changes.items():
            operation = {"Verb": "delete"} if value is None else {"Verb": "set", "Value": encode(value)}
            operations.append({"KV": operation | {"Key": f"{tree}/{key}"}})
        for first in range(0, len(operations), self.MAX_OPERATIONS):
            self.call("PUT", "/v1/txn", json.dumps(operations[first:first + self.MAX_OPERATIONS]))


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
    "zk": stores.STORES["zookeeper"],  # its clients delete a tree znode by znode
    "consul": Consul("consul", "consul"),
    "sqlite": Sqlite("sqlite", ".db"),
}
