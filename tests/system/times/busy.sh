#!/usr/bin/env bash
# `consens history` finds the latest of many changes without replaying them all.
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
free_ports 1
start 0 && until_true 30 all_ready
ticks() { awk '{ print $14 + $15 }' "/proc/${pids[0]}/stat"; }
timeout 120 /usr/bin/python3 - "$((ports[0] + 20000))" <<'PYTHON'
import sys, msgpack, zmq
node = zmq.Context().socket(zmq.DEALER)
node.connect(f"tcp://127.0.0.1:{sys.argv[1]}")
for _ in range(400):
    node.send(msgpack.packb([[i, "put", "app/k", ""] if i % 2 else [i, "delete", "app/k"] for i in range(1, 1001)]))
    node.recv()
PYTHON
written=$(ticks)
is 'a prefix has its latest writes' '400000 399999 399998' "$(on 0 history --prefix app/ --limit 3 2>err | cut -f1 | xargs)"
is '... and so has a deleted key' 'deleted put deleted' "$(on 0 history app/k --limit 3 | cut -f3 | xargs)"
below '... for a fraction of the CPU time of those writes' $((written / 4)) $(($(ticks) - written))
