/* The limits of a whole request: keys that it removes, and keys of an owner (Q3). */
#include "engine/kv/txn/quota.h"

#include "base/limits.h"
#include "unit/support/cases_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* At the first level: the owner "host" with one key less than it may have, under "s/". */
static int start(void **state)
{
    struct kv *kv = kv_new();
    assert_int_equal(APPLY(kv, OPERATION(PUT, "host"), OPERATION(PUT, "other")), CS_OK);
    assert_int_equal(cases_rig_fill(kv, OWNED("s/", "host"), LIMIT_OWNED_KEYS - 1),
                     CS_OK);
    *state = kv;
    return 0;
}

static int stop(void **state)
{
    struct kv *kv = *state;
    kv_destroy(&kv);
    return 0;
}

static void a_request_keeps_the_limit_of_an_owner(struct kv *kv)
{
    assert_int_equal(APPLY(kv, OWNED("a", "host"), OWNED("b", "host")), CS_TOO_MANY);
    assert_int_equal(APPLY(kv, OWNED("a", "host"), OWNED("s/000001", "host")), CS_OK);
    assert_int_equal(APPLY(kv, OWNED("b", "host")), CS_TOO_MANY);
    assert_int_equal(APPLY(kv, OWNED("s/000001", "host")), CS_OK);
    // Keys that leave the owner make room, however they leave.
    assert_int_equal(APPLY(kv, OWNED("b", "host"), OPERATION(DELETE, "a")), CS_OK);
    assert_int_equal(APPLY(kv, OWNED("a", "host"), OPERATION(CLEAR, "b")), CS_OK);
    assert_int_equal(APPLY(kv, OWNED("b", "host"), OWNED("a", "other")), CS_OK);
    struct operation keep = OPERATION(PUT, "b");
    keep.flags = OPERATION_KEEPS;
    assert_int_equal(APPLY(kv, OWNED("c", "host"), keep), CS_TOO_MANY);
    assert_int_equal(APPLY(kv, OWNED("c", "host"), OPERATION(TOUCH, "b")), CS_TOO_MANY);
}

/* "host" is full, and "other" owns one key. */
static void owned_keys_count_among_the_removed(struct kv *kv)
{
    uint64_t revision = kv_revision(kv);
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "host"), OPERATION(CLEAR, "other")),
                     CS_TOO_MANY);
    assert_int_equal(APPLY(kv, OWNED("a2", "other")), CS_OK);
    assert_int_equal(APPLY(kv, OPERATION(DELETE, "host"), OPERATION(DELETE, "other")),
                     CS_TOO_MANY);
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "s/"), OPERATION(CLEAR, "a")),
                     CS_TOO_MANY);
    assert_int_equal(kv_revision(kv), revision + 1);
    // A key counts once, and the full owner can go.
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "host"), OPERATION(CLEAR, "s/")), CS_OK);
    assert_int_equal(kv_item_count(kv), 3);
}

static void the_limits_hold_for_whole_requests(void **state)
{
    kv_raise_level(*state, LEVEL_QUOTA);
    a_request_keeps_the_limit_of_an_owner(*state);
    owned_keys_count_among_the_removed(*state);
}

static void an_owner_that_an_earlier_release_overfilled_stays_usable(void **state)
{
    struct kv *kv = *state;
    assert_int_equal(cases_rig_fill(kv, OWNED("t/", "host"), 1000), CS_OK);
    assert_int_equal(APPLY(kv, OWNED("s/000001", "host")), CS_TOO_MANY);
    kv_raise_level(kv, LEVEL_QUOTA);
    assert_int_equal(APPLY(kv, OWNED("s/000001", "host")), CS_OK);
    assert_int_equal(APPLY(kv, OWNED("new", "host")), CS_TOO_MANY);
    assert_int_equal(APPLY(kv, OPERATION(DELETE, "host"), OPERATION(DELETE, "other")),
                     CS_OK);
    assert_int_equal(kv_item_count(kv), 0);
}

static void old_entries_remove_any_number_of_owned_keys(void **state)
{
    struct kv *kv = *state;
    assert_int_equal(cases_rig_fill(kv, OWNED("t/", "other"), 10), CS_OK);
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "host"), OPERATION(CLEAR, "other")),
                     CS_OK);
    assert_int_equal(kv_item_count(kv), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_limits_hold_for_whole_requests, start, stop),
        cmocka_unit_test_setup_teardown(
            an_owner_that_an_earlier_release_overfilled_stays_usable, start, stop),
        cmocka_unit_test_setup_teardown(old_entries_remove_any_number_of_owned_keys,
                                        start, stop),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
