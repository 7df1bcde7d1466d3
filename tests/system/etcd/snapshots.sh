#!/usr/bin/env bash
# `etcdctl snapshot save` and `consens snapshot convert`: etcd and consens restore their files.
# ETCD_DIRECTORY has the programs of another release of etcd; `testing` fetches Debian's.
# FAULTS=all adds the slower cases, and converts the data of all our releases.
# With KEYS and VALUE_BYTES, it saves only one large store.
# needs: tools
# long etcd-snapshots: ETCD_DIRECTORY=testing FAULTS=all
# long etcd-snapshots-large: KEYS=150000 VALUE_BYTES=7000
# long etcd-snapshots-many: KEYS=10000000 VALUE_BYTES=16
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
[ "${ETCD_DIRECTORY:-}" != testing ] || ETCD_DIRECTORY=$("$here/../tools/etcd.sh") || exit 1
export no_proxy='*' PATH=${ETCD_DIRECTORY:+$ETCD_DIRECTORY:}$PATH
utl=etcdctl
[ -x "${ETCD_DIRECTORY:-}/etcdutl" ] && utl=etcdutl
client=$here/etcd/snapshots.py
cd "$work" || exit 1

free_ports 2
etcd=127.0.0.1:${ports[0]} peer=http://127.0.0.1:${ports[1]} etcd_pid=
is_long() { [ "${FAULTS:-}" = all ]; }
ctl() { timeout 600 etcdctl --endpoints "$1" "${@:2}" 2>&1; }
json() { timeout 60 etcdctl --endpoints "$1" "${@:2}" -w json; }
save() { ctl "$(etcd_address "$1")" snapshot save "${@:2}" | grep -v '^{' | grep -E 'saved|Error'; }
revision_of() { "$utl" snapshot status "$1" -w fields 2>&1 | sed -n 's/^"Revision" : //p; /rror/p'; }
answers() { ctl "$etcd" get x --command-timeout 1s >/dev/null; }
stop_etcd() { [ -z "$etcd_pid" ] || { kill -KILL "$etcd_pid" && wait "$etcd_pid"; } 2>/dev/null; etcd_pid=; }
serve_in_etcd() { # FILE
    local member=(--name e --data-dir etcd --initial-advertise-peer-urls "$peer" --initial-cluster "e=$peer")
    stop_etcd
    rm -rf etcd
    "$utl" snapshot restore "$1" "${member[@]}" >node-etcd.log 2>&1 || return 1
    etcd "${member[@]}" --listen-client-urls "http://$etcd" --advertise-client-urls "http://$etcd" --listen-peer-urls "$peer" \
        --heartbeat-interval 10 --election-timeout 100 >>node-etcd.log 2>&1 &
    etcd_pid=$! helpers+=($!)
    until_true 120 answers
}
hold() { # node, FILE [TOKEN]: a client that does not read yet
    "$client" hold "$(etcd_address "$1")" "${@:2}" >"$2.out" 2>&1 &
    held=$! helpers+=($!)
    until_true 60 test -e "$2.begun"
}
restored() { # FILE: prints a digest of what `consens snapshot restore` makes of it
    rm -rf restored
    PORT=${ports[0]} "$consens" snapshot restore "$1" --data restored | head -n 1 && cat restored/snapshot-* | sha256sum
}
restore_on_terminal() { # FILE: only there does the command announce the jump, which follows when the cluster forms
    rm -rf restored
    PORT=${ports[0]} /usr/bin/python3 "$here/terminal.py" show "$consens" snapshot restore "$1" --data restored | paste -sd ' '
}

if [ -n "${KEYS:-}" ]; then
    etcd_cluster 1
    "$client" fill "$(etcd_address 0)" "$KEYS" "$VALUE_BYTES"
    "$consens" snapshot save backup --endpoints "$(url 0)" && rm backup
    kilobytes() { awk -v name="$1:" '$1 == name { print $2 }' "/proc/${pids[0]}/status"; }
    "$client" latency "$(etcd_address 0)" saved >latencies &
    helpers+=($!)
    echo 5 >"/proc/${pids[0]}/clear_refs"
    before=$(kilobytes VmRSS) began=$(now_ms)
    is 'a large store is saved' 'Snapshot saved at large.db' "$(save 0 large.db)"
    touch saved && wait $!
    echo "$(stat -c %s large.db) bytes in $(($(now_ms) - began)) ms; puts (median, 99 %, maximum) in us: $(cat latencies)"
    below 'the node grows by little (KiB)' $((100 * 1024)) $(($(kilobytes VmHWM) - before))
    kill_nine 0
    like 'consens restores it' "^[^ ]* revision [0-9]+, ($KEYS|$((KEYS + 1))) keys" "$(restored large.db)"
    like 'etcd checks it' '^[0-9]+$' "$(revision_of large.db)"
    exit
