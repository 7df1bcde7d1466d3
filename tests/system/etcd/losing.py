"""losing.py PORT TARGET TEXT SECONDS: a proxy on loopback that loses one response.

It passes on the first request that contains TEXT. That connection then stays silent for SECONDS, and is closed.
It ends after two minutes.
"""
import select
import socket
import sys
import time

port, target, text, seconds = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3].encode(), float(sys.argv[4])
listener = socket.create_server(("127.0.0.1", port))
print("listening", flush=True)
partners = {}
end = time.monotonic() + 120
while time.monotonic() < end:
    for ready in select.select([listener, *partners], [], [], 1)[0]:
        if ready is listener:
            client, node = listener.accept()[0], socket.create_connection(("127.0.0.1", target))
            partners.update({client: node, node: client})
        elif ready in partners:
            try:
                data = ready.recv(65536)
                partners[ready].sendall(data)
            except OSError:
                data = b""
            if text and text in data:
                time.sleep(seconds)
                print("lost", flush=True)
                text = data = b""
            if not data:
                partner = partners.pop(ready)
                del partners[partner]
                partner.close()
                ready.close()
