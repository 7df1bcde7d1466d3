/* A node with a bad link: it serves its clients, or lets them go (H4). */
#include "protocol/wire/txn.h"
#include "unit/support/links_rig.h"

static void close_connection(void)
{
    replica_on_peer_lost(rig.nodes->node[rig.follower].replica, rig.leader,
                         rig.nodes->now_ms);
}

/* ---- a follower that is cut off ---- */

static void a_follower_refuses_within_2_s_while_its_peer_has_the_leader(void **state)
{
    (void)state;
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 100), CS_CREATED);
    rig.is_cut = true;
    uint64_t forwarded = send_to(rig.follower, put_of(1));
    uint64_t get = send_to(rig.follower, get_of(REQUEST_LINEARIZABLE));
    const struct nodes_answer *answer = nodes_await(rig.nodes, get, 2000);
    assert_int_equal(answer->reply.result.status, CS_NO_LEADER);
    assert_non_null(strstr((const char *)answer->value.data, "use another node"));

    assert_int_equal(await(send_to(rig.follower, put_of(1)), 1), CS_NO_LEADER);
    assert_int_equal(await(send_to(rig.follower, get_of(REQUEST_LOCAL)), 1), CS_OK);
    assert_int_equal(await(send_to(rig.other, put_of(1)), 100), CS_UPDATED);
    assert_int_equal(await(forwarded, TIMEOUT_MS), CS_UNKNOWN);

    rig.is_cut = false;
    nodes_run(rig.nodes, 200);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 500), CS_UPDATED);
    assert_int_equal(count_writes(), 3);
}

static void requests_wait_through_an_outage_that_tcp_would_bridge(void **state)
{
    (void)state;
    rig.is_cut = true;
    uint64_t get = send_to(rig.follower, get_of(REQUEST_LINEARIZABLE));
    nodes_run(rig.nodes, 1550); // until after the third retransmission
    rig.is_cut = false;
    assert_int_equal(await(get, 500), CS_NOT_FOUND);
}

static void a_follower_refuses_while_heartbeats_pass_but_no_entries(void **state)
{
    (void)state;
    rig.bytes_max = PACKET_BYTES;
    assert_int_equal(await(send_to(rig.leader, put_of(LARGE_BYTES)), 100), CS_CREATED);
    uint64_t get = send_to(rig.follower, get_of(REQUEST_LINEARIZABLE));
    nodes_run(rig.nodes, 2500); // the link may just be slow
    assert_null(nodes_answer_to(rig.nodes, get));
    assert_int_equal(await(get, 1200), CS_NO_LEADER);
    assert_int_equal(replica_view(rig.nodes->node[rig.follower].replica)->leader_index,
                     rig.leader);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 1), CS_NO_LEADER);
}

static void heartbeats_that_return_without_entries_do_not_restart_the_wait(void **state)
{
    (void)state;
    const struct replica *follower = rig.nodes->node[rig.follower].replica;
    rig.is_cut = true;
    rig.bytes_max = PACKET_BYTES;
    assert_int_equal(await(send_to(rig.leader, put_of(LARGE_BYTES)), 100), CS_CREATED);
    nodes_run(rig.nodes, 1400);
    rig.is_cut = false;
    nodes_run(rig.nodes, 1000); // the link may just be slow
    assert_false(replica_is_cut_off(follower));
    nodes_run(rig.nodes, 1300);
    assert_true(replica_is_cut_off(follower));

    rig.bytes_max = 0;
    nodes_run(rig.nodes, 500);
    rig.is_cut = true; // another outage, with a wait of its own
    nodes_run(rig.nodes, 1400);
    assert_false(replica_is_cut_off(follower));
}

