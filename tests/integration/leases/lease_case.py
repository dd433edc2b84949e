"""A row's trees, in any kinds of store. Everything else is as for the tables of znodes."""
import pathlib

from case import Case, Failure, await_that
from trees import KINDS


class LeaseCase(Case):
    def __init__(self, name, number):
        self.folder = pathlib.Path(name).resolve()
        self.folder.mkdir()
        self.number, self.meta_prefix = number, f"/meta{number}"
        self.settings, self.agents, self.faults = {}, [], []
        self.agent = self.old = self.new = None

    def tree(self, server, name):
        """Each kind of store has the servers KIND_old and KIND_new."""
        return KINDS[server.split("_")[0]](server, f"/row{self.number}{name}")

    def choose(self, source_kind, target_kind):
        self.old, self.new = self.tree(f"{source_kind}_old", "app"), self.tree(f"{target_kind}_new", "copy")

    def expect_equal(self, what, found, expected):
        self.expect(found == expected, f"{what}: {found} instead of {expected}")

    def await_content(self, tree, expected):
        try:
            await_that("it has caught up", lambda: tree.content() == expected)
        except Failure:
            raise Failure(f"{tree.uri()} has {tree.content()} instead of {expected}") from None
