#!/usr/bin/env bash
# `consens top` and `consens brake` on native ports, and on etcd's client URLs with TLS and users.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*'
cd "$work" || exit 1
run() { { timeout 60 "$consens" "$@" 2>&1 </dev/null; echo "exit $?"; } | paste -sd '|'; }
logs() { until_true 60 grep -qE "$2" "node-$1.log"; }

start_cluster 3
absent=$(field 2 node)
kill_nine 2
CONSENS_ENDPOINTS=$(url 0)
export CONSENS_ENDPOINTS
other() { code --interface 127.0.0.9 "$(url 1)/$1" "${@:2}"; }
until_true 30 is_ready 0 && until_true 30 is_ready 1 && find_leader >out
other $'big%1B' -XPUT --data-binary "$(printf %099999d 0)" >out
like "top names a caller of another node" '\|127\.0\.0\.9 .* put big\\x1b' "$(run top)"
like 'and the node that is down' "not reached: $absent " "$(run top)"
script -qfc "'$consens' top" screen </dev/null &>out &
helpers+=($!)
is_redrawn() { [ "$(grep -ac CALLER screen)" -ge 2 ]; } 2>out
until_true 60 is_redrawn
is 'a terminal gets it repeatedly' 0 $?
kill "${helpers[-1]}"
other 'lock?ttl=1m' -XPUT -d 1 >out
like 'a brake that misses a node says so' 'braked to 0/s.*not reached.*exit 5' "$(run brake 127.0.0.9 0 --for 5m)"
is 'the caller can only renew' '429 429 200' "$(other lock) $(other k -XPUT -d 1) $(other 'lock?touch' -XPOST)"
is 'others are served' 1 "$(get 1 lock)"
logs 0 'event=warning_begins name=unreachable'
is "a warning's beginning is logged" 0 $?
start 2
logs 0 'event=warning_ends name=unreachable'
is 'and its end' 0 $?
until_true 30 all_ready
like 'the brake is removed' '^no brake is set.*exit 0' "$(run brake 127.0.0.9 off)"
is 'the caller is served' 200 "$(other lock)"
like 'a mistyped caller is named' 'no present caller matches' "$(run brake nobody 1 --for 1m)"
like 'a brake needs its time' 'exit 2' "$(run brake nobody 1)"
kill_nine 1
kill_nine 2
is 'top needs no quorum' 2 "$("$consens" top --json | jq '.unreached | length')"
kill_nine 0
unset CONSENS_ENDPOINTS

# ---- as etcd

certify() { openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>out; }
certify ca
for name in node app root; do certify $name -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1; done
free_ports 3
at=https://127.0.0.1:${ports[0]} metrics=http://127.0.0.1:${ports[1]}
spawn_node 3 "$consens" etcd --bcrypt-cost 4 --listen-client-urls "$at" --advertise-client-urls "$at" \
    --listen-metrics-urls "$metrics" --listen-peer-urls "http://127.0.0.1:${ports[2]}" --cert-file node.pem \
    --key-file node.key --client-cert-auth --trusted-ca-file ca.pem
logs 3 'ready to serve'
export ETCDCTL_ENDPOINTS=$at ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=app.pem ETCDCTL_KEY=app.key ETCDCTL_DIAL_TIMEOUT=30s
lease=$(etcdctl lease grant 600 | cut -d ' ' -f 2)
is "a certificate's name is the user" app "$("$consens" top --json | jq -r '.callers[].user | select(. != "")')"
like 'an unverified server gets no request' 'certificate is refused.*exit 6' "$(run top --cacert root.pem)"
like 'nor does another host' 'hostname mismatch.*exit 6' "$(run top --endpoints "${at/127.0.0.1/localhost}")"
is 'a metrics URL has neither page' '404 404' "$(code "$metrics/-/callers") $(code "$metrics/-/brake" -d '{}')"
like 'a client URL sets a brake, and a lock is still released' 'app is braked.* 0$' \
    "$(etcdctl lock l -- "$consens" brake app 0 --for 5m 2>&1) $?"
like 'its caller is refused' 'too many requests' "$(etcdctl put a b 2>&1)"
like 'but keeps its lease' 'keepalived with TTL' "$(etcdctl lease keep-alive --once "$lease" 2>&1)"
ask() { code --cacert ca.pem --cert app.pem --key app.key "$at$1" "${@:2}"; }
is 'a web page sets none' 403 "$(ask /-/brake -H 'Origin: https://example.org' -d '{"caller": "app", "seconds": 0}')"
{ etcdctl user add root:secret && etcdctl user add app:other && etcdctl auth enable; } &>out
like 'an ordinary user sees no callers' 'forbidden.*exit 6' "$(run top)"
like 'and removes no brake' 'exit 6' "$(run brake app off)"
like "root's certificate does" 'no brake is set.*exit 0' "$(run brake app off --cert root.pem --key root.key)"
like "and so does root's password" 'CALLER.*exit 0' "$(ETCDCTL_USER=root:secret run top)"
like 'but no wrong one' 'password is wrong.*exit 6' "$(run top --user root:wrong)"
is 'top counts the failed login, and the connection' true "$("$consens" top --json --user root:secret |
    jq 'any(.callers[]; .user == "" and .refusals > 0) and any(.callers[]; .user == "root" and .connections > 0)')"
