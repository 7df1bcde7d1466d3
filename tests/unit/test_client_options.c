/* Options of requests: each one arrives as it was set, where it has a sense; else it is refused. */
#include "client/request.h"

#include "base/limits.h"
#include "protocol/wire/branches.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* As a node reads it. */
static struct request send(const consens_request_t *request)
{
    static struct cs_buffer bytes; // the views point into it
    static struct client_message message;
    const char *reason = "";
    struct request read;
    assert_int_equal(consens_request_check(request), CONSENS_OK);
    static uint8_t storage[CONSENS_KEY_BYTES_MAX + CONSENS_VALUE_BYTES_MAX];
    struct consens_request copy;
    request_init_copy(&copy, request, storage);
    struct request wire = copy.base;
    wire.ticket = 1;
    bytes.bytes = 0;
    client_request_pack(&bytes, &wire);
    request_fini(&copy);
    if (!client_message_open(view_of_buffer(&bytes), NULL, &message, &reason)) {
        fail_msg("%s", reason);
    }
    read = *client_message_take(&message);
    return read;
}

static void assert_text(const consens_request_t *request, const char *text)
{
    char shown[256];
    (void)consens_request_format(request, shown, sizeof shown);
    assert_string_equal(shown, text);
}

static void options_of_writes_arrive(void **state)
{
    (void)state;
    consens_request_t *put = consens_request_put("k", 1, "v", 1);
    consens_request_set_ttl(put, LIMIT_TTL_MS);
    consens_request_set_owner(put, "not this", 8);
    consens_request_set_owner(put, "host", 4);
    consens_request_set_prev(put);
    consens_request_set_fence(put, "lock", 4, 41);
    consens_request_set_once(put, "once", 4);
    consens_request_set_wait(put, CONSENS_WAIT_MAX_MS);
    struct request read = send(put);
    assert_int_equal(read.command.op.ttl_ms, LIMIT_TTL_MS);
    assert_true(view_is_text(read.command.op.owner, "host"));
    assert_int_equal(read.command.op.flags, OPERATION_PREV);
    assert_true(view_is_text(read.command.fence, "lock"));
    assert_int_equal(read.command.fence_created, 41);
    assert_true(view_is_text(read.command.once, "once"));
    assert_int_equal(read.wait_ms, CONSENS_WAIT_MAX_MS);
    assert_text(put, "put \"k\" 1 bytes ttl_ms=31622400000 owner=\"host\" fence=\"lock\" "
                     "once=\"once\" fence_created=41 prev wait_ms=60000 timeout_ms=5000");
    consens_request_destroy(&put);
    put = consens_request_put("k", 1, "v", 1);
    consens_request_set_keep(put);
    assert_int_equal(send(put).command.op.flags, OPERATION_KEEPS);
    assert_text(put, "put \"k\" 1 bytes keep timeout_ms=5000");
    consens_request_destroy(&put);
}

static void each_kind_of_write_arrives(void **state)
{
    (void)state;
    consens_request_t *touch = consens_request_touch("k", 1);
    consens_request_set_ttl(touch, 1);
    assert_int_equal(send(touch).command.op.number, OP_TOUCH);
    consens_request_destroy(&touch);
    consens_request_t *incr = consens_request_incr("k", 1, INT64_MIN);
    assert_int_equal(send(incr).command.op.amount, INT64_MIN);
    assert_text(incr, "incr \"k\" -9223372036854775808 timeout_ms=5000");
    consens_request_destroy(&incr);
    consens_request_t *add = consens_request_add("jobs/", 5, "v", 1);
    assert_int_equal(send(add).command.op.number, OP_ADD);
    assert_true(view_is_text(send(add).command.op.value, "v"));
    consens_request_destroy(&add);
    consens_request_t *clear = consens_request_clear("", 0);
    assert_int_equal(send(clear).command.op.number, OP_CLEAR);
    assert_text(clear, "clear \"\" timeout_ms=5000");
    consens_request_destroy(&clear);
}

static void options_of_lists_and_watches_arrive(void **state)
{
    (void)state;
    consens_request_t *list = consens_request_list("dir/", 4);
    consens_request_set_after(list, "dir/a", 5);
    consens_request_set_limit(list, CONSENS_LIST_MAX);
    consens_request_set_delimiter(list, '/');
    consens_request_set_keys_only(list);
    struct request read = send(list);
    assert_true(view_is_text(read.command.op.key, "dir/"));
    assert_true(view_is_text(read.command.op.listing.after, "dir/a"));
    assert_int_equal(read.command.op.listing.limit, CONSENS_LIST_MAX);
    assert_int_equal(read.command.op.listing.delimiter, '/');
    assert_true(read.command.op.listing.keys_only);
    assert_text(list, "list \"dir/\" after=\"dir/a\" limit=10000 delimiter=\"/\" keys "
                      "timeout_ms=5000");
    consens_request_destroy(&list);
    consens_request_t *watch = consens_request_watch("k", 1);
    consens_request_set_since(watch, 0);
    consens_request_set_exact(watch);
    consens_request_set_every(watch);
    read = send(watch);
    assert_true(read.watching.has_since);
    assert_true(read.watching.is_exact);
    assert_true(read.watching.is_every);
    assert_text(watch, "watch \"k\" since=0 exact every timeout_ms=5000");
    consens_request_destroy(&watch);
}

