/* A node with a full or stuck disk: it serves its clients, or lets them go (H8). */
#include "engine/paxos/core.h"
#include "engine/service/state.h"
#include "unit/support/links_rig.h"

static struct replica *replica_at(uint32_t seat)
{
    return rig.nodes->node[seat].replica;
}

/* As on a server, small entries then reach the limit of their number first. */
static void enlarge_rings(void)
{
    for (uint32_t seat = 0; seat < 3; seat++) {
        replica_at(seat)->core->settings.ring_bytes = LIMIT_RING_BYTES;
    }
}

static void fill_disk(uint32_t seat)
{
    enlarge_rings();
    replica_on_space(replica_at(seat), "it is full");
}

static void expect(uint64_t ticket, enum cs_status status, const char *text)
{
    const struct nodes_answer *answer = nodes_await(rig.nodes, ticket, 10);
    assert_int_equal(answer->reply.result.status, status);
    assert_non_null(strstr((const char *)answer->value.data, text));
}

static void a_full_follower_serves_until_it_lets_all_clients_go(void **state)
{
    (void)state;
    struct request lock = put_of(1);
    lock.command.condition = COMMAND_IF_ABSENT;
    lock.wait_ms = 60000;
    fill_disk(rig.follower);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 100), CS_CREATED);
    uint64_t waiter = send_to(rig.follower, lock);
    nodes_run(rig.nodes, 200);
    assert_true(health_is_ready(replica_at(rig.follower)));

    rig.nodes->node[rig.follower].is_disk_held = true;
    uint64_t served = 0;
    while (await(send_to(rig.follower, put_of(1)), 2000) == CS_UPDATED) {
        assert_true(++served < 64);
    }
    assert_true(served >= 30);
    expect(send_to(rig.follower, put_of(1)), CS_NO_LEADER, "its disk is full");
    expect(send_to(rig.follower, get_of(REQUEST_LINEARIZABLE)), CS_NO_LEADER, "is full");
    expect(waiter, CS_NO_LEADER, "use another node");
    assert_int_equal(await(send_to(rig.follower, get_of(REQUEST_LOCAL)), 1), CS_OK);
    assert_false(health_is_ready(replica_at(rig.follower)));

    rig.nodes->node[rig.follower].is_disk_held = false;
    replica_on_space(replica_at(rig.follower), nullptr);
    assert_int_equal(count_writes(), 1 + served);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 100), CS_UPDATED);
}

static void a_follower_lets_its_clients_go_once_its_disk_counts_as_stuck(void **state)
{
    (void)state;
    rig.nodes->node[rig.follower].is_disk_held = true;
    for (int i = 0; i < 70; i++) {
        (void)send_to(rig.leader, put_of(1));
        nodes_run(rig.nodes, 40);
        assert_false(replica_is_cut_off(replica_at(rig.follower)));
    }
    nodes_run(rig.nodes, 400);
    expect(send_to(rig.follower, put_of(1)), CS_NO_LEADER, "its disk is stuck");
}

static void leave_follower_behind(void)
{
    fill_disk(rig.follower);
    rig.nodes->node[rig.follower].is_disk_held = true;
    nodes_run(rig.nodes, 200);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(status_applied(await(send_to(rig.leader, put_of(1)), 100)),
                         CS_APPLIED_YES);
    }
    nodes_run(rig.nodes, 500);
    assert_true(replica_is_cut_off(replica_at(rig.follower)));
}

static void a_follower_lets_go_only_while_the_others_store(void **state)
{
    (void)state;
    leave_follower_behind();
    nodes_kill(rig.nodes, rig.other);
    nodes_run(rig.nodes, 2500);
    assert_false(replica_is_cut_off(replica_at(rig.follower)));
    assert_false(health_is_ready(replica_at(rig.follower)));
    expect(send_to(rig.follower, put_of(1)), CS_DISK_FULL, "or bring back n");
}

