#!/usr/bin/env bash
# needs: tools
# A full node with the memory limit of a container of 512 MiB stays within that size, whatever its
# clients send or leave unread.
. "$(dirname "$0")/../lib.sh"
with_threads 4

free_ports 1
with_etcd
printf 'server\n    limits\n        memory = "307M"\n' >"$work/node.cfg"
start 0 CONSENS_CONFIG="$work/node.cfg"
until_true 20 all_ready
while IFS='|' read -r what expected got; do
    is "$what" "$expected" "$got"
done < <(timeout 300 /usr/bin/python3 "$here/memory/budget.py" "${pids[0]}" "${ports[0]}" \
    $((ports[0] + 20000)) || echo "budget.py ends|0|$?")
