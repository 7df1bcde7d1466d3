#!/usr/bin/env bash
# Runs the commands of going-back.md as they are written, with KEYS keys (3000): on three nodes, and on one that
# starts as etcd with TLS, users and no native port.
# needs: tools
# long undo: KEYS=100000
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
mkdir bin && ln -s "$consens" bin/consens
export TMPDIR=$work PATH=$work/bin:$PATH no_proxy='*' ETCDCTL_API=3 LC_ALL=C
keys=${KEYS:-3000}
journalctl() { cat "$log"; }
follow() { # PATTERN: runs that line of the manual
    eval "$(grep -hE '^(\$|consens|etcdctl) ' "$here"/../../config/docs/{going-back,troubleshooting}.md | grep -E -- "$1" |
        sed "s/^\$ //; s/5208/$revision/; s/5207/$((revision - 1))/; s|/var/backups/consens --at 14:00|keys.snapshot|")"
}
revision=0
is_logged() { follow 'grep keys_deleted' | grep -q -- "$1"; }
find_revision() {
    until_true 20 is_logged "$1 revision=[0-9]* clear=\"app/\""
    is "the log has $1" 0 $?
    revision=$(follow 'grep keys_deleted' | grep -- "$1" | grep -oP 'revision=\K\d+')
}
grant() { etcdctl lease grant 600 | cut -d' ' -f2; }
contents() { etcdctl get app/ --prefix -w json --command-timeout 1m | tr , '\n' | grep -E '"(key|value|lease)"' | md5sum; }
fill() { # [OPTION...]: the keys, of which app/ended has a lease that `ruin` revokes
    { seq -f '{"key":"app/k/%g","value":"'"$(printf %0100d 0)"'"}' $((keys - 4))
        echo '{"key_base64":"YXBwL/8ACg==","value_base64":"AP8="}'; } | consens import --if-absent "$@"
    etcdctl put app/leased '' --lease "$(grant)" && etcdctl put app/newer new
    wanted=$(contents) ended=$(grant)
    etcdctl put app/ended x --lease "$ended" && etcdctl put app/newer old && etcdctl put apps outside
} >out
ruin() { etcdctl lease revoke "$ended" && etcdctl put app/newer new; } >out
undo() { # WHAT EXPORT IMPORT [EDIT]
    local began
    began=$(now_ms)
    follow "$2" 2>out && ${4:-true} && follow "$3" >out 2>&1
    like "$1: a key is skipped, and one is kept" "^3 .*app/ended.*1 key existed.*all other $((keys - 2)) keys" "$? $(paste -s out)"
    below "$1: milliseconds" 60000 $(($(now_ms) - began))
    is "$1: keys, values and leases are back" "$wanted" "$(contents)"
}

# ---- native ports
etcd_cluster 3
CONSENS_ENDPOINTS=$(url 0) ETCDCTL_ENDPOINTS=$(etcd_address 0) log=node-2.log
export CONSENS_ENDPOINTS ETCDCTL_ENDPOINTS
fill
consens snapshot save keys.snapshot >out
bytes=$(($(seq $((keys - 4)) | wc -c) + 105 * (keys - 4) + 41))
is 'the largest prefix comes last' "11 1 apps $bytes $keys app/" "$(follow '^consens ls --sizes' | xargs)"
is 'a backup has the same sizes' "$(consens ls app/ --sizes --json)" "$(consens ls app/ --sizes --json --from keys.snapshot)"
code -XDELETE "$(url 0)/app/?recurse" >out
ruin
find_revision "deleted=$keys"
like 'the node that was asked has the address' 'keys_deleted user=- address=127.0.0.1 ' "$(cat node-0.log)"
filter() { mv deleted.json past.json && jq 'select(.key != "app/lock")' past.json >deleted.json; }
undo 'history, through jq' 'export .*--revision' 'import .*leases$' filter
follow '^consens export .*--from' 2>out
is 'the backup gives the same file' '' "$(cmp past.json deleted.json 2>&1)"
is 'a second import writes only the key that loses its lease' '{"code":"ok","keys":1,"kept":'$((keys - 1))'}' \
    "$(consens import deleted.json --if-absent --drop lease --json 2>out)"
like 'a stale fencing token is not taken for existing keys' 'precondition_failed","keys":0,"kept":1' \
    "$(printf '{"key":"%s","value":""}' apps none | consens import --if-absent --fence apps=1 --json)"
