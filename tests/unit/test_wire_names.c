/* The names of callers, in a brake's order and beside a password. */
#include "protocol/wire/password.h"
#include "protocol/wire/top_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct brake_order order;

static bool read_order(const char *caller, int rate)
{
    char json[2 * TOP_JSON_BYTES_MAX];
    struct error error = {};
    (void)snprintf(json, sizeof json, "{\"caller\":\"%s\",\"seconds\":9,\"rate\":%d}",
                   caller, rate);
    bool is_valid = brake_order_read(view_of_text(json), &order, &error);
    assert_true(is_valid || strstr(error.text, "USER@ADDRESS") != nullptr);
    return is_valid;
}

static void a_brake_spells_an_address_as_the_ports_do(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {{"ann", "ann"},
                                           {"10.0.0.1", "10.0.0.1"},
                                           {"::FFFF:10.0.0.1", "10.0.0.1"},
                                           {"ann@[0:0::1]", "ann@::1"},
                                           {"0:0:1:0::1", "0:0:1::1"},
                                           {"2001:DB8:0::1", "2001:db8::1"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        assert_true(read_order(CASES[i][0], 1));
        assert_string_equal(order.caller, CASES[i][1]);
    }
}

static void a_brake_refuses_what_would_match_nobody(void **state)
{
    (void)state;
    static const char *const CALLERS[] = {"",           "\\u0000a", "10.0.0.1:80",
                                          "10.0.0.0/8", "[::1]:80", "::/64"};
    for (size_t i = 0; i < sizeof CALLERS / sizeof *CALLERS; i++) {
        assert_false(read_order(CALLERS[i], 1));
    }
}

static void a_brake_has_limits(void **state)
{
    (void)state;
    char name[TOP_JSON_BYTES_MAX] = "";
    memset(name, 'a', sizeof name - 1);
    assert_false(read_order(name, 1));
    name[BRAKE_CALLER_BYTES] = '\0';
    assert_false(read_order(name, 1));
    assert_true(read_order(name + 1, BRAKE_RATE_MAX));
    assert_false(read_order("ann", BRAKE_RATE_MAX + 1));
    assert_false(read_order("ann", -1));
}

static void a_password_needs_a_name_that_can_be_unpacked(void **state)
{
    (void)state;
    uint8_t out[PASSWORD_CREDENTIAL_BYTES_MAX];
    char name[LIMIT_USER_NAME_BYTES + 1];
    const struct cs_view password = view_of_text("p");
    memset(name, 'a', sizeof name);
    assert_int_equal(password_pack(view_of(name, sizeof name - 1), password, out),
                     sizeof name + 1);
    assert_int_equal(password_pack(view_of(name, sizeof name), password, out), 0);
    assert_int_equal(password_pack(view_of(name, 0), password, out), 0);
    assert_int_equal(password_pack(view_of("a\0b", 3), password, out), 0);
    assert_int_equal(password_pack(view_of(name, 1), view_of("a\0b", 3), out), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_brake_spells_an_address_as_the_ports_do),
        cmocka_unit_test(a_brake_refuses_what_would_match_nobody),
        cmocka_unit_test(a_brake_has_limits),
        cmocka_unit_test(a_password_needs_a_name_that_can_be_unpacked),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
