"""A played agent: the page as it is built into the program, and an API whose
answers the test sets.

    agent = PlayedAgent("build/generated/agent/admin/page.c")
    agent.status["routes"] = [route("app", "HELD", held_keys=5, hold="7")]
    browser.get(agent.url)
    agent.commands      what the page has sent: (path, body)
"""
import json
import re
import socket
import threading
import time
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from ports import free_port

TOKEN = "secret-of-the-test"


def now_ms():
    return int(time.time() * 1000)


def built_page(path):
    """The page and its Content-Security-Policy, read from the C file."""
    with open(path, encoding="ascii") as f:
        text = f.read()
    html, csp = text.split("page_csp[] =")
    page = bytes(int(h, 16) for h in re.findall(r"0x([0-9a-f]{2}),", html))
    return page, "".join(re.findall(r'"([^"]*)"', csp))


STATES = {"FOLLOWING": "in_sync", "STANDBY": "in_sync", "CUT": "switched",
          "RECONCILING": "copying", "BACKOFF": "retrying", "PAUSED": "paused",
          "FAILED": "needs_you", "HELD": "needs_you"}
LEVELS = {"needs_you": "needs_you", "retrying": "warning", "paused": "warning"}


def overview(state: str, reason: str | None = None, **members) -> dict:
    """The overview of a route that has been in this state for 17 minutes."""
    return {"state": state, "level": LEVELS.get(state, "fine"),
            "reason": reason, "since_ms": now_ms() - 1020000, "warnings": [],
            "reverse": None, **members}


def way(name: str, command: str) -> dict:
    """A way out that has a sentence and a command."""
    return {"name": name, "text": f"If you want to {name}",
            "steps": [{"text": "Look first.", "command": None},
                      {"text": None, "command": command}]}


def completed(r: dict) -> dict:
    """The route with an overview and advice, unless the test has set them."""
    ways = [way("release", f"kvmirror ctl release --hold {r['hold']}")]
    return {"overview": overview(STATES[r["phase"]], r["held"] or r["error"]),
            "advice": {"ways": ways} if r["hold"] else None, **r}


def route(name, phase="FOLLOWING", **members):
    """A route as /api/v1/status has it."""
    index = 4711
    answer = {
        "name": name, "phase": phase, "phase_since_ms": now_ms() - 3000000,
        "source": f"zk://zk1.example:2181/{name}",
        "target": f"etcd://etcd1.example:2379/copy/{name}",
        "seen": index, "applied": index, "saved": index - 3,
        "source_index": index, "lag_ms": 900, "keys": 1204, "leased": 0,
        "conflicts": 0, "quarantine": 0, "foreign": 0, "yielded": 0,
        "held_keys": 0, "held": None, "hold": None, "error": None,
        "error_ms": None, "seeded": True, "intents": 0,
        "updated_ms": now_ms(), "state": "/var/lib/kvmirror/mirror.db",
        "paused": None, "command": None, "progress": None, "written": 0,
        "written_bytes": 0, "counters": {"puts": 0, "deletes": 0},
        "primary": None, "left_alone": 0,
    }
    answer.update(members)
    return answer


