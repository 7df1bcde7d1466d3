#!/usr/bin/env bash
# A node refuses to start with a libzmq that bypasses the program's listen(), connect(), accept4() or recv(),
# and on a system without SO_COOKIE.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
free_ports 1
read -r soname library < <(ldd "$consens" | awk '/libzmq/ { print $1, $3 }')

# Copies libzmq into the directory NEW, and makes the copy import NEW in place of OLD.
copy_library() { # OLD NEW
    mkdir "$2" && "$here/start/change_import.py" "$library" "$2/$soname" "$1" "$2"
}
refuses() { # OLD NEW [NAME=VALUE...]
    local out
    out=$(timeout 30 env PORT="${ports[0]}" LD_LIBRARY_PATH="$work/$2" "${@:3}" "$consens" server 2>&1)
    is "$2 for $1: exit code" 71 $?
    like "the message names the library, the function and a remedy" \
        "libzmq [0-9.]+ \($work/$2/$soname\) bypasses the $1\(\) .* Install " "$out"
    is "no data directory was made" "" "$(compgen -G 'consens-data*')"
}

copy_library recv read
refuses recv read

# libc has no other names for the other three, so a second library supplies them.
"${CC:-gcc}" -shared -fPIC -o direct.so -x c - <<'END'
#include <sys/syscall.h>
#include <unistd.h>
int direct(int listener, void *address, void *bytes, int flags)
{
    return syscall(SYS_accept4, listener, address, bytes, flags);
}
int opens(int listener, int backlog)
{
    return syscall(SYS_listen, listener, backlog);
}
int dials(int socket, void *address, unsigned bytes)
{
    return syscall(SYS_connect, socket, address, bytes);
}
END
copy_library connect dials
refuses connect dials LD_PRELOAD="$work/direct.so"
copy_library accept4 direct
refuses accept4 direct LD_PRELOAD="$work/direct.so"
copy_library listen opens
refuses listen opens LD_PRELOAD="$work/direct.so"

"${CC:-gcc}" -shared -fPIC -o no_cookie.so -x c - <<'END'
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
int getsockopt(int socket, int level, int name, void *value, socklen_t *bytes)
{
    errno = ENOPROTOOPT;
    return level == SOL_SOCKET && name == SO_COOKIE ? -1 : syscall(SYS_getsockopt, socket, level, name, value, bytes);
}
END
out=$(timeout 30 env PORT="${ports[0]}" LD_PRELOAD="$work/no_cookie.so" "$consens" server 2>&1)
like 'without SO_COOKIE, the node names it and does not start' '^71 .*lacks the socket option SO_COOKIE' "$? $out"

copy_library recv recv
start 0 LD_LIBRARY_PATH="$work/recv"
until_true 30 is_ready 0
is "an unchanged copy passes" 0 $?
is "and the test leaves nothing in the log" "" "$(grep -E 'self_test|refused|connection' node-0.log)"
