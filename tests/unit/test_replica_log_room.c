/* How far the log may grow during a snapshot before writes wait (S1). */
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { VALUE_BYTES = 100 * 1000, SMALL_LOG_BYTES = 100 * 1000 };

#define STATE_BYTES ((uint64_t)100 * VALUE_BYTES)

static void fill_state(struct kv *kv)
{
    static const uint8_t VALUE[VALUE_BYTES];
    for (uint32_t i = 0; i < STATE_BYTES / VALUE_BYTES; i++) {
        char key[16];
        struct response response;
        (void)snprintf(key, sizeof key, "large%u", i);
        const struct command command = {.op.number = OP_PUT,
                                        .op.key = view_of_text(key),
                                        .op.value = view_of(VALUE, sizeof VALUE)};
        kv_apply(kv, &command, 1, &response);
    }
}

/* Lets the log grow as far as the node allows during a snapshot, and returns its last size. */
static uint64_t outrun_snapshot(struct nodes *nodes)
{
    struct replica *replica = nodes->node[0].replica;
    struct saving *saving = &replica->saving;
    struct nodes_keeper *keeper = nodes->node[0].keeper;
    uint64_t bytes = 0;
    (void)nodes_await(nodes, nodes_put(nodes, 0, "key", "value"), 1000);
    keeper->is_held = true;
    replica->settings.snapshot_log_bytes = SMALL_LOG_BYTES;
    saves_want(replica);
    nodes_run(nodes, 100);
    assert_int_equal(saving->stage, SAVE_WALKING);
    for (uint32_t i = 0; saving->unwritten_bytes > 0; i++) {
        while (!saves_is_outrun(replica)) {
            saving->log_bytes += 10000;
            assert_true(saving->log_bytes < 20 * STATE_BYTES);
        }
        bytes = saving->log_bytes;
        assert_true(i < keeper->notice_count);
        replica_on_snapshot(replica, &keeper->notices[i], nodes->now_ms);
        keeper->notices[i].cookie = UINT64_MAX; // ignored when it is delivered again
        nodes_run(nodes, 20);
    }
    // The next one begins only when it is wanted.
    replica->settings.snapshot_log_bytes = 0;
    keeper->is_held = false;
    nodes_run(nodes, 1000);
    assert_int_equal(saving->stage, SAVE_NONE);
    return bytes;
}

/* The largest log during five snapshots in a row. The volume is never measured again. */
static uint64_t find_longest_log(uint64_t share_bytes, uint64_t ready_bytes)
{
    struct nodes *nodes = nodes_new_saving(1, 0, SMALL_LOG_BYTES);
    struct replica *replica = nodes->node[nodes_run_until_led(nodes)].replica;
    uint64_t longest_bytes = 0;
    fill_state(replica->kv);
    nodes_run(nodes, 10);
    replica->space = (struct space){.is_asking = true,
                                    .budget.log_bytes_max = share_bytes,
                                    .usage.ready_bytes = ready_bytes};
    for (int i = 0; i < 5; i++) {
        uint64_t bytes = outrun_snapshot(nodes);
        longest_bytes = bytes > longest_bytes ? bytes : longest_bytes;
    }
    nodes_free(&nodes);
    return longest_bytes;
}

static void with_room_the_log_grows_instead_but_has_an_end(void **state)
{
    (void)state;
    assert_in_range(find_longest_log(UINT64_MAX, STATE_BYTES), 4 * STATE_BYTES,
                    6 * STATE_BYTES + (uint64_t)16 * SMALL_LOG_BYTES);
    assert_in_range(find_longest_log(3 * STATE_BYTES, STATE_BYTES), 2 * STATE_BYTES,
                    3 * STATE_BYTES);
}

static void an_unknown_capacity_or_a_quota_gives_the_log_no_room(void **state)
{
    (void)state;
    assert_in_range(find_longest_log(0, STATE_BYTES), STATE_BYTES / 3, STATE_BYTES);
    // Under a quota, no segment can be created.
    assert_true(find_longest_log(UINT64_MAX, 0) < STATE_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_room_the_log_grows_instead_but_has_an_end),
        cmocka_unit_test(an_unknown_capacity_or_a_quota_gives_the_log_no_room),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
