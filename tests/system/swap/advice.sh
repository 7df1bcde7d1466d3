#!/usr/bin/env bash
# An operator who does what the messages of a swap say keeps every acknowledged write (C12 to C14, Z18).
# PARTS chooses among the functions below; `all` adds the rarer ones.
# needs: more time; quicker: swap/refusals.sh and test_start_table.c
# long swap-advice: PARTS=all
# shellcheck disable=SC2119 # stop often takes no argument
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

tells() { until_true 30 says "$2" "$3"; is "$1" 0 $?; } # WHAT, member, PATTERN
has() { # WHAT, member, the value of the key a
    until_true 60 answers "$2"
    is "$1" "$3" "$(ctl "$2" get a --print-value-only)"
}
put() { until_true 30 ctl "$1" put a "$2" &>/dev/null; }
id_of() { ctl "$1" member list | grep " m$2," | cut -d, -f1; } # via, member
consens() { "$consens" "$@"; } # for the lines of the manual
manual() { (cd "d$1" && eval "$(sed -n "/^$2/,\${p;/^cd member/q}" "$here/../../config/docs/move-from-etcd.md")"); }
undo() { manual "$1" 'consens recover' &>/dev/null; }
restore_on() { for i in "${@:2}"; do restore "$1" "$i" && rm -rf "d$i" && mv restored "d$i"; done; } # FILE, members
mark() { # via, hexadecimal id
    curl -sS -m 10 "$(url "$1")/v3/maintenance/alarm" >/dev/null \
        -d "{\"action\": \"ACTIVATE\", \"alarm\": \"CORRUPT\", \"memberID\": \"$(printf %u "0x$2")\"}"
}

rollback() {
    begin 3 && stop && all_as consens && put 2 swapped
    undo 2
    is 'the undo leaves a running node alone' 'before-consens consens snap' "$(cd d2/member && echo *)"
    stop 2 && undo 2 && run_as consens 2
    tells 'a rollback is given up' 2 'm0 and m1 belong to a cluster.*endpoint status.*initial-cluster-state=existing'
    is '... and no member advises an undo' 0 "$(cat node-?.log | grep -cE 'undo (its|the) swap')"
    below '... the command shows the newer side' "$(ctl 0 endpoint status -w json | jq '.[0].Status.header.revision')" \
        "$(grep -oP 'and has revision \K\d+' node-2.log | tail -1)"
    stop 2 && mv d2 aside && ctl 0 member remove "$(id_of 0 2)" >/dev/null
    until_true 30 ctl 0 member add m2 --peer-urls "$(peer 2)" &>/dev/null
    run_as consens 2 --initial-cluster-state existing
    has '... and the member joins it' 2 swapped

    put 0 last && stop && undo 0 && undo 1 && members='0 1' all_as etcd
    has 'the undo returns to the time of the swap' 0 1
    stop && "$consens" snapshot convert d0/later-*.snap later.db &>/dev/null
    restore_on later.db 0 1 2 && all_as etcd
    has '... and its first step has saved the later writes' 2 last
}

both_served() {
    begin 3 && stop && all_as consens && ctl 2 put b consens >/dev/null && stop
    undo 0 && undo 1 && members='0 1' all_as etcd && put 0 etcd && stop
    run_as consens 0 && run_as consens 1
    tells 'two members were undone, and are swapped again' 0 'no response from m2:'
    run_as consens 2 --force-new-cluster
    tells '... and the third names both sides' 2 'has served, and has revision 3; m0 has revision 3.*Either side.*undo the migration here'
    tells '... as they do' 0 'Either side may be newer.*follow their logs'
    holds_within 4 says 2 event=recovery_begins # it would after 3 s
    is '... and the flag waits' 1 $?
    stop 2 && undo 2 && run_as consens 2
    has "... and the undo keeps etcd's write" 2 etcd
    like '... and saves that of consens' '"value":"consens"' "$(consens export b --from d2/later-*.snap)"

    put 2 again && stop && undo 0 && undo 1
    is 'a second undo keeps the first backup' 2 "$(find d0 -name 'later-*' | wc -l)"
    for i in $members; do run_as consens "$i"; done
    tells 'etcd has not served after an undo' 2 'Otherwise give up the data of the waiting members'
    stop && run_as consens 2 --force-new-cluster
    has '... and the third member keeps its write' 2 again
}

