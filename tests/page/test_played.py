"""The page over a played agent: states that are rare, and foreign text.

    KVPAGE      page.c, as the build has made it from page.html
"""
import os
import threading
import time
import unittest

from selenium.webdriver.common.keys import Keys

import browser
from played import TOKEN, PlayedAgent, now_ms, overview, route, way

MARKUP = "<img src=x onerror=document.title='bad'>\"'&lt;</script>"
ROWS = "#routes tbody"
RELEASE = "[data-way=release] pre"


class Played(browser.PageTest):
    def setUp(self):
        super().setUp()
        self.agent = PlayedAgent(os.environ["KVPAGE"])
        self.addCleanup(self.agent.stop)

    def open(self, *routes, at=""):
        self.agent.status["routes"] = list(routes)
        self.driver.get(self.agent.url + at)

    def names(self):
        """Of the routes in the table, those below the screen too."""
        return self.script("""
            return Array.from(document.querySelectorAll("#routes .name"))
              .filter((e) => e.checkVisibility()).map((e) => e.textContent)""")


class Routes(Played):
    def test_sick_first(self):
        error = "connect 10.0.0.7:2379: " + "refused; " * 40 + "the end"
        self.open(
            route("b-follows"), route("a-follows"),
            route("lacks", overview=overview(
                "in_sync", level="warning", warnings=["2 keys in quarantine"])),
            route("full", overview=overview("needs_you", "no space")),
            route("copies", "RECONCILING", seeded=False,
                  progress={"keys": 41, "bytes": 1, "total": 100,
                            "keys_per_s": 1, "left_s": 59}),
            route("paused", "PAUSED",
                  paused={"since_ms": now_ms(), "until_ms": None}),
            route("no-server", "BACKOFF", error=error),
            route("held", "HELD", held="many keys are missing", hold="1"),
            route("failed", "FAILED", error="denied"))
        self.see("#say", "3 need you, 3 warnings, 3 fine")
        self.assertEqual(self.texts("#say .warn"), ["3 warnings"])
        self.assertEqual(self.names(), [
            "failed", "full", "held", "no-server", "paused", "lacks", "copies",
            "a-follows", "b-follows"])
        self.assertEqual(self.texts("#routes .state")[2:8], [
            "Needs you", "Retrying", "Paused", "In sync", "Copying 41 %",
            "In sync"])
        self.assertEqual(len(self.all("#routes tbody.bad")), 3)
        self.assertEqual(len(self.all("#routes .good")), 2)
        self.assertEqual([t.strip() for t in self.texts("#routes .why p")], [
            "denied", "no space", "many keys are missing", error,
            "2 keys in quarantine"])
        self.see("#routes .stores", "zk://zk1.example:2181/full "
                 "\u2192 etcd://etcd1.example:2379/copy/full")
        self.script("location.hash = 'route=full'")
        self.see("#r-means", "For 17 min")
        self.see("#r-health.bad", "no space")

    def test_a_change_moves_the_row(self):
        self.open(route("a"), route("b"), route("c"))
        self.see("#say", "All 3 routes are fine")
        self.agent.find("c").update(phase="FAILED", error="denied")
        self.see("#say", "1 needs you, 2 fine")
        self.assertEqual(self.names(), ["c", "a", "b"])
        self.agent.status["routes"].pop(0)
        self.see("#say", "1 needs you, 1 fine")
        self.assertEqual(self.names(), ["c", "b"])

    def test_empty(self):
        self.open()
        self.see("#say", "This agent has no routes")
        self.see("#none", "kvmirror ctl reload --state /var/lib/kvmirror/")
        self.assertEqual(self.texts("table"), [])

    def test_filter(self):
        self.open(*[route(f"app-{i}") for i in range(30)],
                  route("app-held", "HELD", hold="1"),
                  route("db-held", "HELD", hold="1"))
        self.see("#say", "2 need you, 30 fine")
        self.click("#say a:first-child")
        self.see("#shown", "2 of 32 routes")
        self.assertEqual(self.names(), ["app-held", "db-held"])
        self.type("#name", "DB")
        self.see("#shown", "1 of 32 routes")
        self.assertEqual(self.names(), ["db-held"])
        self.assertIn("#level=needs_you&name=DB", self.driver.current_url)
        self.driver.refresh()
        self.see("#shown", "1 of 32 routes")
        self.assertEqual(self.names(), ["db-held"])
        self.agent.find("db-held").update(phase="FOLLOWING", hold=None)
        self.see("#shown", "0 of 32 routes")
        self.click("#all")
        self.until("all routes", lambda: len(self.names()) == 32)

    def test_200_routes(self):
        self.open(*[route(f"r{i}") for i in range(200)], at="?#name=none")
        self.see("#shown", "0 of 200 routes")
        ms = self.script("""
            location.hash = "";
            const begin = performance.now();
            draw();
            document.body.getBoundingClientRect();
            return performance.now() - begin""")
        self.assertEqual(self.names(), [f"r{i}" for i in range(200)])
        print(f"200 routes drawn in {ms:.0f} ms")

        self.until("the first plot", lambda: self.all("#routes .plot path"))
        self.assertNotIn("/api/v1/routes/r199/recent", self.agent.asked)

    def test_plot(self):
        step = {"ms": 10000, "written": 0, "lag_ms": 900}
        self.agent.steps = {
            "busy": [{**step, "written": 5000, "lag_ms": 42000},
                     *[{**step, "written": 250}] * 59],
            "new": [step] * 3}
        self.open(route("busy"), route("new"))
        self.until("the rates", lambda: [
            t.strip() for t in self.texts("#routes .rate")] == ["25", "0"])
        self.assertEqual(self.script("""
            return Array.from(document.querySelectorAll("#routes .plot"))
              .map((p) => [p.classList.contains("flat"),
                           p.firstChild.getBBox().width])"""),
                         [[False, 600], [True, 30]])
        self.click(f"{ROWS} a")
        self.see("#lag-top", "0.9 s now, at most 42 s in 10 minutes")
        self.see("#rate-top", "25 now, at most 500 in 10 minutes")
        self.see("#lag-scale", "42 s")
        self.see("#rate-scale", "500")
        self.script("location.hash = 'route=new'")
        self.see("#lag-top", "in the 30 s since the route started")
        # At some of these widths, only one heading wraps.
        for width in range(800, 1300, 100):
            self.look(width)
            lag, rate = self.all("#lag-plot, #rate-plot")
            self.assertEqual(lag.rect["y"], rate.rect["y"], width)


