#!/usr/bin/env bash
# `consens status` on etcd's client URLs: failing nodes, other servers, users and certificates.
# commands/secure.sh tests tokens.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*' ETCDCTL_DIAL_TIMEOUT=30s
cd "$work" || exit 1
status() { # OPTION...: prints the exit code and all output, on one line
    timeout 60 "$consens" status "$@" >out 2>&1 </dev/null
    echo "$? $(grep -v '^name: ' out | paste -sd ' ')"
}
at() { echo "http://$(etcd_address "$1")"; }
name() { echo "127.0.0.1:${ports[$1]}"; }
fields() { "$consens" status --json --endpoints "$1" | jq -c '[.node, .cluster_id, keys_unsorted]'; }

etcd_cluster 3
like 'a client URL shows its node' "^0 node: $(name 1) " "$(status --endpoints "$(at 1)")"
is 'with the native fields' "$(fields "$(url 1)")" "$(fields "$(at 1)")"
like 'a terminal gets the table' "^$(name 2) +(leader|follower)" \
    "$(/usr/bin/python3 -S "$here/terminal.py" show "$consens" status --endpoints "$(at 0)")"
like '--node turns to that member' "^0 node: $(name 2) " "$(status --endpoints "$(at 0)" --node "$(name 2)")"
like 'an unknown name is refused' '^2 .*no member is named n9' "$(status --endpoints "$(at 0)" --node n9)"
like 'ETCDCTL_ENDPOINTS names no node' "^0 node: $(name 0) " \
    "$(ETCDCTL_ENDPOINTS=$(at 1) CONSENS_HTTP=$(name 0) CONSENS_NODES=$(name 0 | sed 's/^/a=/') status)"

mapfile -t spare < <(/usr/bin/python3 -S "$here/ports.py" $$ 5)
etcd=http://127.0.0.1:${spare[0]}
spawn_node 3 etcd --data-dir etcd-data --listen-client-urls "$etcd" --advertise-client-urls "$etcd" \
    --listen-peer-urls "http://127.0.0.1:${spare[1]}" --heartbeat-interval 10 --election-timeout 100
until_true 60 curl -fso out "$etcd/version"
like 'etcd itself is named' '^2 .*served by etcd, not by consens' "$(status --endpoints "$etcd")"
like 'and skipped in a list' "^0 node: $(name 1) " "$(status --endpoints "$etcd,$(at 1)")"
kill_nine 3

# ---- users

users() { etcdctl --endpoints "$1" user add root:secret && etcdctl --endpoints "$1" user add app:word && etcdctl --endpoints "$1" auth enable; } &>out
users "$(at 0)"
for endpoint in "$(url 0)" "$(at 0)"; do
    like "$endpoint refuses an anonymous caller" '^6 .*--user.*_USER' "$(status --endpoints "$endpoint")"
    like '... also in JSON' '^6 \{"code":"unauthorized"' "$(status --endpoints "$endpoint" --json)"
    like '... and a wrong password' '^6 .*--user.*_USER' "$(status --endpoints "$endpoint" --user root:wrong)"
    like '... and an ordinary user' '^6 \{"code":"forbidden"' "$(status --endpoints "$endpoint" --user app:word --json)"
    like '... but not root' "^0 node: $(name 1) " "$(status --endpoints "$endpoint" --user root:secret --node "$(name 1)")"
done
for page in status members; do
    like "/-/$page tells a stranger nothing" '^unauthorized applied,code,detail,retryable,status,title,type$' \
        "$(curl -s "$(at 0)/-/$page" | jq -r '"\(.code) \(keys | join(","))"')"
done
is 'no other path takes a password' 401 "$(code -u root:secret "$(at 0)/v3/kv/range" -d '{"key":"aw==","serializable":true}')"

# ---- failures

kill -STOP "${pids[1]}"
like 'a hung node is skipped' "^0 node: $(name 2) " "$(status --endpoints "$(at 1),$(at 2)" --user root:secret)"
like 'and so are many' "^0 node: $(name 2) " \
    "$(status --endpoints "$(for _ in {1..15}; do printf '%s,' "$(at 1)"; done)$(at 2)" --user root:secret)"
kill_nine 1
like 'no other node responds in the name of a dead one' '^4 \{"code":"unreachable".*refused' \
    "$(status --endpoints "$(at 0)" --user root:secret --node "$(name 1)" --json)"
kill_nine 2
is_down() { [[ $(status --endpoints "$(url 0)" --user root:secret) = *' health: down '* ]]; }
until_true 30 is_down
like 'the last node responds without a quorum' "^0 node: $(name 0) .*health: down" \
    "$(status --endpoints "$(at 1),$(at 2),$(at 0)" --user root:secret)"
