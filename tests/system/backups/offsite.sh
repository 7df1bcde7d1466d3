#!/usr/bin/env bash
# The command of consens-backup.service on a small disk, and backup.md's way to an encrypted copy and back.
# needs: root
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mnpf --mount-proc --kill-child bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
config=$here/../../config
cd "$work" || exit 1
ip link set lo up
mkdir backups etc remote
mount -t tmpfs -o size=134m none backups || exit 1
trap 'umount -l "$work/backups"; finish; exit $?' EXIT
relocate() { sed "s,/etc/consens,$work/etc,g; s,/var/backups/consens,$work/backups,g; s,/usr/bin/consens,$consens,"; }
block() { { "$here/../tools/block.sh" "$config/docs/backup.md" "$1" || echo false; } | relocate; }
follow() { block "$1" | sed 's/-o consens //' | bash -e &>>node-manual.log; }
setting() { sed -n "s/^$1=//p" "$config/systemd/consens-backup.service" | relocate; }
run_unit() { bash -ac "$(setting Environment); . etc/backup.env; $(setting ExecStart)" &>out; }
count() { find "$1" -type f | wc -l; }

free_ports 1
echo "CONSENS_ENDPOINTS=$(url 0)" >etc/backup.env
start 0
until_true 30 is_ready 0
put_until 0 key confidential >out

mount -o remount,size=100m backups
run_unit
like 'on a small disk, no backup counts as served' '^74 .*"backup_age_ms":null' "$? $(body_of 0 /-/status)"
mount -o remount,size=134m backups

export RCLONE_CONFIG=$work/rclone.conf
printf '%s\n' '[offsite]' 'type = alias' "remote = $work/remote" >rclone.conf
block 'rclone rcat' >copy-backup
follow age-keygen && follow BACKUP_OPTIONS && RCLONE_CONFIG=/nonexistent run_unit
is 'the recipe copies a backup' '0 1' "$? $(count remote)"
is 'which is encrypted' backups "$(grep -rl confidential backups remote | cut -d/ -f1)"
for file in backup.pub rclone.conf; do
    mv etc/$file aside
    run_unit
    is "without $file the run fails, and nothing looks like a copy" '74 1' "$? $(find remote -name '*.age' | wc -l)"
    mv aside etc/$file
done

head -c 1000000 /dev/urandom >value
for i in {1..5}; do insist "$(url 0)/k$i" -XPUT --data-binary @value >out; done
run_unit
like "a backup that fits, but takes the node's space, fails" '^74 .*nothing was saved' "$? $(<out)"
is 'the older ones stay' 3 "$(count backups)"
"$consens" snapshot save backups --keep 7 --endpoints "$(url 0)" >out
is 'without --leave-space it is saved' 0 $?
mount -o remount,size=400m backups
run_unit
is 'and so it is on a larger disk' 0 $?

saved=$(sed -n 's/^saved //p' out)
mv "$saved" large && rm backups/*
for year in 2001 2002 2003 2004 2999; do cp large "backups/consens-${year}0101T000000Z.snapshot"; done
echo BACKUP_KEEP=2 >>etc/backup.env
leave_room_for() { mount -o "remount,size=$((129 * 1024 * 1024 + ($1 - 2) * $(stat -c %s large)))" backups; } # FILES
leave_room_for 5
run_unit
is 'short of space, only surplus backups go' '74 2003 2004 2999' "$? $(find backups -type f | cut -c 17-20 | sort | xargs)"
cp large backups/consens-20000101T000000Z.snapshot
leave_room_for 6
run_unit
is 'and the run succeeds if that is enough' 0 $?

fill() {
    rm backups/* && mount -o remount,size=400m backups
    for age in '2 days' '5 hours' '4 hours' '3 hours' '2 hours' '1 hour'; do
        cp large "backups/consens-$(date -ud "$age ago" +%Y%m%dT%H%M%SZ).snapshot"
    done
    daily=$(find backups -type f | sort | head -n 1)
}
outcome() { echo "$1 $(grep -c 'early, because space is short' out) $(ls "$daily")"; } # CODE
fill && leave_room_for 8
run_unit
is 'an hourly backup makes room' "0 1 $daily" "$(outcome $?)"
fill && leave_room_for 4
run_unit
is 'but none goes if that makes no room' "74 0 $daily" "$(outcome $?)"
fill && mount -o "remount,size=$((13 * $(stat -c %s large) / 2))" backups
"$consens" snapshot save backups --keep-days 7 --keep-hours 24 --endpoints "$(url 0)" >out
is 'and without --leave-space, as in the chart' "0 1 $daily" "$(outcome $?)"

rm backups/* && leave_room_for 4
for year in 2001 2002; do cp large "backups/consens-${year}0101T000000Z.snapshot"; done
run_unit
like 'daily backups stay, and the message names the setting' '^74 2 .*BACKUP_KEEP' "$? $(count backups) $(<out)"
echo BACKUP_KEEP=1 >>etc/backup.env
run_unit
is 'with a lower one, the run succeeds' '0 2' "$? $(count backups)"

kill_nine 0
rm -r consens-data* backups/* etc
PATH=${consens%/*}:$PATH follow 'age -d'
is 'after the loss of the machine, the newest copy comes back' 0 $?
is '... for its owner only' 600 "$(stat -c %a keys.snapshot)"
free_ports 3
for i in 0 1 2; do
    CLUSTER=$(others $i) PORT=${ports[i]} CONSENS_LOG_SEGMENT=40M "$consens" snapshot restore keys.snapshot >out && start $i
done
until_true 30 all_ready
is 'and a new cluster serves it' 'confidential 6 created' "$(get_until 1 key) $(field 1 keys) $(put_until 2 new key)"
