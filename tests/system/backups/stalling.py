"""stalling.py PORT TARGET BYTES: a proxy on loopback for a node that hangs in a transfer.

It passes on BYTES of the node's answers, over all connections, and then nothing. The connections
stay open. It ends after two minutes.
"""
import select
import socket
import sys
import time

port, target, left = (int(word) for word in sys.argv[1:])
listener = socket.create_server(("127.0.0.1", port))
print("listening", flush=True)
partners = {}
nodes = set()
end = time.monotonic() + 120
while left > 0 and time.monotonic() < end:
    for ready in select.select([listener, *partners], [], [], 1)[0]:
        if ready is listener:
            client = listener.accept()[0]
            node = socket.create_connection(("127.0.0.1", target))
            partners.update({client: node, node: client})
            nodes.add(node)
        elif ready in partners:
            try:
                data = ready.recv(65536)
                partners[ready].sendall(data)
            except OSError:
                data = b""
            left -= len(data) if ready in nodes else 0
            if not data:
                partner = partners.pop(ready)
                del partners[partner]
                partner.close()
                ready.close()
print("stalled", flush=True)
time.sleep(max(0, end - time.monotonic()))
