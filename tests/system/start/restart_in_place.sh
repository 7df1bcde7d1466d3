#!/usr/bin/env bash
# A node that restarts in place gets its ports again, however late libzmq's threads close them.
# needs: time; quicker: none, as only the real libzmq closes on other threads
# shellcheck source=tests/system/restores/lib_orders.sh
. "$(dirname "$0")/../restores/lib_orders.sh"

"${CC:-gcc}" -shared -fPIC -o late_close.so -x c - <<'END'
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
int close(int descriptor)
{
    int is_listening = 0;
    socklen_t bytes = sizeof is_listening;
    getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &bytes);
    if (is_listening && syscall(SYS_gettid) != getpid()) {
        usleep(500000);
    }
    return syscall(SYS_close, descriptor);
}
END
up 0 1 2
like 'a cluster is founded' '^0 ' "$(order)"
"$consens" put k v >out
"$consens" snapshot save backup >out
wipe 0 1 2
for i in 0 1 2; do LD_PRELOAD=$work/late_close.so ASAN_OPTIONS=verify_asan_link_order=0 start "$i"; done
like 'its backup is restored' '^0 ' "$(order --from backup --wait 30s)"
like '... by a restart in place' 'event=stopped exit=75' "$(cat node-?.log)"
for i in 0 1 2; do is "node $i serves it" v "$(at "$i" get k)"; done
