#!/usr/bin/env bash
# One client with the libconsens of the last release outlives two clusters and the upgrade of a third.
# Each put is stored, although another client has the session of the same number (X7).
# needs: more time; quicker: test_service_session_ids.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
earlier=$("$here/../released/last.sh" program) || exit 1
cd "$work" && free_ports 1 || exit 1
"${CC:-gcc}" -I"$here/../../include" -o put-lines "$here/released/put_lines.c" "${earlier%/*}/libconsens-all.a" -lzmq -pthread || exit 1
endpoint=tcp://127.0.0.1:$((ports[0] + 20000))

coproc ./put-lines "$endpoint"
helpers+=("$!")
exec {from}<&"${COPROC[0]}" {to}>&"${COPROC[1]}"

stores() { # WHAT, program, data directory, the number of other clients
    local key=key$((++count)) answer=
    consens=$2 start 0 CONSENS_DATA="$3"
    until_true 30 all_ready
    is "$1: $4 other clients write" $((3 * $4)) "$(for _ in $(seq "$4"); do seq 3 | ./put-lines "$endpoint"; done | grep -c applied)"
    echo "$key" >&"$to"
    read -rt 60 -u "$from" answer
    is "... and the old client's put is stored" 'applied v' "$answer $(get 0 "$key")"
    kill "${pids[0]}" && wait "${pids[0]}"
}
count=0
stores 'a cluster of the last release' "$earlier" first 0
stores 'an empty cluster after it' "$consens" second 1
stores 'another one of the last release' "$earlier" third 2
stores 'its upgrade' "$consens" third 2
