/*
 * Requests with several conditions and operations, life times, owners and idempotency keys: by
 * example, then random ones while the state is saved and loaded. Each command goes through the
 * bytes of the log.
 */
#include "engine/kv/txn/txn.h"

#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/txn/renewal.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/client_response.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define TEXT(text) view_of(text, sizeof(text) - 1)

struct state {
    struct kv *kv;
    struct cs_buffer bytes; // of the last command
    uint64_t time_ms;
};

static int make_state(void **state)
{
    static struct state made;
    made = (struct state){.kv = kv_new(), .time_ms = 1000};
    *state = &made;
    return 0;
}

static int drop_state(void **state)
{
    struct state *made = *state;
    kv_destroy(&made->kv);
    buffer_fini(&made->bytes);
    return 0;
}

static struct response apply(struct state *state, const struct command *command)
{
    struct response response;
    struct command unpacked;
    state->bytes.bytes = 0;
    assert_true(command_is_valid(command));
    command_pack(&state->bytes, command);
    assert_true(state->bytes.bytes <= command_bytes_max(command));
    struct reader reader = reader_over(view_of_buffer(&state->bytes), true);
    assert_true(command_unpack(&reader, &unpacked));
    assert_true(reader_end(&reader));
    kv_expire(state->kv, state->time_ms);
    kv_apply(state->kv, &unpacked, state->time_ms, &response);
    return response;
}

static struct key_result only_result(const struct response *response)
{
    struct key_result one;
    struct cs_view rest = response->results;
    assert_true(key_result_take(&rest, &one));
    assert_int_equal(rest.bytes, 0);
    return one;
}

static void assert_text(struct cs_view text, const char *expected)
{
    assert_int_equal(text.bytes, strlen(expected));
    assert_memory_equal(text.data, expected, text.bytes);
}

static bool has(const struct state *state, const char *key)
{
    struct kv_item item;
    return kv_get(state->kv, view_of_text(key), &item) == CS_OK;
}

static struct response
put(struct state *state, const char *key, uint64_t ttl_ms, const char *owner)
{
    const struct command command = {.op.number = OP_PUT,
                                    .op.key = view_of_text(key),
                                    .op.value = TEXT("value"),
                                    .op.ttl_ms = ttl_ms,
                                    .op.owner = view_of_text(owner)};
    return apply(state, &command);
}

/* ---- life times ---------------------------------------------------------------------- */

static void keys_go_when_their_time_has_passed(void **context)
{
    struct state *state = *context;
    assert_int_equal(put(state, "a", 500, "").result.status, CS_CREATED);
    assert_int_equal(put(state, "b", 500, "").result.status, CS_CREATED);
    assert_int_equal(kv_next_deadline(state->kv), 1500);
    kv_expire(state->kv, 1499);
    assert_true(has(state, "a") && has(state, "b"));
    kv_expire(state->kv, 1500);
    assert_false(has(state, "a") || has(state, "b"));
    assert_int_equal(kv_revision(state->kv), 3); // both at once
    assert_int_equal(kv_next_deadline(state->kv), UINT64_MAX);
}

static void touch_and_write_begin_the_time_again(void **context)
{
    struct state *state = *context;
    struct command touch = {.op.number = OP_TOUCH, .op.key = TEXT("a")};
    (void)put(state, "a", 500, "");
    state->time_ms = 1400;
    struct response response = apply(state, &touch);
    assert_int_equal(response.result.status, CS_OK);
    assert_text(only_result(&response).value, "500");
    assert_int_equal(kv_revision(state->kv), 1); // no change of the value
    assert_int_equal(kv_next_deadline(state->kv), 1900);
    touch.op.ttl_ms = 50;
    (void)apply(state, &touch);
    assert_int_equal(kv_next_deadline(state->kv), 1450);
    const struct command keep = {.op.number = OP_PUT,
                                 .op.key = TEXT("a"),
                                 .op.value = TEXT("2"),
                                 .op.flags = OPERATION_KEEPS};
    assert_int_equal(apply(state, &keep).result.status, CS_UPDATED);
    assert_int_equal(kv_next_deadline(state->kv), 1450);
    assert_int_equal(put(state, "a", 0, "").result.status,
                     CS_UPDATED); // a plain write ends it
    assert_int_equal(kv_next_deadline(state->kv), UINT64_MAX);
    touch.op.key = TEXT("missing");
    assert_int_equal(apply(state, &touch).result.status, CS_NOT_FOUND);
}

