#!/usr/bin/env bash
# `consens recover --newest` names the newest survivor from reports and backups, also those of 0.6.0 (M7).
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"

save() { # DIRECTORY, node index, NAME [OPTION...]
    "$consens" recover "$3.snapshot" --config c.cfg --data "$1" --node "n$2" "${@:4}" >"$3.txt"
    "$consens" recover "$3.snapshot" --config c.cfg --data "$1" --node "n$2" "${@:4}" --json >"$3.json"
}
gives() { # WHAT, PATTERN of the exit code and the output, ARGUMENT...
    local out
    out=$("$consens" recover --newest "${@:3}" 2>&1)
    like "$1" "^$2" "$? ${out//$'\n'/ }"
}

for i in 0 1 2; do begin $i; done
serves "three nodes are ready"
write 0 early 1 >out
await_disks 0
kill_nine 0
for i in 1 2 3; do write 1 "late$i" "a-value-to-find-$i" >out; done
for i in 1 2; do kill_nine $i; done
save d 0 behind
save d 1 ahead
tar --no-same-owner -xf "$here/../released/0.6.0/reports.tar.xz" || exit 1 # of the same writes, and the directory of old-ahead
save old 1 again

for one in txt json snapshot; do
    for other in txt json snapshot; do
        gives "$one against $other" "0 newest: ahead.$one .*behind.$other " "behind.$other" "ahead.$one"
    done
done
gives "a label has the figures of the report" '0 [^?]*equally new[^?]*$' ahead.{txt,json,snapshot}
gives "reports of 0.6.0" '0 newest: old-ahead.txt node: n1 .*name no cluster' old-behind.json old-ahead.txt
gives "its backups do not decide" '3 .*only the reports' old-{behind,ahead}.snapshot
gives "unless they are equal" '0 .*equally new' old-ahead.snapshot again.snapshot
gives "JSON" '0 \{"newest":"ahead.txt","node":"n1","reason":"behind' --json {behind,ahead}.txt
gives "a report from a terminal, in a pipe" '0 newest: - node: n1 ' behind.txt - < <(sed 's/$/  \r/' ahead.txt)

cmp -n 4096 old-ahead.snapshot again.snapshot
is "the header, which names the restored cluster, is that of 0.6.0" 0 $?
damage_label() { # FROM TO
    cp "$1" "$2" && printf X | dd of="$2" bs=1 seek=$(($(stat -c %s "$2") - 4096 - 32)) conv=notrunc status=none
}
gives "a label decides against a backup without one" '0 newest: again' again.snapshot old-behind.snapshot
damage_label again.snapshot rotten
gives "a damaged label is not believed" '3 .*only the reports' rotten old-behind.snapshot
damage_label behind.snapshot rotten
gives "nor does it win" '0 newest: ahead' rotten ahead.snapshot

gives "another cluster" '3 .*different clusters' behind.snapshot <(sed 's/^cluster_id: ./cluster_id: x/' ahead.txt)
gives "a truncated report" '2 .*one whole report' <(head -n 4 ahead.txt)
gives "two reports in one file" '2 .*one whole report' <(cat {behind,ahead}.txt)
gives "likewise as JSON" '2 .*one whole report' <(cat {behind,ahead}.json)
head -c 8192 ahead.snapshot >short
gives "a truncated backup" '65 .*short is not an intact' behind.txt short
gives "a missing file" '2 .*missing cannot be read' ahead.txt missing
gives "no file" '2 .*needs the report'
gives "--force" '2 .*only compares' --force ahead.txt

log=d/n1/log-0000000001
offset=$(grep -abo a-value-to-find-2 "$log" | head -n 1 | cut -d: -f1)
printf X | dd of="$log" bs=1 seek="$offset" conv=notrunc status=none
save d 1 partial --partial
for form in txt json snapshot; do
    gives "a partial recovery is noted in its $form" '0 .*ends at damage' "partial.$form"
done
