#include "config/settings.h"
#include "net/http/listen.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

static struct error error;

static const char *explain(const char *address)
{
    error.text[0] = '\0';
    assert_int_equal(listen_open(address, &error), -1);
    return error.text;
}

static int listen_somewhere(struct sockaddr_in *out_at)
{
    int holder = socket(AF_INET, SOCK_STREAM, 0);
    *out_at = (struct sockaddr_in){.sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t at_bytes = sizeof(*out_at);
    assert_int_equal(bind(holder, (const void *)out_at, sizeof(*out_at)), 0);
    assert_int_equal(listen(holder, 2), 0);
    assert_int_equal(getsockname(holder, (void *)out_at, &at_bytes), 0);
    return holder;
}

static void a_busy_port_is_named_with_what_to_do(void **state)
{
    (void)state;
    struct sockaddr_in at;
    int holder = listen_somewhere(&at);
    char address[64];
    char expected[128];
    (void)snprintf(address, sizeof(address), "127.0.0.1:%u", ntohs(at.sin_port));
    (void)snprintf(
        expected, sizeof(expected),
        "port %u is in use by another process: stop it or set PORT / http to a free "
        "one",
        ntohs(at.sin_port));
    assert_string_equal(explain(address), expected);
    (void)close(holder);
    // What remains of it does not stop the next one.
    assert_int_equal(close(listen_open(address, &error)), 0);
}

static void a_foreign_address_is_named(void **state)
{
    (void)state;
    assert_string_equal(
        explain("192.0.2.1:3000"),
        "192.0.2.1 is not an address of this machine: set http to one that is");
}

static void a_bad_address_is_named(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "3000",     "127.0.0.1",   "127.0.0.1:", "127.0.0.1:65536",
        "::1:3000", "localhost:x", ":3000",      ""};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_non_null(strstr(explain(bad[i]), "expected an IP address and a port"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_port_is_named_with_what_to_do),
        cmocka_unit_test(a_foreign_address_is_named),
        cmocka_unit_test(a_bad_address_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