static void a_follower_refuses_while_only_its_heartbeats_have_reconnected(void **state)
{
    (void)state;
    rig.loses_forwards = rig.loses_markers = true;
    uint64_t lost = send_to(rig.follower, put_of(1));
    close_connection();
    nodes_run(rig.nodes, 1900);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 1), CS_NO_LEADER);

    rig.loses_forwards = rig.loses_markers = false;
    assert_int_equal(await(lost, 500), CS_CREATED);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 20), CS_UPDATED);
}

/* The link is down for less than a wait. True if the follower is cut off by then. */
static bool is_cut_off_by_a_flap(void)
{
    rig.is_cut = true;
    nodes_run(rig.nodes, 1000);
    bool is_cut_off = replica_is_cut_off(rig.nodes->node[rig.follower].replica);
    rig.is_cut = false;
    nodes_run(rig.nodes, 300);
    return is_cut_off;
}

static void a_link_that_returns_without_a_result_does_not_restart_the_wait(void **state)
{
    (void)state;
    assert_false(is_cut_off_by_a_flap());
    assert_false(is_cut_off_by_a_flap()); // no write waits
    rig.loses_forwards = true;
    uint64_t lost = send_to(rig.follower, put_of(1));
    assert_false(is_cut_off_by_a_flap());
    assert_true(is_cut_off_by_a_flap());

    rig.loses_forwards = false;
    assert_int_equal(await(lost, 500), CS_CREATED);
    assert_int_equal(count_writes(), 1);
}

static void a_result_restarts_the_wait_although_other_writes_remain(void **state)
{
    (void)state;
    rig.loses_forwards = true;
    uint64_t first = send_to(rig.follower, put_of(1));
    uint64_t second = send_to(rig.follower, put_of(1));
    assert_false(is_cut_off_by_a_flap());
    nodes_deliver(rig.nodes, rig.leader, view_of_buffer(&rig.lost));
    assert_int_equal(await(first, 100), CS_CREATED);
    assert_false(is_cut_off_by_a_flap());
    assert_null(nodes_answer_to(rig.nodes, second));
}

static void another_leader_gets_a_wait_of_its_own(void **state)
{
    (void)state;
    rig.loses_forwards = true;
    uint64_t lost = send_to(rig.follower, put_of(1));
    assert_false(is_cut_off_by_a_flap());
    const char *name = replica_own_name(rig.nodes->node[rig.other].replica);
    const struct request transfer = {
        .command.op = {.number = OP_LEADER, .key = view_of_text(name)}};
    assert_int_equal(await(send_to(rig.leader, transfer), 1000), CS_OK);
    nodes_run(rig.nodes, 300);
    rig.leader = rig.other;
    assert_int_equal(replica_view(rig.nodes->node[rig.follower].replica)->leader_index,
                     rig.leader);
    assert_false(is_cut_off_by_a_flap());
    assert_null(nodes_answer_to(rig.nodes, lost));
}

/* The follower gets only what the connection of the heartbeats carries, and nothing while cut. */
static bool passes_urgent(void *context, const struct nodes_frame *frame)
{
    static struct wire_frame unpacked;
    (void)context;
    if (rig.is_cut) {
        return frame->to != rig.follower && frame->from != rig.follower;
    }
    return frame->to != rig.follower ||
           (frame->kind == WIRE_CORE &&
            wire_unpack(view_of_buffer(&frame->bytes), &unpacked) == WIRE_OK &&
            paxos_is_urgent(&unpacked.core));
}

static void a_deposed_leader_that_gets_only_heartbeats_refuses_within_2_s(void **state)
{
    (void)state;
    rig.follower = rig.leader;
    rig.nodes->filter = passes_urgent;
    rig.is_cut = true;
    nodes_run(rig.nodes, 1000);
    assert_int_equal(await(send_to(rig.other, put_of(1)), 100), CS_CREATED);
    rig.is_cut = false;
    nodes_run(rig.nodes, 2000);
    assert_int_equal(replica_view(rig.nodes->node[rig.leader].replica)->role,
                     PAXOS_LEADER);
    const struct nodes_answer *answer =
        nodes_await(rig.nodes, send_to(rig.leader, put_of(1)), 1);
    assert_int_equal(answer->reply.result.status, CS_NO_LEADER);
    assert_non_null(strstr((const char *)answer->value.data, "use another node"));

    rig.nodes->filter = passes;
    nodes_run(rig.nodes, 1000);
    assert_int_equal(await(send_to(rig.leader, put_of(1)), 100), CS_UPDATED);
    assert_int_equal(count_writes(), 2);
}

