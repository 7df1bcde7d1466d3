#!/usr/bin/env bash
# debian13.sh [COMMAND...]: runs the command on Debian 13, as an ordinary user without a network, in a
# copy of this tree. Without a command it only prepares the root, with the packages of `make check`.
# With --dist it runs `make dist ARCHES=amd64` there, as that user but with the network.
# The root and its objects are kept in build/debian13. It needs root, and the mirror that apt uses here.
set -eu
cd "$(dirname "$0")/../../.."
root=$PWD/build/debian13
tree=/home/tester/consens

as_root() {
    chroot "$root" env -i PATH=/usr/sbin:/usr/bin http_proxy="$proxy" "$@"
}

bootstrap() {
    local mirror
    # shellcheck disable=SC2016 # a field of apt
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
    : "${mirror:?apt knows no mirror of Debian; run apt-get update}"
    rm -rf --one-file-system "$root"
    mkdir -p "$root"
    http_proxy=$proxy unshare -m debootstrap --variant=minbase --include=make trixie "$root" "$mirror"
    as_root useradd --create-home tester
    touch "$root/bootstrapped"
}

# The copy keeps the times of the files, so make compiles only what has changed.
copy_tree() {
    mkdir -p "$root$tree"
    find "$root$tree" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf --one-file-system {} +
    cp -a LICENSE Makefile README.md config include loadtest src tests "$root$tree"
    as_root chown -hR tester: $tree
}

# Called as the first process of new namespaces, which end with it.
run_inside() {
    ip link set lo up
    hostname debian13
    printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 debian13\n' >"$root/etc/hosts.offline"
    echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf.offline" # nobody listens there
    mount --bind "$root" "$root" # tests look up the file system of a directory
    mount --bind "$root/etc/hosts.offline" "$root/etc/hosts"
    mount --bind "$root/etc/resolv.conf.offline" "$root/etc/resolv.conf"
    mount -t proc proc "$root/proc"
    mount -t sysfs -o ro sysfs "$root/sys"
    mount -t devpts -o ptmxmode=666 devpts "$root/dev/pts"
    mount -t tmpfs tmpfs "$root/dev/shm"
    # As after `su`, PATH has a directory that the user cannot read.
    chroot --userspec=tester:tester "$root" env -i -C $tree HOME=/home/tester USER=tester \
        PATH=/root/bin:/usr/bin ${JOBS:+JOBS="$JOBS"} "$@"
}

if [ $$ = 1 ]; then
    run_inside "$@"
    exit
fi
if [ "$(id -u)" != 0 ]; then
    echo "debian13.sh: only root can make a Debian root and enter it" >&2
    exit 1
fi
proxy=${http_proxy:-}
eval "$(apt-config shell proxy Acquire::http::Proxy)"
[ -e "$root/bootstrapped" ] || bootstrap
cp /etc/hosts /etc/resolv.conf "$root/etc"
copy_tree
as_root $tree/config/deps.sh run check
if [ "${1:-}" = --dist ]; then
    as_root $tree/config/deps.sh dist amd64
    exec chroot --userspec=tester:tester "$root" env -i -C $tree PATH=/usr/bin http_proxy="$proxy" make dist ARCHES=amd64
fi
[ $# = 0 ] || exec unshare -mnupf --kill-child bash tests/deploy/packages/debian13.sh "$@"
