#!/usr/bin/env bash
# Single nodes on ext4, XFS and btrfs keep every acknowledged put through power cuts that drop unflushed writes, and through a
# failing disk. The control is a fourth node, whose kernel believes that its disk needs no flushes: it must lose puts.
# shellcheck disable=SC2016 # the guest's shell expands these
# shellcheck source=tests/deploy/lib.sh
. tests/deploy/lib.sh
strip -o "$work/consens" "$consens"
boot "$work/consens" tests/deploy/writer.py
disks=(vdb vdc vdd vde) systems=(ext4 xfs btrfs ext4) nodes=(0 1 2 3) CONTROL=3
promises=()

server() { echo "env PORT=300$1 CONSENS_LIMITS_MEMORY=15% /root/consens server --data /mnt/$1/data"; }
table() { echo "--table '0 8388608 $2 /dev/${disks[$1]} 0 ${3:-}'"; } # NODE, TARGET, OPTIONS
start_node() { # NODE, DEVICE
    must "the node on ${systems[$1]} starts" "mount -m $2 /mnt/$1; { set +e; $(server "$1"); echo \$? >/run/exit$1; } &>/run/log$1 &
        ./consens ready --wait 2m --endpoints http://localhost:300$1 || ! cat /run/log$1"
}
# The console's file is outside the guest.
acknowledged() { grep -aoP "acknowledged 300$1 $2 \\K\\d+(?=\\.)" build/guest/console.log | tail -n 1 | grep . || echo 0; }
have_written() { for i in "${nodes[@]}"; do [ "$(acknowledged "$i" "$1")" -ge "$2" ] || return 1; done; }
lost() { inside "${promises[$1]}" | sort -u | xargs; }

round() { # PREFIX, BYTES, PUTS
    local counts=()
    inside "for i in ${nodes[*]}; do python3 writer.py put 300\$i $1 $2 $((20 * $3)) &>/dev/ttyS0 & done"
    until_true 600 have_written "$1" "$3" || abort 'the nodes take puts'
    guest cut
    is 'the power is cut while all write' '' "$(grep -aE 'finished|status|Traceback' build/guest/console.log)"
    for i in "${nodes[@]}"; do counts[i]=$(acknowledged "$i" "$1"); done
    cut_power
    for i in "${nodes[@]}"; do
        promises[i]+="python3 writer.py lost 300$i $1 $2 ${counts[i]};"
        start_node "$i" "/dev/${disks[i]}"
        if [ "$i" = $CONTROL ]; then
            is "the control has lost its ${counts[i]} puts" "${counts[i]}" "$(lost "$i")"
        else
            is "${systems[i]} has ${counts[i]} puts of $2 bytes, and all earlier ones" 0 "$(lost "$i")"
        fi
    done
}

for i in "${nodes[@]}"; do
    inside "mkfs.${systems[i]} -q /dev/${disks[i]}"
    start_node "$i" "/dev/${disks[i]}"
done
inside "sync -f /mnt/$CONTROL; echo write through >/sys/block/${disks[CONTROL]}/queue/write_cache"
round first 100 150
nodes=(0 1 2)
round segment 262144 258 # just beyond the first segment
round third 5000 100

cut_power
for i in "${nodes[@]}"; do
    inside "modprobe dm-flakey; dmsetup create d$i $(table "$i" linear)"
    start_node "$i" "/dev/mapper/d$i"
    must 'a failing disk gives no acknowledgement' "dmsetup load d$i $(table "$i" flakey '0 1 1 error_writes')
        dmsetup resume --nolockfs d$i; ! curl -fs -m 30 -XPUT localhost:300$i/refused -d v"
    is 'the node exits with 74' 74 "$(inside "soon test -s /run/exit$i; cat /run/exit$i")"
    output=$(inside "timeout 60 $(server "$i")")
    like "a start blames the disk" '^74 .*Repair or replace' "$? ${output##*$'\n'}"
    inside "umount /mnt/$i; dmsetup remove d$i"
    start_node "$i" "/dev/${disks[i]}"
    is 'after the repair it has all puts' 0 "$(lost "$i")"
done
is_unharmed
