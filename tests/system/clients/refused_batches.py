"""refused_batches.py PORT: prints how many batches were refused before a get of another client went unanswered."""
import random
import sys
import time

import msgpack
import zmq

BATCHES = 400
PATIENCE_MS = 20000


def connect():
    socket = zmq.Context.instance().socket(zmq.DEALER)
    socket.linger, socket.rcvtimeo = 0, PATIENCE_MS
    socket.connect("tcp://127.0.0.1:" + sys.argv[1])
    return socket


def count_batches():
    sender, other, dice = connect(), connect(), random.Random(1)
    operations = [["put", str(key), ""] for key in range(30)] + [["misspelt", "k"]]
    # It takes the engine more than one turn, and the last turn sends only refusals.
    batch = msgpack.packb([[number, "txn", {"then": operations}] for number in range(190)])
    for count in range(BATCHES):
        sender.send(batch)
        for _ in range(100):
            time.sleep(dice.uniform(0, 0.002))
            other.send(msgpack.packb([1, "get", "k"]))
            if not other.poll(PATIENCE_MS):
                return count
            other.recv()
            if sender.poll(0):
                break
        sender.recv()
    return BATCHES


print(count_batches())