static void a_leader_whose_last_segment_is_for_deletes_names_its_disk(void **state)
{
    (void)state;
    replica_at(rig.leader)->space =
        (struct space){.is_asking = true, .budget.is_stuck = true};
    replica_at(rig.follower)->reports.limits[rig.follower].bytes_max = 1
                                                                       << 30; // of memory
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 10), CS_DISK_FULL);
}

static bool loses_link_to_other(void *context, const struct nodes_frame *frame)
{
    (void)context;
    return frame->from == rig.leader || frame->to == rig.leader;
}

static void a_follower_lets_go_although_only_the_leader_hears_the_third(void **state)
{
    (void)state;
    leave_follower_behind();
    rig.nodes->filter = loses_link_to_other;
    nodes_run(rig.nodes, 5000);
    expect(send_to(rig.follower, get_of(REQUEST_LINEARIZABLE)), CS_NO_LEADER, "is full");
}

static void a_follower_that_has_let_go_still_reports_a_full_cluster(void **state)
{
    (void)state;
    leave_follower_behind();
    fill_disk(rig.other);
    nodes_run(rig.nodes, 200);
    expect(send_to(rig.follower, put_of(1)), CS_DISK_FULL, "it is full");
    assert_int_equal(await(nodes_delete(rig.nodes, rig.follower, "k"), 100),
                     CS_NO_LEADER);
    assert_int_equal(await(nodes_delete(rig.nodes, rig.other, "k"), 100), CS_DELETED);
}

static void a_full_replica_lets_go_of_clients_that_wait_for_its_start(void **state)
{
    (void)state;
    enum { REPLICA = 3 };
    assert_int_equal(await(send_to(rig.leader, put_of(1)), 100), CS_CREATED);
    rig.nodes->is_replica = true;
    nodes_join(rig.nodes, REPLICA, 1);
    nodes_run(rig.nodes, 3000);
    assert_int_equal(await(send_to(REPLICA, put_of(1)), 100), CS_UPDATED);
    fill_disk(rig.follower);
    fill_disk(REPLICA);
    rig.nodes->node[REPLICA].is_disk_held = true;
    nodes_run(rig.nodes, 200);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(await(send_to(rig.leader, put_of(1)), 100), CS_UPDATED);
    }
    expect(send_to(REPLICA, put_of(1)), CS_NO_LEADER, "its disk is full");

    struct request get = get_of(REQUEST_LINEARIZABLE);
    get.is_etcd = true;
    rig.nodes->node[REPLICA].service->settings.etcd_url = "http://a:1";
    assert_int_equal(await(send_to(REPLICA, get), 200), CS_NO_LEADER);
}

static void a_full_node_that_cannot_catch_up_after_its_start_has_a_status(void **state)
{
    (void)state;
    struct service *service = rig.nodes->node[rig.follower].service;
    const struct request status = {.command.op.number = OP_CLUSTER, .is_etcd = true};
    service->settings.etcd_url = "http://a:1";
    assert_int_equal(await(send_to(rig.follower, status), 200), CS_OK);
    leave_follower_behind();
    for (int i = 0; i < 40; i++) { // beyond its memory
        assert_int_equal(await(send_to(rig.leader, put_of(1)), 100), CS_UPDATED);
    }
    service->etcd_admission.barrier_id = 0; // as in a new process
    nodes_run(rig.nodes, 200);
    assert_false(etcd_admission_is_current(&service->etcd_admission));
    assert_false(service_is_catching_up(service));
    assert_int_equal(await(send_to(rig.follower, status), 10), CS_OK);
}

static void a_full_leader_hands_over_without_a_refusal(void **state)
{
    (void)state;
    fill_disk(rig.leader);
    assert_int_equal(await(send_to(rig.leader, put_of(1)), 500), CS_CREATED);
    for (uint32_t i = 0; i < 100; i++) {
        assert_int_equal(await(send_to(i % 3, put_of(1)), 500), CS_UPDATED);
    }
    assert_int_equal(replica_view(replica_at(rig.leader))->role, PAXOS_FOLLOWER);
}

