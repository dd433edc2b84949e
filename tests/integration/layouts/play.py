"""play.py PATTERN: runs the rows of table.py, for test_layouts.sh.

Each row has its own agents, and its own prefix in the servers. A function named check_* returns what is wrong, if anything.
"""
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import time

from agents import PATIENCE_S, Agent, Failure, await_no_fault
from model import Model, site_of, stray_of
from sites import open_site, wipe_servers
from table import FEEDER, STORIES, all_rows, long_sample, sample

ROWS_AT_ONCE = 12
ROWS_PER_BATCH = 60  # the servers are wiped in between, because each agent reads all marks


class Play:
    def __init__(self, row, cleanup):
        self.row, self.model = row, Model(row.routes)
        self.values = map(str, itertools.count(1))
        self.steps = ["start"]
        folder = pathlib.Path(row.name).absolute()
        folder.mkdir()
        names = {site_of(tree) for route in row.routes for tree in (route.source, route.target)}
        self.sites = {name: open_site(name, row, folder) for name in names}
        for name, site in self.sites.items():
            if f"{name} dies" in STORIES[row.story]:
                cleanup.enter_context(site.add_link())
        self.agents = [Agent(folder, name) for name in (["first", "second"] if row.has_ha else ["agent"])]
        for agent in self.agents:
            cleanup.callback(agent.kill)

    def locate(self, name):
        return self.sites[site_of(name)], name.removeprefix(site_of(name))

    def uri_of(self, tree):
        site, prefix = self.locate(tree)
        return site.uri_of(prefix)

    def settings_of(self, route):
        settings = {"name": route.name, "source": self.uri_of(route.source), "target": self.uri_of(route.target)}
        if site_of(route.source) != "folder":
            settings |= {"rollback": "hold", "leases": "skip"}
        if route.excludes:
            settings["exclude"] = [route.excludes, f"{route.excludes}/**"]
        return settings

    def configure(self):
        settings = {"routes": [self.settings_of(route) for route in self.model.routes]}
        if self.row.has_ha:
            settings["ha"] = {"ttl": "15s"}
        for agent in self.agents:
            agent.conf.write_text(json.dumps({"state": str(agent.state), **settings}, indent=1))

    def write(self, key, value):
        site, path = self.locate(key)
        site.write(path, value)
        self.model.write(key, value)

    def put(self, keys):
        for key in keys:
            self.write(key, next(self.values))

    def at_primaries(self, *names):
        return [f"{tree}/{name}" for tree in sorted(self.model.primary_trees()) for name in names]

    def check_keys(self):
        found = {name + key: value for name, site in self.sites.items() for key, value in site.read().items()}
        wrong = sorted(dict(found.items() ^ self.model.keys.items()))
        return "; ".join(f"{key} is {found.get(key, 'missing')} instead of {self.model.keys.get(key, 'missing')}" for key in wrong)

    def check_health(self):
        expected = self.model.health()
        for agent in self.agents:
            found = {name: status["health"] for name, status in agent.statuses().items()}
            for name in sorted(expected | found):
                levels, health = expected.get(name, ["fine"]), found.get(name) or {"level": "missing"}
                if health["level"] not in levels:
                    return f"{name} is {health['level']} instead of {' or '.join(levels)} at {agent.conf.stem}: {health.get('reason')}"
        return None

    def await_model(self):
        await_no_fault(self.check_keys)  # which is cheaper to repeat
        await_no_fault(lambda: self.check_health() or self.check_keys())

    def await_routes(self):
        for flow in self.model.flows():
            if not self.model.is_cut_off(flow):
                self.agents[0].command("wait", flow.name, "--timeout", f"{PATIENCE_S}s")

    def reload(self):
        output = self.agents[0].command("check")
        if "the same keys" in output:
            raise Failure(f"`check` says: {output}")
        for agent in self.agents:
            agent.command("ctl", "reload")

    def restart(self):
        for agent in self.agents:
            agent.stop()
            if self.row.loses_state:
                agent.lose_state()
            agent.start()
        await_no_fault(self.check_health)
        self.await_routes()

    @contextlib.contextmanager
    def stage(self, name):
        """Afterwards, all applications edit a key. Its name begins like the excluded "/in"."""
        self.steps.append(name)
        yield
        self.put(self.at_primaries("index"))
        self.await_model()
        self.steps.pop()

    def remove_feeder_as_advised(self, *words):
        """No reverse route may start while another route writes to the old store."""
        output = self.agents[0].command(*words, exit_code=2)
        if "route feeder writes to the source" not in output:
            raise Failure(f"the refusal does not name the feeder: {output}")
        with self.stage("removing the feeder"):
            self.model.routes.remove(FEEDER)
            self.configure()
            self.reload()

    def switch(self, command, names):
        verb, *options = command.split()
        self.steps.append(" ".join([verb, *names, *options]))
        if command in ("cutover", "cutover --back"):
            options += ["--quiet", "200ms"]
        if FEEDER in self.model.routes and command in ("cutover", "failover --rejoin"):
            self.remove_feeder_as_advised(verb, *names, *options)
        self.agents[0].command(verb, *names, *options, "--timeout", f"{PATIENCE_S}s")
        self.model.switch(command, names)

        new_keys = [*map(stray_of, sorted(self.model.old_trees())), *self.at_primaries("job")]
        with self.stage("writes"):
            self.put(new_keys)
        with self.stage("reload"):
            self.reload()
        with self.stage("restart"):
            self.restart()
        with self.stage("deletes"):
            for key in new_keys:
                self.write(key, None)

    def play(self):
        self.configure()
        self.put(self.at_primaries("db", "index", "mode", "sub/key"))
        for agent in self.agents:
            agent.start()
        self.await_routes()
        self.await_model()
        for step in STORIES[self.row.story]:
            site, _, event = step.partition(" ")
            if event in ("dies", "returns"):
                with self.stage(step):
                    self.sites[site].set_silent(event == "dies")
                    self.model.set_dead_site(site if event == "dies" else None)
            else:
                for names in self.row.groups(step):
                    self.switch(step, names)
        for agent in self.agents:
            agent.stop()


