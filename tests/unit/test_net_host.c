#include "net/http/host.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const struct settings SETTINGS = {.own_hosts = "kv.example kv. Other:80"};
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
        assert_true(check(good[i], nullptr, "Origin"));
        assert_true(check(good[i], nullptr, "Sec-Fetch-Site"));
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(check(bad[i], nullptr, "Origin"));
        assert_int_equal(refusal.status, CS_FORBIDDEN);
        assert_false(check(bad[i], nullptr, "Sec-Fetch-Site"));
        assert_true(check(bad[i], nullptr, "Accept")); // no browser: a proxy, say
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
        assert_false(check(bad[i], nullptr, "Accept"));
        assert_int_equal(refusal.status, CS_MALFORMED);
    }
    assert_true(check("my_service.default.svc:3000", nullptr, "Accept"));
}

static void behind_a_proxy_the_name_of_the_page_counts(void **state)
{
    (void)state;
    static const struct {
        const char *host, *origin, *referer, *site;
        bool is_served;
    } rows[] = {
        {"upstream", "http://kv.example:8080", nullptr, nullptr, true},
        {"upstream", nullptr, "http://localhost:8080/-/ui/", "same-origin", true},
        {"any.example", "https://any.example", nullptr, "same-origin", true},
        {"any.example", nullptr, "https://any.example/kv/-/ui/", "same-origin", true},
        {"localhost", nullptr, "http://wiki.example/", "cross-site", true}, // a link
        {"127.0.0.1", "http://evil.example", "http://kv.example/", nullptr, false},
        {"127.0.0.1", "http://", nullptr, nullptr, false},
        {"127.0.0.1", "null", nullptr, nullptr, false},
        {"evil.example", "https://evil.example", nullptr, nullptr, false},
        {"evil.example", nullptr, "https://evil.example/", "cross-site", false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct host_head head = {.host = view_of_text(rows[i].host),
                                       .origin = view_of_text(rows[i].origin),
                                       .referer = view_of_text(rows[i].referer),
                                       .site = view_of_text(rows[i].site),
                                       .is_page = true};
        assert_int_equal(host_check(&head, &SETTINGS, &refusal), rows[i].is_served);
    }
}

// `lines` are the names and values of up to three further fields.
static bool check_unmarked(const struct settings *settings,
                           const char *method,
                           const char *host,
                           const char *const lines[6])
{
    struct http_field fields[4] = {{view_of_text("Host"), view_of_text(host)}};
    struct http_request request = {.method = view_of_text(method),
                                   .fields = fields,
                                   .field_count = 1};
    for (size_t i = 0; i < 6 && lines[i] != nullptr; i += 2) {
        fields[request.field_count++] =
            (struct http_field){view_of_text(lines[i]), view_of_text(lines[i + 1])};
    }
    const struct host_head head = host_head_of(&request);
    return host_check_unmarked(&head, settings, &refusal);
}

static void
a_request_without_origin_needs_a_known_name_if_a_page_may_send_it(void **state)
{
    (void)state;
    static const struct settings LOOPBACK = {.own_hosts = "kv.example",
                                             .checks_every_host = true};
    static const struct {
        const char *method, *host, *lines[6];
        bool is_served_on_loopback, is_served_on_a_network;
    } rows[] = {
        {"GET", "kv.example:3000", {"User-Agent", "Mozilla/5.0"}, true, true},
        {"GET", nullptr, {nullptr}, true, true},
        {"GET", "other.example", {"User-Agent", "curl/8"}, false, true},
        {"GET", "other.example", {"User-Agent", "Mozilla/5.0"}, false, false},
        {"GET",
         "other.example",
         {"User-Agent", "curl/8", "Accept-Language", ""},
         false,
         false},
        {"GET",
         "other.example",
         {"Accept-Language", "*", "Sec-Fetch-Mode", "cors"},
         false,
         true},
        {"PUT", "other.example", {"User-Agent", "Mozilla/5.0"}, false, true},
        {"GET",
         "upstream",
         {"Accept-Language", "en", "X-Consens-Page", "1", "Referer",
          "http://kv.example/-/ui/"},
         true,
         true},
        {"GET",
         "127.0.0.1",
         {"Accept-Language", "en", "X-Consens-Page", "1", "Referer",
          "http://other.example/"},
         false,
         false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(
            check_unmarked(&LOOPBACK, rows[i].method, rows[i].host, rows[i].lines),
            rows[i].is_served_on_loopback);
        assert_int_equal(
            check_unmarked(&SETTINGS, rows[i].method, rows[i].host, rows[i].lines),
            rows[i].is_served_on_a_network);
    }
}

static void the_pages_header_stands_in_for_sec_fetch_site(void **state)
{
    (void)state;
    struct host_head head = {.host = view_of_text("127.0.0.1:3000"),
                             .origin = view_of_text("http://kv.example")};
    assert_false(host_check_origin(&head, &refusal));
    head.is_page = true;
    assert_true(host_check_origin(&head, &refusal));
    head.site = view_of_text("same-site");
    assert_false(host_check_origin(&head, &refusal));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(web_pages_are_served_under_hosts_that_nobody_else_can_have),
        cmocka_unit_test(the_host_of_an_absolute_target_counts),
        cmocka_unit_test(a_malformed_host_is_refused_to_all),
        cmocka_unit_test(behind_a_proxy_the_name_of_the_page_counts),
        cmocka_unit_test(
            a_request_without_origin_needs_a_known_name_if_a_page_may_send_it),
        cmocka_unit_test(the_pages_header_stands_in_for_sec_fetch_site),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
