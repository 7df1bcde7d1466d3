#!/usr/bin/env bash
# `consens snapshot save` from etcd's client URLs: large files, failing nodes, TLS and users.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*'
cd "$work" || exit 1
save() { # OPTION...: prints the messages, and the number of keys or the exit code
    rm -f file
    { timeout 100 "$consens" snapshot save file "$@" 2>&1 </dev/null && "$consens" snapshot verify file | grep ^keys ||
        echo "exit $?"; } | paste -sd '|'
}
at() { echo "http://$(etcd_address "$1")"; }

etcd_cluster 3
head -c 1000000 /dev/urandom >value
for i in {1..30}; do insist "$(url 0)/k$i" -XPUT --data-binary @value >out; done
like 'a file of many parts arrives' 'keys: 30$' "$(save --endpoints "$(at 1)")"
like 'and counts as a backup in the status' '"backup_age_ms":[0-9]' "$(body_of 1 /-/status)"
put_until 0 last write >out
like 'CONSENS_ENDPOINTS names the URL too, and the last write is there' 'keys: 31$' "$(CONSENS_ENDPOINTS=$(at 1) save)"
like 'a native URL works whatever the variables of etcdctl say' 'keys: 31$' "$(ETCDCTL_CERT=none ETCDCTL_USER=x save --endpoints "$(url 0)")"
is 'the page is no JSON' application/octet-stream "$(curl -so page -w '%{content_type}' "$(at 1)/-/snapshot")"
is 'it takes only GET' 405 "$(code -XPOST "$(at 1)/-/snapshot")"

readers=()
for i in 1 2 3; do
    exec {reader}<>"/dev/tcp/127.0.0.1/${etcd_ports[1]}"
    printf 'GET /-/snapshot HTTP/1.0\r\n\r\n' >&"$reader"
    read -rt 60 -u "$reader"
    readers+=("$reader")
done
like 'a node with three stalled readers is skipped' 'already sending 3.*keys: 31$' "$(save --endpoints "$(at 1),$(at 0)")"
for reader in "${readers[@]}"; do exec {reader}>&-; done
until_true 30 curl -fso page "$(at 1)/-/snapshot"
is 'it serves when they have left' 0 $?

/usr/bin/python3 -u - >port <<'END' &
import http.server
whole = open("page", "rb").read()
faulty = [whole[:10], whole[:3000000], whole[:-1], whole[:100000] + bytes(len(whole) - 100000)]
bodies = [body for first in faulty for body in (first, whole)]
class Node(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + bodies.pop(0) if self.path == "/-/snapshot"
                         else b'HTTP/1.0 404 Not Found\r\n\r\n{"code":5}')
server = http.server.HTTPServer(("127.0.0.1", 0), Node)
print(server.server_port)
server.serve_forever()
END
helpers+=($!)
until_true 30 test -s port
for fault in 'broken off' 'broken off' 'broken off' damaged; do
    like "a download that is $fault begins again elsewhere" "$fault.*keys: 31$" "$(save --endpoints "http://127.0.0.1:$(<port),http://localhost:$(<port)")"
done

/usr/bin/python3 -u - >ports <<'END' &
import http.server, threading, time
whole = open("page", "rb").read()
def serve(sent_bytes):
    class Node(http.server.BaseHTTPRequestHandler):
        is_frozen = False
        def do_GET(self):
            if self.path == "/-/snapshot":
                Node.is_frozen = sent_bytes is not None
                time.sleep(0 if Node.is_frozen else 2.5)
                self.wfile.write((b"HTTP/1.0 200 OK\r\n\r\n" + whole)[:sent_bytes])
            elif not Node.is_frozen:
                self.wfile.write(b'HTTP/1.0 404 Not Found\r\n\r\n{"code":5}')
            time.sleep(200 if Node.is_frozen else 0)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Node)
    threading.Thread(target=server.serve_forever).start()
    return server.server_port
print("%d %d %d" % (serve(None), serve(0), serve(3000000)))
time.sleep(300)
END
helpers+=($!)
until_true 30 test -s ports
read -r slow early late <ports
like 'a live node may take longer than the timeout to begin' 'keys: 31$' "$(save --endpoints "http://127.0.0.1:$slow" --timeout 1s)"
began=$SECONDS
like 'nodes that freeze before or in the download fail' '(in time.*stalled|stalled.*in time).*exit 4$' \
    "$(save --endpoints "http://127.0.0.1:$early,http://127.0.0.1:$late" --timeout 1s)"
below 'within a few timeouts' 40 $((SECONDS - began))

leader=$(find_leader)
hung=$(((leader + 1) % 3))
kill -STOP "${pids[hung]}"
like 'a hung node is skipped' 'keys: 31$' "$(save --endpoints "$(at $hung),$(at "$leader")" --timeout 2s)"
kill_nine $hung
kill_nine $(((leader + 2) % 3))
like 'without a quorum there is no backup' 'no_quorum.*--local.*exit 4$' "$(save --endpoints "$(at "$leader")")"
like 'except a local one' "local state of $(at "$leader").*keys: 31$" "$(save --local --endpoints "$(at $hung),$(at "$leader")")"
like 'ETCDCTL_ENDPOINTS names no source' 'exit 4$' \
    "$(ETCDCTL_ENDPOINTS=$(at "$leader") CONSENS_HTTP=127.0.0.1:${ports[hung]} save --local --timeout 500ms)"
kill_nine "$leader"

# ---- as etcd

certify() { openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>out; }
certify ca
for name in node app root; do certify $name -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1; done
free_ports 3
secure=https://127.0.0.1:${ports[0]} metrics=http://127.0.0.1:${ports[1]}
spawn_node 3 "$consens" etcd --bcrypt-cost 4 --listen-client-urls "$secure" --advertise-client-urls "$secure" \
    --listen-metrics-urls "$metrics" --listen-peer-urls "http://127.0.0.1:${ports[2]}" --cert-file node.pem \
    --key-file node.key --client-cert-auth --trusted-ca-file ca.pem
until_true 60 grep -q 'ready to serve' node-3.log
export CONSENS_ENDPOINTS=$secure
is 'a metrics URL has no backups' 404 "$(code "$metrics/-/snapshot")"
like 'a missing certificate is named' 'pass a valid --cert.*exit 6$' "$(save --cacert ca.pem)"
export ETCDCTL_ENDPOINTS=$secure ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=app.pem ETCDCTL_KEY=app.key ETCDCTL_DIAL_TIMEOUT=30s
for i in 1 2 3; do etcdctl put "k$i" <value >out; done
like "etcdctl's certificates count" 'keys: 3$' "$(save)"
like 'an unverified server gets no request' 'certificate is refused.*exit 6$' "$(save --cacert root.pem)"
like 'unless that is asked for' 'keys: 3$' "$(save --cacert root.pem --insecure-skip-tls-verify)"
{ etcdctl user add root:secret && etcdctl user add app:word && etcdctl auth enable; } &>out
like 'an ordinary user is refused' 'forbidden.*exit 6$' "$(save)"
like 'also with a password' 'forbidden.*exit 6$' "$(save --user app:word --local)"
like 'and so is a wrong password' 'password is wrong.*exit 6$' "$(save --user root:wrong)"
like "root's certificate is accepted" 'keys: 3$' "$(save --cert root.pem --key root.key)"
like "and root's password" 'keys: 3$' "$(CONSENS_USER=root:secret save)"
kill_nine 3
like 'a stopped node is named as such' 'connection was refused.*exit 4$' "$(save)"
