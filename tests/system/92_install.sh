#!/usr/bin/env bash
# After `make install` everything works as shown: the example of client.h is built and run,
# the man page and the completions are sound. `make install` takes what `make` has built, and
# `make uninstall` removes it. All this happens to a /usr/local and /etc of this script's own.
# needs: root
[ -n "${is_inside:-}" ] || exec unshare --mount env is_inside=1 bash "$0"
. "$(dirname "$0")/lib.sh"
unset PREFIX LIBDIR DESTDIR PKG_CONFIG_PATH LD_LIBRARY_PATH
to=/usr/local
mount --bind -o ro "$to" /mnt # the compiler may be there
PATH=${PATH//$to\/bin/$to/bin:/mnt/bin}
mount -t tmpfs tmpfs "$to"
cp -a /etc "$work/etc" && mount --bind "$work/etc" /etc # the loader's cache is there
variant=$(basename "$(dirname "$(readlink -f "${CONSENS:-build/release/consens}")")")
build=(make --no-print-directory WERROR="${WERROR:-}" VARIANT="$variant" CC="${CC:-gcc}"
    CPPFLAGS="${CPPFLAGS:-}" CFLAGS="${CFLAGS:-}" LDFLAGS="${LDFLAGS:-}" LTO="${LTO:-1}")
(umask 077 && "${build[@]}" install) >"$work/install.log" 2>&1
is 'make install' 0 $?
is 'everybody can read it, whatever the umask' '' "$(find "$to" ! -type l ! -perm -o=r)"
[ -x "$to/bin/consens" ] || cat "$work/install.log"
is 'the program runs' "$("$consens" version)" "$("$to/bin/consens" version)"
is 'its help names its manuals' "Manuals: $to/share/doc/consens/README.md" "$("$to/bin/consens" help | tail -n 1)"
like 'the unit starts that program' "^ExecStart=\"$to/bin/consens\" server" "$(cat "$to/lib/systemd/system/consens.service")"

# ---- the example
sed -n '/^ \*     #include <consens/,/^ \*     }$/s/^ \*\(     \)\{0,1\}//p' \
    "$to/include/consens/client.h" >"$work/example.c"
lines=$(wc -l <"$work/example.c")
below 'the example is short' 36 "$lines"
command=$(sed -n 's/.*Compile with `\(cc example.c .*\)`:$/\1 -o example/p' "$to/include/consens/client.h")
(cd "$work" && eval "$command")
is "it builds as client.h says: $command" 0 $?
read -ra flags < <(pkg-config --cflags consens)
read -ra shared < <(pkg-config --libs consens)
strict=(-std=c11 -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror)
${CC:-gcc} "${strict[@]}" "${flags[@]}" "$work/example.c" -o "$work/shared" "${shared[@]}"
is 'it compiles, shared' 0 $?
${CC:-gcc} "${strict[@]}" "${flags[@]}" "$work/example.c" -o "$work/static" \
    "$to/lib/libconsens.a" -lzmq -pthread
is 'it compiles, static' 0 $?
is 'pkg-config knows what a static one needs' yes \
    "$(pkg-config --static --libs consens 2>&1 | grep -q -- '-lzmq' && echo yes)"
printf '#include <consens/client.h>\nint main() { return consens_code_word(CONSENS_OK) == nullptr; }\n' \
    >"$work/plus.cpp"
g++ -std=c++17 -Wall -Wextra -Wpedantic -Werror "${flags[@]}" "$work/plus.cpp" -o "$work/plus" \
    "${shared[@]}"
is 'and so does C++' 0 $?
like 'the shared one wants libconsens.so.0' 'NEEDED +libconsens.so.0' "$(objdump -p "$work/shared")"
is 'the static one does not' '' "$(objdump -p "$work/static" | grep libconsens)"

free_ports 1
start_all
until_true 20 all_ready
endpoint=tcp://127.0.0.1:$((ports[0] + 20000))
is 'it runs' $'created: created\nmydata, revision 1' "$("$work/example" "$endpoint")"
is 'it runs, static' $'updated: updated\nmydata, revision 2' "$("$work/static" "$endpoint")"
like 'a wrong endpoint is refused with a message' 'invalid endpoint' "$("$work/shared" localhost 2>&1)"

# ---- the transaction of client.h
cat >"$work/txn.c" <<C
#include <consens/client.h>
#include <stdio.h>
int main(void)
{
    char error[256];
    consens_client_t *client = consens_client_new("$endpoint", error, sizeof error);
    consens_request_t *txn, *put_a = consens_request_put("a", 1, "new", 3), *delete_b = consens_request_delete("b", 1);
    $(sed -n '/^ \*     txn = /,/^ \*\//s/^ \*     //p' "$to/include/consens/client.h")
    puts(consens_future_get(consens_send(client, txn))->word);
}
C
${CC:-gcc} "${strict[@]}" "${flags[@]}" "$work/txn.c" -o "$work/txn" "${shared[@]}"
is "the header's transaction writes two keys, once" 'created, ok, new, not found, precondition_failed' \
    "$(put 0 b old), $("$work/txn"), $(get 0 a), $(get 0 b), $("$work/txn")"

# ---- what the libraries show
for library in so.0 a; do
    [ "$library" = a ] && dynamic='' || dynamic=-D
    is "libconsens.$library shows consens_* only" '' \
        "$(nm $dynamic -g --defined-only "$to/lib/libconsens.$library" |
            awk 'NF == 3 && $3 !~ /^consens_/ { print $3 }')"