/* ---- owners -------------------------------------------------------------------------- */

/* Returns the number of revisions that the touch has taken. */
static uint64_t touch_key(struct state *state, const char *key, uint64_t ttl_ms)
{
    const uint64_t before = kv_revision(state->kv);
    const struct command command = {
        .op = {.number = OP_TOUCH, .key = view_of_text(key), .ttl_ms = ttl_ms}};
    const bool is_renewal = kv_only_renews(state->kv, &command);
    const struct response response = apply(state, &command);
    assert_int_equal(response.result.status, CS_OK);
    assert_int_equal(is_renewal, response.revision == before);
    return response.revision - before;
}

static void a_touch_that_shortens_a_life_is_a_write(void **context)
{
    struct state *state = *context;
    struct kv_item item;
    kv_raise_level(state->kv, LEVEL_FIRST_TTLS - 1);
    (void)put(state, "old", 0, "");
    assert_int_equal(touch_key(state, "old", 500), 0); // as old logs have it
    kv_raise_level(state->kv, LEVEL_FIRST_TTLS);
    (void)put(state, "a", 0, "old");
    assert_int_equal(touch_key(state, "a", 0), 0);
    assert_int_equal(touch_key(state, "a", 500), 1);
    assert_int_equal(touch_key(state, "a", 500), 0);
    assert_int_equal(touch_key(state, "a", 600), 0);
    assert_int_equal(touch_key(state, "a", 599), 1);
    assert_int_equal(kv_get(state->kv, TEXT("a"), &item), CS_OK);
    assert_text(item.value, "value");
    assert_text(item.owner, "old");
    assert_int_equal(item.version, 3);
    assert_int_equal(item.modified_revision, kv_revision(state->kv));
    assert_int_equal(item.deadline_ms, 1599);
}

static void keys_go_with_their_owner(void **context)
{
    struct state *state = *context;
    assert_int_equal(put(state, "x", 0, "host").result.status, CS_NO_OWNER);
    assert_int_equal(kv_revision(state->kv), 0);
    (void)put(state, "host", 500, "");
    assert_int_equal(put(state, "x", 0, "host").result.status, CS_CREATED);
    assert_int_equal(put(state, "y", 0, "host").result.status, CS_CREATED);
    assert_int_equal(put(state, "z", 0, "x").result.status,
                     CS_NO_OWNER); // it has one itself
    assert_int_equal(put(state, "host", 0, "y").result.status,
                     CS_NO_OWNER); // it owns keys
    assert_int_equal(put(state, "host", 500, "host").result.status, CS_NO_OWNER);
    (void)put(state, "free", 500, "");
    assert_int_equal(put(state, "host", 0, "free").result.status, CS_NO_OWNER);
    kv_expire(state->kv, 1500);
    assert_int_equal(kv_item_count(state->kv), 0);
    assert_int_equal(kv_revision(state->kv), 5);
    assert_true(RB_EMPTY(&state->kv->items.expiries.owners));
}

/* ---- numbers, names, values before ---------------------------------------------------- */

static void numbers_are_added_to(void **context)
{
    struct state *state = *context;
    struct command incr = {.op.number = OP_INCR,
                           .op.key = TEXT("n"),
                           .op.amount = 5,
                           .op.ttl_ms = 100};
    struct response response = apply(state, &incr);
    assert_int_equal(response.result.status, CS_CREATED);
    assert_text(only_result(&response).value, "5");
    state->time_ms = 1050;
    incr.op.amount = -7;
    response = apply(state, &incr);
    assert_text(only_result(&response).value, "-2");
    assert_int_equal(kv_next_deadline(state->kv), 1100); // from the first one
    incr.op.amount = INT64_MIN;
    assert_int_equal(apply(state, &incr).result.status, CS_NO_NUMBER);
    (void)put(state, "n", 0, "");
    incr.op.amount = 1;
    assert_int_equal(apply(state, &incr).result.status, CS_NO_NUMBER);
}

