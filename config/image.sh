#!/bin/sh
# image.sh PROGRAM DIRECTORY: assembles the files of the container image in a new directory: the
# program, the libraries that it loads on this Debian system, and their licenses. The Dockerfile
# and the tests run it.
set -eu
[ $# = 2 ] || { echo "usage: image.sh PROGRAM DIRECTORY" >&2 && exit 2; }
program=$1
root=$2
umask 022

mkdir "$root"
for directory in etc usr/bin usr/local/bin usr/share/doc/consens; do
    mkdir -p "$root/$directory"
done
strip --strip-debug -o "$root/usr/bin/consens" "$program" # the report of a crash needs the symbols
ln -s ../../bin/consens "$root/usr/local/bin/etcd"
install -m 644 "$(dirname "$0")/../LICENSE" "$root/usr/share/doc/consens/copyright"
cp -R /usr/share/common-licenses "$root/usr/share"

# Vulnerability scanners read os-release and the packages in status.d.
cp /etc/os-release /etc/debian_version "$root/etc"
"$(dirname "$0")/scripts/image-libraries.sh" "$root" "$program"

printf '%s\n' root:x:0:0::/:/sbin/nologin consens:x:65532:0::/:/sbin/nologin >"$root/etc/passwd"
printf '%s\n' root:x:0: consens:x:65532: >"$root/etc/group"
echo 'hosts: files dns' >"$root/etc/nsswitch.conf"

# A new named volume takes its permissions from the directory on which it is mounted.
install -d -m 775 "$root/data" "$root/secret" "$root/ca" "$root/backups"
install -d -m 1777 "$root/tmp" "$root/var/tmp"
