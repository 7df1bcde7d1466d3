#!/usr/bin/env bash
# needs: tools
# etcd and three nodes give the same responses and events for random requests (tests/model/etcd/README.md).
#
#    SEED=7 REQUESTS=100000 bash tests/system/etcd/judge.sh
#
# ETCD=testing takes the etcd of Debian testing, and ETCD=DIRECTORY the one in there, instead of the installed one.
# long judge: REQUESTS=50000
# long judge-more: SEED=3 REQUESTS=50000
# long judge-newer: ETCD=testing SEED=2 REQUESTS=50000
# long judge-newer-more: ETCD=testing SEED=4 REQUESTS=50000
. "$(dirname "$0")/../lib.sh"
with_threads 4
if [ "${ETCD:-}" = testing ]; then ETCD=$("$here/../tools/etcd.sh") || exit 1; fi
etcd_cluster 3
is "three nodes are ready" 0 $?
mapfile -t theirs < <(/usr/bin/python3 -S "$here/ports.py" $$ 2)
client=http://127.0.0.1:${theirs[0]} peer=http://127.0.0.1:${theirs[1]}
"${ETCD:+$ETCD/}etcd" --data-dir "$work/etcd" --max-txn-ops 1024 --listen-client-urls "$client" --advertise-client-urls "$client" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" \
    >"$work/etcd.log" 2>&1 &
helpers+=($!)
disown
until_true 20 curl -sf -o /dev/null "$client/health"
is "etcd is ready" 0 $?
"$here/../model/etcd/run.py" --seed "${SEED:-1}" --requests "${REQUESTS:-4000}" "${client#http://}" \
    "$(etcd_address 0)" "$(etcd_address 1)" "$(etcd_address 2)"
is "each response and each event is etcd's" 0 $?
"$here/../model/etcd/gateway.py" "${client#http://}" "$(etcd_address 0)"
is "the JSON that etcd accepts gets the same response" 0 $?
