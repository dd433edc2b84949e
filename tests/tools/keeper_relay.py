"""A relay that makes a ZooKeeper server watch like ClickHouse Keeper.

    python3 keeper_relay.py LISTEN_PORT SERVER_PORT

- The events of a recursive watch have the path of the watch, not that of the
  znode that has changed.
- SetWatches reports changed children as changed data.
- An empty multiRead, which can crash Keeper, closes the connection.
"""

import asyncio
import struct
import sys
from collections.abc import Callable

MULTI_READ, SET_WATCHES, ADD_WATCH = 22, 101, 106
XID_EVENT, XID_SET_WATCHES = -1, -8
CHANGED, CHILD = 3, 4


class Connection:
    def __init__(self) -> None:
        self.recursive: list[bytes] = []
        self.set_watches = 0  # requests that await their reply

    def request(self, frame: bytes) -> bytes:
        (op,) = struct.unpack_from(">i", frame, 4)
        if op == MULTI_READ and frame[12]:
            raise ConnectionError("empty multiRead")
        if op == ADD_WATCH:
            self.recursive.append(frame[12:-4])
        self.set_watches += op == SET_WATCHES
        return frame

    def reply(self, frame: bytes) -> bytes:
        (xid,) = struct.unpack_from(">i", frame)
        self.set_watches -= xid == XID_SET_WATCHES
        if xid != XID_EVENT:
            return frame
        kind, state = struct.unpack_from(">ii", frame, 16)
        path = frame[28:]
        if kind == CHILD and self.set_watches > 0:
            kind = CHANGED
        path = next((w for w in self.recursive if path.startswith(w + b"/")), path)
        return frame[:16] + struct.pack(">iii", kind, state, len(path)) + path


async def forward(
    source: asyncio.StreamReader,
    sink: asyncio.StreamWriter,
    edit: Callable[[bytes], bytes],
) -> None:
    handshake = True
    try:
        while True:
            (size,) = struct.unpack(">i", await source.readexactly(4))
            frame = await source.readexactly(size)
            frame = frame if handshake else edit(frame)
            handshake = False
            sink.write(struct.pack(">i", len(frame)) + frame)
    except (asyncio.IncompleteReadError, ConnectionError):
        sink.close()


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    server_reader, server_writer = await asyncio.open_connection("127.0.0.1", int(sys.argv[2]))
    connection = Connection()
    await asyncio.gather(
        forward(reader, server_writer, connection.request),
        forward(server_reader, writer, connection.reply),
    )


async def main() -> None:
    listener = await asyncio.start_server(serve, "127.0.0.1", int(sys.argv[1]))
    print("listening", flush=True)
    await listener.serve_forever()


asyncio.run(main())
