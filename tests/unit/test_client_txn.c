/* A txn that is built of requests is what a node reads. */
#include "client/request.h"

#include "protocol/wire/txn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct branches_storage room;
static struct branches branches;
static consens_request_t *sent; // what the views of `cases` point into

/* As a node reads it. Takes the txn. */
static void read_txn(consens_request_t *txn)
{
    char reason[TXN_REASON_BYTES];
    consens_request_destroy(&sent);
    assert_int_equal(consens_request_check(txn), CONSENS_OK);
    static uint8_t storage[1]; // a txn has no key or value
    sent = malloc(sizeof *sent);
    assert_non_null(sent);
    request_init_copy(sent, txn, storage);
    consens_request_destroy(&txn);
    if (!txn_unpack(sent->base.command.branches, &room, &branches, reason)) {
        fail_msg("%s", reason);
    }
}

/* Both take the operation. */
static void then(consens_request_t *txn, consens_request_t *operation)
{
    consens_txn_then(txn, operation);
    consens_request_destroy(&operation);
}

static void otherwise(consens_request_t *txn, consens_request_t *operation)
{
    consens_txn_else(txn, operation);
    consens_request_destroy(&operation);
}

static void conditions_arrive(void **state)
{
    (void)state;
    consens_request_t *txn = consens_request_txn();
    for (int what = CONSENS_KEY_VERSION; what <= CONSENS_KEY_COUNT; what++) {
        consens_txn_if(txn, (enum consens_property)what, "k", 1,
                       (enum consens_relation)what, 40 + (uint64_t)what);
    }
    consens_txn_if_bytes(txn, CONSENS_KEY_VALUE, "k", 1, CONSENS_LESS, "v\0", 2);
    consens_txn_if_bytes(txn, CONSENS_KEY_OWNER, "k", 1, CONSENS_EQUAL, "", 0);
    read_txn(txn);
    assert_int_equal(branches.count, 1);
    assert_int_equal(branches.sizes[0].condition_count, 6);
    assert_int_equal(branches.sizes[0].operation_count, 0);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(branches.conditions[i].what, i + 1);
        assert_int_equal(branches.conditions[i].relation, i + 1);
        assert_int_equal(branches.conditions[i].number, 41 + i);
        assert_true(view_is_text(branches.conditions[i].key, "k"));
    }
    assert_int_equal(branches.conditions[4].what, CONDITION_VALUE);
    assert_int_equal(branches.conditions[4].relation, RELATION_LESS);
    assert_int_equal(branches.conditions[4].text.bytes, 2);
    assert_int_equal(branches.conditions[5].what, CONDITION_OWNER);
}

static void operations_arrive_with_their_options(void **state)
{
    (void)state;
    consens_request_t *txn = consens_request_txn();
    consens_request_t *put = consens_request_put("a", 1, "1", 1);
    consens_request_set_ttl(put, 5000);
    consens_request_set_owner(put, "host", 4);
    consens_request_set_prev(put);
    consens_txn_then(txn, put);
    consens_request_set_keep(put); // changes only the request
    consens_request_destroy(&put);
    then(txn, consens_request_delete("b", 1));
    then(txn, consens_request_incr("c", 1, -2));
    then(txn, consens_request_touch("d", 1));
    then(txn, consens_request_add("e/", 2, "v", 1));
    then(txn, consens_request_clear("f/", 2));
    read_txn(txn);
    static const uint32_t numbers[] = {OP_PUT,   OP_DELETE, OP_INCR,
                                       OP_TOUCH, OP_ADD,    OP_CLEAR};
    assert_int_equal(branches.sizes[0].operation_count, 6);
    for (uint32_t i = 0; i < 6; i++) {
        assert_int_equal(branches.operations[i].number, numbers[i]);
        assert_int_equal(branches.operations[i].key.data[0], 'a' + i);
    }
    assert_int_equal(branches.operations[0].ttl_ms, 5000);
    assert_int_equal(branches.operations[0].flags, OPERATION_PREV);
    assert_true(view_is_text(branches.operations[0].owner, "host"));
    assert_int_equal(branches.operations[2].amount, -2);
    assert_true(view_is_text(branches.operations[4].value, "v"));
}