forced() {
    begin 3 && stop 0 && put 1 newer && stop 2
    run_as consens 0 --force-new-cluster
    tells 'a forced member cannot compare with etcd' 0 'not seen the log of m1 and m2.*start consens etcd there'
    stop 1 && run_as consens 1
    tells '... but with a swapped member' 0 'log of m1 is newer.*use the flag there'
    stop && CONSENS_BUMP_REVISION=1000 run_as consens 1 --force-new-cluster
    has '... which has the last write' 1 newer
    is '... and makes the chosen jump' 1 $(($(ctl 1 get a -w json | jq .header.revision) / 1000))
    run_as consens 0 --force-new-cluster
    tells '... and the other one is told to join it' 0 'belong to a cluster of consens'
    is '... and not to stop it' 0 "$(grep -c 'stop all' node-0.log)"
}

corrupt() {
    begin 3 && put 2 right-value && settle && stop 2
    LC_ALL=C sed -i s/right-value/wrong-value/g d2/member/snap/db
    run_as etcd 2
    has 'a member of etcd is corrupt' 2 wrong-value
    local id
    id=$(id_of 0 2)
    mark 0 "$id" && mark 2 "$id" && stop
    like '... and is not swapped' '^65 .*alarm CORRUPT.*hashkv.*alarm disarm' "$(refusal consens 2)"
    like '... nor forced' '^65 .*marked this member' "$(refusal consens 2 --force-new-cluster)"
    like '... and no other member would take its data' '^65 .*alarm CORRUPT' "$(refusal consens 0)"
    for i in $members; do run_as etcd "$i"; done
    until_true 30 ctl 0 endpoint hashkv --cluster &>/dev/null
    like '... the command finds it' "^$(url 2)," "$(ctl 0 endpoint hashkv --cluster | sort -k2 | uniq -uf1)"
    until_true 30 ctl 0 member remove "$id" &>/dev/null
    stop 2 && until_true 30 ctl 0 alarm disarm &>/dev/null
    use_members 2 && until_true 30 answers 1 && stop && all_as consens
    has '... and the others are swapped without it' 0 right-value
}

restored() {
    begin 1 && ctl 0 snapshot save saved.db &>/dev/null && stop
    use_members 3 && restore_on saved.db 0 1
    run_as consens 0 && run_as consens 1
    tells 'a restore lacks a machine' 0 'no response from m2.*an initial-cluster that omits it'
    stop && use_members 2 && restore_on saved.db 0 1 && all_as consens
    has '... and the remedy needs no etcd' 1 1
}

lost() {
    begin 3 && stop 0 && put 1 newer && stop && rm -r d2
    run_as consens 0 && run_as consens 1
    tells 'a machine is lost in a swap' 0 'no response from m2.*run etcdctl member remove'
    run_as consens 2
    tells '... or its disk' 0 'm2 has no data of etcd.*start etcd again on those with data'
    stop && members='0 1' all_as etcd
    until_true 30 ctl 0 member remove "$(id_of 0 2)" &>/dev/null
    use_members 2 && settle && stop && all_as consens
    has '... and etcd removes it' 0 newer
}

best() {
    begin 3 && stop 0 && put 1 newer && stop
    run_as consens 0 && run_as consens 1 --force-new-cluster
    tells 'the forced member has the best log' 1 'not seen the log of m2,.*stop all other members and restart'
    stop && run_as consens 1 --force-new-cluster
    has '... and goes on alone' 1 newer
}

