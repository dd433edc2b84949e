"""Each way in which kvmirror creates a znode, with each shape of route. A row is named WAY-SHAPE, such as refill-include.

Most shapes give a reason why parents are not copied as keys. They must get the source's ACL all the same.
"""
import typing

from case import await_that, rows
from znodes import OPEN, own_acl


class Shape(typing.NamedTuple):
    settings: dict = {}
    source: dict = {}  # options of the URI
    target: dict = {}
    parent_value: typing.Optional[bytes] = None
    has_same_prefix: bool = False


INCLUDE = {"include": ["**/key*"]}
LEAVES, NONEMPTY = {"data": "leaves"}, {"data": "nonempty"}
SHAPES = {
    "plain": Shape(),
    "include": Shape(INCLUDE, parent_value=b"left out"),
    "any_child": Shape({"include": ["**/key*", "/*/*/*"]}),
    "leaves_source": Shape(source=LEAVES),
    "leaves_values": Shape(source=LEAVES, parent_value=b"left out"),
    "leaves_target": Shape(target=LEAVES),
    "leaves_both": Shape(source=LEAVES, target=LEAVES),
    "nonempty_source": Shape(source=NONEMPTY, parent_value=b""),
    "nonempty_target": Shape(target=NONEMPTY, parent_value=b""),
    "nonempty_both": Shape(source=NONEMPTY, target=NONEMPTY, parent_value=b""),
    "prefix_value": Shape({"prefix_value": "copy"}, parent_value=b"value"),
    "prefix_null": Shape({"prefix_value": "copy"}),
    "general_reader": Shape(INCLUDE, {"reader": "general"}, {"reader": "general"}),
    "same_prefix": Shape(INCLUDE, has_same_prefix=True),
}


def shapes(*names):
    return rows(**{name: SHAPES[name] for name in names or SHAPES})


def grow(tree, top, shape):
    """A protected parent, with a protected and an open one below it. Each of those has a key."""
    parents = [(key, shape.parent_value, own_acl(key)) for key in (top, f"{top}/inner")]
    keys = [(key, key.encode(), own_acl(key)) for key in (f"{top}/inner/key", f"{top}/public/key")]
    tree.create_all([*parents, (f"{top}/public", shape.parent_value, OPEN), *keys])


def prepare(case, shape):
    case.settings |= shape.settings
    case.old.options |= shape.source
    case.new.options |= shape.target
    if shape.has_same_prefix:
        case.new.prefix = case.old.prefix
    case.old.create("", shape.parent_value)
    case.old.create("/key", b"/key")
    grow(case.old, "/first", shape)


def expect_trees(case, *tops):
    """Both trees are as prepare() and grow() have made them."""
    below = "", "/inner", "/inner/key", "/public", "/public/key"
    for tree in case.old, case.new:
        for key in "", "/key", *(top + rest for top in tops for rest in below):
            case.expect_acl(tree, key, OPEN if key.endswith("/public") else own_acl(key))
            if key.endswith("/key") and tree.has(key):
                case.expect(tree.value(key) == key.encode(), f"{tree.prefix}{key} has a wrong value")


@shapes()
def single_pass(case, shape):
    prepare(case, shape)
    for _ in range(2):
        case.sync(case.old.uri(), case.new.uri())
        expect_trees(case, "/first")


@shapes()
def first_copy(case, shape):
    prepare(case, shape)
    case.start()
    expect_trees(case, "/first")
    case.expect_fine()


@shapes()
def following(case, shape):
    prepare(case, shape)
    case.start()
    grow(case.old, "/later", shape)
    case.wait()
    expect_trees(case, "/first", "/later")
    case.expect_fine()


def unseen_parents(shape, source, target):
    """The parents that grow() has made at the target are foreign keys if only the source's URI leaves them out."""
    return 3 if shape.parent_value is not None and "data" in source.options and "data" not in target.options else 0


@shapes()
def reverse(case, shape):
    prepare(case, shape)
    case.start()
    case.cutover()
    grow(case.new, "/later", shape)
    case.wait("app-back")
    expect_trees(case, "/first", "/later")
    case.expect_fine("app-back", foreign=unseen_parents(shape, case.new, case.old))
    case.cutover("--back")
    case.wait()
    expect_trees(case, "/first", "/later")
    case.expect(case.old.value("/first") == shape.parent_value, "the old store's parent has lost its value")
    case.expect_fine(foreign=unseen_parents(shape, case.old, case.new))


