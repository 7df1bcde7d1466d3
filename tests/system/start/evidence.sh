#!/usr/bin/env bash
# A recovery waits for evidence (Z13), and no empty cluster forms where data is asked for (Z17).
# needs: time; quicker: test_start_table.c and `sim --starts`
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/../restores/lib.sh"
end() { for i in "$@"; do kill_nine "$i"; done; }
begin_all() { for i in 0 1 2; do begin $i "$@"; done; }
founds_nothing() { # WHAT, PATTERN of the warning
    says "$1: empty nodes say why they wait" 0 "$2" status
    is '... and take no write' 503 "$(code -XPUT "$(url 0)/key?timeout=2s" -d empty)"
    end 0 1 2
    rm -r d
}

begin_all
serves 'a cluster runs'
write 0 key value >out
await_disks 0
id=$(field 0 cluster_id)
end 0 1 2
mv d/n0 survivor
rm -r d

CONSENS_JOIN=only begin_all
founds_nothing 'join = only' 'server/join is only'
begin 0 && begin 1 && CONSENS_JOIN=only begin 2
says 'one such founder is named by the others' 0 'n2: empty directory that waits for data.*join = only' status
is '... who expect no reports yet' '[]' "$(body_of 0 /-/status | jq -c .findings)"
end 0 1 2
rm -r d
begin_all --adopt
founds_nothing --adopt 'nothing to adopt'
mkdir -p d/n0/before-recovery-1
begin_all
founds_nothing 'earlier files' 'before-recovery-1 holds its earlier data'
export CONSENS_JOIN=1 CONSENS_RECOVER=n0:$id:
begin_all
founds_nothing server/recover 'no data to recover'

mkdir d && mv survivor d/n0
begin 0
begin 1
says 'a silent voter is not given up' 0 'waits for n2, which' status
end 0
CONSENS_RECOVER=n0:$id:n2 begin 0
until_true 30 is_ready 0
is '... unless it is named' value "$(get_until 0 key)"
CONSENS_RECOVER='' CONSENS_JOIN=only begin 2
serves 'the others join, also with join = only'

id=$(field 0 cluster_id)
until_true 30 has_voters 0 3
end 0 1 2
rm -r d/n[12]
CONSENS_RECOVER=n0:$id: begin_all
serves 'empty directories are evidence'
is '... and the data is there' value "$(get_until 2 key)"
await_disks 1
end 0 1 2

unset CONSENS_JOIN CONSENS_RECOVER
mkdir d/n1/rejoin-admitted && cp d/n1/superblock d/n1/rejoin-admitted # a rejoin, just after its commit
"$consens" recover saved --config c.cfg --data d --node n1 >out 2>&1
like 'recover keeps the old files of a rejoin, and says how to read them' 'data d/n1/before-rejoin-1' "$(tail -n 1 out)"
like '... which works' ' 1 keys' "$("$consens" recover saved --data d/n1/before-rejoin-1 2>&1)"
mkdir -p aside/n0/before-recovery-1
for directory in d d/n0 aside; do
    timeout 20 "$consens" etcd --data-dir $directory --listen-client-urls "$(url 0)" --listen-peer-urls "$(url 1)" 2>out
    like "consens etcd founds nothing in $directory" '^65 .*holds the data of consens server' "$? $(tail -n 1 out)"
done