like 'also with --node' '^4 .*refused' "$(status --endpoints "$(at 0)" --user root:secret --node "$(name 1)")"
for endpoint in "$(url 0)" "$(at 0)"; do
    for user in root:wrong app:word; do
        is "but $endpoint not to $user" 0 "$(curl -su $user "$endpoint/-/status" | grep -c cluster_id)"
    done
done
kill_nine 0

# ---- as etcd

certify() { openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>out; }
certify ca
for user in node app root; do certify $user -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1,DNS:localhost; done
secure=https://127.0.0.1:${spare[2]} metrics=http://127.0.0.1:${spare[3]}
spawn_node 4 "$consens" etcd --name m1 --bcrypt-cost 4 --listen-client-urls "$secure" --advertise-client-urls "$secure" \
    --listen-metrics-urls "$metrics" --listen-peer-urls "http://127.0.0.1:${spare[4]}" --cert-file node.pem \
    --key-file node.key --client-cert-auth --trusted-ca-file ca.pem
until_true 60 grep -q 'ready to serve' node-4.log
export CONSENS_ENDPOINTS=$secure
is 'a metrics URL has neither page' '404 404' "$(code "$metrics/-/status") $(code "$metrics/-/members")"
like 'a missing certificate is named' '^6 .*--cert.*ETCDCTL_CERT' "$(status --cacert ca.pem)"
like 'and an unreadable one' '^6 .*cannot read a certificate from none.pem' "$(status --cacert ca.pem --cert none.pem)"
like 'and a missing CA' '^6 .*--cacert or ETCDCTL_CACERT' "$(status --cert app.pem --key app.key)"
export ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=app.pem ETCDCTL_KEY=app.key
like "etcdctl's certificates count" '^0 node: m1 ' "$(status)"
users "$secure"
like "an ordinary user's certificate is refused" '^6 .*forbidden' "$(status)"
like 'which may have its own option' '^0 node: m1 ' "$(status --user root --password secret)"
like 'a name with a colon is explained' '^6 .*has a colon' "$(ETCDCTL_USER=a:b ETCDCTL_PASSWORD=c status)"
like 'a metrics URL is named' '^2 .*port for metrics' "$(status --endpoints "$metrics")"
is 'ready takes the same options and variables' '' "$("$consens" ready --cacert ca.pem --user root 2>&1)"
like 'a password takes precedence' '^0 node: m1 ' "$(status --user root:secret)"
like "root's certificate is accepted" '^0 node: m1 ' "$(status --cert root.pem --key root.key)"

free_ports 6
advertised=("https://127.0.0.1:${ports[0]}" "$secure" "http://127.0.0.1:${ports[2]}")
for i in 0 1 2; do
    spawn_node $((5 + i)) "$consens" etcd --name "m$i" --data-dir "other$i" --listen-client-urls "${advertised[i]%:*}:${ports[i]}" \
        --advertise-client-urls "${advertised[i]}" --listen-peer-urls "http://127.0.0.1:${ports[3 + i]}" \
        --initial-advertise-peer-urls "http://127.0.0.1:${ports[3 + i]}" --cert-file node.pem --key-file node.key \
        --initial-cluster "m0=http://127.0.0.1:${ports[3]},m1=http://127.0.0.1:${ports[4]},m2=http://127.0.0.1:${ports[5]}"
done
is_announced() { [ "$("$consens" member ls --json --endpoints "${advertised[0]}" | jq '[.members[].etcd_url | strings] | length')" = 3 ]; }
until_true 60 is_announced 2>out
other() { status --endpoints "${advertised[0]}" --cert root.pem --key root.key --timeout 2s --node "$1"; }
like '--node shows no namesake in another cluster' '^4 consens status: ' "$(other m1)"
like 'and follows no URL without TLS' '^[47] ' "$(other m2)"

/usr/bin/python3 -u - >port <<'END' &
import http.server, ssl
class Node(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.connection.asked_name, self.headers["Host"])
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n{}")
server = http.server.HTTPServer(("127.0.0.1", 0), Node)
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("node.pem", "node.key")
tls.sni_callback = lambda connection, name, _: setattr(connection, "asked_name", name)
server.socket = tls.wrap_socket(server.socket, server_side=True)
print(server.server_port)
server.serve_forever()
END
helpers+=($!)
until_true 30 test -s port
mock_port=$(<port)
CONSENS_ENDPOINTS=https://127.0.0.1:$mock_port status >out
is 'an address is not sent as a name' "None 127.0.0.1:$mock_port" "$(tail -n 1 port)"
CONSENS_ENDPOINTS=https://localhost:$mock_port status >out
is "a proxy gets the URL's name in SNI and Host" "localhost localhost:$mock_port" "$(tail -n 1 port)"
