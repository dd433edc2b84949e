#!/usr/bin/env python3
"""consul_relay.py PORT SERVER_PORT: makes a local Consul check names, as 1.22 does.

It also has two rules that no Consul has: "taboo" is refused in all names, and
"frozen" in those that are written. If the file `refuse` exists, it contains a
regular expression, and requests that match it get 400. While the file `old` exists,
all names pass. Requests wait while they match the expression in the file `stall`.
While the file `root` contains a token that may read everything, a full list of names
from which ACLs have removed keys says so, as it does since 1.11.
Unless the file `wal` exists, a write fails as it does in 1.22 if its values exceed one
entry of the raft log, and the second entry would begin with ")".
Each request is logged, and a blocking query also when it is passed on.
"""
import base64
import http.client
import http.server
import json
import pathlib
import re
import sys
import time
import urllib.parse


def is_odd(name, verb="get"):
    if "frozen" in name and verb not in ("get", "check-index"):
        return True
    return name.endswith(" ") or ".." in name.split("/") or "%20" in name or "taboo" in name


def refusal(line, path, operations):
    rule = pathlib.Path("refuse")
    if rule.exists() and re.search(rule.read_text().strip(), line):
        return 400, [], b"Bad Request"
    if pathlib.Path("old").exists():
        return None
    if any(is_odd(op["Key"], op["Verb"]) for op in operations):
        return 400, [], b"Invalid key in transaction: invalid key name"
    if is_odd(urllib.parse.unquote(path.split("?")[0])):
        return 500, [], b"invalid key name"
    return None


def log_failure(body, operations):
    values = b"".join(base64.b64decode(op.get("Value", "")) for op in operations) if operations else body
    if values[524150:].startswith(b")") and not pathlib.Path("wal").exists():
        return 500, [], b"raft apply failed: failed updating verifier state"
    return None


def is_stalled(line):
    try:
        return re.search(pathlib.Path("stall").read_text().strip(), line)
    except FileNotFoundError:
        return False


def ask(method, path, body, token):
    server = http.client.HTTPConnection("127.0.0.1", int(sys.argv[2]))
    server.request(method, path, body, {"X-Consul-Token": token} if token else {})
    if "index=" in path:
        sys.stderr.write(f"blocking {path}\n")
    answer = server.getresponse()
    headers = [h for h in answer.getheaders() if h[0].startswith("X-Consul")]
    return answer.status, headers, answer.read()


def is_filtered(path, headers, reply):
    """Does this list lack a key that existed at its index?"""
    root = pathlib.Path("root")
    if not ("?keys" in path or "?recurse" in path) or "separator=" in path or not root.exists():
        return False
    whole = ask("GET", path.split("?")[0] + "?recurse", b"", root.read_text().strip())[2]
    index = int(dict(headers)["X-Consul-Index"])
    listed = {entry if "?keys" in path else entry["Key"] for entry in json.loads(reply or "[]")}
    return any(p["CreateIndex"] <= index and p["Key"] not in listed for p in json.loads(whole or "[]"))


class Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self, body):
        status, headers, reply = ask(self.command, self.path, body, self.headers.get("X-Consul-Token"))
        if self.command == "GET" and status in (200, 404) and is_filtered(self.path, headers, reply):
            headers.append(("X-Consul-Results-Filtered-By-ACLs", "true"))
        return status, headers, reply

    def do_GET(self):
        size = int(self.headers.get("Content-Length", 0))
        if size > 1 << 30:
            sys.stderr.write("oversized\n")
            self.send_error(413)
            return
        body = self.rfile.read(size)
        operations = [op["KV"] for op in json.loads(body)] if self.path.startswith("/v1/txn") else []
        line = " ".join([self.command, self.path] + [f"{op['Verb']}:{op['Key']}" for op in operations])
        while is_stalled(line):
            time.sleep(0.01)
        status, headers, reply = refusal(line, self.path, operations) or log_failure(body, operations) or self.forward(body)
        sys.stderr.write(f"{status} {line}\n")
        self.send_response_only(status)
        for name, value in headers + [("Content-Length", len(reply))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply)

    do_PUT = do_DELETE = do_GET


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, request, client_address):
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


with Server(("127.0.0.1", int(sys.argv[1])), Relay) as relay:
    print("listening", flush=True)
    relay.serve_forever()
