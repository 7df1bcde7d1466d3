#!/usr/bin/env bash
# No ZeroMQ client ends a node or fills its memory, with a token or without.
# needs: more time; quicker: test_handshake_inbox.c and test_port_envelope.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

rough_clients() { # KIND [TOKEN]
    local kind=$1 what expected got
    shift
    /usr/bin/python3 "$here/clients/rough_clients.py" "${pids[0]}" $((ports[0] + 20000)) $((ports[0] + 10000)) \
        "$@" >"$work/checks"
    is "$kind: the clients run to their end" 0 $?
    while IFS='|' read -r what expected got; do is "$kind: $what" "$expected" "$got"; done <"$work/checks"
    kill_nine 0 2>/dev/null
}

start_cluster 1
is 'a plain node is ready' 0 $?
rough_clients plain

# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
secure_cluster 1
is 'a secure node is ready' 0 $?
rough_clients CURVE "$root_token"
