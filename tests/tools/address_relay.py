#!/usr/bin/env python3
"""address_relay.py [--certs DIR] ADDRESS PORT...: gives the servers on these ports of 127.0.0.1 another address.

The port of each connection is printed.
With --certs (see make_certs.sh) clients must use TLS, and the name that each asks for is printed.
"""
import argparse
import asyncio
import contextlib
import functools
import ssl


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
    writer.close()


async def relay(port: int, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
    print("connection", port, flush=True)
    from_server, to_server = await asyncio.open_connection("127.0.0.1", port)
    await asyncio.gather(copy(from_client, to_server), copy(from_server, to_client))


def tls_context(certs: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{certs}/server.pem", f"{certs}/server.key")
    context.set_alpn_protocols(["h2", "http/1.1"])
    context.sni_callback = lambda _socket, name, _context: print("SNI", name, flush=True)
    return context


async def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--certs")
    parser.add_argument("address")
    parser.add_argument("ports", type=int, nargs="+")
    args = parser.parse_args()
    tls = tls_context(args.certs) if args.certs else None
    for port in args.ports:
        await asyncio.start_server(functools.partial(relay, port), args.address, port, ssl=tls)
    print("ready", flush=True)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main())
