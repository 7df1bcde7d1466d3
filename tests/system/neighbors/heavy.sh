#!/usr/bin/env bash
# Small requests pass heavy ones (Q5, Q6). A wait is the node's CPU time, and only the median counts: a busy machine
# also delays the client.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

free_ports 1
with_etcd
address=$(etcd_address 0)
PORT=${ports[0]} CONSENS_ETCD=$address spawn_node 0 "$consens" server
until_true 30 all_ready
is 'the node is ready' 0 $?

for load in fan mutex compare; do
    "$here/../../loadtest/bench/neighbors.py" "${pids[0]}" "${ports[0]}" "${address##*:}" "$load" >figures
    is "$load: a small request waits for a small part of the load" true \
        "$(jq -c 'if .median_cpu_ms < 200 or .median_cpu_ms < .load_cpu_ms / 6 then true else . end' figures)"
done
