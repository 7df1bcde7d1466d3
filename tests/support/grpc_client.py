"""gRPC for the tests: protobuf by field number, Connection on a bare socket, and Channel on grpcio.

A method is a path, or short for one of etcdserverpb, such as "KV/Put". A request is anything that pack() takes.
"""
import struct

# ---- protobuf


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    if isinstance(value, int):
        return varint(number << 3) + varint(value % 2**64)
    data = pack(value)
    return varint(number << 3 | 2) + varint(len(data)) + data


def pack(message):
    """Encodes bytes, a message of the protobuf library, or {field number: an int or any of these}."""
    if isinstance(message, dict):
        return b"".join(field(*each) for each in message.items())
    return message if isinstance(message, bytes) else message.SerializeToString()


class Message:
    """A decoded message, whose fields are read by number."""

    def __init__(self, data):
        self.data, self.at, self.fields = data, 0, {}
        while self.at < len(data):
            tag, value = self.take(), self.take()
            if tag & 7 == 2:
                value, self.at = data[self.at : self.at + value], self.at + value
            self.fields.setdefault(tag >> 3, []).append(value)

    def take(self):
        number, shift = 0, 0
        while True:
            byte = self.data[self.at]
            number, shift, self.at = number | (byte & 127) << shift, shift + 7, self.at + 1
            if byte < 128:
                return number

    def __getitem__(self, number):
        return self.fields.get(number, [0])[0]

    def all(self, number):
        return [Message(data) for data in self.fields.get(number, [])]

    def part(self, number):
        return Message(self[number] or b"")

    @property
    def revision(self):
        return self.part(1)[3]


# ---- bare sockets, for clients that stop reading, ignore limits or come in thousands

DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE = 3, 4
FRAME_BYTES, FIRST_WINDOW, WIDE_WINDOW = 16384, 65535, 1 << 30


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


MAGIC = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
PREFACE = MAGIC + frame(SETTINGS, 0, 0)
# After this one, flow control never holds back a response.
WIDE_PREFACE = (MAGIC + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, WIDE_WINDOW)) +
                frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WIDE_WINDOW)))


def path_of(method):
    return method if method.startswith("/") else "/etcdserverpb." + method


def headers(stream, method, metadata=(), kind="grpc"):
    """The frame that opens a stream. Each value must be shorter than 127 bytes."""
    fields = [(":method", "POST"), (":scheme", "http"), (":authority", "localhost"), (":path", path_of(method)),
              ("content-type", "application/" + kind), *metadata]
    return frame(HEADERS, END_HEADERS, stream, "".join(f"\0{len(k):c}{k}{len(v):c}{v}" for k, v in fields).encode())


def framed(*requests):
    return b"".join(struct.pack(">BI", 0, len(data)) + data for data in map(pack, requests))


class Connection:
    """Sends at once, whatever the node's limits are, and reads only on demand. `stream` is the newest one."""

    def __init__(self, socket, metadata=()):
        self.socket, self.metadata, self.stream, self.input = socket, metadata, -1, bytearray()
        socket.sendall(WIDE_PREFACE)

    def post(self, path, data, kind="json", ends=True):
        self.stream += 2
        self.socket.sendall(headers(self.stream, path, self.metadata, kind) + frame(DATA, ends, self.stream, data))
        return self

    def call(self, method, *requests, ends=True):
        return self.post(method, framed(*requests), "grpc", ends)

    def send(self, request):
        self.socket.sendall(frame(DATA, 0, self.stream, framed(request)))
        return self

    def take_frame(self):
        while len(self.input) < (end := 9 + int.from_bytes(self.input[:3], "big")):
            if not (more := self.socket.recv(65536)):
                raise ConnectionError("the node has closed the connection")
            self.input += more
        taken = *struct.unpack_from(">BBI", self.input, 3), bytes(self.input[9:end])
        del self.input[:end]
        return taken

    def answer(self):
        """The next data of the newest stream; empty if it ends without."""
        while True:
            kind, flags, stream, payload = self.take_frame()
            if stream == self.stream and (kind in (DATA, RST_STREAM) or kind == HEADERS and flags & END_STREAM):
                return payload if kind == DATA else b""


class FlowControlledConnection(Connection):
    """Like a real client, it waits at the limit of streams and at the end of a window."""

    def __init__(self, socket):
        super().__init__(socket)
        self.streams_max, self.windows, self.replies = 1, {0: FIRST_WINDOW}, {}

    def read_until(self, holds):
        while not holds():
            kind, flags, stream, payload = self.take_frame()
            if kind == SETTINGS and not flags & ACK:
                self.streams_max = dict(struct.iter_unpack(">HI", payload)).get(MAX_CONCURRENT_STREAMS, self.streams_max)
                self.socket.sendall(frame(SETTINGS, ACK, 0))
            elif kind == WINDOW_UPDATE:
                self.windows[stream] += int.from_bytes(payload, "big")
            elif kind == DATA:
                self.replies[stream] += payload

    def post(self, path, data, kind="json", ends=True):
        self.read_until(lambda: len(self.replies) < self.streams_max)
        self.stream += 2
        self.windows[self.stream], self.replies[self.stream] = FIRST_WINDOW, bytearray()
        self.socket.sendall(headers(self.stream, path, self.metadata, kind))
        while data:
            part, data = data[:FRAME_BYTES], data[FRAME_BYTES:]
            for stream in 0, self.stream:
                self.read_until(lambda: self.windows[stream] >= len(part))
                self.windows[stream] -= len(part)
            self.socket.sendall(frame(DATA, ends and not data, self.stream, part))
        return self

    def responses(self, count):
        """The next messages of the newest stream."""
        got, data = [], self.replies[self.stream]
        for _ in range(count):
            self.read_until(lambda: len(data) >= 5 + int.from_bytes(data[1:5], "big"))
            got.append(bytes(data[5:5 + int.from_bytes(data[1:5], "big")]))
            del data[:5 + len(got[-1])]
        return got


# ---- grpcio


class Channel:
    """`ca` is a file, and `settings` are grpcio's without "grpc.". A failed call raises grpc.RpcError."""

    def __init__(self, address, timeout=None, ca=None, **settings):
        import grpc  # only here, because `make check` runs without it
        settings.update(enable_http_proxy=0, max_receive_message_length=-1)
        options = [("grpc." + name, value) for name, value in settings.items()]
        self.address, self.timeout = address, timeout
        if ca:
            with open(ca, "rb") as file:
                self.channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(file.read()), options)
        else:
            self.channel = grpc.insecure_channel(address, options)

    def close(self):
        self.channel.close()

    def invoke(self, function, request, token=None, **options):
        return function(request, metadata=[("token", token)] if token else [], **{"timeout": self.timeout, **options})

    def call(self, method, request, parse=Message, **options):
        return self.invoke(self.channel.unary_unary(path_of(method), pack, parse), request, **options)

    def start(self, method, request, parse=Message, **options):
        """Returns a future."""
        return self.invoke(self.channel.unary_unary(path_of(method), pack, parse).future, request, **options)

    def stream(self, method, request, parse=Message, **options):
        """Returns an iterator of the responses to one request, or to an iterator of requests."""
        shape = self.channel.stream_stream if hasattr(request, "__next__") else self.channel.unary_stream
        return self.invoke(shape(path_of(method), pack, parse), request, **options)
