"""balancer.py PORT SILENT_PORT NODE_PORT...: sends each HTTP request to the next node, without TLS.

SILENT_PORT drops packets, as a firewall does. A file named `fault` in the working directory changes the next
request that has the word after the fault's name, and is then deleted:

    504 WORD     the node gets the request, and the client an error page
    cut WORD     likewise, but the client's connection is closed
    move WORD    like cut, and `other/nodes` becomes `nodes`
    413 WORD     the node gets nothing

While a file `always` exists, it is the response to everything but /-/live. `nodes` replaces the list of ports.
A node that is silent for READ_TIMEOUT_S loses its request, which is noted in `timeouts`.
"""

import itertools
import re
import socket
import socketserver
import sys
import threading
from pathlib import Path

READ_TIMEOUT_S = 2.5
TURNS = itertools.count()
LOCK = threading.Lock()


def take_fault(request: bytes) -> str:
    with LOCK:
        fault = Path("fault")
        words = fault.read_text().split() if fault.exists() else []
        if not words or words[1].encode() not in request:
            return ""
        fault.unlink()
        return words[0]


def page(status: str) -> bytes:
    return f"HTTP/1.1 {status} Error\r\nContent-Length: 6\r\nConnection: close\r\n\r\n<html>".encode()


def pass_on_close(client: socket.socket, node: socket.socket) -> None:
    try:
        client.recv(1)
        node.shutdown(socket.SHUT_RDWR)
    except OSError:
        pass


class Handler(socketserver.StreamRequestHandler):
    def read_request(self) -> bytes:
        head = b"".join(itertools.takewhile(lambda line: line != b"\r\n", self.rfile))
        length = re.search(rb"Content-Length: (\d+)", head)
        head = head.replace(b"Connection: close\r\n", b"") + b"Connection: close\r\n\r\n"
        return head + self.rfile.read(int(length[1]) if length else 0)

    def forward(self, request: bytes, is_heard: bool) -> None:
        ports = Path("nodes").read_text().split() if Path("nodes").exists() else sys.argv[3:]
        port = int(ports[next(TURNS) % len(ports)])
        with socket.create_connection(("127.0.0.1", port), READ_TIMEOUT_S) as node:
            node.sendall(request)
            threading.Thread(target=pass_on_close, args=(self.connection, node), daemon=True).start()
            while data := node.recv(65536):
                self.wfile.write(data if is_heard else b"")

    def handle(self) -> None:
        request = self.read_request()
        fault = take_fault(request)
        try:
            if Path("always").exists() and b"/-/live" not in request:
                self.wfile.write(Path("always").read_bytes())
                return
            if fault != "413":
                self.forward(request, is_heard=not fault)
            if fault == "move":
                Path("other/nodes").rename("nodes")
            if fault.isdigit():
                self.wfile.write(page(fault))
        except TimeoutError:
            Path("timeouts").touch()
        except ConnectionRefusedError:
            self.wfile.write(page("502"))
        except OSError:
            pass


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 128


def main() -> None:
    # The kernel drops the handshakes of a listener whose queue is full.
    address = ("127.0.0.1", int(sys.argv[2]))
    with socket.create_server(address, backlog=0), socket.create_connection(address):
        Server(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()


if __name__ == "__main__":
    main()
