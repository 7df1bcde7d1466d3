#!/usr/bin/env bash
# The history survives backups and a crash of all nodes (V4), and a node that has lost it says so.
# shellcheck source=tests/system/times/lib.sh
. "$(dirname "$0")/lib.sh"
has_revision() { [ "$(field "$1" revision)" -ge "$2" ]; }
back_up_all() {
    local i revision
    revision=$(field 0 revision)
    for i in 0 1 2; do until_true 10 has_revision "$i" "$revision" && back_up "$i"; done
}
files() { find . -path "*-${ports[$1]}/history-*" | sort; }

start_cluster 3
head -c 100000 /dev/zero | tr '\0' x >large
put_until 0 app/color blue >out
on 0 put app/large - --quiet <large
deletion=$(on 0 clear app/ --json 2>err | jq .revision)
back_up_all
on 0 put other 1 --quiet
back_up_all
is 'each snapshot is followed by a file' 2 "$(files 0 | wc -l)"
is '... that only the owner can read' 600 "$(stat -c %a "$(files 0 | head -n 1)")"

for i in 0 1 2; do kill_nine $i; done
rm "$(files 1 | head -n 1)"
printf damage | dd of="$(files 2 | head -n 1)" bs=1 seek=5000 conv=notrunc status=none
for i in 0 1 2; do start $i; done
until_true 30 all_ready
is 'after a crash of all nodes, the history is whole' '0 null' "$(status 0 '"\(.history.oldest_revision) \(.history_lost)"')"
like 'a node without a file says so' "without the history up to revision $deletion: a file is missing" "$(status 1 .history_lost)"
like '... also in its log' 'warn.*event=history_lost.*a file is missing' "$(cat node-1.log)"
like 'a node with a damaged file says so' 'history_lost: .*a file is damaged' "$(outcome on 2 status)"
on 0 undo "$deletion" --yes &>out
is 'a deletion from before the backups is undone' "blue $(cksum <large)" "$(get 0 app/color) $(get 0 app/large | cksum)"
