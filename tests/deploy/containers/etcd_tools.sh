#!/usr/bin/env bash
# etcd_tools.sh: prints a directory with the files of config/image-etcd.sh. etcd's programs are those of Debian 13, from the
# mirror that apt uses here. They are kept in build/image-etcd until one of the scripts changes.
set -euo pipefail
cd "$(dirname "$0")/../../.."
root=$PWD/build/image-etcd

if [ ! -d "$root/files" ] || [ -n "$(find config/image-etcd.sh config/scripts/image-libraries.sh -newer "$root/files")" ]; then
    # shellcheck disable=SC2016 # a field of apt
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
    : "${mirror:?apt knows no mirror of Debian; run apt-get update}"
    rm -rf "$root"
    mkdir -p "$root"/apt/{lists,cache}
    touch "$root/apt/status"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >"$root/apt/sources.list"
    export APT_CONFIG=$root/apt/apt.conf
    printf '%s "%s";\n' Dir::Etc::sourcelist "$root/apt/sources.list" Dir::Etc::sourceparts - Dir::Cache "$root/apt/cache" \
        Dir::State::lists "$root/apt/lists" Dir::State::status "$root/apt/status" \
        APT::Sandbox::User "$(id -un)" >"$APT_CONFIG"
    apt-get -qq update >&2
    config/image-etcd.sh "$root/partial" >&2
    mv "$root/partial" "$root/files"
    rm -r "$root/apt"
fi
echo "$root/files"
