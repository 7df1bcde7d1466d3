#!/usr/bin/env bash
# server/recover acts once, only without a quorum, and deletes nothing (Z13).
# FAULTS=all adds crashes, a later member, and the cases that wait for silent nodes.
# needs: more time; quicker: start/evidence.sh and `sim --starts`
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"

cp c.cfg plain.cfg
set_value() { { cat plain.cfg && echo "    recover = \"$1\""; } >c.cfg; }
begin_all() { for i in "$@"; do begin "$i" --join; done; }
kill_all() { for i in "${!pids[@]}"; do [ -z "${pids[$i]}" ] || kill_nine "$i"; done; }
is_whole() { all_ready && [ "$(field 0 failures_tolerated)" = 1 ]; }
heals() { # WHAT, VALUE of the key
    until_true 60 is_whole
    is "$1" "0 $2 $2 $2" "$? $(get_until 0 key) $(get_until 1 key) $(get_until 2 key)"
}
put_back() { kill_nine "$1" && rm -r "d/n$1" && cp -a "old$1" "d/n$1"; }
count_recoveries() { cat node-*.log | grep -c 'event=cluster_recovered '; }

set_value n0:1234
"$consens" server --config c.cfg --data d --node n0 2>out
like 'a malformed value is refused' '^2 .*expected NODE:CLUSTER_ID' "$? $(cat out)"
cp plain.cfg c.cfg
begin_all 0 1 2
serves 'a cluster runs'
write 0 key old >out
id=$(field 0 cluster_id)
set_value "n0:$(printf %032d 1)"
kill_nine 0
begin_all 0
says 'an id that fits nothing is reported' 0 "no effect: the id of this node's cluster is $id" status

set_value "n9:$id"
kill_nine 2
begin_all 2
says 'so is a name' 2 'no member is named n9' status
set_value "n1:$id"
kill_nine 1
begin_all 1
says 'a quorum prevents the recovery' 1 'no effect, because the cluster has a quorum' status

kill_all
cp -a d/n1 old1
cp -a d/n2 old2
rm -r d/n0 d/n2
cp plain.cfg c.cfg
begin_all 0 1
says 'a survivor shows its value' 1 "CONSENS_RECOVER=n1:$id: " status
logs 'and logs it' 1 "CONSENS_RECOVER=n1:$id"
set_value "n1:$id"
kill_nine 1
begin_all 1 2
heals 'it recovers, and the empty nodes join' old
says 'the status asks to remove the setting' 2 'recovered cluster. Remove the setting' status
write 0 key new >out

put_back 2
begin_all 2
heals 'a node with old data joins' new
is 'it keeps that data' yes "$([ -s d/n2/before-recovery-1/superblock ] && echo yes)"

if [ "${FAULTS:-}" = all ]; then
    put_back 1
    begin_all 1
    heals 'an old copy of the survivor joins' new
    put_back 1
    mkdir d/n1/setting-aside
    mv d/n1/superblock d/n1/setting-aside
    begin_all 1
    heals 'an interrupted move is finished' new
    is 'there was one recovery' 1 "$(count_recoveries)"

    set_value "n0:$(field 0 cluster_id)"
    kill_nine 0
    begin_all 0
    until_true 20 test -f d/n0/recover-outlived
    kill_all
    begin_all 0
    sleep 20
    is 'a value that was left in place ignores silence' 1 "$(count_recoveries)"
    set_value "n2:$(field 0 cluster_id)"
    kill_all
    begin_all 2
    until_true 40 is_ready 2
    is 'a new value acts although the others are silent' '0 2' "$? $(count_recoveries)"
    begin_all 0 1
    heals 'a majority that returns joins the new cluster' new

    set_value "n0:$(field 0 cluster_id)"
    kill_all
    rm -r d/n[12]
    mkdir d/n0/recovering
    mv d/n0/members d/n0/recovering
    begin_all 0 1 2
    heals 'an interrupted recovery is repeated' new
    is 'by its node' 3 "$(count_recoveries)"

    set_value "n0:$(field 0 cluster_id)"
    kill_all
    cp -a d/n0 old0
    rm -r d/n[12]
    begin_all 0 1 2
    heals 'a recovery precedes a second one' new
    kill -STOP "${pids[1]}" "${pids[2]}"
    put_back 0
    begin_all 0
    until_true 40 is_ready 0
    kill -CONT "${pids[1]}" "${pids[2]}"
    logs 'the second one yields' 0 'serves no more'
    kill_nine 0
    timeout 20 "$consens" server --config plain.cfg --data d --node n0 2>out
    like 'also at later starts' '^65 .*recovered-twice' "$? $(grep twice out)"
    "$consens" recover saved --config plain.cfg --data d --node n0 >out 2>&1
    is 'its data can be saved' 0 $?
    rm -r d/n0 old0
    begin_all 0
    heals 'its node joins with an empty directory' new

    ports[3]=$(/usr/bin/python3 -S "$here/ports.py" $$ 1)
    begin_later() { # OPTION...
        spawn_node 3 "$consens" server --data d --node n3 --http "127.0.0.1:${ports[3]}" "$@"
    }
    begin_later --join="$(url 1)"
    until_true 30 has_voters 1 4
    until_true 30 is_ready 3
    value=n3:$(field 3 cluster_id)
    set_value "$value"
    for i in 0 1 2; do kill_nine "$i"; done
    rm -r d/n[012]
    begin_all 0 1 2
    for i in 0 1 2; do until_true 20 has_said "$i" members '"n3"'; done
    kill_nine 3
    sleep 5
    CONSENS_RECOVER=$value begin_later --join="$(url 1)"
    heals 'empty founders wait for a survivor that their settings lack' new

    kill_nine 0
    cp -a d/n0 old0
    value=n3:$(field 3 cluster_id)
    kill_all
    set_value "$value"
    rm -r d/n[012]
    CONSENS_RECOVER=$value begin_later --join="$(url 1)"
    until_true 40 is_ready 3
    mv old0 d/n0
    for i in 0 1 2; do begin "$i" --join="$(url 3)"; done
    heals 'old data is also set aside with a URL to join' new

    until_true 30 has_voters 1 4
    set_value "n0:$(field 0 cluster_id)"
    kill_nine 0
    write 1 key newest >out
    kill_nine 1
    kill_nine 2
    rm -r d/n[12]
    begin_all 0 1 2
    says 'a newer survivor holds the recovery up' 0 'the log of n3 is newer' status
    kill_nine 3
    until_true 40 is_ready 0
    is 'until it is stopped' 0 $?
fi
