#!/usr/bin/env bash
# Backup runs on a volume that is short of space, over both kinds of endpoint.
# needs: root
# FILE_SYSTEM (tmpfs) may be ext4, xfs or btrfs, which free space later.
# long backups-ext4: FILE_SYSTEM=ext4
# long backups-xfs: FILE_SYSTEM=xfs
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
ip link set lo up
mkdir b
if [ "${FILE_SYSTEM:-tmpfs}" = tmpfs ]; then
    mount -t tmpfs -o size=500m none b
else
    truncate -s 800M image && "mkfs.$FILE_SYSTEM" -q image >out && mount -o loop image b
fi || exit 1
trap 'umount -l "$work/b"; finish; exit $?' EXIT

save() { "$consens" snapshot save b --keep "${keep:-7}" --keep-days "${keep:-7}" --keep-hours 24 --keep-nonempty --endpoints "$@"; }
count() { find b -name 'consens-*' | wc -l; }
# run ENDPOINT OPTION...: prints the exit code, the number of backups, and the messages.
run() {
    save "$@" &>out
    echo "$? $(count) $(xargs -0 <out)"
}
name_of() { date -ud "$1 hours ago" +b/consens-%Y%m%dT%H%M%SZ.snapshot; }
fill() { # FILE: 30 backups, all within the retention
    rm -f b/consens-* b/link* b/other
    for hours in {1..24} 48 72 96 120 144 168; do cp "$1" "$(name_of "$hours")"; done
}
# lack FILES [MIB COPIES]: another program takes so much that --leave-space lacks the space of almost so many backups.
# MIB and COPIES of a backup are the aim; by default the least that it accepts.
lack() {
    local bytes free
    : >b/other && sync -f b
    bytes=$(stat -c %s old) free=$(df -B1 --output=avail b | tail -n 1)
    fallocate -l $((free - ${2:-128} * 1024 * 1024 - ${3:-1} * bytes + $1 * bytes - bytes / 2)) b/other && sync -f b
}

is_far_from_midnight() { ((($(date +%s) + 60) % 86400 > 60)); } # when a daily backup ages out
until_true 70 is_far_from_midnight
etcd_cluster 1
head -c 1000000 /dev/urandom >value
insist "$(url 0)/key" -XPUT --data-binary @value >out
"$consens" snapshot save old --endpoints "$(url 0)" >out
kill_nine 0
endpoints=("$(url 0)" "http://$(etcd_address 0)")
fill old && lack 5
for endpoint in "${endpoints[@]}"; do
    like 'nothing is deleted while the cluster is down' '^4 30 ' "$(run "$endpoint" --leave-space --timeout 100ms)"
done

rm -r consens-data*
PORT=${ports[0]} CONSENS_LOG_SEGMENT=40M "$consens" snapshot restore old >out && start 0
until_true 30 is_ready 0
"$consens" snapshot save new --endpoints "$(url 0)" >out
for endpoint in "${endpoints[@]}"; do
    fill old && lack 5
    like "a restored cluster deletes none of its predecessor's backups" '^74 30 .*nothing was saved.*Enlarge the disk' \
        "$(run "$endpoint" --leave-space)"
    fill new && lack 5
    like 'but as many of its own as make room' '^0 26 ' "$(run "$endpoint" --leave-space)"
    fill new && lack 5 350 3
    like "also for a node's full room" '^0 26 ' "$(run "$endpoint" --leave-space)"
    fill new && lack 24 350 3
    like 'without which it saves all the same, as a node owns its space' '^0 3[01] ' "$(run "$endpoint" --leave-space)"
    fill new && lack 24
    like 'and none if that would leave fewer than seven' '^74 30 .*Enlarge the disk' "$(run "$endpoint" --leave-space)"
done

fill new
for file in b/consens-*; do ln "$file" "b/link-${file#b/}"; done
lack 1
like 'backups with a second link make no room' '^74 30 ' "$(run "$(url 0)" --leave-space)"

fill_days() { # eight daily backups, and the newest
    local day
    rm -f b/consens-* b/link* b/other
    for day in {0..7}; do cp new "$(date -ud "$day days ago" +b/consens-%Y%m%dT000000Z.snapshot)"; done
    save "$(url 0)" >out
}
advice='Enlarge the disk.* --keep-days.* lower it and --keep .BACKUP_KEEP'
fill_days && lack 1
like 'with room for nine, a run deletes no daily backup' "^74 9 .*$advice" "$(run "$(url 0)" --leave-space)"
like 'and succeeds with a lower count' '^0 9 ' "$(keep=6 run "$(url 0)" --leave-space)"
fill_days
cat /dev/zero >b/other 2>out
like 'likewise without --leave-space' "^74 9 .*$advice" "$(run "$(url 0)")"
like 'where a lower count helps too' '^0 [89] ' "$(keep=5 run "$(url 0)")"

fill_days && save "$(url 0)" >out
echo text >"$(name_of 500)"
head -c 100000 new >"$(name_of 600)"
lack 1
like 'with room for ten, a run succeeds, and spares unknown files' '^0 12 ' "$(run "$(url 0)" --leave-space)"
lack 1
save "$(url 0)" --leave-space &>first &
save "${endpoints[1]}" --leave-space &>second
code=$?
wait $!
like 'and so do two more at once' '^0 0 1[23]$' "$? $code $(count)" # btrfs only estimates its free space

mkfifo gate
save "$(url 0)" --leave-space --then 'touch began; cat gate' &>first &
until_true 30 test -e began
before=$(count)
save "$(url 0)" --leave-space &>second &
until_true 30 grep -qE -- "-> FLOCK .*:$(stat -c %i b) " /proc/locks
is 'a run waits for another before it deletes' "0 $before" "$? $(count)"
: >gate
wait $!
is 'and then goes on' 0 $?

if [ "${FILE_SYSTEM:-}" = ext4 ]; then
    fill new && cat /dev/zero >b/other 2>out
    like "nothing is deleted that would only refill root's reserve" '^74 30 ' "$(run "$(url 0)" --leave-space)"
fi

fill old
cat /dev/zero >b/other 2>out
like 'a full volume gets advice without --leave-space too' '^74 30 .*Enlarge the disk' "$(run "$(url 0)")"
