/*
 * A txn as clients write it, from JSON: what it becomes for the log, and what is said of one that
 * is wrong.
 */
#include "protocol/wire/txn.h"

#include "protocol/wire/in_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct cs_buffer bytes;
static struct branches_storage room;
static struct branches branches;
static char reason[TXN_REASON_BYTES];

static bool read(const char *json)
{
    char json_reason[IN_JSON_REASON_BYTES];
    bytes.bytes = 0;
    assert_true(in_json_read(view_of_text(json), &bytes, json_reason));
    return txn_unpack(view_of_buffer(&bytes), &room, &branches, reason);
}

static int drop_bytes(void **state)
{
    (void)state;
    buffer_fini(&bytes);
    return 0;
}

static void assert_text(struct cs_view text, const char *expected)
{
    assert_int_equal(text.bytes, strlen(expected));
    assert_memory_equal(text.data, expected, text.bytes);
}

static void conditions_have_words(void **state)
{
    (void)state;
    static const struct {
        const char *json;
        struct condition condition;
    } rows[] = {
        {"[\"exists\",\"k\"]", {.what = CONDITION_VERSION, .relation = RELATION_GREATER}},
        {"[\"absent\",\"k\"]", {.what = CONDITION_VERSION, .relation = RELATION_EQUAL}},
        {"[\"revision\",\"k\",\"=\",41]",
         {.what = CONDITION_REVISION, .relation = RELATION_EQUAL, .number = 41}},
        {"[\"created\",\"k\",\"!=\",7]",
         {.what = CONDITION_CREATED, .relation = RELATION_UNEQUAL, .number = 7}},
        {"[\"count\",\"k\",\"<\",3]",
         {.what = CONDITION_COUNT, .relation = RELATION_LESS, .number = 3}},
        {"[\"version\",\"k\",\">\",1]",
         {.what = CONDITION_VERSION, .relation = RELATION_GREATER, .number = 1}},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char json[100];
        (void)snprintf(json, sizeof json, "{\"if\":[%s],\"then\":[]}", rows[i].json);
        assert_true(read(json));
        const struct condition *got = &branches.conditions[0];
        assert_int_equal(branches.sizes[0].condition_count, 1);
        assert_int_equal(got->what, rows[i].condition.what);
        assert_int_equal(got->relation, rows[i].condition.relation);
        assert_int_equal(got->number, rows[i].condition.number);
        assert_text(got->key, "k");
    }
    assert_true(
        read("{\"if\":[[\"value\",\"k\",\"=\",\"v\"],[\"owner\",\"k\",\"!=\",\"o\"]]}"));
    assert_text(branches.conditions[0].text, "v");
    assert_text(branches.conditions[1].text, "o");
}

static void operations_take_their_own_options(void **state)
{
    (void)state;
    assert_true(read("{\"then\":[[\"put\",\"k\",\"v\",{\"ttl_ms\":5,\"owner\":\"o\"}],"
                     "[\"put\",\"l\",\"\",{\"keep\":true,\"prev\":true}],"
                     "[\"incr\",\"n\",-3,{\"ttl_ms\":9}],[\"clear\",\"\"]]}"));
    const struct operation *got = branches.operations;
    assert_int_equal(branches.sizes[0].operation_count, 4);
    assert_int_equal(got[0].number, OP_PUT);
    assert_text(got[0].value, "v");
    assert_text(got[0].owner, "o");
    assert_int_equal(got[0].ttl_ms, 5);
    assert_int_equal(got[1].flags, OPERATION_KEEPS | OPERATION_PREV);
    assert_int_equal(got[2].amount, -3);
    assert_int_equal(got[2].ttl_ms, 9);
    assert_int_equal(got[3].number, OP_CLEAR);
    assert_text(got[3].key, "");
}

static void else_is_a_list_or_another_txn(void **state)
{
    (void)state;
    assert_true(
        read("{\"else\":{\"if\":[[\"exists\",\"b\"]],\"then\":[[\"delete\",\"b\"]],"
             "\"else\":[[\"touch\",\"c\"],[\"add\",\"d/\",\"\"]]},"
             "\"if\":[[\"exists\",\"a\"]]}"));
    assert_int_equal(branches.count, 3);
    assert_int_equal(branches.sizes[0].condition_count, 1);
    assert_int_equal(branches.sizes[0].operation_count, 0);
    assert_int_equal(branches.sizes[1].condition_count, 1);
    assert_int_equal(branches.sizes[1].operation_count, 1);
    assert_int_equal(branches.sizes[2].condition_count, 0);
    assert_int_equal(branches.sizes[2].operation_count, 2);
    assert_text(branches.conditions[1].key, "b");
    assert_int_equal(branches.operations[2].number, OP_ADD);
}

