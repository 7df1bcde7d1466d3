"""http_crowd.py PORT ETCD_PORT PID: prints the wrong replies to a crowd, and the most threads."""
import asyncio
import base64
import json
import os
import resource
import sys

PORT, ETCD_PORT, PID = map(int, sys.argv[1:])
CLIENTS = 600
ROUNDS = 4


async def ask(connection, line, body=b""):
    """Repeats a request that was not admitted in time."""
    reader, writer = connection
    framing = b"Content-Length: %d\r\n\r\n%s" % (len(body), body)
    while True:
        writer.write(line.encode() + b" HTTP/1.1\r\nHost: localhost\r\n" + framing)
        head = await reader.readuntil(b"\r\n\r\n")
        reply = await reader.readexactly(int(head.split(b"Content-Length: ")[1].split()[0]))
        if head.split()[1] != b"429":
            return reply


async def use_rest(connection, key, value):
    await ask(connection, f"PUT /{key}", value)
    return await ask(connection, f"GET /{key}?wait=10s&if-none-match=1000000")


async def use_gateway(connection, key, value):
    pair = {"key": base64.b64encode(key.encode()).decode()}
    put = dict(pair, value=base64.b64encode(value).decode())
    await ask(connection, "POST /v3/kv/put", json.dumps(put).encode())
    reply = await ask(connection, "POST /v3/kv/range", json.dumps(pair).encode())
    return base64.b64decode(json.loads(reply)["kvs"][0]["value"])


async def run_client(number, threads):
    port, use = (PORT, use_rest) if number % 2 else (ETCD_PORT, use_gateway)
    connection = await asyncio.open_connection("127.0.0.1", port)
    wrong = 0
    for i in range(ROUNDS):
        value = b"%d.%d" % (number, i)
        wrong += await use(connection, f"k{number}", value) != value
        threads.append(len(os.listdir(f"/proc/{PID}/task")))
    connection[1].close()
    return wrong


async def main():
    threads = []
    wrong = await asyncio.gather(*(run_client(number, threads) for number in range(CLIENTS)))
    print(sum(wrong), max(threads))


_, FILES = resource.getrlimit(resource.RLIMIT_NOFILE)
resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))
asyncio.run(main())
