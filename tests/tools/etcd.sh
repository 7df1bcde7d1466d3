#!/usr/bin/env bash
# etcd.sh [SUITE]: prints a directory with etcd, etcdctl and etcdutl of Debian testing or another suite, which are newer than those
# of Debian 12 and run on it. They are unpacked into build/etcd[-SUITE] once, from the mirror that apt uses here. Nothing is installed.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)/build/etcd${1:+-$1}

mkdir -p "${root%/*}"
exec 9>"$root.lock" # tests run side by side
flock 9
if [ ! -d "$root/unpacked" ]; then
    # shellcheck disable=SC2016 # a field of apt
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
    : "${mirror:?apt knows no mirror of Debian; run apt-get update}"
    rm -rf "$root"
    mkdir -p "$root"/{lists,cache}
    cd "$root"
    touch status
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror ${1:-testing} main" >sources.list
    apt=(apt-get -qq -o "Dir::Etc::sourcelist=$root/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::Cache=$root/cache"
        -o "Dir::State::lists=$root/lists" -o "Dir::State::status=$root/status" -o "APT::Sandbox::User=$(id -un)")
    "${apt[@]}" update >&2
    "${apt[@]}" download etcd-server etcd-client >&2
    for package in ./*.deb; do dpkg -x "$package" partial; done
    mv partial unpacked
    rm -r lists cache ./*.deb
fi
echo "$root/unpacked/usr/bin"
