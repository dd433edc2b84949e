"""What a row works with: two trees of its own, the route "app" from the old one to the new one, and its agents.

A method named expect* notes what is wrong, and lets the row go on. A Failure ends the row.
"""
import json
import os
import pathlib
import re
import shlex
import subprocess
import time

from znodes import PASSWORD, Tree, describe

PATIENCE_S = 90
SECRETS = {"LOGIN": f"kvmirror:{PASSWORD}", "SECOND_LOGIN": f"second:{PASSWORD}", "PASSWORD": PASSWORD, "ETCD_PASSWORD": "mpw"}
ROWS = {}  # name -> (function, its arguments after the case)


class Failure(Exception):
    pass


def row(function):
    ROWS[function.__name__] = function, ()
    return function


def rows(**variants):
    """Adds a row FUNCTION-VARIANT for each variant, whose value is passed to the function."""
    def add(function):
        for name, value in variants.items():
            ROWS[f"{function.__name__}-{name}"] = function, (value,)
        return function
    return add


def await_that(what, condition, patience_s=PATIENCE_S):
    deadline, pause = time.monotonic() + patience_s, 0.05
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise Failure(f"waited {patience_s} s in vain until {what}")
        time.sleep(pause)
        pause = min(1, pause * 1.5)
    return result


class Agent:
    def __init__(self, case, name, settings):
        self.case, self.conf, self.log = case, case.folder / f"{name}.yaml", case.folder / f"{name}.out"
        self.settings, self.process = {"state": f"{name}.state"}, None
        self.configure(**settings)

    def configure(self, **settings):
        self.settings |= settings
        self.conf.write_text(json.dumps(self.settings, indent=1))

    def start(self):
        with self.log.open("a") as log:
            self.process = self.case.spawn("KVMIRROR", ["run", "-c", self.conf], log)
        await_that("the agent answers", self.statuses)

    def stop(self):
        process, self.process = self.process, None
        if process:
            process.terminate()
            if process.wait(PATIENCE_S) != 0:
                raise Failure(f"the agent ended with {process.returncode}: {self.log.read_text()[-3000:]}")

    def statuses(self):
        """Of each route by its name, or of none while the agent is starting."""
        if self.process.poll() is not None:
            raise Failure("the agent has ended")
        answer = json.loads(self.case.run("status", "--json", "-c", self.conf, codes=range(4)).stdout or "{}")
        return {route["name"]: route for route in answer["routes"]} if answer.get("pid") == self.process.pid else {}


