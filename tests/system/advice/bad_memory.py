"""bad_memory.py PID TEXT: flips a bit wherever the process has this text in its heap.

Stdin is /proc/PID/mem, which the process's parent has opened for reading and writing."""

import os
import re
import sys

MAPPING_BYTES_MAX = 256 * 1024 * 1024  # larger ones are reserved address space

text = sys.argv[2].encode()
with open(f"/proc/{sys.argv[1]}/maps", encoding="utf-8") as maps:
    for span, rights, _, _, inode, *_ in map(str.split, maps.readlines()):
        first, end = (int(address, 16) for address in span.split("-"))
        if rights == "rw-p" and inode == "0" and end - first <= MAPPING_BYTES_MAX:
            for found in re.finditer(re.escape(text), os.pread(0, end - first, first)):
                os.pwrite(0, bytes([text[0] ^ 1]), first + found.start())
