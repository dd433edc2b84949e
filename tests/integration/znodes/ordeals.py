"""The rows of test_numbers.sh that need the servers to themselves."""
import copy as copying
import os
import pathlib
import re
import signal
import socket
import time

from kazoo.exceptions import ConnectionLoss
from kazoo.protocol.serialization import Create, Delete

from case import await_that, row
from drawing import (READERS, Backup, Standby, await_read, create_parents, draw_one, expect_arrival, expect_new_numbers, follow,
                     next_number, prepare, standby)
from znodes import OPEN

SAMPLE = []
NOT_ON_3_4 = "burst"  # it would need a watch for each parent


# ---- a burst over many parents ----

BURST_PARENTS = 100_000
BURST_PATIENCE_S = 600
MOST_GROWTH_MB = 16


def peak_mb(agent):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{agent.process.pid}/status").read_text())[1]) // 1024


def chunks(items):
    return [items[start:start + 500] for start in range(0, len(items), 500)]


def all_have_reached(tree, parents, number):
    answers = [tree.client.exists_async(tree.prefix + parent) for parent in parents]
    return all(next_number(answer.get()) >= number for answer in answers)


def draw_in_bulk(tree, parents, number):
    for chunk in chunks(parents):
        tree.commit(operation for parent in chunk for operation in (
            Create(f"{tree.prefix}{parent}/n-", b"", OPEN, flags=3),  # ephemeral and sequential
            Delete(f"{tree.prefix}{parent}/n-{number:010}", version=-1)))


def create_many_parents(case, count):
    groups = [f"/table/group-{number}" for number in range(100)]
    parents = [f"{group}/parent-{number}" for group in groups for number in range(count // len(groups))]
    prepare(case, READERS["fast"], groups)
    for chunk in chunks(parents):
        create_parents(case.old, chunk)
    return parents


def await_counters(tree, parents, number):
    """Like await_that, with more patience. Returns whether all have arrived."""
    deadline, behind = time.monotonic() + BURST_PATIENCE_S, chunks(parents)
    while behind and time.monotonic() < deadline:
        if all_have_reached(tree, behind[-1], number):
            behind.pop()
        else:
            time.sleep(0.5)
    return not behind


@row
def burst_before_failover(case):
    """The source dies as soon as the route has read the burst, so no listing can make up for a counter that it has dropped."""
    parents = create_many_parents(case, 20_000)
    copy, relay = follow(case, standby)
    draw_in_bulk(case.old, parents, 0)
    await_read(case.old, copy)
    relay.cut()
    case.expect(await_counters(case.new, parents, 1), "some counters have not arrived")
    case.command("failover", "app", "--force")
    expect_new_numbers(case, case.new, dict.fromkeys(parents[::1000], 0))


@row
def burst_memory(case):
    """Changes keep arriving, the agent needs little more memory than for its first copy, and no counter is lost."""
    parents = create_many_parents(case, BURST_PARENTS)
    copy = standby(case)
    case.start()
    peaks, rounds = [peak_mb(case.agent)], 3
    for number in range(rounds):
        draw_in_bulk(case.old, parents, number)
        await_read(case.old, copy)
        peaks.append(peak_mb(case.agent))

    began = time.monotonic()
    case.expect(await_counters(case.new, parents, rounds), "some counters have not arrived")
    peaks.append(peak_mb(case.agent))
    print(f"# burst: the counters took {time.monotonic() - began:.0f} s; peak memory in MB before, after each burst, and at last: {peaks}")
    case.expect(peaks[-1] - peaks[0] < MOST_GROWTH_MB, f"the agent's memory grows: {peaks}")
    expect_new_numbers(case, case.new, dict.fromkeys(parents[::1000], rounds - 1))


# ---- elections ----

def leads(address):
    with socket.create_connection(address.split(":")) as connection:
        connection.sendall(b"srvr")
        return b"Mode: leader" in connection.makefile("rb").read()


def kill_leader(tree):
    leader = next(filter(leads, tree.address.split(",")))
    os.kill(int(os.environ[f"PID_AT_PORT_{leader.split(':')[1]}"]), signal.SIGKILL)


def despite_elections(function, *arguments):
    def attempt():
        try:
            return [function(*arguments)]
        except ConnectionLoss:
            return None
    return await_that("the ensemble answers", attempt)[0]


@row
def elections(case):
    """The leader of each ensemble dies. Each parent is used only once, so no later number makes up for one that a route has missed."""
    parents = [f"/table/parent-{number}" for number in range(300)]
    prepare(case, READERS["fast"], parents)
    general, second = copying.copy(case.old), copying.copy(case.new)
    general.options, second.prefix = {"reader": "general"}, f"{second.prefix}-2"
    file = Backup(case)
    routes = [case.route("backup", case.old.uri(), file.uri())]
    copies = [file, standby(case), Standby(second)]
    routes += case.route("app", case.old.uri(), case.new.uri()), case.route("general", general.uri(), second.uri())
    case.start(*routes)
    case.wait("general")
    case.wait("backup")

    last = {}
    for number, parent in enumerate(parents):
        if number in (100, 200):
            kill_leader(case.old if number == 100 else case.new)
        last[parent] = despite_elections(draw_one, case.old, parent)
    despite_elections(case.new.set, "", None)
    for copy in copies:
        expect_arrival(case, copy, last)
    case.command("failover", "app", "--force")
    expect_new_numbers(case, case.new, last)
