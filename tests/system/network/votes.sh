#!/usr/bin/env bash
# A follower acknowledges a write half a round trip before the leader knows of it, and nobody can tell (A12, R9).
# needs: more time; quicker: test_paxos_votes, and the simulator
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
earlier=${EARLIER:-$("$here/../released/last.sh" program)} || exit 1
trip_ms=300
export PYTHONDONTWRITEBYTECODE=1
cd "$work" || exit 1

secure_init 3 && with_etcd || exit 1
mapfile -t relays < <(/usr/bin/python3 -S "$here/ports.py" $$ 3)
pairs=()
for i in 0 1 2; do
    sed -i "/http = \"127.0.0.1:${ports[i]}\"/a\\            peer-advertise = \"tcp://127.0.0.1:${relays[i]}\"" consens.cfg
    pairs+=("${relays[i]}:$((ports[i] + 10000))")
done
"$here/relay.py" carried $((trip_ms / 2)) 0 "${pairs[@]}" &
helpers+=($!)
until_true 20 test -e carried
consens=$earlier found_all
has_level() { [ "$(field "$1" cluster_level)" = "$("$here/../released/last.sh" level)" ]; }
for i in 0 1 2; do until_true 60 has_level $i; done
for i in 1 2; do
    kill_nine $i
    start $i
    until_true 60 all_ready
done

lead() { until_true 60 all_ready && as_root -f -XPOST "$(url "$1")/-/leader?to=n$(($1 + 1))" >/dev/null; }
write() { as_root -XPUT "$(url "$1")/$2" -d "$2"; }
read_back() { insist --oauth2-bearer "$root_token" "$(url "$1")/$2"; }
median_ms() { # node
    as_root -m 30 -w '\n%{time_total}\n' -XPUT -d x "$(url "$1")/small[1-5]" | grep '^[0-9]' | sort -n |
        awk 'NR == 3 { printf "%d", $1 * 1000 }'
}
first=1
ask_all() { # WHAT, leader, writer, other
    lead "$2"
    is "$1: the leader takes over" 0 $?
    TOKEN=$root_token /usr/bin/python3 "$here/network/votes.py" $((first += 100)) \
        "${ports[$2]}" "${ports[$3]}" "${ports[$4]}" "${etcd_ports[$2]}" "${etcd_ports[$3]}" "${etcd_ports[$4]}" >answers 2>&1
    is "$1: both other nodes know of each write" 'failed: []' "$(grep -v '^behind' answers)"
}

# ---- a rolling upgrade, with the last release in each role ----
ask_all 'an old leader' 0 1 2
ask_all 'an old writer' 1 0 2
ask_all 'an old reader' 1 2 0
kill_nine 0
start 0

ask_all 'one release' 0 1 2
below 'percent of cases in which the leader was not behind' 50 $((100 - $(sed -n 's/^behind: //p' answers)))
below 'ms of a put at a follower' $((2 * trip_ms)) "$(median_ms 1)"

# ---- the leader changes, or a node fails, before the leader knows ----
is 'a write before a transfer' created "$(write 1 transfer)"
as_root -XPOST "$(url 0)/-/leader?to=n3" >/dev/null
is 'the new leader has it' 'leader transfer' "$(field 2 role) $(read_back 2 transfer)"

is 'a write before its node dies' created "$(write 1 holder)"
kill_nine 1
is 'the leader has it' holder "$(read_back 2 holder)"
start 1
lead 0

is 'a write before the leader dies' created "$(write 1 leader)"
kill_nine 0
is 'the other follower has it' leader "$(read_back 2 leader)"
start 0

lead 1
is 'a write before its node is removed' created "$(write 2 removed)"
is 'the removal' 200 "$(code --oauth2-bearer "$root_token" -XDELETE "$(url 1)/-/members/n3?timeout=14s")"
is 'the remaining follower has the write' removed "$(read_back 0 removed)"
