#!/usr/bin/env bash
# Three sites with 200 ms of round trip between any two, and the default settings (E9).
# needs: more time; quicker: test_paxos_round_trips.c and `sim --distant`
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/network/lib_links.sh
. "$here/network/lib_links.sh"

make_links 100 0 0 1 2
for i in 0 1 2; do start_linked "$i"; done
until_true 60 all_ready
is "the cluster forms, and all nodes are ready" 0 $?
leader=$(find_leader)
ballot=$(field "$leader" ballot)

for i in 0 1 2; do
    is "n$i takes a write" created "$(put "$i" "key$i" "value$i")"
    is "the next node reads it" "value$i" "$(get $(((i + 1) % 3)) "key$i")"
done
head -c 1000000 /dev/urandom >"$work/large"
is "a follower takes 1 MB" 201 "$(code -T "$work/large" "$(url $(((leader + 1) % 3)))/large")"
curl -sS -m 10 "$(url $(((leader + 2) % 3)))/large" | cmp -s - "$work/large"
is "the other follower has it" 0 $?
like "members show the round trip" '"round_trip_ms":[0-9]{3}' "$(get "$leader" -/members)"
is "the leader has stayed" "$ballot" "$(field "$leader" ballot)"

kill_nine "$leader"
survivor=$(((leader + 1) % 3))
is "another node takes over" created "$(put_until "$survivor" after crash)"
start_linked "$leader"
until_true 60 all_ready
is "the former leader returns" crash "$(get "$leader" after)"
