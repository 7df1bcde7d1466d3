#!/usr/bin/env bash
# Every front serves many connections with a watch each, at one open file for each. Thousands of open streams
# do not hold up a put on their connection. CONNECTIONS=17500 needs 20,000 open files: one address
# gets none of the reserve (B5).
# needs: more time; quicker: 54_watch.sh and http/many_connections.sh
# long many-watches: CONNECTIONS=17500 WATCHES=500000
. "$(dirname "$0")/../lib.sh"
with_threads 4

etcd_cluster 1
while IFS='|' read -r what expected got; do
    is "$what" "$expected" "$got"
done < <(timeout 900 /usr/bin/python3 "$here/watches/many_watches.py" "${pids[0]}" "${ports[0]}" "${etcd_ports[0]}" \
    "${CONNECTIONS:-1100}" "${WATCHES:-21000}" || echo "many_watches.py ends|0|$?")
