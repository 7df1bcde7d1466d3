"""protocol_examples.py PAGE ENDPOINT LEADER: sends each request of protocol.md's table of operations, and its txn.

Prints each answer that the page does not allow, then how many requests there were.
"""
import json
import re
import sys

import msgpack
import zmq

path, endpoint, leader = sys.argv[1:]
with open(path, encoding="utf-8") as file:
    page = file.read()
socket = zmq.Context().socket(zmq.DEALER)
socket.linger = 0
socket.rcvtimeo = 10000
socket.connect(endpoint)

txn = re.search(r'^    (\{"if".*?\})\n\n', page, re.M | re.S)[1]
words = {"id": "7", "key": '"example"', "value": '"1"', "name": json.dumps(leader)}
rows = [(op, form, text)
        for forms, text in re.findall(r"^\| (`\[id, .*?) \| (.*) \|$", page, re.M)
        for form, op in re.findall(r'`(\[id, "(\w+)".*?\])`', forms)]
for op, form, text in rows:
    form = re.sub(r"\b(id|key|value|name)\b", lambda word: words[word[0]], form)
    socket.send(msgpack.packb(json.loads(re.sub(r'\{"if".*\}', txn, form))))
    answer = msgpack.unpackb(socket.recv())
    while op == "cancel" and "event" in (answer[7] or {}):  # lines of the watch that it ends
        answer = msgpack.unpackb(socket.recv())
    allowed = ["ok"] if op in ("head", "watch", "cancel") else re.findall(r"`(\w+)`", text)
    if answer[0] != 7 or answer[1] not in allowed:
        print(form, "is answered", answer)
print(len(rows), "requests")
