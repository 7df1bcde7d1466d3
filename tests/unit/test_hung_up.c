// The end of a connection is seen also behind bytes that nobody has read.
#include "base/socket.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

static void a_peer_has_hung_up_once_it_stops_sending(void **state)
{
    (void)state;
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    assert_int_equal(write(ends[1], "x", 1), 1);
    assert_false(has_hung_up(ends[0]));
    assert_int_equal(shutdown(ends[1], SHUT_WR), 0);
    assert_true(has_hung_up(ends[0]));
    (void)close(ends[0]);
    (void)close(ends[1]);
    assert_true(has_hung_up(ends[0]));
}

static void no_connection_never_hangs_up(void **state)
{
    (void)state;
    assert_false(has_hung_up(0));
    assert_false(has_hung_up(-1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_peer_has_hung_up_once_it_stops_sending),
        cmocka_unit_test(no_connection_never_hangs_up),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
