"""After a switch, the ZooKeeper that the application has left removes an empty container, which it still uses at the other one."""
from case import await_that, row, rows
from relay import behind_relay
from znodes import OPEN, own_acl

QUEUE, JOB, NEXT_JOB, KEY = "/queue", "/queue/job", "/queue/next", "/key"
ACLS = {"protected": {}, "open": {"acls": "open"}}  # options of both URIs


def drain_after_cutover(case, acls):
    case.settings["conflict"] = "stop"
    for tree in case.old, case.new:
        tree.options |= acls
    case.old.create("")
    case.old.create(KEY, b"value")
    case.old.create_container(QUEUE)
    case.old.create(JOB, b"job")
    case.start()
    case.cutover()
    case.new.delete(JOB)
    await_that("the server removes the container", lambda: not case.old.has(QUEUE))


def add_job(case):
    case.new.create(NEXT_JOB, b"job")
    case.await_znode(case.old, NEXT_JOB)


def await_empty_data(case):
    await_that("the container has its empty data again", lambda: case.old.value(QUEUE) == b"")


def reported_keys(case):
    return [entry["key"] for entry in case.status()["old_store"]["keys"]]


def expect_no_report(case):
    """Once a client's later write is reported, all earlier changes have been judged."""
    case.old.set(KEY, b"edited")
    await_that("the edit is reported", lambda: KEY in reported_keys(case))
    case.expect(reported_keys(case) == [KEY], f"status reports {reported_keys(case)}")
    case.old.set(KEY, b"value")
    await_that("the edit is no longer reported", lambda: KEY not in reported_keys(case))


def switch_back(case, acls):
    case.cutover("--back")
    case.expect(case.old.value(QUEUE) == b"", f"the container has become {case.old.value(QUEUE)}")
    case.expect_acl(case.old, QUEUE, OPEN if acls else own_acl(QUEUE))


@rows(**ACLS)
def container_stays_away(case, acls):
    drain_after_cutover(case, acls)
    expect_no_report(case)
    switch_back(case, acls)


@rows(**ACLS)
def container_returns(case, acls):
    drain_after_cutover(case, acls)
    add_job(case)
    expect_no_report(case)
    await_empty_data(case)
    case.expect_fine("app-back")
    switch_back(case, acls)


@rows(**ACLS)
def container_returns_just_before_switch(case, acls):
    drain_after_cutover(case, acls)
    add_job(case)
    switch_back(case, acls)


@row
def container_returns_during_look(case):
    """The job comes just before the comparison, which then races with the route's second copy of the container."""
    relay = behind_relay(case.new)
    drain_after_cutover(case, {})
    expect_no_report(case)

    def add_job_once(request):
        if (case.new.prefix + KEY).encode() in request:
            relay.before_each_request = None
            case.new.create(NEXT_JOB, b"job")

    relay.before_each_request = add_job_once
    case.command("cutover", "app", "--back", "--dry-run")
    case.expect(case.new.has(NEXT_JOB), "the dry run has not read the key at the primary")
    switch_back(case, {})


@rows(**ACLS)
def value_is_deleted(case, acls):
    drain_after_cutover(case, acls)
    case.old.delete(KEY)
    await_that("the delete is reported", lambda: reported_keys(case) == [KEY])


@row
def primary_is_down(case):
    """The ledger alone shows that the missing znode was empty."""
    relay = behind_relay(case.new)
    case.new.options |= {"timeout_ms": 2000}
    drain_after_cutover(case, {})
    case.agent.stop()
    relay.is_down = True
    case.agent.start()
    expect_no_report(case)


@rows(value=b"a client's", null=None)
def container_is_written(case, data):
    drain_after_cutover(case, {})
    add_job(case)
    await_empty_data(case)
    case.old.set(QUEUE, data)
    await_that("the write is reported", lambda: reported_keys(case) == [QUEUE])
    case.command("cutover", "app", "--back", "--dry-run", codes=(1,))
    case.expect(case.old.value(QUEUE) == data, "the client's write is gone")


def expect_missing(case, route, keys):
    printed = case.command("ctl", "verify", route, "--wait", codes=(0, 1))
    missing = [line.split()[1] for line in printed.splitlines() if line.startswith("missing ")]
    case.expect(missing == keys, f"verify has not found exactly {keys}: {printed}")


