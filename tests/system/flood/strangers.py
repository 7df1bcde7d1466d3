"""What strangers send to the ports of one secure node on loopback, for clients.py."""
import collections
import contextlib
import itertools
import os
import random
import socket
import ssl
import struct
import threading
import time

import msgpack
import zmq
from zmq.utils import z85

HOST = "127.0.0.1"
ADDRESSES = 200  # half of the connections come from so many, the others from the clients' own
TIMEOUT = 2
LATE_SECONDS = 60  # that a busy machine may add
IP_BIND_ADDRESS_NO_PORT = 24


def connect(port, source=HOST, timeout=TIMEOUT):
    connection = socket.socket()
    # A reset leaves no port in TIME_WAIT, which other tests would miss.
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.settimeout(timeout)
    connection.bind((source, 0))
    connection.connect((HOST, port))
    return connection


def open_tls(ca):
    tls = ssl.create_default_context(cafile=ca)
    tls.set_ecdh_curve("prime256v1")  # the system's choice may take ten times as long
    return tls


def open_curve(context, port, secret_key, server_key):
    dealer = context.socket(zmq.DEALER)
    dealer.linger = 0
    dealer.curve_secretkey = secret_key
    dealer.curve_publickey = zmq.curve_public(z85.encode(secret_key))
    dealer.curve_serverkey = server_key
    dealer.connect(f"tcp://{HOST}:{port}")
    return dealer


def tls_openings(tls):
    """The bytes after which a stranger falls silent."""
    output = ssl.MemoryBIO()
    try:
        tls.wrap_bio(ssl.MemoryBIO(), output, server_hostname=HOST).do_handshake()
    except ssl.SSLWantReadError:
        pass
    hello = output.read()
    record = b"\x16\x03\x01\x40\x00"
    huge_hello = record + b"\x01\x01\xff\xff" + bytes(16380) + record + bytes(16000)
    long_head = b"GET /web/k HTTP/1.1\r\nHost: " + b"x" * 30000
    return [b"", hello[:1], long_head, hello[:-1], b"", hello, long_head, huge_hello, os.urandom(3000),
            b"\x16" + os.urandom(3000), b"PUT /web/k HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nx"]


def https_openings(server_key):
    """The same, after a whole handshake."""
    unknown = f"Authorization: Bearer cs1_{os.urandom(32).hex()}_{server_key.hex()}\r\n"
    slow = "Content-Length: 60000\r\n\r\nx"

    def request(line, rest):
        return f"{line} HTTP/1.1\r\nHost: {HOST}\r\n{rest}".encode()

    return [b"", os.urandom(3000),
            request("GET /web/k", "X: " + "x" * 30000),
            request("GET /-/live", "\r\n") * 500,
            request("GET /-/live", slow),
            request("GET /-/ready", "Transfer-Encoding: chunked\r\n\r\n9\r\nx"),
            request("PUT /web/k", slow),
            request("PUT /web/k", unknown + slow),
            request("PUT /web/k?nonsense", unknown + slow),
            request("PUT /-/tokens/mine", unknown + slow),
            request("GET /web/never?wait=60s", unknown + "\r\n"),
            request("GET /web/?watch", unknown + "\r\n"),
            request("GET /web/k?consistency=local&min-revision=999999999&timeout=60s", unknown + "\r\n")]


def curve_openings(context, server_key):
    """The same for a ZeroMQ port. The client port accepts the HELLO, which is recorded from libzmq."""
    def greeting(mechanism):
        return (b"\xff" + bytes(8) + b"\x7f\x03\x01" + mechanism).ljust(64, b"\0")

    with socket.create_server((HOST, 0)) as server:
        with open_curve(context, server.getsockname()[1], os.urandom(32), server_key):
            with server.accept()[0] as connection:
                connection.sendall(greeting(b"CURVE"))
                hello = connection.recv(64 + 202, socket.MSG_WAITALL)

    def frame(size):
        return b"\x06" + struct.pack(">Q", size) + b"\x08INITIATE" + bytes(30000)

    return [b"", hello[:11], hello[:64], hello[:-1], hello, hello + frame(1 << 40), hello + frame(1000000),
            hello[:64] + frame(1000000), greeting(b"NULL") + frame(1000000), os.urandom(3000),
            hello + os.urandom(3000)]


class Flood:
    """Threads that each open RATE * SECONDS connections at most at their rate, and keep the latest open."""

    def __init__(self, seconds):
        self.seconds = seconds
        self.deadline = time.monotonic() + seconds + LATE_SECONDS
        self.kept = []
        self.threads = []
        self.counts = collections.Counter()

    def add(self, name, rate, kept_max, open_one, choices):
        thread = threading.Thread(target=self.run, args=(name, rate, kept_max, open_one, choices))
        thread.start()
        self.threads.append(thread)

    def run(self, name, rate, kept_max, open_one, choices):
        kept = collections.deque()
        self.kept.append(kept)
        started = time.monotonic()
        for count, choice in zip(range(rate * self.seconds), itertools.cycle(choices)):
            time.sleep(max(0, started + count / rate - time.monotonic()))
            if time.monotonic() >= self.deadline:
                break
            try:
                kept.append(open_one(choice))
                self.counts[name] += 1
            except OSError:
                pass  # a node may refuse a stranger at any point
            if len(kept) > kept_max:
                kept.popleft().close()

    def add_raw(self, name, port, rate, kept_max, openings, tls=None):
        def open_one(opening):
            source = random.choice([HOST, f"127.0.1.{random.randint(1, ADDRESSES)}"])
            connection = connect(port, source)
            if tls:
                connection = tls.wrap_socket(connection, server_hostname=HOST)
            connection.setblocking(False)
            try:
                connection.send(opening)
            except OSError:
                pass
            return connection

        self.add(name, rate, kept_max, open_one, openings)

    def add_unknown_keys(self, name, context, port, server_key):
        def open_one(key):
            dealer = open_curve(context, port, os.urandom(32), key)
            # A socket that is refused already has no queue, and would wait for one forever.
            with contextlib.suppress(zmq.Again):
                dealer.send(msgpack.packb([1, "put", b"web/stranger", b"v"]), zmq.DONTWAIT)
            return dealer

        self.add(name, 5, 5, open_one, [server_key, os.urandom(32)])

    def join(self):
        for thread in self.threads:
            thread.join()
        for connection in itertools.chain(*self.kept):
            connection.close()
        return self.counts


def flood(port, ca, server_key, seconds):
    """Returns the number of connections of each kind."""
    os.nice(10)  # real strangers have processors of their own
    tls = open_tls(ca)
    with zmq.Context() as context:
        curve = curve_openings(context, server_key)
        # Two cores must run three floods beside three nodes. A node that gets too little processor
        # time for all handshakes drops some of its clients', too.
        threads = Flood(seconds)
        threads.add_raw("half-open", port, 250, 3500, tls_openings(tls))
        for _ in range(4):
            threads.add_raw("HTTPS", port, 6, 150, https_openings(server_key), tls)
        for name, offset in ("peer port", 10000), ("client port", 20000):
            threads.add_raw(name, port + offset, 100, 2000, curve)
            threads.add_unknown_keys("unknown keys", context, port + offset, server_key)
        return threads.join()
