"""A relay in front of ZooKeeper. A row can cut the link, count kvmirror's requests, step in before one of them, or fake a counter."""
import collections
import contextlib
import re
import socket
import struct
import threading

GET_ACL, PING = 6, 11
CVERSION_AT, CHILDREN_AT = 36, 56  # in a Stat


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def frames(connection):
    with connection.makefile("rb") as stream:
        while len(length := stream.read(4)) == 4:
            yield length + stream.read(int.from_bytes(length, "big"))


def hang_up(connection):
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


class Relay:
    def __init__(self, server_address, path="/"):
        """`withholds` and `before_next_request` apply to the requests for the ACL of `path`."""
        self.server_address = tuple(server_address.split(",")[0].split(":"))
        self.request = struct.pack(">ii", GET_ACL, len(path)) + path.encode()
        self.withholds = False
        self.is_down = False  # it closes new connections
        self.before_next_request = None  # a function
        self.before_each_request = None  # a function that gets the request's bytes
        self.aliases = {}  # bytes in a request -> as many other bytes
        self.cversions = {}  # the first bytes of a Stat -> a function, see fake_cversion()
        self.lock = threading.Lock()  # for the next two
        self.connections, self.opcodes = [], collections.Counter()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        in_background(self.accept)

    def cut(self):
        """To kvmirror the server is dead, until mend(). Other clients are not affected."""
        with self.lock:
            self.is_down = True
            while self.connections:
                hang_up(self.connections.pop())

    def mend(self):
        self.is_down = False

    def fake_cversion(self, stat, function):
        """Answers show function(cversion, number of children) for that znode, until its value changes.

        That also applies to the znodes that were created in the same transaction.
        """
        self.cversions = self.cversions | {struct.pack(">qqq", stat.czxid, stat.mzxid, stat.ctime): function}

    def counts(self):
        """The number of requests so far by opcode, without pings."""
        with self.lock:
            return collections.Counter({opcode: count for opcode, count in self.opcodes.items() if opcode != PING})

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            with self.lock:
                if self.is_down:
                    client.close()
                    continue
                server = socket.create_connection(self.server_address)
                self.connections += client, server
            in_background(self.forward, self.requests(client), server)
            in_background(self.forward, self.answers(server), client)

    def requests(self, client):
        """ZooKeeper answers in order, so a connection gets no further answers once one is withheld."""
        is_stalled = False
        for number, frame in enumerate(frames(client)):
            if number > 0:  # the first frame opens the session, and has no opcode
                with self.lock:
                    self.opcodes[int.from_bytes(frame[8:12], "big", signed=True)] += 1
            if hook := self.before_each_request:
                hook(frame)
            if frame[8:] == self.request:  # after the length and the xid
                action, self.before_next_request = self.before_next_request, None
                if action:
                    action()
                is_stalled |= self.withholds
            for name, alias in self.aliases.items():
                frame = frame.replace(name, alias)
            if not is_stalled:
                yield frame

    def answers(self, server):
        for frame in map(bytearray, frames(server)):
            for start, function in self.cversions.items():
                for stat in [found.start() for found in re.finditer(re.escape(start), frame)]:
                    cversion, children = (struct.unpack_from(">i", frame, stat + at)[0] for at in (CVERSION_AT, CHILDREN_AT))
                    struct.pack_into(">i", frame, stat + CVERSION_AT, function(cversion, children))
            yield frame

    @staticmethod
    def forward(messages, receiver):
        with contextlib.suppress(OSError):
            receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for message in messages:
                receiver.sendall(message)
        hang_up(receiver)


def behind_relay(tree):
    relay = Relay(tree.address)
    tree.address = relay.address
    return relay
