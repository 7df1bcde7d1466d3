/* URLs as endpoints: their syntax, and the client port that a response to /-/live leads to. */
#include "cli/remote/url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define OK "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n"
#define LIVE(http, client, secure)                                                       \
    OK "{\"live\":true,\"later\":[1],\"http\":\"" http "\",\"client\":\"tcp://" client   \
       "\",\"client_secure\":" secure "}\n"

static void urls_mix_with_client_ports(void **state)
{
    struct endpoints list;
    struct error error = {};
    (void)state;
    assert_true(endpoints_parse_with(
        url_read_endpoint, "HTTP://a:1/,tcp://b:2 https://[::1]:3", &list, &error));
    assert_int_equal(list.count, 3);
    for (uint32_t i = 0; i < list.count; i++) {
        assert_int_equal(list.items[i].address.port, i + 1);
        assert_int_equal(list.items[i].locate != nullptr, i != 1);
        assert_int_equal(url_is_https(&list.items[i]), i == 2);
    }
}

static void a_url_without_a_port_has_that_of_its_scheme(void **state)
{
    static const uint32_t PORTS[] = {443, 80, 443, 1};
    struct endpoints list;
    struct error error = {};
    (void)state;
    assert_true(endpoints_parse_with(
        url_read_endpoint, "https://a,http://10.0.0.1/,HTTPS://[::1],https://[::1]:1",
        &list, &error));
    for (size_t i = 0; i < sizeof PORTS / sizeof *PORTS; i++) {
        assert_int_equal(list.items[i].address.port, PORTS[i]);
    }
}

static void a_malformed_url_fails_the_whole_list(void **state)
{
    static const char *const ROWS[][2] = {
        {"tcp://a:1,http://", "no host; expected http://HOST:PORT"},
        {"http://a:", "port"},
        {"http://3000", "not an IPv4 address"},
        {"http://a:1/-/ui/", "\"http://a:1/...\": it has a path"},
        {"http://a:1//", "a path"},
        {"http://a:1#", "a path"},
        {"https://me:secret@a:1", "\"https://...\": it has a user name"},
        {"http://::1:3000", "needs brackets"},
        {"http://0.0.0.0:3000", "wildcard"},
        {"ftp://a:1", "must begin with http://"},
    };
    struct endpoints list;
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        struct error error = {};
        assert_false(endpoints_parse_with(url_read_endpoint, ROWS[i][0], &list, &error));
        if (strstr(error.text, ROWS[i][1]) == nullptr) {
            fail_msg("%s: %s", ROWS[i][0], error.text);
        }
    }
}

static struct host take(const char *reached, const char *response, bool has_credential)
{
    const struct endpoint endpoint = {.has_credential = has_credential};
    struct address address;
    struct error error = {};
    struct host host;
    assert_true(address_read("", reached, &address, &error));
    struct fetch_response parsed = fetch_parse(view_of_text(response));
    url_take_response(&endpoint, &address, &parsed, &host);
    json_decref(parsed.body);
    assert_int_equal(host.count > 0, host.error[0] == '\0');
    return host;
}

