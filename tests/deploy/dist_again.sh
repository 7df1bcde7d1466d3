#!/usr/bin/env bash
# dist_again.sh ARCH: a build by another user, in another directory and environment, gives the same archive. It needs root.
# shellcheck source=tests/deploy/lib_dist.sh
. "$(dirname "$0")/lib_dist.sh"
cd "$project" || exit 1
umask 077
mkdir "$work/copy"
cp -R --parents LICENSE Makefile config include src tests/tests.mk tests/interop/vectors.json "$work/copy"
chown -R nobody "$work/copy"
setpriv --reuid nobody --regid nogroup --clear-groups env -u WERROR -u MAKEFLAGS -u MAKELEVEL PATH=/usr/bin HOME=/nonexistent \
    TZ=Asia/Tokyo LC_ALL=C.UTF-8 CPPFLAGS=-D_FORTIFY_SOURCE=1 CFLAGS=-O1 make -C "$work/copy" dist ARCHES="$1" >"$work/node-make.log" 2>&1
is 'make dist' 0 $?
is 'the same bytes' "$(grep "$1" build/dist/SHA256SUMS || echo 'a first archive')" "$(cat "$work/copy/build/dist/SHA256SUMS")"