static void a_full_follower_wins_no_election(void **state)
{
    enum { ELECTIONS = 20 };
    for (uint32_t i = 0; i < ELECTIONS; i++) {
        uint32_t full = i % 2 == 0 ? rig.follower : rig.other;
        fill_disk(full);
        nodes_run(rig.nodes, 200 + 7 * i);
        nodes_kill(rig.nodes, rig.leader);
        for (int ms = 0; ms < 2000; ms++) {
            nodes_run(rig.nodes, 1);
            assert_int_equal(replica_view(replica_at(full))->role, PAXOS_FOLLOWER);
        }
        assert_int_not_equal(nodes_run_until_led(rig.nodes), full);
        (void)tear_down(state);
        (void)set_up(state);
    }
}

static void a_full_leader_refuses_values_after_a_failed_handover(void **state)
{
    (void)state;
    handover_pause(replica_at(rig.leader)->core);
    fill_disk(rig.leader);
    expect(send_to(rig.follower, put_of(1)), CS_DISK_FULL, "the leader rejects");
}

static void a_full_majority_keeps_its_last_space_for_deletes(void **state)
{
    (void)state;
    assert_int_equal(await(send_to(rig.leader, put_of(1)), 100), CS_CREATED);
    fill_disk(rig.follower);
    fill_disk(rig.other);
    nodes_run(rig.nodes, 200);
    expect(send_to(rig.leader, put_of(1)), CS_DISK_FULL, "every quorum has a full disk");
    expect(send_to(rig.follower, put_of(1)), CS_DISK_FULL, "it is full");
    assert_int_equal(await(nodes_delete(rig.nodes, rig.follower, "k"), 100), CS_DELETED);
    replica_on_space(replica_at(rig.other), nullptr);
    nodes_run(rig.nodes, 200);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 100), CS_CREATED);
}

static void a_full_follower_refuses_values_while_the_quorum_needs_it(void **state)
{
    (void)state;
    fill_disk(rig.follower);
    nodes_kill(rig.nodes, rig.other);
    nodes_run(rig.nodes, 2000);
    expect(send_to(rig.follower, put_of(1)), CS_DISK_FULL, "or bring back n");
    assert_int_equal(await(send_to(rig.leader, put_of(1)), 100), CS_CREATED);
    assert_int_equal(await(nodes_delete(rig.nodes, rig.follower, "k"), 100), CS_DELETED);

    nodes_kill(rig.nodes, rig.leader);
    nodes_run(rig.nodes, 3000);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 100), CS_NO_QUORUM);
}

static void a_refusal_for_space_names_the_node_that_is_down(void **state)
{
    (void)state;
    fill_disk(rig.follower);
    fill_disk(rig.leader);
    nodes_kill(rig.nodes, rig.other);
    nodes_run(rig.nodes, 2000);
    expect(send_to(rig.leader, put_of(1)), CS_DISK_FULL, "or bring back n");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_full_follower_serves_until_it_lets_all_clients_go),
        TEST(a_follower_lets_its_clients_go_once_its_disk_counts_as_stuck),
        TEST(a_follower_lets_go_only_while_the_others_store),
        TEST(a_follower_lets_go_although_only_the_leader_hears_the_third),
        TEST(a_follower_that_has_let_go_still_reports_a_full_cluster),
        TEST(a_full_replica_lets_go_of_clients_that_wait_for_its_start),
        TEST(a_full_node_that_cannot_catch_up_after_its_start_has_a_status),
        TEST(a_full_leader_hands_over_without_a_refusal),
        TEST(a_full_follower_wins_no_election),
        TEST(a_leader_whose_last_segment_is_for_deletes_names_its_disk),
        TEST(a_full_leader_refuses_values_after_a_failed_handover),
        TEST(a_full_majority_keeps_its_last_space_for_deletes),
        TEST(a_full_follower_refuses_values_while_the_quorum_needs_it),
        TEST(a_refusal_for_space_names_the_node_that_is_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
