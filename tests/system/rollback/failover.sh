#!/usr/bin/env bash
# `rollback --revision` and --at read from the node that has passed their check, although only another one was named.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
start_cluster 3
put_until 0 app/color blue >out
at_s=$(($(date +%s) + 2))
has_passed() { (($(date +%s) > at_s)); }
until_true 30 has_passed
put_until 0 app/color red >out
"$consens" snapshot save backup --endpoints "$(url 0)" >out # without its files, the history begins here
has_snapshot() { [[ $(body_of 0 /-/status) == *'"snapshot_slot":'[1-9]* ]]; }
until_true 30 has_snapshot
kill_nine 0
rm "$work/consens-data-${ports[0]}"/history-*
start 0
until_true 30 all_ready
is 'only the first node lacks the revision' '410 200' \
    "$(code "$(url 0)/app/color?revision=1") $(code "$(url 1)/app/color?revision=1")"

# While its first read waits for a quorum, the check's client learns of the peers. The export's client does not.
knows_peer() { [ -n "$(ss -Htn state established dport = :$((ports[1] + 20000)))" ]; }
after_failover() { # ARGUMENT...: prints the exit code and the output
    local command
    until_true 30 all_ready
    kill -STOP "${pids[1]}" "${pids[2]}"
    "$consens" "$@" --endpoints "$(url 0)" --timeout 30s &>out &
    command=$!
    until_true 30 knows_peer
    kill -CONT "${pids[1]}" "${pids[2]}"
    wait "$command"
    echo "$? $(paste -sd ' ' out)"
}
like 'the preview succeeds' '^0 .*"red" -> "blue"' "$(after_failover rollback app/ --revision 1 --values)"
at=$(date -ud "@$at_s" +%FT%TZ)
like 'and so does get --at' '^0 .*blue' "$(after_failover get app/color --at "$at")"
like 'ls --at' '^0 .*app/color' "$(after_failover ls app/ --at "$at")"
like 'and export --at' '^0 .*blue' "$(after_failover export app/ --at "$at")"
