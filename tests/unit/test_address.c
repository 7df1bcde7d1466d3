#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include "config/address.h"

#include "unit/support/name_server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

// Reads and writes again; the result, or the error.
static const char *again(const char *prefix, const char *text)
{
    static char result[ERROR_BYTES];
    struct address address = {0};
    struct error error = {0};
    if (address_parse(prefix, text, &address, &error)) {
        address_format(prefix, &address, result, sizeof result);
    } else {
        (void)snprintf(result, sizeof result, "%s", error.text);
    }
    return result;
}

static void addresses_are_made_numeric(void **state)
{
    (void)state;
    assert_string_equal(again("", "127.0.0.1:3000"), "127.0.0.1:3000");
    assert_string_equal(again("", "localhost:3000"), "127.0.0.1:3000");
    assert_string_equal(again("", "*:3000"), "0.0.0.0:3000");
    assert_string_equal(again("tcp://", "tcp://10.1.2.3:13000"), "tcp://10.1.2.3:13000");
    assert_string_equal(again("", "255.255.255.255:65535"), "255.255.255.255:65535");
    assert_string_equal(again("", "127.0.0.1:003000"), "127.0.0.1:3000");
}

static void ports_are_one_to_65535(void **state)
{
    (void)state;
    assert_string_equal(again("", "127.0.0.1:1"), "127.0.0.1:1");
    assert_string_equal(again("", "127.0.0.1:0"),
                        "its port 0 is not between 1 and 65535");
    assert_string_equal(again("", "127.0.0.1:65536"),
                        "its port 65536 is not between 1 and 65535");
    assert_string_equal(again("", "127.0.0.1:4294967297"),
                        "its port 4294967297 is not between 1 and 65535");
    assert_string_equal(again("", "127.0.0.1:"), "its port is not a number");
    assert_string_equal(again("", "127.0.0.1:-1"), "its port is not a number");
    assert_string_equal(again("", "127.0.0.1:3000x"), "its port is not a number");
    assert_string_equal(again("", "127.0.0.1: 3000"), "its port is not a number");
}

static void a_text_of_another_shape_is_refused_with_the_reason(void **state)
{
    (void)state;
    assert_string_equal(again("", "127.0.0.1"), "it has no port");
    assert_string_equal(again("", ""), "it has no port");
    assert_string_equal(again("", ":3000"), "its host has 0 characters, not 1 to 255");
    assert_string_equal(again("tcp://", "127.0.0.1:3000"),
                        "it does not begin with tcp://");
    assert_string_equal(again("tcp://", "ipc:///x:1"), "it does not begin with tcp://");
    assert_string_equal(again("", "1.2.3:80"), "its host 1.2.3 is not an IPv4 address");
    assert_string_equal(again("", "1.2.3.256:80"),
                        "its host 1.2.3.256 is not an IPv4 address");
    assert_string_equal(again("", "1:80"), "its host 1 is not an IPv4 address");
    assert_string_equal(again("", "tcp://127.0.0.1:3000"), "tcp:// is not allowed here");
    assert_string_equal(again("tcp://", "tcp://23000"), "it has no host");
}

static void a_host_name_too_long_is_refused(void **state)
{
    (void)state;
    char text[400];
    memset(text, 'a', sizeof text);
    memcpy(text + 300, ":3000", 6);
    assert_string_equal(again("", text), "its host has 300 characters, not 1 to 255");
}

static void a_name_that_nobody_knows_is_an_error_in_words(void **state)
{
    (void)state;
    // A space is in no host name: no name server is asked.
    const char *error = again("", "no such host:3000");
    assert_non_null(strstr(error, "its host name no such host cannot be looked up ("));
    assert_non_null(strstr(error, "; check the name or use the IP address"));
}

