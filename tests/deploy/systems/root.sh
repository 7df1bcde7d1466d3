#!/usr/bin/env bash
# root.sh SYSTEM [--new] [--online] [COMMAND...]: runs the command on another system, in a copy of this tree, as an
# ordinary user who may use sudo. SYSTEM is debian13, laptop, oldest or unstable; README.md describes them.
#
# The root and its objects are kept in build/SYSTEM, unless --new is given. A new root has only make, gcc and glibc's headers.
# The command has no network, unless --online is given. This script needs root, and the mirror that apt uses here.
#
# CORES=N makes the system report so many processors, and MEMORY_MB=N limits its memory. /tmp is in memory, except on `oldest`.
set -eu
cd "$(dirname "$0")/../../.."
system=${1:-}
root=$PWD/build/$system
tree=/home/tester/consens
user=(chroot --userspec=tester:tester "$root")

# Debian 11 has the versions of RHEL 9 and Ubuntu 22.04, except for these packages, which are older there.
prefer_debian_11() {
    cat <<END
Package: *
Pin: release n=bookworm
Pin-Priority: 100

Package: src:glibc src:gcc-12 src:binutils src:civetweb openssl libssl-dev libzstd1 libgmp10
Pin: release n=bookworm
Pin-Priority: 900
END
}

bootstrap() {
    local mirror options
    # shellcheck disable=SC2016 # a field of apt
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
    : "${mirror:?apt knows no mirror of Debian; run apt-get update}"
    case $system in
    debian13 | laptop) options=(--include='gcc,libc6-dev' trixie "$root" "deb $mirror trixie main") ;;
    unstable) options=(--include='gcc,libc6-dev' sid "$root" "deb $mirror sid main") ;;
    oldest) options=(bullseye "$root" "deb $mirror bullseye main") ;;
    esac
    rm -rf --one-file-system "$root"
    mkdir -p build
    # The index of unstable expires within a week, and a mirror may be a snapshot. Its signature is still verified.
    http_proxy=$proxy mmdebstrap --quiet --variant=apt --include=make,sudo,passwd \
        --aptopt='Acquire::Check-Valid-Until "false"' "${options[@]}"
    [ "$system" != oldest ] || add_debian_12 "$mirror"
    [ "$system" = unstable ] || tests/deploy/systems/copy_gcc.sh "$root"
    as_root useradd --create-home --shell /bin/bash tester
    echo 'Defaults env_keep += http_proxy
tester ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/tester"
    touch "$root/bootstrapped"
}

# Debian 12's linker asks for Jansson 2.14, but works with 2.13. An empty package satisfies it.
add_debian_12() { # MIRROR
    mkdir -p "$root/root/jansson/DEBIAN"
    printf '%s\n' 'Package: jansson-for-binutils' 'Version: 1' 'Architecture: all' 'Provides: libjansson4 (= 2.14)' \
        'Maintainer: nobody' 'Description: empty' >"$root/root/jansson/DEBIAN/control"
    as_root sh -c 'dpkg-deb --build /root/jansson && dpkg -i /root/jansson.deb' >/dev/null
    echo "deb $1 bookworm main" >>"$root/etc/apt/sources.list"
    prefer_debian_11 >"$root/etc/apt/preferences"
    as_root apt-get -qq update
    as_root apt-get -qq --no-install-recommends install binutils libc6-dev libjansson4/bullseye &>"$root/gcc.log" ||
        { cat "$root/gcc.log" && false; }
}

as_root() {
    chroot "$root" env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive http_proxy="$proxy" "$@"
}

# The files that a clone would have. The copy keeps their times, so make compiles only what has changed.
copy_tree() {
    mkdir -p "$root$tree"
    find "$root$tree" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf --one-file-system {} +
    git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -cT - | tar -xC "$root$tree"
    as_root chown -hR tester: $tree
}

go_offline() {
    ip link set lo up
    hostname "$system"
    printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 %s\n' "$system" >"$root/etc/hosts"
    echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf" # nobody listens there
}

report_cores() {
    rm -f "$root/etc/ld.so.preload"
    [ -n "${CORES:-}" ] || return 0
    as_root gcc -shared -fPIC -DCORES="$CORES" -o /usr/local/lib/cores.so $tree/tests/deploy/systems/cores.c
    echo /usr/local/lib/cores.so >"$root/etc/ld.so.preload"
}

report_memory() {
    [ -n "${MEMORY_MB:-}" ] || return 0
    sed -E "s/^(Mem(Total|Free|Available): *)[0-9]+/\1$((MEMORY_MB * 1024))/" /proc/meminfo >"$root/meminfo"
    mount --bind "$root/meminfo" "$root/proc/meminfo"
}

# with_memory_limit COMMAND...: in a new cgroup.
with_memory_limit() {
    local parent
    parent=$(sed -n 's,^[0-9]*:memory:,/sys/fs/cgroup/memory,p' /proc/self/cgroup)
    [ -n "$parent" ] || exec systemd-run --quiet --scope -p MemoryMax="$MEMORY_MB"M -p MemorySwapMax=0 "$@" # cgroup v2
    group=$parent/consens-$$
    mkdir "$group"
    trap 'rmdir "$group"' EXIT
    echo "$MEMORY_MB"M >"$group/memory.limit_in_bytes"
    (echo $BASHPID >"$group/cgroup.procs" && exec "$@")
}

# Called as the first process of new namespaces, which end with it.
run_inside() {
    mount --bind "$root" "$root" # tests look up the file system of a directory
    mount -t proc proc "$root/proc"
    mount -t sysfs -o ro sysfs "$root/sys"
    mount -t devpts -o ptmxmode=666 devpts "$root/dev/pts"
    mount -t tmpfs tmpfs "$root/dev/shm"
    [ "$system" = oldest ] || mount -t tmpfs -o size=2g tmpfs "$root/tmp" # half the memory of a small machine
    report_cores
    report_memory
    # As after `su`, PATH has a directory that the user cannot read.
    "${user[@]}" env -i -C $tree HOME=/home/tester USER=tester PATH=/root/bin:/usr/local/bin:/usr/bin:/bin \
        ${proxy:+http_proxy="$proxy"} ${WERROR:+WERROR=1} "$@"
}

if [[ ! $system =~ ^(debian13|laptop|oldest|unstable)$ ]]; then
    echo "usage: root.sh debian13|laptop|oldest|unstable [--new] [--online] [COMMAND...]" >&2
    exit 2
elif [ "$(id -u)" != 0 ]; then
    echo "root.sh: only root can make a Debian root and enter it" >&2
    exit 1
fi
shift
proxy=${http_proxy:-}
eval "$(apt-config shell proxy Acquire::http::Proxy)"
if [ $$ = 1 ]; then
    if [ "$1" = --online ]; then shift; else proxy='' && go_offline; fi
    run_inside "$@"
    exit
fi
[ "${1:-}" != --new ] || { rm -f "$root/bootstrapped" && shift; }
[ -e "$root/bootstrapped" ] || bootstrap
cp /etc/hosts /etc/resolv.conf "$root/etc"
copy_tree
namespaces=(--mount --pid --uts --net)
[ "${1:-}" != --online ] || namespaces=(--mount --pid)
enter=(unshare "${namespaces[@]}" --fork --kill-child bash tests/deploy/systems/root.sh "$system" "$@")
[ $# != 0 ] || exit 0
[ -n "${MEMORY_MB:-}" ] || exec "${enter[@]}"
with_memory_limit "${enter[@]}"
