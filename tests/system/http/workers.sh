#!/usr/bin/env bash
# Many HTTP clients start no threads, and each gets its own replies from one or several workers.
. "$(dirname "$0")/../lib.sh"

for workers in 1 4; do
    free_ports 1 && with_etcd
    start 0 CONSENS_THREADS=$((2 * workers))
    until_true 30 all_ready
    read -r wrong threads < <(timeout 120 /usr/bin/python3 -S "$here/http/http_crowd.py" \
        "${ports[0]}" "${etcd_ports[0]}" "${pids[0]}")
    is "$workers workers: 600 clients of both ports read their own values" 0 "$wrong"
    below "$workers workers: threads" 25 "$threads"
    kill_nine 0
done

# Copies of the installed library stand for builds that bypass the overrides, or misparse.
can_preload || exit
library=$(ldd "$consens" | awk '/libcivetweb/ {print $3}')
mkdir "$work/lib"
for change in 's/\x00recv\x00/\x00read\x00/' 's/\x00listen\x00/\x00isatty\x00/' \
    's/\x001\.1[56]\x00/\x001.99\x00/'; do
    LC_ALL=C sed "$change" "$library" >"$work/lib/${library##*/}"
    out=$(cd "$work" && LD_LIBRARY_PATH=$work/lib PORT=${ports[0]} timeout 30 "$consens" server 2>&1)
    is "a civetweb with $change: exit code" 71 $?
    like '... and the message names it' 'loaded civetweb' "$out"
done