static void a_name_stays_one_until_it_is_looked_up(void **state)
{
    (void)state;
    char text[ADDRESS_NAMED_TEXT_BYTES];
    struct address address = {0};
    struct error error = {0};
    // A name server that was asked would know it no more than this machine does.
    assert_true(address_read("tcp://", "tcp://db-1.invalid:013000", &address, &error));
    assert_string_equal(address.name, "db-1.invalid");
    assert_false(address_is_any(&address));
    assert_false(address_is_loopback(&address));
    address_format("tcp://", &address, text, sizeof text);
    assert_string_equal(text, "tcp://db-1.invalid:13000");
    assert_false(address_read("", "db\"1:13000", &address, &error));
    assert_non_null(strstr(error.text, "letters, digits, dots and dashes"));
}

static void loopback_is_all_of_127_and_any_is_zero(void **state)
{
    (void)state;
    struct address address = address_of_ipv4(0x7f000001, 1);
    assert_true(address_is_loopback(&address));
    address = address_of_ipv4(0x7fffffff, 1);
    assert_true(address_is_loopback(&address));
    address = address_of_ipv4(0x80000001, 1);
    assert_false(address_is_loopback(&address));
    assert_false(address_is_any(&address));
    address = address_of_ipv4(0, 1);
    assert_false(address_is_loopback(&address));
    assert_true(address_is_any(&address));
}

static struct address numeric(const char *text)
{
    struct address address = {0};
    struct error error = {0};
    assert_true(address_read("", text, &address, &error));
    return address;
}

static void all_spellings_of_an_ipv6_address_have_one_text(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"[::1]:3000", "[::1]:3000"},
        {"[0:0:0:0:0:0:0:1]:03000", "[::1]:3000"},
        {"[0::0]:3000", "[::]:3000"},
        {"[2001:0DB8:0:f7:0e5f::0035]:1", "[2001:db8:0:f7:e5f::35]:1"},
        {"[::ffff:10.0.0.7]:1", "10.0.0.7:1"},
        {"[::FFFF:7f00:1]:1", "127.0.0.1:1"},
        {"[2001:0db8:1111:2222:3333:4444:255.255.255.255]:65535",
         "[2001:db8:1111:2222:3333:4444:ffff:ffff]:65535"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_string_equal(again("", rows[i][0]), rows[i][1]);
    }
    static const char longest[] =
        "http://[2001:1db8:1111:2222:3333:4444:5555:6666]:65535";
    assert_string_equal(again("http://", longest), longest);
    assert_true(sizeof longest <= ADDRESS_TEXT_BYTES);
}

static void a_wrong_ipv6_address_is_refused_with_the_reason(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"::1:3000", "an IPv6 address needs brackets, as in [::1]:3000"},
        {"2001:db8::fc75:23000", "needs brackets, as in [2001:db8::fc75]:23000"},
        {"2001:db8::1", "needs brackets, as in [2001:db8::1]:PORT"},
        {"::", "needs brackets, as in [::]:PORT"},
        {"host:1:2", "no other host has a colon"},
        {"[::1]", "no port after the closing bracket"},
        {"[::1]3000", "no port after the closing bracket"},
        {"[::1]:0", "its port 0 is not between"},
        {"[::1:3000", "no closing bracket"},
        {"[]:1", "its host [] is not an IPv6 address"},
        {"[[::1]]:1", "is not an IPv6 address"},
        {"[127.0.0.1]:1", "its host [127.0.0.1] is not an IPv6 address"},
        {"[localhost]:1", "only those have brackets"},
        {"[1::2::3]:1", "is not an IPv6 address"},
        {"[0000:0000:0000:0000:0000:0000:255.255.255.2555]:1", "is not an IPv6 address"},
        {"[fe80::1]:1", "link-local addresses"},
        {"[fe80::1%eth0]:1", "link-local addresses"},
        {"[::1%lo]:1", "zones (%eth0) are not supported"},
        {"[ff02::1]:1", "is a multicast address"},
        {"http://[::1]:3000", "http:// is not allowed here"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *error = again("", rows[i][0]);
        if (strstr(error, rows[i][1]) == NULL) {
            fail_msg("%s: %s", rows[i][0], error);
        }
    }
}

