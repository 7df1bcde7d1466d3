#!/usr/bin/env bash
# A node that starts as etcd takes over etcd's directory, or refuses it with a remedy that works (C12, C13).
# FAULTS=all adds damaged files, restores, members that differ, and changes of members.
# needs: tools
# long takeover: FAULTS=all
# long takeover-newer-etcd: ETCD_BIN=$(tests/tools/etcd.sh) FAULTS=all
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

is_taken_over() { # WHAT: all members are swapped, and serve `before`
    stop
    all_as consens "${@:2}"
    is "$1" "$before" "$(for i in $members; do dump "$i"; done | uniq)"
}
revision_of() { ctl "$1" get a -w json | jq .header.revision; }
is_continued() { # WHAT: all serve the keys of `before`, above the revision `issued`
    stop
    all_as consens "${@:2}"
    is "$1" "$(jq -c '.[1]' <<<"$before")" "$(for i in $members; do dump "$i"; done | uniq | jq -c '.[1]')"
    is '... and repeats no revision' 1 $(($(revision_of 0) > issued))
}
tells() { until_true 20 says "$2" "$3"; is "$1" 0 $?; } # WHAT, member, PATTERN

# ---- three members ----
begin 3
lease=$(ctl 0 lease grant 600 | cut -d' ' -f2)
{
    ctl 0 put leased 1 --lease "$lease" && ctl 0 put gone 1 && ctl 0 del gone
    # None of these changes a key, so etcd 3.4 stores no index for them.
    ctl 0 del nothing; ctl 0 put b 1 --lease 99; ctl 0 compact 2; ctl 0 alarm list
    printf 'value("a") = "2"\n\nput a 3\n\nget a\n\n' | ctl 0 txn
    ctl 0 lease revoke "$(ctl 0 lease grant 600 | cut -d' ' -f2)"; ctl 0 lease grant 600
} &>/dev/null
settle
before=$(dump 0) listed=$(ctl 0 member list)
like "a running etcd is refused" '^73 .*etcd is still running' "$(refusal consens 0)"
ctl 0 snapshot save early.db &>/dev/null
like "and so is a restore into its directory" 'holds the files of etcd' "$("$consens" snapshot restore early.db --data-dir d0 2>&1)"
stop
files=$(fingerprint 0)
go_back() { (cd "$1" && eval "$(grep '^cd member' "$here/../../config/docs/move-from-etcd.md")") 2>/dev/null; }
python3 -uSc '
import socket
notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notices.bind("notify")
while True:
    print(notices.recv(4096).decode())' >told &
helpers+=($!)
until_true 20 test -S notify
flags=(--initial-cluster "m0=$(peer 0)" --initial-cluster-state existing)
NOTIFY_SOCKET=$work/notify run_as consens 0
until_true 20 grep -q Waiting told
is "the first node of a rolling swap is not ready" '0 503' "$(grep -c READY told) $(code "$(url 0)/readyz")"
go_back d0
is "it leaves etcd's files alone, and so does the manual's way back" "$files" "$(fingerprint 0)"
run_as consens 1 --name other
run_as consens 2
until_true 30 grep -q READY=1 told
is "it is ready once all are swapped" 0 $?
for i in $members; do
    until_true 30 answers "$i"
    is "member $i has etcd's keys and revision" "$before" "$(dump "$i")"
done
is "the members keep their ids and URLs" "$listed" "$(ctl 0 member list)"
like "the lease keeps its id" 'keepalived' "$(ctl 1 lease keep-alive --once "$lease" 2>&1)"
is "etcd's files are kept" "$files" \
    "$(find d0/member/before-consens -type f -printf '%p %i %s %T@\n' | sed 's|before-consens/||' | sort)"
ctl 0 put a 2 >/dev/null
before=$(dump 0)
stop
flags=()
like "etcd does not start on them" '^[12] .*not a directory' "$(refusal etcd 0)"
like "consens server names the command" 'consens etcd' "$(PORT=${ports[3]} "$consens" server --data d0 2>&1)"
go_back d0
go_back d0
is "the way back returns them, also if it is run twice" "$files" "$(fingerprint 0)"

