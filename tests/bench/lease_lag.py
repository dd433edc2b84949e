"""lease_lag.py SOURCE TARGET PREFIX KEYS_ON_A_LEASE: the median delay of a leased put between two etcds, in ms.

It lasts from the source's answer until the event at the target. The user is root, with the password rootpw.
"""
import base64
import http.client
import json
import statistics
import sys
import time

PUTS = 200


class Etcd:
    def __init__(self, address):
        self.connection, self.headers = http.client.HTTPConnection(address, timeout=60), {}
        self.headers = {"Authorization": self.ask("auth/authenticate", name="root", password="rootpw")["token"]}

    def stream(self, path, **fields):
        self.connection.request("POST", f"/v3/{path}", json.dumps(fields), self.headers)
        return self.connection.getresponse()

    def ask(self, path, **fields):
        return json.load(self.stream(path, **fields))


def encode(text):
    return base64.b64encode(text.encode()).decode()


def main(source_address, target_address, prefix, keys_on_a_lease):
    source, delays = Etcd(source_address), []
    events = Etcd(target_address).stream("watch", create_request={"key": encode(f"{prefix}/"), "range_end": encode(f"{prefix}0")})
    events.readline()
    for number in range(PUTS):
        if number % int(keys_on_a_lease) == 0:
            lease = source.ask("lease/grant", TTL=3600)["ID"]
        source.ask("kv/put", key=encode(f"{prefix}/lag{number}"), value=encode(str(time.time())), lease=lease)
        began = time.monotonic()
        events.readline()
        delays.append(time.monotonic() - began)
    print(f"{statistics.median(delays) * 1000:.2f}")


main(*sys.argv[1:])
