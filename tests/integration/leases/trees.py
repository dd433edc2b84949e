"""An application's view of a tree in each kind of store, with its leases or sessions. It does not use kvmirror.

`hold` returns a lease that lasts until `end`. `dump` maps each key to its value and its lease, which is 0 for none.
"""
import base64
import contextlib
import functools
import http.client
import json
import os
import re
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.handlers.threading import KazooTimeoutError

SHORT_S = 30


def encode(text):
    return base64.b64encode(text.encode()).decode()


def decode(text):
    return base64.b64decode(text or "").decode()


class Tree:
    def __init__(self, server, prefix):
        self.server, self.prefix = server, prefix
        self.address = os.environ[f"ADDRESS_{server}"]

    def uri(self):
        return f"{self.scheme}://{self.address}{self.prefix}"

    def call(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            connection.request(method, path, body)
            answer = connection.getresponse()
            assert answer.status in (200, 404), (path, answer.read())
            return json.loads(answer.read() or "[]")

    def leased(self):
        return sorted(key for key, (_, lease) in self.dump().items() if lease)

    def content(self):
        return {key: (value, bool(lease)) for key, (value, lease) in self.dump().items()}


class Etcd(Tree):
    scheme = "etcd"

    def ask(self, path, **fields):
        return self.call("POST", f"/v3/{path}", json.dumps(fields))

    def hold(self, ttl_s=SHORT_S):
        lease = int(self.ask("lease/grant", TTL=ttl_s)["ID"])
        threading.Thread(target=self.keep_alive, args=(lease,), daemon=True).start()
        return lease

    def keep_alive(self, lease):
        while "TTL" in self.ask("lease/keepalive", ID=lease)["result"]:
            time.sleep(SHORT_S / 6)

    def end(self, lease):
        self.ask("lease/revoke", ID=lease)

    def ttl(self, key):
        return int(self.ask("lease/timetolive", ID=self.dump()[key][1])["grantedTTL"])

    def put(self, key, value, lease=0):
        self.ask("kv/put", key=encode(self.prefix + key), value=encode(value), lease=lease)

    def delete(self, key):
        self.ask("kv/deleterange", key=encode(self.prefix + key))

    def dump(self):
        found = self.ask("kv/range", key=encode(self.prefix + "/"), range_end=encode(self.prefix + "0")).get("kvs", [])
        return {decode(kv["key"]).removeprefix(self.prefix): (decode(kv.get("value")), int(kv.get("lease", 0))) for kv in found}

    def leases(self):
        return self.ask("lease/leases").get("leases", [])


class Consul(Tree):
    scheme = "consul"

    def hold(self, ttl_s=None):
        settings = {"Behavior": "delete", "LockDelay": "1ms"} | ({"TTL": f"{ttl_s}s"} if ttl_s else {})
        return self.call("PUT", "/v1/session/create", json.dumps(settings))["ID"]

    def end(self, lease):
        self.call("PUT", f"/v1/session/destroy/{lease}")

    def put(self, key, value, lease=0):
        if self.dump().get(key, (None, lease))[1] != lease:
            self.delete(key)
        assert self.call("PUT", f"/v1/kv{self.prefix}{key}" + (f"?acquire={lease}" if lease else ""), value)

    def delete(self, key):
        self.call("DELETE", f"/v1/kv{self.prefix}{key}")

    def dump(self):
        return {("/" + kv["Key"]).removeprefix(self.prefix): (decode(kv["Value"]), kv.get("Session", 0))
                for kv in self.call("GET", f"/v1/kv{self.prefix}/?recurse")}

    def leases(self):
        return self.call("GET", "/v1/session/list")


def connect(address, **options):
    client = KazooClient(address, timeout=40, **options)
    client.start(60)
    return client


shared_client = functools.cache(connect)


class ZooKeeper(Tree):
    scheme = "zk"

    def hold(self):
        return connect(self.address)

    def end(self, lease):
        lease.stop()
        lease.close()

    def end_saved_session(self, saved):
        """Ends a session that a state file has, by its ID and password."""
        number, password, _ = re.split("[#-]", saved)
        with contextlib.suppress(KazooTimeoutError):
            self.end(connect(self.address, client_id=(int(number, 16), bytes.fromhex(password))))

    def put(self, key, value, lease=0):
        self.delete(key)
        (lease or shared_client(self.address)).create(self.prefix + key, value.encode(), ephemeral=bool(lease), makepath=True)

    def delete(self, key):
        with contextlib.suppress(NoNodeError):
            shared_client(self.address).delete(self.prefix + key)

    def dump(self):
        client, found = shared_client(self.address), {}
        for name in client.get_children(self.prefix) if client.exists(self.prefix) else []:
            with contextlib.suppress(NoNodeError):
                value, stat = client.get(f"{self.prefix}/{name}")
                found[f"/{name}"] = (value or b"").decode(), stat.ephemeralOwner
        return found


KINDS = {"etcd": Etcd, "consul": Consul, "zk": ZooKeeper}
