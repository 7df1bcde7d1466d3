#!/bin/sh
# deps.sh PURPOSE...: install the Debian packages that are missing for these goals (see `case` below),
# saying which and why. Does nothing, fast and silently, when all are there. sudo only if not root.
set -eu
set -f

# Of `a|b` one is enough, and apt takes the first that it knows: names differ between Debian 12 and 13.
run_packages='gcc libc6-dev libzmq3-dev libczmq-dev libmsgpack-c-dev|libmsgpack-dev libcivetweb-dev
    libjansson-dev libxxhash-dev libbsd-dev libssl-dev libnghttp2-dev libprotobuf-c-dev
    libyaml-dev libcrypt-dev protobuf-c-compiler curl'
deb_packages='build-essential debhelper'
foreign=aarch64
[ "$(uname -m)" != aarch64 ] || foreign=x86-64
dist_packages="g++ g++-$foreign-linux-gnu qemu-user dpkg-dev protobuf-c-compiler jq"
check_packages='libcmocka-dev python3 python3-zmq python3-msgpack procps xz-utils openssl jq'
full_packages='clang clang-format-14|clang-format clang-tidy-14|clang-tidy cppcheck shellcheck
    pyflakes3 iproute2 nftables mount e2fsprogs passwd pkgconf|pkg-config g++ mandoc bsdextrautils zsh fish
    git systemd strace etcd-server etcd-client python3-etcd3 python3-etcd3gw patroni python3-etcd
    postgresql prometheus promtool|prometheus python3-grpcio python3-protobuf haproxy
    python3-yaml python3-cryptography acl dnsmasq-base age rclone'
# On arm64 the native compiler has the cross compiler's name.
[ "$(uname -m)" = aarch64 ] || full_packages="$full_packages gcc-aarch64-linux-gnu libc6-dev-arm64-cross"
# Node may have come from elsewhere than Debian.
node_packages=
command -v node >/dev/null && command -v npm >/dev/null || node_packages='nodejs npm'
ui_packages='chromium fonts-dejavu-core nginx caddy openssl'
release_packages='spin tcc gcovr debootstrap lintian mmdebstrap qemu-system-x86 qemu-utils'
soak_packages='libclang-rt-14-dev|libclang-rt-dev'
bench_packages='e2fsprogs etcd-client etcd-server iproute2 nftables openssl redis-server redis-tools python3 python3-grpcio xz-utils' # measured beside us, in the same run

wanted=
why=
for purpose in "$@"; do
    case $purpose in
    run) wanted="$wanted $run_packages" why="to build and run consens" ;;
    deb) wanted="$wanted $deb_packages" why="to build the packages of consens" ;;
    dist) wanted="$wanted $dist_packages" why="to build the static programs of consens" ;;
    image) wanted="$wanted make binutils" why="to build the container image of consens" ;;
    check) wanted="$wanted $check_packages" why="to build and test consens" ;;
    check-full) wanted="$wanted $deb_packages $full_packages $ui_packages $node_packages" why="to build, test and lint consens" ;;
    check-release) wanted="$wanted $dist_packages $release_packages" why="to test a release of consens" ;;
    ui) wanted="$wanted $ui_packages $node_packages" why="to test the web page of consens" ;;
    soak) wanted="$wanted $soak_packages" why="to search for faults in consens" ;;
    bench) wanted="$wanted $bench_packages" why="to build consens and measure it beside etcd and Redis" ;;
    kubernetes) wanted="$wanted jq iproute2 nftables dnsmasq-base" why="to test consens under Kubernetes" ;;
    *) echo "usage: deps.sh run|deb|dist|image|check|check-full|check-release|ui|soak|bench|kubernetes..." >&2 && exit 2 ;;
    esac
done

if ! command -v dpkg-query >/dev/null; then
    echo "This is not a Debian system, so nothing is installed. These packages are needed:$wanted" >&2
    exit 0
fi
installed=$(dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p')
missing=
for package in $wanted; do
    if ! printf '%s\n' "$installed" | grep -qxF "$(echo "$package" | tr '|' '\n')"; then
        missing="$missing $package"
    fi
done
if [ -z "$missing" ]; then
    exit 0
fi

echo "Installing$missing: needed $why."
list=$(echo "${missing# }" | tr ' ' ,)
sudo=
if [ "$(id -u)" -ne 0 ]; then
    if ! command -v sudo >/dev/null; then
        echo "Only root may install packages and there is no sudo. As root: apt-get satisfy '$list'" >&2
        exit 1
    fi
    sudo=sudo
fi

# apt is quiet unless it fails.
log=$(mktemp)
trap 'rm -f "$log"' EXIT
apt_get() {
    $sudo env DEBIAN_FRONTEND=noninteractive apt-get -y -o DPkg::Lock::Timeout=120 "$@" \
        >>"$log" 2>&1 </dev/null
}
# Without package lists, or with stale ones, the first try fails.
apt_get satisfy --no-install-recommends "$list" ||
    { apt_get update && apt_get satisfy --no-install-recommends "$list"; } ||
    {
        cat "$log" >&2
        echo "apt-get could not install$missing (its output is above)." >&2
        exit 1
    }

# Debian starts the servers that it installs. The tests run their own, so the new ones are stopped
# and disabled. That may fail where no init system runs, and then nothing was started.
for pair in etcd-server:etcd patroni:patroni postgresql-common:postgresql prometheus:prometheus \
    redis-server:redis-server; do
    package=${pair%:*} service=${pair#*:}
    if ! printf '%s\n' "$installed" | grep -qxF "$package" &&
        [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ]; then
        {
            $sudo invoke-rc.d "$service" stop || true
            $sudo systemctl disable "$service" || $sudo update-rc.d "$service" disable || true
        } >>"$log" 2>&1
    fi
done
