#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall
#include "net/overrides/seam.h"

#include "base/limits/socket_memory.h"
#include "net/handshake/peer_tcp.h"
#include "net/handshake/preauth_limit.h"

#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

// No descriptor has this number. poll() returns at once for it, after which civetweb calls recv().
// All other calls fail with EBADF, which civetweb ignores.
enum { NO_SOCKET = INT_MAX };

enum { TEST_TURNS = 8 }; // during the test, one of so many calls of recv() reads

static thread_local int *caught_socket;
static thread_local bool (*own_admit)(void *context);
static thread_local size_t (*own_receive)(void *context, void *out, size_t bytes);
static thread_local void *own_context;

static atomic_bool is_testing;
static atomic_uint recv_count; // during the test
static atomic_bool has_listened;
static atomic_bool has_connected;
static atomic_bool has_accepted;

// The C names differ from the symbols, because libc's headers define some of these inline.
#define REPLACES(symbol) __asm__(symbol) __attribute__((used, visibility("default")))

int seam_listen(int descriptor, int backlog) REPLACES("listen");
int seam_connect(int descriptor, const struct sockaddr *to, socklen_t bytes)
    REPLACES("connect");
int seam_accept(int descriptor, struct sockaddr *out, socklen_t *bytes)
    REPLACES("accept");
int seam_accept4(int descriptor, struct sockaddr *out, socklen_t *bytes, int flags)
    REPLACES("accept4");
ssize_t seam_recv(int descriptor, void *out, size_t bytes, int flags) REPLACES("recv");

void seam_catch_listen(int *out_socket)
{
    caught_socket = out_socket;
}

void seam_replace_accept(bool (*admit)(void *context), void *context)
{
    own_admit = admit;
    own_context = context;
}

void seam_replace_recv(size_t (*receive)(void *context, void *out, size_t bytes),
                       void *context)
{
    own_receive = receive;
    own_context = context;
}

// NULL without a sanitizer. TSan reports false races on a socket whose creation it has not seen.
int sanitizer_accept4(int descriptor,
                      void *out,
                      socklen_t *bytes,
                      int flags) __asm__("__interceptor_accept4") __attribute__((weak));

int seam_accept_client(int descriptor, struct sockaddr_storage *out_address)
{
    const int flags = SOCK_NONBLOCK | SOCK_CLOEXEC;
    socklen_t bytes = sizeof *out_address;
    return sanitizer_accept4 != nullptr
               ? sanitizer_accept4(descriptor, out_address, &bytes, flags)
               : (int)syscall(SYS_accept4, descriptor, out_address, &bytes, flags);
}

int seam_listen(int descriptor, int backlog)
{
    if (caught_socket == nullptr) {
        atomic_store(&has_listened, true);
        socket_memory_limit_listener(descriptor); // also libzmq's
        peer_tcp_before_listen(descriptor);
        return (int)syscall(SYS_listen, descriptor, backlog);
    }
    *caught_socket = descriptor;
    caught_socket = nullptr;
    return 0;
}

int seam_connect(int descriptor, const struct sockaddr *to, socklen_t bytes)
{
    atomic_store(&has_connected, true);
    peer_tcp_before_connect(descriptor);
    return (int)syscall(SYS_connect, descriptor, to, bytes);
}

int seam_accept(int descriptor, struct sockaddr *out, socklen_t *bytes)
{
    if (own_admit == nullptr) {
        return seam_accept4(descriptor, out, bytes, 0);
    }
    if (own_admit(own_context)) {
        return NO_SOCKET;
    }
    errno = EAGAIN;
    return -1;
}

void seam_begin_test(void)
{
    has_listened = has_connected = has_accepted = false;
    recv_count = 0;
    is_testing = true;
}

const char *seam_end_test(void)
{
    is_testing = false;
    return !has_listened     ? "listen"
           : !has_connected  ? "connect"
           : !has_accepted   ? "accept4"
           : recv_count == 0 ? "recv"
                             : nullptr;
}

int seam_accept4(int descriptor, struct sockaddr *out, socklen_t *bytes, int flags)
{
    atomic_store(&has_accepted, true);
    return preauth_limit_accept(descriptor, out, bytes, flags);
}

// libzmq's calls arrive here too, and go to the preauth limit of its handshakes. The code in net
// calls read(), which the sanitizers check.
ssize_t seam_recv(int descriptor, void *out, size_t bytes, int flags)
{
    if (descriptor != NO_SOCKET || own_receive == nullptr) {
        if (atomic_load(&is_testing) &&
            atomic_fetch_add(&recv_count, 1) % TEST_TURNS != 0) {
            errno = EAGAIN;
            return -1;
        }
        return preauth_limit_recv(descriptor, out, bytes, flags);
    }
    return (ssize_t)own_receive(own_context, out, bytes);
}
