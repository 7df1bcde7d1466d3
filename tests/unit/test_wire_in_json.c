#include "protocol/wire/in_json.h"

#include "base/json.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/response_json.h"

#include <limits.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct cs_buffer out;
static char reason[IN_JSON_REASON_BYTES];

static bool read(const char *text)
{
    out.bytes = 0;
    reason[0] = '\0';
    return in_json_read(view_of_text(text), &out, reason);
}

static void json_becomes_msgpack(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *bytes;
        size_t count;
    } rows[] = {
        {"{\"if\":[true,null]}", "\x81\xa2if\x92\xc3\xc0", 7},
        {"[\"a\\u0000\", -1, 300]",
         "\x93\xa2"
         "a\0\xff\xcd\x01\x2c",
         8},
        {"{\"base64\":\"AP8=\"}", "\xc4\x02\x00\xff", 4},
        {"{\"base64\":\"AP8\"}", "\xc4\x02\x00\xff", 4},
        {"\xef\xbb\xbf\r\n[]\r\n", "\x90", 1},
        {"{\"base64\":\"\"}", "\xc4\x00", 2},
        {"{\"base64\":1}",
         "\x81\xa6"
         "base64\x01",
         9},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_true(read(rows[i].text));
        assert_int_equal(out.bytes, rows[i].count);
        assert_memory_equal(out.data, rows[i].bytes, out.bytes);
    }
}

static void what_is_wrong_is_said(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"", "line 1"},
        {"{\"a\":1,\"a\":2}", "duplicate"},
        {"\xff\xfe[", "UTF-16"},
        {"\"gr\xfcn\"", "save it as UTF-8"},
        {"[1] x", "column 5"},
        {"{\"base64\":\"A\"}", "base64"},
        {"{\"base64\":\"A=BC\"}", "base64"},
        {"[18446744073709551616]", "integer"},
    };
    char deep[200];
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_false(read(rows[i][0]));
        if (strstr(reason, rows[i][1]) == NULL) {
            fail_msg("\"%s\" is not in \"%s\"", rows[i][1], reason);
        }
    }
    memset(deep, '[', 70);
    memset(deep + 70, ']', 70);
    deep[140] = '\0';
    assert_false(read(deep));
    assert_non_null(strstr(reason, "too deeply"));
    assert_true(read("[\"\\\\\",\"\\\"[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[["
                     "[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[\"]")); // in a text
}

static void
append_list(struct cs_buffer *text, const char *head, const char *element, int count)
{
    buffer_append(text, head, strlen(head));
    for (int i = 0; i < count; i++) {
        buffer_append(text, ",", i > 0);
        buffer_append(text, element, strlen(element));
    }
    buffer_append(text, "]", 1);
}

static void more_parts_than_in_the_largest_txn_are_not_parsed(void **state)
{
    (void)state;
#define BYTES "{\"base64\":\"/w==\"}"
    struct cs_buffer text = {0};
    for (int i = 0; i < 16; i++) {
        append_list(&text, i == 0 ? "{\"if\":[" : ",\"else\":{\"if\":[",
                    "[\"value\"," BYTES ",\"=\"," BYTES ",{\"end\":" BYTES "}]", 64);
        append_list(&text, ",\"then\":[",
                    "[\"list\"," BYTES ",{\"end\":" BYTES ",\"after\":" BYTES
                    ",\"owned_by\":" BYTES ",\"delimiter\":" BYTES
                    ",\"limit\":1,\"keys\":true,\"count\":true}]",
                    64);
    }
    buffer_append(&text, "}}}}}}}}}}}}}}}}", 16);
    assert_true(in_json_read(view_of_buffer(&text), &out, reason));
    for (int i = 0; i < 2; i++) {
        text.bytes = 0;
        out.bytes = 0;
        append_list(&text, "[", i == 0 ? "{}" : "0", i == 0 ? 14000 : 17000);
        assert_false(in_json_read(view_of_buffer(&text), &out, reason));
        assert_non_null(strstr(reason, "at most 1024"));
        assert_int_equal(out.bytes, 0);
    }
    buffer_fini(&text);
}

static void *read_brackets(void *unused)
{
    enum { BRACKETS = 100000 };
    char *deep = malloc(BRACKETS + 1);
    (void)unused;
    assert_non_null(deep);
    memset(deep, '[', BRACKETS);
    deep[BRACKETS] = '\0';
    assert_false(read(deep));
    free(deep);
    return NULL;
}

