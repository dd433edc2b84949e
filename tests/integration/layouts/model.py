"""What the manual promises for a layout: where each write arrives, and how healthy each route is.

Keys and trees are named SITE/PATH, as in table.py.
"""
import typing

FORWARD, REVERSED, FAILED_OVER, FAILED_BACK, FINISHED = "forward", "reversed", "failed over", "failed back", "finished"
NEXT_STATE = {
    (FORWARD, "cutover"): REVERSED,
    (FORWARD, "failover"): FAILED_OVER,
    (FORWARD, "failover --force"): FAILED_OVER,
    (REVERSED, "cutover --back"): FORWARD,
    (REVERSED, "cutover --finish"): FINISHED,
    (REVERSED, "failover --back"): FAILED_BACK,
    (FAILED_OVER, "cutover --forget"): FORWARD,
    (FAILED_OVER, "failover --rejoin"): REVERSED,
    (FAILED_BACK, "failover --rejoin"): FORWARD,
}


def site_of(name):
    return name.split("/")[0]


def stray_of(tree):
    """The key that an overlooked application writes at an old store."""
    return f"{tree}/stray_at_{site_of(tree)}"


class Flow(typing.NamedTuple):
    """A route or a reverse route that is running."""
    name: str
    source: str
    target: str
    excludes: str

    def copy_of(self, key):
        is_excluded = self.excludes and key.startswith(f"{self.source}{self.excludes}/")
        if is_excluded or not key.startswith(f"{self.source}/"):
            return None
        return self.target + key.removeprefix(self.source)


class Model:
    def __init__(self, routes):
        self.routes = list(routes)
        self.states = {route.name: FORWARD for route in routes}
        self.keys = {}
        self.dead_site = None  # the agents cannot reach it, but its applications can

    def switch(self, command, names):
        for name in names:
            self.states[name] = NEXT_STATE[self.states[name], command]
        self.catch_up()

    def set_dead_site(self, site):
        self.dead_site = site
        self.catch_up()

    def catch_up(self):
        for flow in self.flows():
            for key in [key for key in self.keys if flow.copy_of(key)]:
                self.write(key, self.keys[key])

    def routes_that_are(self, *states):
        return [route for route in self.routes if self.states[route.name] in states]

    def flows(self):
        forward = [Flow(*route) for route in self.routes_that_are(FORWARD)]
        return forward + [Flow(f"{route.name}-back", route.target, route.source, route.excludes) for route in self.routes_that_are(REVERSED)]

    def is_cut_off(self, flow):
        return self.dead_site in (site_of(flow.source), site_of(flow.target))

    def abandoned_trees(self):
        """The applications have left them, and nothing is copied back."""
        sources = {route.source for route in self.routes_that_are(FAILED_OVER, FINISHED)}
        return sources | {route.target for route in self.routes_that_are(FAILED_BACK)}

    def old_trees(self):
        return self.abandoned_trees() | {route.source for route in self.routes_that_are(REVERSED)}

    def primary_trees(self):
        trees = {tree for route in self.routes for tree in (route.source, route.target)}
        return trees - self.old_trees() - {flow.target for flow in self.flows()}

    def write(self, key, value):
        if value is None:
            self.keys.pop(key, None)
        else:
            self.keys[key] = value
        for flow in self.flows():
            if flow.copy_of(key) and not self.is_cut_off(flow):
                self.write(flow.copy_of(key), value)

    def health(self):
        """The levels that each route may have."""
        levels = {route.name: ["fine"] for route in self.routes}
        for route in self.routes_that_are(FAILED_OVER, FAILED_BACK):
            levels[route.name] = ["needs_person"]
        for flow in self.flows():
            if flow.source in self.abandoned_trees():
                levels[flow.name] = ["needs_person"]
            elif self.is_cut_off(flow):
                levels[flow.name] = ["fine", "degraded"]  # it may not have noticed yet
            else:
                levels[flow.name] = ["fine"]
        for route in self.routes_that_are(REVERSED):
            if stray_of(route.source) in self.keys:
                levels[route.name] = ["needs_person"]
            elif self.is_cut_off(route):
                levels[route.name] = ["fine", "needs_person"]  # without the primary, a new agent cannot see that a stray is undone
        return levels
