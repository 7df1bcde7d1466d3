#!/usr/bin/python3
"""Long and thin links on loopback.

relay.py COUNTER DELAY_MS BYTES_PER_S FROM:TO...

Carries connections from each port FROM to port TO. Bytes take DELAY_MS in each direction. All
connections to one port share BYTES_PER_S towards it (0: no limit). The file COUNTER has the
number of bytes that went towards these ports. The relay ends after RELAY_SECONDS (300).
"""
import asyncio
import os
import sys
import time

LIFE_SECONDS = int(os.environ.get("RELAY_SECONDS", 300))
PIECE_BYTES = 4096  # connections take turns on a thin link, as their packets would


class Link:
    def __init__(self, bytes_per_s):
        self.bytes_per_s = bytes_per_s
        self.busy_until = 0.0
        self.carried = 0

    async def occupy(self, count):
        self.carried += count
        if self.bytes_per_s:
            now = time.monotonic()
            # Sleeping late is made up for, but idle time is not saved up.
            self.busy_until = max(self.busy_until, now - 0.05) + count / self.bytes_per_s
            await asyncio.sleep(self.busy_until - now)


async def carry(source, sink, delay, link):
    queue = asyncio.Queue()

    async def deliver():
        while True:
            due, data = await queue.get()
            await asyncio.sleep(due - time.monotonic())
            if not data or sink.is_closing():
                return sink.close()
            sink.write(data)

    delivery = asyncio.create_task(deliver())
    try:
        while data := await source.read(PIECE_BYTES if link.bytes_per_s else 1 << 20):
            if delivery.done():
                break
            await link.occupy(len(data))
            queue.put_nowait((time.monotonic() + delay, data))
    except OSError:
        pass
    queue.put_nowait((time.monotonic() + delay, b""))
    await delivery


async def listen(port, target, delay, link):
    async def relay(source, sink):
        try:
            far_source, far_sink = await asyncio.open_connection("127.0.0.1", target)
        except OSError:
            return sink.close()
        await asyncio.gather(carry(source, far_sink, delay, link),
                             carry(far_source, sink, delay, Link(0)))

    return await asyncio.start_server(relay, "127.0.0.1", port)


async def main(counter, delay_ms, bytes_per_s, *pairs):
    links = [Link(int(bytes_per_s)) for _ in pairs]
    servers = [await listen(*map(int, pair.split(":")), int(delay_ms) / 1000, link)
               for pair, link in zip(pairs, links)]
    end = time.monotonic() + LIFE_SECONDS
    while time.monotonic() < end:
        with open(counter + ".new", "w") as file:
            print(sum(link.carried for link in links), file=file)
        os.replace(counter + ".new", counter)
        await asyncio.sleep(0.05)
    for server in servers:
        server.close()


asyncio.run(main(*sys.argv[1:]))