static void added_keys_are_in_order(void **context)
{
    struct state *state = *context;
    const struct command add = {.op.number = OP_ADD,
                                .op.key = TEXT("jobs/"),
                                .op.value = TEXT("1")};
    struct response response = apply(state, &add);
    assert_text(only_result(&response).value, "jobs/00000000000000000001");
    response = apply(state, &add);
    assert_int_equal(response.result.status, CS_CREATED);
    assert_text(only_result(&response).value, "jobs/00000000000000000002");
    assert_true(has(state, "jobs/00000000000000000001"));
}

static void added_keys_follow_those_of_an_import(void **context)
{
    struct state *state = *context;
    const struct command add = {.op.number = OP_ADD,
                                .op.key = TEXT("jobs/"),
                                .op.value = TEXT("1")};
    (void)put(state, "jobs/00000000000000000900/log", 0, "");
    struct response response = apply(state, &add);
    assert_text(only_result(&response).value, "jobs/00000000000000000901");
    response = apply(state, &add);
    assert_text(only_result(&response).value, "jobs/00000000000000000902");
    (void)put(state, "jobs/9", 0, ""); // no such name, and behind all of them
    (void)put(state, "jobs/00000000000000000006", 0, "");
    response = apply(state, &add);
    assert_int_equal(response.result.status, CS_CREATED);
    assert_text(only_result(&response).value, "jobs/00000000000000000007");
}

static void values_before_are_told(void **context)
{
    struct state *state = *context;
    struct command command = {.op.number = OP_PUT,
                              .op.key = TEXT("a"),
                              .op.value = TEXT("1"),
                              .op.flags = OPERATION_PREV};
    struct response response = apply(state, &command);
    assert_false(only_result(&response).has_value);
    command.op.value = TEXT("2");
    response = apply(state, &command);
    assert_text(only_result(&response).value, "1");
    command.op.number = OP_DELETE;
    command.op.value = TEXT("");
    response = apply(state, &command);
    assert_text(only_result(&response).value, "2");
}

/* ---- several operations ---------------------------------------------------------------- */

struct draft { // of a request with one case
    struct condition conditions[4];
    struct operation operations[4];
    struct branch_size size;
};

static struct response
apply_draft(struct state *state, const struct draft *draft, const char *once)
{
    struct cs_buffer bytes = {0};
    const struct branches branches = {.count = 1,
                                      .sizes = &draft->size,
                                      .conditions = draft->conditions,
                                      .operations = draft->operations};
    branches_pack(&bytes, &branches);
    const struct command command = {.op.number = OP_TXN,
                                    .branches = view_of_buffer(&bytes),
                                    .once = view_of_text(once)};
    struct response response = apply(state, &command);
    buffer_fini(&bytes);
    return response;
}

static void a_clear_counts_the_keys_that_it_takes_along(void **context)
{
    struct state *state = *context;
    static const char *const OWNED[] = {"a",    "host/a", "host0",
                                        "kept", "freed",  "deleted"};
    const struct draft draft = {
        .operations = {{.number = OP_CLEAR, .key = TEXT("host")},
                       {.number = OP_PUT, .key = TEXT("kept"), .flags = OPERATION_KEEPS},
                       {.number = OP_PUT, .key = TEXT("freed")},
                       {.number = OP_DELETE, .key = TEXT("deleted")}},
        .size = {0, 4}};
    for (uint32_t level = LEVEL_OWNED_DELETIONS - 1; level <= LEVEL_OWNED_DELETIONS;
         level++) {
        struct key_result result;
        kv_raise_level(state->kv, level);
        (void)put(state, "host/", 0, "");
        for (size_t i = 0; i < sizeof OWNED / sizeof *OWNED; i++) {
            (void)put(state, OWNED[i], 0, "host/");
        }
        struct response response = apply_draft(state, &draft, "");
        assert_true(key_result_take(&response.results, &result));
        assert_text(result.value, level < LEVEL_OWNED_DELETIONS ? "3" : "5");
        assert_int_equal(response.effect->deleted_count, 6);
        assert_int_equal(response.effect->owned_count, 2);
        assert_int_equal(kv_item_count(state->kv), 1);
    }
}

