#!/usr/bin/env bash
# A node that stops closes its client port before it waits for its disk, so that clients fail over at once.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

free_ports 1
truncate -s 64 "$work/control" # tests/chaos/control.h
start 0 CHAOS_CONTROL="$work/control" LD_PRELOAD="$PWD/build/release/chaos-preload.so"
until_true 20 is_ready 0
is_closed() { ! (: <>"/dev/tcp/127.0.0.1/$((ports[0] + 20000))") 2>/dev/null; }
is_closed
is 'the client port is open' 1 $?

# Each sync now takes 0xff000000 microseconds, which is more than an hour.
printf '\377' | dd of="$work/control" bs=1 seek=15 conv=notrunc status=none
kill -TERM "${pids[0]}"
until_true 10 is_closed
is 'SIGTERM closes it' 0 $?
sleep 0.2
is '... while the node still waits for its disk' '' "$(grep event=stopped "$work/node-0.log")"
