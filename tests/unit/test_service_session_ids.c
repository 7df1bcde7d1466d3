/* A session ID is valid only in its cluster (X7), which says whether it has room for more (X3). */
#include "base/limits.h"
#include "engine/replica/origin.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SESSIONS_PER_SLOT = 64 };

static struct paxos_id empty_cluster(uint64_t chance)
{
    return origin_draw_empty(0, (struct paxos_id){.high = chance, .low = chance});
}

static struct nodes *start(struct paxos_id cluster_id)
{
    struct nodes *nodes = nodes_new(3);
    nodes->cluster_id = cluster_id;
    nodes_kill(nodes, 0); // seat 0 chooses the id
    nodes_start(nodes, 0, &(struct paxos_recovered){}, 1);
    return nodes;
}

static struct response submit(struct nodes *nodes, uint32_t seat, struct command command)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = command,
                                    .timeout_ms = 5000};
    nodes_request(nodes, seat, &request);
    return nodes_await(nodes, request.ticket, 5000)->reply;
}

static uint64_t open_session(struct nodes *nodes)
{
    uint32_t leader = nodes_run_until_led(nodes);
    return submit(nodes, leader, (struct command){.op.number = OP_SESSION}).session;
}

static struct response first_put(struct nodes *nodes, uint32_t seat, uint64_t session)
{
    return submit(nodes, seat,
                  (struct command){.op = {.number = OP_PUT, .key = view_of_text("k")},
                                   .session = session,
                                   .sequence = 1});
}

static void a_session_is_valid_on_every_node_of_its_cluster(void **state)
{
    (void)state;
    struct nodes *nodes = start(empty_cluster(UINT64_MAX));
    uint64_t session = open_session(nodes);
    assert_true(session < UINT64_C(1) << 53);
    for (uint32_t seat = 0; seat < 3; seat++) {
        struct response response = first_put(nodes, seat, session);
        assert_int_equal(response.result.status, CS_CREATED);
        assert_int_equal(response.is_replay, seat > 0);
    }
    nodes_free(&nodes);
}

static void a_new_cluster_knows_no_session_of_another(void **state)
{
    (void)state;
    struct nodes *nodes = start(empty_cluster(0x1234567890));
    uint64_t old = open_session(nodes);
    nodes_free(&nodes);
    nodes = start(empty_cluster(0x9876543210));
    uint64_t own = open_session(nodes);
    assert_int_equal(first_put(nodes, 0, own).result.status, CS_CREATED);
    // The last one is the mask, which must not turn into "no session".
    const uint64_t foreign[] = {old, 1, own ^ 1};
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(first_put(nodes, i, foreign[i]).result.status,
                         CS_SESSION_EXPIRED);
    }
    nodes_free(&nodes);
}

static void a_node_without_a_cluster_queues_no_write_of_a_session(void **state)
{
    (void)state;
    struct nodes *nodes = start(empty_cluster(1));
    assert_int_equal(first_put(nodes, 1, 1).result.status, CS_STARTING);
    nodes_free(&nodes);
}

static void a_cluster_of_an_earlier_release_keeps_its_ids(void **state)
{
    (void)state;
    struct nodes *nodes = start((struct paxos_id){.high = 5, .low = 6});
    assert_int_equal(open_session(nodes), 1);
    assert_int_equal(first_put(nodes, 1, 1).result.status, CS_CREATED);
    nodes_free(&nodes);
}

static void only_half_of_the_sessions_are_spare(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    nodes->batch_commands_max = SESSIONS_PER_SLOT;
    nodes_kill(nodes, 0);
    nodes_start(nodes, 0, &(struct paxos_recovered){}, 1);
    const uint32_t leader = nodes_run_until_led(nodes);
    const struct command open = {.op.number = OP_SESSION};
    for (uint32_t count = 1; count <= LIMIT_SESSIONS / 2; count++) {
        if (count % SESSIONS_PER_SLOT != 0) {
            nodes_request(nodes, leader,
                          &(struct request){.ticket = ++nodes->last_ticket,
                                            .command = open,
                                            .timeout_ms = 5000});
            continue;
        }
        assert_true(submit(nodes, leader, open).has_spare);
        while (nodes->answer_count > 0) {
            buffer_fini(&nodes->answers[--nodes->answer_count].value);
        }
    }
    const struct response response = submit(nodes, leader, open);
    assert_true(response.session != 0 && !response.has_spare);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_session_is_valid_on_every_node_of_its_cluster),
        cmocka_unit_test(a_new_cluster_knows_no_session_of_another),
        cmocka_unit_test(a_node_without_a_cluster_queues_no_write_of_a_session),
        cmocka_unit_test(a_cluster_of_an_earlier_release_keeps_its_ids),
        cmocka_unit_test(only_half_of_the_sessions_are_spare),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
