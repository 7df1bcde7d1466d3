#!/usr/bin/env bash
# A node that owns no space for its next snapshot refuses new values on a full disk, until there is as much as it says.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --mount env is_inside=1 bash "$0"
. "$(dirname "$0")/../lib.sh"

free_ports 1
mkdir "$work/small"
mount -t tmpfs -o size=250M tmpfs "$work/small"
printf 'server\n    log\n        segment = 40M\n' >"$work/small.cfg"
start 0 CONSENS_CONFIG="$work/small.cfg" CONSENS_DATA="$work/small/data"
until_true 20 is_ready 0
# write_on COUNT: overwrites a key of 1 MB so often, until that is refused; prints the last answer.
write_on() {
    python3 - "${ports[0]}" "$1" <<'PY'
import http.client, sys
connection = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=10)
for i in range(int(sys.argv[2])):
    connection.request("PUT", "/key", body=bytes(1000000))
    answer = connection.getresponse()
    text = answer.read().decode().strip()
    if answer.status not in (200, 201):
        break
print(answer.status, text)
PY
}
like "a disk of 250 MB takes 400 MB of overwrites" '^20' "$(write_on 400)"
# The directory has no reserve for snapshots and no history, like one of release 0.9.0, when somebody else fills the disk.
kill_nine 0
rm -f "$work/small/data"/{prepare-snapshot,history}-*
head -c 250M /dev/zero >"$work/small/other" 2>"$work/head.log"
start 0 CONSENS_CONFIG="$work/small.cfg" CONSENS_DATA="$work/small/data"
until_true 20 is_ready 0
like "on a full disk it takes no more in the end" '^507 .* needs 40 MiB of free disk space' "$(write_on 130)"
is "deletes go on" deleted "$(curl -sS -XDELETE "$(url 0)/key")"
rm "$work/small/other"
goes_on() { write_on 1 | grep -q ^20; }
until_true 20 goes_on
is "once there is room, writes go on by themselves" 0 $?
as_before() { write_on 200 | grep -q ^20; }
until_true 20 as_before
is "as many as before" 0 $?
kill_nine 0
umount "$work/small"
