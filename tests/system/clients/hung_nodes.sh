#!/usr/bin/env bash
# A watch and a wait of libconsens leave a node that hangs, and then the next one, with host names
# as endpoints.
. "$(dirname "$0")/../lib.sh"
start_cluster 3
is 'three nodes are ready' 0 $?
export CONSENS_ENDPOINTS=
for port in "${ports[@]}"; do
    CONSENS_ENDPOINTS+="${CONSENS_ENDPOINTS:+,}tcp://localhost:$((port + 20000))"
done

is_waited_for() {
    local i
    for i in 0 1 2; do [ "$(field "$i" requests_waiting)" = 1 ] && return; done
    return 1
}
is_written() { # node, key
    [[ $(code -XPUT "$(url "$1")/$2?timeout=1s" -d new) = 20? ]]
}

"$consens" watch cfg/ --json --timeout 2s >"$work/lines" &
helpers+=($!)
"$consens" get cfg/1 --wait 60s --timeout 2s >"$work/value" &
helpers+=($!)
until_true 30 grep -q sync "$work/lines" && until_true 30 is_waited_for
is 'the watch and the wait have begun' 0 $?

for hung in 0 1; do
    kill -STOP "${pids[hung]}"
    until_true 30 is_written 2 "cfg/$hung" && until_true 30 grep -q "cfg/$hung" "$work/lines"
    is "the watch goes on while node $hung hangs" 0 $?
    if [ $hung = 1 ]; then
        until_true 30 test -s "$work/value"
        is 'and so has the wait' new "$(cat "$work/value")"
    fi
    kill -CONT "${pids[hung]}"
    until_true 30 all_ready
done
