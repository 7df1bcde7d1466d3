/* A follower with a bad link or disk: it serves its clients, or lets them go (H4). */
#include "paxos/core.h"
#include "replica/internal.h"
#include "service/state.h"
#include "unit/support/nodes.h"
#include "wire/txn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { LARGE_BYTES = 3000, PACKET_BYTES = 1400, TIMEOUT_MS = 7000 };

static struct {
    struct nodes *nodes;
    uint32_t leader;
    uint32_t follower;
    uint32_t other;
    bool is_cut;         // the link between the follower and the leader, both ways
    bool loses_forwards; // of the follower
    bool loses_markers;  // which take the same connection
    size_t bytes_max;    // larger frames from and to the follower are lost; 0: no limit
    bool has_sound_link; // that limit spares the link to the other follower
    bool is_blocked;     // by a lost test frame: the marker behind it is lost too
    uint32_t large_forwards;
    struct cs_buffer lost; // the first FORWARD frame that was lost
} rig;

static bool is_marker(const struct nodes_frame *frame)
{
    static struct wire_frame unpacked;
    return frame->kind == WIRE_CORE &&
           wire_unpack(view_of_buffer(&frame->bytes), &unpacked) == WIRE_OK &&
           unpacked.core.type == PAXOS_HEARTBEAT && !paxos_is_urgent(&unpacked.core);
}

static bool passes(void *context, const struct nodes_frame *frame)
{
    (void)context;
    bool is_follower = frame->from == rig.follower || frame->to == rig.follower;
    bool is_leader = frame->from == rig.leader || frame->to == rig.leader;
    bool is_forward = frame->kind == WIRE_FORWARD;
    bool is_lost =
        rig.is_blocked || (rig.is_cut && is_follower && is_leader) ||
        (rig.loses_forwards && is_forward) || (rig.loses_markers && is_marker(frame)) ||
        (rig.bytes_max > 0 && is_follower && (is_leader || !rig.has_sound_link) &&
         frame->bytes.bytes > rig.bytes_max);
    rig.is_blocked = is_lost && frame->kind == WIRE_REFUSED;
    rig.large_forwards += is_forward && frame->bytes.bytes > PACKET_BYTES;
    if (is_lost && is_forward && rig.lost.bytes == 0) {
        buffer_append(&rig.lost, frame->bytes.data, frame->bytes.bytes);
    }
    return !is_lost;
}

static int set_up(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.nodes = nodes_new(3);
    rig.leader = nodes_run_until_led(rig.nodes);
    rig.follower = (rig.leader + 1) % 3;
    rig.other = (rig.leader + 2) % 3;
    nodes_run(rig.nodes, 300);
    rig.nodes->filter = passes;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    nodes_free(&rig.nodes);
    buffer_fini(&rig.lost);
    return 0;
}

static uint64_t send_to(uint32_t seat, struct request request)
{
    request.ticket = ++rig.nodes->last_ticket;
    request.timeout_ms = request.timeout_ms != 0 ? request.timeout_ms : TIMEOUT_MS;
    nodes_request(rig.nodes, seat, &request);
    nodes_flush(rig.nodes, seat);
    return request.ticket;
}

static struct request put_of(size_t bytes)
{
    static const uint8_t value[LARGE_BYTES];
    return (struct request){.command.op = {.number = OP_PUT,
                                           .key = view_of_text("k"),
                                           .value = view_of(value, bytes)}};
}

static struct request get_of(uint32_t consistency)
{
    return (struct request){.command.op = {.number = OP_GET, .key = view_of_text("k")},
                            .consistency = consistency};
}

static enum cs_status await(uint64_t ticket, uint64_t ms)
{
    return nodes_await(rig.nodes, ticket, ms)->reply.result.status;
}

