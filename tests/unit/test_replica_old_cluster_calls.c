/* Which calls of another cluster halt a cluster of one (Z8). */
#include "replica/internal.h"
#include "replica/old_cluster_calls.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_the_calls_of_a_dead_cluster_to_a_used_one_are_withheld(void **state)
{
    (void)state;
    struct nodes *nodes = nodes_new(1);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 1000);
    struct replica *replica = nodes->node[0].replica;
    replica->settings.expects_returning = true;
    struct paxos_message call = {.type = PAXOS_ROSTER};
    struct paxos_config *config = &call.roster.config;
    *config = *paxos_config_of(replica->core);
    config->cluster_id.low++;
    config->generation = 2;
    config->member_count = 2;
    config->name[0] = replica->settings.core.names[0];
    config->name[1] = config->name[0] + 1;
    config->incarnation[1] = (struct paxos_id){1, 1};
    config->learners = config->replicas = 2;
    assert_true(old_cluster_calls_admit(replica, &call)); // the store is empty

    replica->view.length++; // as after a start
    assert_false(old_cluster_calls_admit(replica, &call));
    assert_false(old_cluster_calls_are_calling(replica));
    replica->view.length--;

    assert_non_null(nodes_await(nodes, nodes_put(nodes, 0, "k", "v"), 1000));
    assert_false(old_cluster_calls_admit(replica, &call));
    assert_true(old_cluster_calls_are_calling(replica));
    nodes_run(nodes, 4000);
    assert_false(old_cluster_calls_are_calling(replica));

    replica->settings.expects_returning = false;
    assert_true(old_cluster_calls_admit(replica, &call));
    replica->settings.expects_returning = true;
    config->cluster_id.low--; // a later Config of its own cluster proves a rollback
    assert_true(old_cluster_calls_admit(replica, &call));
    config->cluster_id.low++;
    config->learners = config->replicas = 0; // another voter
    assert_true(old_cluster_calls_admit(replica, &call));
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_calls_of_a_dead_cluster_to_a_used_one_are_withheld),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
