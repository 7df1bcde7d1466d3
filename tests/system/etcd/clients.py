#!/usr/bin/python3
"""clients.py PORT: the Python libraries etcd3 (gRPC) and etcd3gw (JSON) on one node.

Prints one line for each check: its name, a colon and what was seen.
"""
import itertools
import os
import sys

import etcd3
import etcd3gw


def say(name, *seen):
    print(f"{name}:", *(part.decode() if isinstance(part, bytes) else part for part in seen), flush=True)


def use_grpc(client):
    first = client.put("py/stock", "9").header.revision
    events, cancel = client.watch_prefix("py/", start_revision=first, prev_kv=True)
    txn = client.transactions
    inner = txn.txn([txn.version("py/sold") == 0], [txn.put("py/sold", "1"), txn.get("py/stock")], [])
    is_done, _ = client.transaction([txn.value("py/stock") == "9"], [txn.put("py/stock", "8"), inner], [])
    say("etcd3 txn", is_done, *(value for value, _ in client.get_prefix("py/", sort_order="descend")))

    lease = client.lease(30)
    client.put("py/session", "open", lease)
    say("etcd3 lease", lease.granted_ttl, lease.refresh()[0].TTL, *lease.keys)
    lease.revoke()
    say("etcd3 watch", *(f"{type(event).__name__}:{event.key.decode()}@{event.mod_revision - first}"
                         for event in itertools.islice(events, 5)))
    cancel()

    with client.lock("py") as lock:
        say("etcd3 lock", lock.is_acquired(), client.lock("py").acquire(timeout=0))
    say("etcd3 cluster", len(list(client.members)), client.status().leader is not None)


def use_json(client):
    say("etcd3gw reads what gRPC wrote", *client.get("py/stock"))
    say("etcd3gw txn", client.create("gw/a", "1"), client.create("gw/a", "2"), client.replace("gw/a", "1", "3"))
    created = client.get("gw/a", metadata=True)[0][1]["create_revision"]
    lease = client.lease(30)
    client.put("gw/b", "4", lease)
    say("etcd3gw lease", lease.refresh(), *lease.keys())
    lease.revoke()
    events, _ = client.watch_prefix("gw/", start_revision=created)
    say("etcd3gw watch", *(event["kv"].get("value", event.get("type")) for event in itertools.islice(events, 4)))
    with client.lock("gw") as lock:
        say("etcd3gw lock", lock.is_acquired(), client.lock("gw").acquire())


use_grpc(etcd3.client("127.0.0.1", int(sys.argv[1]), timeout=10))
use_json(etcd3gw.Etcd3Client("127.0.0.1", int(sys.argv[1]), timeout=10, api_path="/v3/"))
os._exit(0)  # both libraries leave threads behind
