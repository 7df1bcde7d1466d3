#!/usr/bin/env bash
# needs: tools
# etcd and three nodes agree on random changes of users and roles, and on the requests under them (tests/model/etcd/README.md).
#
#    SEED=7 REQUESTS=20000 bash tests/system/etcd/auth_judge.sh
#
# ETCD=testing takes the etcd of Debian testing, and ETCD=DIRECTORY the one in there, instead of the installed one.
# long judge-auth: REQUESTS=20000
# long judge-auth-newer: ETCD=testing SEED=2 REQUESTS=20000
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
if [ "${ETCD:-}" = testing ]; then ETCD=$("$here/../tools/etcd.sh") || exit 1; fi
export no_proxy='*'
free_ports 4
addresses=("${ports[@]/#/127.0.0.1:}")
peer_of() { echo "http://127.0.0.1:$((ports[$1] + 10000))"; }
serve() { # index, the members, PROGRAM...
    local client=http://${addresses[$1]}
    spawn_with_new_log "$1" "${@:3}" --name "n$1" --data-dir "$work/$1" --listen-client-urls "$client" \
        --advertise-client-urls "$client" --listen-peer-urls "$(peer_of "$1")" \
        --initial-advertise-peer-urls "$(peer_of "$1")" --initial-cluster "$2" --bcrypt-cost 4 --heartbeat-interval 10 \
        --election-timeout 100
}
serve 0 "n0=$(peer_of 0)" "${ETCD:+$ETCD/}etcd"
for i in 1 2 3; do serve $i "n1=$(peer_of 1),n2=$(peer_of 2),n3=$(peer_of 3)" "$consens" etcd; done
for address in "${addresses[@]}"; do
    until_true 30 curl -sf -o /dev/null "http://$address/health"
    is "$address is ready" 0 $?
done
"$here/../model/etcd/auth.py" --seed "${SEED:-1}" --requests "${REQUESTS:-500}" "${addresses[@]}"
is "each response and each event is etcd's" 0 $?