fi

# ---- etcd serves the same ----
etcd_cluster 3
leader=$(find_leader) && node=$(((leader + 1) % 3)) && ours=$(etcd_address "$node")
if is_long; then
    is 'an empty store is saved' 'Snapshot saved at empty.db' "$(save "$node" empty.db)"
    serve_in_etcd empty.db
    is 'etcd restores it, and writes' OK "$(ctl "$etcd" put a 1)"
fi

lease=$(ctl "$ours" lease grant 600 | cut -d' ' -f2)
{
    ctl "$ours" put a 1 && ctl "$ours" put a 2 && ctl "$ours" put held 1 --lease "$lease" && ctl "$ours" put empty ''
    head -c $((1536 * 1024)) /dev/urandom | curl -sS -T - "$(url 0)/$(printf %08192d 0)"
    put 0 '%00%ff' odd && put 0 'native/ttl?ttl=600500ms' 1 && put 0 'native/owned?owner=native/ttl' 1
    "$client" fill "$ours" 700 7000
    ctl "$(etcd_address "$leader")" del --prefix fill/00000000
} >writes
is 'a follower saves a snapshot' 'Snapshot saved at first.db' "$(save "$node" first.db)"
"$consens" snapshot save backup --endpoints "$(url "$node")" >/dev/null
last=$(json "$ours" get a | jq .header.revision)
is 'which has the last write' "$last" "$(revision_of first.db)"
serve_in_etcd first.db
dump() { json "$1" get --prefix '' | sed -E 's/"header":\{[^}]*("revision":[0-9]+)[^}]*\}/\1/; s/,"lease":7164790[0-9]{12}//g' | cksum; }
is 'etcd has the same keys, revisions, versions and leases' "$(dump "$ours")" "$(dump "$etcd")"
like 'it refuses the past' 'has been compacted' "$(ctl "$etcd" get a --rev $((last - 1)))"
ttl_lease=$(printf %x "$(ctl "$etcd" get native/ttl -w fields | sed -n 's/^"Lease" : //p')")
like 'a native TTL is a lease, rounded up, with the owned key' 'TTL\(601s\).*native/(owned native/ttl|ttl native/owned)' \
    "$(ctl "$etcd" lease timetolive "$ttl_lease" --keys)"
etcdctl --endpoints "$etcd" watch --prefix '' --rev "$last" >events 2>&1 &
helpers+=($!)
ctl "$etcd" lease revoke "$lease" >/dev/null
until_true 30 grep -q '^held$' events
is 'a watch from the last revision gets its deletions, and then new ones' 11 "$(grep -c DELETE events)"
like 'etcd compacts and defragments' 'compacted revision.*Finished defragmenting' \
    "$({ ctl "$etcd" compact $((last + 1)) --physical && ctl "$etcd" defrag; } | paste -s)"
ctl "$etcd" snapshot save second.db >/dev/null
like 'and its own snapshot is sound' '^[0-9]+$' "$(revision_of second.db)"
stop_etcd

# ---- consens restores the same ----
"$consens" snapshot convert backup converted.db >/dev/null 2>&1
is 'a converted backup restores as the backup does' "$(restored backup)" "$(restored converted.db)"
like 'the saved file makes the jump too' "revision $last,.*rises above" "$(restore_on_terminal first.db)"
if is_long; then
    serve_in_etcd first.db
    ctl "$etcd" defrag >/dev/null && ctl "$etcd" snapshot save unchanged.db >/dev/null
    stop_etcd
    like 'and so does one that etcd has saved again' "revision $last,.*rises above" "$(restore_on_terminal unchanged.db)"
fi

