"""https_client.py PORT TOKEN COMMAND...: the Python client of https.sh."""
import http.client
import socket
import ssl
import sys

PORT, TOKEN = int(sys.argv[1]), sys.argv[2]
HEADERS = {"Authorization": "Bearer " + TOKEN}


def begin(method, target, body=None, fields=()):
    context = ssl.create_default_context(cafile="ca.pem")
    client = http.client.HTTPSConnection("localhost", PORT, context=context, timeout=20)
    client.request(method, target, body, {**HEADERS, **dict(fields)})
    return client


def ask(method, target, body=None):
    return begin(method, target, body).getresponse()


def connect(ca_file, name):
    context = ssl.create_default_context(cafile=ca_file)
    with socket.create_connection(("127.0.0.1", PORT), 20) as plain:
        context.wrap_socket(plain, server_hostname=name).close()


def close(name):
    """Closes after the handshake without an alert, as curl 8.14 does for a wrong name."""
    context = ssl.create_default_context(cafile="ca.pem")
    context.check_hostname = False
    with socket.create_connection(("127.0.0.1", PORT), 20) as plain:
        context.wrap_socket(plain, server_hostname=name).close()


def watch():
    events = ask("GET", "/watched?watch")
    ask("PUT", "/watched", "1")
    print(next(line for line in events if b'"key"' in line).decode())


def leave():
    """Waits for a lock, and ends TLS as asyncio does: the socket stays open."""
    assert ask("PUT", "/lock", "holder").status == 201
    waiter = begin("PUT", "/lock?wait=60s", "waiter", {"If-None-Match": "*"})
    while b"\nconsens_requests_waiting 0\n" in ask("GET", "/-/metrics").read():
        pass
    try:
        waiter.sock.unwrap()
    except ssl.SSLError as error:
        assert "APPLICATION_DATA_AFTER_CLOSE_NOTIFY" in str(error), error
    ask("DELETE", "/lock")
    print(ask("GET", "/lock").status)


{"connect": connect, "close": close, "watch": watch, "leave": leave}[sys.argv[3]](*sys.argv[4:])