static void requests_wait_through_a_slow_failover(void **state)
{
    (void)state;
    nodes_kill(rig.nodes, rig.leader);
    rig.nodes->node[rig.follower].is_disk_held = true;
    rig.nodes->node[rig.other].is_disk_held = true;
    uint64_t get = send_to(rig.follower, get_of(REQUEST_LINEARIZABLE));
    nodes_run(rig.nodes, 500);
    uint64_t put = send_to(rig.other, put_of(1));
    nodes_run(rig.nodes, 2000);
    assert_null(nodes_answer_to(rig.nodes, get));
    rig.nodes->node[rig.follower].is_disk_held = false;
    rig.nodes->node[rig.other].is_disk_held = false;
    assert_int_equal(await(put, 3000), CS_CREATED);
    assert_in_set(await(get, 3000), ((LargestIntegralType[]){CS_OK, CS_NOT_FOUND}), 2);
}

/* ---- lost frames ---- */

static void a_lone_lost_write_is_applied_once_when_the_link_returns(void **state)
{
    (void)state;
    rig.is_cut = true;
    uint64_t put = send_to(rig.follower, put_of(1));
    nodes_run(rig.nodes, 2500);
    rig.is_cut = false;
    assert_int_equal(await(put, 500), CS_CREATED);
    nodes_deliver(rig.nodes, rig.leader, view_of_buffer(&rig.lost));
    assert_int_equal(count_writes(), 1);
}

static void a_later_write_settles_the_lost_ones_before_it(void **state)
{
    (void)state;
    rig.loses_forwards = true;
    uint64_t first = send_to(rig.follower, put_of(1));
    uint64_t second = send_to(rig.follower, put_of(1));
    nodes_run(rig.nodes, 5);
    rig.loses_forwards = false;
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 20), CS_CREATED);
    nodes_deliver(rig.nodes, rig.leader, view_of_buffer(&rig.lost));
    assert_int_equal(await(first, 20), CS_UPDATED);
    assert_int_equal(await(second, 20), CS_UPDATED);
    assert_int_equal(count_writes(), 3);
}

static void hold_disks(bool is_held)
{
    for (uint32_t seat = 0; seat < 3; seat++) {
        rig.nodes->node[seat].is_disk_held = is_held;
    }
}

static void let_a_put_time_out(void)
{
    struct request hasty = put_of(1);
    hasty.timeout_ms = 10;
    assert_int_equal(await(send_to(rig.follower, hasty), 100), CS_UNKNOWN);
}

static void a_write_that_timed_out_still_settles_the_lost_ones(void **state)
{
    (void)state;
    rig.loses_forwards = true;
    uint64_t lost = send_to(rig.follower, put_of(1));
    nodes_run(rig.nodes, 5);
    rig.loses_forwards = false;
    hold_disks(true);
    let_a_put_time_out();
    hold_disks(false);
    assert_int_equal(await(lost, 100), CS_UPDATED);
    assert_int_equal(count_writes(), 2);
}

/* The first write is applied while the others still wait at the leader. */
static void a_write_that_timed_out_settles_no_later_one(void **state)
{
    (void)state;
    rig.nodes->node[rig.leader].replica->settings.batch_commands_max = 1;
    hold_disks(true);
    let_a_put_time_out();
    for (int i = 0; i < 40; i++) {
        (void)send_to(rig.follower, put_of(1));
    }
    let_a_put_time_out();
    hold_disks(false);
    assert_int_equal(count_writes(), 42);
}

