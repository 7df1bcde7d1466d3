#!/usr/bin/env bash
# `consens member keep`: 5 -> 3 while all nodes run and after two have gone, a shrink that is rolled
# back, and 3 -> 1.
. "$(dirname "$0")/../lib.sh"
free_ports 5

name() { echo "127.0.0.1:${ports[$1]}"; }
keep() { # nodes to name, "--", options: prints the exit code and the output
    local names=() output
    while [ "$1" != -- ]; do names+=("$(name "$1")") && shift; done
    output=$(timeout 100 "$consens" member keep "${names[@]}" "${@:2}" \
        --endpoints "$(url "${contact:-0}")" 2>&1)
    echo "$? ${output//$'\n'/; }"
}
memberships() { # of all five nodes, as node 0 sees them: "vvvr-"
    local i list
    list=$("$consens" member ls --endpoints "$(url 0)")
    for i in "${!ports[@]}"; do
        awk -v name="$(name "$i")" '$1 == name { m = substr($NF, 1, 1) }
            END { printf "%s", m == "" ? "-" : m }' <<<"$list"
    done
}
are() { [ "$(memberships)" = "$1" ]; }
expect() { until_true 10 are "$2"; is "$1" "$2" "$(memberships)"; }
has_ended() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
warns() { field 0 warnings | grep -q ', .* cannot be reached'; }
is_unheard() { "$consens" member ls --endpoints "$(url 0)" | grep -q "^$(name "$1") *unheard"; }

like 'a cluster that is not there is an error' '^4 ' "$(keep 0 1 2 -- --timeout 100ms)"
keep 0 1 2 3 4 -- --wait 30s >"$work/early" &
early=$!
start_all
wait $early
like '--wait outlasts the start' '^0 .*nothing to change$' "$(cat "$work/early")"
until_true 30 all_ready
put_until 0 k v >/dev/null

like 'a name that is no member is noted' '^0 .*"typo" is not a member; nothing to change$' \
    "$(keep 0 1 2 3 4 -- typo --remove)"
like 'but it costs no voter, also with --wait' '^1 .*"typo" is not a member, so' \
    "$(keep 0 1 -- typo --wait 10m)"
expect 'nothing has changed' vvvvv

"$consens" leader "$(name 4)" --endpoints "$(url 0)" >/dev/null
like 'the leader is demoted last' "^0 .*$(name 3) is a replica.*$(name 4) is a replica" \
    "$(keep 0 1 2 -- --wait 30s)"
expect '5 -> 3 while all run' vvvrr
is 'a repetition changes nothing' '0 {"code":"ok","changes":0}' "$(keep 0 1 2 -- --json | sed 's/: /:/g; s/, /,/g')"
like 'replicas alone cannot be kept' '^3 .*no voter would remain' "$(keep 3 4 --)"
like 'without --promote, a replica stays one' '^0 nothing to change$' "$(keep 0 1 2 3 4 --)"
like '--promote rolls the shrink back' '^0 .*is a voter.*is a voter' \
    "$(keep 0 1 2 3 4 -- --promote --wait 30s)"
expect 'all vote again' vvvvv

kill_nine 1
until_true 10 is_unheard 1
like 'no running voter is demoted while a kept one is down' \
    "^3 .*the voter $(name 1) is down" "$(keep 0 1 2 --)"
expect 'and nothing has changed' vvvvv
start 1
until_true 30 all_ready

kill_nine 3
kill_nine 4
until_true 20 warns
is 'the status advises no removal, even if no tolerance is left' '' "$(field 0 warnings | grep 'consens member')"
kill_nine 1
keep 0 1 2 -- --remove --wait 30s >"$work/first" &
first=$!
contact=2 keep 0 1 2 -- --remove --wait 30s >"$work/second" &
second=$!
start 1
wait $first $second
is 'two runs at once outlast the restart of a kept node' '0 0' \
    "$(cut -c1 "$work/first") $(cut -c1 "$work/second")"
expect '5 -> 3 after two have gone' vvv--

until_true 30 is_ready 1
"$consens" leader "$(name 2)" --endpoints "$(url 0)" >/dev/null
like '3 -> 1 through a node that leaves' '^0 ' "$(contact=1 keep 0 -- --remove --wait 30s)"
expect 'one is left' v----
for i in 1 2; do
    until_true 10 has_ended "$i" || kill -KILL "${pids[i]}"
    wait "${pids[i]}"
    is "node $i exits with 0" 0 $?
    pids[i]=
done
is 'the data is there' v "$(get_until 0 k)"
