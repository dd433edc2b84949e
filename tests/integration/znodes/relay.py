"""A relay in front of a ZooKeeper server, which lets a row step in when kvmirror asks for the ACL of one znode."""
import contextlib
import socket
import struct
import threading

GET_ACL = 6


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def frames(connection):
    with connection.makefile("rb") as stream:
        while len(length := stream.read(4)) == 4:
            yield length + stream.read(int.from_bytes(length, "big"))


class Relay:
    def __init__(self, server_address, path):
        self.server_address = tuple(server_address.split(",")[0].split(":"))
        self.request = struct.pack(">ii", GET_ACL, len(path)) + path.encode()
        self.withholds = False
        self.is_down = False  # it closes new connections
        self.before_next_request = None  # a function
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        in_background(self.accept)

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            if self.is_down:
                client.close()
                continue
            server = socket.create_connection(self.server_address)
            in_background(self.forward, self.requests(client), server)
            in_background(self.forward, frames(server), client)

    def requests(self, client):
        """ZooKeeper answers in order, so a connection gets no further answers once one is withheld."""
        is_stalled = False
        for frame in frames(client):
            if frame[8:] == self.request:  # after the length and the xid
                action, self.before_next_request = self.before_next_request, None
                if action:
                    action()
                is_stalled |= self.withholds
            if not is_stalled:
                yield frame

    @staticmethod
    def forward(messages, receiver):
        with contextlib.suppress(OSError):
            receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for message in messages:
                receiver.sendall(message)
        with contextlib.suppress(OSError):
            receiver.shutdown(socket.SHUT_RDWR)
