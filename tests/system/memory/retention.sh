#!/usr/bin/env bash
# The history grows to hold the retention, also across a restart, and the log says when its cap is too small.
# needs: time; quicker: test_kv_retention.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export CONSENS_LIMITS_MEMORY=100M # the smallest budget, so the history may take 64 MiB
head -c 1000000 /dev/zero >"$work/value"
free_ports 1
restart() { # NAME=VALUE...
    if [ -n "${pids[0]:-}" ]; then kill "${pids[0]}" && wait "${pids[0]}"; fi
    : >"$work/node-0.log"
    start 0 "$@"
    until_true 30 all_ready
}
write_mb() { code -XPUT "$(url 0)/large?timeout=[10001-$((10000 + $1))]ms" --data-binary "@$work/value" >/dev/null; }
mark() { put 0 k old >/dev/null && revision=$(field 0 revision) && put 0 k new >/dev/null; }
read_mark() { get 0 k "?revision=$revision"; }
is_lost() { [[ $(read_mark) == *'is no longer in'* ]]; }
has_compacted() { [ "$(body_of 0 /-/status | jq '.disk.snapshot_slot // 0')" -ge "$applied" ]; }
cuts() { grep -c event=retention_cut "$work/node-0.log"; }
limit() { field_of "$(body_of 0 /-/limits)" "$1"; }

restart CONSENS_LIMITS_RETENTION=1s
mark
write_mb 24
until_true 20 is_lost
is 'a change goes after its retention, without a warning' '0 0' "$? $(cuts)"

restart CONSENS_LIMITS_RETENTION=7d
is 'the limits show the retention and the cap' '604800000 67108864' "$(limit history_ms) $(limit history_bytes)"
mark
write_mb 24
is 'the history grows beyond its default size' old "$(read_mark)"
applied=$(field 0 applied)
code "$(url 0)/-/snapshot" >/dev/null
until_true 30 has_compacted
restart CONSENS_LIMITS_RETENTION=7d
like 'a restart loads the history from before the snapshot' event=history_loaded "$(cat "$work/node-0.log")"
is '... and still has the change' 'old 0' "$(read_mark) $(cuts)"
write_mb 50
like 'the cap prevails' 'is no longer in' "$(read_mark)"
until_true 10 cuts >/dev/null
is '... which the log says once' 1 "$(cuts)"
like '... with the length of the history' 'info.*retention_cut kept_seconds=[0-9]+ kept_revisions=6[0-9] bytes_max=67108864' \
    "$(cat "$work/node-0.log")"

restart CONSENS_LIMITS_RETENTION=7d CONSENS_LIMITS_HISTORY=8M
until_true 10 cuts >/dev/null
is 'a fixed size prevails too' '8388608 1' "$(limit history_bytes) $(cuts)"
restart CONSENS_LIMITS_HISTORY=8M
is 'without a retention, a full history of a fixed size is no warning' '8388608 0' "$(limit history_bytes) $(cuts)"
restart
is 'the default retention is a day' '86400000 67108864' "$(limit history_ms) $(limit history_bytes)"