static void the_only_ipv6_loopback_addresses_are_1_and_mapped_ones(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool is_loopback;
        bool is_any;
    } rows[] = {
        {"[::1]:1", true, false},
        {"[::ffff:127.0.0.2]:1", true, false},
        {"[::]:1", false, true},
        {"[::ffff:0.0.0.0]:1", false, true},
        {"[::2]:1", false, false},
        {"[fd00::1]:1", false, false},
        {"[7f00::]:1", false, false},
        {"[::127.0.0.1]:1", false, false},
        {"[64:ff9b::127.0.0.1]:1", false, false},
        {"[::ffff:0.0.0.1]:1", false, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct address address = numeric(rows[i].text);
        assert_int_equal(address_is_loopback(&address), rows[i].is_loopback);
        assert_int_equal(address_is_any(&address), rows[i].is_any);
    }
}

static void an_address_becomes_a_socket_address_of_its_family(void **state)
{
    (void)state;
    static const char *const texts[] = {"10.0.0.7:258", "[2001:db8::7]:258"};
    for (size_t i = 0; i < 2; i++) {
        char text[ADDRESS_TEXT_BYTES];
        struct sockaddr_storage storage;
        struct address address = numeric(texts[i]);
        assert_int_equal(address_to_socket(&address, &storage),
                         i == 0 ? sizeof(struct sockaddr_in)
                                : sizeof(struct sockaddr_in6));
        assert_int_equal(storage.ss_family, i == 0 ? AF_INET : AF_INET6);
        address = address_of_socket((void *)&storage);
        address_format("", &address, text, sizeof text);
        assert_string_equal(text, texts[i]);
    }
}

static const char *resolved(const char *ips, bool prefers_ipv6)
{
    static struct error result;
    struct address address = {.port = 1,
                              .name = MOVING_HOST,
                              .prefers_ipv6 = prefers_ipv6};
    atomic_store(&moving_host_ip, ips);
    atomic_store(&name_server_questions, 0);
    if (address_look_up(&address, &result)) {
        address_format("", &address, result.text, sizeof result.text);
    }
    return result.text;
}

static void a_name_is_ipv6_if_it_has_no_ipv4_address_or_prefers_that(void **state)
{
    (void)state;
    assert_string_equal(resolved("2001:db8::7 10.0.0.7 10.0.0.8", false), "10.0.0.7:1");
    assert_int_equal(atomic_load(&name_server_questions), 1);
    assert_string_equal(resolved("2001:db8::7 2001:db8::8", false), "[2001:db8::7]:1");
    assert_string_equal(resolved("10.0.0.7 2001:db8::7", true), "[2001:db8::7]:1");
    assert_string_equal(resolved("10.0.0.7", true), "10.0.0.7:1");
    assert_string_equal(resolved("fe80::7 2001:db8::7", false), "[2001:db8::7]:1");
    assert_non_null(strstr(resolved("fe80::7", false), "only link-local"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_are_made_numeric),
        cmocka_unit_test(ports_are_one_to_65535),
        cmocka_unit_test(a_text_of_another_shape_is_refused_with_the_reason),
        cmocka_unit_test(a_host_name_too_long_is_refused),
        cmocka_unit_test(a_name_that_nobody_knows_is_an_error_in_words),
        cmocka_unit_test(a_name_stays_one_until_it_is_looked_up),
        cmocka_unit_test(loopback_is_all_of_127_and_any_is_zero),
        cmocka_unit_test(all_spellings_of_an_ipv6_address_have_one_text),
        cmocka_unit_test(a_wrong_ipv6_address_is_refused_with_the_reason),
        cmocka_unit_test(the_only_ipv6_loopback_addresses_are_1_and_mapped_ones),
        cmocka_unit_test(an_address_becomes_a_socket_address_of_its_family),
        cmocka_unit_test(a_name_is_ipv6_if_it_has_no_ipv4_address_or_prefers_that),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