static void else_has_operations_or_another_txn(void **state)
{
    (void)state;
    consens_request_t *last = consens_request_txn();
    consens_txn_if(last, CONSENS_KEY_VERSION, "b", 1, CONSENS_GREATER, 0);
    then(last, consens_request_delete("b", 1));
    otherwise(last, consens_request_put("c", 1, "", 0));
    otherwise(last, consens_request_put("d", 1, "", 0));
    consens_request_t *txn = consens_request_txn();
    consens_txn_if(txn, CONSENS_KEY_VERSION, "a", 1, CONSENS_GREATER, 0);
    then(txn, consens_request_delete("a", 1));
    otherwise(txn, last);
    char text[128];
    (void)consens_request_format(txn, text, sizeof text);
    assert_string_equal(text, "txn 1 conditions, 1 operations timeout_ms=5000");
    read_txn(txn);
    assert_int_equal(branches.count, 3);
    assert_int_equal(branches.sizes[1].condition_count, 1);
    assert_int_equal(branches.sizes[1].operation_count, 1);
    assert_int_equal(branches.sizes[2].condition_count, 0);
    assert_int_equal(branches.sizes[2].operation_count, 2);
}

static void assert_refused(consens_request_t *txn, enum consens_code code)
{
    assert_int_equal(consens_request_check(txn), code);
    assert_non_null(txn->reason);
    consens_request_destroy(&txn);
}

static void what_is_no_part_of_a_txn_is_refused(void **state)
{
    (void)state;
    consens_request_t *txn = consens_request_txn();
    then(txn, consens_request_head("k", 1));
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    consens_request_t *past = consens_request_get("k", 1);
    consens_request_set_revision(past, 1);
    then(txn, past);
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    consens_txn_if_range(txn, CONSENS_KEY_COUNT, &(struct consens_range){"a", 1, "", 0},
                         CONSENS_EQUAL, 0);
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    then(txn, consens_request_txn());
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    then(txn, consens_request_put("", 0, "", 0)); // with its own refusal
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    otherwise(txn, consens_request_txn());
    otherwise(txn, consens_request_delete("k", 1));
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    otherwise(txn, consens_request_delete("k", 1));
    otherwise(txn, consens_request_txn());
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_put("k", 1, "", 0);
    consens_txn_if(txn, CONSENS_KEY_VERSION, "k", 1, CONSENS_EQUAL, 0);
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    consens_txn_if(txn, CONSENS_KEY_VALUE, "k", 1, CONSENS_EQUAL, 0);
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    consens_txn_if_bytes(txn, CONSENS_KEY_VERSION, "k", 1, CONSENS_EQUAL, "", 0);
    assert_refused(txn, CONSENS_MALFORMED);
    txn = consens_request_txn();
    consens_txn_if(txn, CONSENS_KEY_VERSION, "", 0, CONSENS_EQUAL, 0);
    assert_refused(txn, CONSENS_MALFORMED);
}

static void options_of_the_whole_are_refused_in_a_part(void **state)
{
    (void)state;
    for (int option = 0; option < 4; option++) {
        consens_request_t *txn = consens_request_txn();
        consens_request_t *part = consens_request_delete("k", 1);
        if (option == 0) {
            consens_request_set_condition(part, CONSENS_IF_EXISTS, 0);
        } else if (option == 1) {
            consens_request_set_wait(part, 1);
        } else if (option == 2) {
            consens_request_set_fence(part, "f", 1, 1);
        } else {
            consens_request_set_once(part, "o", 1);
        }
        then(txn, part);
        assert_refused(txn, CONSENS_MALFORMED);
    }
}

