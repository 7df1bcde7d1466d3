#!/usr/bin/env bash
# needs: tools
# A full node stays within 512 MiB together with its socket buffers, which a cgroup also charges.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

ulimit -n "$(ulimit -Hn)"
free_ports 1
with_etcd
start 0 CONSENS_LIMITS_MEMORY=307M
until_true 20 all_ready
while IFS='|' read -r what expected got; do
    is "$what" "$expected" "$got"
done < <(timeout 300 /usr/bin/python3 "$here/memory/sockets.py" "${pids[0]}" "${ports[0]}" \
    "${etcd_ports[0]}" "$consens" || echo "sockets.py ends|0|$?")
