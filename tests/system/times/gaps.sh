#!/usr/bin/env bash
# A node that was frozen, has crashed or had no quorum refuses a time, and the command asks the others.
# needs: time
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
pass_seconds() { until_true 10 has_come $(($(now_ms) / 1000 + $1)); }
start_cluster 3
put_until 0 app/color blue >out
blue=$(mark 0 1 2)

kill -STOP "${pids[0]}"
pass_seconds 2
on 1 put app/color red --quiet --timeout 30s
red=$(mark 1 2)
on 1 put app/color green --quiet
kill -CONT "${pids[0]}"
green=$(mark 0 1 2)
like 'a frozen node has a gap, and names a time before it' 'not on this .* such as 2' "$(get 0 app/color "?at=$red")"
is '... but knows the times around it' 'blue green' "$(get 0 app/color "?at=$blue") $(get 0 app/color "?at=$green")"
like 'the command asks the other nodes' '^0: .*revision 2 .*: --revision 3 red$' "$(outcome on 0 get app/color --at "$red")"
like '... unless discovery is off' '^4: ' "$(CONSENS_DISCOVERY=off outcome on 0 get app/color --at "$red")"
is 'history also asks them' "$(on 1 history app/color | grep -c unknown)" "$(on 0 history app/color | grep -c unknown)"

on 0 snapshot save backup >out 2>&1 # without its files, the history begins here
has_snapshot() { [[ $(body_of 0 /-/status) == *'"snapshot_slot":'[1-9]* ]]; }
until_true 30 has_snapshot
kill_nine 0
rm "$work/consens-data-${ports[0]}"/history-*
start 0
until_true 30 all_ready
is 'a node that has lost its files lacks the history before the snapshot' '410 410' \
    "$(code "$(url 0)/app/color?at=$blue") $(code "$(url 0)/app/color?revision=1")"
like '... so the command also reads from another node' '^0: .*"blue"' "$(outcome on 0 export --at "$blue")"
like '... as does the confirmation of a rollback' '^0: .*"blue"' "$(outcome on 0 rollback app/ --revision 1 --values)"
is '... and history, in both forms' '3 2 1 3 2 1' "$({ on 0 history app/color && on 0 history --prefix app/; } | cut -f1 | xargs)"
like 'history says where it ends' '^0: 3.*green .*begins at revision 3 .* --from ' "$(CONSENS_DISCOVERY=off outcome on 0 history app/color)"

leader=$(find_leader)
followers=("${pids[(leader + 1) % 3]}" "${pids[(leader + 2) % 3]}")
kill -STOP "${followers[@]}"
pass_seconds 2
alone=$(utc $(($(now_ms) / 1000)))
kill -CONT "${followers[@]}"
until_true 30 all_ready
like 'no node knows a time without a quorum' '^4: .*no node that was reached' "$(outcome on "$leader" ls --at "$alone")"

stop 1
start 1
until_true 30 all_ready
is 'the times outlast a restart' green "$(get_until 1 "app/color?at=$green")"