class Case:
    def __init__(self, name, number, old_server, new_server):
        self.folder = pathlib.Path(name).resolve()
        self.folder.mkdir()
        self.old = Tree(old_server, f"/row{number}/app")
        self.new = Tree(new_server, f"/row{number}/copies/of-app")
        self.above_new = Tree(new_server, f"/row{number}")
        self.meta_prefix = f"/meta{number}"
        self.settings = {}  # of the route
        self.agents, self.faults = [], []
        self.agent = None  # the one that gets the commands

    # ---- running kvmirror ----

    def spawn(self, program, words, output):
        environment = os.environ | SECRETS | {"HOME": str(self.folder), "XDG_STATE_HOME": str(self.folder)}
        return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", os.environ[program], *words], cwd=self.folder,
                                env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, text=True)

    def run(self, *words, codes=(0,), program="KVMIRROR_RELEASE"):
        with self.spawn(program, words, subprocess.PIPE) as process:
            try:
                stdout, stderr = process.communicate(timeout=2 * PATIENCE_S)
            finally:
                process.kill()
        if process.returncode not in codes:
            raise Failure(f"`{' '.join(map(str, words))}` ended with {process.returncode}: {stdout}{stderr}")
        return subprocess.CompletedProcess(words, process.returncode, stdout, stderr)

    def sync(self, source, target, *words, codes=(0,)):
        """Returns what it has printed, as command() does."""
        for name, values in self.settings.items():
            for value in values if isinstance(values, list) else [values]:
                words += "--" + name.replace("_", "-"), value
        done = self.run("sync", source, target, "--meta-prefix", self.meta_prefix, *words, codes=codes, program="KVMIRROR")
        return done.stdout + done.stderr

    def refused_sync(self, source, target):
        """Also returns the quarantine, if `sync` refers to it."""
        printed = self.sync(source, target, codes=(1, 3))
        for words in re.findall(r"kvmirror (status .* --list quarantine)", printed):
            printed += self.run(*shlex.split(words), codes=range(3)).stdout
        return printed

    def route(self, name, source, target):
        return {"name": name, "source": source, "target": target, "meta_prefix": self.meta_prefix,
                **self.settings}

    def launch(self, *routes, **top_level):
        """Starts another agent, with a new state file."""
        routes = routes or [self.route("app", self.old.uri(), self.new.uri())]
        self.agent = Agent(self, f"agent{len(self.agents) + 1}", {**top_level, "routes": routes})
        self.agents.append(self.agent)
        self.agent.start()

    def start(self, *routes, **top_level):
        self.launch(*routes, **top_level)
        self.wait()

    def restart(self):
        """The agent keeps its state file. The route gets the present URIs and settings."""
        self.agent.stop()
        self.agent.configure(routes=[self.route("app", self.old.uri(), self.new.uri())])
        self.agent.start()

    def command(self, *words, codes=(0,)):
        done = self.run(*words, "-c", self.agent.conf, codes=codes)
        return done.stdout + done.stderr

    def wait(self, route="app"):
        self.command("wait", route, "--timeout", f"{PATIENCE_S}s")

    def reconcile(self, route="app"):
        self.command("ctl", "reconcile", route)
        self.wait(route)

    def cutover(self, *words, codes=(0,)):
        return self.command("cutover", "app", "--freeze", "true", "--quiet", "200ms", *words, codes=codes)

    def status(self, route="app"):
        return self.agent.statuses()[route]

    def listed(self, route="app"):
        """The reasons of the quarantine, by key."""
        lines = self.run("status", route, "--list", "quarantine", "-c", self.agent.conf, codes=range(3)).stdout.splitlines()
        return dict(line.split("\t", 1) for line in lines)

    def await_listed(self, key, route="app"):
        return await_that(f"{key} is listed", lambda: self.listed(route).get(key))

    def await_hold(self):
        await_that("the route is held", lambda: (status := self.status())["phase"] == "HELD" or status["held_keys"])

    def release(self):
        """With the command that `status` offers."""
        offered = re.search(r"kvmirror (ctl release .*)", self.command("status", "app", codes=range(3)))
        self.run(*shlex.split(offered[1]))

    def await_znode(self, tree, key):
        await_that(f"{tree.prefix}{key} exists", lambda: tree.has(key))

    # ---- judging ----

    def expect(self, is_right, fault):
        if not is_right and fault not in self.faults:
            self.faults.append(fault)

    def expect_words(self, text, *words):
        missing = [word for word in words if word not in text]
        self.expect(not missing, f"{missing} is not in: {text}")

    def expect_acl(self, tree, key, acl):
        found = tree.acl(key)
        self.expect(sorted(found) == sorted(acl), f"{tree.prefix}{key} is {describe(found)} instead of {describe(acl)}")

    def expect_gone(self, tree, key):
        self.expect(not tree.has(key), f"{tree.prefix}{key} still exists")

    def expect_fine(self, route="app", foreign=0):
        self.command("ctl", "verify", route, "--wait")
        status = self.status(route)
        self.expect(status["health"]["level"] == "fine", f"{route} is not fine: {status['health']}")
        for name, count in {"conflicts": 0, "quarantine": 0, "held_keys": 0, "foreign": foreign}.items():
            self.expect(status[name] == count, f"{route} has {name}: {status[name]} instead of {count}")
