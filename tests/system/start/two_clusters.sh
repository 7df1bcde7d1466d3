#!/usr/bin/env bash
# A member stops when it meets the successor of its cluster, also if that has been serving, or was restored (Z16).
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/../restores/lib.sh"
alone() { "$consens" "$@" --data d --node n0 --http "127.0.0.1:${ports[0]}"; }
have_refused() { for i; do grep -q 'event=stopped exit=65' "node-$i.log" || return; done; }
end() { for i in "$@"; do kill_nine "$i"; done; } 2>/dev/null

for i in 0 1 2; do begin $i; done
serves 'a cluster runs'
write 0 key old >out
insist "$(url 0)/-/snapshot" -o backup >out
end 0
like 'a node that cannot ask the others is not recovered beside them' 'another member runs' "$(alone recover --force 2>&1)"
rm -r d/n0
alone snapshot restore backup >out
spawn_node 0 "$consens" server --data d --node n0 --http "127.0.0.1:${ports[0]}"
says 'a member that is restored beside its serving cluster waits' 0 'A restore would stop that cluster' status
is '... and that cluster serves on' created "$(put_until 1 later 1)"
kill -STOP "${pids[1]}" "${pids[2]}"
until_true 30 is_ready 0
is 'once the old majority is silent, the restored cluster serves' old "$(get_until 0 key)"
kill -CONT "${pids[1]}" "${pids[2]}"
until_true 30 have_refused 1 2
is '... and that majority stops when it meets it, although it has been serving' 0 $?

end 0 1 2
rm -r d node-?.log
for i in 0 1 2; do begin $i; done
serves 'another cluster runs'
write 0 key old >out
await_disks 0 1 2
end 0 1 2
like 'n0 is recovered' 'now a new cluster' "$("$consens" recover --force --config c.cfg --data d --node n0 2>&1)"
begin 0
until_true 30 is_ready 0
write 0 key new >out
for i in 1 2; do
    begin $i
    until_true 30 have_refused $i
    is "the lost node n$i returns alone, and exits" 0 $?
done
is 'the successor serves' new "$(get_until 0 key)"
end 0 1 2
timeout 20 "$consens" server --config c.cfg --data d --node n1 >out 2>&1
is 'such a node also exits while the successor is away' 65 $?
like '... and names its note' "new cluster [0-9a-f]{32} .* delete d/n1/replaced" "$(cat out)"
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
