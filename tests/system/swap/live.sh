#!/usr/bin/env bash
# The swap needs no stopped clients, however each member of etcd ends. SEED and TRIALS choose the trials of trials.py.
# needs: tools
# long swap: SEED=0 TRIALS=100
# long swap-newer-etcd: ETCD_BIN=$(tests/tools/etcd.sh) SEED=100 TRIALS=100
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"
free_ports 6
python3 -uB "$here/swap/trials.py" "$consens" "${SEED:-2}" "${TRIALS:-3}" "${ports[@]}"
is 'no swap is refused, and no acknowledged write is lost' 0 $?
