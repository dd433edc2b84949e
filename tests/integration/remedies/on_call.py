"""What an operator does with the route `second`: reads the advice of `status`, and pastes the commands of one way."""
import contextlib
import json
import re
import sqlite3
import subprocess
import time

from agents import PATIENCE_S, Failure

REASONS = ("source_went_back", "source_rejoined", "deletes_held")


def is_waiting(status):
    """Does it wait, and offer remedies? An agent that has just started offers none."""
    advice = status.get("advice") or {}
    return bool(status.get("hold") and advice.get("ways")) and advice["reason"] in REASONS


def commands_of(way):
    """A step that is a sentence can name a preview."""
    for step in way["steps"]:
        yield from [step["command"]] if step["command"] else re.findall("`(kvmirror diff [^`]*)`", step["text"])


class Advice:
    def __init__(self, agent, status):
        self.agent = agent
        self.reason, self.ways = status["advice"]["reason"], status["advice"]["ways"]
        self.names = [way["name"] for way in self.ways]

    def __str__(self):
        return f"{self.reason} with the ways {', '.join(self.names)}"

    def expect(self, holds, what):
        if not holds:
            raise Failure(f"{what}, but the advice is {self}")

    def way_named(self, name):
        self.expect(name in self.names, f"{name} must be offered")
        return self.ways[self.names.index(name)]

    def ways_that_ask_about_switch(self):
        """The text also has URIs, and they have the name of the row."""
        return [way for way in self.ways if way["name"] in ("release", "switched")
                and re.search("switch|rejoin", way["text"].replace(self.agent.conf.parent.name, ""))]

    def knows_of_switch(self):
        return self.reason == "source_rejoined" or bool(self.ways_that_ask_about_switch())

    def paste(self, way):
        """Returns what the commands before the last one have printed. `diff` exits with 1 if keys differ."""
        outputs = []
        for command in commands_of(way):
            done = subprocess.run(["bash", "-c", command], cwd=self.agent.conf.parent, stdin=subprocess.DEVNULL, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE_S, check=False)
            with self.agent.transcript.open("a") as transcript:
                print(time.strftime("%T"), f"# {self}: {way['text']}\n$ {command}\n{done.stdout}", file=transcript)
            if done.returncode not in ((0, 1) if command.startswith("kvmirror diff ") else (0,)):
                raise Failure(f"{self}: `{command}` ended with {done.returncode}: {done.stdout[-700:]}")
            outputs.append(done.stdout)
        return "".join(outputs[:-1])


def saved_values(agents):
    """The keys and values in the files to which `status --list replaced` leads."""
    entries = "".join(agent.ask("status", "second", "--list", "replaced", "--json").stdout for agent in agents).splitlines()
    pairs = set()
    for file in {json.loads(entry)["file"] for entry in entries}:
        with contextlib.closing(sqlite3.connect(file, timeout=PATIENCE_S)) as db:
            pairs.update(db.execute("SELECT substr(CAST(key AS TEXT), 2), CAST(value AS TEXT) FROM kv"))
    return pairs
