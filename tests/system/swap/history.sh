#!/usr/bin/env bash
# The swap keeps members, keys, leases and users, whichever release of etcd wrote the files and whatever the cluster's past.
# CELLS has patterns for the cells of history.py: CELLS='*' runs the whole table.
# needs: tools
# long swap-history: CELLS='*'
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
read -ra patterns <<<"${CELLS:-trixie/replaced/wal trixie/moved/snap}"
cells=$(python3 -B "$here/swap/history.py" list "${patterns[@]}")
like 'the patterns choose cells' . "$cells"
run_cell() { # A cell mostly waits, so several run at once.
    mkdir -p "$1" && cd "$1" || return
    python3 -uB "$here/swap/history.py" "$1" "$consens" >outcome 2>&1 && echo same >outcome
    rm -rf d?
}
for cell in $cells; do
    (($(jobs -rp | wc -l) < 3)) || wait -n
    run_cell "$cell" &
done
wait
for cell in $cells; do
    is "$cell is as in etcd after the swap and after a restart" same "$(<"$cell/outcome")"
    for log in "$cell"/node-*.log; do cat "$log" >>"${log##*/}"; done # lib.sh searches these for reports of sanitizers
done
