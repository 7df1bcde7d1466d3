/* Reads, ranges and the newer options of transactions (J2-J4), from JSON to their results. */
#include "engine/kv/txn/reads.h"

#include "engine/kv/pace.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/txn.h"
#include "unit/support/cases_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static uint8_t large[LIMIT_VALUE_BYTES];
static struct kv *kv;
static struct response response;
static struct cs_buffer logged;
static struct cs_buffer shown;

static int set_up(void **state)
{
    (void)state;
    kv = kv_new();
    kv_raise_level(kv, LEVEL_RANGES);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kv_destroy(&kv);
    buffer_fini(&logged);
    buffer_fini(&shown);
    return 0;
}

/* Passes JSON with ' for " through the client's form to the log form. */
static struct command command_of(const char *text)
{
    static struct branches_storage storage;
    char json[1024];
    char reason[IN_JSON_REASON_BYTES + TXN_REASON_BYTES];
    struct cs_buffer sent = {};
    struct branches branches;
    assert_true(strlen(text) < sizeof json);
    for (size_t i = 0; i <= strlen(text); i++) {
        json[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    }
    assert_true(in_json_read(view_of_text(json), &sent, reason));
    if (!txn_unpack(view_of_buffer(&sent), &storage, &branches, reason)) {
        fail_msg("%s", reason);
    }
    logged.bytes = 0;
    branches_pack(&logged, &branches);
    buffer_fini(&sent);
    return (struct command){.op.number = OP_TXN, .branches = view_of_buffer(&logged)};
}

static void show(const char *before, struct cs_view text)
{
    buffer_append(&shown, before, strlen(before));
    buffer_append(&shown, text.data, text.bytes < 8 ? text.bytes : 8);
}

static void show_result(const struct key_result *result)
{
    struct response_item item;
    char count[24];
    show(shown.bytes > 0 ? "; " : "", view_of(nullptr, 0));
    show(status_word(result->status), view_of(nullptr, 0));
    show(result->has_value ? "=" : "", result->value);
    for (struct cs_view rest = result->items; response_item_take(&rest, &item);) {
        show(" ", item.key);
        show(item.has_value ? "=" : "", item.value);
    }
    (void)snprintf(count, sizeof count, " #%u", (unsigned)result->count);
    show(result->has_more_items ? " ..." : "",
         view_of_text(result->has_count ? count : ""));
}

/* The results as text, or the status if there are none. */
static const char *describe(void)
{
    struct key_result result;
    shown.bytes = 0;
    for (struct cs_view rest = response.results; key_result_take(&rest, &result);) {
        show_result(&result);
    }
    buffer_append(&shown, "", 1);
    return shown.bytes > 1 ? (const char *)shown.data
                           : status_word(response.result.status);
}

static const char *run(const char *text)
{
    const struct command command = command_of(text);
    kv_apply(kv, &command, CASES_RIG_NOW_MS, &response);
    return describe();
}

#define THEN(steps, expected) assert_string_equal(run("{'then':[" steps "]}"), expected)
#define IF(condition, expected)                                                          \
    assert_int_equal(holds("{'if':[" condition "]}"), expected)

static bool holds(const char *text)
{
    (void)run(text);
    assert_true(response.result.status == CS_OK ||
                response.result.status == CS_PRECONDITION);
    return response.result.status == CS_OK;
}

static void put_large(const char *prefix, size_t bytes, uint32_t count)
{
    struct operation like = OPERATION(PUT, prefix);
    like.value = view_of(large, bytes);
    for (uint32_t i = 0; i < count; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "%s%u", prefix, i);
        like.key = view_of_text(key);
        assert_int_equal(APPLY(kv, like), CS_OK);
    }
}

static void a_read_sees_the_steps_before_it_at_any_pace(void **state)
{
    for (int is_paced = 0; is_paced < 2; is_paced++) {
        (void)tear_down(state);
        (void)set_up(state);
        (void)run(
            "{'then':[['put','a','1'],['put','b','2'],['put','c','3'],['put','e','5']]}");
        if (is_paced) {
            kv_mark_after(kv, 0);
        }
        THEN("['get','d'],['put','d','4'],['get','d'],['list',''],"
             "['clear','a',{'end':'c','prev_item':true}],['get','a'],"
             "['list','',{'limit':1,'count':true}],"
             "['clear','b',{'end':'d','prev_item':true}],"
             "['delete','c',{'prev_item':true}],"
             "['list','a',{'end':'\\u0000','keys':true}]",
             "not_found; created; ok=4; ok a=1 b=2 c=3 d=4 e=5; "
             "deleted=2 a=1 b=2; not_found; "
             "ok c=3 ... #3; deleted=1 c=3; not_found; ok d e");
        assert_int_equal(kv_marked_count(kv), is_paced ? 3 : 0);
        assert_int_equal(kv_revision(kv), 2);
        assert_int_equal(kv_item_count(kv), 2);
    }
}

