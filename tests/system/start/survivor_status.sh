#!/usr/bin/env bash
# After a power loss a lone survivor has a status, also if the cluster had no write before.
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"
ask() { etcdctl --endpoints "$endpoint" --dial-timeout 20s --command-timeout 20s "$@" 2>&1; }
lose_power() { kill -STOP "${pids[@]}" && for i in 0 1 2; do kill_nine $i; done; } 2>/dev/null
has_status() { # MODE, the URL of the native port
    like "$1: Status names the cause" 'etcdserver: no leader' "$(ask endpoint status)"
    is "$1: all members are listed" 3 "$(ask member list | grep -c started)"
    like "$1: no read goes back in time" '^Error' "$(ask get a --consistency s --command-timeout 1s)"
    is "$1: /-/status responds" down "$(field_of "$(curl -sm 20 "$2/-/status")" health)"
    like "$1: so does consens status" 'no quorum' "$("$consens" status --endpoints "$2" 2>&1)"
    kill_nine 0
}

use_members 3
all_as consens
await_disks 0
lose_power
endpoint=$(url 0)
CONSENS_HTTP=127.0.0.1:${ports[3]} CONSENS_CLIENT=tcp://127.0.0.1:$((ports[3] + 20000)) run_as consens 0
has_status 'as etcd' "$(url 3)"

# The port is new in this run, so the state cannot have its URL.
start_cluster 3
put_until 0 a 1 >out
await_disks 0
lose_power
with_etcd
endpoint=http://$(etcd_address 0)
start 0
has_status native "$(url 0)"
