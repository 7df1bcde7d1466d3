#!/usr/bin/python3
"""links.py FROM:TO...: carries the nodes' connections from each port FROM to port TO, and stalls them on command.

It loses and reorders nothing. Each line of input is a command, and the end of input ends it:
  hold PORT SECONDS   all connections to that port FROM stall
  trap TEXT SECONDS   within that time, the first connection that carries TEXT stalls for the rest of it
"""
import asyncio
import contextlib
import sys
import time

held_until = {}
traps = []


async def carry(source, sink, port):
    with contextlib.suppress(OSError), contextlib.closing(sink):
        while data := await source.read(1 << 18):
            until = held_until.get(port, 0)
            if traps and traps[0][0] in data:
                until = max(until, traps.pop()[1])
            if until > time.monotonic():
                await asyncio.sleep(until - time.monotonic())
            sink.write(data)
            await sink.drain()


async def listen(port, target):
    async def accept(source, sink):
        try:
            far_source, far_sink = await asyncio.open_connection("127.0.0.1", target)
        except OSError:
            sink.close()
            return
        await asyncio.gather(carry(source, far_sink, port), carry(far_source, sink, port))
    return await asyncio.start_server(accept, "127.0.0.1", port)


async def main():
    servers = [await listen(*map(int, pair.split(":"))) for pair in sys.argv[1:]]
    while line := await asyncio.to_thread(sys.stdin.readline):
        command, subject, seconds = line.split()
        until = time.monotonic() + float(seconds)
        if command == "hold":
            held_until[int(subject)] = until
        else:
            traps[:] = [(subject.encode(), until)]
    for server in servers:
        server.close()


asyncio.run(main())
