#!/usr/bin/env bash
# etcd.sh [SUITE]: prints a directory with etcd, etcdctl and etcdutl of Debian testing or another suite, which are newer than those
# of Debian 12 and run on it. They are unpacked into build/etcd[-SUITE] once.
set -eu
root=$("$(dirname "$0")/debian.sh" "etcd${1:+-$1}" "${1:-testing}" etcd-server etcd-client)
echo "$root/usr/bin"
