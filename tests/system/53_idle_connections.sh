# Connections that wait for something do not keep a probe waiting: silent ones, some with a part of
# a head, some idle after a reply, and requests that wait for their key.
. "$(dirname "$0")/lib.sh"

free_ports 1
start_all
until_true 20 all_ready
python3 - "${ports[0]}" >"$work/answers" <<'PY'
import socket, sys, time

MANY = 300  # more than the node has threads for HTTP
held = []

def connect(text=""):
    connection = socket.create_connection(("127.0.0.1", int(sys.argv[1])), 15)
    connection.sendall(text.encode())
    held.append(connection)
    return connection

def request(path):
    return f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n"

def ask(path):
    for _ in range(3): # as clients do if a node that makes room closes their connection
        try:
            answer = connect(request(path)).recv(4096)
        except ConnectionResetError:
            continue
        if answer:
            return answer.decode()

def probe(what):
    since = time.monotonic()
    status = ask("/-/live").split()[1]
    print(status, int((time.monotonic() - since) * 1000), what, flush=True)

for _ in range(MANY):
    connect()
probe("silent connections")
for _ in range(MANY):
    ask("/-/version")
probe("connections idle after a reply")
for _ in range(MANY):
    connect("GET /-/li")
probe("parts of a head")
for _ in range(60):
    connect(request("/k?consistency=local&min-revision=99999&timeout=20s"))
probe("requests that wait, beside idle connections")
PY
# Each would hold its thread for 5 s or more.
while read -r status took_ms what; do
    is "live with $what" 200 "$status"
    below "ms until then" 3000 "$took_ms"
done <"$work/answers"
is "cases" 4 "$(wc -l <"$work/answers")"
