#!/usr/bin/env bash
# Two of three disks are lost: the nodes name the recovery, and the report of `consens recover` leads to a cluster with all writes (M7).
# needs: time; quicker: recover_while_nodes_wait.sh and `sim --restores`
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"

recover() { "$consens" recover "$1" --config c.cfg --node "n$kept" --data "${@:2}"; }
fingerprint() { (cd "$1" && stat -c '%n %s %y %z' . ./* && cksum ./*); }
value_of() { sed -nE "s/.*\"$1\":\"?([^,\"}]*).*/\\1/p"; }

for i in 0 1 2; do begin $i; done
serves "three nodes are ready"
write 0 early 1 >out
"$consens" snapshot save nightly --config c.cfg >out
for i in 1 2 3; do acknowledged=$(write 0 "late$i" "a-value-to-find-$i"); done
kept=$(find_leader)
lost=($(((kept + 1) % 3)) $(((kept + 2) % 3)))

out=$(recover file d 2>&1)
is "the directory of a running node is refused" 73 $?
like "by name" 'in use by a running node' "$out"

for i in "${lost[@]}"; do kill_nine "$i"; done # both first, or the other two would refill one
for i in "${lost[@]}"; do
    rm -r "d/n$i"
    begin "$i" --join
done
advice="too few voters.*consens bootstrap --from-node NAME.*n$kept"
says "the survivor names the command" "$kept" "$advice"
says "in its warnings, too" "$kept" "$advice" status
says "so does a learner" "${lost[0]}" "$advice"
logs "and their logs" "${lost[1]}" "$advice"
is "nobody advises --adopt" "" "$(grep -h -e --adopt node-*.log)"
for i in 0 1 2; do kill_nine $i; done

out=$("$consens" recover file --config c.cfg --node "n${lost[0]}" --data d 2>&1)
is "an empty learner has nothing to recover" 73 $?
out=$(recover "d/n$kept/superblock" d 2>&1)
is "a file in the data directory is refused" 2 $?

before=$(fingerprint "d/n$kept")
recover 'the file' d >report
is "the survivor is recovered" 0 $?
is "its directory is as it was" "$before" "$(fingerprint "d/n$kept")"
like "the report says what may be lost" "^Writes after revision $acknowledged are lost" "$(cat report)"
like "and how to choose" 'highest accepted ballot' "$(cat report)"
like "the file is a backup" "^revision: $acknowledged\$" "$("$consens" snapshot verify 'the file')"
recover - d 2>out | cmp - 'the file'
is "stdout gets the same bytes" 0 $?

cp -a d copy
echo 'a reason' >"copy/n$kept/halted"
chmod -R a-w copy
like "a halted copy that cannot be written is read" "\"revision\":$acknowledged,.*had halted: a reason" \
    "$(recover other copy --json)"
chmod -R u+w copy

# ---- damage
log=copy/n$kept/log-0000000001
offset=$(grep -abo -m 1 a-value-to-find-2 "$log" | head -n 1 | cut -d: -f1)
printf X | dd of="$log" bs=1 seek="$offset" conv=notrunc status=none
out=$(recover other copy 2>&1)
is "a damaged log is refused" 65 $?
like "and the damage is named" 'log-0000000001 is damaged at offset [0-9]+.*--partial' "$out"
like "the older file stays" "^revision: $acknowledged\$" "$("$consens" snapshot verify other)"
rm other
out=$(recover other copy --partial --json)
is "--partial ends before the damage" "$((acknowledged - 2)) true" \
    "$(value_of revision <<<"$out") $(value_of partial <<<"$out")"
rm "$log"
out=$(recover other copy 2>&1)
is "so is a log without its newest file" 65 $?

# ---- the next commands, as printed
mv d away
while read -r _ line; do eval "\"\$consens\" $line" >out; done < <(grep '^  consens ' report)
for i in 0 1 2; do begin $i; done
serves "the printed commands make a new cluster"
is "with the keys of the snapshot" 1 "$(get_until 1 early)"
is "and those of the log" a-value-to-find-3 "$(get_until 2 late3)"

# ---- as a cluster of one, which the others join (Z10)
force() { "$consens" recover --force --config c.cfg --node n1 --data "$@" 2>&1; }
out=$(force d)
is "--force refuses a running node" 73 $?
out=$(force nowhere)
is "and a missing directory" 73 $?
out=$(force d file)
is "and a file" 2 $?
acknowledged=$(write 1 last 4)
clock=$(((EPOCHSECONDS - $(date -ud 2025-01-01 +%s)) * 100000)) # the revision of this second
await_disks 1
old_id=$(field 1 cluster_id)
for i in 0 1 2; do kill_nine $i; done
rm -r d/n0 d/n2
like "and the directory of another node" 'belongs to n1, not to 127' \
    "$("$consens" recover --force --data d/n1 2>&1)"
before=$(cd d/n1 && cksum superblock log-*)
echo mine >d/n1/notes

mkdir d/n1/recovering # interrupted while the files move
mv d/n1/log-* d/n1/recovering
like "a recovery that 0.6.0 left unfinished can be saved" "^n1: revision $acknowledged, " \
    "$("$consens" recover unfinished --config c.cfg --data d --node n1 2>&1)"
like "and finished" "^n1: revision $acknowledged, .* cluster of one" "$(force d)"
mv d/n1/before-recovery-1 d/n1/recovering # interrupted before the last step
out=$(force d --json)
is "also from its last step" "$acknowledged d/n1/before-recovery-1" \
    "$(value_of revision <<<"$out") $(value_of kept <<<"$out")"
is "the old files are kept" "$before" "$(cd d/n1/before-recovery-1 && cksum superblock log-*)"
is "but not their unused space" '' "$(find d/n1/before-recovery-1 -name 'ready-*' -o -name 'prepare-*')"
is "a repeated command recovers nothing again" d/n1/before-recovery-1 "$(force d --json | value_of kept)"
is "and other files stay" mine "$(cat d/n1/notes)"

begin 1
until_true 10 is_ready 1
is "the node serves alone, although its file lists three" 4 "$(get_until 1 last)"
is "as another cluster" 1 "$([ "$(field 1 cluster_id)" != "$old_id" ] && echo 1)"
below "with revisions from the clock" "$(write 1 alone 5)" $((clock > acknowledged ? clock : acknowledged + 1))
begin 0 --join
begin 2 --join="$(url 1)"
until_true 20 has_voters 1 3
is "the others join and vote" 0 $?
acknowledged=$(write 0 grown 6)
kill_nine 1
is "they have the data, and go on without it" "a-value-to-find-3 5 6" \
    "$(get_until 2 late3) $(get_until 0 alone) $(get_until 2 grown)"
for i in 0 2; do kill_nine $i; done
kept=2
is "a node that joined is recovered, too" "$acknowledged" "$(recover file d --json | value_of revision)"
like "also one that no file lists" '^  consens snapshot restore file --node n2 --http 127' \
    "$("$consens" recover file --node n2 --http "127.0.0.1:${ports[2]}" --data d)"