static void all_operations_are_done_or_none(void **context)
{
    struct state *state = *context;
    struct draft draft = {
        .operations = {{.number = OP_PUT, .key = TEXT("a")},
                       {.number = OP_PUT, .key = TEXT("b"), .owner = TEXT("a")}},
        .size = {0, 2}};
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_OK);
    assert_int_equal(kv_revision(state->kv), 1);
    assert_true(has(state, "a") && has(state, "b"));
    draft.operations[0] = (struct operation){.number = OP_DELETE, .key = TEXT("a")};
    draft.operations[1] =
        (struct operation){.number = OP_INCR, .key = TEXT("b"), .amount = 1};
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_NO_NUMBER);
    assert_true(has(state, "a"));
    // A key that finds another owner, or none, in the same request stays.
    draft.operations[1] = (struct operation){.number = OP_PUT, .key = TEXT("b")};
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_OK);
    assert_true(!has(state, "a") && has(state, "b"));
    assert_int_equal(kv_revision(state->kv), 2);
}

/* Gives `a` the owner `host` beside another operation. */
static enum cs_status own_beside(struct state *state, struct operation other)
{
    struct draft draft = {
        .operations = {{.number = OP_PUT, .key = TEXT("a"), .owner = TEXT("host")},
                       other},
        .size = {0, 2}};
    enum cs_status status = apply_draft(state, &draft, "").result.status;
    draft.operations[1] = draft.operations[0];
    draft.operations[0] = other;
    assert_int_equal(apply_draft(state, &draft, "").result.status,
                     status); // in any order
    return status;
}

static void an_owner_is_there_after_the_request(void **context)
{
    struct state *state = *context;
    const struct operation touch = {.number = OP_TOUCH, .key = TEXT("host")};
    const struct operation delete = {.number = OP_DELETE, .key = TEXT("host")};
    const struct operation clear = {.number = OP_CLEAR, .key = TEXT("ho")};
    const struct operation incr = {.number = OP_INCR, .key = TEXT("host"), .amount = 1};
    struct operation owned = {.number = OP_PUT, .key = TEXT("host"), .owner = TEXT("x")};
    assert_int_equal(own_beside(state, touch), CS_NO_OWNER);
    assert_int_equal(own_beside(state, delete), CS_NO_OWNER);
    (void)apply_draft(state, &(struct draft){.operations = {incr}, .size = {0, 1}}, "");
    assert_int_equal(own_beside(state, delete), CS_NO_OWNER);
    assert_int_equal(own_beside(state, clear), CS_NO_OWNER);
    (void)put(state, "x", 0, "");
    assert_int_equal(own_beside(state, owned), CS_NO_OWNER); // it would have one itself
    assert_false(has(state, "a"));
    assert_int_equal(own_beside(state, touch), CS_OK);
    assert_int_equal(own_beside(state, incr), CS_OK);
    owned.flags = OPERATION_KEEPS;
    owned.owner = TEXT("");
    assert_int_equal(own_beside(state, owned), CS_OK);
}

static void no_key_is_written_twice(void **context)
{
    struct state *state = *context;
    struct draft draft = {.operations = {{.number = OP_PUT, .key = TEXT("dir/a")},
                                         {.number = OP_DELETE, .key = TEXT("dir/a")}},
                          .size = {0, 2}};
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_WRITTEN_TWICE);
    draft.operations[1] = (struct operation){.number = OP_CLEAR, .key = TEXT("dir/")};
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_WRITTEN_TWICE);
    draft.operations[0] = (struct operation){.number = OP_CLEAR, .key = TEXT("dir/sub")};
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_WRITTEN_TWICE);
    draft.operations[0] = (struct operation){.number = OP_ADD, .key = TEXT("dir")};
    draft.operations[1] = (struct operation){.number = OP_ADD, .key = TEXT("dir")};
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_WRITTEN_TWICE);
    assert_int_equal(kv_revision(state->kv), 0);
}

