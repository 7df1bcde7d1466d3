#!/usr/bin/env bash
# dockerfile.sh [static]: runs the commands of config/Dockerfile in a new root that stands for gcc:16: Debian 13 with this GCC.
# Like the classic builder it runs every stage, and then the compose test on the image's files. Like BuildKit, it then
# builds the target `etcd` from the cached stages, and tests that. With `static` it runs only the stages that this target
# needs, and tests the exported files. The stages share one root. The packages come from the mirror that apt uses here.
# It needs root.
set -euo pipefail
cd "$(dirname "$0")/../../.."
goal=${1:-}
[[ $goal =~ ^(static)?$ ]] || { echo 'usage: dockerfile.sh [static]' >&2 && exit 2; }
root=$(mktemp -d "${TMPDIR:-/var/tmp}/consens-builder.XXXXXX")
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
# shellcheck disable=SC2016 # a field of apt
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | awk 'NR == 1')
: "${mirror:?apt knows no mirror of Debian; run apt-get update}"
proxy=${http_proxy:-}
eval "$(apt-config shell proxy Acquire::http::Proxy)"

# Prints the instructions, one a line. With a goal, only those of its stage and of the stages that it refers to.
instructions() {
    sed -e '/^#/d' -e ':a;/\\$/{N;s/\\\n//;ba}' config/Dockerfile | tac | awk -v goal="$goal" '
        BEGIN { needed[goal] }
        { lines = lines $0 "\n" }
        sub(/^--from=/, "", $2) { used[$2] }
        $1 == "FROM" {
            if (goal == "" || $4 in needed) { printf "%s", lines; needed[$2]; for (name in used) needed[name] }
            lines = ""; split("", used)
        }' | tac
}

declare -A variables directories # of each stage, by its name
from() { # BASE [AS NAME]
    arguments=() stage=${3:-last}
    variables[$stage]=${variables[$1]:-} directory=${directories[$1]:-/}
    [ "$1" != scratch ] || image=$(mktemp -dp "$root")
    [ "$1" = gcc:16 ] || { [ "$1" = scratch ] || grep -q "^FROM .* AS $1\$" config/Dockerfile; return; }
    http_proxy=$proxy unshare -m debootstrap --variant=minbase --include=binutils,libc6-dev,make trixie "$root" "$mirror" >/dev/null
    tests/deploy/systems/copy_gcc.sh "$root"
    cp /etc/hosts /etc/resolv.conf "$root/etc"
    rm -rf "$root"/var/lib/apt/lists/* # the base image has none
    printf '%s\n' 'Dir::Cache::pkgcache "";' 'Dir::Cache::srcpkgcache "";' 'Acquire::GzipIndexes "true";' \
        >"$root/etc/apt/apt.conf.d/docker" # and these settings
}

copy() { # SOURCE... TARGET
    local source target=$root$directory/${*: -1}
    [[ $1 != --from=* ]] || { cp -aT "$root$2" "$image"; return; }
    for source in "${@:1:$#-1}"; do
        grep -qxF -e "!$source" -e "!${source%%/*}" config/Dockerfile.dockerignore
        mkdir -p "$(dirname "$target")"
        if [ -d "$source" ]; then cp -aT "$source" "$target"; else cp -a "$source" "$target"; fi
    done
}

build() {
    while read -r instruction rest; do
        read -ra words <<<"$rest"
        case $instruction in
        FROM) from "${words[@]}" ;;
        WORKDIR) directory=$rest && directories[$stage]=$rest && mkdir -p "$root$directory" ;;
        COPY) copy "${words[@]}" ;;
        ENV) variables[$stage]+=" $rest" ;;
        ARG) [ "$rest" = TARGETARCH ] || exit 1; arguments=(${goal:+TARGETARCH=amd64}) ;;
        RUN)
            read -ra words <<<"${variables[$stage]}"
            chroot "$root" env -i -C "$directory" PATH=/usr/local/bin:/usr/sbin:/usr/bin http_proxy="$proxy" "${arguments[@]}" "${words[@]}" \
                sh -c "$rest" </dev/null | tail -n 3
            ;;
        esac
    done
}

build < <(instructions)

built=$root${directories[sources]}/build
if [ -z "$goal" ]; then
    [ ! -e "$built/static" ] || { echo 'FAIL the classic builder would compile the static program' && exit 1; }
    rmdir "$root/tools" || { echo "FAIL the classic builder would download etcd's programs" && exit 1; }
    IMAGE=$image bash tests/system/hosting/compose.sh
    goal=etcd
    build < <(instructions | sed -n '/ AS etcdctl$/,$p')
    IMAGE=$image bash tests/system/hosting/etcd_image.sh
else
    [ ! -e "$built/release" ] || { echo "FAIL --target static would compile the image's program" && exit 1; }
    (cd "$image" && sha256sum --check SHA256SUMS && tar -xOf consens-*.tar.gz --wildcards '*/bin/consens' | cmp - consens)
    CONSENS=$image/consens config/scripts/demo.sh
    BUILT=$built tests/deploy/dist_archives.sh amd64
fi
