#!/usr/bin/env bash
# etcdctl gets the status and logs in during an outage, also on a node that has crashed since.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
ctl() { etcdctl --endpoints "$scheme://$(etcd_address 0)" --dial-timeout 20s --command-timeout 20s "${login[@]}" "$@" 2>&1; }
has_read() { [ "$(ctl get k --print-value-only | tail -n 1)" = v ]; }

outage() {
    ctl put k v >/dev/null && ctl put later v >/dev/null && ctl put last v >/dev/null
    kill_nine 1
    kill_nine 2
    like "$scheme: a client logs in and reads locally" '^v$' "$(ctl get k --consistency s)"
    kill_nine 0
    start 0
    like "$scheme: after a crash, Status names the cause" "^$scheme.*, etcdserver: no leader" "$(ctl endpoint status)"
    like "$scheme: ... and the members are listed" 'started' "$(ctl member list)"
    like "$scheme: ... but no read goes back in time" '^Error' "$(ctl get k --consistency s --command-timeout 1s)"
    start 1
    until_true 60 has_read
    is "$scheme: reads return with the quorum" 0 $?
    kill_nine 0
    kill_nine 1
}

cd "$work" || exit 1
etcd_cluster 3
scheme=http login=(--user any:thing)
outage

# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
secure_etcd_cluster 3
scheme=https login=(--cacert ca.pem --user "root:$root_token")
outage