static void conditions_see_the_state_before(void **context)
{
    struct state *state = *context;
    const struct {
        struct condition condition;
        bool holds;
    } table[] = {
        {{CONDITION_VERSION, RELATION_EQUAL, TEXT("no"), 0, TEXT(""), {0}}, true},
        {{CONDITION_VERSION, RELATION_GREATER, TEXT("s/a"), 1, TEXT(""), {0}}, true},
        {{CONDITION_REVISION, RELATION_EQUAL, TEXT("s/a"), 3, TEXT(""), {0}}, true},
        {{CONDITION_CREATED, RELATION_UNEQUAL, TEXT("s/a"), 1, TEXT(""), {0}}, false},
        {{CONDITION_COUNT, RELATION_LESS, TEXT("s/"), 3, TEXT(""), {0}}, true},
        {{CONDITION_COUNT, RELATION_LESS, TEXT("s/"), 2, TEXT(""), {0}}, false},
        {{CONDITION_COUNT, RELATION_EQUAL, TEXT(""), 2, TEXT(""), {0}}, true},
        {{CONDITION_VALUE, RELATION_EQUAL, TEXT("s/a"), 0, TEXT("value"), {0}}, true},
        {{CONDITION_VALUE, RELATION_UNEQUAL, TEXT("no"), 0, TEXT("value"), {0}}, false},
        {{CONDITION_OWNER, RELATION_EQUAL, TEXT("s/a"), 0, TEXT(""), {0}}, true},
    };
    (void)put(state, "s/a", 0, "");
    (void)put(state, "s/b", 0, "");
    (void)put(state, "s/a", 0, "");
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const struct draft draft = {.conditions = {table[i].condition}, .size = {1, 0}};
        assert_int_equal(apply_draft(state, &draft, "").result.status,
                         table[i].holds ? CS_OK : CS_PRECONDITION);
    }
    const struct draft both = {.conditions = {table[0].condition, table[3].condition},
                               .size = {2, 0}};
    assert_int_equal(apply_draft(state, &both, "").result.status, CS_PRECONDITION);
}

static void assert_can_be_saved(struct state *state)
{
    struct cs_buffer records = {0};
    kv_save_begin(state->kv, &records);
    assert_int_equal(kv_save_next(state->kv, SIZE_MAX), KV_SAVE_DONE);
    struct kv_load *load = kv_load_begin();
    struct kv *loaded = NULL;
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, &loaded));
    kv_destroy(&loaded);
    buffer_fini(&records);
}

/* One record of a snapshot has a key with its owner and value, or the answer that is repeated. */
static void the_largest_keys_and_answers_can_be_saved(void **context)
{
    struct state *state = *context;
    uint8_t *zeros = calloc(1, LIMIT_VALUE_BYTES);
    kv_raise_level(state->kv, LEVEL_RANGES);
    struct command large = {.op.number = OP_PUT,
                            .op.key = view_of(zeros, LIMIT_KEY_BYTES)};
    (void)apply(state, &large);
    large.op.owner = large.op.key;
    large.op.key = view_of("ones", 4);
    large.op.value = view_of(zeros, LIMIT_VALUE_BYTES);
    assert_int_equal(apply(state, &large).result.status, CS_CREATED);
    uint8_t ones[LIMIT_KEY_BYTES];
    memset(ones, 1, sizeof ones);
    large.op.key = view_of(ones, sizeof ones);
    assert_int_equal(apply(state, &large).result.status, CS_CREATED);
    struct draft draft = {
        .operations =
            {{.number = OP_DELETE, .key = TEXT("ones"), .flags = OPERATION_PREV},
             {.number = OP_DELETE, .key = large.op.key, .flags = OPERATION_PREV}},
        .size = {0, 2}};
    assert_int_equal(apply_draft(state, &draft, "K").result.status, CS_TOO_MANY);
    draft.operations[1].flags = 0;
    draft.operations[1].key = TEXT("none");
    assert_int_equal(apply_draft(state, &draft, "L").result.status, CS_OK);
    assert_can_be_saved(state);
    free(zeros);
}