static void the_reported_port_is_used_at_the_address_that_responded(void **state)
{
    static const char *const ROWS[][4] = {
        // reached, response, port without a credential, port with one
        {"10.0.0.1:80", LIVE("0.0.0.0:80", "0.0.0.0:7", "null"), "tcp://10.0.0.1:7",
         "tcp://10.0.0.1:7"},
        {"10.0.0.1:80", LIVE("0.0.0.0:80", "10.0.0.1:7", "\"tcp://[::]:8\""),
         "tcp://10.0.0.1:7", "tcp://10.0.0.1:8"},
        {"[::1]:80", LIVE("[::]:80", "[::]:7", "null"), "tcp://[::1]:7", "tcp://[::1]:7"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        const struct host plain = take(ROWS[i][0], ROWS[i][1], false);
        const struct host secure = take(ROWS[i][0], ROWS[i][1], true);
        assert_string_equal(plain.addresses[0], ROWS[i][2]);
        assert_string_equal(secure.addresses[0], ROWS[i][3]);
    }
}

static void a_port_is_never_guessed(void **state)
{
    static const char *const ROWS[][3] = {
        {"127.0.0.1:8000", LIVE("0.0.0.0:3000", "0.0.0.0:23000", "null"), "port mapping"},
        {"10.0.0.1:80", LIVE("0.0.0.0:80", "127.0.0.1:7", "null"), "another address"},
        {"[::1]:80", LIVE("[::]:80", "0.0.0.0:7", "null"), "another address"},
        {"10.0.0.1:80", OK "{\"live\":true,\"client\":\"\"}", "has no client port"},
        {"10.0.0.1:80", OK "{\"live\":true}", "like a consens node"},
        {"10.0.0.1:80", OK "{\"live\":true,\"client\":7}", "like a consens node"},
        {"10.0.0.1:80", OK "<html>", "like a consens node"},
        {"10.0.0.1:80", "SSH-2.0", "like a consens node"},
        {"10.0.0.1:80", "\xff", "write tcp://"},
        {"10.0.0.1:80", "HTTP/1.1 400 \r\n\r\n{\"code\":\"malformed\"}", "https://"},
        {"10.0.0.1:80", "HTTP/1.1 400 \r\n\r\n{\"code\":3}", "https://"},
        {"10.0.0.1:80", OK "This site accepts only HTTPS", "like a consens node"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        const struct host host = take(ROWS[i][0], ROWS[i][1], false);
        assert_false(host.is_down);
        if (strstr(host.error, ROWS[i][2]) == nullptr) {
            fail_msg("row %zu: %s", i, host.error);
        }
    }
    assert_true(
        take("10.0.0.1:80", "HTTP/1.1 503 \r\n\r\n{\"retryable\":true}", false).is_down);
}

#define ADVERTISING(tag, client)                                                         \
    OK "{\"live\":true,\"http\":\"0.0.0.0:3\",\"client\":\"tcp://0.0.0.0:23\","          \
       "\"process_tag\":" tag ",\"cluster_tag\":9,\"client_advertise\":\"" client "\"}"

static void an_advertised_port_is_a_candidate_beside_the_listen_port(void **state)
{
    static const char *const ROWS[][4] = {
        {"127.0.0.1:8", ADVERTISING("5", "tcp://localhost:28"), "tcp://127.0.0.1:28", ""},
        {"10.0.0.1:8", ADVERTISING("5", "tcp://localhost:28"), "tcp://10.0.0.1:28", ""},
        {"10.0.0.1:8", ADVERTISING("5", "tcp://10.0.0.2:28"), "tcp://10.0.0.2:28", ""},
        {"10.0.0.1:3", ADVERTISING("5", "tcp://10.0.0.2:28"), "tcp://10.0.0.1:23",
         "tcp://10.0.0.2:28"},
        {"10.0.0.1:3", ADVERTISING("5", "tcp://10.0.0.1:23"), "tcp://10.0.0.1:23", ""},
        {"10.0.0.1:3", ADVERTISING("5", "tcp://kv.invalid:28"), "tcp://10.0.0.1:23", ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        const struct host host = take(ROWS[i][0], ROWS[i][1], false);
        assert_string_equal(host.addresses[0], ROWS[i][2]);
        assert_string_equal(host.count > 1 ? host.addresses[1] : "", ROWS[i][3]);
        assert_true(host.tags.process == 5 && host.tags.cluster == 9);
    }
    const struct host untagged =
        take("10.0.0.1:8", ADVERTISING("0", "tcp://10.0.0.2:28"), false);
    assert_non_null(strstr(untagged.error, "http-advertise and client-advertise"));
}

static void a_password_needs_a_scheme_to_go_unencrypted(void **state)
{
    struct endpoints list;
    struct error error = {};
    struct host host;
    (void)state;
    assert_true(endpoints_parse_with(url_read_endpoint, "http://10.0.0.1:3,10.0.0.1:3",
                                     &list, &error));
    struct fetch_response live =
        fetch_parse(view_of_text(LIVE("0.0.0.0:3", "0.0.0.0:23", "null")));
    for (size_t i = 0; i < list.count; i++) {
        list.items[i].has_password = true;
        url_take_response(&list.items[i], &list.items[i].address, &live, &host);
        assert_int_equal(host.count, i == 0);
        assert_int_equal(strstr(host.error, "password unencrypted") != nullptr, i == 1);
    }
    json_decref(live.body);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(urls_mix_with_client_ports),
        cmocka_unit_test(a_url_without_a_port_has_that_of_its_scheme),
        cmocka_unit_test(a_malformed_url_fails_the_whole_list),
        cmocka_unit_test(the_reported_port_is_used_at_the_address_that_responded),
        cmocka_unit_test(a_port_is_never_guessed),
        cmocka_unit_test(a_password_needs_a_scheme_to_go_unencrypted),
        cmocka_unit_test(an_advertised_port_is_a_candidate_beside_the_listen_port),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
