/* A replay is whole, or it is an error that says that the write was applied (J3). */
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct nodes *nodes;

static const struct nodes_answer *run(struct command command)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = command,
                                    .timeout_ms = 1000};
    nodes_request(nodes, 0, &request);
    return nodes_await(nodes, request.ticket, 1000);
}

/* The key is also the idempotency key. */
static const struct nodes_answer *take(const char *key, uint16_t flags)
{
    return run((struct command){
        .op = {.number = OP_DELETE, .key = view_of_text(key), .flags = flags},
        .once = view_of_text(key)});
}

static void put(const char *key, size_t bytes)
{
    static const uint8_t VALUE[LIMIT_ONCE_VALUE_BYTES + 1];
    const struct operation operation = {.number = OP_PUT,
                                        .key = view_of_text(key),
                                        .value = view_of(VALUE, bytes)};
    assert_int_equal(run((struct command){.op = operation})->reply.result.status,
                     CS_CREATED);
}

static void assert_replay_is_lost(const char *key, uint16_t flags, uint64_t revision)
{
    const struct response *replay = &take(key, flags)->reply;
    assert_int_equal(replay->result.status, CS_RESULT_LOST);
    assert_int_equal(status_applied(replay->result.status), CS_APPLIED_YES);
    assert_true(replay->is_replay);
    assert_int_equal(replay->revision, revision);
}

static void a_replay_without_its_large_value_is_an_error(void **state)
{
    (void)state;
    put("value", LIMIT_ONCE_VALUE_BYTES + 1);
    put("item", LIMIT_ONCE_VALUE_BYTES + 1);
    assert_int_equal(take("value", OPERATION_PREV)->reply.result.status, CS_DELETED);
    assert_int_equal(take("item", OPERATION_PREV_ITEM)->reply.result.status, CS_DELETED);
    assert_replay_is_lost("value", OPERATION_PREV, 3);
    assert_replay_is_lost("item", OPERATION_PREV_ITEM, 4);
}

static void a_replay_is_whole_until_its_key_is_erased(void **state)
{
    (void)state;
    put("full", LIMIT_ONCE_VALUE_BYTES);
    put("empty", 0);
    for (int attempt = 0; attempt < 2; attempt++) {
        assert_int_equal(take("full", OPERATION_PREV)->reply.result.value.bytes,
                         LIMIT_ONCE_VALUE_BYTES);
        assert_int_equal(take("empty", OPERATION_PREV)->reply.result.status, CS_DELETED);
    }
    (void)run((struct command){.op = {.number = OP_ERASE, .key = view_of_text("full")}});
    assert_replay_is_lost("full", OPERATION_PREV, 3);
    assert_int_equal(take("empty", OPERATION_PREV)->reply.result.status, CS_DELETED);
}

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_replay_without_its_large_value_is_an_error),
        TEST(a_replay_is_whole_until_its_key_is_erased),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
