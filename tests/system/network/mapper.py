#!/usr/bin/python3
"""Port mappings and load balancers.

mapper.py HOST:PORT=HOST:PORT[,HOST:PORT...] ...

Carries each connection to the next target of its list that accepts it. Prints a line once it
listens, and ends after five minutes.
"""
import asyncio
import collections
import sys


async def copy(reader, writer):
    try:
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
    except OSError:
        pass
    writer.close()


async def listen(mapping):
    address, targets = mapping.split("=")
    targets = collections.deque(targets.split(","))

    async def carry(reader, writer):
        targets.rotate(-1)
        for target in list(targets):
            try:
                far_reader, far_writer = await asyncio.open_connection(*target.split(":"))
            except OSError:
                continue
            await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))
            break
        writer.close()

    return await asyncio.start_server(carry, *address.split(":"))


async def main():
    servers = [await listen(mapping) for mapping in sys.argv[1:]]
    print(len(servers), flush=True)
    await asyncio.sleep(300)


asyncio.run(main())
