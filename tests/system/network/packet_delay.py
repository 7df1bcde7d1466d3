#!/usr/bin/python3
"""usage: packet_delay.py DEVICE MILLISECONDS

Creates a tun device that returns each packet to the kernel after a delay. Unlike a relay of bytes, it lets TCP see the round trip."""
import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
PACKET_BYTES_MAX = 65536


def main(name, delay_s):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    queue = collections.deque()
    while True:
        wait_s = max(0, queue[0][0] - time.monotonic()) if queue else None
        if select.select([device], [], [], wait_s)[0]:
            queue.append((time.monotonic() + delay_s, os.read(device, PACKET_BYTES_MAX)))
        while queue and queue[0][0] <= time.monotonic():
            os.write(device, queue.popleft()[1])


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]) / 1000)
