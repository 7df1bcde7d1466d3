#!/usr/bin/env bash
# A copied member tells systemd READY once it votes and serves, or after 30 s. LIMIT=1 also waits for that.
# needs: time; quicker: hosting/notify.sh
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/../restores/lib.sh"
python3 -uSc '
import socket
notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notices.bind("notify")
while True:
    print(notices.recv(4096).decode())' >>told &
helpers+=($!)
until_true 20 test -S notify
move() { # node: restarts it on a copy of its directory
    kill "${pids[$1]}" && wait "${pids[$1]}"
    mv "d/n$1" old && cp -a old "d/n$1" && rm -r old && : >told
    NOTIFY_SOCKET=$work/notify begin "$1"
}

for i in 0 1 2; do begin $i; done
until_true 30 all_ready
write 0 key value >out
kill -STOP "${pids[1]}" "${pids[2]}"
move 0
until_true 30 grep -qE 'READY|vote' told
says 'a copy runs while the others are silent' 0 '"health": ?"down"' status
is '... and is not ready' 'STATUS=Waiting for its vote' "$(grep -E 'READY|vote' told)"
if [ -n "${LIMIT:-}" ]; then
    until_true 55 grep -q READY=1 told
    like '... until the time limit' 'READY=1 STATUS=Started without its vote' "$(xargs <told)"
    exit
fi
kill -CONT "${pids[1]}" "${pids[2]}"
for i in 0 1 2; do
    [ $i = 0 ] || move $i
    until_true 40 grep -q READY=1 told
    like "n$i gets its vote, and the next may stop at once" 'READY=1 STATUS=Running' "$(xargs <told)"
done
is 'the cluster serves on three copies' value "$(get_until 2 key)"

kill_nine 2
rm -r d/n2 && : >told
until_true 30 is_ready 0
NOTIFY_SOCKET=$work/notify begin 2 --join="$(url 0)"
until_true 40 grep -q READY=1 told
kill_nine 1
like 'an empty member waits too' 'Waiting for its vote .*READY=1 STATUS=Running' "$(xargs <told)"
is '... so the next may stop at once' value "$(get_until 2 key)"
