#!/usr/bin/env bash
# CONSENS_MAX_LEVEL=5: all nodes of a cluster of release 0.5.0 are upgraded, work, and return to that
# release on the same directories. EARLIER=PROGRAM names a build of 0.5.0, if there is one already.
# FAULTS=all adds a secure cluster.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
earlier=${EARLIER:-$("$here/../released/build.sh" 4ccf815)} || exit 1
cd "$work" || exit 1
free_ports 4
with_etcd
LONG_KEY=$(printf 'k%.0s' {1..2000})

name() { echo "n$(($1 + 1))"; }
url() { echo "$scheme://127.0.0.1:${ports[$1]}"; }
curl() { command curl "${credential[@]}" "$@"; }
cli() { "$consens" "$@" --config consens.cfg --timeout 30s; }
etcd() { curl -s -m 10 "$scheme://$(etcd_address "$1")/v3/$2" -d "$3"; }
start() { # node, program. Only n2 holds the level.
    local place=(--config consens.cfg) variables=()
    [ "$1" = 3 ] && place=(--http "127.0.0.1:${ports[3]}" --data "consens-data" --join="$(url 0)" "${secret[@]}")
    [ "$1" = 1 ] && variables=("CONSENS_MAX_LEVEL=$level_max")
    spawn_node "$1" env "${variables[@]}" "$2" server --node "$(name "$1")" "${place[@]}" \
        --etcd "$(etcd_address "$1")"
}
stop() { kill -TERM "${pids[$1]}" && wait "${pids[$1]}"; pids[$1]=; }
restart() { stop "$1"; start "$1" "$2"; until_true 60 is_ready "$1"; }
has_level() { [ "$(field "$1" cluster_level)" = "$2" ]; }
has_warning() { field "$1" warnings | grep -q "$2"; }
has_lease() { etcd "$1" lease/timetolive '{"ID": 7, "keys": true}' | grep -q '"keys":\["'; }
has_etcd() { etcd "$1" kv/range '{"key": "YQ=="}' | grep -q '"header"'; }
count() { cli incr count >/dev/null && written=$((written + 1)); }

roll_back() { # open or secure
    local i key bound
    mkdir "$work/$1" && cd "$work/$1" || exit 1
    "$earlier" init "127.0.0.1:${ports[0]}" "127.0.0.1:${ports[1]}" "127.0.0.1:${ports[2]}" >/dev/null 2>&1
    printf 'server\n    log\n        segment = 40M\n' >>consens.cfg
    scheme=https secret=(--secret secret) level_max=5 written=0
    credential=(--cacert ca.pem --oauth2-bearer "$("$earlier" token root --config consens.cfg)")
    if [ "$1" = open ]; then
        sed -i '/^ *secret *=/d' consens.cfg
        scheme=http secret=() credential=()
    fi
    for i in 0 1 2; do start $i "$earlier"; done
    until_true 60 has_level 0 5 && count
    for i in 1 0 2; do restart $i "$consens" && count; done
    until_true 20 has_warning 2 'held at 5 by cluster/max-level.* on n2'
    is "$1: one node holds the level of the upgraded cluster" "0 5 ['n2']" \
        "$? $(field 2 cluster_level) $(field 2 level_held_by)"

    start 3 "$consens"
    until_true 60 has_voters 0 4 && until_true 30 has_etcd 0
    etcd 0 lease/grant '{"ID": 7, "TTL": 600}' >/dev/null
    etcd 0 kv/put '{"key": "YQ==", "value": "YQ==", "lease": 7}' >/dev/null
    like "$1: a feature of level 6 is refused, with the setting's name" 'needs a higher cluster level.*cluster/max-level' \
        "$(curl -s -m 10 -XPUT "$(url 0)/$LONG_KEY" -d v)"
    like "$1: also by etcd's API" 'cluster/max-level' \
        "$(etcd 0 kv/put "{\"key\": \"$(base64 -w0 <<<"$LONG_KEY")\"}")"
    bound=$(printf %s "$LONG_KEY" | base64 -w0)
    for key in k kl; do cli put $key v >/dev/null; done
    like "$1: the holder takes a long bound, as 0.5.0 does" '"deleted":"1".*"key":"aw=="' \
        "$(etcd 1 kv/deleterange "{\"key\": \"aw==\", \"range_end\": \"$bound\", \"prev_kv\": true}")"
    like "$1: also in a txn" '"succeeded":true.*"key":"a2w=".*"deleted":"1"' "$(etcd 1 kv/txn "$(jq -n --arg bound "$bound" '
        {key: $bound, range_end: "bA=="} as $range | {compare: [{key: $bound, version: 0}],
        success: [{request_range: $range}, {request_txn: {success: [{request_delete_range: $range}]}}]}')")"
    for i in 0 1 2 3; do
        cli snapshot save backup --endpoints "tcp://127.0.0.1:$((ports[i] + 20000))" >/dev/null 2>&1
        count
    done
    for i in 0 2 3 1; do restart $i "$consens" && count; done
    is "$1: restarts, also of the holder, keep the level" 5 "$(field 0 cluster_level)"

    for i in 3 2 0 1; do
        stop $i
        like "$1: $(name $i) has a history and a snapshot" 'history-.*snapshot-' \
            "$(find "consens-data/$(name $i)" -type f | sort | xargs)"
        : >"$work/node-$i.log"
        start $i "$earlier"
        until_true 60 is_ready $i && count
    done
    for i in 0 1 2 3; do
        until_true 30 has_lease $i
        is "$1: node $i runs 0.5.0 again, with all writes" "0 0.5.0 $written" \
            "$? $(field $i version) $(get_until $i count)"
    done
    is "$1: and has logged no error" '' "$(grep -hE ' error |damage' "$work"/node-*.log)"
    is "$1: no write has failed" 16 "$written"
    "$earlier" snapshot restore backup --data restored >/dev/null 2>&1
    is "$1: 0.5.0 restores the backup" 0 $?
}

if [ "${FAULTS:-}" = all ]; then
    roll_back secure
    for i in 0 1 2 3; do kill_nine $i; done
fi
roll_back open

level_max=6
for i in 0 1 2 3; do restart $i "$consens"; done
until_true 30 has_level 0 6
is 'without a hold the level rises' 0 $?
level_max=5
restart 1 "$consens"
until_true 20 has_warning 1 'No rollback'
is 'a value that comes too late only warns' '0 6' "$? $(field 1 cluster_level)"
for i in 0 1 2 3; do kill_nine $i; done

# ---- new clusters ----
export CONSENS_MAX_LEVEL=5
like 'a restore that needs level 6 is refused' 'needs cluster level 6, but cluster/max-level' \
    "$("$consens" snapshot restore backup --data bumped --bump-revision 5 2>&1)"
PORT=${ports[0]} "$consens" snapshot restore backup --data again >/dev/null 2>&1
for directory in new again; do
    for program in "$consens" "$earlier"; do
        PORT=${ports[0]} spawn_node 0 "$program" server --data $directory
        until_true 30 has_level 0 5 && put_until 0 k v >/dev/null
        is "$("$program" version) runs the cluster \"$directory\" at level 5" '5 v' \
            "$(field 0 cluster_level) $(get_until 0 k)"
        stop 0
    done
done