head -c 100000 keys.snapshot >cut.snapshot
is 'a damaged backup gives no key' 65 "$(consens export --from cut.snapshot 2>out; echo $?)"
is 'a backup has no past' 2 "$(consens export --from keys.snapshot --revision 1 2>out; echo $?)"
wanted=$(contents)
revision=$(consens clear app/ --json | jq .revision)
like 'undo questions a mistyped prefix' 'check the prefix' "$(consens undo "$revision" ap/ 2>&1 >out)"
like 'undo brings back a leased key' "^$keys created" "$(follow '^consens undo .*--yes' 2>out)"
is '... with its lease' "$wanted" "$(contents)"
consens put app/later 1 >out
like 'rollback shows what it would discard' '^delete app/later' "$(follow '^consens rollback .*--revision')"
like '... also for a backup' '^0 to create, 1 to update, 1 to delete, 1 to skip' "$(follow '^consens rollback .*--from')"
for i in 0 1 2; do kill_nine $i; done

# ---- a deletion that is larger than the history
free_ports 1 && etcd_ports=() && start 0 CONSENS_LIMITS_HISTORY=16M && until_true 30 all_ready
CONSENS_ENDPOINTS=$(url 0) log=node-0.log
head -c 1000000 /dev/urandom >value
code -XPUT "$(url 0)/app/[1-20]?ttl=1h" --data-binary @value >out
rm keys.snapshot # of the other cluster
{ consens put app/0 owned --owner app/9 && consens snapshot save keys.snapshot && consens clear app/ --force; } >out
find_revision 'address=127.0.0.1 deleted=21'
like 'the history has lost it' changes_lost "$(follow 'export .*--revision' 2>&1)"
is 'the backup has it' '21 keys' "$(follow '^consens export .*--from' && follow 'import .*leases$')"
like 'with TTLs and owners' '"owner":"app/9".*"ttl_ms":3600000' "$(consens ls --json --keys | paste -s)"
kill_nine 0

# ---- started as etcd
free_ports 3 && with_etcd
unset CONSENS_ENDPOINTS
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=root -addext subjectAltName=IP:127.0.0.1 \
    -keyout key.pem -out cert.pem 2>out
at=https://$(etcd_address 0) log=node-etcd.log
log_name=etcd spawn_with_new_log 0 consens etcd --bcrypt-cost 4 --listen-client-urls "$at" \
    --advertise-client-urls "$at" --listen-peer-urls "$(url 0)" --cert-file cert.pem --key-file key.pem \
    --trusted-ca-file cert.pem --client-cert-auth
export ETCDCTL_ENDPOINTS=$at ETCDCTL_CACERT=cert.pem ETCDCTL_CERT=cert.pem ETCDCTL_KEY=key.pem
until_true 30 grep -q 'ready to serve' $log
{ etcdctl user add root:secret && etcdctl auth enable; } >out 2>&1
fill --endpoints "$at"
etcdctl snapshot save keys.snapshot >out 2>&1
etcdctl del app/ --prefix --command-timeout 1m >out
ruin
find_revision "user=root address=127.0.0.1 deleted=$keys"
export CONSENS_ENDPOINTS=$at
like 'undo has a preview at the client URL' "^$((keys - 2)) to create" "$(consens undo "$revision" 2>/dev/null | tail -n 1)"
use_etcdctl() { etcdctl get app/ --prefix --rev $((revision - 1)) -w json --command-timeout 1m >deleted.json; }
undo 'as etcd' '^consens export .*--revision' '^consens import deleted' use_etcdctl
printf 'version("apps") = "0"\n\ndel apps\n\ndel app/ --prefix\n\n' | etcdctl txn --command-timeout 1m >out
find_revision "deleted=$((keys - 1))"
etcdctl put app/newer new >out
undo 'as etcd, from a snapshot' '^consens export .*--from' '^consens import deleted'

# ---- a snapshot that etcd wrote
kill_nine 0
unset CONSENS_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
ETCDCTL_ENDPOINTS=$(url 1)
spawn_with_new_log 1 etcd --data-dir real --listen-client-urls "$(url 1)" --advertise-client-urls "$(url 1)" \
    --listen-peer-urls "$(url 2)"
until_true 30 etcdctl put app/k v >out 2>&1
etcdctl snapshot save keys.snapshot >out 2>&1
follow '^consens export .*--from'
like "etcd's snapshot is read" '^\{"key":"app/k","value":"v",' "$(cat deleted.json)"