static void reads_take_the_options_of_a_list_and_tell_the_ttl(void **state)
{
    (void)state;
    (void)run("{'then':[['put','o','',{'ttl_ms':500}],['put','d/a/1','1',{'owner':'o'}],"
              "['put','d/a/2','2'],['put','d/b','3',{'owner':'o','ttl_ms':900}]]}");
    THEN("['list','d/',{'delimiter':'/'}],['list','d/',{'delimiter':'/','after':'d/a/'}],"
         "['list','',{'owned_by':'o'}],['list','z',{'end':'a','count':true}],"
         "['clear','z',{'end':'a'}]",
         "ok d/a/ d/b=3; ok d/b=3; ok d/a/1=1 d/b=3; ok #0; deleted=0");
    const struct command get =
        command_of("{'if':[['absent','o']],'else':[['get','d/b']]}");
    struct key_result result;
    kv_read_txn(kv, &get, CASES_RIG_NOW_MS + 100, &response);
    assert_int_equal(response.trace.branch, 2);
    assert_int_equal(response.revision, 1);
    assert_true(key_result_take(&response.results, &result));
    assert_int_equal(result.ttl_ms, 900);
    assert_int_equal(result.ttl_left_ms, 400);
    assert_true(view_is_text(result.owner, "o"));
}

static void a_put_keeps_the_value_or_requires_the_key(void **state)
{
    (void)state;
    THEN("['put','a','1',{'keep_value':true,'prev_item':true}]", "created");
    THEN("['put','b','2'],['put','c','',{'must_exist':true}]", "no_key");
    assert_int_equal(response.trace.operation, 2);
    THEN("['put','a','2',{'keep_value':true,'must_exist':true,"
         "'ttl_ms':5,'prev_item':true}],"
         "['list','']",
         "updated a=1; ok a=1");
    THEN("['put','a','3',{'keep_value':true,'prev':true}],['get','a']",
         "updated=1; ok=1");
    THEN("['clear','a',{'end':'c'}],['put','b','']", "written_twice");
}

static void conditions_compare_numbers_and_each_key_of_a_range(void **state)
{
    (void)state;
    (void)run("{'then':[['put','a','-5'],['put','b','10'],['put','t','text']]}");
    IF("['number','a','<',-4],['number','b','>',9],['number','x','=',0]", true);
    IF("['number','a','>',0]", false);
    IF("['number','t','!=',1]", false);
    IF("['number','','>',-6,{'end':'t'}],['count','a','=',2,{'end':'t'}]", true);
    IF("['number','','<',10,{'end':'t'}]", false);
    IF("['lease','a','=',0,{'end':'\\u0000'}],['lease','x','>',-1]", true);
    IF("['version','c','=',0,{'end':'d'}],['version','b','=',0,{'end':'a'}]", true);
    IF("['version','c','>',0,{'end':'d'}]", false);
    IF("['value','c','!=','x',{'end':'d'}]", false);

    struct kv_obstacle obstacle; // deleting a would satisfy it
    const struct command waits = command_of("{'if':[['created','a','=',7,{'end':'b'}]]}");
    assert_true(kv_find_obstacle(kv, &waits, &obstacle));
    assert_true(obstacle.is_prefix && view_is_text(obstacle.key, "a") &&
                !obstacle.is_final);
}

static void a_request_that_visits_too_many_keys_changes_nothing(void **state)
{
    (void)state;
    assert_int_equal(cases_rig_fill(kv, OPERATION(PUT, "k"), LIMIT_VISITED_KEYS / 4),
                     CS_OK);
#define COUNT   "['list','k',{'limit':1,'count':true,'keys':true}]"
#define ALL     "['version','k','>',0,{'end':'l'}]"
#define COUNTED "ok k000000 ... #25000"
    assert_string_equal(run("{'if':[" ALL "," ALL "],'then':[" COUNT "," COUNT "]}"),
                        COUNTED "; " COUNTED);
    assert_string_equal(run("{'if':[" ALL "," ALL "],'then':[['put','a','']," COUNT
                            "," COUNT ",['list','a']]}"),
                        "too_many");
    assert_int_equal(response.trace.cause, REASON_VISITS_TOO_MANY);
    assert_string_equal(run("{'if':[" ALL "," ALL "," ALL ",['exists','a']],'else':"
                            "{'if':[" ALL "," ALL "],'then':[['put','a','']]}}"),
                        "too_many");
#define FIRST "['list','k',{'limit':1}]" // it must pass the deleted keys
    THEN("['clear','k']," FIRST "," FIRST "," FIRST "," FIRST "," FIRST, "too_many");
    assert_int_equal(kv_item_count(kv), LIMIT_VISITED_KEYS / 4);
}

