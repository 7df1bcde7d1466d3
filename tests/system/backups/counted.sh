#!/usr/bin/env bash
# Each way to a backup counts in the metrics once it has sent the whole file, and not if it is given up.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
etcd_cluster 1
client_url=http://$(etcd_address 0)
count() { curl -s "$client_url/metrics" | sed -n 's/^consens_backups_total //p'; }
has_count() { [ "$(count)" -ge "$1" ]; }
head -c 1000000 /dev/urandom >value
for i in {1..40}; do insist "$(url 0)/k$i" -XPUT --data-binary @value >out; done

begins() { curl -sf "$@" | head -c 100000 | wc -c; }
is 'three downloads are given up' '100000 100000 100000' \
    "$(begins "$(url 0)/-/snapshot") $(begins "$client_url/-/snapshot") $(begins "$client_url/v3/maintenance/snapshot" -d '{}')"
is 'none counts' '0 null' "$(count) $(body_of 0 /-/status | jq .backup_age_ms)"

expected=0
counts() { # WHAT COMMAND...
    "${@:2}" &>out
    local code=$?
    until_true 10 has_count $((++expected))
    is "$1 counts once" "0 $expected" "$code $(count)"
}
counts 'the client port' "$consens" snapshot save file --endpoints "$(url 0)"
counts 'HTTP' curl -sfo file "$(url 0)/-/snapshot"
counts 'a client URL' "$consens" snapshot save file --endpoints "$client_url"
counts 'etcdctl' etcdctl --endpoints "$client_url" snapshot save file.db
like 'a terminal shows the age' 'Last backup: [0-9]+ s ago' \
    "$(/usr/bin/python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$consens" status --endpoints "$(url 0)" </dev/null)"
