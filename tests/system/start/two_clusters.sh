#!/usr/bin/env bash
# A cluster that returns stops at its successor; one that has been serving stays, and both sides warn (Z16).
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/../restores/lib.sh"
force() { like 'n0 is recovered' 'now a new cluster' "$("$consens" recover --force --config c.cfg --data d --node n0 2>&1)"; }
has_refused() { grep -q 'event=stopped exit=65' node-[12].log; }
end() { for i in "$@"; do kill_nine "$i"; done; } 2>/dev/null

for i in 0 1 2; do begin $i; done
serves 'a cluster runs'
write 0 key old >out
await_disks 0 1 2
sleep 2 # each member greets the others once a second
end 0
force
begin 0
until_true 30 is_ready 0
write 0 key new >out
says 'after a mistaken recovery the old side warns' 1 'two clusters serve: this one, and its recovery' status
says '... and so does the new one' 0 'two clusters serve: .* recovered from' status
until_true 20 test -e d/n2/served-beside
end 2
rm d/n2/served-beside # as if it had been down since before the recovery
begin 2
says 'a restart does not stop a node of the old side' 2 'two clusters serve' status
is '... which serves on' old "$(get_until 2 key)"

end 0 1 2
rm -r d node-?.log
for i in 0 1 2; do begin $i; done
serves 'another cluster runs'
write 0 key old >out
await_disks 0 1 2
end 0 1 2
force
begin 0
until_true 30 is_ready 0
write 0 key new >out
begin 1
says 'one lost node returns, and names the successor' 1 'cluster was recovered' status
is '... and advises no second recovery' '' "$(field 1 warnings | grep -o CONSENS_RECOVER)"
begin 2
until_true 30 has_refused
is 'with a second one, a node exits' 0 $?
like '... and no write succeeds there' '^(000|50.) (000|50.)$' \
    "$(code -XPUT "$(url 1)/key?timeout=1s" -d lost) $(code -XPUT "$(url 2)/key?timeout=1s" -d lost)"
is 'the successor serves' new "$(get_until 0 key)"
end 0 1 2
noted=$(dirname d/n?/replaced | head -n 1)
timeout 20 "$consens" server --config c.cfg --data d --node "${noted#d/}" >out 2>&1
is 'that node also exits while the successor is away' 65 $?
like '... and names its note' "new cluster [0-9a-f]{32} .* delete $noted/replaced" "$(cat out)"
mv d/n0 given-up
rm d/n?/replaced
begin 1
begin 2
until_true 30 is_ready 1
is 'without the notes, the old cluster resumes' old "$(get_until 1 key)"
write 1 key later >out
end 1 2
begin 0 --join
begin 1
begin 2
serves '... also after a restart of all nodes'
is '... and the emptied one joins it' later "$(get_until 0 key)"