done
grep -o 'consens_[a-z_]*(' "$to/include/consens/client.h" | tr -d '(' | sort -u |
    while read -r name; do
        grep -q "^CONSENS_API.*$name\|^$name(" "$to/include/consens/client.h" && echo "$name"
    done | sort -u >"$work/declared"
nm -D --defined-only "$to/lib/libconsens.so.0" | awk '{ print $3 }' | sort >"$work/shown"
is 'and all that the header declares' '' "$(comm -3 "$work/declared" "$work/shown")"
is 'the header names no other library' '' \
    "$(grep -niE '\bzmq_|msgpack_|include <(zmq|msgpack)' "$to/include/consens/client.h")"

# ---- the links of the manuals
is 'the links between the installed manuals resolve' '' "$(find "$to/share/doc" -name '*.md' -exec tests/tools/docs.py {} + 2>&1)"

# ---- man page and completions
share=$to/share
is 'the man page has no fault' '' "$(mandoc -T lint "$share/man/man1/consens.1" 2>&1)"
page=$(mandoc -T ascii "$share/man/man1/consens.1" | col -bx)
bash=$share/bash-completion/completions/consens
commands=$(bash -c '. "$1"; COMP_WORDS=(consens "") COMP_CWORD=1; _consens; echo "${COMPREPLY[@]}"' - "$bash")
like 'bash completes commands' '(^| )get( .*)? put( |$)' "$commands"
missing=
for command in $commands; do
    grep -qE "^ +consens $command( |\$)" <<<"$page" || missing+=" $command"
done
is 'the synopsis has every command' '' "$missing"
like 'the options are those of the help' '--exit-code +exit with 1 if the preview shows a difference' "$page"
is 'bash completes files after --file' "$work/example.c" \
    "$(bash -c '. "$1"; COMP_WORDS=(consens put k --file "$2") COMP_CWORD=4; _consens; echo "${COMPREPLY[@]}"' \
        - "$bash" "$work/example.")"
is 'nothing is offered for the value of an option' '' \
    "$(bash -c '. "$1"; COMP_WORDS=(consens get --timeout "") COMP_CWORD=3; _consens; echo "${COMPREPLY[@]}"' \
        - "$bash")"
zsh -n "$share/zsh/site-functions/_consens"
is 'zsh reads its completion' 0 $?
is 'also by source, as help shows it' _consens \
    "$(zsh -fc 'autoload -U compinit; compinit -uD; source $1; echo $_comps[consens]' - \
        "$share/zsh/site-functions/_consens" 2>&1)"
fish -n "$share/fish/vendor_completions.d/consens.fish"
is 'fish reads its completion' 0 $?
like 'fish completes commands' '^get' \
    "$(fish --no-config -c "source $share/fish/vendor_completions.d/consens.fish; complete -C 'consens ge'")"
is 'and files after --file' "$work/example.c" \
    "$(fish --no-config -c "source $share/fish/vendor_completions.d/consens.fish; complete -C 'consens put k --file $work/example.'")"

# ---- uninstall
touch "$to/lib/pkgconfig/other.pc"
"${build[@]}" uninstall >"$work/uninstall.log" 2>&1
is 'make uninstall leaves what others installed' "$to/lib/pkgconfig/other.pc" \
    "$(find "$to" -type f -o -type l)"

# ---- with which compiler and flags: in a copy of the sources, with tools that only note the calls
tree=$work/tree
mkdir "$tree" "$work/tools"
cp -r --parents Makefile config include src/main.c src/base src/client src/etcd/proto/etcd.proto \
    tests/tests.mk tests/interop tests/unit/support tests/lincheck loadtest "$tree"
