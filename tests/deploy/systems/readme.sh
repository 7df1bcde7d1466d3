#!/usr/bin/env bash
# readme.sh SYSTEM: README's two commands, on a new root of root.sh and in a tree that has never been built.
# Each command first installs its packages, through sudo, and then runs without a network.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../../system/lib.sh"
cd "$here/../.." || exit 1
system=${1:?usage: readme.sh debian13|oldest|unstable}
inside() { tests/deploy/systems/root.sh "$system" "$@"; }

must() { # WHAT, the arguments of root.sh. The output stays in $work/step.log.
    inside "${@:2}" >"$work/step.log" 2>&1
    local code=$?
    is "$1 (at $SECONDS s)" 0 $code
    [ $code = 0 ] || { tail -n 200 "$work/step.log" && exit 1; }
}

must 'a new system installs what make run needs' --new --online make deps
# shellcheck disable=SC2016 # for the shell inside
must 'make run serves the first example' bash -c '
    make run >run.log 2>&1 &
    until curl -fs localhost:5000/-/ready; do kill -0 $! && sleep 1 || { cat run.log; exit 1; }; done
    . tests/system/lib_examples.sh
    shown "$(tests/tools/block.sh README.md "curl -XPUT")" >answers
    diff answers <(sed -n "/^...text$/,/^...$/p" README.md | sed "1d; /^...$/Q") && ! grep "warning:" run.log'
must 'the system installs what make check needs' --online make deps-check

# shellcheck disable=SC2016 # fields of dpkg
versions=$(inside sh -c 'gcc -dumpfullversion; nproc; stat -fc %T /tmp; dpkg-query -Wf "\${Package}=\${Version} " \
    libnghttp2-dev "libmsgpack*-dev" libprotobuf-c-dev libjansson-dev libssl-dev libcmocka-dev libc6 curl python3' | xargs)
echo "gcc, cores, /tmp and packages: $versions"
case $system in
oldest) like 'the versions are the oldest' 'jansson-dev=2\.13.*nghttp2-dev=1\.43.*protobuf-c-dev=1\.3\.3' "$versions" ;;
*) like 'the cores are as asked, and /tmp is in memory' " ${CORES:-[0-9]+} tmpfs " "$versions" ;;
esac

must 'make check passes' make check
tail -n 8 "$work/step.log"