@rows(**ACLS)
def container_is_no_difference(case, acls):
    drain_after_cutover(case, acls)
    case.expect_fine("app-back")
    case.wait("app-back")
    case.expect_gone(case.old, QUEUE)


@rows(**ACLS)
def verify_finds_what_no_server_removes(case, acls):
    """A znode with a value, and an empty one that the route has created, in either direction."""
    drain_after_cutover(case, acls)
    case.new.create("/later", b"")
    case.await_znode(case.old, "/later")
    case.old.delete("/later")
    case.old.delete(KEY)
    expect_missing(case, "app-back", [KEY, "/later"])
    case.reconcile("app-back")
    case.cutover("--back")
    case.old.create("/last", b"")
    case.await_znode(case.new, "/last")
    case.new.delete("/last")
    case.new.delete(KEY)
    expect_missing(case, "app", [KEY, "/last"])


# ---- after a switch back ----

def drain_after_switch_back(case, acls, **top_level):
    case.settings["conflict"] = "stop"
    for tree in case.old, case.new:
        tree.options |= acls
    case.old.create("")
    case.old.create(KEY, b"value")
    case.start(**top_level)
    case.cutover()
    case.new.create_container(QUEUE)
    case.new.create(JOB, b"job")
    case.cutover("--back")
    case.old.delete(JOB)
    await_that("the server removes the container", lambda: not case.new.has(QUEUE))


def add_job_at_old_store(case):
    case.old.create(NEXT_JOB, b"job")
    case.await_znode(case.new, NEXT_JOB)


def switch_again(case, acls):
    case.expect_fine()
    case.cutover()
    case.expect(case.new.value(QUEUE) == b"", f"the container has become {case.new.value(QUEUE)}")
    case.expect_acl(case.new, QUEUE, OPEN if acls else own_acl(QUEUE))


@rows(**ACLS)
def second_cutover_after_restart(case, acls):
    drain_after_switch_back(case, acls)
    case.agent.stop()
    case.agent.start()
    case.wait()
    switch_again(case, acls)


@rows(**ACLS)
def second_cutover_after_return(case, acls):
    drain_after_switch_back(case, acls)
    add_job_at_old_store(case)
    switch_again(case, acls)


@rows(**ACLS)
def second_cutover_after_another_job(case, acls):
    drain_after_switch_back(case, acls)
    add_job_at_old_store(case)
    case.old.delete(NEXT_JOB)
    await_that("the job is gone", lambda: not case.new.has(NEXT_JOB))
    switch_again(case, acls)


@row
def second_cutover_by_other_agent(case):
    """It has no state file, and learns of the switch back from the mark."""
    drain_after_switch_back(case, {}, ha={"ttl": "10s"})
    case.agent.stop()
    case.start(ha={"ttl": "10s"})
    switch_again(case, {})


@rows(**ACLS)
def container_is_no_conflict(case, acls):
    drain_after_switch_back(case, acls)
    case.reconcile()
    case.expect(case.new.has(QUEUE), "the reconcile has not created the container")
    case.expect_fine()


@rows(**ACLS)
def returned_container_is_deleted(case, acls):
    drain_after_switch_back(case, acls)
    add_job_at_old_store(case)
    case.old.delete(QUEUE)
    await_that("the container is deleted", lambda: not case.new.has(QUEUE))
    case.expect_fine()


def expect_drift(case, key):
    case.new.delete(key)
    expect_missing(case, "app", [key])
    case.expect(key in case.command("cutover", "app", "--dry-run", codes=(1,)), f"the cutover does not name {key}")
    case.command("ctl", "reconcile", "app")
    await_that("the delete is a conflict", lambda: case.status()["conflicts"] == 1)


@rows(**ACLS)
def deleted_value_blocks_second_cutover(case, acls):
    drain_after_switch_back(case, acls)
    expect_drift(case, KEY)


@row
def empty_znode_is_drift_before_any_switch(case):
    case.settings["conflict"] = "stop"
    case.old.create("")
    case.old.create(KEY, b"value")
    case.old.create(QUEUE, b"")
    case.start()
    expect_drift(case, QUEUE)
