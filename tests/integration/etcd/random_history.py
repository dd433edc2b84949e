"""random_history.py HOST:PORT FIRST_SEED COUNT: makes random histories in etcd, and
pastes every command of `store history`, in a random order. Each must bring back just
the missing keys of its line, with the last values that they had."""
import base64
import http.client
import json
import os
import random
import subprocess
import sys

SERVER = sys.argv[1]
KVMIRROR = os.environ["KVMIRROR"]
CONNECTION = http.client.HTTPConnection(SERVER)
DIRS = ["users", "users2", "it's a [b]*", "é", "è", "q/jobs"]
NAMES = [d + tail for d in DIRS for tail in ["", "/\x01"] + [f"/u{i}" for i in range(22)]]


def call(path, **body):
    CONNECTION.request("POST", "/v3/" + path, json.dumps(body))
    response = CONNECTION.getresponse()
    answer = json.load(response)
    assert response.status == 200, answer
    return answer


def encode(text):
    return base64.b64encode(text.encode()).decode()


class History:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.tree = self.random.choice(["/", ""]) + f"s {seed}/"
        self.lease = call("lease/grant", TTL=1000)["ID"]
        self.values = {}  # the last one of each key, even if it is deleted
        self.deleted_at = {}
        self.revision = 0

    def live(self, begin=""):
        return [k for k in self.values if k.startswith(begin) and k not in self.deleted_at]

    def write(self, puts=(), deletes=(), lease=0):
        value = "lock" if lease else str(self.revision)
        ops = [{"request_put": {"key": encode(self.tree + k), "value": encode(value), "lease": lease}}
               for k in puts]
        ops += [{"request_delete_range": {"key": encode(self.tree + k)}} for k in deletes]
        self.random.shuffle(ops)
        self.revision = int(call("kv/txn", success=ops)["header"]["revision"])
        self.deleted_at.update((k, self.revision) for k in deletes)
        for k in puts:
            self.values[k] = value
            self.deleted_at.pop(k, None)

    def some(self, names, most):
        return self.random.sample(names, min(len(names), self.random.randint(1, most)))

    def background(self):
        kind = self.random.randrange(8)
        if kind == 0:
            self.write(puts=self.some(NAMES, 2))
        elif kind == 1:
            self.write(puts=["users/lock"], lease=self.lease)
        elif kind == 2:
            self.write(deletes=self.some(self.live("q/"), 1))
        elif kind == 3:
            call("kv/put", key=encode("/outside"))

    def step(self):
        begin = self.random.choice(DIRS + [d + "/" for d in DIRS] + [""])
        kind = self.random.randrange(4)
        if kind == 0:
            self.write(puts=self.some(NAMES, 100))
        elif kind == 1:
            self.write(deletes=self.live(begin)[:128])
        elif kind == 2:
            self.write(self.some(list(self.deleted_at), 8), self.some(self.live(begin), 30))
        else:
            for k in self.some(self.live(begin), 30):
                self.write(deletes=[] if k in self.deleted_at else [k])
                self.background()

    def stored(self):
        pairs = call("kv/range", key=encode(self.tree), range_end=encode(self.tree[:-1] + "0"))
        return {base64.b64decode(p["key"]).decode()[len(self.tree):]: base64.b64decode(p["value"]).decode()
                for p in pairs.get("kvs", [])}


def try_seed(seed):
    h = History(seed)
    h.write(puts=NAMES[:100])
    h.write(puts=NAMES[100:])
    if h.random.random() < 0.5:
        call("kv/compaction", revision=h.revision)
    for _ in range(8):
        h.step()
    uri = f"etcd://{SERVER}{'' if h.tree[0] == '/' else '?raw_prefix='}{h.tree.replace(' ', '%20')}"
    lines = subprocess.check_output([KVMIRROR, "store", "history", uri], text=True).splitlines()
    commands = [pair for pair in zip(lines, lines[1:]) if pair[1].startswith("  kvmirror ")]
    h.random.shuffle(commands)
    for line, command in commands:
        revisions = [int(r[1:]) for r in line.split("\t")[1].split("-")]
        done = subprocess.run(["sh", "-c", command.replace("kvmirror", '"$KVMIRROR"', 1)], capture_output=True)
        for k, revision in list(h.deleted_at.items()):
            if revisions[0] <= revision <= revisions[-1] and h.values[k] != "lock":
                assert done.returncode == 0, (seed, command, done.stderr)
                del h.deleted_at[k]
        wrong = h.stored().items() ^ {(k, h.values[k]) for k in h.live()}
        assert not wrong, (seed, line, command, wrong)
    left = list(h.deleted_at.values())
    assert all(left.count(r) < 10 for r in left), (seed, "a large delete has no command", lines)


for number in range(int(sys.argv[3])):
    try_seed(int(sys.argv[2]) + number)
