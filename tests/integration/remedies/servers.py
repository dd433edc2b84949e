"""The stores of test_remedies.sh. A row has its own tree in each, and shares the servers that it does not harm."""
import os
import pathlib
import subprocess
import threading

import stores
from agents import Failure

CLIENTS = {"etcd": stores.Etcd, "zk": stores.ZooKeeper, "consul": stores.Consul}


class Server:
    """It is started by the first row that needs it."""

    def __init__(self, kind, folder):
        self.kind, self.folder = kind, folder
        self.script = self.uri = self.files = None
        self.lock = threading.Lock()

    def ensure_started(self):
        with self.lock:
            if not self.script:
                self.script = subprocess.Popen([pathlib.Path(__file__).with_name("server.sh"), self.kind], text=True,
                                               env=os.environ | {"TMPDIR": str(self.folder)},
                                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
                self.do("boot")

    def do(self, *words):
        """See server.sh."""
        print(*words, file=self.script.stdin, flush=True)
        output = ""
        for line in self.script.stdout:
            if line.startswith("done "):
                _, self.uri, self.files = line.rstrip().split(" ", 2)
                return
            output += line
        raise Failure(f"{self.kind} cannot {words[0]}: {output}")

    def end(self):
        if self.script:
            self.script.communicate()


class Tree:
    def __init__(self, server, name):
        server.ensure_started()
        self.server, self.name, self.uri = server, name, f"{server.uri}/{name}"
        scheme, address = server.uri.split("://")
        self.client = CLIENTS[scheme](scheme, name)
        self.client.addresses = {"plain": address}

    def read(self):
        return self.client.read(self.name)

    def write(self, changes):
        self.client.write(self.name, changes)

    def has_mark(self):
        """Only for a server that no other row uses."""
        return bool(self.client.read(".kvmirror/primary"))


class Backup:
    def __init__(self, folder):
        self.client, self.name = stores.STORES["sqlite"], str(folder / "backup")
        self.uri = self.client.uri("?history=30d", self.name)

    def read(self):
        return self.client.read(self.name)
