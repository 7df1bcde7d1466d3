#!/usr/bin/env bash
# wrap.sh DIRECTORY VERSION PROGRAM: builds packages around a finished program, with the packaging in DIRECTORY/config.
# They are left in DIRECTORY/build/deb.
set -eu
install -D "$3" "$1/src/consens"
cd "$1"
mkdir -p include tests/interop
touch tests/{tests.mk,interop/vectors.json}
rm config/debian/lib*.install
cat >Makefile <<'END'
all:
install:
	install -D src/consens $(DESTDIR)/usr/bin/consens
	install -D -m 644 config/consens.cfg $(DESTDIR)/usr/share/doc/consens/examples/consens.cfg
END
# The rules of old releases would take the libgcc that a compiler has brought along, which is in no package.
export LD_LIBRARY_PATH=/lib/x86_64-linux-gnu
DEB_BUILD_OPTIONS=nostrip config/debian/build.sh "$2" # the program may be any file
