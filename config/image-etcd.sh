#!/bin/sh
# image-etcd.sh DIRECTORY: assembles in this directory what the stand-in for etcd's image adds to the files of image.sh:
# Debian's etcdctl, etcdutl and shell, with their libraries and licenses. It downloads packages, and installs none.
# apt must have the lists of Debian 13 or later; Debian 12 has no etcdutl.
set -eu
[ $# = 1 ] || { echo "usage: image-etcd.sh DIRECTORY" >&2 && exit 2; }
umask 022
mkdir -p "$1"
root=$(realpath "$1")
add_libraries=$(realpath "$(dirname "$0")/scripts/image-libraries.sh")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"

download() { apt-get -qq -o "APT::Sandbox::User=$(id -un)" download "$@"; }

add_license() { # PACKAGE, its name in the image
    dpkg-deb -x "$1"_*.deb "$1"
    install -D -m 644 -t "$root/usr/share/doc/$2" "$1/usr/share/doc/$1/copyright"
    find "$1/usr/share/doc/$1" -maxdepth 1 -type f -name 'NOTICE*' -exec install -m 644 -t "$root/usr/share/doc/$2" {} +
}

add_program() { # PACKAGE PROGRAM
    download "$1"
    add_license "$1" "$1"
    install -D -m 755 -t "$root/usr/local/bin" "$1/usr/bin/$2"
    "$add_libraries" "$root" "$1/usr/bin/$2"
    dpkg-deb -f "$1"_*.deb | sed '1a Status: install ok installed' >"$root/var/lib/dpkg/status.d/$1"
}

add_program etcd-client etcdctl
add_program etcd-server etcdutl

# Both programs contain Go's runtime and many modules, whose licenses demand their notices. etcd's copyright file omits them,
# and the packages only name their sources. Any binary package of a source has its notices, so the smallest will do.
sed -En 's/^(Static-)?Built-Using: //p' "$root"/var/lib/dpkg/status.d/etcd-* | tr , '\n' | awk '{ print $1 }' | sort -u >sources
apt-cache dumpavail | awk '
    $1 == "Package:" { package = source = $2 }
    $1 == "Source:" { source = $2 }
    $1 == "Size:" && (!(source in size) || $2 < size[source]) { size[source] = $2; smallest[source] = package }
    END {
        while ((getline source <"sources") > 0) {
            if (!(source in size)) { print "apt has no package with the license of " source >"/dev/stderr"; exit 1 }
            print source, smallest[source]
        }
    }' >modules
# shellcheck disable=SC2046 # a list of words
download $(cut -d ' ' -f 2 modules)
while read -r source package; do
    add_license "$package" "$source"
done <modules

# Kubernetes' image of etcd has /bin/sh, and many backup jobs run `sh -c 'ETCDCTL_API=3 etcdctl ...'`.
"$add_libraries" "$root" /usr/bin/dash /usr/bin/dash
ln -s dash "$root/usr/bin/sh"
ln -s usr/bin "$root/bin"
