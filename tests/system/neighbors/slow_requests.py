"""Long polls and slow uploads of one address, beside the requests of another (B5). Prints one word for each case."""
import resource
import select
import socket
import sys
import time

PORT = int(sys.argv[1])
LARGE = 1000 * 1000


def send(text, source="127.0.0.1"):
    connection = socket.create_connection(("127.0.0.1", PORT), 20, (source, 0))
    connection.sendall(text)
    return connection


def head(line, length=0):
    return b"%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n" % (line, length)


def status(connection):
    with connection:
        return connection.recv(4096)[9:12].decode()


def has_reply(connections):
    poll = select.poll()
    for connection in connections:
        poll.register(connection, select.POLLIN)
    return bool(poll.poll(0))


def count_waiting():
    with send(head(b"GET /-/status").replace(b"HTTP/1.1", b"HTTP/1.0")) as connection:
        return int(connection.makefile("rb").read().split(b'"requests_waiting":')[1].split(b",")[0])


def polls():
    """All of them get the value."""
    waiting = [send(head(b"GET /awaited?wait=60s")) for _ in range(5000)]
    deadline = time.monotonic() + 30
    while count_waiting() < len(waiting) and not has_reply(waiting) and time.monotonic() < deadline:
        time.sleep(0.1)
    status(send(head(b"PUT /awaited", 1) + b"x"))
    print([status(connection) for connection in waiting].count("200"))


def uploads(length, sent):
    """One address stalls uploads until it is refused. Another then writes a value of the same size."""
    stalled = []
    while len(stalled) < 5900 and not has_reply(stalled):
        for _ in range(50):
            stalled.append(send(head(b"PUT /stalled", length)))
            try:
                stalled[-1].sendall(bytes(sent))
            except ConnectionError:
                pass  # it is refused
        count_waiting()  # the node has read them
    began = time.monotonic()
    other = status(send(head(b"PUT /other/%d" % length, length) + bytes(length), "127.0.0.2"))
    print("limited" if len(stalled) < 5900 else "unlimited", other, "prompt" if time.monotonic() - began < 4 else "late")


def burst():
    """The client leaves its refused connections open."""
    held = [send(head(b"GET /awaited?wait=60s")) for _ in range(3000)]
    began = time.monotonic()
    other = status(send(head(b"PUT /beside"), "127.0.0.2"))
    print("limited" if has_reply(held) else "unlimited", other, "prompt" if time.monotonic() - began < 4 else "late")


def streams():
    """100,000 long polls over HTTP/2, all at once."""
    def frame(kind, flags, stream, body=b""):
        return len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + body
    fields = b"".join(bytes([0, len(name)]) + name + bytes([len(value)]) + value for name, value in (
        (b":method", b"GET"), (b":scheme", b"http"), (b":authority", b"localhost"), (b":path", b"/-/kv/none?wait=2s")))
    held = [send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0)) for _ in range(100)]
    for connection in held:
        connection.recv(4096)
    polls = b"".join(frame(1, 5, 2 * number + 1, fields) for number in range(1000))
    for connection in held:
        connection.sendall(polls)
    print(sum(bool(select.select([connection], [], [], 20)[0]) for connection in held))
    time.sleep(1)


resource.setrlimit(resource.RLIMIT_NOFILE, (6000, 6000))
if sys.argv[2] in ("polls", "burst", "streams"):
    globals()[sys.argv[2]]()
else:
    uploads(*((LARGE, 70000) if sys.argv[2] == "large" else (60000, 1)))
