#!/usr/bin/env bash
# Searches responses, backups and files for erased values: ROUNDS (3) rounds of the seed SEED (1).
# needs: time; erase.sh has the single cases
# long erase-search: ROUNDS=40
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
/usr/bin/python3 "$here/times/erase_search.py" "$consens" "${SEED:-1}" "${ROUNDS:-3}"
is 'no erased value is found' 0 $?
