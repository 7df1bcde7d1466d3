#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): dladdr
#include "overrides/self_test.h"

#include "base/entropy.h"
#include "base/log.h"
#include "overrides/seam.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <zmq.h>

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
    (void)snprintf(endpoint, sizeof endpoint, "ipc://@consens-self-test-%016llx",
                   (unsigned long long)entropy_draw_u64());
    return sender != NULL && receiver != NULL &&
           zmq_setsockopt(sender, ZMQ_LINGER, &linger_ms, sizeof linger_ms) == 0 &&
           zmq_bind(receiver, endpoint) == 0 && zmq_connect(sender, endpoint) == 0 &&
           zmq_send(sender, "", 0, ZMQ_DONTWAIT) == 0;
}

static void await_message(void *receiver)
{
    zmq_pollitem_t item = {.socket = receiver, .events = ZMQ_POLLIN};
    int waits = 0;
    while (waits < WAITS_MAX && zmq_poll(&item, 1, WAIT_MS) != 1) {
        waits++;
    }
}

static bool report_bypass(const char *function, struct error *out_error)
{
    int version[3] = {0};
    Dl_info library = {0};
    zmq_version(&version[0], &version[1], &version[2]);
    bool has_file = dladdr(dlsym(RTLD_DEFAULT, "zmq_version"), &library) != 0;
    return error_set(
        out_error,
        "libzmq %d.%d.%d (%s) bypasses the %s() of this program, so the node cannot "
        "limit the memory that connections to its ZeroMQ ports take. Install your "
        "distribution's libzmq 4.3.4 or 4.3.5, and check that neither LD_LIBRARY_PATH "
        "nor LD_PRELOAD selects another library",
        version[0], version[1], version[2],
        has_file ? library.dli_fname : "linked statically", function);
}

bool self_test_libzmq(void *zmq_context, struct error *out_error)
{
    void *sender = zmq_socket(zmq_context, ZMQ_PUSH);
    void *receiver = zmq_socket(zmq_context, ZMQ_PULL);
    const char *bypassed = NULL;
    (void)seam_take_unused();
    if (send_message(sender, receiver)) {
        await_message(receiver);
        bypassed = seam_take_unused();
    } else {
        log_line(LOG_LEVEL_WARN,
                 "event=self_test_skipped error=\"%s\" meaning=\"the node needs a Unix "
                 "socket to test that its limits apply to libzmq; allow AF_UNIX\"",
                 zmq_strerror(errno));
    }
    (void)zmq_close(sender);
    (void)zmq_close(receiver);
    return bypassed == NULL || report_bypass(bypassed, out_error);
}