class OneRoute(Played):
    def held(self, n):
        """A route that is held, with the first of its keys."""
        self.agent.lists["it's held", "held"] = [
            {"key": f"/key/{i}", "time_ms": now_ms(), "index": 1,
             "foreign": False} for i in range(n)]
        return route("it's held", "HELD", hold="77", held_keys=n, keys=400,
                     held="many keys are missing")

    def await_question(self):
        n = len(self.agent.asked)
        while len(self.agent.asked) == n:
            time.sleep(0.05)

    def test_release(self):
        self.open(self.held(120), route("other"))
        self.click(f"{ROWS} a")
        self.see("#hold-size", "120 keys of 400 would be deleted at the target")
        self.see(RELEASE, "--hold 77")
        self.see("#hold-names", "/key/7")
        self.click("[data-order=release]")
        self.see("#ask-text", "120 keys will be deleted at etcd://etcd1.example")
        # While the agent looks at a wrong token, the page goes on asking.
        self.agent.late = self.await_question
        self.type("#token", "wrong" + Keys.ENTER)
        self.see("#ask-error", "wrong token")
        self.assertEqual(self.agent.commands, [])
        self.assertEqual(self.agent.refused,
                         ["/api/v1/routes/it%27s%20held/release"])
        self.type("#token", TOKEN)
        self.click("#ask-yes")
        self.see("#r-state", "In sync")
        self.assertEqual(self.agent.commands, [
            ("/api/v1/routes/it's held/release", {"hold": "77"})])
        self.assertEqual(self.texts("#r-hold"), [])

    def test_doubt(self) -> None:
        doubt = {"cause": "mark", "overwrites": 30, "deletes": 2}
        self.open(route("a", "HELD", hold="77", held=MARKUP, doubt=doubt),
                  at="#route=a&list=held")
        self.see("#hold-size", "30 keys would be overwritten and 2 deleted")
        self.see("#r-health", MARKUP)
        self.see("#r-means", "Nothing is written")
        self.see("[data-list=held]", "Held 32")
        self.see("#list-end", "32 keys; kvmirror diff lists them.")
        self.assertEqual(self.texts("#hold-deletes"), [])
        self.click("[data-order=release]")
        self.see("#ask-text", "30 keys would be overwritten and 2 deleted at etcd:")
        self.type("#token", TOKEN + Keys.ENTER)
        self.see("#r-state", "In sync")
        self.assertEqual(self.agent.commands,
                         [("/api/v1/routes/a/release", {"hold": "77"})])

    def test_replaced(self) -> None:
        file = {"file_values": 30, "file_ms": now_ms(), "command": "kvmirror sync " + MARKUP}
        replaced = {"values": 31, "file": "/x.sqlite", "overwrites": "source", "bring_back": [file]}
        self.agent.lists["a", "replaced"] = [
            {"key": "/db", "time_ms": now_ms(), "file": "/x.sqlite"}]
        self.open(route("a", replaced=replaced), at="#route=a&list=replaced")
        self.see("#replaced-size", "30 values saved")
        self.see("#replaced-text", "(overwrites the source)")
        self.see("#replaced-text", "the 30 values")
        self.see("#replaced-line", "kvmirror sync " + MARKUP)
        self.see("#route", "/db")
        self.see("#route", "/x.sqlite")
        replaced.update(forgotten_ms=1, file_values=7, bring_back=[])
        self.see("#replaced-size", "7 values saved")
        self.see("#replaced-rehearsal", "rehearsal")
        self.until("no command", lambda: self.texts("#replaced-line") == [])
        replaced.update(file=None, bring_back=[])  # the file has expired
        self.until("no box", lambda: self.texts("#r-replaced") == [])

    def test_another_hold(self):
        self.open(self.held(120), at="#route=it%27s%20held")
        self.click("[data-order=release]")
        self.see("#ask-text", "120 keys")
        # The hold is another before the command arrives.
        command = self.agent.command

        def late(name, what, body):
            self.agent.find(name)["hold"] = "78"
            return command(name, what, body)

        self.agent.command = late
        self.type("#token", TOKEN + Keys.ENTER)
        self.see("#ask-error", "the hold is another by now")
        self.click("#ask-no")
        self.see(RELEASE, "--hold 78")
        self.assertEqual(self.agent.find("it's held")["phase"], "HELD")

    def test_old_store_changed(self):
        old = {"changed": 2, "overwritten": 0, "unchecked": None,
               "keys": [{"kind": "created", "key": MARKUP},
                        {"kind": "deleted", "key": "/gone"}]}
        self.open(route("a"), route("app", "CUT", old_store=old,
                                    overview=overview("needs_you")))
        self.see("#say .bad", "1 needs you")
        self.click(f"{ROWS} a")
        self.see("#old-store-title", "changed 2 keys at the old store")
        self.see("#old-store-keys", "deleted /gone")
        old.update(changed=0, keys=[])
        self.until("no box", lambda: self.texts("#r-old-store") == [])

    def test_standby(self):
        ha = {"role": "standby", "leader": MARKUP, "phase": "FOLLOWING", "error": None}
        app = route("app", "STANDBY", ha=ha)
        self.open(route("a"), app)
        self.see("#say", "All 2 routes are fine")
        self.see(ROWS, "The leader is " + MARKUP)
        # Trouble at the leader must show here, too.
        ha.update(phase="HELD")
        app.update(hold="7", held_keys=9, overview=overview("needs_you"))
        self.see("#say .bad", "1 needs you")
        self.click(f"{ROWS} a")
        self.see("#r-means", "This agent is a standby")
        self.see("#r-stores", MARKUP)
        self.see(RELEASE, "--hold 7")

    def test_failover(self):
        primary = {"store": "etcd://new", "way_back": "waiting", "since_ms": 0,
                   "old_store_answers": False}
        ways = [way("forget", MARKUP), way("rejoin", "kvmirror x")]
        self.open(route("app", "CUT", primary=primary, advice={"ways": ways},
                        overview=overview("needs_you")), at="#route=app")
        self.see("#r-means", "The old store is down.")
        self.see("#r-stores", "etcd://new, since 1970")
        self.assertEqual(self.texts("#ways p, #route pre"), [
            "If you want to forget", "Look first.", MARKUP,
            "If you want to rejoin", "Look first.", "kvmirror x"])
        self.assertEqual(self.texts("[data-order]"), [])

    def test_switched(self) -> None:
        primary = {"store": "etcd://new", "way_back": "running", "since_ms": 0}
        app = route("app", "CUT", keys=0, primary=primary,
                    overview=overview("needs_you", reverse="app-back"))
        self.open(app, route("app-back", "HELD", hold="7", keys=212))
        self.see("#say", "1 needs you")
        self.see("[data-label=keys]", "212")
        self.assertEqual(self.names(), ["app"])
        self.click(f"{ROWS} a")
        self.click("[data-order=release]")
        self.type("#token", TOKEN + Keys.ENTER)
        self.until("the release", lambda: self.agent.commands)
        self.assertEqual(self.agent.commands,
                         [("/api/v1/routes/app-back/release", {"hold": "7"})])
        primary.update(way_back="finished")
        app.update(overview=overview("switched"))
        self.see("#r-means", "The switch is final.")
        self.assertEqual(self.texts("#r-keys"), [])

    def test_cutover_under_way(self):
        self.open(route("a", command={"name": "cutover",
                                      "since_ms": now_ms() - 180000}))
        self.see("#routes .why p", "A cutover has been in progress for 3 min.")
        self.click(f"{ROWS} a")
        self.see("#r-command", "3 min ago and still in progress: cutover")
        self.see("#r-command button", "Cancel command")

    def test_last_outage(self):
        outage = {"since_ms": 0, "ended_ms": 300000, "side": "target",
                  "error": MARKUP}
        self.open(route("a", outage=outage), at="#route=a")
        self.see("#r-outage", "Last outage at the target: 5 min, until 1970")
        self.see("#outage-text", MARKUP)
        outage.update(ended_ms=None)
        self.until("no past outage", lambda: not self.texts("#r-outage"))

    def test_warnings(self) -> None:
        warned = overview("in_sync", level="warning", warnings=[MARKUP, "two"])
        self.open(route("a", overview=warned), route("b"), at="#route=a")
        self.see("#r-health.warn", MARKUP)
        self.see("#r-health.warn", "two")
        self.script("location.hash = 'route=b'")
        self.see("#r-name", "b")
        self.assertEqual(self.texts("#r-health"), [])

    def test_no_zeros(self) -> None:
        self.open(route("a", written=80, written_bytes=390), at="#route=a")
        self.see("#r-keys", "Mirrored")
        self.assertEqual(self.texts("#r-keys dd"), ["1,204", "80 keys (390 B)"])

    def test_stray_servers(self) -> None:
        strays = [{"side": "target", "server": "etcd-0:2379"}]
        self.open(route("a", stray_servers=strays), route("b"), at="#route=a")
        self.see("#servers-which", "Repair or remove: etcd-0:2379 (target)")
        self.script("location.hash = 'route=b'")
        self.see("#r-name", "b")
        self.assertEqual(self.texts("#r-servers"), [])

    def test_conflict_holds(self):
        self.open(route("a", "HELD", held="a conflict at /x", conflicts=1),
                  at="#route=a")
        self.see("#r-health", "a conflict at /x")
        self.assertEqual(self.texts("[data-order=release]"), [])

    def test_pause_with_open_write(self) -> None:
        paused = {"since_ms": 1, "until_ms": None, "outcome_unknown": True}
        self.open(route("a", "PAUSED", paused=paused), at="#route=a")
        self.see("#r-means", "the outcome of an earlier write is unknown")

    def test_commands(self):
        self.open(route("a"), at="#route=a")
        self.click("[data-order=pause]")
        self.see("#ask-text", "stops writing to etcd://etcd1.example")
        self.type("#ask-time", "an hour")
        self.type("#token", TOKEN + Keys.ENTER)
        self.see("#r-state", "Paused")
        self.assertEqual(self.texts("[data-order=pause]"), [])
        # The token is asked for once, also after a reload.
        self.driver.refresh()
        for order, shown in (("resume", "In sync"),
                             ("reconcile", "reconcile"), ("cancel", "")):
            self.click(f"[data-order={order}]")
            self.see("#ask-title", "a")
            self.assertEqual(self.texts("#ask-token"), [])
            self.click("#ask-yes")
            self.until(f"{order} to be sent", lambda o=order: any(
                path.endswith("/" + o) for path, _ in self.agent.commands))
            self.see("#route", shown)
        self.assertEqual(
            [(path.split("/")[-1], body) for path, body in self.agent.commands],
            [("pause", {"for": "1h"}), ("resume", {}), ("reconcile", {}),
             ("cancel", {})])
        self.until("no command in progress",
                   lambda: self.texts("#r-command") == [])

    def test_progress(self):
        self.open(route("a", "RECONCILING", seeded=False, progress={
            "keys": 250000, "bytes": 3 << 20, "total": 1000000,
            "keys_per_s": 20400, "left_s": 37}), at="#route=a")
        self.see("#r-state", "Copying 25 %")
        self.see("#progress-text", "250,000 keys \u00b7 3.0 MiB \u00b7 "
                 "20,400 keys per second \u00b7 about 37 s left")
        self.agent.find("a")["progress"].update(total=None, left_s=None,
                                                keys_per_s=None)
        self.see("#progress-share", "250,000 keys")
        self.assertEqual(self.texts("progress"), [])

    def test_no_such_route(self):
        self.open(route("a"), at="#route=b")
        self.see("#r-state", "This agent has no route with that name.")
        self.assertEqual(self.texts("#route button"), [])


