/* The grace after a lock was taken from its holder (K17). */
#include "engine/kv/kv.h"

#include "protocol/api/lock.h"
#include "protocol/wire/branches.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NOW_MS = 1000, TTL_MS = 30000 };

#define MARKER      "locks/a/" LOCK_MARKER
#define SEAT        "locks/a" LOCK_SEATS "7"
#define SEAT_MARKER MARKER "/7"

static void apply(struct kv *kv, uint32_t number, const char *key, uint64_t ttl_ms)
{
    struct operation operation = {.number = number,
                                  .key = view_of_text(key),
                                  .ttl_ms = ttl_ms};
    if (number == OP_PUT && view_begins_with(operation.key, view_of_text(MARKER))) {
        operation.value = view_of_text("30000");
        operation.owner =
            view_of_text(view_is_text(operation.key, MARKER) ? "locks/a" : SEAT);
    }
    const struct branch_size size = {.operation_count = 1};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .operations = &operation};
    struct cs_buffer packed = {0};
    struct response response;
    branches_pack(&packed, &branches);
    const struct command txn = {.op.number = OP_TXN, .branches = view_of_buffer(&packed)};
    kv_apply(kv, &txn, NOW_MS, &response);
    assert_int_equal(status_applied(response.result.status), CS_APPLIED_YES);
    buffer_fini(&packed);
}

static int take_lock(void **state)
{
    *state = kv_new();
    apply(*state, OP_PUT, "locks/a", TTL_MS);
    apply(*state, OP_PUT, MARKER, 0);
    return 0;
}

static int destroy(void **state)
{
    struct kv *kv = *state;
    kv_destroy(&kv);
    return 0;
}

static uint64_t grace_at(const struct kv *kv, uint64_t time_ms)
{
    struct kv_item item;
    assert_int_equal(kv_get(kv, view_of_text(MARKER), &item), CS_NOT_FOUND);
    return kv_lock_grace_ms(kv, view_of_text("locks/a/"), time_ms);
}

static void a_deletion_begins_a_grace_for_that_lock(void **state)
{
    apply(*state, OP_DELETE, "locks/a", 0);
    assert_int_equal(grace_at(*state, NOW_MS), LOCK_GRACE_MS);
    assert_int_equal(grace_at(*state, NOW_MS + LOCK_GRACE_MS - 1), 1);
    assert_int_equal(grace_at(*state, NOW_MS + LOCK_GRACE_MS), 0);
    assert_int_equal(kv_lock_grace_ms(*state, view_of_text("locks/b/"), NOW_MS), 0);
}

static void a_clear_begins_a_grace(void **state)
{
    apply(*state, OP_CLEAR, "locks/", 0);
    assert_int_equal(grace_at(*state, NOW_MS), LOCK_GRACE_MS);
}

static void a_release_begins_none(void **state)
{
    apply(*state, OP_TOUCH, MARKER, TTL_MS);
    apply(*state, OP_DELETE, "locks/a", 0);
    assert_int_equal(grace_at(*state, NOW_MS), 0);
}

static void a_waiter_that_gives_up_does_not_end_the_grace(void **state)
{
    apply(*state, OP_DELETE, "locks/a", 0);
    apply(*state, OP_PUT, "locks/a", TTL_MS);
    apply(*state, OP_PUT, MARKER, 0);
    apply(*state, OP_TOUCH, MARKER, TTL_MS);
    apply(*state, OP_DELETE, "locks/a", 0);
    assert_int_equal(grace_at(*state, NOW_MS), LOCK_GRACE_MS);
}

static void an_expiry_begins_none(void **state)
{
    kv_expire(*state, NOW_MS + TTL_MS);
    assert_int_equal(grace_at(*state, NOW_MS + TTL_MS), 0);
}

static void an_expiry_with_a_shortened_ttl_begins_a_grace(void **state)
{
    apply(*state, OP_TOUCH, "locks/a", 1);
    kv_expire(*state, NOW_MS + 1);
    assert_int_equal(grace_at(*state, NOW_MS + 1), LOCK_GRACE_MS);
}

static void only_a_seat_that_is_taken_away_begins_a_grace_for_its_semaphore(void **state)
{
    const struct cs_view prefix = view_of_text("locks/a/");
    apply(*state, OP_PUT, SEAT, TTL_MS);
    apply(*state, OP_PUT, SEAT_MARKER, 0);
    apply(*state, OP_TOUCH, SEAT_MARKER, TTL_MS);
    apply(*state, OP_DELETE, SEAT, 0);
    assert_int_equal(kv_lock_grace_ms(*state, prefix, NOW_MS), 0);
    apply(*state, OP_PUT, SEAT, TTL_MS);
    apply(*state, OP_PUT, SEAT_MARKER, 0);
    apply(*state, OP_DELETE, SEAT, 0);
    assert_int_equal(kv_lock_grace_ms(*state, prefix, NOW_MS), LOCK_GRACE_MS);
}

#define WITH_LOCK(test) cmocka_unit_test_setup_teardown(test, take_lock, destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_LOCK(a_deletion_begins_a_grace_for_that_lock),
        WITH_LOCK(a_clear_begins_a_grace),
        WITH_LOCK(a_release_begins_none),
        WITH_LOCK(a_waiter_that_gives_up_does_not_end_the_grace),
        WITH_LOCK(an_expiry_begins_none),
        WITH_LOCK(only_a_seat_that_is_taken_away_begins_a_grace_for_its_semaphore),
        WITH_LOCK(an_expiry_with_a_shortened_ttl_begins_a_grace),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
