#!/usr/bin/env bash
# Long polls and slow uploads take shares of memory and open files, and hold off no other address.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
try() { /usr/bin/python3 -S "$here/neighbors/slow_requests.py" "${2:-${ports[0]}}" "$1" 2>&1; }
peak_mib() { awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/${pids[0]}/status"; }

free_ports 1
with_etcd
start 0 CONSENS_LIMITS_MEMORY=384M # a budget of 640 MiB
until_true 30 all_ready
is '5,000 long polls are served' 5000 "$(try polls)"
is 'small uploads that fill the memory' 'limited 201 prompt' "$(try small)"
is 'large ones' 'limited 201 prompt' "$(try large)"
is 'long polls over HTTP/2' 100 "$(try streams "${etcd_ports[0]}")"
below 'the node stays within its budget' 640 "$(peak_mib)"

kill_nine 0
rm -r "$work"/consens-data*
ulimit -n 6000
spawn_node 0 env -C "$work" PORT="${ports[0]}" CONSENS_LOG_SEGMENT=40M prlimit --nofile=1500 "$consens" server
until_true 30 all_ready
is 'uploads that fill the open files' 'limited 201 prompt' "$(try small)"
is 'a burst of long polls' 'limited 201 prompt' "$(try burst)"
