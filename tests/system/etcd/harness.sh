#!/usr/bin/env bash
# What test harnesses expect of etcd: the line that says it is ready, port 0, auto-tls and peer-auto-tls.
# needs: tools
. "$(dirname "$0")/../lib.sh"
with_threads 4
cd "$work" || exit 1
free_ports 5
run() { # node, flags
    spawn_with_new_log "$1" "$consens" etcd --name "m$1" --data-dir "m$1" "${@:2}"
}
stop() { kill "${pids[$1]}" && wait "${pids[$1]}"; }
logs() { until_true 30 grep -qE "$2" "node-$1.log"; }
ready='ready to serve client requests'
chosen() { sed -n "s/.*etcd's API on //p" "node-$1.log"; }
ctl() { logs "$1" "$ready" && etcdctl --endpoints "$(chosen "$1")" --cacert "m$1/fixtures/client/cert.pem" "${@:2}" 2>&1; }
any=https://127.0.0.1:0
automatic=(--auto-tls --peer-auto-tls --listen-client-urls "$any" --advertise-client-urls "$any")

alone=("${automatic[@]}" --listen-peer-urls "$any" --initial-advertise-peer-urls "$any" --initial-cluster "m4=$any"
    --listen-metrics-urls "$any" --self-signed-cert-validity 3 --log-level error)
run 4 "${alone[@]}"
is 'a node serves on a free port, with its own certificate' OK "$(ctl 4 put k v)"
[ "$failed" = 0 ] || exit
is 'only its user can read the key' 600 "$(stat -c %a m4/fixtures/client/key.pem)"
cp m4/fixtures/client/cert.pem first.pem
like 'the validity is honored' 'will not expire' "$(openssl x509 -in first.pem -checkend $((1090 * 86400)))"
stop 4
run 4 "${alone[@]}"
is 'a restart keeps the data and the certificate' v "$(ctl 4 --cacert first.pem get k --print-value-only)"
like 'the member list has the new port' "$(chosen 4)," "$(ctl 4 member list)"
stop 4
CONSENS_CLIENT=tcp://127.0.0.1:${ports[4]} run 4 "${alone[@]}"
logs 4 'would be plain text'
is 'TLS on a client URL forbids a plain client port, and peer-auto-tls is no secret for it' 0 $?

peer() { echo "https://127.0.0.1:${ports[$1]}"; }
long=m$(printf %070d 0) # harnesses name the members after the test
list="${long}0=$(peer 0),${long}1=$(peer 1),${long}2=$(peer 2)"
member() { run "$1" --name "$long$1" "${automatic[@]}" --listen-peer-urls "$(peer "$1")" --initial-cluster "$list" "${@:2}"; }
is_unready() { # node
    logs "$1" "API on" && ! curl -skf -m 2 "$(chosen "$1")/health" && ! grep -q "$ready" "node-$1.log"
}
member 0
is_unready 0
is 'a member without a quorum is not ready' 0 $?
member 1
member 2
is 'each member serves once it says so' 'OK OK OK' "$(for i in 0 1 2; do ctl $i put k v; done | xargs)"
like 'the peers encrypt' 'peer_port transport=curve' "$(cat node-0.log)"
is 'the line comes once' 1 "$(grep -c "$ready" node-0.log)"
like 'a learner can be added' added "$(ctl 0 member add m3 --learner --peer-urls "$(peer 3)")"
list+=",${long}3=$(peer 3)"
member 3 --initial-cluster-state existing
is 'and gets ready, too' v "$(ctl 3 get k --consistency s --print-value-only)"

stop 0
"$consens" init --secret m0/consens.secret &>/dev/null
member 0
logs 0 'event=(handshake_refused|peer_refuses)' && is_unready 0
is 'a member with a secret refuses those without it' 0 $?
stop 1
CONSENS_SECRET=m0/consens.secret member 1
is 'and serves with those that have it' OK "$(ctl 0 put k w)"
