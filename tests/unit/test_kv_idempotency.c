/* The table of idempotency keys: its limits, and the keys that libconsens makes (X6). */
#include "engine/kv/store/idempotency.h"

#include "base/level.h"
#include "base/limits.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/response_limit.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/slot_key.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum {
    CONDITIONS = 500,
    VALUE_BYTES = 1000,
    FILL_COUNT = 150, // refusals that show the value for each condition: over 64 MiB
    HEAD_BYTES = 120, // of an answer, as release 0.1.0 counts it
};

static const uint8_t VALUE[VALUE_BYTES];
static struct cs_buffer refusal; // cases whose conditions on the key "k" do not hold

static int pack_refusal(void **state)
{
    static struct condition conditions[CONDITIONS];
    const struct branch_size size = {CONDITIONS, 0};
    (void)state;
    for (uint32_t i = 0; i < CONDITIONS; i++) {
        conditions[i] = (struct condition){.what = CONDITION_VALUE,
                                           .relation = RELATION_EQUAL,
                                           .key = view_of_text("k")};
    }
    branches_pack(
        &refusal,
        &(struct branches){.count = 1, .sizes = &size, .conditions = conditions});
    return 0;
}

static int free_refusal(void **state)
{
    (void)state;
    buffer_fini(&refusal);
    return 0;
}

static struct command large_put(void)
{
    return (struct command){.op.number = OP_PUT,
                            .op.key = view_of_text("k"),
                            .op.value = view_of(VALUE, VALUE_BYTES)};
}

static struct command large_refusal(struct cs_view once)
{
    return (struct command){.op.number = OP_TXN,
                            .branches = view_of_buffer(&refusal),
                            .once = once};
}

static struct command increment(struct cs_view once)
{
    return (struct command){.op.number = OP_INCR,
                            .op.key = view_of_text("n"),
                            .op.amount = 1,
                            .once = once};
}

/* Valid until the next call. */
static struct cs_view slot_key(uint64_t client, uint16_t slot, uint64_t number)
{
    static struct slot_key key;
    const uint64_t name[] = {client, 0};
    key = slot_key_of(name, slot, number);
    return view_of(key.bytes, sizeof key.bytes);
}

static struct response apply(struct kv *kv, struct command command)
{
    struct cs_buffer bytes = {};
    struct response response;
    command_pack(&bytes, &command);
    struct reader reader = reader_over(view_of_buffer(&bytes), true);
    assert_true(command_unpack(&reader, &command));
    kv_apply(kv, &command, 0, &response);
    buffer_fini(&bytes);
    return response;
}

static struct kv *new_state(uint32_t level)
{
    struct kv *kv = kv_new();
    kv_raise_level(kv, level);
    assert_int_equal(apply(kv, large_put()).result.status, CS_CREATED);
    return kv;
}

static void a_slot_keeps_only_its_last_answer(void **state)
{
    struct kv *kv = new_state(LEVEL_OWN);
    (void)state;
    for (uint64_t number = 1; number <= 1000; number++) {
        struct response response = apply(kv, increment(slot_key(1, number % 2, number)));
        assert_int_equal(response.result.version, number);
    }
    assert_in_range(kv_idempotency_bytes(kv), 2 * HEAD_BYTES, 4 * HEAD_BYTES);
    assert_int_equal(apply(kv, increment(slot_key(1, 1, 999))).result.version, 999);
    assert_int_equal(apply(kv, increment(slot_key(1, 0, 1000))).result.version, 1000);
    // A late copy is not applied again. Other slots and clients have numbers of their own.
    assert_int_equal(apply(kv, increment(slot_key(1, 0, 254))).result.status,
                     CS_SESSION_STALE);
    assert_int_equal(apply(kv, increment(slot_key(1, 256, 1))).result.version, 1001);
    assert_int_equal(apply(kv, increment(slot_key(0, 0, 1))).result.version, 1002);
    kv_destroy(&kv);
}

static void at_the_first_level_a_slot_key_is_a_key_like_any(void **state)
{
    struct kv *kv = new_state(LEVEL_FIRST);
    (void)state;
    size_t bytes = apply(kv, increment(slot_key(1, 0, 2))).results.bytes;
    assert_int_equal(kv_idempotency_bytes(kv), HEAD_BYTES + SLOT_KEY_BYTES + bytes);
    assert_int_equal(apply(kv, increment(slot_key(1, 0, 1))).result.version, 2);
    assert_int_equal(apply(kv, increment(slot_key(1, 0, 3))).result.version, 3);
    assert_int_equal(apply(kv, increment(slot_key(1, 0, 2))).result.version, 1);
    for (uint64_t client = 0; client < FILL_COUNT; client++) {
        (void)apply(kv, large_refusal(slot_key(client, 1, 1)));
    }
    assert_int_equal(apply(kv, increment(view_of_text("user"))).result.status,
                     CS_OVERLOADED);
    assert_int_equal(apply(kv, increment(slot_key(1, 0, 4))).result.status,
                     CS_OVERLOADED);
    kv_raise_level(kv, LEVEL_FAIR_RESPONSES - 1);
    assert_int_equal(apply(kv, increment(view_of_text("user"))).result.version, 4);
    kv_destroy(&kv);
}

static struct kv *copy_state(struct kv *kv)
{
    struct cs_buffer records = {};
    struct kv *copy = nullptr;
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    struct kv_load *load = kv_load_begin();
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, &copy));
    buffer_fini(&records);
    return copy;
}

