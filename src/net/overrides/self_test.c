#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): dladdr
#include "net/overrides/self_test.h"

#include "base/entropy.h"
#include "base/log.h"
#include "base/socket.h"
#include "net/handshake/inbox.h"
#include "net/handshake/zap.h"
#include "net/overrides/seam.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <zmq.h>

#define NAME "consens-self-test-"

enum {
    ENDPOINT_BYTES = 64,
    // Several short waits, so that a process that was paused does not fail the test.
    WAIT_MS = 1000,
    WAITS_MAX = 10,
};

// libzmq accepts and reads Unix sockets as it does TCP. An abstract one needs no port, no loopback
// interface and no file. False: errno says why the sockets are not connected.
static bool send_message(void *sender, void *receiver)
{
    const int linger_ms = 0;
    char endpoint[ENDPOINT_BYTES];
    (void)snprintf(endpoint, sizeof endpoint, "ipc://@" NAME "%016llx",
                   (unsigned long long)entropy_draw_u64());
    return sender != nullptr && receiver != nullptr &&
           zmq_setsockopt(sender, ZMQ_LINGER, &linger_ms, sizeof linger_ms) == 0 &&
           zmq_bind(receiver, endpoint) == 0 && zmq_connect(sender, endpoint) == 0 &&
           zmq_send(sender, "", 0, ZMQ_DONTWAIT) == 0;
}

// NULL: the message has arrived, and names the socket that it came from.
static const char *receive_message(void *receiver)
{
    zmq_pollitem_t item = {.socket = receiver, .events = ZMQ_POLLIN};
    int waits = 0;
    while (waits < WAITS_MAX && zmq_poll(&item, 1, WAIT_MS) != 1) {
        waits++;
    }
    zmq_msg_t message;
    struct sockaddr_un local = {};
    socklen_t bytes = sizeof local;
    (void)zmq_msg_init(&message);
    bool has_arrived = zmq_msg_recv(&message, receiver, ZMQ_DONTWAIT) == 0;
    (void)getsockname(zmq_msg_get(&message, ZMQ_SRCFD), (struct sockaddr *)&local,
                      &bytes);
    // A message has no properties if libc's getnameinfo() fails for a Unix socket.
    bool is_named = zmq_msg_gets(&message, "Peer-Address") == nullptr ||
                    memcmp(local.sun_path + 1, NAME, strlen(NAME)) == 0;
    (void)zmq_msg_close(&message);
    if (!has_arrived) {
        return "does not resume a connection that this program has paused";
    }
    return is_named ? nullptr : "does not name a message's connection in ZMQ_SRCFD";
}

static bool report_flaw(const char *flaw, struct error *out_error)
{
    int version[3] = {};
    Dl_info library = {};
    zmq_version(&version[0], &version[1], &version[2]);
    bool has_file = dladdr(dlsym(RTLD_DEFAULT, "zmq_version"), &library) != 0;
    return error_set(
        out_error,
        "libzmq %d.%d.%d (%s) %s, so the node cannot protect its ZeroMQ ports. "
        "Install the libzmq that this node ran with before (4.3.4 and 4.3.5 work), "
        "or a later consens, and check that neither LD_LIBRARY_PATH nor LD_PRELOAD "
        "selects another library",
        version[0], version[1], version[2],
        has_file ? library.dli_fname : "linked statically", flaw);
}

static bool test_connection(void *sender, void *receiver, struct error *out_error)
{
    seam_begin_test();
    if (!send_message(sender, receiver)) {
        (void)seam_end_test();
        log_line(LOG_LEVEL_WARN,
                 "event=self_test_skipped error=\"%s\" meaning=\"the node needs a Unix "
                 "socket to test that its limits apply to libzmq; allow AF_UNIX\"",
                 zmq_strerror(errno));
        return true;
    }
    const char *flaw = receive_message(receiver);
    const char *bypassed = seam_end_test();
    struct error bypass = {};
    if (bypassed != nullptr) {
        (void)error_set(&bypass, "bypasses the %s() of this program", bypassed);
        flaw = bypass.text;
    }
    return flaw == nullptr || report_flaw(flaw, out_error);
}

// If there is no socket to ask, the node's own ports report why.
static bool has_socket_cookies(void)
{
    int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) {
        return true;
    }
    const bool has_cookie = socket_identity(probe) != 0;
    (void)close(probe);
    return has_cookie;
}

bool self_test_libzmq(void *zmq_context, struct error *out_error)
{
    if (!has_socket_cookies()) {
        return error_set(out_error,
                         "this system lacks the socket option SO_COOKIE, so the node "
                         "cannot limit its connections. Run it on Linux 4.18 or later, "
                         "and not under an emulator such as qemu-user");
    }
    if (!inbox_prepare_context(zmq_context)) {
        return report_flaw("lacks the option ZMQ_ZERO_COPY_RECV", out_error);
    }
    void *sender = zmq_socket(zmq_context, ZMQ_PUSH);
    void *receiver = zmq_socket(zmq_context, ZMQ_PULL);
    bool has_passed =
        receiver == nullptr || zap_enforce_domain(receiver)
            ? test_connection(sender, receiver, out_error)
            : report_flaw("lacks the option ZMQ_ZAP_ENFORCE_DOMAIN", out_error);
    (void)zmq_close(sender);
    (void)zmq_close(receiver);
    return has_passed;
}
