"""secure_port.py PAGE WORK ROOT_TOKEN SCENARIO PORT...: uses CURVE client ports with the code of protocol.md.

Prints WHAT|EXPECTED|GOT for each check.
"""
import contextlib
import hmac
import io
import json
import os
import re
import sys
import time

import msgpack
import zmq
from zmq.utils import z85
from zmq.utils.monitor import recv_monitor_message

PATIENCE_S = 30
path, work, root, scenario = sys.argv[1:5]
endpoints = ["tcp://127.0.0.1:" + port for port in sys.argv[5:]]
with open(path, encoding="utf-8") as file:
    page = file.read()
section = page[page.index("\n## Security\n"):]
connecting, adding = re.findall(r"^```python\n(.*?)^```$", section, re.M | re.S)[:2]
context = zmq.Context()


def check(what, expected, got):
    print(what, expected, got, sep="|")


def public_key(secret):
    return z85.decode(zmq.curve_public(z85.encode(secret)))


def connect(token, endpoint, kind=zmq.DEALER):
    """The socket and its monitor."""
    socket = context.socket(kind)
    socket.linger, socket.rcvtimeo = 0, PATIENCE_S * 1000
    if token is not None:
        secret, socket.curve_serverkey = map(bytes.fromhex, token.split("_")[1:])
        socket.curve_secretkey, socket.curve_publickey = secret, public_key(secret)
    monitor = socket.get_monitor_socket(zmq.EVENT_HANDSHAKE_FAILED_AUTH | zmq.EVENT_DISCONNECTED)
    monitor.rcvtimeo = PATIENCE_S * 1000
    socket.connect(endpoint)
    return socket, monitor


def next_event(monitor):
    event = recv_monitor_message(monitor)
    return "closed" if event["event"] == zmq.EVENT_DISCONNECTED else int(event["value"])


def check_refusal(what, token, endpoint, events):
    socket, monitor = connect(token, endpoint)
    check(what, events, [next_event(monitor) for _ in events])
    socket.disable_monitor()
    socket.close()


def ask(socket, *request):
    """Repeats a request that a node under load has certainly not applied."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        socket.send(msgpack.packb([1, *request]))
        response = msgpack.unpackb(socket.recv())
        info = response[7] or {}
        if not (info.get("retryable") and info.get("applied") == "no") or time.monotonic() > deadline:
            return response
        socket.poll(20)


def final_code(socket):
    while True:
        response = msgpack.unpackb(socket.recv())
        if "event" not in (response[7] or {}):
            return response[1]


def run_examples(endpoint):
    """Returns the token that the page's code has added."""
    os.environ["CONSENS_TOKEN"] = root
    names = {}
    code = (connecting + adding).replace("tcp://127.0.0.1:23000", endpoint)
    with contextlib.redirect_stdout(io.StringIO()) as output:
        exec(code, names)
    names["socket"].close()
    check("the examples print what the page says", re.findall(r"print.*# (.*)", code),
          output.getvalue().splitlines())
    return names["token"]


def stranger():
    return "cs1_" + os.urandom(32).hex() + "_" + root.split("_")[2]


def write_secrets(*secrets):
    with open(work + "/secret.new", "w", encoding="ascii", opener=lambda p, f: os.open(p, f, 0o600)) as out:
        out.write("".join(secret + "\n" for secret in secrets))
    os.replace(work + "/secret.new", work + "/secret")


def server_key_of(secret):
    key = hmac.digest(b"", bytes.fromhex(secret), "sha256")
    return public_key(hmac.digest(key, b"consens 1 client port\x01", "sha256")).hex()


def cluster():
    admin, _ = connect(root, endpoints[0])
    # The first token needs all nodes to be up and to know it.
    ask(admin, "token_add", "first", msgpack.packb({"hash": os.urandom(32)}))
    token = run_examples(endpoints[0])
    user, ended = connect(token, endpoints[1])
    check("a new token works on another node", "created", ask(user, "put", "app/k", "v")[1])
    check("within its rights", "forbidden", ask(user, "get", "db/k")[1])
    requester, _ = connect(token, endpoints[2], zmq.REQ)
    check("and with a REQ socket", b"v", ask(requester, "get", "app/k")[6])
    check("tokens lists it", True, "app" in [one["name"] for one in json.loads(ask(admin, "tokens")[6])["tokens"]])

    check_refusal("an unknown key gets 400", stranger(), endpoints[0], [400])
    check_refusal("a wrong server key is tried again", token[:-64] + "11" * 32, endpoints[0], ["closed"] * 4)
    check_refusal("a plain client is disconnected", None, endpoints[0], ["closed"])

    check("the user watches", "sync", ask(user, "watch", "app/")[7]["event"])
    user.send(msgpack.packb([2, "get", "app/never", {"wait_ms": 60000}]))
    check("token_rm", "deleted", ask(admin, "token_rm", "app")[1])
    check("ends the watch and the long poll", ["unauthorized"] * 2, [final_code(user), final_code(user)])
    check("then the connection, and its return is refused", ["closed", 400], [next_event(ended), next_event(ended)])


def mixed():
    plain, _ = connect(None, endpoints[0])
    check("`client` stays plain", "created", ask(plain, "put", "k", "v")[1])
    check("but manages no tokens", "unauthorized", ask(plain, "tokens")[1])
    admin, _ = connect(root, endpoints[1])
    check("`client-secure` takes a token", b"v", ask(admin, "get", "k")[6])
    check_refusal("and refuses other keys", stranger(), endpoints[1], [400])

    with open(work + "/secret", encoding="ascii") as secrets:
        old = re.search("^[0-9a-f]{64}", secrets.read(), re.M)[0]
    new = os.urandom(32).hex()
    check("root watches", "sync", ask(admin, "watch", "")[7]["event"])
    write_secrets(new, old)
    check("a new first secret ends the watch", "stopping", final_code(admin))
    admin, ended = connect(root[:-64] + server_key_of(new), endpoints[1])
    check("the port has the new key, and accepts the old root", "sync", ask(admin, "watch", "")[7]["event"])
    while ended.poll(0):  # attempts before the change
        next_event(ended)
    write_secrets(new)
    check("until that secret is dropped", "unauthorized", final_code(admin))
    check("then root's connection closes", ["closed", 400], [next_event(ended), next_event(ended)])
    check("plain clients are not disturbed", b"v", ask(plain, "get", "k")[6])


{"cluster": cluster, "mixed": mixed}[scenario]()
sys.stdout.flush()
os._exit(0)  # without closing each socket and its monitor