static void below_level_7_large_results_make_room_for_newer_ones(void **state)
{
    struct kv *kv = new_state(LEVEL_FAIR_RESPONSES - 1);
    (void)state;
    (void)apply(kv, increment(slot_key(0, 0, 1)));
    for (uint64_t client = 1; client <= FILL_COUNT; client++) {
        assert_int_equal(apply(kv, large_refusal(slot_key(client, 0, 1))).result.status,
                         CS_PRECONDITION);
    }
    assert_in_range(kv_idempotency_bytes(kv), LIMIT_ONCE_BYTES / 5, LIMIT_ONCE_BYTES / 3);
    assert_int_equal(apply(kv, increment(slot_key(0, 0, 1))).result.version,
                     1); // a small one
    assert_int_equal(apply(kv, large_refusal(slot_key(1, 0, 1))).result.status,
                     CS_SESSION_STALE);
    struct response last = apply(kv, large_refusal(slot_key(FILL_COUNT, 0, 1)));
    assert_true(last.is_replay && last.results.bytes > (size_t)CONDITIONS * VALUE_BYTES);
    // A node that starts from a snapshot drops the same results next.
    struct kv *copy = copy_state(kv);
    (void)apply(kv, large_refusal(slot_key(0, 1, 2)));
    (void)apply(copy, large_refusal(slot_key(0, 1, 2)));
    const struct cs_digest digests[] = {kv_digest(kv), kv_digest(copy)};
    assert_memory_equal(&digests[0], &digests[1], sizeof *digests);
    kv_expire(kv, LIMIT_ONCE_MS + 1);
    assert_int_equal(kv_idempotency_bytes(kv), 0);
    kv_destroy(&copy);
    kv_destroy(&kv);
}

static void from_level_7_on_no_result_is_dropped_early(void **state)
{
    struct kv *kv = new_state(LEVEL_FAIR_RESPONSES);
    (void)state;
    for (uint64_t client = 1; client <= FILL_COUNT; client++) {
        (void)apply(kv, large_refusal(slot_key(client, 0, 1)));
    }
    assert_int_equal(apply(kv, large_refusal(slot_key(0, 0, 1))).result.status,
                     CS_OVERLOADED);
    struct response first = apply(kv, large_refusal(slot_key(1, 0, 1)));
    assert_true(first.is_replay &&
                first.results.bytes > (size_t)CONDITIONS * VALUE_BYTES);
    kv_destroy(&kv);
}

static void below_level_7_a_table_refuses_at_exactly_64_mib(void **state)
{
    struct kv *kv = new_state(LEVEL_FAIR_RESPONSES - 1);
    (void)state;
    for (uint32_t i = 0; i < FILL_COUNT; i++) {
        const bool is_full = kv_idempotency_bytes(kv) >= LIMIT_ONCE_BYTES;
        assert_int_equal(apply(kv, large_refusal(view_of(&i, sizeof i))).result.status,
                         is_full ? CS_OVERLOADED : CS_PRECONDITION);
    }
    assert_true(kv_idempotency_bytes(kv) >= LIMIT_ONCE_BYTES);
    assert_int_equal(response_limit_choose(kv, UINT32_MAX), 0);
    kv_destroy(&kv);
}

static void a_full_table_asks_for_the_slot_that_empties_it(void **state)
{
    struct kv *kv = new_state(LEVEL_OWN);
    (void)state;
    (void)apply(kv, increment(view_of_text("user")));
    assert_int_equal(kv_next_deadline(kv), UINT64_MAX);
    for (uint32_t i = 0; i < FILL_COUNT; i++) {
        (void)apply(kv, large_refusal(view_of(&i, sizeof i)));
    }
    assert_true(response_limit_survey(kv).is_nearly_full);
    assert_in_range(kv_next_deadline(kv), LIMIT_ONCE_MS, LIMIT_ONCE_MS + 1000);
    kv_expire(kv, kv_next_deadline(kv));
    assert_false(response_limit_survey(kv).is_nearly_full);
    assert_int_equal(kv_next_deadline(kv), UINT64_MAX);
    kv_destroy(&kv);
}

static const struct nodes_answer *ask(struct nodes *nodes, struct command command)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = command,
                                    .timeout_ms = 5000};
    nodes_request(nodes, 0, &request);
    return nodes_await(nodes, request.ticket, 5000);
}

static bool names_the_table(const struct nodes_answer *answer)
{
    return strstr((const char *)answer->value.data, "table of idempotency keys") !=
           nullptr;
}

static void a_table_that_users_have_filled_says_so_and_serves_libconsens(void **state)
{
    struct nodes *nodes = nodes_new(1);
    const struct command status = {.op.number = OP_STATUS};
    (void)state;
    (void)nodes_run_until_led(nodes);
    (void)ask(nodes, large_put());
    assert_false(names_the_table(ask(nodes, status)));
    for (uint32_t i = 0; i < FILL_COUNT; i++) {
        (void)ask(nodes, large_refusal(view_of(&i, sizeof i)));
    }
    const struct nodes_answer *refused = ask(nodes, increment(view_of_text("user")));
    assert_int_equal(refused->reply.result.status, CS_OVERLOADED);
    assert_true(names_the_table(refused));
    assert_true(names_the_table(ask(nodes, status)));
    assert_int_equal(ask(nodes, increment(slot_key(1, 0, 1)))->reply.result.status,
                     CS_CREATED);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slot_keeps_only_its_last_answer),
        cmocka_unit_test(at_the_first_level_a_slot_key_is_a_key_like_any),
        cmocka_unit_test(below_level_7_large_results_make_room_for_newer_ones),
        cmocka_unit_test(from_level_7_on_no_result_is_dropped_early),
        cmocka_unit_test(below_level_7_a_table_refuses_at_exactly_64_mib),
        cmocka_unit_test(a_full_table_asks_for_the_slot_that_empties_it),
        cmocka_unit_test(a_table_that_users_have_filled_says_so_and_serves_libconsens),
    };
    return cmocka_run_group_tests(tests, pack_refusal, free_refusal);
}