static void one_request_deletes_a_limited_number_of_keys(void **context)
{
    struct state *state = *context;
    struct draft draft = {.operations = {{.number = OP_CLEAR, .key = TEXT("a")},
                                         {.number = OP_CLEAR, .key = TEXT("b")}},
                          .size = {0, 2}};
    for (int i = 0; i <= LIMIT_CLEARED_KEYS; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "%c%d", "ab"[i % 2], i);
        (void)put(state, key, 0, "");
    }
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_TOO_MANY);
    draft.size.operation_count = 1;
    assert_int_equal(apply_draft(state, &draft, "").result.status, CS_DELETED);
    assert_int_equal(kv_item_count(state->kv), LIMIT_CLEARED_KEYS / 2);
}

/* What limits of disk and memory ask before a request is taken. */
static void a_request_tells_whether_it_grows(void **context)
{
    struct state *state = *context;
    struct draft draft = {.operations = {{.number = OP_DELETE, .key = TEXT("a")},
                                         {.number = OP_TOUCH, .key = TEXT("b")}},
                          .size = {0, 2}};
    struct cs_buffer bytes = {0};
    const struct branches branches = {.count = 1,
                                      .sizes = &draft.size,
                                      .operations = draft.operations};
    branches_pack(&bytes, &branches);
    struct command command = {.op.number = OP_TXN, .branches = view_of_buffer(&bytes)};
    assert_false(kv_stores(state->kv, &command));
    assert_int_equal(kv_growth(state->kv, &command), 0);
    draft.operations[0].number = OP_INCR;
    draft.operations[1] =
        (struct operation){.number = OP_PUT, .key = TEXT("b"), .value = TEXT("value")};
    bytes.bytes = 0;
    branches_pack(&bytes, &branches);
    command.branches = view_of_buffer(&bytes);
    assert_true(kv_stores(state->kv, &command));
    assert_int_equal(kv_growth(state->kv, &command), kv_growth_max(2, 2 + 20 + 5));
    (void)put(state, "b", 0, ""); // as long a value
    assert_int_equal(kv_growth(state->kv, &command), kv_growth_max(1, 1 + 20));
    buffer_fini(&bytes);
}

static void an_incr_grows_only_if_it_lengthens_its_counter(void **context)
{
    struct state *state = *context;
    struct cs_buffer bytes = {};
    for (int64_t sum = 10; sum >= -1; sum--) {
        const struct operation incr = {.number = OP_INCR,
                                       .key = TEXT("n"),
                                       .amount = sum - 6};
        bytes.bytes = 0;
        branches_pack(&bytes, &(struct branches){.count = 1,
                                                 .sizes = &(struct branch_size){0, 1},
                                                 .operations = &incr});
        (void)apply(state,
                    &(struct command){
                        .op = {.number = OP_PUT, .key = TEXT("n"), .value = TEXT("6")}});
        const struct command txn = {.op.number = OP_TXN,
                                    .branches = view_of_buffer(&bytes)};
        assert_int_equal(kv_growth(state->kv, &txn), sum < 0 || sum > 9 ? 20 - 1 : 0);
    }
    buffer_fini(&bytes);
}

