"""front.py PLAIN TLS FRONT: a proxy on the port FRONT, for a local server with a plain port and a TLS port.

It accepts both kinds of client, so that a URI can turn on TLS and keep its port. Without TLS, it also serves Consul
below /consul, and accepts the namespace and partition "default", as Consul Enterprise does.
"""
import asyncio
import contextlib
import re
import sys

PLAIN, TLS, FRONT = map(int, sys.argv[1:])
TLS_HANDSHAKE = b"\x16"
ONLY_FOR_PROXY = re.compile(rb"(?<= )/consul(?=/v1/)|&(ns|partition)=default")


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError):
        while data := await reader.read(65536):
            line, newline, rest = data.partition(b" HTTP/1.1\r\n")
            writer.write(ONLY_FOR_PROXY.sub(b"", line) + newline + rest if newline else data)
            await writer.drain()
    writer.close()


async def relay(from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
    first = await from_client.read(1)
    from_server, to_server = await asyncio.open_connection("127.0.0.1", TLS if first == TLS_HANDSHAKE else PLAIN)
    to_server.write(first)
    await asyncio.gather(copy(from_client, to_server), copy(from_server, to_client))


async def main() -> None:
    server = await asyncio.start_server(relay, "127.0.0.1", FRONT)
    print("ready", flush=True)
    await server.serve_forever()


asyncio.run(main())
