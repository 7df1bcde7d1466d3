/* Pages of keys, as a node gives them: prefixes, folders, limits, where the next page begins. */
#include "unit/support/nodes.h"

#include "protocol/wire/client_response.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct nodes *nodes;

static int start(void **state)
{
    (void)state;
    static const char *const keys[] = {"a",     "d/1",    "d/1/x", "d/1/y",
                                       "d/1/z", "d/10/x", "d/2",   "e"};
    nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        uint64_t ticket = nodes_put(nodes, 0, keys[i], "value");
        assert_int_equal(nodes_await(nodes, ticket, 1000)->reply.result.status,
                         CS_CREATED);
    }
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

/* The keys of the page, each followed by a space, and "..." if more follow. */
static const char *
list(const char *prefix, const char *after, uint8_t delimiter, uint32_t limit)
{
    static char text[200];
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_LIST, .op.key = view_of_text(prefix)},
        .command.op.listing = {.after = view_of_text(after),
                               .delimiter = delimiter,
                               .limit = limit},
        .timeout_ms = 1000};
    nodes_request(nodes, 0, &request);
    const struct nodes_answer *answer = nodes_await(nodes, request.ticket, 1000);
    struct cs_view rest = view_of(answer->value.data, answer->reply.result.value.bytes);
    struct response_item item;
    size_t bytes = 0;
    uint32_t count = 0;
    assert_int_equal(answer->reply.result.status, CS_OK);
    while (response_item_take(&rest, &item)) {
        assert_true(item.is_prefix || view_is_text(item.value, "value"));
        memcpy(text + bytes, item.key.data, item.key.bytes);
        bytes += item.key.bytes;
        text[bytes++] = ' ';
        count++;
    }
    assert_int_equal(rest.bytes, 0);
    assert_int_equal(answer->reply.list_count, count);
    memcpy(text + bytes, "...", 4);
    text[bytes] = answer->reply.has_more ? '.' : '\0';
    return text;
}

static void a_list_has_the_keys_below_a_prefix(void **state)
{
    (void)state;
    assert_string_equal(list("", "", 0, 100), "a d/1 d/1/x d/1/y d/1/z d/10/x d/2 e ");
    assert_string_equal(list("d/1", "", 0, 100), "d/1 d/1/x d/1/y d/1/z d/10/x ");
    assert_string_equal(list("b", "", 0, 100), "");
}

static void pages_follow_each_other(void **state)
{
    (void)state;
    assert_string_equal(list("d/", "", 0, 4), "d/1 d/1/x d/1/y d/1/z ...");
    assert_string_equal(list("d/", "d/1/z", 0, 2), "d/10/x d/2 ");
    assert_string_equal(list("d/", "a", 0, 1), "d/1 ...");
    assert_string_equal(list("d/", "e", 0, 1), "");
}

static void folders_stand_for_their_keys(void **state)
{
    (void)state;
    assert_string_equal(list("", "", '/', 100), "a d/ e ");
    assert_string_equal(list("d/", "", '/', 100), "d/1 d/1/ d/10/ d/2 ");
    assert_string_equal(list("d/", "", '/', 2), "d/1 d/1/ ...");
    assert_string_equal(list("d/", "d/1/", '/', 2), "d/10/ d/2 ");
    assert_string_equal(list("", "d/", '/', 100), "e ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_has_the_keys_below_a_prefix),
        cmocka_unit_test(pages_follow_each_other),
        cmocka_unit_test(folders_stand_for_their_keys),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
