#!/usr/bin/env bash
# Directories that release d24b885 has restored form their cluster here, whether or not it has started them (C9).
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"

tar --no-same-owner -xf "$here/../released/d24b885/restored.tar.xz" || exit 1 # d24b885 has started only n2
for i in 0 1 2; do begin $i --adopt; done
serves "they form a cluster"
is "with the keys" saved "$(get_until 2 key)"
is "with the revisions that d24b885 gave them" $(($(<revision) + 1000000000001)) "$(write 0 other 1)"
has_level() { [ "$(field 0 cluster_level)" = 8 ]; }
until_true 30 has_level
is "at level 8" 0 $?

for i in 0 1 2; do
    kill_nine $i
    restore $i backup
done
for i in 0 1 2; do begin $i; done
serves "this release restores the backup of d24b885"
kill_nine 2
rm -r d/n2
begin 2 --join
serves "an empty node joins that cluster"
is "and gets the keys" saved "$(get_until 2 key)"
revision=$(write 2 key joined)
until_true 20 same_digests
is "with the same state" 0 $?
is "and revision" "$revision" "$(field 0 revision)"
