#!/usr/bin/env bash
# The members' logs end at different entries. A damaged value on any member stops the swap, and a lag alone does not (C14).
# needs: tools
# shellcheck disable=SC2119 # stop often takes no argument
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

must() { "$@" >/dev/null || exit 1; }
grant() { ctl "$1" lease grant 600 | cut -d' ' -f2; }
revision() { ctl "$1" get a -w json | jq .header.revision; }
lead() { # m0 becomes the leader
    etcdctl --endpoints "$(url 0),$(url 1),$(url 2)" move-leader "$(ctl 0 member list | sed -n 's/, started, m0,.*//p')"
}
send() { curl -s -m 0.4 "$(url 0)/v3/kv/$1" -d "{\"key\": \"$(printf %s "$2" | base64)\"}"; } # call, key
crash() { for i in "$@"; do kill -KILL "${pids[i]}" && stop "$i"; done; } 2>/dev/null
fingerprints() { for i in $members; do fingerprint "$i"; done; }
rewrite() { for i in "${@:2}"; do LC_ALL=C sed -i "$1" "d$i/member/snap/db"; done; }
swap_damaged() { # WHAT, members
    local i files
    rewrite s/balance=1000/balance=9000/g "${@:2}"
    files=$(fingerprints)
    for i in $members; do run_as consens "$i"; done
    for i in $members; do
        until_true 30 says "$i" 'm0 contradicts that of m[12].* The members differ'
        is "damage in $1: m$i names both sides" 0 $?
    done
    stop
    is "... and etcd's files are unchanged" "$files" "$(fingerprints)"
    rewrite s/balance=9000/balance=1000/g "${@:2}"
}

begin 3 --election-timeout 3000 # the leader outlasts its quorum
lease=$(grant 0)
for key in account changed compacted deleted; do must ctl 0 put "$key" balance=1000; done
must ctl 0 put kept 1 --lease "$(grant 0)"
must ctl 0 put revoked 1 --lease "$lease"
must lead
settle && must ctl 0 snapshot save flushed.db 2>/dev/null

# m0 logs two writes without a quorum, and a later leader overwrites them.
crash 1 2
send deleterange kept
send put uncommitted
must grep -q uncommitted d0/member/wal/*.wal
crash 0
for i in 1 2; do run_as etcd "$i" --election-timeout 500; done
must until_true 30 answers 1
must ctl 1 put changed 2
must ctl 1 del compacted
must ctl 1 lease revoke "$lease"
must ctl 1 compact --physical "$(revision 1)"
must ctl 1 del deleted
expected=$(dump 2)
stop 1 2

swap_damaged 'the best logs' 1 2
swap_damaged 'a lagging member' 0
like '... and m0 names the key' 'this member and m[12] differ in the key account' "$(<node-0.log)"
all_as consens
is 'sound members form a cluster despite their lag' "$expected" "$(dump 0)"
