#!/usr/bin/python3
"""change_import.py LIBRARY COPY OLD NEW: copies a 64-bit library, which then imports NEW for OLD."""
import struct
import sys

DYNSYM = 11
library, copy, old, new = sys.argv[1:]
with open(library, "rb") as file:
    data = bytearray(file.read())
table, size, count = struct.unpack_from("=Q10xHH", data, 0x28)
sections = [struct.unpack_from("=4xI16xQQI", data, table + i * size) for i in range(count)]
_, start, length, link = next(section for section in sections if section[0] == DYNSYM)
names = sections[link][1]
symbols = {}
for at in range(start, start + length, 24):
    name = names + struct.unpack_from("=I", data, at)[0]
    symbols[data[name:data.index(0, name)].decode()] = (at, name)

# Names share their endings (recv, zmq_recv), so an existing one is used if possible.
at, name = symbols[old]
if new in symbols:
    struct.pack_into("=I", data, at, symbols[new][1] - names)
else:
    data[name:name + len(old)] = new.encode().ljust(len(old), b"\0")
with open(copy, "wb") as file:
    file.write(data)