static void repeated_request_gets_its_first_answer(void **context)
{
    struct state *state = *context;
    struct draft draft = {
        .operations = {{.number = OP_INCR, .key = TEXT("n"), .amount = 1}},
        .size = {0, 1}};
    struct response first = apply_draft(state, &draft, "K");
    assert_false(first.is_replay);
    struct response again = apply_draft(state, &draft, "K");
    assert_true(again.is_replay);
    assert_int_equal(again.result.status, CS_CREATED);
    assert_text(only_result(&again).value, "1");
    draft.operations[0].amount = 2;
    assert_int_equal(apply_draft(state, &draft, "K").result.status, CS_ONCE_DIFFERS);
    state->time_ms += LIMIT_ONCE_MS + 1;
    assert_int_equal(apply_draft(state, &draft, "K").result.status, CS_UPDATED);
}

static void large_values_are_not_kept_for_a_repeated_request(void **context)
{
    struct state *state = *context;
    static uint8_t large[LIMIT_ONCE_VALUE_BYTES + 1];
    const struct command before = {.op.number = OP_PUT,
                                   .op.key = TEXT("a"),
                                   .op.value = view_of(large, sizeof large)};
    const struct command command = {.op.number = OP_DELETE,
                                    .op.key = TEXT("a"),
                                    .op.flags = OPERATION_PREV,
                                    .once = TEXT("K")};
    (void)apply(state, &before);
    struct response first = apply(state, &command);
    assert_int_equal(only_result(&first).value.bytes, sizeof large);
    struct response again = apply(state, &command);
    assert_true(again.is_replay);
    assert_int_equal(again.result.status, CS_DELETED);
    assert_false(only_result(&again).has_value);
}

static void a_session_repeats_writes_with_life_times(void **context)
{
    struct state *state = *context;
    struct response session = apply(state, &(struct command){.op.number = OP_SESSION});
    const struct command command = {.op.number = OP_PUT,
                                    .op.key = TEXT("a"),
                                    .op.ttl_ms = 1000,
                                    .session = session.session,
                                    .sequence = 1};
    assert_int_equal(apply(state, &command).result.status, CS_CREATED);
    struct response again = apply(state, &command);
    assert_true(again.is_replay);
    assert_int_equal(again.result.status, CS_CREATED);
    assert_int_equal(again.result.version, 1);
    assert_int_equal(kv_revision(state->kv), 1);
}

static void repeated_failure_tells_what_was_found_the_first_time(void **context)
{
    struct state *state = *context;
    const struct command command = {.op.number = OP_PUT,
                                    .op.key = TEXT("a"),
                                    .condition = COMMAND_IF_ABSENT,
                                    .once = TEXT("K")};
    (void)put(state, "a", 0, "");
    (void)put(state, "a", 0, "");
    struct response first = apply(state, &command);
    assert_int_equal(first.result.status, CS_PRECONDITION);
    (void)put(state, "a", 0, "");
    struct response again = apply(state, &command);
    assert_true(again.is_replay);
    assert_int_equal(again.result.item_revision, 2);
    assert_int_equal(again.result.created_revision, 1);
    assert_int_equal(again.result.version, 2);
    assert_int_equal(only_result(&again).status, CS_PRECONDITION);
    assert_int_equal(only_result(&again).item_revision, 2);
}

static void repeated_failure_in_a_session_tells_the_key(void **context)
{
    struct state *state = *context;
    struct command command = {.op.number = OP_SESSION};
    uint64_t session = apply(state, &command).session;
    command = (struct command){.op.number = OP_PUT,
                               .op.key = TEXT("a"),
                               .condition = COMMAND_IF_ABSENT,
                               .op.ttl_ms = 500,
                               .session = session,
                               .sequence = 1};
    (void)put(state, "a", 0, "");
    assert_int_equal(apply(state, &command).result.status, CS_PRECONDITION);
    (void)put(state, "a", 0, "");
    struct response again = apply(state, &command);
    assert_true(again.is_replay);
    assert_int_equal(again.result.item_revision, 1);
    assert_int_equal(again.result.version, 1);
}

/* ---- random requests -------------------------------------------------------------------- */

static struct cs_view draw_key(uint64_t *seed, char out[16])
{
    (void)snprintf(out, 16, "%s%u", draw_below(seed, 2) == 0 ? "a/" : "b",
                   draw_below(seed, 12));
    return view_of_text(out);
}

