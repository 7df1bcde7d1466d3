#!/usr/bin/env bash
# needs: more time; quicker: network/retransmission.sh
# TCP itself sees round trips of 100 and 300 ms. Its short retransmission timeout does no harm there.
# shellcheck source=tests/system/network/lib_routed.sh
. "$(dirname "$0")/lib_routed.sh"

head -c 1000000 /dev/urandom >"$work/value"
count_segments() { # COUNTER, of all nodes
    for i in 0 1 2; do inside $i nstat -asz "$1"; done | awk '/^Tcp/ { sum += $2 } END { print sum }'
}
count_troubles() { count_logged '\(take_over\|peer_lost\)'; }

for trip_ms in 100 300; do
    delay_links $trip_ms
    form_cluster
    is "$trip_ms ms: the cluster forms" 0 $?
    troubles=$(count_troubles) sent=$(count_segments TcpOutSegs) resent=$(count_segments TcpRetransSegs)
    median_ms=$(curl -sS -m 20 -w '\n%{time_total}\n' -XPUT -d x "$(url 1)/small[1-11]" | grep '^[0-9]' | sort -n |
        awk 'NR == 6 { printf "%d", $1 * 1000 }')
    below "ms of a put at a follower" $((trip_ms * 3)) "$median_ms"
    is "which is a round trip or two" 1 $((median_ms >= trip_ms))
    for i in 0 1 2; do
        is "n$i takes 1 MB" 201 "$(code -T "$work/value" "$(url $i)/large$i?timeout=14s")"
    done
    below "segments that were sent again" $((($(count_segments TcpOutSegs) - sent) / 100)) \
        $(($(count_segments TcpRetransSegs) - resent))
    is "no election, and no closed connection" "$troubles" "$(count_troubles)"
done
