#!/usr/bin/env bash
# A cluster of release d24b885 is upgraded node by node while clients write. At each step either
# release leads, and a node of the other one catches up with it. Then a new node replaces one.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
earlier=$("$here/../released/build.sh" d24b885)
is "the earlier release is built" 0 $?

free_ports 4
new_port=${ports[3]}
unset 'ports[3]'
programs=("$earlier" "$earlier" "$earlier")
begin() { consens=${programs[$1]} start "$1"; }
leads() {
    local name
    name=$(field "$1" node)
    [ "$(code -XPOST "$(url "$1")/-/leader?to=$name")" = 200 ]
}

# Level 2 changes what this request does, and what is kept of its answer.
add_twice() { # node, idempotency key
    insist "$(url "$1")/-/txn" -H "Idempotency-Key: $2" \
        -d '{"if":[["exists","no"]],"else":[["add","jobs/","a"],["add","jobs/","b"]]}'
}

for i in 0 1 2; do begin $i; done
until_true 30 all_ready
is "three nodes of d24b885 are ready" 0 $?
at() { echo "tcp://127.0.0.1:$((ports[$1] + 20000))"; }
seq -f '{"key":"many/%04g","value":"1"}' 1001 | "$consens" import --endpoints "$(at 0)" >/dev/null
is "this release exports nothing from them, since they cannot keep to one revision" 0 \
    "$("$consens" export many/ --endpoints "$(at 0)" 2>/dev/null | wc -l)"
/usr/bin/python3 "$here/load.py" write "$work/acked" 120 2 "${ports[@]}" &
writing=$!
helpers+=("$writing")

# catch_up LEADER FOLLOWER WHAT: the follower misses more than the leader keeps in memory.
head -c 1000000 /dev/urandom >"$work/large"
catch_up() {
    until_true 30 leads "$1"
    is "$3: the leader is chosen" 0 $?
    kill_nine "$2"
    for _ in $(seq 10); do insist "$(url "$1")/large" -T "$work/large" >/dev/null; done
    put_until "$1" step "$3" >/dev/null
    begin "$2"
    until_true 30 all_ready
    is "$3: the follower catches up" "$3" "$(get_until "$2" step)"
}

for i in 0 1 2; do
    kill -TERM "${pids[i]}"
    wait "${pids[i]}"
    programs[i]=$consens
    begin $i
    until_true 30 all_ready
    is "node $i is ready with this release" 0 $?
    if [ $i -lt 2 ]; then
        is "the cluster stays at level 1" '7 1' "$(field $i level) $(field $i cluster_level)"
        is "an earlier node refuses the next page of this one, which names a revision" 400 \
            "$(code "$(url 2)$(curl -sS -o /dev/null -w '%header{link}' "$(url $i)/many/?limit=1" | sed 's/<\(.*\)>.*/\1/')")"
        like "and two adds are refused as before" written_twice "$(add_twice $i "mixed-$i")"
        is "as is a change of members" 503 "$(code -XDELETE "$(url $i)/-/members/$(field 2 node)")"
        catch_up $i 2 "$((i + 1)) upgraded, this release leads"
        catch_up 2 $i "$((i + 1)) upgraded, d24b885 leads"
    fi
done
is_raised() { [ "$(field 0 cluster_level)$(field 1 cluster_level)$(field 2 cluster_level)" = 777 ]; }
until_true 30 is_raised
is "after the last upgrade all nodes are at level 7" 0 $?
like "two adds are taken now" '"created".*"created"' "$(add_twice 0 raised)"
like "and the answer from level 1 is repeated" written_twice "$(add_twice 0 mixed-1)"
kill "$writing"
wait "$writing" 2>/dev/null
like "every acknowledged write is there, and no refused one" ' 0 wrong$' \
    "$(/usr/bin/python3 "$here/load.py" check "$work/acked" "${ports[0]}")"
until_true 20 same_digests
is "on all nodes" 0 $?
"$earlier" snapshot save "$work/backup" --endpoints "tcp://127.0.0.1:$((ports[1] + 20000))" >/dev/null
is "d24b885's command still saves a backup" 0 $?

kill -TERM "${pids[0]}"
wait "${pids[0]}"
consens=$earlier start 0
# It meets the level in the log or in a snapshot.
until_true 30 grep -qE '(newer|later) release wrote' "$work/node-0.log"
is "d24b885 refuses the state at that level" 0 $?
kill_nine 0
begin 0
until_true 30 all_ready
is "and this release starts again" 0 $?

ports[3]=$new_port
start 3 CLUSTER= JOIN="$(url 1)"
until_true 20 has_voters 1 4
is "a fourth node joins" 0 $?
is "and a first one is removed" 200 "$(code -XDELETE "$(url 3)/-/members/$(field 0 node)")"
has_state() { [ "$(field 3 state_digest)" = "$(field 2 state_digest)" ] && has_voters 3 3; }
until_true 10 has_state
is "the new node has the state of the others" 0 $?
kill_nine 1
out=$(cd "$work" && CLUSTER=$(others 1) PORT=${ports[1]} timeout 10 "$earlier" server 2>&1)
is "d24b885 refuses a directory with changed members" 65 $?
like "as that of another release" 'another release' "$out"
