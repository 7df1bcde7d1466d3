/* The names of the keys that the adds of one transaction make. */
#include "engine/kv/txn/sequential_keys.h"

#include "base/level.h"
#include "protocol/wire/client_response.h"
#include "unit/support/txn_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char TWO_ADDS[] = "{'then':[['add','q/','a'],['add','q/','b']]}";

/* Takes the next result, and looks at the key that it names. */
static void
assert_added(struct kv *kv, struct cs_view *results, const char *name, const char *value)
{
    struct key_result result;
    struct kv_item item;
    assert_true(key_result_take(results, &result));
    assert_int_equal(result.status, CS_CREATED);
    assert_true(view_is_text(result.value, name));
    assert_int_equal(kv_get(kv, result.value, &item), CS_OK);
    assert_true(view_is_text(item.value, value));
}

static void adds_to_one_prefix_keep_their_order_and_no_name_returns(void **state)
{
    (void)state;
    struct kv *kv = txn_rig_new(LEVEL_SEVERAL_ADDS);
    const char *mixed = "{'then':[['add','q/','c'],['add','p/','x'],['add','q/','b'],"
                        "['put','k',''],['add','q/','a']]}";
    struct key_result put;
    struct cs_view results = txn_rig_apply(kv, mixed, "").results;
    assert_added(kv, &results, "q/00000000000000000001", "c");
    assert_added(kv, &results, "p/00000000000000000001", "x");
    assert_added(kv, &results, "q/00000000000000000001-0001", "b");
    assert_true(key_result_take(&results, &put));
    assert_added(kv, &results, "q/00000000000000000001-0002", "a");
    (void)txn_rig_apply(kv, "{'then':[['clear','q/']]}", "");
    results = txn_rig_apply(kv, TWO_ADDS, "").results;
    assert_added(kv, &results, "q/00000000000000000003", "a");
    assert_added(kv, &results, "q/00000000000000000003-0001", "b");
    kv_destroy(&kv);
}

static void a_further_add_overwrites_no_key(void **state)
{
    (void)state;
    struct kv *kv = txn_rig_new(LEVEL_SEVERAL_ADDS);
    // The last key has no number, so it hides the other one from the search for the highest.
    (void)txn_rig_apply(
        kv, "{'then':[['put','q/00000000000000000002-0001',''],['put','q/9','']]}", "");
    struct cs_view results = txn_rig_apply(kv, TWO_ADDS, "").results;
    assert_added(kv, &results, "q/00000000000000000003", "a");
    assert_added(kv, &results, "q/00000000000000000003-0001", "b");
    kv_destroy(&kv);
}

static void the_suffix_must_fit_into_a_key(void **state)
{
    (void)state;
    struct kv *kv = txn_rig_new(LEVEL_SEVERAL_ADDS);
    for (int bytes = 999; bytes <= 1000; bytes++) {
        char json[3 * LIMIT_KEY_BYTES];
        (void)snprintf(json, sizeof json,
                       "{'then':[['add','%0*d',''],['add','%0*d','']]}", bytes, 7, bytes,
                       7);
        assert_int_equal(txn_rig_apply(kv, json, "").trace.cause,
                         bytes == 999 ? REASON_NONE : REASON_ADDED_TWICE);
    }
    assert_int_equal(kv_item_count(kv), 2);
    kv_destroy(&kv);
}

static void entries_of_the_first_level_are_refused_as_they_were(void **state)
{
    (void)state;
    struct kv *kv = txn_rig_new(LEVEL_FIRST);
    struct response response = txn_rig_apply(kv, TWO_ADDS, "");
    assert_int_equal(response.result.status, CS_WRITTEN_TWICE);
    assert_int_equal(response.trace.cause, REASON_ADDED_TWICE);
    assert_int_equal(kv_item_count(kv), 0);
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(adds_to_one_prefix_keep_their_order_and_no_name_returns),
        cmocka_unit_test(a_further_add_overwrites_no_key),
        cmocka_unit_test(the_suffix_must_fit_into_a_key),
        cmocka_unit_test(entries_of_the_first_level_are_refused_as_they_were),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
