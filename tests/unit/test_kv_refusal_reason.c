/* The course of a transaction: its branch, the cause of its refusal, and both in a replay. */
#include "engine/kv/txn/refusal_reason.h"

#include "base/level.h"
#include "base/state_record.h"
#include "engine/kv/state.h"
#include "engine/kv/store/idempotency.h"
#include "unit/support/txn_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char KEYS[] =
    "{'then':[['put','host',''],['put','web','',{'owner':'host'}],['put','free','x'],"
    "['put','max','9223372036854775807']]}";

static const struct {
    const char *json;
    struct txn_trace course;
} ROWS[] = {
    {"{'if':[['exists','none']]}", {}},
    {"{'if':[['exists','host']],'else':[]}", {.branch = 1}},
    {"{'if':[['exists','none']],'else':[]}", {.branch = 2}},
    {"{'if':[['exists','none']],'else':{'if':[['absent','host']],'else':[]}}",
     {.branch = 3}},
    {"{'then':[['put','k','',{'owner':'none'}]]}", {1, REASON_OWNER_MISSING, 1}},
    {"{'then':[['delete','free'],['put','k','',{'owner':'free'}]]}",
     {1, REASON_OWNER_MISSING, 2}},
    {"{'then':[['put','k','',{'owner':'web'}]]}", {1, REASON_OWNER_IS_OWNED, 1}},
    {"{'then':[['put','k','',{'owner':'l'}],['put','l','',{'owner':'host'}]]}",
     {1, REASON_OWNER_IS_OWNED, 1}},
    {"{'then':[['put','host','',{'owner':'free'}]]}", {1, REASON_KEY_IS_OWNER, 1}},
    {"{'if':[['absent','host']],'else':[['incr','n',1],['incr','free',1]]}",
     {2, REASON_NO_NUMBER, 2}},
    {"{'then':[['incr','max',1]]}", {1, REASON_OVERFLOW, 1}},
    {"{'then':[['touch','k'],['touch','a'],['delete','k']]}",
     {1, REASON_WRITTEN_TWICE, 3}},
};

static void assert_course(struct txn_trace course, struct txn_trace expected)
{
    assert_int_equal(course.branch, expected.branch);
    assert_int_equal(course.cause, expected.cause);
    assert_int_equal(course.operation, expected.operation);
}

/* The first answer has its course at each level. */
static void play_rows(uint32_t level, bool is_stored)
{
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        struct kv *kv = txn_rig_new(level);
        (void)txn_rig_apply(kv, KEYS, "");
        struct response first = txn_rig_apply(kv, ROWS[i].json, "once");
        assert_course(first.trace, ROWS[i].course);
        (void)txn_rig_apply(kv, "{'then':[['clear','']]}", "");
        struct response again = txn_rig_apply(kv, ROWS[i].json, "once");
        assert_true(again.is_replay);
        assert_int_equal(again.result.status, first.result.status);
        assert_course(again.trace, is_stored ? ROWS[i].course : (struct txn_trace){});
        kv_destroy(&kv);
    }
}

static void a_replay_has_the_course_of_the_first_answer(void **state)
{
    (void)state;
    play_rows(LEVEL_STORED_COURSE, true);
}

static void the_first_level_stores_no_course(void **state)
{
    (void)state;
    play_rows(LEVEL_FIRST, false);
}

static void a_saved_answer_keeps_its_course(void **state)
{
    (void)state;
    const char *json = "{'if':[['exists','k']],'else':[['put','k','',{'owner':'none'}]]}";
    struct kv *saved = txn_rig_new(LEVEL_STORED_COURSE);
    struct kv *loaded = txn_rig_new(LEVEL_STORED_COURSE);
    struct cs_buffer record = {};
    (void)txn_rig_apply(saved, json, "once");
    idempotency_save_begin(&saved->idempotency, &record);
    assert_true(idempotency_save_next(&saved->idempotency));
    assert_true(idempotency_load(&loaded->idempotency,
                                 view_of(record.data + STATE_RECORD_HEAD_BYTES,
                                         record.bytes - STATE_RECORD_HEAD_BYTES)));
    struct response again = txn_rig_apply(loaded, json, "once");
    assert_true(again.is_replay);
    assert_course(again.trace, (struct txn_trace){2, REASON_OWNER_MISSING, 1});
    buffer_fini(&record);
    kv_destroy(&saved);
    kv_destroy(&loaded);
}

static void large_previous_values_are_named_as_the_cause(void **state)
{
    (void)state;
    static char json[LIMIT_VALUE_BYTES];
    struct kv *kv = txn_rig_new(LEVEL_OWN);
    for (int key = 1; key <= 2; key++) {
        (void)snprintf(json, sizeof json, "{'then':[['put','%d','%0900000d']]}", key, 0);
        (void)txn_rig_apply(kv, json, "");
    }
    struct response response = txn_rig_apply(
        kv, "{'then':[['delete','1',{'prev':true}],['delete','2',{'prev':true}]]}", "");
    assert_int_equal(response.result.status, CS_TOO_MANY);
    assert_non_null(strstr(reason_text(response.trace.cause), "prev"));
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replay_has_the_course_of_the_first_answer),
        cmocka_unit_test(the_first_level_stores_no_course),
        cmocka_unit_test(a_saved_answer_keeps_its_course),
        cmocka_unit_test(large_previous_values_are_named_as_the_cause),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
