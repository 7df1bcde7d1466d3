#!/usr/bin/env bash
# needs: root
# All links lose packets above 1,280 bytes without an ICMP reply, as a tunnel with a wrong MTU does.
# The nodes send no such packet.
# shellcheck source=tests/system/network/lib_routed.sh
. "$(dirname "$0")/lib_routed.sh"

head -c 300000 /dev/urandom >"$work/value"
has_value() { curl -sS -m 10 "$(url "$1")/$2" | cmp -s - "$work/value"; } # NODE KEY

write_everywhere() { # WHAT
    local i
    for i in 0 1 2; do
        is "$1: n$i takes a large value" created "$(insist "$(url $i)/key$i" -T "$work/value")"
        until_true 10 has_value $(((i + 1) % 3)) "key$i"
        is "$1: the next node has it" 0 $?
    done
}

drop 'meta length > 1280'
for family in ip ip6; do
    form_cluster
    is "$family: the cluster forms" 0 $?
    write_everywhere "$family"
done

use_secret
form_cluster
is "a secure cluster forms" 0 $?
write_everywhere secure

# More than one file of the log, so that the others no longer have its beginning.
kill_nine 2
head -c 1000000 /dev/zero >"$work/filler"
for i in $(seq 44); do insist "$(url 0)/filler" -T "$work/filler" >/dev/null; done
is_compacted() { code "$(url "$1")/-/snapshot" >/dev/null && ! get "$1" -/status | grep -q '"log_first_slot":1,'; }
until_true 30 is_compacted 0 && until_true 30 is_compacted 1
is "the others compact their logs" 0 $?
start_routed 2
until_true 30 is_ready 2 && until_true 30 same_digests
is "a node catches up" 0 $?
is "from a snapshot" 1 "$(count_logged snapshot_loaded)"
is "no packet was too large" 0 "$(dropped_count)"

drop 'meta length > 1279'
code "$(url 0)/key0?timeout=100ms" -T "$work/value" >/dev/null
is "a smaller path is not covered, so the rule does see the packets" 1 $(($(dropped_count) > 0))
