#!/usr/bin/env bash
# The Python client of protocol.md, as it is printed, applies each write once while nodes die, freeze and restart.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
start_cluster 3

coproc /usr/bin/python3 -u "$here/clients/python_client.py" "${PAGE:-$here/../../config/docs/protocol.md}" "${ports[@]}"
helpers+=("$!")
exec {from}<&"${COPROC[0]}" {to}>&"${COPROC[1]}"
ask() { # WHAT COMMAND
    local answer=
    echo "$2" >&"$to"
    read -rt 90 -u "$from" answer
    is "$1" ok "$answer"
}

ask 'the example prints what the page says' example
ask 'six clients increment a counter' start
leader=$(find_leader)
kill_nine "$leader"
ask 'they survive the death of the leader' progress
start "$leader"
until_true 30 all_ready

# Its clients' attempts wait in its sockets, and reach the log after their retries.
frozen=$(((leader + 1) % 3))
kill -STOP "${pids[frozen]}"
ask 'and a frozen node' progress
kill -CONT "${pids[frozen]}"
until_true 30 all_ready

for i in 0 1 2; do kill_nine $i; done
start_all
ask 'and a restart of all nodes' progress
until_true 30 all_ready
ask 'each increment has counted once' count
ask 'a node that returns gets no abandoned write' abandon
ask 'retries keep their idempotency key, and end within half of its lifetime' give_up
