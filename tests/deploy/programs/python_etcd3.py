#!/usr/bin/python3
"""Holds a lock, watches and writes with python-etcd3.

The library takes one host, repeats nothing and logs in only once. So after any error this program makes a client for the next node.
With --name it leaves that choice to gRPC, as with a name that has three addresses.
"""
import itertools
import os
import sys
import threading
import time

import etcd3
import grpc

ROW = os.environ["ROW"]
ENDPOINTS = ["ipv4:" + os.environ["ENDPOINTS"]] if "--name" in sys.argv else os.environ["ENDPOINTS"].split(",")

# Since 1.45, grpcio refuses these without TLS. The library also sends its token as plain metadata.
grpc.metadata_call_credentials = lambda _: None


def say(line):
    sys.stdout.write(line + "\n")


def connect(endpoint):
    return etcd3.client(*endpoint.rsplit(":", 1), user=os.environ["CONSENS_USER"], password=os.environ["CONSENS_PASSWORD"])


def repeat(step, pause_s, on_error):
    for endpoint in itertools.cycle(ENDPOINTS):
        try:
            with connect(endpoint) as client:
                while True:
                    step(client)
                    time.sleep(pause_s)
        except (etcd3.Etcd3Exception, grpc.RpcError) as error:
            say(f"{on_error}: {error!r}")
            time.sleep(1)


def renew(client):
    if any(response.TTL <= 0 for response in client.refresh_lease(lock.lease.id)):
        say("lost")


def watch(client):
    events, _ = client.watch(ROW + "/setting")
    value, _ = client.get(ROW + "/setting")
    say("saw " + value.decode() if value else "ready")
    for event in events:
        say("saw " + event.value.decode())


def write(client):
    client.put(ROW + "/written", "x")
    say("wrote")


with connect(ENDPOINTS[0]) as first:
    lock = first.lock(ROW)
    assert lock.acquire()
threading.Thread(target=repeat, args=(renew, lock.ttl / 6, "no renewal"), daemon=True).start()
threading.Thread(target=repeat, args=(watch, 1, "no watch"), daemon=True).start()
repeat(write, 1, "failed")
