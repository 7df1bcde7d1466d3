#!/usr/bin/env bash
# `consens snapshot save DIR --keep N` deletes only the oldest backups of its own cluster.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 1
save() { TMPDIR=/nonexistent "$consens" snapshot save "$@" --endpoints "$(url 0)" >out 2>&1; }
saved() { sed -n 's/^saved //p' out; }
of_year() { echo "b/consens-${1}0101T000000Z.snapshot"; }
list() { find b -mindepth 1 | LC_ALL=C sort | xargs; }
begin() { start 0 && until_true 30 is_ready 0 && put_until 0 key value >out; }

mkdir b
begin
save b --keep 2
code=$?
like 'a backup is named by UTC time' "^0 b/consens-$(date -u +%Y)[0-9]{4}T[0-9]{6}Z.snapshot$" "$code $(saved)"
mv "$(saved)" "$(of_year 2001)"
kill_nine 0
rm -r consens-data*

begin
save b --keep 2
mv "$(saved)" own
for year in 2003 2004 2999; do cp own "$(of_year $year)"; done
cp own b/consens-mine.snapshot
echo text >"$(of_year 2000)"
ln -s ../own "$(of_year 2002)"
touch b/.consens-0123456789abcdef.part b/.consens-fedcba9876543210.part
exec 8<b/.consens-fedcba9876543210.part
flock 8
save b --keep 3
code=$?
others="$(of_year 2000) $(of_year 2001) $(of_year 2002)"
is 'the oldest of this cluster and an abandoned part go' \
    "0 b/.consens-fedcba9876543210.part $others $(of_year 2004) $(saved) $(of_year 2999) b/consens-mine.snapshot" \
    "$code $(list)"
exec 8<&-
earlier=$(saved)
save b --keep 1
code=$?
is 'the new backup stays, whatever the clock says' "0 $others $(saved) b/consens-mine.snapshot" "$code $(list)"
is 'it has a new name' yes "$([ "$earlier" != "$(saved)" ] && echo yes)"
"$consens" snapshot verify "$(saved)" >out
is 'it is valid' 0 $?

before=$(list)
save b --keep 0
is '--keep 0 is refused' 2 $?
save b --keep 1 --local
is 'so is --local' 2 $?
save own --keep 1
like 'and a file' '^74 .*needs a writable directory' "$? $(cat out)"
kill_nine 0
save b --keep 1 --timeout 100ms
like 'a failed run deletes nothing' "^[1-9][0-9]* $before$" "$? $(list)"
