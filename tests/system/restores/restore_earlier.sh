#!/usr/bin/env bash
# Restores between this release and d24b885: its directories start here, and it never serves from a part of ours.
# needs: releases
# shellcheck source=tests/system/restores/lib.sh
. "$(dirname "$0")/lib.sh"
earlier=$("$here/../released/build.sh" d24b885) || exit 1

for i in 0 1 2; do consens=$earlier begin $i; done
serves "three nodes of d24b885 are ready"
saved=$(write 0 key saved)
"$earlier" snapshot save file --config c.cfg >out

# ---- directories that d24b885 restored, and never started
for i in 0 1 2; do
    kill_nine $i
    consens=$earlier restore $i file
done
begin 0
begin 1
consens=$earlier begin 2
serves "they form a cluster of both releases"
is "with the revisions that d24b885 gave them" $((saved + 1000000000001)) "$(write 0 other 1)"
kill_nine 2
begin 2
serves "one that d24b885 has started goes on"
is "with the keys" saved "$(get_until 2 key)"

# ---- directories that this release restored
for i in 0 1 2; do
    kill_nine $i
    restore $i file
done
out=$(timeout 20 "$earlier" server --config c.cfg --data d --node n0 2>&1)
is "d24b885 refuses one" 65 $?
like "by name" 'another release' "$out"
mv d/n0 kept
consens=$earlier begin 0
begin 1
begin 2
says "an empty node of d24b885 is waited for" 1 'n0: empty directory'
says "it hears the others" 0 '"name":"n1","heard":true\},\{"name":"n2","heard":true' status
is "and makes no Config for them" 00000000000000000000000000000000 "$(field 0 cluster_id)"
kill_nine 0
rm -r d/n0
mv kept d/n0
begin 0
serves "the cluster forms with the restored directory"

kill_nine 2
rm -r d/n2
begin 2 --join
serves "an empty node joins it"
revision=$(write 2 key joined)
until_true 20 same_digests
is "with the same state" 0 $?
is "and revision" "$revision" "$(field 0 revision)"
