#!/usr/bin/python3 -S
"""replay.py LOG IMAGE: applies a log of QEMU's blklogwrites to a disk image, up to its last flush.

After the superblock, each entry is a sector with its header, followed by its data. An entry that QEMU had yet to write
reads as empty ones.
"""
import os
import struct
import sys

SECTOR = 512
FLUSH = 1

with open(sys.argv[1], "rb") as log, open(sys.argv[2], "r+b") as image:
    cached = []
    log.seek(SECTOR)
    while len(header := log.read(SECTOR)) == SECTOR:
        first, count, flags = struct.unpack_from("<QQQ", header)
        if flags == FLUSH:
            for data, offset in cached:
                os.pwrite(image.fileno(), data, offset)
            cached.clear()
        elif flags != 0:
            sys.exit(f"{log.name}: unknown flags {flags}")
        elif count > 0:
            cached.append((log.read(count * SECTOR), first * SECTOR))
    if cached:
        print(f"{image.name} loses {len(cached)} writes")
