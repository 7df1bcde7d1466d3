/*
 * Conditions and operations as the log has them: what comes back, which bytes are refused, and the
 * results of operations.
 */
#include "protocol/wire/branches.h"
#include "protocol/wire/client_response.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BYTES(text) {(const uint8_t *)(text), sizeof(text) - 1}
#define NONE        {NULL, 0}

static struct branches_storage room;
static struct branches unpacked;
static const char *reason;

static void assert_same(struct cs_view left, struct cs_view right)
{
    assert_int_equal(left.bytes, right.bytes);
    if (left.bytes > 0) {
        assert_memory_equal(left.data, right.data, left.bytes);
    }
}

static const struct condition CONDITIONS[] = {
    {CONDITION_VERSION, RELATION_GREATER, BYTES("a"), 0, NONE, {0}},
    {CONDITION_COUNT, RELATION_LESS, BYTES(""), LIMIT_COUNTED_KEYS, NONE, {0}},
    {CONDITION_VALUE, RELATION_EQUAL, BYTES("b"), 0, BYTES("text"), {0}},
    {CONDITION_REVISION, RELATION_UNEQUAL, BYTES("c"), UINT64_MAX, NONE, {0}},
};
static const struct operation OPERATIONS[] = {
    {.number = OP_PUT,
     .key = BYTES("a"),
     .value = BYTES("value"),
     .ttl_ms = LIMIT_TTL_MS,
     .owner = BYTES("o"),
     .flags = OPERATION_PREV},
    {.number = OP_DELETE, .key = BYTES("b"), .flags = OPERATION_PREV},
    {.number = OP_CLEAR, .key = BYTES("")},
    {.number = OP_ADD, .key = BYTES("d/"), .value = BYTES("v"), .ttl_ms = 1},
    {.number = OP_TOUCH, .key = BYTES("e"), .ttl_ms = 2},
    {.number = OP_INCR, .key = BYTES("f"), .amount = INT64_MIN},
    {.number = OP_INCR, .key = BYTES("g"), .amount = INT64_MAX},
};

static void cases_come_back_as_they_were(void **state)
{
    (void)state;
    const struct branch_size sizes[] = {{1, 3}, {3, 4}};
    const struct branches branches = {.count = 2,
                                      .sizes = sizes,
                                      .conditions = CONDITIONS,
                                      .operations = OPERATIONS};
    struct cs_buffer bytes = {0};
    branches_pack(&bytes, &branches);
    assert_true(branches_unpack(view_of_buffer(&bytes), &room, &unpacked, &reason));
    assert_int_equal(unpacked.count, 2);
    assert_int_equal(unpacked.sizes[1].condition_count, 3);
    assert_int_equal(unpacked.sizes[1].operation_count, 4);
    for (size_t i = 0; i < sizeof CONDITIONS / sizeof *CONDITIONS; i++) {
        const struct condition *got = &unpacked.conditions[i];
        assert_int_equal(got->what, CONDITIONS[i].what);
        assert_int_equal(got->relation, CONDITIONS[i].relation);
        assert_same(got->key, CONDITIONS[i].key);
        assert_true(got->number == CONDITIONS[i].number);
        assert_same(got->text, CONDITIONS[i].text);
    }
    for (size_t i = 0; i < sizeof OPERATIONS / sizeof *OPERATIONS; i++) {
        const struct operation *got = &unpacked.operations[i];
        assert_int_equal(got->number, OPERATIONS[i].number);
        assert_same(got->key, OPERATIONS[i].key);
        assert_same(got->value, OPERATIONS[i].value);
        assert_int_equal(got->ttl_ms, OPERATIONS[i].ttl_ms);
        assert_same(got->owner, OPERATIONS[i].owner);
        assert_true(got->amount == OPERATIONS[i].amount);
        assert_int_equal(got->flags, OPERATIONS[i].flags);
    }
    buffer_fini(&bytes);
}