cat >"$work/tools/cc" <<'SH'
#!/bin/sh
# Understands --version and -o.
case " $* " in
*' --version '* | *' -dumpmachine '* | *' -print-'* | *' -Wl,--help '*) exit 0 ;;
*' -o /dev/null '*) exit 0 ;;
esac
echo "$*" >>"$CALLS"
while [ "$1" != -o ]; do shift; done
printf '#!/bin/sh\necho "  get  a command for the man page"\n' >"$2" && chmod +x "$2"
SH
printf '#!/bin/sh\n[ "$1" != -r ] || touch "$3"\n' >"$work/tools/ld"
printf '#!/bin/sh\n' >"$work/tools/objcopy"
chmod +x "$work"/tools/*
cat >"$tree/config/deps.sh" <<'SH'
#!/bin/sh
# Finds what `make deps` installs, once that has run. tools/deps.sh tests the real one.
[ "$1" = --check ] || touch "$CALLS.deps"
[ -e "$CALLS.deps" ] && [ "$*" != '--check test' ] || { echo "missing: $*" && exit 1; }
SH
export CALLS=$work/calls
own() { (unset MAKEFLAGS MAKELEVEL MFLAGS WERROR VARIANT LTO && cd "$tree" &&
    PATH=$work/tools:$PATH make --no-print-directory "$@") >"$work/own.log" 2>&1; }

own CC=cc
is 'without the packages make fails' 2 $?
is '... and says so once' 'missing: --check run' "$(grep missing "$work/own.log")"
is '... before it compiles anything' no "$([ -e "$CALLS" ] && echo yes || echo no)"
own -j2 run CC="$work/tools/cc" CFLAGS='-O3 -DMINE="a b"'
is 'make run installs them first' 0 $?
calls=$(wc -l <"$CALLS")
here_to="$work/a root" prefix='/opt/my consens' library='/opt/my consens/lib/x86_64-linux-gnu'
others_own() { CC=false CFLAGS=-O0 own "$@" DESTDIR="$here_to" PREFIX="$prefix" LIBDIR="$library"; }
own -n CC=false # changes nothing
others_own install
is 'make install with another environment' 0 $?
is '... compiles nothing' "$calls" "$(wc -l <"$CALLS")"
export PKG_CONFIG_PATH=$here_to$library/pkgconfig
eval "flags=($(pkg-config --cflags --libs consens))"
like 'pkg-config knows paths with spaces' "^-I$prefix/include .*-L$library -lconsens$" "${flags[*]}"
like 'the page of the protocol names the vectors beside it' '`vectors.json`' \
    "$(cat "$here_to$prefix/share/doc/consens/protocol.md")"
cmp tests/interop/vectors.json "$here_to$prefix/share/doc/consens/vectors.json"
is '... which are there' 0 $?
touch "$tree/src/base/clock.c"
others_own install
like 'what has changed since is compiled with the first flags' '-O3 -DMINE=a b .*src/base/clock.c' \
    "$(tail -n +$((calls + 1)) "$CALLS")"
others_own uninstall
is 'make uninstall finds all of it' '' "$(find "$here_to" -type f -o -type l)"

# The quotes keep the tilde, as dash does.
mkdir "$work/my home"
export XDG_CACHE_HOME=${XDG_CACHE_HOME:-$HOME/.cache} # or ccache would leave files in that home
for places in 'PREFIX=~/.local:.local/bin/consens' 'PREFIX=~:lib/libconsens.a' 'DESTDIR=~/root:root/usr/local/bin/consens' \
    'LIBDIR=~/lib64:lib64/libconsens.a' 'PREFIX=~/a~:a~/bin/consens'; do
    HOME="$work/my home" own install "${places%:*}"
    is "make install ${places%:*}" yes "$([ -f "$work/my home/${places#*:}" ] && [ ! -e "$tree/~" ] && echo yes)"
    is '... writes no tilde into a file' '' "$(grep -rhE '^(prefix|libdir|ExecStart)="?~' "$work/my home" $to)"
    HOME="$work/my home" own uninstall "${places%:*}"
    is '... and make uninstall finds it' '' "$(find "$work/my home" -type f -o -type l)"
done
own -n install 'PREFIX=~root/x'
like "another user's home" "install -d \"$(echo ~root)/x/bin\"" "$(cat "$work/own.log")"
own -n install PREFIX=near/by
like 'a relative prefix becomes absolute' "prefix=/.*/near/by'" "$(cat "$work/own.log")"
own install 'PREFIX=~no-such-user/x'
like 'an unknown user is refused' '~no-such-user is no home directory' "$(cat "$work/own.log")"

own CC="$work/tools/cc" build/loadtest
is 'the packages of make deps are enough for build/loadtest' 0 $?
own CC="$work/tools/cc" build/release/tests/unit/support/nodes.o
is 'tests need more, and say so' 'missing: --check test' "$(grep missing "$work/own.log")"
