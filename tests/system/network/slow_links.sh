#!/usr/bin/env bash
# needs: more time; quicker: test_replica_links, and `sim --slow-links`
# A value needs 2 s to cross a link. That causes no election, wherever the link is and the value enters (E6, E9).
# shellcheck source=tests/system/network/lib_routed.sh
. "$(dirname "$0")/lib_routed.sh"

head -c 1000000 /dev/urandom >"$work/value"
# A full queue drops packets, also heartbeats. A long one delays them.
slow() { echo root tbf rate "$1" burst 16k latency "$queue"; }
# shellcheck disable=SC2046 # several words
slow_to() { tc qdisc replace dev "v$1" $(slow "${2:-4mbit}"); }
# shellcheck disable=SC2046
slow_from() { inside "$1" tc qdisc replace dev e $(slow "${2:-4mbit}"); }
heal() {
    local i
    for i in 0 1 2; do
        tc qdisc del dev "v$i" root
        inside "$i" tc qdisc del dev e root
    done 2>/dev/null
}

try() { # WHAT NODE COUNT [CURL OPTION...]
    local before began
    before=$(count_logged take_over)
    began=$(now_ms)
    is "$queue, $1: $3 values are stored" "$3" "$(curl -sS -m 60 -T "$work/value" -w '\n%{http_code}\n' "${@:4}" \
        "$(url "$2")/key[1-$3]?timeout=30s" 2>/dev/null | grep -c '^20[01]$')"
    until_true 60 same_digests
    is "... without an election, in $(($(now_ms) - began)) ms" 0 $(($(count_logged take_over) - before))
    heal
    until_true 30 all_ready && lead 0
}

form_cluster
is "the cluster forms" 0 $?
for queue in 30ms 400ms; do
    slow_to 1 && slow_to 2
    try "the links to both followers" 0 3
    slow_to 1 && slow_to 2
    try "the same, with all values at once" 0 3 --parallel --parallel-immediate
    slow_from 0 8mbit
    try "the leader's own link" 0 3
    slow_to 0
    try "through a follower, into a slow link of the leader" 1 3
    slow_to 1
    try "the link to one follower" 0 3
    slow_from 1
    try "through a follower with a slow link" 1 3
    for i in 0 1 2; do slow_to $i; done
    try "through a follower, while all links are slow" 1 2
done
