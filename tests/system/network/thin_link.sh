#!/usr/bin/env bash
# n0 is behind a link of 1 MB/s. It needs a snapshot, and then a log that grows at half of that
# rate all the time (A11, S11). Each part and each message takes longer than any timer.
# needs: time; quicker: 76_snapshots.sh, and the thin links of the simulator
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/network/lib_links.sh
. "$here/network/lib_links.sh"

make_links 1 1000000 0
for i in 0 1 2; do start_linked "$i"; done
until_true 60 all_ready
is "the cluster forms" 0 $?
kill_nine 0

# More than one file of the log, so that the others no longer have its beginning.
head -c 1000000 /dev/urandom >"$work/large"
for i in $(seq 48); do insist "$(url 1)/large$((i % 3))" -T "$work/large" >/dev/null; done
is_cut() { ! get "$1" -/status | grep -q '"log_first_slot":1,'; }
for i in 1 2; do
    code "$(url "$i")/-/snapshot" >/dev/null
    until_true 30 is_cut "$i"
    is "n$i has compacted its log" 0 $?
done
file_bytes=$(get 1 -/status | sed 's/.*"snapshot_bytes":\([0-9]*\).*/\1/')

head -c 50000 /dev/urandom >"$work/small"
curl -sS -m 100 --rate 10/s -T "$work/small" "$(url 1)/small?timeout=10s#[1-900]" \
    >/dev/null 2>&1 &
helpers+=($!)
revision=$(field 1 revision)
before=$(carried)
start_linked 0
until_true 80 is_ready 0
is "n0 catches up while the writes go on" 0 $?
bytes=$(($(carried) - before))
written=$((($(field 1 revision) - revision) * 50000))
is "it had written at least one value" 1 $((written > 0))
below "the link has carried snapshot and log about once" $(((file_bytes + written) * 3 / 2)) $bytes
is "it needed one snapshot" 2 "$(grep -c 'event=recovered fresh=0' "$work/node-0.log")"