static void what_is_wrong_is_said(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"[]", "a txn is a map"},
        {"{\"than\":[]}", "each at most once"},
        {"{\"if\":[[\"exist\",\"k\"]]}", "a condition with two elements"},
        {"{\"if\":[[\"revision\",\"k\",\"==\",1]]}", "a condition is ["},
        {"{\"if\":[[\"colour\",\"k\",\"=\",1]]}", "a condition is ["},
        {"{\"if\":[[\"revision\",\"k\",\"=\"]]}", "a condition is ["},
        {"{\"if\":[[\"exists\",\"\"]]}", "the key is empty"},
        {"{\"if\":[[\"exists\",7]]}", "a key is a string"},
        {"{\"if\":[[\"value\",7,\"=\",\"v\"]]}", "a key is a string"},
        {"{\"if\":[[\"count\",\"k\",\"=\",1,\"l\"]]}", "the fifth element"},
        {"{\"then\":[[\"delete\"]]}", "[\"delete\", key], and one map"},
        {"{\"if\":[[\"exists\",\"k\",\"=\",true]]}", "[\"exists\" or \"absent\", key]"},
        {"{\"if\":[[\"value\",\"k\",\"=\",7]]}", "a value is a string"},
        {"{\"if\":[[\"version\",\"k\",\"=\",\"7\"]]}", "compared with an integer"},
        {"{\"if\":[\"exists\",\"k\"]}", "each condition is a list"},
        {"{\"then\":[\"delete\",\"k\"]}", "each operation is a list"},
        {"{\"then\":[[\"put\",\"port\",8080]]}", "a value is a string"},
        {"{\"then\":[[\"incr\",\"k\"]]}", "[\"incr\", key, amount]"},
        {"{\"else\":null}", "\"else\" is a list"},
        {"{\"if\":[],\"then\":[],\"else\":[],\"or\":[]}", "each at most once"},
        {"{\"else\":[[\"clear\",\"\"],[\"touch\",\"\"]]}",
         "(operation 2 of branch else)"},
        {"{\"then\":1}", "are lists"},
        {"{\"then\":[[\"put\",\"k\"]]}", "an operation of a txn is ["},
        {"{\"then\":[[\"head\",\"k\"]]}", "an operation of a txn is ["},
        {"{\"then\":[[\"get\",\"k\",{\"revision\":1}]]}", "get takes none"},
        {"{\"then\":[[\"put\",\"k\",\"\",{\"lease\":1,\"ttl_ms\":1}]]}",
         "lease excludes"},
        {"{\"if\":[[\"number\",\"k\",\"=\",\"7\"]]}", "a signed integer"},
        {"{\"if\":[[\"count\",\"k\",\"=\",1,{\"to\":\"l\"}]]}", "the fifth element"},
        {"{\"if\":[[\"count\",\"k\",\"=\",1,{\"end\":\"\"}]]}", "the fifth element"},
        {"{\"then\":[[\"session\",\"k\"]]}", "an operation of a txn is ["},
        {"{\"then\":[[\"delete\",\"\"]]}", "a key has 1 to 8192 bytes"},
        {"{\"then\":[[\"incr\",\"k\",\"1\"]]}", "an amount is an integer"},
        {"{\"then\":[[\"delete\",\"k\",{\"ttl_ms\":1}]]}", "no such option"},
        {"{\"then\":[[\"touch\",\"k\",{\"owner\":\"o\"}]]}", "no such option"},
        {"{\"then\":[[\"delete\",\"k\",{\"keep\":true}]]}", "no such option"},
        {"{\"then\":[[\"put\",\"k\",\"\",{\"ttl_ms\":-1}]]}",
         "ttl_ms must be an integer"},
        {"{\"then\":[[\"put\",\"k\",\"\",{\"ttl_ms\":9000000000000000000}]]}",
         "ttl_ms must be an integer"},
        {"{\"then\":[[\"put\",\"k\",\"\",{\"keep\":false}]]}", "keep must be true"},
        {"{\"then\":[[\"put\",\"k\",\"\",1]]}", "options of an operation are a map"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_false(read(rows[i][0]));
        if (strstr(reason, rows[i][1]) == NULL) {
            fail_msg("%s: \"%s\" is not in \"%s\"", rows[i][0], rows[i][1], reason);
        }
    }
}