class PlayedAgent:
    def __init__(self, page_c):
        self.page, self.csp = built_page(page_c)
        self.status = {
            "version": "0.1.0", "pid": 4711, "started_ms": now_ms() - 300000000,
            "state": "/var/lib/kvmirror/mirror.db",
            "state_absolute": "/var/lib/kvmirror/mirror.db",
            "config": "/etc/kvmirror/mirror.yaml", "config_error": None,
            "command_access": "token", "routes": [],
        }
        self.lists = {}         # (route, list) -> entries
        self.explained = {}     # key as bytes -> answer
        self.steps = {}         # route -> its last ten minutes
        self.error = None       # (code, text): what all of the API answers
        self.silent = None      # an Event: answers wait for it
        self.read_token = False  # reading wants the token, too
        self.commands = []
        self.asked = []         # paths of all GET requests to the API
        self.refused = []       # paths that were asked for without the token
        self.late = None        # called before a command is answered
        self.server = None
        self.port = free_port()
        self.start()

    def start(self):
        agent = self

        class Handler(_Handler):
            played = agent

        self.server = _Server(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self.server.serve_forever, args=(0.05,),
                         daemon=True).start()
        self.url = f"http://127.0.0.1:{self.port}/"

    def stop(self):
        """The agent ends; start() brings it back on the same port."""
        self.server.shutdown()
        self.server.server_close()
        self.server.close_connections()

    def find(self, name):
        return next((r for r in self.status["routes"] if r["name"] == name),
                    None)

    def command(self, name, what, body):
        """Answers (code, object)."""
        r = self.find(name)
        if r is None:
            return 404, {"error": "no route of that name"}
        if what == "pause":
            r.update(phase="PAUSED", phase_since_ms=now_ms(),
                     paused={"since_ms": now_ms(), "until_ms": None})
        elif what == "resume":
            r.update(phase="FOLLOWING", phase_since_ms=now_ms(), paused=None)
        elif what == "release":
            if body.get("hold") != r["hold"]:
                return 409, {"error": "the hold is another by now: look again"}
            r.update(phase="FOLLOWING", hold=None, held=None, held_keys=0,
                     doubt=None)
        elif what == "reconcile":
            r.update(command={"name": "reconcile", "since_ms": now_ms()})
        elif what == "cancel":
            r.update(command=None)
        return 200, {"ok": True, "route": r}


class _Server(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, *args):
        self.connections = []
        super().__init__(*args)

    def get_request(self):
        connection, address = super().get_request()
        self.connections.append(connection)
        return connection, address

    def close_connections(self):
        for connection in self.connections:
            try:
                connection.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass  # it has ended


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    played = None

    def log_message(self, *_):
        pass

    def send(self, code, body, kind="application/json", headers=()):
        if not isinstance(body, bytes):
            body = json.dumps(body).encode()
        self.send_response(code)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def is_refused(self, wants_token):
        p = self.played
        if p.silent is not None:
            p.silent.wait()
        if p.error is not None:
            self.send(p.error[0], {"error": p.error[1]})
            return True
        given = self.headers["Authorization"]
        if given is None and not wants_token or given == "Bearer " + TOKEN:
            return False
        p.refused.append(self.path)
        self.send(401, {"error": "this needs the token" if given is None
                        else "wrong token"})
        return True

    def do_GET(self):  # pylint: disable=invalid-name
        p = self.played
        url = urllib.parse.urlsplit(self.path)
        if url.path == "/":
            self.send(200, p.page, "text/html; charset=utf-8",
                      [("Content-Security-Policy", p.csp)])
            return
        p.asked.append(self.path)
        if self.is_refused(p.read_token):
            return
        parts = [urllib.parse.unquote(x) for x in url.path.split("/")[3:]]
        query = dict(urllib.parse.parse_qsl(url.query, encoding="latin-1"))
        if parts == ["status"]:
            routes = [completed(r) for r in p.status["routes"]]
            self.send(200, {**p.status, "routes": routes, "now_ms": now_ms()})
        elif len(parts) == 3 and parts[2] == "recent":
            self.send(200, {"steps": p.steps.get(parts[1], [
                {"ms": 10000, "written": 0, "lag_ms": 900}] * 60)})
        elif len(parts) == 3 and parts[2] == "key":
            key = query["key"].encode("latin-1")
            self.send(200, p.explained.get(key, {
                "route": parts[1], "explanation":
                    "not known: neither mirrored nor listed", "ledger": "none",
            }))
        elif len(parts) == 3:
            entries = p.lists.get((parts[1], parts[2]), [])
            at, n = int(query.get("after", 0)), int(query["limit"])
            more = at + n < len(entries)
            self.send(200, {"entries": entries[at:at + n],
                            "next": str(at + n) if more else None})
        else:
            self.send(404, {"error": "there is nothing here"})

    def do_POST(self):  # pylint: disable=invalid-name
        p = self.played
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.headers["Content-Type"] != "application/json":
            self.send(415, {"error": "Content-Type must be application/json"})
            return
        if p.late is not None:
            p.late()
        if self.is_refused(True):
            return
        p.commands.append((urllib.parse.unquote(self.path), body))
        _, _, _, _, name, what = self.path.split("/")
        self.send(*p.command(urllib.parse.unquote(name), what, body))
