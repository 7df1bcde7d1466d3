#!/usr/bin/env bash
# A restored directory never votes in a cluster that exists, and a node that waits says for what (C9, C10).
# needs: time; quicker: 75_backup.sh and `sim --starts`
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"

for i in 0 1 2; do begin $i; done
serves "three nodes are ready"
write 0 key older >out
"$consens" snapshot save older --config c.cfg >out
saved=$(write 0 key saved)
"$consens" snapshot save file --config c.cfg >out

# ---- host by host, with --join left in the unit
kill_nine 0
restore 0 file
begin 0 --join
says "a restored node waits beside the old cluster" 0 'n1, n2: data of another cluster.*stop n1, n2'
says "the old cluster warns of it" 1 'n0: restored from a backup.*restore the other nodes' status
logs "the restored node logs it" 0 'n1, n2: data of another cluster'
logs "so does the old one" 1 'n0: restored from a backup'
is "the old cluster serves" updated "$(put_until 1 key later)"
like "a local backup passes it over" "local state of tcp://127.0.0.1:($((ports[1] + 20000))|$((ports[2] + 20000)))" \
    "$("$consens" snapshot save local --local --config c.cfg 2>&1)"
like "a request is told why" 'same backup.*Nothing was applied' "$(get 0 key '?timeout=100ms')"

kill_nine 1
kill_nine 2
restore 1 older
restore 2 file --word other
begin 1 --join
begin 2 --join
says "another file and another word are named" 0 'n1: different backup; n2: different --word'
kill_nine 1
kill_nine 2
rm -r d/n1
restore 2 file
begin 1 --join
begin 2 --adopt
says "an empty directory is named" 0 '\(n1: empty directory that waits for data\)\. To give up .*, stop n1,'
says "and knows it" 1 'n0, n2: restored from a backup.*stop n1'

kill_nine 1
restore 1 file
begin 1 --join
serves "the cluster forms once all have the same file"
is "with the keys of the file" saved "$(get_until 1 key)"
first=$(write 0 key first)
first_id=$(field 0 cluster_id)
below "revisions begin 10^12 higher" "$first" $((saved + 1000000000000))

# ---- the same file once more, as copies of one restored directory
"$consens" snapshot restore file --config c.cfg --node n0 --data template >out
for i in 2 1 0; do
    kill_nine $i
    rm -r d/n$i
    cp -a template/n0 d/n$i
    begin $i
    [ $i != 2 ] || says "a node waits beside the first attempt" 2 'n0, n1: data of another cluster'
done
serves "the second attempt forms"
is "with the keys of the file" saved "$(get_until 2 key)"
is "and another id" yes "$([ "$(field 2 cluster_id)" != "$first_id" ] && echo yes)"
second=$(write 0 key second)
below "its revisions are above those of the first" "$second" $((first + 1000))
below "and exact in JSON" $((1 << 53)) "$second"

# ---- a lost disk in a restored cluster
kill_nine 2
rm -r d/n2
cp -a template/n0 d/n2
begin 2
says "the same copy is no member again" 2 'n0, n1: data of another cluster.*--join on an empty directory'
kill_nine 2
rm -r d/n2
begin 2 --join
serves "that advice brings the node back"
is "with the last write" second "$(get 2 key '?consistency=local')"
for i in 0 1 2; do kill_nine $i; done

# ---- one node alone, and a restore that does not finish
alone() { PORT=${ports[0]} "$consens" "$@" --data alone 2>&1; }
out=$(trap '' XFSZ && ulimit -f 16 && alone snapshot restore file)
is "a restore without room fails" 74 $?
like "and says what to do" 'run this command again' "$out"
out=$(PORT=${ports[0]} timeout 20 "$consens" server --data alone 2>&1)
is "its directory does not start as an empty one" 65 $?
like "and says why" 'restore .* did not finish' "$out"
alone snapshot restore file >out
is "the restore can be repeated" 0 $?
PORT=${ports[0]} spawn_node 0 "$consens" server --data alone
until_true 30 is_ready 0
is "one node alone has the keys" saved "$(get_until 0 key)"

mkfifo pipe
like "a pipe is refused at once" 'save the stream to a file' "$(timeout 20 "$consens" snapshot restore pipe 2>&1)"
