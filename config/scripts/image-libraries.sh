#!/bin/sh
# image-libraries.sh DIRECTORY PROGRAM [FILE...]: adds to an image's files the libraries that the program loads on this Debian
# system. Their packages, and those of the installed FILEs, get their licenses and their entries for vulnerability scanners.
set -eu
root=$1
libraries=$(LD_LIBRARY_PATH="/lib/$(uname -m)-linux-gnu" ldd "$2") # not those that a compiler has brought
shift 2
if echo "$libraries" | grep 'not found' >&2; then
    exit 1
fi

mkdir -p "$root/var/lib/dpkg/status.d"
for path in $(echo "$libraries" | grep -o '/[^ ]*') "$@"; do
    install -D -m 755 "$path" "$root$path"
    file=$(realpath "$path")
    # Debian 12 lists some files of /usr/lib and /usr/bin under /lib and /bin. A newer compiler may have redirected a link.
    owner=$(dpkg-query -S "$file" 2>/dev/null || dpkg-query -S "${file#/usr}" 2>/dev/null || dpkg-query -S "/usr$path")
    owner=${owner%%: *}
    package=${owner%:*}
    dpkg-query -s "$owner" >"$root/var/lib/dpkg/status.d/$package"
    install -D -m 644 "/usr/share/doc/$package/copyright" "$root/usr/share/doc/$package/copyright"
done
