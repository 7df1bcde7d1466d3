#!/usr/bin/env bash
# needs: tools
# Streams have etcd's messages, one by one, over gRPC and JSON (N6). etcd runs the same conversations.
#
# ETCD=testing takes the etcd of Debian testing, and ETCD=DIRECTORY the one in there, instead of the installed one.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
export no_proxy='*' PYTHONDONTWRITEBYTECODE=1
if [ "${ETCD:-}" = testing ]; then ETCD=$("$here/../tools/etcd.sh") || exit 1; fi

CONSENS_WATCH_PROGRESS_NOTIFY_INTERVAL=200ms etcd_cluster 1
is 'the node is ready' 0 $?
mapfile -t theirs < <(/usr/bin/python3 -S "$here/ports.py" $$ 2)
client=http://127.0.0.1:${theirs[0]} peer=http://127.0.0.1:${theirs[1]}
# etcd 3.6 has renamed the setting, and each release ignores the other name.
ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL=200ms ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=200ms "${ETCD:+$ETCD/}etcd" \
    --data-dir "$work/etcd" --max-txn-ops 1024 --listen-client-urls "$client" --advertise-client-urls "$client" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" &>"$work/etcd.log" &
helpers+=($!)
disown
until_true 20 curl -sf -o /dev/null "$client/health"
is 'etcd is ready' 0 $?

timeout 600 /usr/bin/python3 "$here/etcd/boundaries.py" "$(etcd_address 0)" "${client#http://}" >"$work/checks" 2>&1
is 'boundaries.py comes to its end' 0 $?
grep -v '^ok ' "$work/checks"
passed=$((passed + $(grep -c '^ok ' "$work/checks")))
failed=$((failed + $(grep -c '^FAIL ' "$work/checks")))