@shapes()
def rejoin(case, shape):
    prepare(case, shape)
    case.start()
    case.command("failover", "app", "--force")
    case.old.delete("")
    grow(case.new, "/later", shape)
    case.command("failover", "app", "--rejoin")
    case.wait("app-back")
    expect_trees(case, "/first", "/later")
    case.expect_fine("app-back")
    case.cutover("--back")


@shapes()
def refill(case, shape):
    prepare(case, shape)
    case.start()
    case.agent.stop()
    case.old.delete("")
    case.agent.start()
    case.await_hold()
    case.command("refill", "app")
    case.wait()
    expect_trees(case, "/first")
    case.expect_fine()


@shapes()
def pair(case, shape):
    prepare(case, shape)
    case.start(case.route("app", case.old.uri(), case.new.uri()), case.route("opposite", case.new.uri(), case.old.uri()))
    grow(case.new, "/later", shape)
    case.wait("opposite")
    case.wait()
    expect_trees(case, "/first", "/later")
    # Otherwise one route copies parents that the other cannot see, and `verify` may call them extra.
    if shape.source == shape.target:
        case.expect_fine()
        case.expect_fine("opposite")


@shapes()
def ha(case, shape):
    prepare(case, shape)
    case.start(ha=True)
    leader = case.agent
    case.launch(ha=True)
    leader.stop()
    await_that("the standby agent leads", lambda: case.status()["phase"] == "FOLLOWING")
    grow(case.old, "/later", shape)
    case.wait()
    expect_trees(case, "/first", "/later")
    case.expect_fine()


@shapes()
def wiped_target(case, shape):
    prepare(case, shape)
    case.start()
    case.above_new.delete("")
    case.reconcile()
    expect_trees(case, "/first")
    case.command("ctl", "verify", "app", "--wait")


BACKUP = "sqlite:backup.db?prefix=/saved"


def back_up(case):
    case.sync(case.old.uri(), f"{BACKUP}&history=1d", "--state", "backup.state")


@shapes("plain", "include", "any_child", "leaves_source", "nonempty_source", "prefix_value")
def restore(case, shape):
    prepare(case, shape)
    back_up(case)
    case.sync(f"{BACKUP}&at=0s", case.new.uri())
    expect_trees(case, "/first")


# ---- a created parent is no key ----

WITHOUT_PARENTS = "include", "leaves_source", "leaves_both", "nonempty_source", "nonempty_both"


@shapes(*WITHOUT_PARENTS)
def last_child(case, shape):
    """After a restart, only the znodes themselves can show who has made them."""
    prepare(case, shape)
    grow(case.old, "/later", shape)
    case.start()
    case.old.delete("/first")
    case.wait()
    case.expect_gone(case.new, "/first")
    case.agent.stop()
    case.start()
    case.old.delete("/later")
    case.wait()
    case.expect_gone(case.new, "/later")
    case.expect_fine()


@shapes("any_child")
def outlives_last_child(case, shape):
    """Like an open one, the parent stays if the filter lets any child pass."""
    prepare(case, shape)
    case.start()
    case.old.delete("/first")
    case.wait()
    case.expect_gone(case.new, "/first/inner/key")
    case.expect_acl(case.new, "/first/inner", own_acl("/first/inner"))
    case.expect_fine()


@shapes(*WITHOUT_PARENTS)
def delete_all(case, shape):
    prepare(case, shape)
    grow(case.old, "/later", shape)
    case.sync(case.old.uri(), case.new.uri())
    case.old.delete("/later")
    case.settings |= {"delete": "all", "max_delete": "100%"}
    case.start()
    case.expect_gone(case.new, "/later")
    expect_trees(case, "/first")
    case.expect_fine()


@shapes(*WITHOUT_PARENTS)
def closed_by_client(case, shape):
    prepare(case, shape)
    case.start()
    case.new.set_acl("/first/inner", own_acl("/client"))
    case.old.delete("/first")
    case.wait()
    case.expect_gone(case.new, "/first/inner/key")
    case.expect_acl(case.new, "/first/inner", own_acl("/client"))


@shapes(*WITHOUT_PARENTS)
def closed_by_client_delete_all(case, shape):
    case.settings |= {"delete": "all", "max_delete": "100%"}
    closed_by_client(case, shape)
    case.reconcile()
    case.expect_acl(case.new, "/first/inner", own_acl("/client"))
