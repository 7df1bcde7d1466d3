#!/usr/bin/env bash
# needs: tools
# Snapshots of a real etcd are restored: keys, leases, watchers, and jumps (C9, C10).
# ETCD=DIRECTORY names the programs of another release, such as those of tests/tools/etcd.sh.
# long restore-newer-etcd: ETCD=$(tests/tools/etcd.sh)
PATH=${ETCD:+$ETCD:}$PATH
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"
with_threads 4
with_etcd
old=http://127.0.0.1:$((etcd_ports[0] + 10000)) peer=http://127.0.0.1:$((etcd_ports[0] + 20000))
at=$old
ctl() { etcdctl --endpoints "$at" "$@" 2>&1; }
answers() { ctl --command-timeout 1s get x >/dev/null; }
revision() { ctl get x -w json | jq .header.revision; }
dump() { ctl get --prefix '' -w json | jq -c .kvs; }
serve() { begin "$1" --etcd "$(etcd_address "$1")" "${@:2}"; }
events() { # KEY, REVISION: the result of a watch from there, once KEY is written again
    ctl put "$1" new >/dev/null
    curl -sN -m 20 "$at/v3/watch" >events \
        -d "{\"create_request\": {\"key\": \"$(printf %s "$1" | base64)\", \"start_revision\": $2}}" &
    until_true 20 grep -qE 'bmV3|compact_revision' events
    kill $! 2>/dev/null
    jq -j '.result | if .compact_revision then "compacted" else .events[]? | .type // "PUT" end' events
    : >events
}

# ---- etcd
etcd --data-dir etcd --max-request-bytes 3000000 --heartbeat-interval 10 --election-timeout 50 \
    --listen-client-urls "$old" --advertise-client-urls "$old" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" >node-etcd.log 2>&1 &
helpers+=($!)
until_true 30 answers
long=$(printf %05000d 0)
{
    ctl put ancient 1 && ctl put x 1 && ctl put x 2 && ctl compact 4
    for key in quiet changed deleted last; do ctl put $key 1; done # revisions 5 to 8
    ctl del last && ctl put changed 2 && ctl del deleted           # 9 to 11
    curl -s "$old/v3/lease/grant" -d '{"ID": -5, "TTL": 900}'
    curl -s "$old/v3/kv/put" -d '{"key": "aGVsZA==", "lease": -5}'
    ctl put "$long" 1
    ctl snapshot save etcd.db
    before=$(dump) last=$(revision)
    ctl put "$long$long" 1
    printf %01600000d 0 | ctl put huge
    ctl snapshot save large.db
} >out
kill "${helpers[0]}"

# ---- verify, and refusals
is "verify reports the contents" "$last 6 1 0" \
    "$("$consens" snapshot verify etcd.db --json 2>err | jq -j '"\(.revision) \(.keys) \(.leases) \(.obstacle_count)"')"
is "nothing goes to a piped stderr" "" "$(cat err)"
like "a terminal shows progress" 'verifying: 0% .*reading keys' \
    "$(/usr/bin/python3 "$here/terminal.py" show "$consens" snapshot verify etcd.db)"
"$consens" snapshot verify large.db >out 2>&1
is "verify lists all that does not fit" "3 2" "$? $(grep -cE '^does not fit: a (key of 10000|value of 1600000) bytes' out)"
restore 0 large.db
is "restore refuses the same, and writes nothing" "3 2" "$? $(grep -c '^does not fit' restores.log)$(ls d 2>/dev/null)"
gzip -k etcd.db
like "a compressed file is named" 'gzip' "$("$consens" snapshot verify etcd.db.gz 2>&1)"
head -c 9000 etcd.db >etcd.db.part
like "so is an unfinished download" 'truncated.*\.part' "$("$consens" snapshot verify etcd.db.part 2>&1)"

# ---- a cluster without a jump
restore 0 etcd.db --bump-revision 0
restore 1 etcd.db --bump-revision 0
restore 2 etcd.db --bump-revision 1
for i in 0 1 2; do serve $i; done
says "another jump is named" 0 'n2: different --bump-revision'
kill_nine 2
restore 2 etcd.db --bump-revision 0
serve 2
serves "the cluster forms once the jumps are equal"
kill_nine 1
serve 1
serves "a node starts again"
at=http://$(etcd_address 1)
until_true 30 answers
is "keys, revisions, versions and leases are the same" "$before $last" "$(dump) $(revision)"
like "the lease has its TTL and its key" '"TTL":"(8[0-9]{2}|900)".*aGVsZA' \
    "$(curl -s "$at/v3/lease/timetolive" -d '{"ID": -5, "keys": true}')"
like "a read of the past is refused" compacted "$(ctl get changed --rev 7)"
is "a watcher resumes after its last event" PUT "$(events quiet 6)"
is "a watcher that lacks only the next revision gets it" DELETEPUT "$(events last 9)"
is "a watcher that has missed a put is told so" compacted "$(events changed 7)"
is "or a deletion" compacted "$(events deleted 8)"
is "or that is behind etcd's compaction" compacted "$(events ancient 3)"

# ---- the next backup
last=$(revision)
"$consens" snapshot save own --config c.cfg >out
"$consens" snapshot convert own own.db >out 2>&1
for i in 0 1 2; do kill_nine $i; done
alone() { PORT=${ports[0]} "$consens" "$@" --data alone; }
for file in etcd.db own own.db; do
    alone snapshot restore $file >out
    PORT=${ports[0]} spawn_node 0 "$consens" server --data alone --etcd "$(etcd_address 1)"
    until_true 30 answers
    like "by default, $file continues at the clock's revision" '^[0-9]{13,14}$' "$(revision)"
    kill_nine 0
    rm -r alone
done
alone snapshot restore own --bump-revision 1000 >out
PORT=${ports[0]} spawn_node 0 "$consens" server --data alone --etcd "$(etcd_address 1)"
until_true 30 answers
is "or the chosen one" $((last + 1000)) "$(revision)"
is "after which watchers list again" compacted "$(events quiet $((last + 1)))"
kill_nine 0
rm -r alone
