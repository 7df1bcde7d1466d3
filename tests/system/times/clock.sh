#!/usr/bin/env bash
# A node refuses the times that a step of its clock has skipped or repeated.
# needs: time (test_service_timeline has the same steps)
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
truncate -s 64 control
set_clock() { # seconds ahead
    /usr/bin/python3 -c 'import os, struct, sys
os.pwrite(os.open("control", os.O_WRONLY), struct.pack("q", int(sys.argv[1]) * 10**9), 16)' "$1"
}
at() { get 0 app/color "?at=$1"; }
is_ambiguous() { [[ $(at "$1") == *'is ambiguous'* ]]; }
free_ports 1
start 0 LD_PRELOAD="$here/../../build/release/chaos-preload.so" CHAOS_CONTROL="$work/control"
until_true 30 all_ready
on 0 put app/color blue --quiet
blue=$(mark 0)

set_clock 3600
like 'a skipped time is a gap' "not on this node's record: .*its clock has skipped that time" "$(at "$(utc $((EPOCHSECONDS + 1800)))")"
set_clock 0
on 0 put app/color red --quiet
for _ in 1 2 3 4; do red=$(mark 0); done
is 'the record goes on once the clock is right again' 'blue red' "$(at "$blue") $(at "$red")"

set_clock $(($(date -d "$red" +%s) - EPOCHSECONDS - 3))
on 0 put app/color green --quiet
until_true 30 is_ambiguous "$red"
is 'a repeated time is ambiguous' 0 $?
is '... but not an earlier one' blue "$(at "$blue")"

kill_nine 0
start 0 CONSENS_HEARTBEAT=2s CONSENS_DATA="$work/rare"
until_true 60 all_ready
on 0 put app/color pink --quiet
has_three_seconds() {
    local age
    for age in 0 1 2; do [ "$(at "$(utc $((EPOCHSECONDS - age)))")" = pink ] || return 1; done
}
until_true 30 has_three_seconds
is 'rare heartbeats leave no gaps' 0 $?
