"""Writes at a follower, and at once asks the two nodes that may not know of the write yet (A12, R9).

usage: TOKEN=ROOT votes.py FIRST HTTP_PORT... ETCD_PORT...    in the directory of ca.pem

The ports are those of the leader, the writing follower and the other follower. FIRST numbers the keys.
Prints the failed cases, and how often the leader was behind when a case began.
"""
import concurrent.futures
import http.client
import json
import os
import ssl
import sys

sys.path.append(f"{sys.path[0]}/../../support")
from nodes import http_request

LEADER, WRITER, OTHER = range(3)
ETCD = 3
PORTS = [int(port) for port in sys.argv[2:]]
TLS = ssl.create_default_context(cafile="ca.pem")
ROOT = os.environ["TOKEN"]


def ask(node, method, path, body=None, token=ROOT):
    return http_request(PORTS[node], method, path, body, {"Authorization": "Bearer " + token}, 30, TLS)


def call(node, method, **request):
    return json.loads(ask(ETCD + node, "POST", "/v3/" + method, json.dumps(request))[2])


def first_event(node, method, path, body=None):
    connection = http.client.HTTPSConnection("127.0.0.1", PORTS[node], timeout=30, context=TLS)
    connection.request(method, path, body, {"Authorization": "Bearer " + ROOT})
    event = json.loads(connection.getresponse().readline())
    connection.close()
    return event


def revision_of(response):
    return int(response[1]["Consens-Revision"])


def put(number, query=""):
    return revision_of(ask(WRITER, "PUT", f"/d{number}/k{query}", "new"))


# Each case writes, and returns the question that both other nodes must answer with True.


def get(number):
    put(number)
    return lambda node: ask(node, "GET", f"/d{number}/k")[2] == b"new"


def list_keys(number):
    put(number)
    return lambda node: ask(node, "GET", f"/d{number}/")[2].split() == [f"/d{number}/k".encode()]


def header_of_an_empty_range(number):
    revision = put(number)
    return lambda node: int(call(node, "kv/range", key="eA==")["header"]["revision"]) >= revision


def header_of_a_transaction_that_reads(number):
    revision = put(number)
    reads = [{"request_range": {"key": "eA=="}}]
    return lambda node: int(call(node, "kv/txn", success=reads)["header"]["revision"]) >= revision


def read_at_the_revision(number):
    revision = put(number)
    return lambda node: ask(node, "GET", f"/d{number}/k?revision={revision}")[2] == b"new"


def watch_from_the_revision(number):
    revision = put(number)
    return lambda node: first_event(node, "GET", f"/d{number}/?watch&every&since={revision}") == {"sync": revision}


def backup(number):
    revision = put(number)
    return lambda node: revision_of(ask(node, "GET", "/-/snapshot")) >= revision


def compaction(number):
    revision = put(number)
    return lambda node: node == OTHER or "header" in call(node, "kv/compaction", revision=revision)


def renewal(number):
    put(number, "?ttl=1m")
    ask(WRITER, "POST", f"/d{number}/k?touch&ttl=1h")
    return lambda node: int(ask(node, "GET", f"/d{number}/k")[1]["Consens-TTL-Left-Ms"]) > 60000


def granted_lease(number):
    call(WRITER, "lease/grant", ID=number, TTL=3600)
    return lambda node: int(call(node, "lease/timetolive", ID=number)["TTL"]) > 0


def revoked_lease(number):
    call(WRITER, "lease/grant", ID=number, TTL=3600)
    call(WRITER, "lease/revoke", ID=number)
    return lambda node: int(call(node, "lease/timetolive", ID=number)["TTL"]) == -1


def add_token(number):
    return ask(WRITER, "PUT", f"/-/tokens/t{number}", '{"read": ["none/"]}')[2].decode().strip()


def new_token(number):
    token = add_token(number)
    return lambda node: ask(node, "GET", "/none/x?consistency=local", token=token)[0] == 404


def revoked_token(number):
    token = add_token(number)
    ask(WRITER, "DELETE", f"/-/tokens/t{number}")
    return lambda node: ask(node, "GET", "/none/x", token=token)[0] == 401


CASES = [get, list_keys, header_of_an_empty_range, header_of_a_transaction_that_reads, read_at_the_revision,
         watch_from_the_revision, backup, compaction, renewal, granted_lease, revoked_lease, new_token, revoked_token]


def applied(node):
    return json.loads(ask(node, "GET", "/-/status")[2])["applied"]


def main():
    failed, behind = [], 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for number, case in enumerate(CASES, int(sys.argv[1])):
            answers = pool.map(case(number), [LEADER, OTHER])
            behind += applied(WRITER) > applied(LEADER)
            failed += [f"{case.__name__} at {name}" for name, is_right in zip(["leader", "other"], answers) if not is_right]
    print("failed:", failed)
    print("behind:", 100 * behind // len(CASES))


main()