class Keys_(Played):  # pylint: disable=invalid-name
    ODD = [
        {"key": "/" + MARKUP}, {"key": "/new\nline\u202eturned"},
        {"key": "/100%41"}, {"key_b64": "L2J5dGVzL/+A"}, {"key": "/\u00fcber"},
        {"key": "/long/" + "x" * 994}, {"key": ""},
    ]
    SHOWN = ["/" + MARKUP, "/new%0Aline%E2%80%AEturned", "/100%41",
             "/bytes/%FF%80", "/\u00fcber", "/long/" + "x" * 994, "empty name"]

    def test_any_name(self):
        self.agent.lists["a", "quarantine"] = [
            {**key, "reason": MARKUP, "time_ms": now_ms(), "stale": True}
            for key in self.ODD]
        self.open(route("a", "BACKOFF", quarantine=7, error=MARKUP + "y" * 990),
                  route(MARKUP), route("n" * 300))
        for width in (1280, 360):
            self.look(width)
            self.driver.get(self.agent.url + f"?{width}")
            self.see(ROWS, MARKUP)
            self.assert_fits()
            self.click(f"{ROWS} .num a")
            self.see("#list-end", "7 keys in total.")
            self.assertEqual(self.texts("#entries .key"), self.SHOWN)
            self.assertEqual(self.texts("#entries td:nth-child(2)"),
                             [MARKUP + "; the target has an older value"] * 7)
            self.assert_fits()
            self.assertEqual(self.all("img"), [])
            self.assertNotEqual(self.driver.title, "bad")

    def test_short_keys_do_not_wrap(self):
        self.agent.lists["a", "quarantine"] = [
            {"key": "/services/web/config", "reason": "too large; " * 60,
             "time_ms": 1, "stale": False}]
        self.open(route("a", quarantine=1), at="#route=a&list=quarantine")
        self.see("#list-end", "1 key in total.")
        for width in (1280, 360):
            self.look(width)
            self.assertEqual(self.script(
                "return document.querySelector('#entries .key')"
                ".getClientRects().length"), 1)

    def test_pages(self):
        self.agent.lists["a", "foreign"] = [
            {"key": f"/{i:03d}"} for i in range(250)]
        self.open(route("a", foreign=250), at="#route=a")
        self.click("[data-list=foreign]")
        self.see("#list-end", "100 keys shown; there are more.")
        self.click("#more")
        self.see("#list-end", "200 keys shown; there are more.")
        self.click("#more")
        self.see("#list-end", "250 keys in total.")
        self.assertEqual(self.texts("#entries .key"),
                         [f"/{i:03d}" for i in range(250)])
        self.assertEqual(self.texts("#more"), [])
        self.click("[data-list=conflicts]")
        self.see("#list-end", "The list is empty.")
        self.assertEqual(self.texts("#entries .key"), [])

    def test_what_verify_found(self):
        self.agent.lists["a", "differences"] = [
            {"key": "/gone", "kind": "missing", "time_ms": 1},
            {"key": "/other", "kind": "changed", "time_ms": 1}]
        found = {"ended_ms": now_ms(), "keys": 3001, "running": None,
                 "missing": 1, "extra": 2, "changed": 4}
        self.open(route("a", verify=found), at="#route=a")
        self.see("#r-keys", "Compared with the source")
        self.see("#r-keys dd", "3,001, ")
        self.see("[data-list=differences]", "Differences 7")
        self.click("[data-list=differences]")
        self.see("#list-end", "2 keys in total.")
        self.assertEqual(self.texts("#entries td:not(:last-child)"),
                         ["/gone", "missing", "/other", "changed"])
        found["running"] = {"keys": 1500, "total": 3001}
        self.see("#r-keys dd", "1,500 of about 3,001 so far")

    def test_explain(self):
        self.agent.lists["a", "quarantine"] = [
            {"key_b64": "L2J5dGVzL/+A", "reason": "name", "time_ms": 1,
             "stale": False}]
        self.agent.explained = {
            b"/a b%2F&c": {"explanation": "mirrored", "ledger": "owned", "row": {
                "source_index": 12, "version": 3, "hash": "0f", "leased": False},
                           "quarantine": None},
            b"/bytes/\xff\x80": {"explanation": "cannot be copied",
                                 "deleted": {"time_ms": 0, "why": MARKUP}}}
        self.open(route("a", quarantine=1), at="#route=a&list=quarantine")
        self.type("#key", "/a b%2F&c" + Keys.ENTER)
        self.see("#explained", "mirrored")
        self.assertEqual(self.texts("#explained dt, #explained dd"), [
            "Position in the source's history", "12",
            "Last known version at the target", "3"])
        self.click("#entries button")
        self.see("#explained", "cannot be copied")
        self.see("#explained", MARKUP)
        self.see("#explained", "1970-01-01T00:00:00Z")


