/* The shortcut of `consens import` agrees with the JSON parser. */
#include "cli/import/import_flat.h"
#include "protocol/wire/in_json.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FIFTEEN_FIELDS                                                                   \
    "\"a\":1,\"b\":1,\"c\":1,\"d\":1,\"e\":1,\"f\":1,\"g\":1,\"h\":1,\"i\":1,\"j\":1,"   \
    "\"k\":1,\"l\":1,\"m\":1,\"n\":1,\"o\":1"

static const char *const USUAL[] = {
    "{\"key\":\"a\",\"value\":\"\",\"revision\":0,\"kez\":999999999999999999}",
    "{ \"k\" : \"\\\"\\\\\\/\\b\\f\\n\\r\\t-\",\r\n\t\"\":70000 }",
    "{\"k\xc3\xa4\":\"\xe2\x82\xac\xf0\x9f\x98\x80\"}",
    "{\"base65\":\"YQ==\"}",
    ("{" FIFTEEN_FIELDS "}"),
};

/* Returns the length of the object that the shortcut has accepted, or 0. */
static size_t compare(struct cs_view text)
{
    struct cs_buffer flat = {};
    struct cs_buffer parsed = {};
    char reason[IN_JSON_REASON_BYTES];
    uint32_t line_index = 0;
    const size_t bytes = import_flat_read(text, &flat);
    if (bytes > 0) {
        assert_in_range(bytes, 1, text.bytes);
        assert_true(
            in_json_read_part(view_of(text.data, bytes), &parsed, &line_index, reason));
        assert_int_equal(view_compare(view_of_buffer(&flat), view_of_buffer(&parsed)), 0);
    }
    buffer_fini(&flat);
    buffer_fini(&parsed);
    return bytes;
}

static void a_usual_object_is_accepted_only_when_it_is_complete(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof USUAL / sizeof *USUAL; i++) {
        const struct cs_view text = view_of_text(USUAL[i]);
        assert_int_equal(compare(text), text.bytes);
        for (size_t bytes = 0; bytes < text.bytes; bytes++) {
            assert_int_equal(compare(view_of(text.data, bytes)), 0);
        }
    }
}

static void other_objects_are_left_to_the_parser(void **state)
{
    (void)state;
    static const char *const OTHERS[] = {
        "{}",
        "{\"header\":1}",
        "{\"a\":\"\\u0041\"}",
        "{\"a\":1,\"\\u0061\":1}",
        "{\"a\":9223372036854775808}",
        ("{" FIFTEEN_FIELDS ",\"p\":1}"),
    };
    for (size_t i = 0; i < sizeof OTHERS / sizeof *OTHERS; i++) {
        assert_int_equal(compare(view_of_text(OTHERS[i])), 0);
    }
}

static void no_changed_byte_makes_the_two_disagree(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof USUAL / sizeof *USUAL; i++) {
        struct cs_buffer text = {};
        buffer_append(&text, USUAL[i], strlen(USUAL[i]));
        for (size_t at = 0; at < text.bytes; at++) {
            for (unsigned round = 0; round <= UINT8_MAX; round++) {
                text.data[at]++;
                (void)compare(view_of_buffer(&text));
            }
        }
        buffer_fini(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_usual_object_is_accepted_only_when_it_is_complete),
        cmocka_unit_test(other_objects_are_left_to_the_parser),
        cmocka_unit_test(no_changed_byte_makes_the_two_disagree),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
