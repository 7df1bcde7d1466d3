#!/usr/bin/env bash
# `export` gets the leases with the pages.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" && etcd_cluster 3 || exit 1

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
is 'ls shows the leases too' "$wanted" "$(at 0 ls --json | leases -)"

revision=$(at 0 ls --count --json | jq .revision)
v3 lease/revoke '{"ID": 7}'
is 'the leases of a past revision' '' "$(at 0 export --revision "$revision" 2>err | cmp new.json - 2>&1)"
