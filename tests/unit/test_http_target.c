#include "net/http/parse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

// The target is split even if the head is refused, as the format of an error depends on the path.
static struct http_request read_target(struct mg_request_info info)
{
    static struct parser parser = {.base = "elsewhere"};
    struct http_request request = {0};
    struct framing framing;
    struct refusal refusal;
    info.request_method = "GET";
    info.http_version = "1.1";
    assert_false(parse_head(&parser, &info, &request, &framing, &refusal));
    return request;
}

static void a_target_has_host_path_and_query(void **state)
{
    (void)state;
    static const struct {
        const char *uri;
        const char *host; // NULL: none
        const char *path;
        const char *query;
    } rows[] = {
        {"*", NULL, "*", ""},
        {"http://h/k?a=b?c", "h", "/k", "a=b?c"},
        {"HTTPS://H:81//x/y", "H:81", "//x/y", ""},
        {"http://[::1]:3000/a:b", "[::1]:3000", "/a:b", ""},
        {"http://h", "h", "/", ""},
        {"http://h?q=/", "h", "/", "q=/"},
        {"http:///k", "", "/k", ""},
        {"ftp://h/k", NULL, "ftp://h/k", ""},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct http_request target =
            read_target((struct mg_request_info){.request_uri = rows[i].uri});
        assert_int_equal(target.host.data != NULL, rows[i].host != NULL);
        assert_true(rows[i].host == NULL || view_is_text(target.host, rows[i].host));
        assert_true(view_is_text(target.path, rows[i].path));
        assert_true(view_is_text(target.query, rows[i].query));
        assert_int_equal(parse_is_absolute(rows[i].uri), rows[i].host != NULL);
    }
}

// It has put a NUL in place of the '?'.
static void what_civetweb_has_found_is_used(void **state)
{
    (void)state;
    static const char uri[] = "http://h/k\0a=b";
    const struct mg_request_info info = {.request_uri = uri,
                                         .local_uri_raw = uri + strlen("http://h"),
                                         .query_string = uri + strlen(uri) + 1};
    struct http_request target = read_target(info);
    assert_true(view_is_text(target.host, "h"));
    assert_true(view_is_text(target.path, "/k"));
    assert_true(view_is_text(target.query, "a=b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_target_has_host_path_and_query),
        cmocka_unit_test(what_civetweb_has_found_is_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
