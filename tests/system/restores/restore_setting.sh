#!/usr/bin/env bash
# server/restore acts only when all founders are empty, and never lets an empty cluster form (C11).
# FAULTS=all adds a later member, and crashes.
# needs: more time; quicker: restore.sh and `sim --starts`
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"

cp c.cfg plain.cfg
begin_with() { # FILE, node index...
    local i
    for i in "${@:2}"; do
        { cat plain.cfg && echo "    restore = \"$1\""; } >"n$i.cfg"
        spawn_node "$i" "$consens" server --config "n$i.cfg" --data d --node "n$i" --join
    done
}
kill_all() { for i in "${!pids[@]}"; do [ -z "${pids[$i]}" ] || kill_nine "$i"; done; }
count_restores() { cat node-*.log | grep -c 'event=restored '; }

for i in 0 1 2; do begin "$i"; done
serves 'a cluster runs'
write 0 key wrong >out
"$consens" snapshot save wrong --config c.cfg >out
revision=$(write 0 key saved)
"$consens" snapshot save good --config c.cfg >out
kill_all

# Each mistake is corrected while the other nodes keep running.
rm -r d
begin 0 --join
begin_with file1 1
begin_with file2 2
says 'a founder without the setting waits' 0 'n1, n2: empty directory that waits for data'
says 'the others name it' 1 'This node waits for n0' status
kill_nine 0
cp wrong file0
head -c 5000 good >file1
begin_with file0 0
says 'a damaged file is reported' 1 'server/restore cannot be used' status
says 'so is a missing one' 2 'file2 cannot be read: No such file' status
cp good file1
cp good file2
says 'so are different files' 1 'n0: different backup'
cp good file0
serves 'the cluster forms once the files are right'
is 'it has the data' 'saved saved' "$(get_until 0 key) $(get_until 2 key)"
logs 'the log has revision and file time' 0 "warn n0 event=restored .*revision=$revision .*file_modified=[0-9-]+T"
says 'the status asks to remove the setting' 1 \
    "restored this cluster at 20.*file1 \\(revision $revision, .*Remove the setting" status
says 'alerts see that' 1 '^consens_warnings [1-9]' metrics

write 0 key newer >out
restores=$(count_restores)
kill_all
rm -r d/n0 file1
begin_with file0 0
says 'a node without data waits for the silent founders' 0 'waits for n1 and n2' status
begin_with file1 1
begin_with file2 2
serves 'it joins them, and data needs no file'
is 'no backup came back' "newer $restores" "$(get_until 0 key) $(count_restores)"

if [ "${FAULTS:-}" = all ]; then
    mapfile -t later < <(/usr/bin/python3 -S "$here/ports.py" $$ 1)
    spawn_node 3 "$consens" server --data d --node n3 --http "127.0.0.1:${later[0]}" --join="$(url 1)"
    until_true 30 has_voters 1 4
    for i in 0 1 2; do kill_nine "$i"; done
    rm -r d/n[012]
    begin_with good 0 1 2
    says 'a later member with data prevents the restore' 0 'the later members n3' status
    kill_nine 3
    sleep 10
    is 'also once it is silent' "$restores" "$(count_restores)"

    for ((try = 0; try < 12; try++)); do
        kill_all
        rm -r d node-*.log
        begin_with good 0 1 2
        until_true 30 grep -qs 'event=restoring' "node-$((try % 3)).log"
        sleep "0.$(printf %03d $((try * try * 2)))"
        if ((try % 2 == 0)); then victims=(0 1 2); else victims=($((try % 3))); fi
        for i in "${victims[@]}"; do kill_nine "$i"; done
        begin_with good "${victims[@]}"
        serves "a restore goes on after crash $try"
        is 'with the data' saved "$(get_until 0 key)"
    done
fi
