#!/usr/bin/env bash
# Three real nodes answer random requests as the model of the contract does (tests/model/README.md). They need not sync
# their disks for that, so there is time for more requests.
#
#    SEED=7 REQUESTS=100000 bash tests/system/94_model.sh
# long model: REQUESTS=100000
. "$(dirname "$0")/lib.sh"
limit=(--seconds 4)
[ -n "${REQUESTS:-}" ] && limit=(--requests "$REQUESTS")
free_ports 3
{
    printf 'cluster\n    node\n'
    for i in 0 1 2; do printf '        n%d\n            http = "127.0.0.1:%d"\n' $((i + 1)) "${ports[$i]}"; done
    printf 'server\n    log\n        durability = none\n    limits\n        key = 8K\n'
} >"$work/c.cfg"
nodes=()
for i in 0 1 2; do
    (cd "$work" && exec "$consens" server --config c.cfg --node "n$((i + 1))") >"$work/node-$i.log" 2>&1 &
    pids[i]=$!
    nodes+=("127.0.0.1:${ports[$i]},127.0.0.1:$((ports[i] + 20000))")
done
until_true 20 all_ready
is "three nodes are ready" 0 $?
/usr/bin/python3 "$here/../model/run.py" --seed "${SEED:-1}" "${limit[@]}" "${nodes[@]}"
is "each answer is the model's" 0 $?