static void a_fence_is_the_last_condition_of_each_case(void **state)
{
    (void)state;
    const struct branch_size sizes[] = {{1, 1}, {0, 1}};
    const struct condition fence = {CONDITION_CREATED, RELATION_EQUAL, BYTES("l"), 7,
                                    .text = NONE};
    const struct branches branches = {.count = 2,
                                      .sizes = sizes,
                                      .conditions = CONDITIONS,
                                      .operations = OPERATIONS,
                                      .fence = &fence};
    struct cs_buffer bytes = {0};
    branches_pack(&bytes, &branches);
    assert_true(branches_unpack(view_of_buffer(&bytes), &room, &unpacked, &reason));
    assert_int_equal(unpacked.sizes[0].condition_count, 2);
    assert_int_equal(unpacked.sizes[1].condition_count, 1);
    assert_int_equal(unpacked.conditions[1].what, CONDITION_CREATED);
    assert_int_equal(unpacked.conditions[2].number, 7);
    buffer_fini(&bytes);
}

static void other_bytes_are_refused(void **state)
{
    (void)state;
    // The first is sound: a put of "k" if its version is 0.
    static const struct {
        struct cs_view bytes;
        const char *reason;
    } rows[] = {
        {BYTES("\x91\x92\x91\x94\1\1\xc4\1k\0\x91\x96\1\xc4\1k\xc4\0\0\xc4\0\0"), NULL},
        {BYTES("\x91\x92\x91\x94\1\1\xc4\1k\0\x91\x96\1\xc4\1k\xc4\0\0\xc4\0\0\0"),
         "too many"},
        {BYTES("\x91\x92\x91\x94\1\1\xc4\1k\0\x91\x96\1\xc4\1k\xc4\0\0\xc4\0"),
         "too many"},
        {BYTES("\x90"), "too many"},
        {BYTES("\x91\x92\x91\x94\0\1\xc4\1k\0\x90"), "a condition is"},
        {BYTES("\x91\x92\x91\x94\1\0\xc4\1k\0\x90"), "a condition is"},
        {BYTES("\x91\x92\x91\x94\x0a\1\xc4\1k\0\x90"), "a condition is"},
        {BYTES("\x91\x92\x91\x95\7\1\xc4\0\0\xc4\1l\x90"), NULL}, // a range
        {BYTES("\x91\x92\x91\x95\7\1\xc4\1k\0\xc4\0\x90"), "a condition is"},
        {BYTES("\x91\x92\x90\x91\x93\4\xc4\1k\x92\xc4\1l\4"), NULL}, // clear
        {BYTES("\x91\x92\x90\x91\x93\4\xc4\1k\x92\xc4\0\0"), "are empty"},
        {BYTES("\x91\x92\x90\x91\x93\4\xc4\1k\x93\xc4\1l\0\0"), "an option is unknown"},
        {BYTES("\x91\x92\x90\x91\x97\1\xc4\1k\xc4\0\5\xc4\0\0\x91\1"), "lease excludes"},
        {BYTES("\x91\x92\x91\x94\1\5\xc4\1k\0\x90"), "a condition is"},
        {BYTES("\x91\x92\x91\x94\1\1\xc4\0\0\x90"), "a condition is"},
        {BYTES("\x91\x92\x91\x94\4\1\xc4\0\xcd\x27\x11\x90"), "may count up to 10000"},
        {BYTES("\x91\x92\x92\x94\4\1\xc4\0\xcd\x27\x10\x94\4\1\xc4\0\1\x90"),
         "may count up to 10000"},
        {BYTES("\x91\x92\x90\x91\x92\3\xc4\1k"), "an operation is"},   // session
        {BYTES("\x91\x92\x90\x91\x92\x09\xc4\1k"), "an operation is"}, // head
        {BYTES("\x91\x92\x90\x91\x92\x06\xc4\1k"), "an operation is"}, // no ttl
        {BYTES("\x91\x92\x90\x91\x93\x02\xc4\0\0"),
         "a key has 1 to 8192 bytes"}, // delete
        {BYTES("\x91\x92\x90\x91\x93\x02\xc4\1k\xcc\x80"), "a flag is unknown"},
        {BYTES("\x91\x92\x90\x91\x97\1\xc4\1k\xc4\0\5\xc4\0\0\x92\0\5"), NULL},
        {BYTES("\x91\x92\x90\x91\x97\1\xc4\1k\xc4\0\5\xc4\0\0\x92\0\6"),
         "ttl_left_ms must"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        bool is_read = branches_unpack(rows[i].bytes, &room, &unpacked, &reason);
        if (is_read != (rows[i].reason == NULL) ||
            (!is_read && strstr(reason, rows[i].reason) == NULL)) {
            fail_msg("row %zu: read: %d, \"%s\"", i, is_read, reason);
        }
    }
}

static void results_follow_each_other(void **state)
{
    (void)state;
    const struct key_result results[] = {
        {CS_CREATED, 5, 5, 1, false, .value = NONE},
        {CS_UPDATED, 6, 5, 2, true, .value = BYTES("before")},
        {CS_OK, UINT64_MAX, 1, 3, true, .value = NONE},
    };
    struct cs_buffer bytes = {0};
    struct key_result got;
    for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
        key_result_pack(&bytes, &results[i]);
    }
    struct cs_view rest = view_of_buffer(&bytes);
    for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
        assert_true(key_result_take(&rest, &got));
        assert_int_equal(got.status, results[i].status);
        assert_true(got.item_revision == results[i].item_revision);
        assert_int_equal(got.created_revision, results[i].created_revision);
        assert_int_equal(got.version, results[i].version);
        assert_int_equal(got.has_value, results[i].has_value);
        assert_same(got.value, results[i].value);
    }
    assert_int_equal(rest.bytes, 0);
    assert_false(key_result_take(&rest, &got));
    buffer_fini(&bytes);
}

