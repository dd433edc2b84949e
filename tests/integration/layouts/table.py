"""The rows of test_layouts.sh. A row is named LAYOUT-STORY-ORDER-STORES-MODE."""
import itertools
import random
import typing


class Route(typing.NamedTuple):
    """Its ends are SITE/PREFIX. The sites A, B and C are servers, `folder` is a folder, and `backup` an SQLite file."""
    name: str
    source: str
    target: str
    excludes: str = ""  # a whole subtree


class Layout(typing.NamedTuple):
    """An order names the routes that are switched: "a.b" one after the other, and "a+b" by one command."""
    orders: str
    routes: list


APP = Route("app", "A/app", "B/app")
OUTER = Route("outer", "A/app", "B/app", excludes="/in")
BACKUP = Route("backup", "A/app", "backup/app")
FEEDER = Route("feeder", "folder/conf", "A/app/conf")
ANY_ORDER = "outer.inner inner.outer outer+inner inner+outer"

LAYOUTS = {
    "side_by_side": Layout("app.apple apple.app app+apple", [APP, Route("apple", "A/apple", "B/apple")]),
    "nested": Layout(ANY_ORDER, [OUTER, Route("inner", "A/app/in", "B/app/in")]),
    "nested_sources": Layout(ANY_ORDER, [OUTER, Route("inner", "A/app/in", "B/other")]),
    "nested_targets": Layout(ANY_ORDER, [OUTER, Route("inner", "A/other", "B/app/in")]),
    "nested_in_root": Layout(ANY_ORDER, [Route("outer", "A", "B", excludes="/in"), Route("inner", "A/in", "B/in")]),
    "three_levels": Layout("outer.inner.middle middle.outer.inner inner.middle.outer outer+middle+inner", [
        OUTER, Route("middle", "A/app/in", "B/app/in", excludes="/most"), Route("inner", "A/app/in/most", "B/app/in/most")]),
    "two_standbys": Layout("app far", [APP, Route("far", "A/app", "C/app")]),
    "chain": Layout("app app.next", [APP, Route("next", "B/app", "C/app")]),
    "backup": Layout("app", [APP, BACKUP]),
    "feeder": Layout("app", [APP, FEEDER]),
    "feeder_and_backup": Layout("app", [APP, FEEDER, BACKUP]),
}

# A command is given for all routes of the order before the next one begins. --back and --forget take them in reverse.
STORIES = {
    "back": ["cutover", "cutover --back"],
    "finish": ["cutover", "cutover --finish"],
    "rehearsal": ["failover --force", "cutover --forget"],
    "rejoin": ["failover --force", "failover --rejoin", "cutover --back"],
    "disaster": ["A dies", "failover", "A returns", "failover --rejoin", "cutover --finish"],
    "retreat": ["cutover", "B dies", "failover --back", "B returns", "failover --rejoin"],
}

# The servers at A, B and C.
STORES = {
    "etcd": ("etcd", "etcd", "etcd"),
    "zk": ("zk", "zk", "zk"),
    "consul": ("consul", "consul", "consul"),
    "zk_to_etcd": ("zk", "etcd", "consul"),
    "etcd_to_consul": ("etcd", "consul", "zk"),
    "consul_to_zk": ("consul", "zk", "etcd"),
}

# With "ha" there are two agents. With "lost", an agent loses its state file at each restart.
MODES = ("plain", "lost", "ha", "ha_lost")

SAMPLE = """
    side_by_side       finish     app+apple           consul_to_zk    ha
    nested             back       inner.outer         zk_to_etcd      plain
    nested             disaster   outer+inner         etcd            lost
    nested             rehearsal  outer.inner         consul          ha_lost
    nested_sources     finish     outer.inner         zk              lost
    nested_targets     rejoin     inner+outer         etcd_to_consul  plain
    nested_in_root     back       outer+inner         etcd            plain
    three_levels       back       outer+middle+inner  etcd            ha
    two_standbys       rejoin     far                 consul          plain
    chain              back       app                 zk              plain
    backup             finish     app                 zk_to_etcd      lost
    feeder             disaster   app                 etcd            ha_lost
    feeder_and_backup  rehearsal  app                 etcd            plain
"""


class Row(typing.NamedTuple):
    layout: str
    story: str
    order: str
    stores: str
    mode: str

    @property
    def name(self):
        return "-".join(self).replace("+", "_and_").replace(".", "_then_")

    @property
    def routes(self):
        return LAYOUTS[self.layout].routes

    @property
    def servers(self):
        return dict(zip("ABC", STORES[self.stores]))

    @property
    def has_ha(self):
        return self.mode in ("ha", "ha_lost")

    @property
    def loses_state(self):
        return self.mode in ("lost", "ha_lost")

    @property
    def needs_whole_servers(self):
        return any("/" not in route.source for route in self.routes)

    @property
    def is_possible(self):
        if self.has_ha and BACKUP in self.routes:
            return False  # `ha` takes no SQLite target
        if self.order == "app.next":
            return self.story not in ("disaster", "retreat")  # no one site is the primary of both links
        return (self.story, self.order) != ("retreat", "far")  # its target is not B

    def groups(self, command):
        """For each time that the command is given, the routes that it names."""
        groups = [group.split("+") for group in self.order.split(".")]
        if command == "failover --rejoin":  # it takes one route
            return [[name] for group in groups for name in group]
        return groups[::-1] if command.endswith(("--back", "--forget")) else groups


def all_rows():
    rows = [Row(name, *rest) for name, layout in LAYOUTS.items()
            for rest in itertools.product(STORIES, layout.orders.split(), STORES, MODES)]
    return [row for row in rows if row.is_possible]


def long_sample():
    """Each layout with each story in each order, once."""
    return [random.Random(str(key)).choice(list(rows)) for key, rows in itertools.groupby(all_rows(), lambda row: row[:3])]


def sample():
    return [Row(*line.split()) for line in SAMPLE.strip().splitlines()]
