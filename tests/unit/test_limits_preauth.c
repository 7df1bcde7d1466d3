#include "base/limits/preauth.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct sockaddr_storage address_of(const char *text)
{
    struct sockaddr_storage address = {};
    struct sockaddr_in ipv4 = {.sin_family = AF_INET};
    struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6};
    if (inet_pton(AF_INET, text, &ipv4.sin_addr) == 1) {
        memcpy(&address, &ipv4, sizeof ipv4);
    } else {
        assert_int_equal(inet_pton(AF_INET6, text, &ipv6.sin6_addr), 1);
        memcpy(&address, &ipv6, sizeof ipv6);
    }
    return address;
}

static bool count_as_one(const char *first, const char *second)
{
    struct preauth all = {.share = 1};
    struct preauth_entry pair[2] = {};
    const struct sockaddr_storage addresses[] = {address_of(first), address_of(second)};
    preauth_add(&all, &pair[0], &addresses[0]);
    assert_null(preauth_find_excess(&all));
    preauth_add(&all, &pair[1], &addresses[1]);
    bool is_one = preauth_find_excess(&all) == &pair[0];
    preauth_remove(&all, &pair[1]);
    assert_null(preauth_find_excess(&all));
    preauth_remove(&all, &pair[0]);
    preauth_remove(&all, &pair[0]);
    assert_null(all.origins);
    return is_one;
}

static void an_ipv4_address_counts_alone_in_either_form(void **state)
{
    (void)state;
    assert_true(count_as_one("192.0.2.1", "192.0.2.1"));
    assert_true(count_as_one("192.0.2.1", "::ffff:192.0.2.1"));
    assert_false(count_as_one("192.0.2.1", "192.0.2.2"));
    assert_false(count_as_one("::ffff:192.0.2.1", "::ffff:192.0.2.2"));
}

static void an_ipv6_network_counts_as_one_address(void **state)
{
    (void)state;
    assert_true(count_as_one("2001:db8:0:1::1", "2001:db8:0:1:ffff::2"));
    assert_false(count_as_one("2001:db8:0:1::1", "2001:db8:0:2::1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_ipv4_address_counts_alone_in_either_form),
        cmocka_unit_test(an_ipv6_network_counts_as_one_address),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
