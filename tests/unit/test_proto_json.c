#include "etcd/proto/json.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define TYPE(name) (&pb__##name##__descriptor)

// The first message of `text` as it is written, followed by the rest; or the error.
static const char *convert(const ProtobufCMessageDescriptor *type, const char *text)
{
    static struct cs_buffer out;
    static struct error error;
    struct arena arena = {};
    struct cs_view rest = view_of_text(text);
    struct json json = json_over(&out);
    const ProtobufCMessage *message = json_take_message(type, &rest, &arena, &error);
    out.bytes = 0;
    json_put_message(&json, nullptr, message);
    buffer_append(&out, rest.data, rest.bytes);
    buffer_append(&out, "", 1);
    arena_fini(&arena);
    return message != nullptr ? (const char *)out.data : error.text;
}

static void every_accepted_form_is_written_as_etcd_writes_it(void **state)
{
    (void)state;
    static const struct {
        const ProtobufCMessageDescriptor *type;
        const char *text;
        const char *written;
    } cases[] = {
        {TYPE(range_request), " \r\n", "{} \r\n"},
        {TYPE(range_request), "null", "{}"},
        {TYPE(range_request),
         "{\"limit\":0,\"key\":\"\",\"keys_only\":false,\"sort_order\":\"NONE\"}", "{}"},
        {TYPE(range_request),
         "{\"x\":[1.5,{\"}\":\"\\\"}\"}],\"key\":null,\"Limit\":1}{\"limit\"",
         "{}{\"limit\""},
        {TYPE(range_request),
         "{\"minModRevision\":-1,\"sortOrder\":2,\"sort_target\":7,\"count_only\":true}",
         "{\"sort_order\":\"DESCEND\",\"sort_target\":7,"
         "\"count_only\":true,\"min_mod_revision\":\"-1\"}"},
        {TYPE(put_request), "{\"key\":\"-_8\",\"value\":\"AGE=\"}",
         "{\"key\":\"+/8=\",\"value\":\"AGE=\"}"},
        {TYPE(put_request), "{\"key\":\"Y\\r\\nQ==\\n\",\"value\":[0,255]}",
         "{\"key\":\"YQ==\",\"value\":\"AP8=\"}"},
        {TYPE(member),
         "{\"x\":[1e999,\"\\u0000\"],\"name\":\"\\\"1.0\",\"ID\":18446744073709551615}",
         "{\"ID\":\"18446744073709551615\",\"name\":\"\\\"1.0\"}"},
        {TYPE(compare), "{\"target\":2.0}", "{\"target\":\"MOD\"}"},
        {TYPE(grant_request),
         "{\"ID\":\"-9223372036854775808\",\"TTL\":9223372036854775807}",
         "{\"TTL\":\"9223372036854775807\",\"ID\":\"-9223372036854775808\"}"},
        {TYPE(member),
         "{\"ID\":\"18446744073709551615\",\"name\":\"\\\"\","
         "\"peerURLs\":[],\"clientURLs\":[\"\",\"b\"]}",
         "{\"ID\":\"18446744073709551615\",\"name\":\"\\\"\","
         "\"clientURLs\":[\"\",\"b\"]}"},
        {TYPE(compare), "{\"value\":\"YQ==\",\"version\":0,\"lease\":null}",
         "{\"version\":\"0\"}"},
        {TYPE(watch_request), "{\"createRequest\":{\"filters\":[0,\"NODELETE\"]}}",
         "{\"create_request\":{\"filters\":[\"NOPUT\",\"NODELETE\"]}}"},
        {TYPE(txn_response), "{\"responses\":[{\"response_txn\":{\"header\":{}}},{}]}",
         "{\"responses\":[{\"response_txn\":{\"header\":{}}},{}]}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_string_equal(convert(cases[i].type, cases[i].text), cases[i].written);
    }
}

static void a_value_of_the_wrong_form_is_refused_by_name(void **state)
{
    (void)state;
    static const struct {
        const ProtobufCMessageDescriptor *type;
        const char *text;
        const char *reason;
    } cases[] = {
        {TYPE(lease), "{\"ID\":1", "malformed"},
        {TYPE(lease), "[{}]", "must be a JSON object"},
        {TYPE(lease), "{\"ID\":01.0}", "malformed"},
        {TYPE(lease), "{\"ID\":1.}", "malformed"},
        {TYPE(lease), "{1.0:1}", "malformed"},
        {TYPE(member), "{\"name\":1.0}", "must be a string"},
        {TYPE(put_request), "{\"key\":10000000000000000000}", "base64"},
        {TYPE(put_request), "{\"key\":[256]}", "base64"},
        {TYPE(compare), "{\"target\":\"MOD\\u0000\"}", "one of its names"},
        {TYPE(compare), "{\"target\":1.5}", "one of its names"},
        {TYPE(lease), "{\"ID\":\"\"}", "\"ID\" must be an integer"},
        {TYPE(lease), "{\"ID\":\"9223372036854775808\"}", "\"ID\" must be an integer"},
        {TYPE(lease), "{\"ID\":\"-9223372036854775809\"}", "\"ID\" must be an integer"},
        {TYPE(member), "{\"ID\":-1}", "\"ID\" must be an integer"},
        {TYPE(member), "{\"name\":1}", "must be a string"},
        {TYPE(member), "{\"name\":\"a\\u0000b\"}", "without zero bytes"},
        {TYPE(put_request), "{\"key\":\"a b\"}", "\"key\" must be a string in base64"},
        {TYPE(put_request), "{\"key\":1}", "\"key\" must be a string in base64"},
        {TYPE(put_request), "{\"prev_kv\":\"true\"}", "true or false"},
        {TYPE(compare), "{\"target\":\"mod\"}", "one of its names"},
        {TYPE(compare), "{\"target\":4294967296}", "one of its names"},
        {TYPE(txn_request), "{\"success\":{}}", "must be an array"},
        {TYPE(txn_request), "{\"success\":[null]}", "must be an object"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_non_null(strstr(convert(cases[i].type, cases[i].text), cases[i].reason));
    }
}

static void a_number_is_accepted_unless_it_may_have_been_rounded(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"60.0", "\"60\""},
        {"6e1", "\"60\""},
        {"-0.06E+3", "\"-60\""},
        {"6000e-2", "\"60\""},
        {"0.0e-9", "{}"},
        {"9.999999999999e13", "\"99999999999990\""},
        {"1.00000000000003e+14", "\"100000000000003\""},
        {"9007199254740991.0", "\"9007199254740991\""},
        {"1e+14", "rounded"},
        {"1.0000000000001e+14", "rounded"},
        {"-1.0000000000001e+14", "rounded"},
        {"9007199254740992.0", "rounded"},
        {"1e400", "rounded"},
        {"1.5", "an integer"},
        {"15e-1", "an integer"},
        {"1.00000000000000000001", "an integer"},
        {"1e-400", "an integer"},
        {"1e99999999999999999999", "an integer"},
        {"9223372036854775808", "an integer"},
        {"18446744073709551616", "an integer"},
    };
    for (size_t i = 0; i < 2 * (sizeof cases / sizeof *cases); i++) {
        struct error text = {};
        const char *quote = i % 2 == 0 ? "" : "\"";
        (void)error_set(&text, "{\"ID\":%s%s%s}", quote, cases[i / 2][0], quote);
        assert_non_null(strstr(convert(TYPE(lease), text.text), cases[i / 2][1]));
    }
}

