#!/usr/bin/env bash
# After a crash of all nodes, each has the times that it had saved.
# needs: more time (test_times_crash and test_service_timeline)
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
have_saved() { [ "$(find . -name times | wc -l)" = 3 ]; }
colors() { echo "$(get "$1" app/color "?at=$blue") $(get "$1" app/color "?at=$idle")"; }
start_cluster 3
put_until 0 app/color blue >out
blue=$(mark 0 1 2)
on 0 put app/color red --quiet
idle=$(mark 0 1 2)
until_true 60 have_saved
is 'running nodes save their times within a minute' 0 $?
listed=$(on 0 history app/color)

for i in 0 1 2; do kill_nine $i; done
for i in 0 1 2; do start $i; done
until_true 30 all_ready
mark 0 1 2 >out
for i in 0 1 2; do is "node $i has its times after the crash" 'blue red' "$(colors $i)"; done
is '... and history lists the same' "$listed" "$(on 0 history app/color)"
