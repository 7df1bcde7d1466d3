#!/usr/bin/env bash
# A node holds 10,000 idle and silent HTTP connections, and every one of them stays usable.
# Neither they nor long polls need threads, and threads for requests come and go with the load.
. "$(dirname "$0")/../lib.sh"

start_cluster 1 20
while IFS='|' read -r what expected got; do
    is "$what" "$expected" "$got"
done < <(timeout 120 /usr/bin/python3 "$here/http/many_connections.py" "${pids[0]}" "${ports[0]}" 2>&1 ||
    echo "many_connections.py ends|0|$?")
