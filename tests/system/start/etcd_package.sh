#!/usr/bin/env bash
# A node warns while a purge of etcd's package would harm it. deploy/swap.sh tests the remedy on a real machine.
# needs: root
[ "${1:-}" = inside ] || exec unshare -mn bash "$0" inside
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
ip link set lo up
chmod 755 "$work"
install "$consens" "$work/consens"
mkdir -p "$work"/lib/{dpkg/info,etcd,etcd-2,other}
chown 61234 "$work"/lib/{etcd,other}
mount --bind "$work/lib" /var/lib || exit 1

warns() { # WHAT, COUNT, USER, DIRECTORY
    spawn_with_new_log 0 setpriv --reuid="$3" "$work/consens" etcd --data-dir "$4"
    until_true 30 grep -q "etcd's API on" "$work/node-0.log"
    is "$1" "0 $2" "$? $(grep -c 'warn .*event=etcd_package' "$work/node-0.log")"
    kill_nine 0
}
warns 'without the package there is no warning' 0 61234 /var/lib/etcd/first
touch /var/lib/dpkg/info/etcd-server.postrm
warns "data in the package's directory gives one" 1 0 /var/lib/etcd/second
warns 'and so does its user' 1 61234 /var/lib/other
warns 'but not another user in another directory' 0 0 /var/lib/etcd-2
