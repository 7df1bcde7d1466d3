#!/usr/bin/env bash
# needs: root
# Peers resend a lost packet early, and the loss of one connection to a peer leaves the other one open.
# shellcheck source=tests/system/network/lib_routed.sh
. "$(dirname "$0")/lib_routed.sh"

use_secret # a handshake that breaks off then looks like a refusal
form_cluster
is "the cluster forms" 0 $?

timeouts_of() { inside 0 ss -Htni state established "$1" | grep -oP ' rto:\K\d+' | sort -n; } # FILTER
is_short() { [ "$(timeouts_of "$1" | awk '$1 < 200' | wc -l)" = 4 ]; }                        # two peers, two each
# This setting came with the socket option, in Linux 6.15. Older kernels keep their 200 ms.
expected=$([ -e /proc/sys/net/ipv4/tcp_rto_max_ms ] && echo 0 || echo 1)
for end in sport dport; do
    until_true 5 is_short "$end = :13000"
    is "the timeout of peers is as short as the kernel allows ($end)" "$expected" $?
done
# The kernel refuses less than two ticks of its clock.
python3 -c 'import socket; socket.socket().setsockopt(socket.IPPROTO_TCP, 45, 8000)' 2>/dev/null
expected=$?
is_shortest() { [ "$(timeouts_of 'dport = :13000' | head -n 1)" -lt 20 ]; }
until_true 5 is_shortest
is "and under 20 ms, if the kernel takes that" "$expected" $?
exec {client}<>/dev/tcp/10.9.0.2/3000
is "clients keep the default" 1 $(($(timeouts_of 'sport = :3000' | head -n 1) >= 200))
exec {client}>&-

# The connection of the heartbeats has sent more segments than that of the writes.
ports_to_leader() { # by their number of segments with data
    inside 1 ss -HtniO state established dst 10.9.0.2:13000 |
        sed -E 's/.*10.9.1.2:([0-9]+) .* data_segs_out:([0-9]+) .*/\2 \1/' | sort -n
}
is_told_apart() { ports_to_leader | awk 'NR == 1 { few = $1 } END { exit !(NR == 2 && $1 > few + 10) }'; }
until_true 30 is_told_apart
is "a follower has two connections to the leader" 0 $?
heartbeats=$(ports_to_leader | awk 'END { print $2 }')
# TCP's handshakes still succeed, but no data passes on any other connection.
drop "ip saddr 10.9.1.2 ip daddr 10.9.0.2 tcp dport 13000 tcp sport != $heartbeats tcp flags & psh != 0"
declare -A seen=()
has_dialled_thrice() {
    local port
    for port in $(inside 1 ss -Htn state established dst 10.9.0.2:13000 | grep -oP '10.9.1.2:\K\d+'); do seen[$port]=1; done
    [ ${#seen[@]} -ge 5 ]
}
until_true 30 has_dialled_thrice
is "it dials again and again" 0 $?
like "but keeps the connection of the heartbeats" " $heartbeats\$" "$(ports_to_leader)"
drop
takes_write() { [[ $(code -XPUT -d x "$(url 1)/key") = 20? ]]; }
until_true 30 takes_write
is "and takes writes once the link has healed" 0 $?
