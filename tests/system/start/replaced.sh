#!/usr/bin/env bash
# A replaced member never votes in its old cluster again, but settings and commands still lead it on (Z16).
# needs: time (start/two_clusters.sh has the plain case)
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/../restores/lib.sh"
recover() { "$consens" recover --config c.cfg --data d --node "n$1" "${@:2}" >>restores.log 2>&1; }
end() { for i in "$@"; do kill_nine "$i"; done; } 2>/dev/null
keys_of() { "$consens" export --from "$1" 2>/dev/null | grep -oE '"(old|new)"' | sort | xargs; }

noted=1
replace() { # n0 is recovered, and $noted has returned and stopped at it. None runs afterwards
    rm -rf d
    for i in 0 1 2; do begin $i; done
    until_true 30 all_ready
    lost=$(field 0 cluster_id)
    await_disks 0
    end 0
    write 1 old 1 >out
    end 1 2
    recover 0 --force
    is 'the survivor is recovered' 0 $?
    begin 0
    until_true 30 is_ready 0
    write 0 new 2 >out
    begin $noted
    until_true 30 test -e d/n$noted/replaced
    is 'a single returning node notes its successor' 0 $?
    end 0 $noted
}

replace
recover 0 new.snapshot && recover $noted old.snapshot
is 'consens recover FILE saves the writes of each side' 'new old' "$(keys_of new.snapshot) $(keys_of old.snapshot)"
for i in 1 2; do CONSENS_REJOIN=1 begin $i; done
says 'with server/rejoin the replaced member runs' $noted 'cluster was recovered' status
until_true 30 has_said $((3 - noted)) status cluster_id
put_until $((3 - noted)) split 1 >out
like '... but gives the other one no quorum' '^50.$' "$(code -XPUT "$(url $((3 - noted)))/split?timeout=1s" -d 1)"
says '... and says why it has none itself' $noted 'no longer votes' status
is '... without advice to start nodes, or to recover again' '' "$(field $noted warnings | grep -E 'Start or reconnect|--from-node')"
end 1 2
cp d/n1/replaced d/n2 # or it would exit before the order reaches it
begin 0
for i in 1 2; do CONSENS_REJOIN=1 begin $i; done
bootstrap_cluster --config c.cfg --from-node n0
until_true 30 has_voters 0 3
is 'with an order it joins the successor' 2 "$(get_until $noted new)"
is '... and the note stays with the old files' "d/n$noted/before-recovery-1/replaced" "$(find d/n$noted -name replaced)"
end $noted
cp d/n$noted/before-recovery-1/replaced d/n$noted
begin $noted
serves 'a note that release 0.7.0 has left behind stops no other cluster'
end 0 1 2

replace
mv d/n$noted aside
begin 0
begin $noted --join
until_true 30 is_ready $noted
is 'without its directory it joins the successor' 2 "$(get_until $noted new)"
rm -f d/n$((3 - noted))/replaced
timeout 20 "$consens" server --config c.cfg --data d --node n$((3 - noted)) --join="$(url 0)" >out 2>&1
is 'a node exits if the URL of --join leads to the successor' 65 $?
is '... and notes that too' "$lost $(field 0 cluster_id)" "$(tr -d '\0' <d/n$((3 - noted))/replaced)"
end 0 $noted
rm -r d/n$noted && mv aside d/n$noted
recover $noted --force
begin $noted
until_true 30 is_ready $noted
is 'its old directory can still be recovered' 1 "$(get_until $noted old)"
