#!/usr/bin/env bash
# Backups whose dates contradict their revisions get a warning, and are still chosen by date.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
start_cluster 1
CONSENS_ENDPOINTS=$(url 0)
export CONSENS_ENDPOINTS
said() { "$consens" "$@" 2>&1 | paste -sd '|'; }
name_of() { echo "consens-${1}0101T000000Z.snapshot"; }
arrange() { # FILE...: dates them 2001, 2002 and so on
    local year=2000 file
    rm -rf b && mkdir b
    for file; do ((++year)) && cp "$file" "b/$(name_of $year)"; done
}
warning() { echo "warning: b/$(name_of "$1") has a later date than $(name_of "$2"), but a lower revision"; }
save_as() { put_until 0 key "$1" >out && "$consens" snapshot save "$1" >out; }

for value in a b c foreign; do save_as $value; done
kill_nine 0
rm -r consens-data*
start 0
until_true 30 is_ready 0
for value in one two three; do save_as $value; done
echo text >unknown

arrange one foreign two two unknown three
is 'equal revisions and foreign files get no warning' 0 "$(said export --from b | grep -c warning)"
arrange two three one
like 'a clock that was ahead is named in a rollback' "$(warning 2003 2002).*\"three\" -> \"one\"" \
    "$(said rollback key --partial --from b --at 10m --values)"
like 'also if an earlier backup is chosen' "$(warning 2003 2002).*using b/$(name_of 2002)" \
    "$(said ls --sizes --from b --at 2002-06-01T00:00:00Z)"
arrange three foreign one two
like 'so is one that was behind' "$(warning 2003 2001).*\"three\"" "$(said export --from b --at 2001-06-01T00:00:00Z)"
is 'once, and on stderr' 1 "$("$consens" export --from b --revision 1 2>&1 >out | grep -c warning)"
arrange one
cp two "b/$(name_of 2999)"
like 'a run names a backup from the future' "warning: b/$(name_of 2999) has a later date" "$(said snapshot save b --keep-days 7)"
