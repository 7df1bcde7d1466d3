#!/usr/bin/env bash
# The secure directories and the backup that 0.6.0 wrote give the results that 0.6.0 gave (tests/released/0.6.0).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/lib.sh"
same=$here/../released/same
pinned=$here/../released/0.6.0
cd "$work" || exit 1
mkdir earlier current
free_ports 5

xz -dc "$pinned/results.json.xz" >earlier/open
"$same/record.py" "$consens" "$work/open" "$(IFS=, && echo "${ports[*]}")" "$pinned/open.txt" >current/open
is 'both directories and the backup open' 0 $?
"$same/compare.py" "$pinned/differences.txt" earlier current
is "all differences in $(grep -c '^ "' earlier/open) results are on the list" 0 $?
