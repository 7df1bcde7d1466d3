#include "net/host.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct refusal refusal;

static bool check(const char *host, const char *absolute, const char *field)
{
    const struct http_field fields[] = {{view_of_text("Host"), view_of_text(host)},
                                        {view_of_text(field), view_of_text("x")}};
    const struct http_request request = {.host = view_of_text(absolute),
                                         .fields = fields,
                                         .field_count = 2};
    const struct host_head head = host_head_of(&request);
    memset(&refusal, 0, sizeof refusal);
    static const struct settings SETTINGS = {.http_names = "kv.example kv.",
                                             .advertised_hosts = "Other:80"};
    return host_check(&head, &SETTINGS, &refusal);
}

static void web_pages_are_served_under_hosts_that_nobody_else_can_have(void **state)
{
    (void)state;
    static const char *const good[] = {
        "127.0.0.1",      "10.1.2.3:3000",   "127.0.0.1.",     "[::1]",
        "[fe80::1]:3000", "localhost",       "LocalHost:3000", "localhost.:80",
        "a.localhost",    "KV.example:3000", "kv.example.:81", "kv",
        "other",
    };
    static const char *const bad[] = {
        "evil.example",
        "evil.example:3000",
        "localhost.evil.example",
        "127.0.0.1.evil.test",
        "notlocalhost",
        "evilkv",
        "v.example",
        "kv.example2",
        "x1",
        "",
        ".",
        "kv.example.evil",
    };
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_true(check(good[i], NULL, "Origin"));
        assert_true(check(good[i], NULL, "Sec-Fetch-Site"));
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(check(bad[i], NULL, "Origin"));
        assert_int_equal(refusal.status, CS_FORBIDDEN);
        assert_false(check(bad[i], NULL, "Sec-Fetch-Site"));
        assert_true(check(bad[i], NULL, "Accept")); // no browser: a proxy, say
    }
}

static void the_host_of_an_absolute_target_counts(void **state)
{
    (void)state;
    assert_false(check("localhost", "evil.example", "Origin"));
    assert_true(check("evil.example", "localhost:3000", "Origin"));
}

static void a_malformed_host_is_refused_to_all(void **state)
{
    (void)state;
    static const char *const bad[] = {"a b", "a\tb", "http://x", "x/y",
                                      "u@x", "x?",   "\"x\"",    "\xc3\xa9"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(check(bad[i], NULL, "Accept"));
        assert_int_equal(refusal.status, CS_MALFORMED);
    }
    assert_true(check("my_service.default.svc:3000", NULL, "Accept"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(web_pages_are_served_under_hosts_that_nobody_else_can_have),
        cmocka_unit_test(the_host_of_an_absolute_target_counts),
        cmocka_unit_test(a_malformed_host_is_refused_to_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
