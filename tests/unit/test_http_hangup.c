// The socket of a request, before a real civetweb.
#include "base/socket.h"
#include "unit/support/http_rig.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

static struct rig rig;

static void await_seen(uint32_t count)
{
    for (int i = 0; i < RIG_PATIENCE_MS && rig_seen_count(&rig) < count; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_int_equal(rig_seen_count(&rig), count);
}

/* Returns the connection, once the engine has the request. */
static int ask_for_lock(const char *line)
{
    uint32_t before = rig_seen_count(&rig);
    int connection = rig_connect(&rig);
    rig_send_text(connection, line);
    rig_send_text(connection, " HTTP/1.1\r\nHost: localhost\r\nIf-None-Match: *\r\n\r\n");
    await_seen(before + 1);
    return connection;
}

static void close_and_expect_cancel(int connection)
{
    uint32_t before = rig_seen_count(&rig);
    (void)close(connection);
    await_seen(before + 1);
    assert_int_equal(rig_seen(&rig)->request.command.op.number, OP_CANCEL);
}

static void the_engine_learns_the_connection_of_a_wait(void **state)
{
    (void)state;
    int connection = ask_for_lock("PUT /k?wait=60s");
    int descriptor = rig_seen(&rig)->request.descriptor;
    int idle_s = 0;
    socklen_t bytes = sizeof idle_s;
    assert_int_equal(getsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, &bytes),
                     0);
    assert_int_equal(idle_s, 10); // so TCP finds a dead machine
    assert_false(has_hung_up(descriptor));
    close_and_expect_cancel(connection);
    assert_true(has_hung_up(descriptor));
}

static void a_lock_without_wait_is_cancelled_too(void **state)
{
    (void)state;
    close_and_expect_cancel(ask_for_lock("PUT /k?ttl=30s&timeout=60s"));
}

static void a_fence_of_0_names_no_revision(void **state)
{
    (void)state;
    int connection = ask_for_lock("PUT /k?ttl=30s&fence=lock=0");
    assert_true(rig_seen(&rig)->request.command.fence_created == UINT64_MAX);
    close_and_expect_cancel(connection);
}

static void a_txn_without_a_lock_is_cancelled_too(void **state)
{
    (void)state;
    uint32_t before = rig_seen_count(&rig);
    int connection = rig_connect(&rig);
    rig_send_text(connection,
                  "POST /-/txn?timeout=60s HTTP/1.1\r\nHost: localhost\r\n"
                  "Content-Length: 26\r\n\r\n{\"then\":[[\"put\",\"a\",\"1\"]]}");
    await_seen(before + 1);
    close_and_expect_cancel(connection);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_engine_learns_the_connection_of_a_wait),
        cmocka_unit_test(a_lock_without_wait_is_cancelled_too),
        cmocka_unit_test(a_txn_without_a_lock_is_cancelled_too),
        cmocka_unit_test(a_fence_of_0_names_no_revision),
    };
    rig_start(&rig);
    rig_set_silent(&rig, true);
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    rig_stop(&rig);
    return failed;
}
