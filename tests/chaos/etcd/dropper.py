"""A client whose valid calls are cancelled or dropped at any byte. It writes only below r/."""
import base64
import contextlib
import json
import socket
import ssl
import struct
import time

from grpc_client import DATA, PREFACE, RST_STREAM, frame, framed, headers
from messages import M, prefix

CANCEL = 8
NO_LEASE = 1 << 40


def encoded(data):
    return base64.b64encode(data).decode()


class Dropper:
    def __init__(self, load):
        self.load, self.cluster = load, load.cluster
        self.count = 0

    def draw_call(self, dice, lease):
        load = self.load
        creates = [M.Watch(create=dict(prefix(dice.choice([b"k/", b"q/", b"b/"])), start=load.past(dice), prev=1))
                   for _ in range(2)]
        return dice.choice([
            ("Watch/Watch", creates + [M.Watch(progress={}), M.Watch(cancel=dict(n=0))]),
            ("Lease/LeaseKeepAlive", [M.Number(n=NO_LEASE)] * dice.choice([1, 70])),
            ("KV/Range", [M.Range(**prefix(dice.choice([b"k/", b"m/", b"b/"])),
                                               revision=dice.choice([0, load.past(dice)]))]),
            ("KV/Txn", [M.Txn(**load.txn(dice, []))]),
            ("KV/Put", [M.Put(key=b"r/p", value=b"x", prev=1)]),
            ("/v3lockpb.Lock/Lock", [M.Lock(name=b"r/l", lease=lease)]),
            ("/v3electionpb.Election/Campaign", [M.Lock(name=b"r/l", lease=lease)]),
            ("/v3electionpb.Election/Observe", [M.Lock(name=b"r/l")])])

    def draw_grpc(self, dice, lease):
        pieces = [PREFACE]
        for stream in range(1, 2 * dice.randint(1, 6), 2):
            path, messages = self.draw_call(dice, lease)
            metadata = [("grpc-timeout", dice.choice(["2m", "20m", "9S"])), *self.cluster.metadata]
            pieces += [headers(stream, path, metadata), frame(DATA, dice.randrange(2), stream, framed(*messages))]
            if dice.random() < .6:
                pieces.append(frame(RST_STREAM, 0, dice.randrange(1, stream + 1, 2), struct.pack(">I", CANCEL)))
        return pieces

    def draw_http(self, dice, lease):
        """Returns the ports by node, and the pieces."""
        watch = dict(key=encoded(b"b"), range_end=encoded(b"l"), start_revision=self.load.past(dice))
        line, message = dice.choice([
            ("POST /v3/watch", dict(create_request=watch)),
            ("POST /v3/lock/lock", dict(name=encoded(b"r/l"), lease=lease)),
            ("POST /v3/election/observe", dict(name=encoded(b"r/l"))),
            ("POST /v3/kv/range", dict(key=encoded(b"b/"), range_end=encoded(b"b0"))),
            ("POST /v3/lease/keepalive", dict(ID=NO_LEASE)),
            ("GET /k/?watch", None), ("GET /r/none?wait=2s", None), ("GET /b/", None)])
        body = json.dumps(message) if message else ""
        token = f"Authorization: Bearer {self.cluster.token}\r\n" if self.cluster.tls else ""
        head = f"{line} HTTP/1.1\r\nHost: localhost\r\n{token}Content-Length: {len(body)}\r\n\r\n"
        ports = self.cluster.etcd_ports if message else self.cluster.http_ports
        return ports, [head.encode(), body.encode()] * dice.randint(1, 2)

    def send(self, dice, port, protocol, pieces):
        connection = socket.create_connection(("127.0.0.1", port), .5)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", dice.randrange(2), 0))
        if self.cluster.tls:
            context = ssl.create_default_context(cafile=f"{self.cluster.directory}/ca.pem")
            context.set_alpn_protocols([protocol])
            connection = context.wrap_socket(connection, server_hostname="127.0.0.1")
        with connection:
            for piece in pieces:
                connection.sendall(piece)
                time.sleep(dice.choice([0, 0, 0, .0003, .003]))
            if dice.random() < .2:
                connection.shutdown(socket.SHUT_WR)
            time.sleep(dice.choice([0, .001, .01, .1]))
        self.count += 1

    def run(self, dice):
        while not self.load.is_stopping:
            lease = dice.choice(self.load.leases[-3:] or [1])
            protocol = dice.choice(["h2", "h2", "http/1.1"])
            if protocol == "h2":
                ports, pieces = self.cluster.etcd_ports, self.draw_grpc(dice, lease)
            else:
                ports, pieces = self.draw_http(dice, lease)
            if dice.random() < .2:
                pieces[-1] = pieces[-1][:dice.randint(0, len(pieces[-1]))]
            with contextlib.suppress(OSError):  # the node may be down
                self.send(dice, ports[dice.choice(self.cluster.members)], protocol, pieces)
            time.sleep(.03)