static void counted_keys_are_not_visited_from_their_level_on(void **state)
{
    (void)state;
    assert_int_equal(cases_rig_fill(kv, OPERATION(PUT, "k"), LIMIT_VISITED_KEYS / 4),
                     CS_OK);
#define FIVE_COUNTS COUNT "," COUNT "," COUNT "," COUNT "," COUNT
    kv_raise_level(kv, LEVEL_FREE_COUNTS - 1);
    THEN(FIVE_COUNTS, "too_many");
    kv_raise_level(kv, LEVEL_FREE_COUNTS);
    THEN(FIVE_COUNTS, COUNTED "; " COUNTED "; " COUNTED "; " COUNTED "; " COUNTED);
}

static void a_request_that_reads_too_much_changes_nothing(void **state)
{
    (void)state;
    put_large("a", 1, 6);
    put_large("b", LIMIT_VALUE_BYTES, 6);
    uint64_t revision = kv_revision(kv);
    THEN("['clear','b',{'prev_item':true}]", "too_many");
    assert_int_equal(response.trace.cause, REASON_READS_TOO_MUCH);
    THEN("['clear','a'],['list','',{'limit':6}]", "too_many");
    struct operation put = OPERATION(PUT, "c");
    struct operation get = OPERATION(GET, "c");
    struct operation list = OPERATION(LIST, "c");
    put.value = view_of(large, LIMIT_VALUE_BYTES);
    assert_int_equal(APPLY(kv, put, get, get, get, list, list, list), CS_TOO_MANY);
    assert_int_equal(kv_revision(kv), revision);
    assert_int_equal(APPLY(kv, get, get, get, list, list, list, put), CS_OK);
    THEN("['list','',{'limit':6,'keys':true,'after':'b3'}],"
         "['list','',{'limit':2}],['clear','']",
         "ok b4 b5 c; ok a0=x a1=x ...; deleted=13");
}

static void a_replay_marks_what_it_has_dropped(void **state)
{
    (void)state;
    put_large("a", 1, 1);
    put_large("b", 2000, 2);
    struct command command = command_of(
        "{'then':[['get','a0'],['get','b0'],['list','a'],['list','b',{'count':true}],"
        "['delete','b1',{'prev_item':true}]]}");
    command.once = view_of_text("once");
    kv_apply(kv, &command, CASES_RIG_NOW_MS, &response);
    assert_string_equal(describe(),
                        "ok=x; ok=xxxxxxxx; ok a0=x; ok b0=xxxxxxxx b1=xxxxxxxx #2; "
                        "deleted b1=xxxxxxxx");
    kv_apply(kv, &command, CASES_RIG_NOW_MS, &response);
    assert_true(response.is_replay);
    assert_string_equal(describe(), "ok=x; ok ...; ok a0=x; ok ... #2; deleted ...");
}

static void previous_values_keep_their_old_limit_below_the_level(void **state)
{
    (void)state;
    kv_destroy(&kv);
    kv = kv_new();
    kv_raise_level(kv, LEVEL_USERS);
    put_large("a", (size_t)600 * 1024, 2);
    const char *both =
        "{'then':[['delete','a0',{'prev':true}],['delete','a1',{'prev':true}]]}";
    assert_string_equal(run(both), "too_many");
    kv_raise_level(kv, LEVEL_RANGES);
    (void)run(both);
    assert_int_equal(kv_item_count(kv), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_read_sees_the_steps_before_it_at_any_pace),
        TEST(reads_take_the_options_of_a_list_and_tell_the_ttl),
        TEST(a_put_keeps_the_value_or_requires_the_key),
        TEST(conditions_compare_numbers_and_each_key_of_a_range),
        TEST(a_request_that_visits_too_many_keys_changes_nothing),
        TEST(counted_keys_are_not_visited_from_their_level_on),
        TEST(a_request_that_reads_too_much_changes_nothing),
        TEST(a_replay_marks_what_it_has_dropped),
        TEST(previous_values_keep_their_old_limit_below_the_level),
    };
    memset(large, 'x', sizeof large);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