static void write_random(struct state *state, uint64_t *seed)
{
    static const uint32_t OPERATIONS[] = {OP_PUT,   OP_PUT, OP_PUT,  OP_DELETE,
                                          OP_TOUCH, OP_ADD, OP_INCR, OP_CLEAR};
    char key[16];
    char owner[16];
    char once[16];
    uint32_t operation = OPERATIONS[draw_below(seed, 8)];
    struct command command = {.op.number = operation, .op.key = draw_key(seed, key)};
    if (op_takes(operation, TAKES_VALUE)) {
        command.op.value = view_of("123456789", draw_below(seed, 9));
    }
    if (op_takes(operation, TAKES_TTL) && draw_below(seed, 2) == 0) {
        command.op.ttl_ms = 1 + draw_below(seed, 100);
    }
    if (op_takes(operation, TAKES_OWNER) && draw_below(seed, 3) == 0) {
        command.op.owner = draw_key(seed, owner);
    }
    command.op.amount = operation == OP_INCR ? (int64_t)draw_below(seed, 9) - 4 : 0;
    if (draw_below(seed, 4) == 0) {
        (void)snprintf(once, sizeof once, "once-%u", draw_below(seed, 1000));
        command.once = view_of_text(once);
    }
    state->time_ms += draw_below(seed, 10);
    (void)apply(state, &command);
}

/* A state that is saved while requests go on is the one of the beginning. */
static void saved_state_is_that_of_the_beginning(void **context)
{
    struct state *state = *context;
    uint64_t seed = 11;
    for (int round = 0; round < 300; round++) {
        for (int i = 0; i < 40; i++) {
            write_random(state, &seed);
        }
        struct cs_buffer records = {0};
        struct cs_digest digest = kv_digest(state->kv);
        enum kv_save_step step = KV_SAVE_MORE;
        kv_save_begin(state->kv, &records);
        for (int i = 0; step == KV_SAVE_MORE; i++) {
            write_random(state, &seed);
            write_random(state, &seed);
            // Removed keys are saved, too: there must not come more while the save goes on.
            step = kv_save_next(state->kv, i < 100 ? 200 : SIZE_MAX);
        }
        assert_int_equal(step, KV_SAVE_DONE);
        struct kv_load *load = kv_load_begin();
        struct kv *loaded = NULL;
        assert_null(kv_load_records(load, view_of_buffer(&records)));
        assert_null(kv_load_end(&load, &loaded));
        struct cs_digest other = kv_digest(loaded);
        assert_memory_equal(&digest, &other, sizeof digest);
        kv_destroy(&loaded);
        buffer_fini(&records);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, make_state, drop_state)
    const struct CMUnitTest tests[] = {
        TEST(keys_go_when_their_time_has_passed),
        TEST(touch_and_write_begin_the_time_again),
        TEST(a_touch_that_shortens_a_life_is_a_write),
        TEST(keys_go_with_their_owner),
        TEST(a_clear_counts_the_keys_that_it_takes_along),
        TEST(numbers_are_added_to),
        TEST(added_keys_are_in_order),
        TEST(added_keys_follow_those_of_an_import),
        TEST(values_before_are_told),
        TEST(all_operations_are_done_or_none),
        TEST(an_owner_is_there_after_the_request),
        TEST(no_key_is_written_twice),
        TEST(conditions_see_the_state_before),
        TEST(the_largest_keys_and_answers_can_be_saved),
        TEST(one_request_deletes_a_limited_number_of_keys),
        TEST(a_request_tells_whether_it_grows),
        TEST(an_incr_grows_only_if_it_lengthens_its_counter),
        TEST(repeated_request_gets_its_first_answer),
        TEST(repeated_failure_tells_what_was_found_the_first_time),
        TEST(repeated_failure_in_a_session_tells_the_key),
        TEST(large_values_are_not_kept_for_a_repeated_request),
        TEST(a_session_repeats_writes_with_life_times),
        TEST(saved_state_is_that_of_the_beginning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
