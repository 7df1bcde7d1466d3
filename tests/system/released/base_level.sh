#!/usr/bin/env bash
# A cluster of 0.10.0 is still below level 6 when its upgrade begins (K3). The upgraded node holds its writes
# while it follows, and raises the level once it leads, although a member is down.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
earlier=$("$here/../released/build.sh" f8d4873) || exit 1

has_level() { [ "$(field "$1" cluster_level)" = "$2" ]; } # node, level
is_led_by() { [ "$(leader_index)" = "$1" ]; }
lead() { "$earlier" leader "127.0.0.1:${ports[$1]}" --endpoints "tcp://127.0.0.1:$((ports[$1] + 20000))" >"$work/out" 2>&1; }

free_ports 3
for i in 0 1 2; do consens=$earlier start "$i" CONSENS_MAX_LEVEL=5; done
until_true 30 all_ready && until_true 30 has_level 0 5
is 'three nodes of 0.10.0 stay at level 5' 0 $?
is '... and take a write' created "$(put 0 old 1)"

until_true 30 lead 1
is 'the second node leads' 0 $?
kill_nine 0
start 0
until_true 30 is_ready 0
like 'an upgraded follower holds a write, and says why' 'has not reached cluster level 6' "$(put 0 held 1)"
is '... but serves reads' 1 "$(get 0 old)"

kill_nine 2
until_true 30 lead 0 && until_true 30 is_led_by 0
is 'it leads' 0 $?
is '... and takes a write' created "$(put 0 new 1)"
is '... and one through the node of 0.10.0' created "$(put 1 forwarded 1)"
is 'both are at level 6' '6 6' "$(field 0 cluster_level) $(field 1 cluster_level)"
is 'the write that was held is not applied' 404 "$(code "$(url 1)/held")"

consens=$earlier start 2 CONSENS_MAX_LEVEL=5
until_true 30 all_ready && until_true 30 same_digests
is 'the third node catches up' '0 6' "$? $(field 2 cluster_level)"
