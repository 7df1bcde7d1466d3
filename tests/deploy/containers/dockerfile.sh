#!/usr/bin/env bash
# Runs the first stage of config/Dockerfile in a new minimal root of the Debian release that it names, and then the compose
# test on the files that the last stage copies. The packages come from the mirror that apt uses here. It needs root.
set -euo pipefail
cd "$(dirname "$0")/../../.."
root=$(mktemp -d "${TMPDIR:-/var/tmp}/consens-builder.XXXXXX")
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
# shellcheck disable=SC2016 # a field of apt
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | awk 'NR == 1')
: "${mirror:?apt knows no mirror of Debian; run apt-get update}"
proxy=${http_proxy:-}
eval "$(apt-config shell proxy Acquire::http::Proxy)"

from() {
    [ "$1" != scratch ] || return 0
    [ "$1" = debian:13 ]
    http_proxy=$proxy unshare -m debootstrap --variant=minbase trixie "$root" "$mirror" >/dev/null
    cp /etc/hosts /etc/resolv.conf "$root/etc"
    rm -rf "$root"/var/lib/apt/lists/* # the base image has none
}

copy() { # SOURCE... TARGET
    local source target=$root$directory/${*: -1}
    [[ $1 != --from=* ]] || { image=$root$2 && return; }
    for source in "${@:1:$#-1}"; do
        grep -qxF -e "!$source" -e "!${source%%/*}" config/Dockerfile.dockerignore
        mkdir -p "$(dirname "$target")"
        if [ -d "$source" ]; then cp -aT "$source" "$target"; else cp -a "$source" "$target"; fi
    done
}

while read -r instruction rest; do
    read -ra words <<<"$rest"
    case $instruction in
    FROM) from "${words[@]}" ;;
    WORKDIR) directory=$rest && mkdir -p "$root$directory" ;;
    COPY) copy "${words[@]}" ;;
    RUN) chroot "$root" env -i -C "$directory" PATH=/usr/sbin:/usr/bin http_proxy="$proxy" sh -c "$rest" </dev/null | tail -n 3 ;;
    esac
done <config/Dockerfile
IMAGE=$image bash tests/system/hosting/compose.sh