alone() {
    begin 1 && mark 0 "$(id_of 0 0)" && stop
    like 'the only survivor is marked' '^65 .*start etcd with the flag' "$(refusal consens 0 --force-new-cluster)"
    run_as etcd 0 --force-new-cluster
    until_true 30 ctl 0 alarm disarm &>/dev/null
    stop && run_as consens 0 --force-new-cluster
    has '... and its data can be kept all the same' 0 1
}

partial() {
    begin 1 --backend-batch-interval 1h && put 0 newer
    head -c 2000 /dev/zero | tr '\0' x | ctl 0 put large >/dev/null && ctl 0 del large >/dev/null
    kill_nine 0
    local -x CONSENS_LIMITS_VALUE=1024
    like 'an entry cannot be executed' '^65 .*start etcd again.*etcdctl put swap 1' "$(refusal consens 0)"
    all_as etcd && ctl 0 put swap 1 >/dev/null && ctl 0 del swap >/dev/null && stop && all_as consens
    has '... until etcd has' 0 newer
}

files() {
    begin 1 && ctl 0 snapshot save saved.db &>/dev/null && stop && all_as consens && put 0 newer && stop
    restore saved.db 0 && mv restored/member d0/member
    like 'a restore has missed its place' "^65 .*discards the data of consens.*move etcd's files elsewhere" "$(refusal consens 0)"
    mv d0/member/member elsewhere && all_as consens
    has '... and the data of consens stays' 0 newer
    stop && rm -r d0/member/consens
    like 'the data of consens is gone' '^65 .*is gone.*undo the migration' "$(refusal consens 0)"
    manual 0 'cd member' 2>/dev/null
    all_as consens
    has "... and etcd's is left" 0 1

    begin 3 && stop && all_as consens && put 2 newer && stop 2 && rm -r d2/member/consens
    like 'it is gone on one of three' '^65 .*is gone.*member add' "$(refusal consens 2)"
    until_true 30 ctl 0 member remove "$(id_of 0 2)" &>/dev/null
    until_true 30 ctl 0 member add m2 --peer-urls "$(peer 2)" &>/dev/null
    run_as consens 2 --initial-cluster-state existing
    has '... which joins again' 2 newer
}

damaged() {
    begin 3 && put 2 newer && settle && stop
    truncate -s 0 d2/member/wal/*.wal
    like 'a WAL is damaged' '^65 .*replace this member in etcd' "$(refusal consens 2)"
    rm d2/member/snap/db
    like 'a database is missing' '^65 .*remove the WAL and the data directory' "$(refusal consens 2)"
    rm -r d2 && members='0 1' all_as etcd
    until_true 30 ctl 0 member remove "$(id_of 0 2)" &>/dev/null
    until_true 30 ctl 0 member add m2 --peer-urls "$(peer 2)" &>/dev/null
    run_as etcd 2 --initial-cluster-state existing
    until_true 60 answers 2 && settle && stop && all_as consens
    has '... and the member is replaced in etcd' 2 newer

    begin 1 && put 0 newer && stop && mv d0/member/wal wal
    like 'only a database is left' '^65 .*restore --skip-hash-check' "$(refusal consens 0)"
    restore d0/member/snap/db 0 --skip-hash-check && rm -r d0 && mv restored d0 && all_as consens
    has '... and is restored' 0 newer
}

mixed() {
    begin 2 && ctl 0 snapshot save saved.db &>/dev/null && put 0 later && stop && restore_on saved.db 0
    run_as consens 0 && run_as consens 1
    tells 'a restore has left a member out' 1 'discards later writes, restore one snapshot on all'
    stop && restore_on saved.db 0 1 && all_as consens
    has '... and is finished' 1 1
}

parts=${PARTS:-rollback forced corrupt restored}
for part in ${parts/all/rollback forced corrupt restored lost best alone partial files damaged mixed both_served}; do "$part"; done
