/* Which calls of another cluster halt a cluster of one (Z8). */
#include "engine/replica/internal.h"
#include "engine/replica/old_cluster_calls.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct fixture {
    struct nodes *nodes;
    struct replica *replica;   // of a cluster of one, which has no keys
    struct paxos_message call; // of another cluster, in which that node is the only voter
};

static int set_up(void **state)
{
    static struct fixture fixture;
    fixture.nodes = nodes_new(1);
    (void)nodes_run_until_led(fixture.nodes);
    nodes_run(fixture.nodes, 1000);
    fixture.replica = fixture.nodes->node[0].replica;
    fixture.replica->settings.expects_returning = true;
    fixture.call = (struct paxos_message){.type = PAXOS_CONFIG};
    struct paxos_config *config = &fixture.call.config_message.config;
    *config = *paxos_config_of(fixture.replica->core);
    config->cluster_id.low++;
    config->generation = 2;
    config->member_count = 2;
    config->name[0] = fixture.replica->settings.core.names[0];
    config->name[1] = config->name[0] + 1;
    config->incarnation[1] = (struct paxos_id){1, 1};
    config->learners = config->replicas = 2;
    *state = &fixture;
    return 0;
}

static int set_up_with_a_key(void **state)
{
    (void)set_up(state);
    struct nodes *nodes = ((struct fixture *)*state)->nodes;
    assert_non_null(nodes_await(nodes, nodes_put(nodes, 0, "k", "v"), 1000));
    return 0;
}

static int tear_down(void **state)
{
    nodes_free(&((struct fixture *)*state)->nodes);
    return 0;
}

/* An admitted call reaches the core, which halts the node. */
static bool is_admitted(struct fixture *fixture)
{
    return old_cluster_calls_admit(fixture->replica, &fixture->call);
}

static void an_empty_store_admits_the_call(void **state)
{
    assert_true(is_admitted(*state));
}

static void a_call_is_withheld_silently_until_the_log_is_applied(void **state)
{
    struct fixture *fixture = *state;
    fixture->replica->view.length++; // as after a start
    assert_false(is_admitted(fixture));
    assert_false(old_cluster_calls_are_calling(fixture->replica));
}

static void a_store_with_keys_withholds_the_call_and_warns_for_a_while(void **state)
{
    struct fixture *fixture = *state;
    assert_false(is_admitted(fixture));
    assert_true(old_cluster_calls_are_calling(fixture->replica));
    nodes_run(fixture->nodes, 4000);
    assert_false(old_cluster_calls_are_calling(fixture->replica));
}

static void a_node_that_expects_no_old_members_admits_the_call(void **state)
{
    struct fixture *fixture = *state;
    fixture->replica->settings.expects_returning = false;
    assert_true(is_admitted(fixture));
}

static void a_later_config_of_the_same_cluster_proves_a_rollback(void **state)
{
    struct fixture *fixture = *state;
    fixture->call.config_message.config.cluster_id.low--;
    assert_true(is_admitted(fixture));
}

static void the_call_of_a_cluster_with_another_voter_is_admitted(void **state)
{
    struct fixture *fixture = *state;
    fixture->call.config_message.config.learners =
        fixture->call.config_message.config.replicas = 0;
    assert_true(is_admitted(fixture));
}

#define EMPTY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
#define WITH_A_KEY(test)                                                                 \
    cmocka_unit_test_setup_teardown(test, set_up_with_a_key, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        EMPTY(an_empty_store_admits_the_call),
        EMPTY(a_call_is_withheld_silently_until_the_log_is_applied),
        WITH_A_KEY(a_store_with_keys_withholds_the_call_and_warns_for_a_while),
        WITH_A_KEY(a_node_that_expects_no_old_members_admits_the_call),
        WITH_A_KEY(a_later_config_of_the_same_cluster_proves_a_rollback),
        WITH_A_KEY(the_call_of_a_cluster_with_another_voter_is_admitted),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