static void set(consens_request_t *request, int option)
{
    switch (option) {
    case 0:
        consens_request_set_ttl(request, 1);
        return;
    case 1:
        consens_request_set_owner(request, "o", 1);
        return;
    case 2:
        consens_request_set_keep(request);
        return;
    case 3:
        consens_request_set_prev(request);
        return;
    case 4:
        consens_request_set_fence(request, "f", 1, 1);
        return;
    case 5:
        consens_request_set_once(request, "o", 1);
        return;
    case 6:
        consens_request_set_wait(request, 1);
        return;
    case 7:
        consens_request_set_limit(request, 1);
        return;
    case 8:
        consens_request_set_keys_only(request);
        return;
    default:
        consens_request_set_since(request, 1);
    }
}

static void assert_taken(uint32_t operation, int option, bool must_be)
{
    consens_request_t *request = request_of(operation, "k", 1, "v", 1);
    set(request, option);
    bool is_taken = consens_request_check(request) == CONSENS_OK;
    if (is_taken != must_be) {
        fail_msg("%s, option %d", op_row_of(operation)->word, option);
    }
    if (is_taken) {
        (void)send(request); // the node agrees
    }
    consens_request_destroy(&request);
}

static void a_request_has_only_options_of_its_kind(void **state)
{
    (void)state;
    static const struct {
        enum op operation;
        const char *takes; // by option
    } rows[] = {
        {OP_PUT, "1111111000"},    {OP_DELETE, "0001111000"}, {OP_CLEAR, "0000110000"},
        {OP_ADD, "1100110000"},    {OP_TOUCH, "1000111000"},  {OP_INCR, "1000111000"},
        {OP_TXN, "0000111000"},    {OP_GET, "0000001000"},    {OP_LIST, "0000001110"},
        {OP_STATUS, "0000000000"}, {OP_WATCH, "0000000011"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        for (int option = 0; rows[i].takes[option] != '\0'; option++) {
            assert_taken(rows[i].operation, option, rows[i].takes[option] == '1');
        }
    }
}

static void assert_refused(consens_request_t *request, enum consens_code code)
{
    assert_int_equal(consens_request_check(request), code);
    consens_request_destroy(&request);
}

static void values_out_of_range_are_refused(void **state)
{
    (void)state;
    static const char large[CONSENS_KEY_BYTES_MAX + 1] = "x";
    static const uint64_t ttls[] = {0, LIMIT_TTL_MS + 1};
    static const uint32_t limits[] = {0, CONSENS_LIST_MAX + 1};
    static const size_t lengths[] = {0, sizeof large};
    for (int i = 0; i < 2; i++) {
        consens_request_t *request = consens_request_touch("k", 1);
        consens_request_set_ttl(request, ttls[i]);
        assert_refused(request, CONSENS_MALFORMED);
        request = consens_request_put("k", 1, "v", 1);
        consens_request_set_owner(request, large, lengths[i]);
        assert_refused(request, CONSENS_MALFORMED);
        request = consens_request_clear("k", 1);
        consens_request_set_fence(request, large, lengths[i], 1);
        assert_refused(request, CONSENS_MALFORMED);
        request = consens_request_clear("k", 1);
        consens_request_set_once(request, large, lengths[i]);
        assert_refused(request, CONSENS_MALFORMED);
        request = consens_request_list("k", 1);
        consens_request_set_limit(request, limits[i]);
        assert_refused(request, CONSENS_MALFORMED);
        request = consens_request_list("k", 1);
        consens_request_set_after(request, large, lengths[i]);
        assert_refused(request, CONSENS_MALFORMED);
    }
    consens_request_t *request = consens_request_get("k", 1);
    consens_request_set_wait(request, CONSENS_WAIT_MAX_MS + 1);
    assert_refused(request, CONSENS_MALFORMED);
    request = consens_request_list("k", 1);
    consens_request_set_delimiter(request, '\0');
    assert_refused(request, CONSENS_MALFORMED);
    // A new key has 20 digits behind the folder.
    assert_refused(consens_request_add(large, CONSENS_KEY_BYTES_MAX - 19, "", 0),
                   CONSENS_KEY_TOO_LONG);
    assert_refused(consens_request_add(large, CONSENS_KEY_BYTES_MAX - 20, "", 0),
                   CONSENS_OK);
}

static void ranges_past_reads_and_item_options_arrive(void **state)
{
    (void)state;
    consens_request_t *request = consens_request_put("k", 1, "", 0);
    consens_request_set_prev_item(request);
    consens_request_set_keep_value(request);
    consens_request_set_must_exist(request);
    assert_int_equal(send(request).command.op.flags,
                     OPERATION_PREV_ITEM | OPERATION_KEEPS_VALUE | OPERATION_MUST_EXIST);
    consens_request_destroy(&request);
    request = consens_request_list("a", 1);
    consens_request_set_end(request, "c", 1);
    consens_request_set_revision(request, 7);
    const struct consens_item *const items[] = {
        &(struct consens_item){.key = "b", .key_bytes = 1}};
    struct consens_answer page = {.revision = 7, .items = items, .item_count = 1};
    assert_false(consens_request_next_page(request, &page));
    page.has_more = true;
    assert_true(consens_request_next_page(request, &page));
    assert_true(view_is_text(send(request).command.op.end, "c"));
    assert_text(request, "list \"a\" after=\"b\" end=\"c\" revision=7 timeout_ms=5000");
    consens_request_destroy(&request);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_of_writes_arrive),
        cmocka_unit_test(ranges_past_reads_and_item_options_arrive),
        cmocka_unit_test(each_kind_of_write_arrives),
        cmocka_unit_test(options_of_lists_and_watches_arrive),
        cmocka_unit_test(a_request_has_only_options_of_its_kind),
        cmocka_unit_test(values_out_of_range_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
