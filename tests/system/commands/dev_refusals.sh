#!/usr/bin/env bash
# Each refusal of `make run`, `make demo` and `consens dev` is one message, and its command starts a cluster when it is pasted.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
root=$(cd "$here/../.." && pwd)
unset MAKEFLAGS MAKELEVEL MFLAGS VARIANT CC DEV_MAKE_COMMAND http_proxy all_proxy ALL_PROXY no_proxy NO_PROXY
export HOME="$work/a user's \$home"
mkdir "$HOME" "$work/bin"
ln -s "$consens" "$work/bin/consens"
printf '#!/bin/sh\nexec %s -s -o locked-build "$@"\n' "$(command -v make)" >"$work/bin/make"
chmod +x "$work/bin/make"
PATH=$work/bin:$PATH
out=$work/dev.out err=$work/node-dev.log

# The advice tries bases that are 100 apart. These are those of two clusters of three.
free_ports 22 100
while ((ports[0] % 100 == 0)); do free_ports 22 100; done # the user's own cluster may be at 4000 and 5000
base=${ports[0]} next=${ports[1]}
small="OPTIONS='1 --durability none'"

enter_tree() { # a new source tree of this name, which has been built
    [ -d "$work/$1/build" ] || mkdir -p "$work/$1/build"
    cd "$work/$1" || exit 1
    ln -s "$root"/{Makefile,config,src,tests} . && ln -s "$consens" build/consens
}

has_begun() { grep -qE 'ready\.$|"nodes"' "$out" || ! kill -0 "$dev" 2>/dev/null; }
begin() { # command
    : >"$out"
    bash -c "exec env $1" >"$out" 2>"$err" <"${input:-/dev/null}" &
    dev=$!
    helpers+=("$dev")
    until_true 60 has_begun
    address=$(grep -om1 'http://[a-z0-9.]*:[0-9]*' "$out" | head -n 1)
}
end() { kill "$dev" && wait "$dev" 2>/dev/null; } # make waits for its child
serves() { # what, command
    begin "$2"
    is "$1 serves" created "$(insist "$address/key" -XPUT -d value)"
}

# refuses COMMAND CODE REASON ADVICE. The code of make is 2.
refuses() {
    local message
    message=$(timeout 60 bash -c "$1" 2>&1 </dev/null)
    is "$1 exits with $2" "$2" $?
    message=$(grep -v '^make: ' <<<"$message")
    like 'it gives the reason' "^consens dev: .*$3.*, run:$" "$message"
    is 'and then only a command' "  $4" "$(tail -n +2 <<<"$message")"
    advice=$(tail -n 1 <<<"$message")
}
advises() { refuses "$@" && serves 'the command' "$advice" && end; }