def passes(row):
    began = time.monotonic()
    with contextlib.ExitStack() as cleanup:
        play = Play(row, cleanup)
        try:
            play.play()
        except (Failure, subprocess.SubprocessError) as failure:
            print(f"FAIL: {row.name}: after {', '.join(play.steps)}: {str(failure).strip()}\n", end="")
            return False
    print(f"# {row.name}: {time.monotonic() - began:.0f} s\n", end="")
    return True


def can_share_servers(a, b):
    if a.needs_whole_servers or b.needs_whole_servers:
        return not a.servers.items() & b.servers.items()
    return True


def batches_of(rows):
    batches = []
    for row in rows:
        for batch in batches:
            if len(batch) < ROWS_PER_BATCH and all(can_share_servers(row, other) for other in batch):
                batch.append(row)
                break
        else:
            batches.append([row])
    return batches


def chosen_rows(pattern):
    if pattern:
        return [row for row in all_rows() if re.search(pattern, row.name)]
    return long_sample() if os.environ.get("KVTEST_LONG") else sample()


def main():
    rows = chosen_rows(sys.argv[1])
    if not rows:
        sys.exit(f"no row matches {sys.argv[1]}")
    random.Random(0).shuffle(rows)  # mixes the rows that mostly wait with the busy ones
    failed = []
    with concurrent.futures.ThreadPoolExecutor(ROWS_AT_ONCE) as pool:
        for batch in batches_of(rows):
            wipe_servers()
            failed += [row.name for row, has_passed in zip(batch, pool.map(passes, batch)) if not has_passed]
    print(f"# {len(failed)} of {len(rows)} rows have failed", *failed, sep="\n  ")
    sys.exit(bool(failed))


main()
