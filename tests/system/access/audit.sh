#!/usr/bin/env bash
# The audit log of a node whose stderr nobody reads: after kill -9 the next start repeats the lines
# of all acknowledged writes, at any log level. Beyond the queue's bound it counts them, and warns.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

free_ports 1
settings=(CONSENS_LOG_AUDIT=1 CONSENS_LOG_LEVEL=error)
log=$work/node-0.log
count() { grep -cE -- "$1" "$log"; }
has_lines() { [ "$(count "$2")" -ge "$1" ]; }

start_unread() {
    rm -f "$log" && mkfifo "$log" && exec 7<>"$log"
    start 0 "${settings[@]}"
    until_true 30 is_ready 0
}

restart_with_file() {
    exec 7<&-
    rm "$log"
    start 0 "${settings[@]}"
    until_true 30 is_ready 0
}

# write_txns COUNT: each puts the same 1,000 long keys. Prints how many were acknowledged.
write_txns() {
    curl -sS -m 60 -o /dev/null -w '%{http_code}\n' --data-binary "@$work/txn.json" \
        "$(url 0)/-/txn#[1-$1]" | grep -c '^200$'
}
printf '{"then":[%s]}' "$(seq -f '["put","%0250g","hunter2"]' 1000 | paste -sd,)" >"$work/txn.json"

start_unread
is "a full pipe stalls no write" 1 "$(write_txns 1)"
is "a put with a TTL" 201 "$(code -XPUT -d hunter2 "$(url 0)/last?ttl=1h")"
is "a backup is taken" 200 "$(code "$(url 0)/-/snapshot")"
kill_nine 0
restart_with_file
until_true 10 has_lines 1 'key="last"'
like "the last write is repeated" 'operation=put key="last" result=created revision=2 ttl_ms=3600000 entry=[0-9.]+ replayed=1$' \
    "$(grep 'key="last"' "$log")"
is "... and each key of the transaction" 1000 "$(grep -oE ' put="[0-9]+"' "$log" | sort -u | wc -l)"
is "... without values" 0 "$(count hunter2)"

kill -TERM "${pids[0]}" && wait "${pids[0]}"
restart_with_file
is "a further write" 201 "$(code -XPUT -d x "$(url 0)/further")"
until_true 10 has_lines 1 'key="further"'
is "a clean restart repeats nothing" 1 "$(count event=audit)"

kill -TERM "${pids[0]}" && wait "${pids[0]}"
start_unread
has_lost() {
    write_txns 40 >/dev/null
    body_of 0 /-/metrics | grep -q '^consens_audit_lines_lost_total [1-9]'
}
until_true 60 has_lost
is "lines beyond the bound are counted" 0 $?
like "the status warns" "lines of this node's audit log are lost" "$(body_of 0 /-/status)"
is "writes go on" 1 "$(write_txns 1)"
kill_nine 0
rm "$log"
