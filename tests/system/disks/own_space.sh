#!/usr/bin/env bash
# needs: root
# Another program fills the volumes of all nodes, and takes whatever becomes free. Clients notice nothing (W9).
# FILE_SYSTEMS names those of the three nodes, and PAUSE the seconds between that program's attempts.
# long own-space-ext4: FILE_SYSTEMS='ext4 ext4 ext4'
# long own-space-xfs: FILE_SYSTEMS='xfs xfs xfs'
# long own-space-btrfs: FILE_SYSTEMS='btrfs btrfs btrfs'
[ -n "${is_inside:-}" ] || exec unshare --mount env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
trap 'umount -l "$work"/volume-* 2>/dev/null; finish; exit $?' EXIT
read -ra systems <<<"${FILE_SYSTEMS:-tmpfs ext4 tmpfs}"

data() { echo "$work/volume-$1/data"; }
start_on() { start "$1" CONSENS_DATA="$(data "$1")"; }
start_three() { start_on 0 && start_on 1 && start_on 2 && until_true 30 all_ready; }
stop() { kill "${pids[$1]}" && wait "${pids[$1]}"; }
work() { python3 "$here/disks/own_space.py" work "$@" 2>&1; }
has_logged() { grep -q "$2" "$work/node-$1.log"; }
owned_mib() { du -sm "$(data "$1")" | cut -f1; }
owns_reserve() { (($(owned_mib "$1") >= 3 * 40 + 2 * 60)); }
warns_of_full_disk() { get "$1" -/status | grep -q 'the disk is full. This node goes on .* stays under [23][0-9] MiB'; }
has_no_secret() { ! grep -rqaF s3cr3t-value "$work"/volume-*/data; }
has_tail() { (($(stat -c %s "$(data "$1")"/snapshot-* 2>/dev/null | head -1) > $(snapshot_bytes "$1"))); } 2>/dev/null
snapshot_bytes() { get "$1" -/metrics | awk '$1 == "consens_snapshot_bytes" { print $2 }'; }
takes_values() { [[ $(code -XPUT "$(url "$1")/new" -T "$work/value") == 20? ]]; }
grow() { curl -sS -m 60 -T "$work/value" -o /dev/null -w '%{http_code}\n' "$(url "$1")/more/[1-$2]" | uniq | xargs; }

make_volume() {
    mkdir "$work/volume-$1"
    if [ "${systems[$1]}" = tmpfs ]; then
        mount -t tmpfs -o size=500M tmpfs "$work/volume-$1"
    else
        truncate -s 700M "$work/image-$1" && "mkfs.${systems[$1]}" -q "$work/image-$1" >"$work/mkfs.log" &&
            mount -o loop "$work/image-$1" "$work/volume-$1"
    fi
}
fill() {
    python3 "$here/disks/own_space.py" fill "$work/volume-$1" "${PAUSE:-0.001}" &
    pids[10 + $1]=$!
}
head -c 1000000 /dev/zero >"$work/value"

free_ports 3
for i in 0 1 2; do make_volume "$i" || exit 1; done
start_three
is "the data is written" ok "$(work 10 "${ports[@]}")"
put_until 0 secret s3cr3t-value >"$work/out"
for i in 0 1 2; do until_true 20 owns_reserve "$i" && fill "$i"; done
for i in 0 1 2; do until_true 20 has_logged "$i" 'name=disk_full .*the space that it owns'; done
# The first report can come while the volume still fills: an allocation that fails gives its space back.
until_true 20 warns_of_full_disk 0
is "the status warns" 0 $?
is "overwrites, locks and reads go on" ok "$(work 100 "${ports[@]}")"
is "a backup is made" 0 "$("$consens" snapshot save "$work/backup" --endpoints "$(url 1)" &>"$work/out"; echo $?)"
is "... which is intact" 0 "$("$consens" snapshot verify "$work/backup" &>"$work/out"; echo $?)"
insist -XDELETE "$(url 0)/secret" >"$work/out"

dead=$((($(find_leader) + 1) % 3))
kill_nine "$dead"
is "they go on with a dead node" ok "$(work 130 "${ports[(dead + 1) % 3]}" "${ports[(dead + 2) % 3]}")"
start_on "$dead"
until_true 60 same_digests
is "that node restarts with a peer's snapshot" "0 3" "$? $(grep -c event=recovered "$work/node-$dead.log")"

# The peer that has sent its snapshot holds it for 30 s, but not against the writes.
is "they go on at once" ok "$(work 100 "${ports[@]}")"

for i in 0 1 2; do stop "$i"; done
start_three
is "they go on after all have stopped" ok "$(work 100 "${ports[@]}")"
for i in 0 1 2; do kill_nine "$i"; done
start_three
is "... and after all have crashed" ok "$(work 100 "${ports[@]}")"
until_true 20 has_no_secret
is "no reused file keeps a deleted value" 0 $?
is "no node has ever lacked space" "" "$(grep -hE 'event=disk_full|name=(snapshots|small_volume) ' "$work"/node-*.log)"

is "the data grows until the reserve is used" "201 507" "$(grow 0 40)"
is "overwrites still go on" 200 "$(code -T "$work/value" "$(url 0)/more/1")"
insist -XDELETE "$(url 0)/more/?recurse" >"$work/out"
until_true 20 takes_values 0
is "deletes make room" 0 $?

# ---- a start from a snapshot that is shorter than its file
insist -XDELETE "$(url 0)/big/?recurse" >"$work/out"
until_true 20 has_tail 0 && until_true 20 has_tail 2
is "a smaller snapshot has zeros after it" 0 $?
kill_nine 10
kill_nine 12
stop 0
kill_nine 2
kill_nine 1
for i in 0 2; do start_on "$i"; done
until_true 30 is_ready 0
is "the directories open after a stop and after a crash" 200 "$(code "$(url 0)/new")"
is "... without damage" "" "$(grep -hE 'damaged|was written with' "$work"/node-[02].log)"
for i in 0 2; do stop "$i" && rm -f "$work/volume-$i/other"; done

# ---- one full volume of three
start_three
has_quota() { [ "$(field "$1" bytes_max)" -gt 100000000 ] 2>/dev/null; }
for i in 0 1 2; do until_true 20 has_quota "$i"; done
is "a minority of full volumes does not cap the data" 201 "$(grow 0 80)"
until_true 20 has_logged 1 event=disk_full
is "that node counts as full once the data has outgrown it" 0 $?
kill_nine 11
rm "$work/volume-1/other"
until_true 60 same_digests
is "it catches up when there is room" 0 $?