static bool is_too_large(const char *head,
                         const char *opening,
                         const char *closing,
                         int count,
                         const char *tail)
{
    struct cs_buffer text = {};
    text_append(&text, head);
    for (int i = 0; i < 2 * count; i++) {
        text_append(&text, i < count ? opening : closing);
    }
    buffer_append(&text, tail, strlen(tail) + 1);
    const char *result = convert(TYPE(txn_request), (const char *)text.data);
    buffer_fini(&text);
    assert_true(result[0] == '{' || strstr(result, "levels or") != nullptr);
    return result[0] != '{';
}

static void depth_and_parts_are_bounded(void **state)
{
    (void)state;
    assert_false(is_too_large("{", "\"success\":[{\"request_txn\":{", "}}]", 130, "}"));
    assert_true(is_too_large("{", "\"success\":[{\"request_txn\":{", "}}]", 131, "}"));
    assert_false(is_too_large("{\"x\":[", "1,", "", 120000, "1]}"));
    assert_true(is_too_large("{\"x\":[", "1,", "", 140000, "1]}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_accepted_form_is_written_as_etcd_writes_it),
        cmocka_unit_test(a_value_of_the_wrong_form_is_refused_by_name),
        cmocka_unit_test(a_number_is_accepted_unless_it_may_have_been_rounded),
        cmocka_unit_test(depth_and_parts_are_bounded),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
