#!/usr/bin/env bash
# `export` gets the leases with the pages, and asks for each key only on a node of an earlier release.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
earlier=${EARLIER:-$("$here/../released/build.sh" f92b13d)} || exit 1
cd "$work" && free_ports 3 && with_etcd || exit 1
start 0 && start 1 && consens=$earlier start 2
until_true 30 all_ready

at() { "$consens" "${@:2}" --endpoints "tcp://127.0.0.1:$((ports[$1] + 20000))" --timeout 30s; } # node, command
v3() { insist "http://$(etcd_address 0)/v3/$1" -d "$2" >out; }
requests() { get "$1" -/metrics | awk '/^consens_requests_total/ { sum += $2 } END { print sum }'; }
leases() { sed -n 's/^{"key":"\(k\/....\).*"lease":\([-0-9]*\).*/\1=\2/p' "$1" | xargs; }
lease_key() { v3 kv/put "{\"key\": \"$(printf %s "$1" | base64 -w0)\", \"lease\": \"$2\"}"; }

# The second of the three pages has no lease, and the third has a long key.
seq -f '{"key": "k/%04g", "value": "x"}' 0 2499 | at 0 import >out
v3 lease/grant '{"TTL": 900, "ID": 7}' && v3 lease/grant '{"TTL": 900, "ID": "9007199254740993"}'
lease_key k/0999 7 && lease_key k/2000 9007199254740993 && lease_key "k/2400$(printf %02000d 0)" 7
wanted='k/0999=7 k/2000=9007199254740993 k/2400=7'

before=$(requests 0)
at 0 export >new.json 2>err
is 'all keys, with their leases' "0 2501 $wanted" "$? $(wc -l <new.json) $(leases new.json)"
below 'requests' 20 $(($(requests 0) - before))
before=$(requests 2)
at 2 export >old.json 2>old.err
is 'an earlier node gives the same' "0 " "$? $(cmp new.json old.json 2>&1; cmp err old.err 2>&1)"
below '... for a request per key' $(($(requests 2) - before)) 1500
is 'so does the earlier command' '' "$(consens=$earlier at 0 export 2>err | cmp <(sed 's/,"lease_id":"[0-9]*"//' new.json) - 2>&1)"
is 'ls shows no lease' '' "$(at 0 ls --json | leases -)"

revision=$(at 0 get k/0000 --json | grep -oP '"store_revision": ?\K\d+')
v3 lease/revoke '{"ID": 7}'
for i in 0 2; do
    is "node $i has the leases of a past revision" '' "$(at $i export --revision "$revision" 2>err | cmp new.json - 2>&1)"
done

# The first page is larger than a pipe, so the command waits there while its node dies.
for pair in '2 0' '0 2'; do
    read -r first second <<<"$pair"
    at 1 export >wanted.json 2>err
    "$consens" export --endpoints "$(printf 'tcp://127.0.0.1:%s,' $((ports[first] + 20000)) $((ports[second] + 20000)))" \
        --timeout 30s 2>err | { read -r line && echo "$line" && kill -KILL "${pids[first]}" && cat; } >moved.json
    is "an export moves from node $first to node $second" '' "$(cmp wanted.json moved.json 2>&1)$(grep -v 'only their IDs' err)"
    kill_nine "$first"
    [ "$first" != 2 ] || { consens=$earlier start 2 && until_true 30 all_ready; }
done
