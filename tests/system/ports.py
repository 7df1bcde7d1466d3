"""ports.py PID COUNT [STEP]: prints COUNT HTTP ports for nodes, and reserves them while PID runs.

A port that is free now may be another test's, whose node has not started yet or is down for a moment.
So a test owns a TCP port only while it holds the UDP port of that number, which a child of this
program does for it. That needs no file, works between users, and ends with the test.

The ports that a node derives (+10000, +20000) are no other node's, and lie below 32768, where the
kernel's ports for outgoing connections begin.
"""
import os
import random
import socket
import sys
import time

FIRST, END = 3100, 9900
TRIES_MAX = 10000
BLOCKED = {3659, 4045, 4190, 5060, 5061, 6000, 6566, *range(6665, 6670), 6679, 6697}  # by browsers


def reserve(port):
    """The socket that holds the reservation. Raises OSError if one of the node's ports is taken."""
    held = socket.socket(type=socket.SOCK_DGRAM)
    held.bind(("127.0.0.1", port))
    for derived in (port, port + 10000, port + 20000):
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", derived))
    return held


def draw(count, step):
    if not step:
        return sorted(random.sample(range(FIRST, END), count))
    base = random.randrange(FIRST, END - step * (count - 1))
    return [base + step * i for i in range(count)]


def hold_while_alive(pid):
    os.closerange(0, 3)  # readers of the test's output do not wait for this process
    os.chdir("/")
    try:
        while True:
            os.kill(pid, 0)
            time.sleep(0.5)
    except OSError:
        pass


def main(pid, count, step=0):
    for _ in range(TRIES_MAX):
        ports = draw(count, step)
        if BLOCKED.intersection(ports):
            continue
        try:
            held = [reserve(port) for port in ports]
        except OSError:
            continue
        print("\n".join(map(str, ports)), flush=True)
        if os.fork() == 0:
            hold_while_alive(pid)
        return held
    sys.exit("ports.py: no free ports")


main(*map(int, sys.argv[1:]))
