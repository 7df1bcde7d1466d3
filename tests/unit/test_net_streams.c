// also under: tsan
// The life of a stream's descriptor. test_http_watch.c tests streams through the server.
#include "net/http/streams.h"

#include "base/limits/memory.h"
#include "base/limits/starvation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATIENCE_MS = 10000, DESCRIPTORS_MAX = 64 };

static int destroyed; // eventfd

static const struct http_reply *refuse_at_once(struct http_stream *stream,
                                               uint64_t waited_ms)
{
    static const struct http_reply gone = {.status = 410};
    (void)stream;
    (void)waited_ms;
    return &gone;
}

static void note_destroyed(struct http_stream *stream)
{
    mux_stream_close(&stream->mux_stream);
    (void)eventfd_write(destroyed, 1);
}

// True if an epoll instance of this process has the socket, under any descriptor.
static bool is_polled(int socket)
{
    struct stat status;
    char wanted[64];
    char line[256];
    bool is_found = false;
    assert_int_equal(fstat(socket, &status), 0);
    (void)snprintf(wanted, sizeof wanted, " ino:%lx ", (unsigned long)status.st_ino);
    for (int descriptor = 0; descriptor < DESCRIPTORS_MAX; descriptor++) {
        (void)snprintf(line, sizeof line, "/proc/self/fdinfo/%d", descriptor);
        FILE *file = fopen(line, "re");
        if (file == nullptr) {
            continue;
        }
        while (fgets(line, sizeof line, file) != nullptr) {
            is_found = is_found || strstr(line, wanted) != nullptr;
        }
        (void)fclose(file);
    }
    return is_found;
}

// Otherwise the client's disconnect would deliver an event for freed memory.
static void a_stream_that_ends_before_its_worker_closes_is_no_longer_polled(void **state)
{
    (void)state;
    int ends[2];
    struct refusal refusal;
    struct http_stream source = {.begin = refuse_at_once, .destroy = note_destroyed};
    struct streams *streams = streams_start(nullptr);
    destroyed = eventfd(0, EFD_CLOEXEC);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    struct connection connection = {.descriptor = ends[0]};
    assert_true(streams_add(streams, &connection, &source, STREAM_CHUNKED, &refusal));
    struct pollfd waited = {.fd = destroyed, .events = POLLIN};
    assert_int_equal(poll(&waited, 1, PATIENCE_MS), 1);
    assert_false(is_polled(ends[0]));
    streams_stop(&streams);
    (void)close(ends[0]);
    (void)close(ends[1]);
    (void)close(destroyed);
}

static const struct http_reply *accept_at_once(struct http_stream *stream,
                                               uint64_t waited_ms)
{
    static struct http_reply endless = {.status = 200};
    (void)waited_ms;
    endless.stream = stream;
    return &endless;
}

static enum http_flow read_zeros(struct http_stream *stream, struct cs_buffer *out)
{
    static const uint8_t zeros[64 * 1024];
    (void)stream;
    buffer_append(out, zeros, sizeof zeros);
    return HTTP_FLOW_MORE;
}

static void an_unread_stream_ends_while_watchers_starve(void **state)
{
    (void)state;
    enum { REPORT_MS = 10 };
    int ends[2];
    struct refusal refusal;
    struct http_stream source = {.begin = accept_at_once,
                                 .read = read_zeros,
                                 .destroy = note_destroyed};
    struct streams *streams = streams_start(nullptr);
    destroyed = eventfd(0, EFD_CLOEXEC);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    struct connection connection = {.descriptor = ends[0]};
    assert_true(streams_add(streams, &connection, &source, STREAM_KEEP_ALIVE, &refusal));
    struct pollfd waited = {.fd = destroyed, .events = POLLIN};
    for (int ms = 0; poll(&waited, 1, REPORT_MS) == 0; ms += REPORT_MS) {
        assert_true(ms < PATIENCE_MS);
        starvation_report();
    }
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
    streams_stop(&streams);
    (void)close(ends[0]);
    // Its reply is incomplete, so its connection must not serve another request.
    assert_int_equal(poll(&(struct pollfd){.fd = ends[1], .events = POLLHUP}, 1, 0), 1);
    (void)close(ends[1]);
    (void)close(destroyed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stream_that_ends_before_its_worker_closes_is_no_longer_polled),
        cmocka_unit_test(an_unread_stream_ends_while_watchers_starve),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