# ---- one member that was killed ----
begin 1 --backend-batch-interval 1h
head -c 2000 /dev/zero | tr '\0' x | ctl 0 put large >/dev/null
before=$(dump 0)
kill_nine 0
unset 'pids[0]'
like "an entry beyond the limits is refused" '^65 .* WAL .*beyond the limits' "$(CONSENS_LIMITS_VALUE=1024 refusal consens 0)"
is_taken_over "the WAL completes a database that lags"
[ "${FAULTS:-}" = all ] || exit
stop
mv d0/member/consens aside
like "a node without its files does not begin empty" '^65 .*is gone' "$(refusal consens 0)"
mv aside d0/member/consens
(cd d0 && eval "$(grep '^cd member' "$here/../../config/docs/move-from-etcd.md")")
all_as etcd
is "etcd starts again on the files that were kept" "$before" "$(dump 0)"
is_taken_over "and is taken over again"

# ---- the files of one member ----
begin 1 --snapshot-count 20
head -c 1400000 /dev/zero | tr '\0' x >value
for _ in {1..100}; do ctl 0 put big <value; done >/dev/null
{ ctl 0 del big && ctl 0 compact "$(dump 0 | jq '.[0]')" --physical && ctl 0 defrag; } &>/dev/null
stop && all_as etcd && before=$(dump 0) && stop # a restart without traffic
mv d0 original
fresh() { stop && rm -rf d0 && cp -a original d0 && segments=(d0/member/wal/*.wal); }
damage() { printf 'damage' | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; }
refuses() { like "$1" "^65 .*$2" "$(refusal consens 0)"; }
fresh && echo junk | tee d0/member/wal/1.tmp >"${segments[2]}.broken"
is_taken_over "three segments are read, and other files ignored"
fresh && damage "${segments[1]}" 5000000 && refuses "a wrong CRC is refused" 'WAL segment .* is damaged'
fresh && rm "${segments[1]}" && refuses "so is a gap" 'WAL lacks the segment'
fresh && rm "${segments[2]}" && refuses "a lost end" 'WAL .* ends at index'
fresh && : >"${segments[2]}" && refuses "an empty segment" 'WAL segment .* is damaged'
fresh && rm -r d0/member/wal && refuses "a missing WAL" 'has no WAL'
fresh && rm d0/member/snap/db && refuses "a missing database" 'is missing, but its WAL'
fresh && cp d0/member/snap/{db,00000000000fffff.snap.db} && refuses "a newer database of the leader" 'WAL'
fresh && mv d0/member/wal wal
is_taken_over "wal-dir is used" --wal-dir wal
is_taken_over "also at the next start" --wal-dir wal
stop
like "etcd does not start with it" '^[12] .*not a directory' "$(refusal etcd 0 --wal-dir wal)"
rm -r d0 wal && all_as consens && stop
like "nor in a directory that consens has founded" '^[12] .*not a directory' "$(refusal etcd 0)"

begin 1 && before=$(dump 0)
{ ctl 0 user add u:p; ctl 0 role add r; ctl 0 user add u:p; ctl 0 role add r; ctl 0 user delete v
    ctl 0 user list; ctl 0 auth enable; ctl 0 member add x --learner --peer-urls "$(peer 1)"
    ctl 0 member add y --learner --peer-urls "$(peer 1)"; } &>/dev/null
listed=$(ctl 0 member list)
is_taken_over "refused changes of users and members are no obstacle"
is "a member that has not started stays listed" "$listed" "$(ctl 0 member list)"

# ---- members that differ ----
begin 3 && settle && stop 2
until_true 20 ctl 0 put a 2 >/dev/null && ctl 1 get a >/dev/null
revision=$(dump 0 | jq '.[0]')
stop && mv d2 aside && mkdir kept && mv d0 d1 kept && all_as etcd && ctl 0 snapshot save other.db &>/dev/null
stop && rm -r d? && mv kept/* . && restore other.db 2 && mv restored d2
for i in $members; do run_as consens "$i"; done
tells "a directory that a restore has forgotten does not win" 2 "m0 has revision $revision;.* The members differ"
tells "and the others say so" 0 "has revision $revision; m2 has revision 1\. The members differ"
stop && rm -r d2 && mv aside d2
stop && mv d1 aside
for i in $members; do run_as consens "$i"; done
tells "an empty member says so" 1 'has no data of etcd; m0 has revision'
tells "and so do the others" 0 'm1 has no data of etcd'
stop && cp -a aside/member/{snap,wal} d1/member && rm -r aside
all_as etcd && ctl 0 put a 3 >/dev/null && settle && before=$(dump 0)
ctl 0 snapshot save etcd.db &>/dev/null
stop 2
until_true 20 ctl 0 compact 3 &>/dev/null
is_taken_over "after the remedy they form, also with different compactions"
is_taken_over "and restart"

# ---- restores ----
ctl 0 put a 4 >/dev/null && ctl 0 snapshot save own.db &>/dev/null
before=$(dump 0)
replace() { restore "$1" "$2" && rm -rf "d$2/member" && mv restored/member "d$2"; } # FILE, member
for round in 1 2; do
    issued=$(ctl 0 put a later -w json | jq .header.revision)
    stop 0 && replace own.db 0 && run_as consens 0
    tells "a restored member stays out of the old cluster" 0 'm1 and m2 belong to a cluster of consens'
    stop && replace own.db 1 && replace own.db 2
    is_continued "restore $round of a snapshot of consens"
done
before=$(dump 0)
stop
restore own.db 0 && cp -r restored/member/wal d0/member
like "restored files beside the node's are refused" '^65 .*also files of etcd' "$(refusal consens 0)"
rm -r d0
run_as consens 1 && run_as consens 2 && until_true 30 answers 1
like "a wiped member does not begin empty" '^1 .*cluster exists already' "$(refusal consens 0)"
rm -r d0
like "nor if its flags name no other" '^1 .*cluster exists already' "$(refusal consens 0 --initial-cluster "m0=$(peer 0)")"
is "it has not begun to serve" 0 "$(grep -c event=started node-0.log)"
is "the others go on" "$before" "$(dump 1)"

stop && rm -rf d? && use_members 1 && restore etcd.db 0 && mv restored d0 && cp -a d0 copy
all_as etcd && before=$(dump 0)
is_taken_over "the members of a snapshot do not count after its restore"
issued=$(ctl 0 put a lost -w json | jq .header.revision)
stop && rm -r d0 && cp -a copy d0
is_continued "also if etcd has never run there"
stop && rm -r d0 && mv copy d0
CONSENS_BUMP_REVISION=0 is_taken_over "... unless server/bump-revision chooses the jump"

begin 3 && settle && before=$(dump 0) && stop 0
issued=$(until_true 20 ctl 1 put a lost >/dev/null && revision_of 1)
use_members 1
is_continued "a forced member lacks a write" --force-new-cluster

# ---- changes of members ----
begin 3 && settle && stop
use_members 1 && all_as etcd --force-new-cluster && before=$(dump 0)
is_taken_over "the members that force-new-cluster has removed do not count"
begin 1 --snapshot-count 3
id=$(ctl 0 member add m1 --learner --peer-urls "$(peer 1)" -w json | grep -oP '"member":\{"ID":\K\d+')
use_members 2 && run_as etcd 1 --initial-cluster-state existing
has_name() { ctl "$1" member list | grep -q 'started, m1,'; }
until_true 30 has_name 0 && ctl 0 put a 2 >/dev/null && before=$(dump 0) listed=$(ctl 0 member list)
has_caught_up() { [ "$(ctl 1 get a --consistency s --print-value-only 2>&1)" = 2 ]; }
until_true 30 has_caught_up
is_taken_over "a learner is taken over"
is_listed() { [ "$(ctl 0 member list)" = "$listed" ]; }
until_true 20 is_listed
is "and stays the learner $id" "$listed" "$(ctl 0 member list)"
