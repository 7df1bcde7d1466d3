#!/usr/bin/env bash
# Watches over the client port of three real nodes: changes come, a client goes on at another node after
# kill -9, and one that does not read skips changes and ends with the right state.
. "$(dirname "$0")/lib.sh"
export CONSENS_LIMITS_HISTORY=16M # the slow client misses more than that
free_ports 3
start_all
until_true 20 all_ready
is 'three nodes are ready' 0 $?
endpoints=()
for port in "${ports[@]}"; do endpoints+=("tcp://127.0.0.1:$((port + 20000))"); done
disown "${pids[0]}" # the script kills it
timeout 60 /usr/bin/python3 "$here/watch.py" "${pids[0]}" "${endpoints[@]}" >"$work/watch" 2>&1
is 'watch.py comes to its end' 0 $?
pids[0]=
grep -v '^ok ' "$work/watch"
passed=$((passed + $(grep -c '^ok ' "$work/watch")))
failed=$((failed + $(grep -c '^FAIL ' "$work/watch")))
