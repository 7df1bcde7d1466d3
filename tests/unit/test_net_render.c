#include "net/http/render.h"

#include "base/status.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define START "Cache-Control: no-store\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\n"

static struct cs_buffer out;

static const char *render(struct http_reply reply, struct render_options options)
{
    render_reply(&out, &reply, &options);
    buffer_append(&out, "", 1);
    return (const char *)out.data;
}

static void the_server_adds_the_framing(void **state)
{
    (void)state;
    struct http_stream stream = {};
    struct http_reply reply = {.status = 200,
                               .content_fields = "A: b\r\n",
                               .fields = view_of_text("C: d\r\n"),
                               .body = view_of_text("xy"),
                               .more_bytes = 3};
#define OK "HTTP/1.1 200 OK\r\n" START "A: b\r\n"
    assert_string_equal(render(reply, (struct render_options){.is_keep_alive = true}), OK
                        "Content-Length: 5\r\nC: d\r\nConnection: keep-alive\r\n\r\nxy");
    assert_string_equal(render(reply, (struct render_options){.is_head = true}),
                        OK "Content-Length: 5\r\nC: d\r\nConnection: close\r\n\r\n");
    reply.stream = &stream;
    assert_string_equal(
        render(reply, (struct render_options){.is_chunked = true}),
        OK "Transfer-Encoding: chunked\r\nC: d\r\nConnection: close\r\n\r\n");
    assert_string_equal(render(reply, (struct render_options){}),
                        OK "C: d\r\nConnection: close\r\n\r\n");
}

static void a_reply_without_content_has_neither_body_nor_length(void **state)
{
    (void)state;
    const struct http_reply reply = {.status = 304, .body = view_of_text("x")};
    assert_string_equal(render(reply, (struct render_options){}),
                        "HTTP/1.1 304 Not Modified\r\n" START
                        "Connection: close\r\n\r\n");
}

static void the_date_follows_the_clock(void **state)
{
    (void)state;
    static const struct {
        int64_t now_s;
        const char *text;
    } rows[] = {
        {784111777, "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n"}, // the example of RFC 9110
        {784111777, "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n"},
        {784111778, "Date: Sun, 06 Nov 1994 08:49:38 GMT\r\n"},
        {951782400, "Date: Tue, 29 Feb 2000 00:00:00 GMT\r\n"},
        {4102444799, "Date: Thu, 31 Dec 2099 23:59:59 GMT\r\n"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct render_options options = {.now_s = rows[i].now_s};
        assert_non_null(
            strstr(render((struct http_reply){.status = 200}, options), rows[i].text));
    }
}

static void every_status_has_a_phrase(void **state)
{
    (void)state;
    for (int i = 0; i < CS_STATUS_COUNT; i++) {
        assert_string_not_equal(http_reason(status_http((enum cs_status)i)), "Unnamed");
    }
    assert_string_equal(http_reason(299), "Unnamed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_server_adds_the_framing),
        cmocka_unit_test(a_reply_without_content_has_neither_body_nor_length),
        cmocka_unit_test(the_date_follows_the_clock),
        cmocka_unit_test(every_status_has_a_phrase),
    };
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    buffer_fini(&out);
    return failed;
}