/* A worker of civetweb has a small stack. */
static void deep_json_does_not_end_a_small_stack(void **state)
{
    (void)state;
    pthread_attr_t attributes;
    pthread_t thread;
    assert_int_equal(pthread_attr_init(&attributes), 0);
    size_t stack_bytes = PTHREAD_STACK_MIN > 64 * 1024 ? PTHREAD_STACK_MIN : 64 * 1024;
    assert_int_equal(pthread_attr_setstacksize(&attributes, stack_bytes), 0);
    assert_int_equal(pthread_create(&thread, &attributes, read_brackets, NULL), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)pthread_attr_destroy(&attributes);
}

static void bytes_come_back_as_they_were(void **state)
{
    (void)state;
    uint8_t bytes[256];
    for (size_t i = 0; i < sizeof bytes; i++) {
        bytes[i] = (uint8_t)(i * 7);
    }
    for (size_t count = 0; count <= sizeof bytes; count++) {
        struct cs_buffer json = {0};
        struct cs_view value = view_of(bytes + (count % 3), count - count % 3);
        struct json writer = json_over(&json);
        json_put_bytes(&writer, NULL, value);
        out.bytes = 0;
        assert_true(in_json_read(view_of_buffer(&json), &out, reason));
        struct reader reader = reader_over(view_of_buffer(&out), false);
        struct cs_view got = reader_take_bytes(&reader, SIZE_MAX);
        assert_true(reader_end(&reader));
        assert_int_equal(got.bytes, value.bytes);
        assert_true(got.bytes == 0 || memcmp(got.data, value.data, got.bytes) == 0);
        buffer_fini(&json);
    }
    buffer_fini(&out);
}

static void an_item_is_an_object(void **state)
{
    (void)state;
    struct cs_buffer json = {0};
    struct response_item item = {.key = view_of_text("a/b"),
                                 .has_value = true,
                                 .value = view_of_text("v"),
                                 .modified_revision = 3,
                                 .created_revision = 2,
                                 .version = 1,
                                 .ttl_ms = 500,
                                 .owner = view_of_text("\xff")};
    response_json_put_item(&json, &item);
    item = (struct response_item){.key = view_of_text("a/b"), .version = 1};
    response_json_put_item(&json, &item);
    item = (struct response_item){.key = view_of_text("a/"), .is_prefix = true};
    response_json_put_item(&json, &item);
    buffer_append(&json, "", 1);
    assert_string_equal((const char *)json.data,
                        "{\"key\":\"a/b\",\"value\":\"v\",\"revision\":3,\"created\":2,"
                        "\"version\":1,\"ttl_ms\":500,\"owner\":{\"base64\":\"/w==\"}}"
                        "{\"key\":\"a/b\",\"revision\":0,\"created\":0,\"version\":1}"
                        "{\"prefix\":\"a/\"}");
    buffer_fini(&json);
}

static void put_event(struct cs_buffer *json, struct response reply, bool is_line)
{
    assert_int_equal(response_json_put_event(json, &reply), is_line);
}

static void each_event_of_a_watch_is_a_line(void **state)
{
    (void)state;
    struct cs_buffer json = {0};
    struct cs_buffer items = {0};
    const struct response_item put = {.key = view_of_text("a"), .version = 1};
    const struct response_item gone = {.key = view_of_text("b"),
                                       .reason = REASON_EXPIRED};
    response_item_pack(&items, &put);
    response_item_pack(&items, &gone);
    struct response reply = {.event = WATCH_EVENT_CHANGES,
                             .revision = 52,
                             .result.value = view_of_buffer(&items)};
    put_event(&json, reply, true);
    put_event(&json, (struct response){.event = WATCH_EVENT_SKIPPED}, true);
    put_event(&json, (struct response){.event = WATCH_EVENT_RESET}, true);
    reply = (struct response){.event = WATCH_EVENT_SYNC, .revision = 60};
    put_event(&json, reply, true);
    put_event(&json, (struct response){.event = WATCH_EVENT_NONE}, false);
    put_event(&json, (struct response){.event = WATCH_EVENT_OTHER}, false);
    buffer_append(&json, "", 1);
    assert_string_equal((const char *)json.data,
                        "{\"revision\":52,\"changes\":[{\"key\":\"a\",\"revision\":0,"
                        "\"created\":0,\"version\":1},"
                        "{\"key\":\"b\",\"reason\":\"expired\"}]}"
                        "{\"skipped\":true}{\"reset\":true}{\"sync\":60}");
    buffer_fini(&items);
    buffer_fini(&json);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(json_becomes_msgpack),
        cmocka_unit_test(what_is_wrong_is_said),
        cmocka_unit_test(more_parts_than_in_the_largest_txn_are_not_parsed),
        cmocka_unit_test(deep_json_does_not_end_a_small_stack),
        cmocka_unit_test(bytes_come_back_as_they_were),
        cmocka_unit_test(an_item_is_an_object),
        cmocka_unit_test(each_event_of_a_watch_is_a_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