/* The leader spreads them over more slots than its window holds. */
static void writes_of_one_frame_do_not_settle_each_other(void **state)
{
    (void)state;
    rig.nodes->node[rig.leader].replica->settings.batch_commands_max = 1;
    rig.loses_forwards = true;
    uint64_t lost = send_to(rig.follower, put_of(1));
    nodes_run(rig.nodes, 5);
    rig.loses_forwards = false;
    for (int i = 0; i < 40; i++) {
        (void)nodes_put(rig.nodes, rig.follower, "k", "v");
    }
    assert_int_equal(await(lost, 500), CS_UPDATED);
    assert_int_equal(count_writes(), 41);
}

static void a_slow_write_is_repeated_but_applied_once(void **state)
{
    (void)state;
    hold_disks(true);
    uint64_t put = send_to(rig.follower, put_of(LARGE_BYTES));
    nodes_run(rig.nodes, 800);
    hold_disks(false);
    assert_int_equal(await(put, 100), CS_CREATED);
    assert_in_range(rig.large_forwards, 2, 6);
    assert_int_equal(count_writes(), 1);
}

static void a_slow_write_of_200_kb_is_sent_only_once(void **state)
{
    (void)state;
    hold_disks(true);
    uint64_t put = send_to(rig.follower, put_of(HUGE_BYTES));
    nodes_run(rig.nodes, 2500);
    hold_disks(false);
    assert_int_equal(await(put, 100), CS_CREATED);
    assert_int_equal(rig.large_forwards, 1);
}

static void a_large_write_is_repeated_soon_after_each_closed_connection(void **state)
{
    (void)state;
    rig.loses_forwards = true;
    uint64_t put = send_to(rig.follower, put_of(HUGE_BYTES));
    for (uint32_t sent_count = 1; sent_count <= 3; sent_count++) {
        nodes_run(rig.nodes, 700);
        assert_int_equal(rig.large_forwards, sent_count);
        close_connection();
    }
    rig.loses_forwards = false;
    assert_int_equal(await(put, 700), CS_CREATED);
    assert_int_equal(count_writes(), 1);
}

static void a_cancelled_write_that_was_lost_stays_lost(void **state)
{
    (void)state;
    struct request lock = put_of(1);
    lock.command.condition = COMMAND_IF_ABSENT;
    lock.command.op.ttl_ms = 60000;
    rig.loses_forwards = true;
    uint64_t ticket = send_to(rig.follower, lock);
    nodes_request(rig.nodes, rig.follower,
                  &(struct request){.ticket = ticket, .command.op.number = OP_CANCEL});
    nodes_run(rig.nodes, 5);
    rig.loses_forwards = false;
    assert_int_equal(count_writes(), 0);
    assert_int_equal(await(nodes_put(rig.nodes, rig.follower, "other", "v"), 20),
                     CS_CREATED);
    assert_int_equal(count_writes(), 1);
}

/* It is still forwarded, in its order. A repetition would follow its client's later writes. */
static void a_txn_that_is_cancelled_before_it_is_lost_stays_lost(void **state)
{
    (void)state;
    struct cs_buffer steps = {};
    struct cs_buffer packed = {};
    const struct request put = put_of(1);
    txn_operation_pack(&steps, &put.command.op);
    txn_pack(&packed, &(struct txn_form){.operations = {1, view_of_buffer(&steps)}});
    const struct request txn = {
        .ticket = ++rig.nodes->last_ticket,
        .timeout_ms = TIMEOUT_MS,
        .command = {.op.number = OP_TXN, .branches = view_of_buffer(&packed)}};
    rig.loses_forwards = true;
    nodes_request(rig.nodes, rig.follower, &txn);
    nodes_request(
        rig.nodes, rig.follower,
        &(struct request){.ticket = txn.ticket, .command.op.number = OP_CANCEL});
    nodes_run(rig.nodes, 5);
    assert_true(rig.lost.bytes > 0);
    rig.loses_forwards = false;
    assert_int_equal(await(send_to(rig.follower, put), 20), CS_CREATED);
    assert_int_equal(count_writes(), 1);
    buffer_fini(&steps);
    buffer_fini(&packed);
}

