#!/usr/bin/env bash
# `rollback --revision` exports from the node that has passed its check, although only another one was named.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
start_cluster 3
put_until 0 app/color blue >out
put_until 0 app/color red >out
"$consens" snapshot save backup --endpoints "$(url 0)" >out # after the crash, the history begins here
has_snapshot() { [[ $(body_of 0 /-/status) == *'"snapshot_slot":'[1-9]* ]]; }
until_true 30 has_snapshot
kill_nine 0
start 0
until_true 30 all_ready
is 'only the first node lacks the revision' '410 200' \
    "$(code "$(url 0)/app/color?revision=1") $(code "$(url 1)/app/color?revision=1")"

# While its first read waits for a quorum, the check's client learns of the peers. The export's client does not.
knows_peer() { [ -n "$(ss -Htn state established dport = :$((ports[1] + 20000)))" ]; }
kill -STOP "${pids[1]}" "${pids[2]}"
"$consens" rollback app/ --revision 1 --endpoints "$(url 0)" --timeout 30s &>out &
command=$!
until_true 30 knows_peer
is 'the command has found a peer' 0 $?
kill -CONT "${pids[1]}" "${pids[2]}"
wait "$command"
like 'the preview succeeds' '^0 .*"red" -> "blue"' "$? $(<out)"
