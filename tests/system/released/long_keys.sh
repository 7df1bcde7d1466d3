#!/usr/bin/env bash
# Keys of 8 KiB (J5): served by every front, also by a node with the default limit, and withheld from programs that
# have not asked for them. Only nodes 0 and 1 have an etcd port.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 1
earlier=$("$here/../released/last.sh" program) || exit 1
library=${LIBCONSENS:-$PWD/build/release/libconsens.a}
free_ports 3
with_etcd
etcd_ports[2]=
start_all
until_true 60 all_ready
is 'three nodes are ready' 0 $?

at() { echo "tcp://127.0.0.1:$((ports[$1] + 20000))"; }
cli() { "$consens" "$2" --timeout 30s --endpoints "$(at "$1")" "${@:3}"; } # node, command
times() { head -c "$2" /dev/zero | tr '\0' x | sed "s/x/$1/g"; }
key=long/$(times k 8187)
binary=$(times %FF 8191)

is 'the default limit refuses a long key' '414 414' "$(code -XPUT "$(url 2)/$key" -d 1) $(code "$(url 2)/$key")"

# HTTP
is 'an etcd port allows 8 KiB' '201 414' "$(code -XPUT "$(url 0)/$key" -d 1) $(code -XPUT "$(url 0)/${key}k" -d 1)"
is 'a key that is all escapes' 201 "$(code -XPUT "$(url 0)/%FF$binary" -d 2)"
token=$(curl -s -o /dev/null -w '%header{consens-created}' "$(url 0)/%FF$binary")
head -c $((1536 * 1024)) /dev/zero >"$work/large"
is 'the largest value with the longest key, owner and fence' 201 \
    "$(code -T "$work/large" "$(url 0)/%FE$binary?owner=%FF$binary" -H 'If-None-Match: *' -H "Consens-Fence: %FF$binary=$token")"
is 'a node with the default limit shows its owner' "%FF$binary" \
    "$(curl -s -o /dev/null -w '%header{consens-owner}' "$(url 2)/-/hex/fe$(times ff 8191)")"
is 'a list with four long keys' "/%FE$binary" \
    "$(get 2 '' "?prefix=%FD$binary&after=%FD$binary&end=%FF$binary&owned-by=%FF$binary")"
is 'that node deletes them' '200 404' "$(code -XDELETE "$(url 2)/%FF$binary") $(code "$(url 2)/%FE$binary")"
add() { curl -s -o /dev/null -w '%header{location}' "$(url 0)/$(times q 8171)/" -d 1 -H 'Idempotency-Key: add'; }
added=$(add)
is 'a sequential key is repeated in a replay' "8193 $added" "${#added} $(add)"

# etcd's API
etcd() { curl -s -m 30 "http://$(etcd_address 0)/v3/$1" -d "$2"; }
encode() { printf %s "$1" | base64 -w0; }
like 'a range' '"value":"MQ=="' "$(etcd kv/range "{\"key\":\"$(encode "$key")\"}")"
like 'a lock with the longest name' '"key":"bGxs' "$(etcd lock/lock "{\"name\":\"$(encode "$(times l 8174)")\"}")"

# The commands
cli 0 put owned 1 --owner "$key" >/dev/null
is 'ls' "$key" "$(cli 2 ls long/)"
cli 2 export long/ >"$work/exported"
cli 2 clear long/ >/dev/null
cli 0 import "$work/exported" >/dev/null
is 'export, clear and import' 1 "$(cli 2 get "$key")"
cli 0 put owned 1 --owner "$key" >/dev/null
"$consens" watch long/ --since 0 --endpoints "$(at 2)" >"$work/watched" &
helpers+=($!)
until_true 30 grep -q "$key" "$work/watched"
is 'watch' 0 $?
cli 0 lock "$(times é 4089)" -- "$consens" put fenced 1 --endpoints "$(at 2)" >/dev/null
is 'lock, and a write behind its fence' 0 $?

# Compiled programs
user() { # HEADERS LIBRARY [FLAG]
    "${CC:-gcc}" -I "$1" "${@:3}" "$here/released/long_keys_user.c" "$2" -lzmq -lxxhash -lpthread -o "$work/user" &&
        timeout 60 "$work/user" "$(at 0)" | xargs
}
refused='put:key_too_long:0 list:key_too_long:0 get:key_too_long:0 reads:key_too_long:0 writes:ok:0:dropped'
refused+=' watch:key_too_long:0 prev:updated:0:dropped'
released=$(dirname "$earlier")
is 'the library of the last release gets no long key' "$refused" "$(user "$released/../../include" "$released/libconsens-all.a")"
is 'nor does its header with this library' "$refused" "$(user "$released/../../include" "$library")"
is 'a program that asks gets them' \
    'put:created:0 list:ok:8192 get:ok:8192 reads:ok:8192 writes:ok:8192 watch:sync:8192 prev:updated:8192' \
    "$(user "$here/../../include" "$library" -DASKS)"

"$consens" snapshot save "$work/backup" --endpoints "$(at 2)" >/dev/null
"$consens" snapshot verify "$work/backup" >/dev/null
is 'a backup with long keys is valid' 0 $?
