#!/usr/bin/env bash
# debian.sh NAME SUITE PACKAGE...: prints a directory with the files of these packages of a Debian suite, without their dependencies.
# They are unpacked into build/NAME once, from the mirror that apt uses here. Nothing is installed.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)/build/$1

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
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $2 main" >sources.list
    apt=(apt-get -qq -o "Dir::Etc::sourcelist=$root/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::Cache=$root/cache"
        -o "Dir::State::lists=$root/lists" -o "Dir::State::status=$root/status" -o "APT::Sandbox::User=$(id -un)")
    "${apt[@]}" update >&2
    "${apt[@]}" download "${@:3}" >&2
    for package in ./*.deb; do dpkg -x "$package" partial; done
    mv partial unpacked
    rm -r lists cache ./*.deb
fi
echo "$root/unpacked"