# ---- JSON, and clients that do not read ----
post() { curl -sS -m 60 -d '{}' "${@:2}" "http://$(etcd_address "$1")/v3/maintenance/snapshot"; }
like 'JSON has the revision, the version and the remaining bytes' "^$last 3\.[0-9]+\.0$" "$(post "$node" | "$client" unpack json.db)"
like 'also over HTTP/2' "^$last " "$(post "$node" --http2-prior-knowledge | "$client" unpack json.db)"
hold "$node" slow && slow=$held
put_until 0 newer 1 >/dev/null
hold "$node" gone && gone=$held
is 'a newer snapshot replaces the file of the first call' 0 "$(until_true 20 eval "ls -l /proc/${pids[node]}/fd | grep -q 'snapshot-.*deleted'"; echo $?)"
hold "$node" stalled && stalled=$held
like 'a fourth call is refused' 'already sending 3 backups' "$(save "$node" fourth.db)"
is 'and so is a native backup' 429 "$(code "$(url "$node")/-/snapshot")"
kill "$gone"
is_saved() { save "$@" | grep -q saved; }
is 'a client that vanishes frees its place' 0 "$(until_true 20 is_saved "$node" fourth.db; echo $?)"
touch slow.go && wait "$slow"
like 'the slow client gets its whole file' "^$last " "$(cat slow.out)"
kill "${pids[node]}" && wait "${pids[node]}"
is 'a node stops although a client does not read' 0 $?
pids[node]=
touch stalled.go && wait "$stalled"
like 'that client gets no hash' '^(cut off|etcdserver: server stopped)$' "$(cat stalled.out)"
kill_nine $(((leader + 2) % 3))
like 'a node without a quorum delivers nothing' 'no leader' "$(post "$leader" -H 'Grpc-Metadata-Hasleader: true')"
! is_long ||
    like 'with an error that etcdctl does not retry' 'this node has no quorum' "$(save "$leader" alone.db --command-timeout 60s)"
kill_nine "$leader"

# ---- convert ----
convert() { "$consens" snapshot convert "$@" 2>&1; echo "exit $?"; }
for release in "$here"/../released/*/single.tar.xz; do
    is_long || break
    rm -rf single && tar -xf "$release"
    PORT=6400 "$consens" recover recovered --data single >/dev/null 2>&1
    convert recovered old.db >/dev/null
    is "the recovered data of ${release: -21:7} is converted" "$(restored recovered)" "$(restored old.db)"
    like 'and etcd checks it' '^[0-9]+$' "$(revision_of old.db)"
    rm -f recovered old.db
done
tar -xf "$here/../released/4ccf815/secure.tar.xz" backup.snapshot
touch secure.db && chmod 644 secure.db
like 'convert warns that etcd is open, and of the hashes' 'to anyone.*hashes of the tokens.*exit 0' "$(convert backup.snapshot secure.db | paste -s)"
is 'only the owner may read the file' 600 "$(stat -c %a secure.db)"
is 'the format is the released one' d1bc22dbe78dbbaf "$(sha256sum <secure.db | cut -c 1-16)"
ln backup link
like 'it does not overwrite its input' 'is the backup itself.*exit 2' "$(convert backup link | paste -s)"
like "it explains a file of etcd's" "in etcd's format already.*exit 2" "$(convert second.db other.db | paste -s)"
like 'a full disk is an error' 'cannot be written.*exit 74' "$(ulimit -f 1000 && convert backup other.db | paste -s)"
dd if=/dev/zero of=backup bs=1M seek=1 count=3 conv=notrunc status=none
like 'and so is damage' 'is damaged.*exit 65' "$(convert backup other.db | paste -s)"
is 'neither leaves a file' '' "$(find . -maxdepth 1 -name other.db -o -name '*.part')"

# ---- a secure node ----
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
secure_etcd_cluster 1
add() { as_root -f -XPUT "$(url 0)/-/tokens/$1" -d "$2"; }
add_first() { web=$(add 'web?all' '{"write":[""]}'); }
until_true 30 add_first
admin=$(add admin '{"admin":true}')
save_as() { ctl "https://$(etcd_address 0)" --cacert ca.pem --user "$1" snapshot save "$2" | tail -n 1; }
like 'a user needs the admin right' 'permission denied' "$(save_as "web:$web" denied.db)"
like 'with which it saves' 'saved at|Server version' "$(save_as "admin:$admin" allowed.db)"
if is_long; then
    for i in 1 2 3 4 5 6; do head -c 1500000 /dev/zero | as_root -T - "$(url 0)/large$i"; done >writes
    hold 0 revoked "$admin"
    began=$(now_ms)
    as_root -XDELETE "$(url 0)/-/tokens/admin" >/dev/null
    is_due() { [ "$(now_ms)" -gt $((began + 1000)) ]; } # the token is checked once a second
    until_true 10 is_due && touch revoked.go && wait "$held"
    is 'a revoked token ends the transfer' \
        'consens: users, passwords or keys have changed since this stream began, and it is no longer authenticated: log in again' \
        "$(cat revoked.out)"
fi
