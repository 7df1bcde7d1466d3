/* Which cluster a node with server/rejoin enters (Z14). */
#include "engine/paxos/member.h"
#include "engine/replica/internal.h"
#include "engine/replica/origin.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3, RETURNING = 3 };

static const struct paxos_id OTHER = {.high = 77, .low = 78};
static struct nodes *nodes;

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(NODES);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static struct paxos_id id_at(uint32_t seat)
{
    return paxos_config_of(nodes->node[seat].replica->core)->cluster_id;
}

static struct paxos_id restored_id(uint64_t jump)
{
    return origin_draw_successor((struct paxos_id){}, jump != ORIGIN_JUMP_BY_CLOCK, 1,
                                 (struct paxos_id){.high = 5, .low = 6});
}

static void apply_from(uint32_t seat, struct paxos_id former)
{
    nodes->node[seat].replica->settings.rejoin =
        (struct rejoin){.is_applying = true, .former = former};
}

static void form(void)
{
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 1000);
}

static void its_former_cluster_admits_it(void **state)
{
    (void)state;
    form();
    nodes_join(nodes, RETURNING, 1);
    apply_from(RETURNING, id_at(0));
    nodes_run(nodes, 2000);
    assert_int_equal(id_at(RETURNING).low, id_at(0).low);
}

static void another_cluster_does_not(void **state)
{
    (void)state;
    form();
    nodes_join(nodes, RETURNING, 1);
    apply_from(RETURNING, OTHER);
    nodes_run(nodes, 5000);
    assert_true(id_is_none(id_at(RETURNING)));
    assert_int_equal(mask_count(nodes->node[0].replica->view.members), NODES);
    const char *reason =
        (const char *)nodes_await(nodes, nodes_ask(nodes, RETURNING, OP_STATUS), 10)
            ->value.data;
    assert_non_null(strstr(reason, "Another cluster responds"));
}

static void it_founds_no_cluster_at_any_seat(void **state)
{
    (void)state;
    for (uint32_t seat = 0; seat < NODES; seat++) {
        nodes_free(&nodes);
        nodes = nodes_new(NODES);
        apply_from(seat, OTHER);
        nodes_run(nodes, 2000);
        assert_true(id_is_none(id_at(0)));
    }
}

static void a_restored_cluster_may_admit_it(void **state)
{
    (void)state;
    struct rejoin rejoin = {.is_applying = true, .former = OTHER};
    struct paxos_message message = {.type = PAXOS_CONFIG};
    const uint64_t jumps[] = {0, ORIGIN_JUMP_BY_CLOCK};
    for (size_t i = 0; i < sizeof jumps / sizeof *jumps; i++) {
        message.cluster_id = restored_id(jumps[i]);
        assert_true(rejoin_admits(&rejoin, nodes->node[0].replica->core, &message, 1));
    }
}

/* Whether n1 gives up its cluster after `ms` of such replies. */
static bool
is_superseded_by(struct paxos_id id, uint32_t name_count, bool is_reply, uint64_t ms)
{
    const struct paxos_core *core = nodes->node[0].replica->core;
    struct rejoin rejoin = {};
    struct paxos_message message = {
        .type = PAXOS_CONFIG,
        .config_message = {
            .config = {.cluster_id = id, .member_count = name_count, .generation = 1},
            .is_settled = 1,
            .is_reply = is_reply}};
    for (uint32_t seat = 0; seat < name_count; seat++) {
        message.config_message.config.name[seat] = paxos_route_of(core, seat + 1).name;
    }
    for (uint64_t now_ms = 0; now_ms <= ms; now_ms += 1000) {
        assert_true(rejoin_admits(&rejoin, core, &message, now_ms));
    }
    return rejoin_is_superseded(&rejoin, ms);
}

static void a_member_leaves_only_a_cluster_that_a_restored_one_has_replaced(void **state)
{
    (void)state;
    form();
    struct paxos_id restored = restored_id(ORIGIN_JUMP_BY_CLOCK);
    assert_true(is_superseded_by(restored, 2, true, 3000));
    assert_false(is_superseded_by(restored, 2, true, 2000));
    assert_false(is_superseded_by(restored, 1, true, 9000)); // a quorum is left
    assert_false(is_superseded_by(restored, 2, false, 9000));
    assert_false(is_superseded_by(OTHER, 2, true, 9000));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(its_former_cluster_admits_it),
        TEST(another_cluster_does_not),
        TEST(it_founds_no_cluster_at_any_seat),
        TEST(a_restored_cluster_may_admit_it),
        TEST(a_member_leaves_only_a_cluster_that_a_restored_one_has_replaced),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