class Trouble(Played):
    def test_agent_gone(self):
        self.open(route("a", keys=987654))
        self.see(ROWS, "987,654")
        self.agent.stop()
        self.see("#say", "The agent is not responding")
        self.see("#gone", "The last response arrived")
        self.see("#gone", "kvmirror status --state /var/lib/kvmirror/mirror.db")
        self.assertNotIn("987,654", self.texts("body")[0])
        self.agent.start()
        self.see(ROWS, "987,654")
        self.assertEqual(self.texts("#gone"), [])

    def test_agent_stands_still(self):
        self.open(route("a", keys=987654), at="#route=a")
        self.see("#r-keys", "987,654")
        self.agent.silent = threading.Event()
        self.addCleanup(self.agent.silent.set)
        self.see("#say", "The agent is not responding")
        self.assertNotIn("987,654", self.texts("body")[0])

    def test_agent_says_no(self):
        self.agent.error = (503, "the agent is stopping")
        self.open(route("a"))
        self.see("#gone", "It reports: the agent is stopping.")
        self.agent.error = None
        self.see("#say", "The route is fine")

    def test_reading_wants_the_token(self):
        self.agent.read_token = True
        self.open(route("a"))
        self.see("#login", "this needs the token")
        self.type("#login-token", "wrong" + Keys.ENTER)
        self.see("#login-error", "wrong token")
        self.script("document.getElementById('login-token').value = ''")
        self.type("#login-token", TOKEN + Keys.ENTER)
        self.see("#say", "The route is fine")

    def test_token_of_before(self):
        """The agent's token was changed. Reading needs none."""
        self.open(route("a"))
        self.script("sessionStorage.setItem('token', 'of before')")
        self.driver.refresh()
        self.see("#say", "The route is fine")
        self.assertEqual(self.agent.refused, ["/api/v1/status"])

    def test_configuration_refused(self):
        self.agent.status["config_error"] = "mirror.yaml:7: " + MARKUP
        self.open(route("a"))
        self.see("#config", "mirror.yaml:7: " + MARKUP)

    def test_not_while_hidden(self):
        self.open(route("a"))
        self.see("#say", "The route is fine")
        self.addCleanup(self.driver.set_window_rect, 0, 0, 1280, 900)
        self.driver.minimize_window()
        self.until("a hidden page", lambda: self.script(
            "return document.hidden && !asked"))
        n, begin = len(self.agent.asked), self.script(
            "return performance.now()")
        self.until("time for three questions", lambda: self.script(
            "return performance.now() - arguments[0] > 3 * EVERY", begin))
        self.assertEqual(len(self.agent.asked), n)
        self.driver.set_window_rect(0, 0, 1280, 900)
        self.until("a question once it is seen again",
                   lambda: len(self.agent.asked) > n)


