#!/usr/bin/env bash
# The engine wakes for a request that arrives while it sends refusals, although the port is quiet afterwards.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
start_cluster 1
is 'each get is answered beside the refused batches' 400 \
    "$(/usr/bin/python3 "$here/clients/refused_batches.py" $((ports[0] + 20000)))"