static void the_name_of_a_new_key_has_room_behind_its_folder(void **state)
{
    (void)state;
    static const uint8_t zeros[LIMIT_KEY_BYTES];
    const struct branch_size size = {0, 1};
    for (size_t left = ADDED_NAME_BYTES - 1; left <= ADDED_NAME_BYTES; left++) {
        const struct operation add = {.number = OP_ADD,
                                      .key = view_of(zeros, LIMIT_KEY_BYTES - left)};
        struct cs_buffer bytes = {0};
        branches_pack(&bytes,
                      &(struct branches){.count = 1, .sizes = &size, .operations = &add});
        assert_int_equal(
            branches_unpack(view_of_buffer(&bytes), &room, &unpacked, &reason),
            left == ADDED_NAME_BYTES);
        buffer_fini(&bytes);
    }
}

static void a_guard_names_an_earlier_branch(void **state)
{
    (void)state;
#define EMPTY "\x90\x90"
    static const struct cs_view good = BYTES("\x92\x93\x00" EMPTY "\x93\x03" EMPTY);
    static const struct cs_view bad[] = {
        BYTES("\x91\x93\x01" EMPTY),
        BYTES("\x91\x93\x02" EMPTY),
        BYTES("\x92\x93\x00" EMPTY "\x93\x01" EMPTY),
        BYTES("\x92\x93\x00" EMPTY "\x93\x04" EMPTY),
        BYTES("\x92\x93\x00" EMPTY "\x92" EMPTY),
        BYTES("\x92\x92" EMPTY "\x93\x00" EMPTY),
    };
    assert_true(branches_unpack(good, &room, &unpacked, &reason));
    assert_int_equal(unpacked.guards[1].branch, 1);
    assert_true(unpacked.guards[1].holds);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_false(branches_unpack(bad[i], &room, &unpacked, &reason));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cases_come_back_as_they_were),
        cmocka_unit_test(a_fence_is_the_last_condition_of_each_case),
        cmocka_unit_test(other_bytes_are_refused),
        cmocka_unit_test(a_guard_names_an_earlier_branch),
        cmocka_unit_test(the_name_of_a_new_key_has_room_behind_its_folder),
        cmocka_unit_test(results_follow_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