/* ---- a link whose queue fills ---- */

static uint32_t
    jammed; // mask of the nodes that get nothing, since a large frame went to them

static bool passes_until_jammed(void *context, const struct nodes_frame *frame)
{
    (void)context;
    jammed |= (uint32_t)(frame->bytes.bytes >= HUGE_BYTES) << frame->to;
    return !mask_has(jammed, frame->to);
}

static void assert_leader_outlasts_jam(uint32_t sender)
{
    const struct paxos_view *view = replica_view(rig.nodes->node[rig.other].replica);
    const struct paxos_ballot before = view->promised;
    jammed = 0;
    rig.nodes->filter = passes_until_jammed;
    (void)send_to(sender, put_of(HUGE_BYTES));
    nodes_run(rig.nodes, 800);
    assert_int_not_equal(jammed, 0);
    rig.nodes->filter = passes;
    nodes_run(rig.nodes, 2000);
    assert_true(ballot_is(view->promised, before));
}

static void a_leader_stays_while_its_large_entry_holds_up_the_heartbeats(void **state)
{
    (void)state;
    assert_leader_outlasts_jam(rig.leader);
}

static void a_leader_stays_while_a_forwarded_write_holds_up_the_heartbeats(void **state)
{
    (void)state;
    assert_leader_outlasts_jam(rig.follower);
}

static void failover_is_quick_once_a_large_entry_has_arrived(void **state)
{
    (void)state;
    assert_int_equal(await(send_to(rig.leader, put_of(HUGE_BYTES)), 100), CS_CREATED);
    jammed = 1u << rig.leader;
    rig.nodes->filter = passes_until_jammed;
    nodes_run(rig.nodes, 600);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 20), CS_UPDATED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_follower_refuses_within_2_s_while_its_peer_has_the_leader),
        TEST(requests_wait_through_an_outage_that_tcp_would_bridge),
        TEST(a_follower_refuses_while_heartbeats_pass_but_no_entries),
        TEST(heartbeats_that_return_without_entries_do_not_restart_the_wait),
        TEST(a_follower_refuses_while_only_its_heartbeats_have_reconnected),
        TEST(a_link_that_returns_without_a_result_does_not_restart_the_wait),
        TEST(a_result_restarts_the_wait_although_other_writes_remain),
        TEST(another_leader_gets_a_wait_of_its_own),
        TEST(a_deposed_leader_that_gets_only_heartbeats_refuses_within_2_s),
        TEST(requests_wait_through_a_slow_failover),
        TEST(a_lone_lost_write_is_applied_once_when_the_link_returns),
        TEST(a_later_write_settles_the_lost_ones_before_it),
        TEST(a_write_that_timed_out_still_settles_the_lost_ones),
        TEST(a_write_that_timed_out_settles_no_later_one),
        TEST(writes_of_one_frame_do_not_settle_each_other),
        TEST(a_slow_write_is_repeated_but_applied_once),
        TEST(a_slow_write_of_200_kb_is_sent_only_once),
        TEST(a_large_write_is_repeated_soon_after_each_closed_connection),
        TEST(a_leader_stays_while_its_large_entry_holds_up_the_heartbeats),
        TEST(a_leader_stays_while_a_forwarded_write_holds_up_the_heartbeats),
        TEST(failover_is_quick_once_a_large_entry_has_arrived),
        TEST(a_cancelled_write_that_was_lost_stays_lost),
        TEST(a_txn_that_is_cancelled_before_it_is_lost_stays_lost),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