static uint64_t count_writes(void)
{
    nodes_run(rig.nodes, 1000);
    return kv_revision(replica_state(rig.nodes->node[rig.other].replica));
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
    assert_int_equal(replica_view(rig.nodes->node[rig.follower].replica)->leader_seat,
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
    mtu_probe_note_closed(rig.nodes->node[rig.follower].replica, rig.leader);
    nodes_run(rig.nodes, 1900);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 1), CS_NO_LEADER);

    rig.loses_forwards = rig.loses_markers = false;
    assert_int_equal(await(lost, 500), CS_CREATED);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 20), CS_UPDATED);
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

/* ---- full and stuck disks ---- */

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
    replica_on_space(replica_at(rig.follower), NULL);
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
    replica_on_space(replica_at(rig.other), NULL);
    nodes_run(rig.nodes, 200);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 100), CS_CREATED);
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
    assert_int_equal(rig.large_forwards, 2);
    assert_int_equal(count_writes(), 1);
}

static void a_large_write_is_refused_after_its_second_loss(void **state)
{
    (void)state;
    rig.bytes_max = PACKET_BYTES;
    uint64_t large = send_to(rig.follower, put_of(LARGE_BYTES));
    nodes_run(rig.nodes, 2000);
    assert_int_equal(rig.large_forwards, 2);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 20), CS_CREATED);
    assert_int_equal(await(large, 20), CS_NO_LEADER);
    assert_int_equal(rig.large_forwards, 2);
    assert_int_equal(count_writes(), 1);
}

static void a_large_write_is_repeated_again_once_its_link_passes_a_test(void **state)
{
    (void)state;
    rig.bytes_max = PACKET_BYTES;
    uint64_t large = send_to(rig.follower, put_of(LARGE_BYTES));
    nodes_run(rig.nodes, 2000);
    rig.bytes_max = 0;
    rig.nodes->node[rig.follower].replica->paths[rig.leader].passed_ms =
        rig.nodes->now_ms;
    assert_int_equal(await(large, 300), CS_CREATED);
    assert_int_equal(count_writes(), 1);
}

static void a_link_that_is_losing_large_frames_gets_only_small_writes(void **state)
{
    (void)state;
    rig.nodes->node[rig.follower].replica->paths[rig.leader] =
        (struct mtu_path){.losses = 1, .closed_ms = rig.nodes->now_ms};
    assert_int_equal(await(send_to(rig.follower, put_of(LARGE_BYTES)), 1), CS_NO_LEADER);
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 20), CS_CREATED);
    assert_int_equal(rig.large_forwards, 0);
    nodes_run(rig.nodes, 3000);
    assert_int_equal(await(send_to(rig.follower, put_of(LARGE_BYTES)), 20), CS_UPDATED);
}

static void small_writes_make_no_large_frame_on_a_losing_link(void **state)
{
    (void)state;
    uint64_t tickets[40];
    rig.nodes->node[rig.follower].replica->paths[rig.leader] =
        (struct mtu_path){.losses = 1, .closed_ms = rig.nodes->now_ms};
    for (size_t i = 0; i < 40; i++) {
        struct request put = put_of(80);
        put.ticket = tickets[i] = ++rig.nodes->last_ticket;
        put.timeout_ms = TIMEOUT_MS;
        nodes_request(rig.nodes, rig.follower, &put);
    }
    assert_int_equal(await(tickets[0], 20), CS_CREATED);
    assert_int_equal(await(tickets[39], 1), CS_NO_LEADER);
    assert_int_equal(rig.large_forwards, 0);
}

static void send_urgent(void *context, uint32_t seat, struct cs_view frame)
{
    struct cs_buffer copy = {0};
    buffer_append(&copy, frame.data, frame.bytes);
    rig.nodes->node[rig.follower].replica->callbacks.send_peer(context, seat, &copy);
    buffer_fini(&copy);
}

/* A node tests its links only if it has a connection for heartbeats. */
static void begin_test_of_link(void)
{
    struct replica *follower = rig.nodes->node[rig.follower].replica;
    follower->callbacks.send_urgent = send_urgent;
    mtu_probe_note_closed(follower, rig.leader);
    assert_true(mtu_probe_is_deciding(follower, rig.leader));
}