class Looks(Played):
    # The ratio of contrast of each text that is seen, and its background.
    CONTRAST = """
        const rgb = (s) => s.match(/[\\d.]+/g).map(Number);
        const light = (s) => rgb(s).slice(0, 3).map((c) => c / 255)
          .map((c) => c <= .04045 ? c / 12.92 : ((c + .055) / 1.055) ** 2.4)
          .reduce((sum, c, i) => sum + c * [.2126, .7152, .0722][i], 0);
        const ground = (e) => !e ? "rgb(255, 255, 255)"
          : rgb(getComputedStyle(e).backgroundColor)[3] === 0
            ? ground(e.parentElement) : getComputedStyle(e).backgroundColor;
        const faint = [];
        const walk = document.createTreeWalker(document.body, 4);
        for (let t = walk.nextNode(); t; t = walk.nextNode()) {
          const e = t.parentElement;
          if (!t.data.trim() || !e.checkVisibility()) continue;
          const [a, b] = [getComputedStyle(e).color, ground(e)].map(light);
          const ratio = (Math.max(a, b) + .05) / (Math.min(a, b) + .05);
          if (ratio < 4.5) faint.push(t.data + " " + ratio.toFixed(1));
        }
        return faint"""

    def test_contrast(self):
        self.agent.status["config_error"] = "mirror.yaml:7"
        self.open(route("a", "HELD", hold="1", held_keys=3, held="missing",
                        quarantine=1),
                  route("b", "BACKOFF", error="refused"),
                  route("c", "PAUSED", paused={"since_ms": 1, "until_ms": 2}),
                  route("d", error="before", error_ms=now_ms()))
        for scheme in ("light", "dark"):
            self.look(scheme=scheme)
            for at, seen in (("", ROWS), ("#route=a&list=held", "#list-end"),
                             ("#route=b", "#r-health")):
                self.driver.get(self.agent.url + "?" + scheme + at)
                self.see(seen, "")
                self.assertEqual(self.script(self.CONTRAST), [], scheme + at)

    def test_keyboard(self):
        self.open(route("a", "FAILED", error="denied"), route("b"))
        self.see("#say", "1 needs you, 1 fine")
        focus = "return document.activeElement.textContent"
        body = self.all("body")[0]
        for wanted in ("1 needs you", "1 fine", "", "a"):
            self.driver.switch_to.active_element.send_keys(Keys.TAB)
            self.assertEqual(self.script(focus), wanted)
        self.assertNotEqual(self.script(
            "return getComputedStyle(document.activeElement).outlineStyle"),
                            "none")
        self.driver.switch_to.active_element.send_keys(Keys.ENTER)
        self.see("#r-name", "a")
        self.until("focus on the route", lambda: self.script(focus) == "a")
        self.click("[data-order=pause]")
        self.until("the dialog", lambda: self.texts("#ask"))
        self.driver.switch_to.active_element.send_keys(Keys.ESCAPE)
        self.until("no dialog", lambda: not self.texts("#ask"))
        self.assertEqual(self.agent.commands, [])
        self.assertTrue(body.is_displayed())

    def test_phone(self):
        self.look(360, 740)
        self.open(route("a", "HELD", hold="1", held_keys=3, held="missing"),
                  *[route(f"route-with-a-longer-name-{i}") for i in range(9)])
        self.see(ROWS, "missing")
        self.assert_fits()
        self.click(f"{ROWS} a")
        self.see(RELEASE, "release")
        self.assert_fits()
        self.click("[data-order=release]")
        self.see("#ask-text", "3 keys will be deleted")
        self.assert_fits()


if __name__ == "__main__":
    unittest.main(verbosity=2)
