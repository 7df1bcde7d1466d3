#include "base/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define TEXT(text) view_of(text, sizeof(text) - 1)

static struct cs_buffer out;
static struct json json;

static void begin(void)
{
    out.bytes = 0;
    json = json_over(&out);
    json_open_object(&json, nullptr);
}

static int tear_down(void **state)
{
    (void)state;
    buffer_fini(&out);
    return 0;
}

static void assert_written(const char *expected)
{
    buffer_append(&out, "", 1);
    assert_string_equal((const char *)out.data, expected);
}

static void an_object_has_its_fields_in_order(void **state)
{
    (void)state;
    begin();
    json_put_u64(&json, "n", UINT64_MAX);
    json_put_bool(&json, "b", true);
    json_put_text(&json, "t", "a\"\\\n\x7f");
    assert_written("{\"n\":18446744073709551615,\"b\":true,"
                   "\"t\":\"a\\\"\\\\\\u000a\\u007f\"");
}

static void commas_separate_values_at_every_depth(void **state)
{
    (void)state;
    begin();
    json_open_array(&json, "a");
    json_open_object(&json, nullptr);
    json_close_object(&json);
    json_put_text(&json, nullptr, nullptr);
    json_put_u64_or_null(&json, nullptr, true, 0);
    json_close_array(&json);
    json_put_u64_or_null(&json, "n", false, 1);
    json_close_line(&json);
    assert_written("{\"a\":[{},null,0],\"n\":null}\n");
}

static void text_has_no_character_that_a_terminal_obeys(void **state)
{
    (void)state;
    begin();
    json_put_string(&json, "t", TEXT("\xc2\x9b\"\xe2\x80\xa8\xc3\x9b\x1b\0\xe4z"));
    assert_written("{\"t\":\"\\u009b\\\"\\u2028\xc3\x9b\\u001b\\u0000\\u00e4z\"");
}

static void keys_and_values_are_strings_or_base64_objects(void **state)
{
    (void)state;
    begin();
    json_put_bytes(&json, "k", TEXT("gr\xc3\xbc\n"));
    json_put_bytes(&json, "v", TEXT("\xff"));
    assert_written("{\"k\":\"gr\xc3\xbc\\u000a\",\"v\":{\"base64\":\"/w==\"}");
}

static void bytes_are_text_if_they_are_utf8(void **state)
{
    (void)state;
    const struct cs_view rows[] = {TEXT(""), TEXT("\xc3\xa4"), TEXT("\xe2\x82\xac"),
                                   TEXT("\xf0\x9f\x98\x80"), TEXT("\xf4\x8f\xbf\xbf")};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        begin();
        json_put_bytes_flat(&json, "v", rows[i]);
        assert_int_equal(out.bytes, 7 + rows[i].bytes);
        assert_memory_equal(out.data, "{\"v\":\"", 6);
    }
}

static void other_bytes_are_base64(void **state)
{
    (void)state;
    const struct {
        struct cs_view bytes;
        const char *text;
    } rows[] = {
        {TEXT("\xff"), "/w=="},                 // no first byte
        {TEXT("\xc0\xaf"), "wK8="},             // too long a form
        {TEXT("\xed\xa0\x80"), "7aCA"},         // half of a pair
        {TEXT("\xf4\x90\x80\x80"), "9JCAgA=="}, // past the last
        {TEXT("a\xe2\x82"), "YeKC"},            // cut
        {TEXT("\xe2\x82z"), "4oJ6"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        begin();
        json_put_bytes_flat(&json, "v", rows[i].bytes);
        buffer_append(&out, "", 1);
        const char *text = (const char *)out.data;
        assert_memory_equal(text, "{\"v_base64\":\"", 13);
        assert_memory_equal(text + 13, rows[i].text, strlen(rows[i].text));
        assert_string_equal(text + 13 + strlen(rows[i].text), "\"");
    }
}

static void a_malformed_byte_is_found_at_any_offset(void **state)
{
    (void)state;
    for (size_t at = 0; at < 20; at++) {
        uint8_t text[] = "twenty bytes of text";
        struct cs_buffer written = {};
        struct json writer = json_over(&written);
        text[at] = 0x80;
        json_put_bytes(&writer, nullptr, view_of(text, 20));
        assert_int_equal(written.data[0], '{');
        buffer_fini(&written);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_malformed_byte_is_found_at_any_offset),
        cmocka_unit_test(an_object_has_its_fields_in_order),
        cmocka_unit_test(commas_separate_values_at_every_depth),
        cmocka_unit_test(text_has_no_character_that_a_terminal_obeys),
        cmocka_unit_test(keys_and_values_are_strings_or_base64_objects),
        cmocka_unit_test(bytes_are_text_if_they_are_utf8),
        cmocka_unit_test(other_bytes_are_base64),
    };
    return cmocka_run_group_tests(tests, nullptr, tear_down);
}
