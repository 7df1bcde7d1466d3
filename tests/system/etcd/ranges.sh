#!/usr/bin/env bash
# Large ranges are sent in parts, at one revision and in little memory (V5). RANGES_MB sets their size.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
export no_proxy='*' PYTHONDONTWRITEBYTECODE=1
cd "$work" || exit 1

printf 'server\n    limits\n        history = "16M"\n' >node.cfg
free_ports 1
with_etcd
PORT=${ports[0]} CONSENS_ETCD=$(etcd_address 0) spawn_node 0 "$consens" server --config node.cfg
until_true 30 all_ready
is 'the node is ready' 0 $?

timeout 900 /usr/bin/python3 "$here/etcd/ranges.py" "${pids[0]}" "$(etcd_address 0)" "${RANGES_MB:-25}" >checks 2>&1
is 'ranges.py comes to its end' 0 $?
grep -v '^ok ' checks
passed=$((passed + $(grep -c '^ok ' checks)))
failed=$((failed + $(grep -c '^FAIL ' checks)))
