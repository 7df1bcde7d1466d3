#!/usr/bin/env bash
# needs: more time; quicker: json.sh and test_etcd_accounts
# The headers and endings of all streaming calls equal those of etcd 3.5, except as endings.txt explains.
# The etcd is that of Debian 13, or the one in the directory ETCD.
. "$(dirname "$0")/../lib.sh"
. "$here/lib_secure.sh"
with_threads 4
ETCD=${ETCD:-$("$here/../tools/etcd.sh" trixie)} || exit 1
export no_proxy='*'
cd "$work" || exit 1

secure_etcd_cluster 2 || exit 1
secure_ports=("${etcd_ports[@]}")
free_ports 4
peer_of() { echo "http://127.0.0.1:$((ports[$1] + 10000))"; }
serve_pair() { # the first index into ports, PROGRAM...
    local i
    for i in "$1" $(($1 + 1)); do
        spawn_with_new_log $((i + 2)) "${@:2}" --name "m$i" --data-dir "m$i" --bcrypt-cost 4 \
            --{listen,advertise}-client-urls="http://127.0.0.1:${ports[i]}" --{listen,initial-advertise}-peer-urls="$(peer_of "$i")" \
            --initial-cluster "m$1=$(peer_of "$1"),m$(($1 + 1))=$(peer_of $(($1 + 1)))"
    done
}
serve_pair 0 "$ETCD/etcd"
serve_pair 2 "$consens" etcd
for port in "${ports[@]}"; do until_true 30 curl -sfm 5 -o /dev/null "http://127.0.0.1:$port/health" || exit 1; done

record() { /usr/bin/python3 "$here/etcd/endings.py" "$@" >"$1.out" 2>&1 & helpers+=($!); }
record etcd "${ports[@]:0:2}" "${pids[3]}"
record consens "${ports[@]:2:2}" "${pids[5]}"
TOKEN=$root_token record secure "${secure_ports[@]}" "${pids[1]}"
wait "${helpers[@]}"
for server in etcd consens secure; do is "$server behaves as endings.txt says" 'all as listed' "$(<$server.out)"; done
