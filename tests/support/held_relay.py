#!/usr/bin/env python3
"""held_relay.py PORT TARGET_PORT BYTES: relays one connection on loopback, and holds it once.

After the target has sent BYTES, the relay prints "held", and waits for a line on stdin.
"""
import select
import socket
import sys

port, target_port, hold_bytes = map(int, sys.argv[1:])
listener = socket.create_server(("127.0.0.1", port))
print("listening", flush=True)
client, _ = listener.accept()
target = socket.create_connection(("127.0.0.1", target_port))
relayed = 0
while ready := select.select([client, target], [], [], 60)[0]:
    data = ready[0].recv(65536)
    if not data:
        break
    if ready[0] is target:
        if relayed < hold_bytes <= relayed + len(data):
            print("held", flush=True)
            sys.stdin.readline()
        relayed += len(data)
    (client if ready[0] is target else target).sendall(data)
