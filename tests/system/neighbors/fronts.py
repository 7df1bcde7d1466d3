"""A client for each front of a node, which takes one unit of a resource at a time, for refusals.py.

A method that takes something returns if the node admits it, and raises Refused otherwise.
"""
import base64
import ctypes
import json
import select
import socket
import struct
import time

import msgpack
import zmq
import zmq.utils.z85

from grpc_client import DATA, HEADERS, RST_STREAM, Connection, Message, frame

HERE = "127.0.0.1"
PATIENCE_S = 60


class Refused(Exception):
    """Its arguments are the status and the text."""


class Client:
    """One connection. The caller has a user, and at most one of a token and a password."""

    def __init__(self, node, user, token=None, password=None, source=HERE):
        self.node, self.user, self.token, self.password, self.source = node, user, token, password, source
        self.open()

    def connect(self, port):
        self.socket = socket.create_connection((HERE, port), PATIENCE_S, None if self.source == HERE else (self.source, 0))
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # no TIME_WAIT
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.node.tls:
            self.socket = self.node.tls[self.user].wrap_socket(self.socket)
        self.node.sockets.append(self.socket)


class Http(Client):
    multiplexes = False

    def open(self):
        self.connect(self.node.http_port)

    def send(self, line, body=""):
        basic = base64.b64encode(f"{self.user}:{self.password}".encode()).decode()
        credential = f"Basic {basic}" if self.password else self.token and f"Bearer {self.token}"
        field = f"Authorization: {credential}\r\n" if credential else ""
        self.socket.sendall(f"{line} HTTP/1.1\r\nHost: localhost\r\n{field}Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return self

    def answer(self, is_stream=False):
        """The body, or its first chunk. Of a stream that has begun, it reads nothing."""
        with self.socket.makefile("rb") as reader:
            status, fields = reader.readline()[9:12].decode(), {}
            if not status:
                raise ConnectionError
            while line := reader.readline().strip():
                fields.update([line.decode().lower().split(": ", 1)])
            if is_stream and status == "200":
                return b""
            body = reader.read(int(fields["content-length"]) if "content-length" in fields else int(reader.readline(), 16))
        if status not in ("200", "201", "404"):
            raise Refused(status, body.decode())
        return body

    def connection(self):
        self.send("GET /absent").answer()

    def watch(self, key="k"):
        self.send(f"GET /{key}?watch").answer(True)

    def heartbeat(self):
        self.send("GET /k?watch&heartbeat=15s").answer(True)

    def poll(self):
        """An admitted poll gets no response, so only the node's status shows it."""
        before = self.node.status()["requests_waiting"]
        self.connection()  # reads TLS's tickets, which would look like a response
        self.send("GET /absent?wait=60s")
        readable = select.poll()
        readable.register(self.socket, select.POLLIN)
        while self.node.status()["requests_waiting"] <= before:
            if readable.poll(20):
                self.answer()
                raise TimeoutError

    def backup(self):
        self.send("GET /-/snapshot").answer(True)

    def begin_login(self):
        self.send("GET /absent")

    def end_login(self):
        self.answer()


class Json(Http):
    def open(self):
        self.connect(self.node.etcd_port)

    def post(self, path, **body):
        return self.send("POST /v3/" + path, json.dumps(body))

    def stream(self, path, **body):
        first = self.post(path, **body).answer()
        if first.startswith(b'{"error"'):
            raise Refused("200", first.decode())
        if b'"canceled"' in first:
            raise Refused("canceled", json.loads(first)["result"]["cancel_reason"])

    def connection(self):
        self.post("kv/range", key="aw==").answer()

    def watch(self, key="k"):
        self.stream("watch", create_request={"key": base64.b64encode(key.encode()).decode()})

    def backup(self):
        self.stream("maintenance/snapshot")

    def begin_login(self):
        password, self.password = self.password, None
        self.post("auth/authenticate", name=self.user, password=password)


class Inflater:
    """Decodes HPACK with the nghttp2 that the node needs anyway."""
    library = ctypes.CDLL("libnghttp2.so.14")

    def __init__(self):
        self.state = ctypes.c_void_p()
        self.library.nghttp2_hd_inflate_new(ctypes.byref(self.state))

    def fields(self, block):
        fields, pair, flags = {}, (ctypes.c_size_t * 5)(), ctypes.c_int()
        while not flags.value & 1:
            used = self.library.nghttp2_hd_inflate_hd2(self.state, pair, ctypes.byref(flags), block, ctypes.c_size_t(len(block)), 1)
            assert used >= 0
            if flags.value & 2:
                fields[ctypes.string_at(pair[0], pair[2]).decode()] = ctypes.string_at(pair[1], pair[3]).decode()
            block = block[used:]
        self.library.nghttp2_hd_inflate_end_headers(self.state)
        return fields


class Grpc(Client):
    multiplexes = True

    def open(self):
        self.connect(self.node.etcd_port)
        metadata = [("grpc-timeout", "600S")] + ([("token", self.token)] if self.token else [])
        self.link, self.inflater = Connection(self.socket, metadata), Inflater()

    def answer(self):
        """The next data of any stream."""
        while True:
            kind, _, _, data = self.link.take_frame()
            fields = self.inflater.fields(data) if kind == HEADERS else {}
            if fields.get("grpc-status", "0") != "0":
                raise Refused("code " + fields["grpc-status"], fields["grpc-message"].replace("%25", "%"))
            if kind == RST_STREAM:
                raise Refused(f"RST_STREAM {data[3]}", "")
            if kind == DATA:
                return data

    def connection(self):
        """An unfinished call follows. Otherwise the count would depend on the time after which a connection is idle."""
        self.link.call("KV/Range", {1: b"k"})
        self.answer()
        busy = self.node.busy_links
        busy.append((time.monotonic(), self.link.call("KV/Range", ends=False)))
        while time.monotonic() - busy[0][0] > 15:  # the node would end the call after 30 s
            _, link = busy.pop(0)
            link.socket.sendall(frame(RST_STREAM, 0, link.stream, bytes(4)))
            busy.append((time.monotonic(), link.call("KV/Range", ends=False)))

    def watch(self, key="k"):
        """All watches of a connection share one stream, as in etcd's client."""
        if self.link.stream < 0:
            self.link.call("Watch/Watch", ends=False)
        self.link.send({1: {1: key.encode()}})
        if reason := Message(self.answer()[5:])[6]:
            raise Refused("canceled", reason.decode())

    def renewal(self):
        self.link.call("Lease/LeaseKeepAlive", {}, ends=False)  # of lease 0, which needs no write
        self.answer()

    def backup(self):
        self.link.call("Maintenance/Snapshot", {})
        self.answer()

    def begin_login(self):
        self.link.call("Auth/Authenticate", {1: self.user.encode(), 2: self.password.encode()})

    def end_login(self):
        self.answer()


class ZeroMq(Client):
    multiplexes = True
    context = zmq.Context()
    context.max_sockets = 8192

    def open(self):
        self.socket, self.id = self.context.socket(zmq.DEALER), 0
        self.socket.linger, self.socket.hwm, self.socket.reconnect_ivl = 0, 0, 1000 * PATIENCE_S
        if self.token:
            _, secret, server_key = self.token.split("_")
            self.socket.curve_secretkey, self.socket.curve_serverkey = bytes.fromhex(secret), bytes.fromhex(server_key)
            self.socket.curve_publickey = zmq.curve_public(zmq.utils.z85.encode(bytes.fromhex(secret)))
        self.monitor = self.socket.get_monitor_socket(zmq.EVENT_DISCONNECTED)
        self.socket.connect(f"tcp://{self.source}:0;{HERE}:{self.node.client_port}")
        self.node.sockets.append(self)

    def close(self):
        self.socket.disable_monitor()
        self.monitor.close()
        self.socket.close()

    def ask(self, *request):
        self.id += 1
        login = b"\xc1U" + f"{self.user}\0{self.password}\0".encode() if self.password else b""
        self.socket.send(login + msgpack.packb([self.id, *request]))
        return self

    def response(self):
        readable = zmq.select([self.socket, self.monitor], [], [], PATIENCE_S)[0]
        if self.socket not in readable:
            raise ConnectionError if readable else TimeoutError
        response = msgpack.unpackb(self.socket.recv())
        if response[1] not in ("ok", "created", "not_found"):
            raise Refused(response[1], json.dumps(response[7]))
        return response

    def answer(self):
        while (response := self.response())[0] != self.id:
            pass
        return response[6]

    def connection(self):
        self.ask("get", "absent").answer()

    def watch(self, key="k"):
        self.ask("watch", key, {"long_keys": True}).answer()

    def heartbeat(self):
        self.ask("watch", "k", {"heartbeat_ms": 15000}).answer()

    def poll(self):
        """A refusal would precede the response to the read that follows."""
        self.ask("get", "absent", {"wait_ms": 60000}).connection()

    def begin_login(self):
        self.ask("get", "absent", {"timeout_ms": 60000})

    def end_login(self):
        self.response()
