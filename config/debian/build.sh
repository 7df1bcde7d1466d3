#!/bin/sh
# build.sh VERSION: builds the Debian packages into build/deb, from a copy of the sources in which
# this folder is debian/. `make deb` runs it. The flags are those of dpkg-buildflags, and
# DEB_BUILD_OPTIONS works as usual.
set -eu
version=$1
tree=build/deb/consens-$version
unset MAKEFLAGS MAKELEVEL MFLAGS VARIANT WERROR PREFIX LIBDIR DESTDIR
umask 022

rm -rf build/deb
mkdir -p "$tree"
cp -R --parents Makefile config include src tests/tests.mk tests/interop/vectors.json "$tree"
cp -R config/debian "$tree"
cp config/systemd/consens.service "$tree/debian"
for unit in consens-backup.service consens-backup.timer consens-backup-hourly.timer; do
    cp "config/systemd/$unit" "$tree/debian/consens.$unit"
done
cp config/systemd/consens-sync@.service "$tree/debian/consens-client.consens-sync@.service"
{
    printf 'Copyright 2026 The consens contributors\n\n'
    fold -s -w 80 LICENSE
} >"$tree/debian/copyright"
cat >"$tree/debian/changelog" <<EOF
consens ($version) unstable; urgency=medium

  * Release $version. /usr/share/doc/consens/upgrading.md has the steps.

 -- $(sed -n 's/^Maintainer: //p' config/debian/control)  $(date -uRd "@${SOURCE_DATE_EPOCH:-$(date +%s)}")
EOF

# Without packages of debug symbols, build/deb/*.deb is what a server installs.
export DEB_BUILD_OPTIONS="noautodbgsym ${DEB_BUILD_OPTIONS:-}"
(cd "$tree" && dpkg-buildpackage --build=binary --no-sign --no-pre-clean)
ls build/deb/*.deb
