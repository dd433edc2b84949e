"""An agent that belongs to one row of a table, and how to wait for what it does."""
import json
import os
import subprocess
import time

PATIENCE_S = 120


class Failure(Exception):
    """It ends a row."""


def await_no_fault(check):
    began = time.monotonic()
    while fault := check():
        waited = time.monotonic() - began
        if waited > PATIENCE_S:
            raise Failure(fault)
        time.sleep(0.2 + waited / 5)


class Agent:
    def __init__(self, folder, name):
        self.conf, self.log, self.state = (folder / f"{name}.{suffix}" for suffix in ("yaml", "out", "state"))
        self.transcript = folder / "commands"
        self.process = None

    def ask(self, *words):
        return subprocess.run([os.environ["KVMIRROR_RELEASE"], *words, "-c", self.conf], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False)

    def command(self, *words, exit_code=0):
        done = self.ask(*words)
        output = done.stdout + done.stderr
        with self.transcript.open("a") as transcript:
            print(time.strftime("%T"), "$ kvmirror", *words, f"-c {self.conf.name}\n{output}", file=transcript)
        if done.returncode != exit_code:
            raise Failure(f"`{' '.join(words)}` ended with {done.returncode}: {output[-700:]}")
        return output

    def has_ended(self):
        return Failure(f"the agent ended with {self.process.returncode}: {self.log.read_text()[-700:]}")

    def statuses(self):
        """Of each route by its name, or of none while the agent is starting."""
        if self.process.poll() is not None:
            raise self.has_ended()
        answer = json.loads(self.ask("status", "--json").stdout or "{}")
        return {route["name"]: route for route in answer["routes"]} if answer.get("pid") == self.process.pid else {}

    def start(self):
        with self.log.open("a") as log:
            command = ["setpriv", "--pdeathsig", "KILL", os.environ["KVMIRROR"], "run", "-c", self.conf]
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        await_no_fault(lambda: None if self.statuses() else "the agent does not answer")

    def stop(self):
        self.process.terminate()
        if self.process.wait(PATIENCE_S) != 0:
            raise self.has_ended()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def lose_state(self):
        for file in self.state.parent.glob(f"{self.state.name}*"):
            file.unlink()
