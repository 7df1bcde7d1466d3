"""interrupter.py PORT COMMAND: relays one connection to a port on loopback, and prints its own.
Runs the shell command once the first megabyte of responses has passed, and then goes on."""
import select
import socket
import subprocess
import sys

listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
listener.settimeout(60)
client = listener.accept()[0]
node = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
left = 1000000
while ready := select.select([client, node], [], [], 60)[0]:
    data = ready[0].recv(65536)
    if not data:
        break
    (node if ready[0] is client else client).sendall(data)
    if ready[0] is node and left > 0:
        left -= len(data)
        if left <= 0:
            subprocess.run(sys.argv[2], shell=True, check=True, stdout=subprocess.DEVNULL)