static void a_txn_has_a_size(void **state)
{
    (void)state;
    static const char large[CONSENS_VALUE_BYTES_MAX] = "";
    consens_request_t *txn = consens_request_txn();
    then(txn, consens_request_put("a", 1, large, sizeof large));
    read_txn(txn);
    txn = consens_request_txn();
    then(txn, consens_request_put("a", 1, large, sizeof large / 2));
    then(txn, consens_request_put("b", 1, large, LIMIT_CASES_BYTES - sizeof large / 2));
    assert_int_equal(txn->limit, LIMIT_CASES_BYTES);
    assert_refused(txn, CONSENS_TOO_LARGE);
    txn = consens_request_txn();
    for (uint32_t i = 0; i <= CONSENS_TXN_PARTS_MAX; i++) {
        assert_int_equal(consens_request_check(txn), CONSENS_OK);
        consens_txn_if(txn, CONSENS_KEY_VERSION, "k", 1, CONSENS_EQUAL, 0);
    }
    assert_refused(txn, CONSENS_MALFORMED);
}

static void reads_and_ranges_arrive_and_only_writes_get_a_key(void **state)
{
    (void)state;
    const struct consens_range range = {"", 0, "c", 1};
    consens_request_t *txn = consens_request_txn();
    consens_request_t *list = consens_request_list("a", 1);
    consens_request_set_end(list, "b", 1);
    consens_request_set_owned_by(list, "o", 1);
    consens_request_set_count(list);
    consens_txn_if(txn, CONSENS_KEY_NUMBER, "n", 1, CONSENS_GREATER, (uint64_t)-5);
    consens_txn_if_range(txn, CONSENS_KEY_REVISION, &range, CONSENS_LESS, 9);
    consens_txn_if_range_bytes(txn, CONSENS_KEY_VALUE, &range, CONSENS_EQUAL, "v", 1);
    then(txn, list);
    otherwise(txn, consens_request_get("n", 1));
    read_txn(txn);
    assert_true((int64_t)branches.conditions[0].number == -5);
    assert_true(view_is_text(branches.conditions[1].end, "c"));
    assert_true(view_is_text(branches.conditions[2].end, "c"));
    assert_true(view_is_text(branches.operations[0].end, "b"));
    assert_true(view_is_text(branches.operations[0].listing.owner, "o"));
    assert_true(branches.operations[0].listing.counts);
    assert_int_equal(branches.operations[1].number, OP_GET);
    assert_false(request_needs_once(sent));
    assert_true(request_is_repeatable(sent));

    consens_request_t *inner = consens_request_txn();
    otherwise(inner, consens_request_incr("n", 1, 1));
    txn = consens_request_txn();
    then(txn, consens_request_get("n", 1));
    otherwise(txn, inner);
    read_txn(txn);
    assert_true(request_needs_once(sent));
}

static void a_touch_needs_a_key_only_if_it_may_fail_its_own_condition(void **state)
{
    (void)state;
    consens_request_t *touch = consens_request_touch("k", 1);
    consens_request_set_ttl(touch, 500);
    assert_false(request_needs_once(touch));
    touch->base.command.condition = COMMAND_IF_REVISION;
    assert_true(request_needs_once(touch));
    consens_request_destroy(&touch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_arrive),
        cmocka_unit_test(operations_arrive_with_their_options),
        cmocka_unit_test(else_has_operations_or_another_txn),
        cmocka_unit_test(reads_and_ranges_arrive_and_only_writes_get_a_key),
        cmocka_unit_test(a_touch_needs_a_key_only_if_it_may_fail_its_own_condition),
        cmocka_unit_test(what_is_no_part_of_a_txn_is_refused),
        cmocka_unit_test(options_of_the_whole_are_refused_in_a_part),
        cmocka_unit_test(a_txn_has_a_size),
    };
    int result = cmocka_run_group_tests(tests, NULL, NULL);
    consens_request_destroy(&sent);
    return result;
}
