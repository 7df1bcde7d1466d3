#!/usr/bin/env bash
# 80_trace.sh: three real processes write their steps down (CONSENS_TRACE) while clients work and
# the leader is killed and started again. A fourth joins and is removed. The monitor (tests/monitor)
# then judges every step of them.
. "$(dirname "$0")/lib.sh"
monitor=${MONITOR:-$PWD/build/release/monitor}

free_ports 4
joiner=${ports[3]}
ports=("${ports[@]:0:3}")
for i in 0 1 2; do
    start "$i" CONSENS_TRACE="$work/steps-$i"
done
until_true 10 all_ready
is "three nodes are ready" 0 $?
python3 "$here/load.py" write "$work/acks" 6 4 "${ports[@]}" >"$work/load.out" 2>&1 &
helpers+=($!)
load=$!
read_all() { # on every node, linearizable
    local i
    for i in 0 1 2; do get_until "$i" "$1" >/dev/null; done
}
nap 1
read_all before
leader=$(find_leader)
like "there is a leader" '^[0-2]$' "$leader"
kill_nine "$leader"
nap 1
until_true 10 leader_index >/dev/null
is "another leads" 0 $?
read_all between
start "$leader" CONSENS_TRACE="$work/steps-$leader"
until_true 10 all_ready
is "the killed node is back" 0 $?
read_all after
(cd "$work" && CONSENS_TRACE="$work/steps-3" exec "$consens" server --node n3 \
    --http "127.0.0.1:$joiner" --join="$(url 0)" >>"$work/node-3.log" 2>&1) &
pids[3]=$!
is_promoted() { [ "$(code -XPOST "$(url 0)/-/members/n3/promote")" = 200 ]; }
until_true 10 is_promoted
is "a fourth node gets a vote" 0 $?
is "it is removed" 200 "$(code -XDELETE "$(url 0)/-/members/n3")"
until_true 10 grep -q event=stopped "$work/node-3.log" && wait "${pids[3]}" && pids[3]=
wait "$load"
for i in 0 1 2; do
    kill -TERM "${pids[$i]}"
    wait "${pids[$i]}"
    pids[i]=
done

verdict=$("$monitor" "$work"/steps-[0-3] 2>&1)
echo "$verdict"
is "no step diverges from the rules" "4 passed, 0 failed" "$(tail -n 1 <<<"$verdict")"
like "the killed node had two lives" "steps-$leader: [0-9]+ steps in 2 lives" "$verdict"
for what in 'step +TICK' 'step +PERSISTED' 'step +PROPOSE' 'step +READ' 'message +PREPARE' \
    'message +PROMISE' 'message +ACCEPT_SYNC' 'message +ACCEPT' 'message +ACCEPTED' 'message +READ' \
    'rule +A3' 'rule +A5' 'rule +A6' 'rule +P1' 'rule +P2' 'rule +D1' 'rule +R1' 'rule +E4' \
    'rule +G2' 'rule +I11' 'rule +Z1' 'rule +Z3' 'rule +Z4' 'rule +Z7'; do
    like "judged: $what" "$what +[1-9][0-9]*( |\$)" "$verdict"
done
