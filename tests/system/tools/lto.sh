#!/usr/bin/env bash
# Only LTO=0 on its own command line gives a benchmark or an installation a program without LTO.
# CPPFLAGS reach the compiler, and two makes take turns.
# The compiler is a mock, whose output is a script that holds its arguments.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
mkdir "$work/tree"
cp -r --parents Makefile config include src/main.c src/base/level.h src/etcd/proto/etcd.proto tests/tests.mk \
    tests/interop/vectors.json loadtest/bench "$work/tree"
cd "$work/tree" || exit 1
echo '#!/bin/sh' >config/deps.sh
cat >mock <<'SH'
#!/bin/sh
for word; do
    [ "${last:-}" != -o ] || printf '#!/bin/sh\n# %s\n' "$*" >"$word"
    last=$word
done
SH
chmod +x mock
unset MAKEFLAGS MAKELEVEL VARIANT LTO CPPFLAGS CFLAGS

build() {
    make CC=./mock LD=./mock OBJCOPY=true HOT=src/main.c DESTDIR=root PREFIX=/usr "$@" >log 2>&1 || cat log
}
has_lto() { grep -c -- -flto "$1"; }
work_done() { grep -E '^(CC|LINK) ' log; }

is 'make uses LTO' 1 "$(build && has_lto build/consens)"
is 'LTO=0 switches it off' 0 "$(build LTO=0 && has_lto build/consens)"
is '... and only links' 'LINK build/release/consens' "$(work_done)"
is 'make switches it on again' 1 "$(build && has_lto build/consens)"
is '... and then has nothing to do' '' "$(build && work_done)"
is 'an exported LTO=0 counts for make' 0 "$(LTO=0 build && has_lto build/consens)"
is 'make install follows neither it nor the last make' 1 "$(LTO=0 build install && has_lto root/usr/bin/consens)"
is 'make install LTO=0' 0 "$(build install LTO=0 && has_lto root/usr/bin/consens)"

last_lto() { grep -oE -- '-f(no-)?lto\S*' "$1" | tail -n 1; }
is "a distribution's -flto leaves the objects of libconsens plain" '-fno-lto -flto' \
    "$(build CFLAGS=-flto=auto && last_lto build/release/src/main.o) $(last_lto build/release/lto/src/main.o)"

defined() { grep -oE -- '-D(MINE|_FORTIFY_SOURCE=.)' build/release/src/main.o | xargs; }
is 'CPPFLAGS rebuild the objects' '-D_FORTIFY_SOURCE=3 -DMINE' "$(CPPFLAGS=-DMINE build && defined)"
is 'make install keeps those of the last make' '' "$(build install && work_done)"
is 'their level of fortification replaces ours' -D_FORTIFY_SOURCE=1 "$(build CPPFLAGS=-D_FORTIFY_SOURCE=1 && defined)"

# The holder stands for the build of `make check`. It must stay alive: in a PID namespace, /proc/locks omits the lock of an
# ended process, and its waiters.
is_awaited() { grep -q -- "-> FLOCK .*:$(stat -c %i build/lock) " /proc/locks; }
coproc holder { flock build/lock sh -c 'echo locked; read -r _'; }
read -r _ <&"${holder[0]}"
build run LTO=0 >/dev/null & # the mock program cannot run
until_true 30 is_awaited
is 'make run waits for another build' '0 -D_FORTIFY_SOURCE=1' "$? $(defined)"
echo unlock >&"${holder[1]}"
wait $!
is '... and then builds' -D_FORTIFY_SOURCE=3 "$(defined)"

touch loadtest/bench/grpc.py # `make check` does not require grpcio
like 'the benchmark refuses that program' 'no symbols of LTO' "$(LTO=0 ROWS=noise loadtest/bench/main.py measure 2>&1)"
echo '#!/bin/sh' >loadtest/bench/main.py
is 'make bench links it again' 1 \
    "$(LTO=0 build bench LOADTEST= MODELLED_DISK= -o build/release/loadtest-library-shared -o build/release/checked-load && has_lto build/consens)"