static void a_cut_lapses_after_10_s_although_large_frames_are_still_lost(void **state)
{
    (void)state;
    const struct replica *follower = rig.nodes->node[rig.follower].replica;
    rig.bytes_max = PACKET_BYTES;
    rig.has_sound_link = true;
    begin_test_of_link();
    nodes_run(rig.nodes, 9000);
    assert_false(mask_has(follower->view.heard_mask, rig.leader));
    nodes_run(rig.nodes, 2000);
    assert_true(mask_has(follower->view.heard_mask, rig.leader));
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 500), CS_CREATED);
}

static void a_large_write_waits_for_the_verdict_of_a_test(void **state)
{
    (void)state;
    begin_test_of_link();
    assert_int_equal(await(send_to(rig.follower, put_of(1)), 20), CS_CREATED);
    assert_int_equal(await(send_to(rig.follower, put_of(LARGE_BYTES)), 300), CS_UPDATED);

    rig.bytes_max = PACKET_BYTES;
    rig.large_forwards = 0;
    begin_test_of_link();
    assert_int_equal(await(send_to(rig.follower, put_of(LARGE_BYTES)), 500),
                     CS_NO_LEADER);
    assert_int_equal(rig.large_forwards, 0);
}

static void a_large_write_does_not_wait_for_a_test_that_no_quorum_can_spare(void **state)
{
    (void)state;
    nodes_kill(rig.nodes, rig.other);
    nodes_run(rig.nodes, 1000);
    begin_test_of_link();
    assert_int_equal(await(send_to(rig.follower, put_of(LARGE_BYTES)), 300), CS_CREATED);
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
    struct cs_buffer steps = {0};
    struct cs_buffer packed = {0};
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

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_follower_refuses_within_2_s_while_its_peer_has_the_leader),
        TEST(requests_wait_through_an_outage_that_tcp_would_bridge),
        TEST(a_follower_refuses_while_heartbeats_pass_but_no_entries),
        TEST(heartbeats_that_return_without_entries_do_not_restart_the_wait),
        TEST(a_follower_refuses_while_only_its_heartbeats_have_reconnected),
        TEST(requests_wait_through_a_slow_failover),
        TEST(a_full_follower_serves_until_it_lets_all_clients_go),
        TEST(a_follower_lets_its_clients_go_once_its_disk_counts_as_stuck),
        TEST(a_full_replica_lets_go_of_clients_that_wait_for_its_start),
        TEST(a_full_leader_hands_over_without_a_refusal),
        TEST(a_full_leader_refuses_values_after_a_failed_handover),
        TEST(a_full_majority_keeps_its_last_space_for_deletes),
        TEST(a_refusal_for_space_names_the_node_that_is_down),
        TEST(a_lone_lost_write_is_applied_once_when_the_link_returns),
        TEST(a_later_write_settles_the_lost_ones_before_it),
        TEST(a_write_that_timed_out_still_settles_the_lost_ones),
        TEST(a_write_that_timed_out_settles_no_later_one),
        TEST(writes_of_one_frame_do_not_settle_each_other),
        TEST(a_slow_write_is_repeated_but_applied_once),
        TEST(a_large_write_is_refused_after_its_second_loss),
        TEST(a_large_write_is_repeated_again_once_its_link_passes_a_test),
        TEST(a_link_that_is_losing_large_frames_gets_only_small_writes),
        TEST(small_writes_make_no_large_frame_on_a_losing_link),
        TEST(a_cut_lapses_after_10_s_although_large_frames_are_still_lost),
        TEST(a_large_write_waits_for_the_verdict_of_a_test),
        TEST(a_large_write_does_not_wait_for_a_test_that_no_quorum_can_spare),
        TEST(a_cancelled_write_that_was_lost_stays_lost),
        TEST(a_txn_that_is_cancelled_before_it_is_lost_stays_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
