#!/usr/bin/env bash
# Watches resume and past revisions stay readable across backups and restarts (V4, S12).
# needs: more time; quicker: times/history_survives.sh and test_kv_history.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*'

printf 'server\n    log\n        segment = 40M\n' >"$work/consens.cfg"
export CONSENS_CONFIG=$work/consens.cfg
etcd_cluster 3
is 'three nodes are ready' 0 $?

status() { curl -sS -m 10 "$(url "$1")/-/status" | jq -r "$2"; } # node, filter
stop() { kill -TERM "${pids[$1]}" && wait "${pids[$1]}"; }
restart() { start "$1" && until_true 30 all_ready; }
has_compacted() { [ "$(status "$1" '.disk.snapshot_slot // 0')" -ge "$2" ]; }
back_up() { # waits until the log continues from the backup's snapshot
    local slot
    slot=$(status "$1" .applied)
    curl -sS -m 30 -o /dev/null "$(url "$1")/-/snapshot" && until_true 30 has_compacted "$1" "$slot"
}
files() { find "$work" -path "*-${ports[$1]}/history-*" | sort; }
replayed() { # the values that a watch of the key from its first revision gets
    local line
    while read -r line && [[ $line != *events* && $line != *compact_revision* ]]; do :; done < <(
        curl -sN -m 10 "http://$(etcd_address "$1")/v3/watch" \
            -d '{"create_request": {"key": "aw==", "start_revision": '"$first"'}}')
    jq -r '.result.events[0].kv.value // "lost"' <<<"$line"
}
past() { echo "$(get "$1" k "?revision=$first") $(replayed "$1")"; }

put_until 0 k 1 >/dev/null
first=$(status 0 .revision)
for value in 2 3; do put_until 0 k "$value" >/dev/null; done

# ---- a rolling restart; while the last node is down, its peers compact more than a log file ----
head -c 1000000 /dev/urandom >"$work/big"
for i in 0 1 2; do
    back_up "$i"
    stop "$i"
    if [ "$i" = 2 ]; then
        put_until 0 other 1 >/dev/null
        curl -sS -m 60 -T "$work/big" "$(url 0)/big?timeout=[10-54]s" >/dev/null
        back_up 0
        back_up 1
    fi
    restart "$i"
done
for i in 0 1 2; do is "node $i has its history after a rolling restart" '1 MQ==' "$(past "$i")"; done

# ---- one node, again and again ----
stop 0
cp "$(files 0 | tail -n 1)" "$work/older"
restart 0
stop 0
restart 0
is 'two restarts in a row keep the history' '1 MQ==' "$(past 0)"
kill_nine 0
restart 0
is 'and so does a crash after them' '1 MQ==' "$(past 0)"
is 'status shows it' 'true true 0' "$(status 0 '.history | "\(.bytes > 40e6) \(.saved_bytes > 40e6) \(.misses)"')"

put_until 0 k 4 >/dev/null
back_up 0
stop 0
cp "$work/older" "$(files 0 | tail -n 1)"
restart 0
like 'an older file is not believed' 'no longer in this node.* lost' "$(past 0 | tr -d '\n')"
is 'one line says so' 1 "$(grep -c 'event=history_lost' "$work/node-0.log")"
is 'the misses are counted, and are no reason for a warning' '2 false' \
    "$(status 0 '"\(.history.misses) \(any(.warnings[]; test("history")))"')"
