#!/usr/bin/env bash
# write-secure.sh FILE: writes an archive with the directory of a secure node and with its backup, by build/consens
# or $CONSENS. The node has applied every logged operation both before and after its snapshot. README.md names
# the scripts that open it.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../system/lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
archive=$(realpath "${1:?the archive to write}")
cd "$work" || exit 1
secure_init 1
printf 'server\n    log\n        segment = 40M\n' >>consens.cfg
echo "$root_token" >root
mkdir tokens

must() { "$@" >out 2>&1 || { echo "FAIL $*: $(<out)" && exit 1; }; }
cli() { "$consens" "${@:2}" --config consens.cfg --token-file "$1"; } # token file, command
etcd() { curl -fsS -H "Authorization: $(<"$1")" "https://$(etcd_address 0)/v3/$2" -d "$3"; }
is_announced() { etcd root cluster/member/list '{}' 2>/dev/null | grep -q "$(etcd_address 0)"; }
begin() { with_etcd && start 0 "$@" && until_true 30 is_announced; } # a new port: the node logs its URL
has_expired() { ! cli root get "$1" >/dev/null 2>&1; }

write_all() { # prefix, first lease
    local user=tokens/$1 key
    key=$(printf %s "$1/leased" | base64)
    must cli root token add "$1" --write "$1/" --read shared/ && cp out "$user"
    must cli root token add "$1-monitor" --monitor --https-only && cp out "$user-monitor"
    must cli root token add "$1-revoked" --admin && cp out "$user-revoked"
    must cli root token rm "$1-revoked"

    must cli "$user" put "$1/plain" first
    must cli "$user" put "$1/plain" second --if-exists
    must cli root put "$1/gone" value --at-most-once
    must cli root del "$1/gone"
    must cli "$user" put "$1/host" up --ttl 8000h
    must cli "$user" put "$1/service" here --owner "$1/host"
    must cli "$user" touch "$1/host" --ttl 8001h
    must cli "$user" incr "$1/count" 5 --once "$1"
    must cli "$user" add "$1/jobs/" job
    must cli "$user" txn <<<"{\"if\": [[\"absent\", \"$1/host\"]], \"else\": [[\"put\", \"$1/old/a\", \"1\"], [\"list\", \"$1/\"]]}"
    must cli "$user" clear "$1/old/"
    must cli "$user" put "$1/brief" value --ttl 100ms
    must until_true 10 has_expired "$1/brief"

    must etcd "$user" lease/grant "{\"ID\": $(($2 + 1)), \"TTL\": 28800001}"
    must etcd "$user" kv/put "{\"key\": \"$key\", \"lease\": $(($2 + 1))}"
    must etcd "$user" lease/revoke "{\"ID\": $(($2 + 1))}"
    must etcd "$user" lease/grant "{\"ID\": $2, \"TTL\": 28800000}"
    must etcd "$user" kv/put "{\"key\": \"$key\", \"value\": \"MQ==\", \"lease\": $2}"
    must etcd "$user" lease/keepalive "{\"ID\": $2}"
    must etcd root lease/grant "{\"ID\": -$2, \"TTL\": 20000000}"

    must cli root token new && cp out "$user-replaced"
    must cli root token add "$1-replaced" --monitor
    must cli root token add "$1-replaced" --from "$user-replaced" --read "$1/" --replace
    must cli "$user" put "$1/$(printf 'long%.0s' {1..500})" value
    must etcd "$user" kv/txn "{\"success\": [{\"request_txn\": {\"compare\": [{\"key\": \"$key\", \"target\": \"VERSION\", \"version\": 1}],
        \"success\": [{\"request_put\": {\"key\": \"$(printf %s "$1/nested" | base64)\"}}]}}]}"
    must etcd root auth/role/add "{\"name\": \"$1-role\"}"
    must etcd root auth/role/grant "{\"name\": \"$1-role\", \"perm\": {\"permType\": \"READWRITE\", \"key\": \"$key\"}}"
    must etcd root auth/user/add "{\"name\": \"$1-account\", \"password\": \"$1-password\"}"
    must etcd root auth/user/grant "{\"user\": \"$1-account\", \"role\": \"$1-role\"}"

    must cli root token add "$1-team" --write "$1/team/" --delegate --ttl 3650d --quota 1M && cp out "$user-team"
    must cli "$user-team" token add "$1-team/ci" --write "$1/team/" --ttl 3600d && cp out "$user-child"
    must cli root token set "$1-team" --write "$1/team/" --read shared/ --quota 2M
    must cli "$user-child" put "$1/team/secret" leaked
    must cli "$user-child" put "$1/team/secret" replaced
    must cli root erase "$1/team/secret"
    must cli "$user-child" put "$1/team/undone" back --ttl 8000h
    must cli "$user-child" del "$1/team/undone"
    must cli root undo "$(field 0 revision)" --yes
    must etcd root kv/compaction "{\"revision\": $(($(field 0 revision) - 3))}"
}

must with_etcd
start 0
must bootstrap_cluster --config consens.cfg
must until_true 30 is_announced
write_all before 100
must etcd root auth/user/add '{"name": "root", "password": "root-password"}'
must etcd root auth/user/grant '{"user": "root", "role": "root"}'
must etcd root auth/enable '{}'
must cli root snapshot save unused.snapshot
must until_true 10 compgen -G 'consens-data/n1/snapshot-[0-9]*'
kill_nine 0
must begin
write_all after 200
kill_nine 0
cp -r consens-data written

must begin
must cli root snapshot save backup.snapshot
# The node records its revision once a second. Tests read at this time.
is_recorded() { cli root get after/plain --at "$(<recorded-at)" >/dev/null 2>&1; }
date -u -d '2 seconds' +%FT%TZ >recorded-at
must until_true 10 is_recorded
must kill "${pids[0]}" # a stop saves the history and the times
must wait "${pids[0]}"
pids[0]=
mv consens-data stopped
tar --sparse --owner=0 --group=0 -cJf "$archive" written stopped backup.snapshot secret root tokens recorded-at
is "$archive is written" 0 $?
