"""relay.py PORT NODE_PORT: a TCP relay on loopback that interferes with one kind of request.

The file `plan` in the working directory has an operation's name, an action and a shell command, one on each line.
Before a request of that operation is passed on, the command runs. The actions:
  once    the plan is removed
  always  the plan stays
  lose    the plan is removed, and the connection is closed in place of the response
  vanish  the same, and the relay ends
"""
import os
import select
import socket
import subprocess
import sys
import threading


def interfere(request):
    """Returns the action, or None."""
    try:
        with open("plan", encoding="utf-8") as file:
            operation, action, command = file.read().split("\n", 2)
    except FileNotFoundError:
        return None
    if bytes([0xA0 + len(operation)]) + operation.encode() not in request:  # a string of msgpack
        return None
    if action != "always":
        os.remove("plan")
    subprocess.run(["bash", "-c", command], check=True, stdout=subprocess.DEVNULL)
    return action


def relay(client):
    action = None
    with client, socket.create_connection(("127.0.0.1", int(sys.argv[2]))) as node:
        while True:
            for source in select.select([client, node], [], [])[0]:
                data = source.recv(1 << 20)
                is_lost = source is node and action in ("lose", "vanish") and b"results" in data
                if is_lost and action == "vanish":
                    os._exit(0)
                if is_lost or not data:
                    return
                if source is client:
                    action = interfere(data) or action
                (node if source is client else client).sendall(data)


with socket.create_server(("127.0.0.1", int(sys.argv[1]))) as listener:
    print("listening", flush=True)
    while True:
        threading.Thread(target=relay, args=(listener.accept()[0],), daemon=True).start()
