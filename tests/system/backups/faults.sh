#!/usr/bin/env bash
# A backup has every acknowledged write, or fails and leaves the older file: with nodes that are cut off, hang or are
# empty. Pipes and links are written through.
# needs: time
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

free_ports 6
apart=("${ports[@]:3}")
ports=("${ports[@]:0:3}")
write_config() { # peer ports, less 10000
    local i peers=("$@")
    printf 'cluster\n    node\n'
    for i in 0 1 2; do
        node_entry "n$i" "${ports[$i]}" peer "tcp://127.0.0.1:$((peers[i] + 10000))"
    done
    printf 'server\n    http\n        threads = 8\n    log\n        segment = 40M\n'
}
write_config "${ports[@]}" >c.cfg
write_config "${apart[@]}" >apart.cfg # as behind a firewall: nobody listens at the other peer ports

begin() { # node index, FILE [OPTION...]
    spawn_node "$1" "$consens" server --node "n$1" --data d --config "${@:2}"
}
endpoint() { echo "tcp://127.0.0.1:$((ports[$1] + 20000))"; }
answers() { [ "$(field "$1" role)" != "?" ]; }
revision_in() { "$consens" snapshot verify "$1" | sed -n 's/^revision: //p'; }
save() { "$consens" snapshot save "$@" 2>>said; }

for i in 0 1 2; do begin $i c.cfg; done
until_true 30 all_ready
is "three nodes are ready" 0 $?
head -c 700000 /dev/urandom | base64 -w0 >large
for i in 1 2 3; do insist "$(url 0)/large$i" -XPUT --data-binary @large >out; done

# ---- pipes and links
mkfifo pipe
timeout 60 cat pipe >piped &
reader=$!
is "a pipe gets the backup, and stdout nothing" "" "$(save pipe --config c.cfg)"
wait $reader
is "the pipe stays, and its reader has it all" "fifo 3" "$(stat -c %F pipe) $(revision_in piped)"
save - --config c.cfg | cat >dash
save /dev/stdout --config c.cfg >device
is "- and /dev/stdout get nothing but the backup" "3 3" "$(revision_in dash) $(revision_in device)"
save - --config c.cfg | true
is "a closed pipe is an error" 74 "${PIPESTATUS[0]}"
mkdir disk
ln -s disk/backup link
save link --config c.cfg >out
is "a link stays, and its target is made" "symbolic link 3" "$(stat -c %F link) $(revision_in disk/backup)"
put_until 0 small 1 >out
(ulimit -f 1000 && save link --config c.cfg)
is "a file that cannot grow leaves the older one, and no other" "74 3 backup" "$? $(revision_in link) $(ls -A disk)"

# ---- a node hangs in the middle of the transfer: a proxy passes on only its first 1.5 MB
python3 "$here/backups/stalling.py" $((apart[0] + 20000)) $((ports[0] + 20000)) 1500000 >proxy &
helpers+=($!)
until_true 20 grep -q listening proxy
save stalled --timeout 2s --endpoints "tcp://127.0.0.1:$((apart[0] + 20000)),$(endpoint 1)" >out
is "a node that hangs in the transfer is passed over" "0 4 stalled" "$? $(revision_in stalled) $(tail -n 1 proxy)"
kill -STOP "${pids[0]}"
save stopped --config c.cfg >out
is "and so is a stopped process" "0 4" "$? $(revision_in stopped)"

"$consens" snapshot save quiet --local --endpoints "$(endpoint 1)" 2>&- >out
is "with stderr closed no message ends up in the file" "0 4" "$? $(revision_in quiet)"
"$consens" snapshot save - --endpoints "$(endpoint 1)" 2>&- >quiet
is "nor on stdout" "0 4" "$? $(revision_in quiet)"
"$consens" snapshot save - --endpoints "$(endpoint 1)" >&- 2>>said
is "a closed stdout is an error" 74 $?

# ---- the first node is cut off, and the others go on
kill_nine 0
put_until 1 later 1 >out
begin 0 apart.cfg
until_true 20 answers 0
save newest --config c.cfg >out
is "a node that is cut off is passed over" "0 5" "$? $(revision_in newest)"
save newest --timeout 1s --endpoints "$(endpoint 0)"
is "alone it gives no backup, and the older file stays" "4 5" "$? $(revision_in newest)"
like "its state is given on request, and named" "^revision [34], [0-9]+ bytes, local state of $(endpoint 0)" \
    "$(save local --local --endpoints "$(endpoint 0)")"
is "HTTP refuses, too" 503 "$(code "$(url 0)/-/snapshot")"
curl -sS -m 20 -D headers -o local "$(url 0)/-/snapshot?consistency=local"
like "and labels the local state" '^Consens-Consistency: local' "$(cat headers)"
like "also in its name" 'filename="consens-[34]-local.snapshot"' "$(cat headers)"
like "--local takes the highest revision" '^revision 5,' "$(save local --local --config c.cfg)"
kill_nine 0

# ---- the first node is empty
rm -r d/n0
begin 0 apart.cfg --join
until_true 20 answers 0
save beside-empty --config c.cfg >out
is "an empty node is passed over" "0 5" "$? $(revision_in beside-empty)"
save newest --local --endpoints "$(endpoint 0)"
is "and gives no local state" "4 5" "$? $(revision_in newest)"