occupy() { # address, port
    local listening
    exec {listening}< <(exec /usr/bin/python3 -c '
import signal, socket, sys
held = socket.create_server((sys.argv[1], int(sys.argv[2])), family=socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET)
print(flush=True)
signal.pause()' "$@" 2>/dev/null)
    other=$!
    helpers+=("$other")
    read -ru "$listening"
}
vacate() { kill "$other" && wait "$other" 2>/dev/null; }

# ---- ports

enter_tree "Zoë's tree"
occupy 0.0.0.0 $((base + 22000))
advises "make run PORT=$base OPTIONS='--durability none'" 2 "port $((base + 22000)) of n3 .* in use" \
    "make run OPTIONS='--durability none' PORT=$next"
like 'it has three nodes' '^3 nodes are ready' "$(<"$out")"
vacate

enter_tree ipv6
if occupy ::1 "$base"; then # the machine has IPv6
    refuses "consens dev 1 --port $base --data 'a b' --log-level warn --adopt --kill 1" 69 "port $base of n1 .* in use" \
        "consens dev 1 --data 'a b' --port $next --log-level warn --adopt --kill 1"
    is 'nothing is left behind' 'Makefile build config src tests' "$(LC_ALL=C && echo *)"
    vacate
fi

# ---- the environment, a second start, and other members

enter_tree twice
mkfifo typed
exec 7<>typed
input=typed serves 'with variables of other programs, make run' "PORT=1 DATA=/none OPTIONS=--none CLUSTER=x JOIN=x CONSENS_DATA=/none \
    CONSENS_CONFIG=/none ETCD_NAME=x all_proxy=http://127.0.0.1:1 make run PORT=$base OPTIONS='--durability none 1'"
until_true 10 grep -q no_proxy= "$err"
is 'the hint takes curl past the proxy' value \
    "$(all_proxy=http://127.0.0.1:1 bash -c "$(grep no_proxy= "$err"); curl -sS -m 10 $address/key" 2>&1)"
first=$dev config=$(<consens-dev/consens.cfg)
out=$work/second.out err=$work/node-second.log advises "make run PORT=$base $small" 2 'in use by a running node' \
    "make run $small PORT=$next DATA=./consens-dev-2"
refuses "consens dev --port $next" 73 'in use by a running node' "consens dev --data ./consens-dev-3 --port $next"
is 'the first cluster keeps its file' "$config" "$(<consens-dev/consens.cfg)"
echo add >&7
until_true 30 grep -q 'n2 has joined' "$out"
dev=$first end
begin "make run PORT=$next OPTIONS='--durability none'"
is 'make run starts the changed members on other ports, with their data' '2 value' \
    "$(grep -c ' pid ' "$out") $(insist "$address/key")"
end
advises "consens dev 1 --port $base --durability none" 2 'holds a cluster of 2, not 1' \
    "consens dev 1 --data ./consens-dev-3 --port $base --durability none"

refuses "ulimit -n 256; consens dev --port $base" 71 'open files' 'sudo prlimit --pid $$ --nofile=4096'

# ---- directories

enter_tree file
echo mine >consens-dev
advises "cd / && make -C '$PWD' run PORT=$base $small" 2 'Not a directory' \
    "make -C '$(pwd -P)' run $small PORT=$base DATA=./consens-dev-2"
is 'the file is unchanged' mine "$(<consens-dev)"

truncate -s 0 consens-dev-2/n1/superblock
timeout 60 consens dev --port "$base" --durability none --data consens-dev-2 2>"$err" >"$out" </dev/null
is 'a damaged directory exits with 65' 65 $?
serves 'the command after the log' "$(tail -n 1 "$err")" && end

enter_tree 'a "tree"'
home="'$work/a user'\\''s \$home"
advises "make run PORT=$base $small" 2 'has a double quote' "make run $small PORT=$base DATA=$home/consens-dev-2'"
rm -r "${HOME:?}"/*

enter_tree demo
refuses "make demo TMPDIR=none 2>&1 | grep -v '^demo: '" 0 'none/consens-dev-.* cannot be created' "make demo TMPDIR='none' PORT=0 TMPDIR=."
is 'the demo works then, also with a proxy' 'demo: it works' "$(all_proxy=http://127.0.0.1:1 bash -c "$advice" 2>&1 | tail -n 1)"

can_preload || exit 0
gcc -shared -fPIC -o "$work/bin/odd_disks.so" "$here/commands/odd_disks.c" || exit 1
mkdir -p "$work/on-cdrom/build"
export LD_LIBRARY_PATH=$work/bin${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH} LD_PRELOAD=odd_disks.so ASAN_OPTIONS=verify_asan_link_order=0

enter_tree on-nfs
advises "make run PORT=$base $small" 2 'network file system' "make run $small PORT=$base DATA=$home/consens-dev-2'"
enter_tree on-cdrom
refuses "consens dev --port $base" 73 'Read-only' "consens dev --data $home/consens-dev-3' --port $base"
enter_tree on-share
refuses "consens dev --port $base" 73 'cannot sync' "consens dev --data $home/consens-dev-3' --port $base"
enter_tree on-small
refuses "consens dev --port $base" 74 'needs 656 MiB' "consens dev --data $home/consens-dev-3' --port $base"

enter_tree on-windows
serves 'on a Windows drive, make run' "make run PORT=$base OPTIONS=1"
until_true 10 grep -q 'on a 9P file system' "$err"
is 'the node warns' 0 $?
end
begin "make run PORT=$base OPTIONS='--log-level info'"
like 'and does without direct I/O' 'direct_io=0' "$(<"$err")"
is 'the next start has the data' value "$(insist "$address/key")"
end