/* `count` times `part` between the other two texts. */
static bool read_many(const char *before, const char *part, size_t count, const char *end)
{
    struct cs_buffer json = {0};
    buffer_append(&json, before, strlen(before));
    for (size_t i = 0; i < count; i++) {
        buffer_append(&json, part, strlen(part));
    }
    buffer_append(&json, end, strlen(end) + 1);
    bool is_read = read((const char *)json.data);
    buffer_fini(&json);
    return is_read;
}

static void lists_have_limits_for_all_cases_together(void **state)
{
    (void)state;
    const char *condition = "[\"exists\",\"k\"],";
    const char *operation = "[\"touch\",\"k\"],";
    size_t others = LIMIT_CASE_PARTS - 1;
    assert_true(read_many("{\"if\":[", condition, others, "[\"exists\",\"k\"]]}"));
    assert_false(read_many("{\"if\":[", condition, others + 1, "[\"exists\",\"k\"]]}"));
    assert_false(
        read_many("{\"if\":[", condition, others,
                  "[\"exists\",\"k\"]],\"else\":{\"if\":[[\"exists\",\"k\"]]}}"));
    assert_non_null(strstr(reason, "at most 1024 conditions"));
    assert_true(read_many("{\"then\":[", operation, others, "[\"touch\",\"k\"]]}"));
    assert_false(read_many("{\"then\":[", operation, others,
                           "[\"touch\",\"k\"]],\"else\":[[\"touch\",\"k\"]]}"));
    assert_non_null(strstr(reason, "at most 1024 operations"));
}

static void a_long_key_is_named_as_the_cause(void **state)
{
    (void)state;
    assert_true(read_many("{\"if\":[[\"exists\",\"", "k", LIMIT_KEY_BYTES, "\"]]}"));
    assert_false(read_many("{\"if\":[[\"exists\",\"", "k", LIMIT_KEY_BYTES + 1, "\"]]}"));
    assert_string_equal(reason, "the key is too long: a key has 1 to 8192 bytes "
                                "(condition 1 of branch then)");
}

static void branches_are_named_by_their_path(void **state)
{
    (void)state;
    assert_text(txn_branch_name(1), "then");
    assert_text(txn_branch_name(2), "else");
    assert_text(txn_branch_name(3), "else.else");
    assert_int_equal(txn_branch_name(LIMIT_CASES).bytes, 5 * (LIMIT_CASES - 1) - 1);
}

static void cases_have_a_limit(void **state)
{
    (void)state;
    char end[LIMIT_CASES + 4] = "{}";
    memset(end + 2, '}', LIMIT_CASES);
    end[2 + LIMIT_CASES - 1] = '\0';
    assert_true(read_many("", "{\"else\":", LIMIT_CASES - 1, end));
    assert_int_equal(branches.count, LIMIT_CASES);
    end[2 + LIMIT_CASES - 1] = '}';
    assert_false(read_many("", "{\"else\":", LIMIT_CASES, end));
    assert_non_null(strstr(reason, "at most 16 branches"));
}

static void values_and_generated_keys_have_limits(void **state)
{
    (void)state;
    const char *put = "{\"then\":[[\"put\",\"k\",\"";
    assert_true(read_many(put, "v", LIMIT_VALUE_BYTES, "\"]]}"));
    assert_false(read_many(put, "v", LIMIT_VALUE_BYTES + 1, "\"]]}"));
    assert_non_null(strstr(reason, "the value is too large"));
    assert_false(read_many("{\"then\":[[\"add\",\"", "k", LIMIT_KEY_BYTES, "\",\"\"]]}"));
    assert_non_null(strstr(reason, "the generated key"));
}

static void a_section_is_given_once(void **state)
{
    (void)state;
    const struct cs_view twice =
        view_of_text("\x82\xa2if\x90\xa2if\x90"); // not from JSON
    assert_false(txn_unpack(twice, &room, &branches, reason));
    assert_non_null(strstr(reason, "each at most once"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_have_words),
        cmocka_unit_test(operations_take_their_own_options),
        cmocka_unit_test(else_is_a_list_or_another_txn),
        cmocka_unit_test(what_is_wrong_is_said),
        cmocka_unit_test(lists_have_limits_for_all_cases_together),
        cmocka_unit_test(a_long_key_is_named_as_the_cause),
        cmocka_unit_test(branches_are_named_by_their_path),
        cmocka_unit_test(cases_have_a_limit),
        cmocka_unit_test(values_and_generated_keys_have_limits),
        cmocka_unit_test(a_section_is_given_once),
    };
    return cmocka_run_group_tests(tests, NULL, drop_bytes);
}
