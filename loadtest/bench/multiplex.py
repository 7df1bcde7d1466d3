"""A minimal gRPC client that sends thousands of small calls in one burst, which grpcio is too slow for.

It decodes no header: a call has failed if its stream ends without a message."""
import asyncio
import ssl
import struct
from typing import Any, Optional

from clusters import LOOPBACK

DATA, HEADERS, RESET, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM = ACK = 1
END_HEADERS = INITIAL_WINDOW_SIZE = 4
WINDOW_BYTES = 1 << 30  # more than any load receives on one connection


def pack(text: str) -> str:
    """A string of HPACK, of up to 254 bytes."""
    return f"{len(text):c}{text}" if len(text) < 127 else f"\x7f{len(text) - 127:c}{text}"


class Connection(asyncio.Protocol):
    def __init__(self, scheme: str, token: str) -> None:
        self.fields = {":method": "POST", ":scheme": scheme, ":authority": "localhost", "te": "trailers",
                       "content-type": "application/grpc"} | ({"token": token} if token else {})
        self.is_open = True  # for new calls
        self.input = bytearray()
        self.streams: dict[int, asyncio.StreamReader] = {}
        self.window = 65535
        self.unsent: list[tuple[int, int, bytes]] = []

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        transport.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, WINDOW_BYTES))
        self.send(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_BYTES))

    def connection_lost(self, _: object) -> None:
        self.is_open = False
        for stream in self.streams.values():
            stream.feed_eof()

    def send(self, kind: int, flags: int, number: int, payload: bytes) -> None:
        self.transport.write(struct.pack(">IBI", len(payload) << 8 | kind, flags, number) + payload)

    def flush(self) -> None:
        while self.unsent and len(self.unsent[0][2]) <= self.window:
            self.window -= len(self.unsent[0][2])
            self.send(DATA, *self.unsent.pop(0))

    def data_received(self, data: bytes) -> None:
        self.input += data
        while len(self.input) >= (end := 9 + int.from_bytes(self.input[:3], "big")):
            (kind, flags, number), payload = struct.unpack_from(">BBI", self.input, 3), self.input[9:end]
            del self.input[:end]
            if kind == DATA:
                self.streams[number].feed_data(payload)
            elif kind == RESET or (kind == HEADERS and flags & END_STREAM):
                self.streams[number].feed_eof()
            elif kind in (SETTINGS, PING) and not flags & ACK:
                self.send(kind, ACK, 0, payload if kind == PING else b"")
            elif kind == GOAWAY:
                self.is_open = False
            elif kind == WINDOW_UPDATE and number == 0:
                self.window += int.from_bytes(payload, "big")
                self.flush()

    def open(self, method: str, *messages: bytes) -> asyncio.StreamReader:
        """The messages have at most 16 kB together."""
        number = 2 * len(self.streams) + 1
        fields = self.fields | {":path": f"/{method}" if "." in method else f"/etcdserverpb.{method}"}
        self.send(HEADERS, END_HEADERS, number, "".join(
            f"\0{pack(name)}{pack(value)}" for name, value in sorted(fields.items())).encode())
        self.unsent.append((0 if method == "Watch/Watch" else END_STREAM, number,
                            b"".join(struct.pack(">BI", 0, len(message)) + message for message in messages)))
        self.flush()
        return self.streams.setdefault(number, asyncio.StreamReader())

    async def call(self, method: str, message: bytes) -> Optional[bytes]:
        return await receive(self.open(method, message))


async def receive(stream: asyncio.StreamReader) -> Optional[bytes]:
    try:
        return await stream.readexactly(int.from_bytes(await stream.readexactly(5), "big"))
    except asyncio.IncompleteReadError:
        return None


async def connect(port: int, host: str = LOOPBACK, tls: Optional[ssl.SSLContext] = None, token: str = "") -> Connection:
    return (await asyncio.get_running_loop().create_connection(
        lambda: Connection("https" if tls else "http", token), host, port, ssl=tls))[1]
