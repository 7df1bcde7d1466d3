#include "net/handshake/peer_tcp.h"

#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include <cmocka.h>

enum { OPTION_RTO_MIN_US = 45, DEFAULT_US = 200 * 1000 };

static int tick_us;
static int timeout_us;

/* Stands in for Linux, which rounds the timeout up to clock ticks, and refuses a single one. */
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc reserves its names
int setsockopt(int descriptor, int level, int option, const void *value, socklen_t bytes)
{
    (void)descriptor;
    int wanted_us = 0;
    assert_int_equal(level, IPPROTO_TCP);
    assert_int_equal(bytes, sizeof wanted_us);
    memcpy(&wanted_us, value, sizeof wanted_us);
    if (option != OPTION_RTO_MIN_US) {
        return 0;
    }
    if (wanted_us <= tick_us) {
        errno = EINVAL;
        return -1;
    }
    timeout_us = wanted_us;
    return 0;
}

static int find_timeout_us(int ticks_per_s)
{
    tick_us = 1000 * 1000 / ticks_per_s;
    timeout_us = DEFAULT_US;
    peer_tcp_tune_dialers();
    peer_tcp_before_connect(-1);
    return timeout_us;
}

static void a_lost_packet_is_resent_after_8_ms(void **state)
{
    (void)state;
    assert_int_equal(find_timeout_us(250), 8000);
    assert_int_equal(find_timeout_us(1000), 8000);
}

static void a_kernel_with_a_slow_clock_resends_as_early_as_it_can(void **state)
{
    (void)state;
    assert_int_equal(find_timeout_us(100), 20000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_packet_is_resent_after_8_ms),
        cmocka_unit_test(a_kernel_with_a_slow_clock_resends_as_early_as_it_can),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
