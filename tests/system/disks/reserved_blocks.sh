#!/usr/bin/env bash
# needs: root
# A node does not count on ext4's reserved blocks, which root of a user namespace cannot use.
[ -n "${is_inside:-}" ] || exec unshare --mount env is_inside=1 bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
trap 'umount -l "$work/volume" 2>/dev/null; finish; exit $?' EXIT

free_ports 1
mkdir "$work/volume"
truncate -s 400M "$work/ext4"
mkfs.ext4 -q -m 50 "$work/ext4" && mount -o loop "$work/ext4" "$work/volume" || exit 1
start 0 CONSENS_LOG_SEGMENT=64M CONSENS_DATA="$work/volume/data"
until_true 30 grep -q name=small_volume "$work/node-0.log"
like 'a volume of which half is reserved is too small' 'name=small_volume .* has 1[0-9][0-9] MiB' "$(<"$work/node-0.log")"
