/* The cluster level (K3). A node stands for another release by the numbers of its heartbeats. */
#include "base/check.h"
#include "cli/cli.h"
#include "engine/kv/state.h"
#include "engine/paxos/core.h"
#include "engine/replica/internal.h"
#include "engine/replica/slot.h"
#include "node/start/state_file.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3, SLOTS = 10, EARLIER = 2, LATER_LEVEL = LEVEL_OWN + 1 };

static struct nodes *nodes;

static void set_level(uint32_t seat, uint32_t level)
{
    nodes->node[seat].replica->core->election.round = PAXOS_ROUND_OF_LEVEL(level);
}

/* The nodes have not met yet. */
static int found(void **state)
{
    (void)state;
    nodes = nodes_new_saving(NODES, SLOTS, 0);
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        nodes->node[seat].replica->kv->level = LEVEL_PLAIN;
    }
    return 0;
}

static int start(void **state)
{
    (void)found(state);
    set_level(EARLIER, LEVEL_BASE);
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 500);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static enum cs_status status_of(uint64_t ticket)
{
    return nodes_await(nodes, ticket, 5000)->reply.result.status;
}

static uint64_t put(uint32_t seat, struct operation operation)
{
    operation.number = OP_PUT;
    operation.key = view_of_text("k");
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command.op = operation,
                                    .timeout_ms = 3000};
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

/* The level that the slot raises the cluster to; 0: it has commands. */
static uint32_t level_in(uint32_t seat, cs_slot slot)
{
    uint32_t level = 0;
    (void)level_unpack(view_of_buffer(&nodes->node[seat].log[slot].payload), &level);
    return level;
}

/* Leaves a leader whose state is below LEVEL_BASE, as with old data. Returns its seat. */
static uint32_t lower_the_level(void)
{
    for (uint32_t seat = 0; seat < NODES; seat++) {
        if (nodes->node[seat].replica != nullptr) {
            nodes->node[seat].replica->kv->level = LEVEL_USERS;
        }
    }
    CHECK(nodes->node[0].replica != nullptr);
    return nodes->node[0].replica->view.leader_index;
}

static void hold_disks(bool is_held)
{
    for (uint32_t seat = 0; seat < NODES; seat++) {
        nodes->node[seat].is_disk_held = is_held;
    }
}

static void the_first_writes_of_a_new_cluster_follow_the_level(void **state)
{
    (void)state;
    uint64_t tickets[NODES];
    for (uint32_t seat = 0; seat < NODES; seat++) {
        tickets[seat] = put(seat, (struct operation){.ttl_ms = 60000});
    }
    for (uint32_t seat = 0; seat < NODES; seat++) {
        assert_int_equal(status_applied(status_of(tickets[seat])), CS_APPLIED_YES);
    }
    assert_int_equal(level_in(0, 1), LEVEL_OWN);
}

static void a_quorum_is_enough_for_the_base_level(void **state)
{
    (void)state;
    nodes_kill(nodes, EARLIER);
    nodes_run(nodes, 3000);
    uint32_t leader = lower_the_level();
    struct replica *replica = nodes->node[leader].replica;
    replica->core->peers[EARLIER].asked_round = 0; // unheard since this node's start
    cs_slot next = replica->view.length + 1;
    assert_int_equal(status_of(put(leader, (struct operation){})), CS_CREATED);
    assert_int_equal(level_in(leader, next), LEVEL_BASE);
    assert_int_equal(kv_level(replica->kv), LEVEL_BASE);
}

static void no_write_waits_until_the_level_is_decided(void **state)
{
    (void)state;
    set_level(EARLIER, LEVEL_OWN);
    nodes_run(nodes, 500);
    hold_disks(true);
    uint32_t leader = lower_the_level();
    cs_slot before = nodes->node[leader].replica->view.length;
    for (uint32_t i = 0; i < NODES; i++) {
        (void)put((leader + i) % NODES, (struct operation){});
        nodes_run(nodes, 10);
        assert_int_equal(nodes->node[leader].replica->view.length, before + 2 + i);
    }
    assert_int_equal(kv_level(nodes->node[leader].replica->kv), LEVEL_USERS);
}

static void an_increase_of_an_earlier_ballot_does_not_count(void **state)
{
    (void)state;
    uint32_t leader = lower_the_level();
    struct replica *replica = nodes->node[leader].replica;
    cs_slot next = replica->view.length + 1;
    replica->levels = (struct levels){.proposed_slot = next};
    assert_int_equal(status_of(put(leader, (struct operation){})), CS_CREATED);
    assert_int_equal(level_in(leader, next), LEVEL_BASE);
}

static void a_leader_that_still_applies_its_log_proposes_no_write(void **state)
{
    (void)state;
    assert_int_equal(status_of(put(0, (struct operation){})), CS_CREATED);
    nodes_run(nodes, 100);
    uint32_t leader = lower_the_level();
    struct replica *replica = nodes->node[leader].replica;
    cs_slot length = replica->view.length;
    const struct command command = {.op = {.number = OP_PUT, .key = view_of_text("k")}};
    struct write_item *item = replica_new_write(replica, &command, 1);
    replica_submit(replica, item);
    replica->applied--;
    replica_flush_writes(replica);
    replica->applied++;
    assert_int_equal(replica->view.length, length);
    replica_end_write(replica, &item);
}

static void a_leader_of_the_last_release_gets_no_write_below_the_base_level(void **state)
{
    (void)state;
    uint32_t leader = nodes_run_until_led(nodes);
    uint32_t follower = (leader + 1) % NODES;
    struct kv *kv = nodes->node[follower].replica->kv;
    set_level(leader, LEVEL_BASE);
    nodes_run(nodes, 500);
    kv->level = LEVEL_BASE - 1;
    const struct nodes_answer *late =
        nodes_await(nodes, put(follower, (struct operation){}), 5000);
    assert_int_equal(late->reply.result.status, CS_TIMED_OUT);
    assert_non_null(strstr((const char *)late->value.data, "cluster level 7"));
    uint64_t held = put(follower, (struct operation){});
    nodes_run(nodes, 500);
    kv_raise_level(kv, LEVEL_BASE);
    assert_int_equal(status_of(held), CS_CREATED);
}

static void a_write_of_the_newest_level_needs_the_last_upgrade(void **state)
{
    (void)state;
    const struct operation breaking = {.flags = OPERATION_BREAKS_LOCK};
    assert_int_equal(status_of(put(0, breaking)), CS_OLD_RELEASE);
    assert_int_equal(status_of(put(1, breaking)), CS_OLD_RELEASE);
    set_level(EARLIER, LEVEL_OWN);
    nodes_run(nodes, 500);
    assert_int_equal(status_of(put(0, breaking)), CS_CREATED);
}

static void one_slot_raises_the_level_after_the_last_upgrade(void **state)
{
    (void)state;
    (void)nodes_await(nodes, nodes_put(nodes, 0, "a", "value"), 1000);
    const struct replica *first = nodes->node[0].replica;
    cs_slot applied = first->applied;
    struct cs_digest digest = kv_digest(first->kv);
    assert_int_equal(kv_level(first->kv), LEVEL_BASE);
    set_level(EARLIER, LEVEL_OWN);
    nodes_run(nodes, 1000);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        const struct replica *replica = nodes->node[seat].replica;
        assert_int_equal(kv_level(replica->kv), LEVEL_OWN);
        assert_int_equal(replica->applied, applied + 1);
        assert_true(kv_digest(replica->kv).low == digest.low);
    }
}

static void a_member_that_is_down_holds_the_level(void **state)
{
    (void)state;
    nodes_kill(nodes, EARLIER);
    nodes_run(nodes, 3000);
    assert_true(kv_level(nodes->node[0].replica->kv) < LEVEL_OWN);
    const char *status =
        (const char *)nodes_await(nodes, nodes_ask(nodes, 0, OP_STATUS), 10)->value.data;
    assert_non_null(strstr(status, "\"level\":8,\"cluster_level\":7"));
}

static void a_marker_tells_no_level(void **state)
{
    (void)state;
    struct replica *earlier = nodes->node[EARLIER].replica;
    (void)output_is_overdue(earlier, 0, earlier->now_ms);
    for (uint32_t ms = 0; ms < 10; ms++) {
        nodes_run(nodes, 1);
        assert_int_equal(paxos_member_of(nodes->node[0].replica->core, EARLIER).level,
                         LEVEL_BASE);
    }
}

static void a_snapshot_keeps_the_level(void **state)
{
    (void)state;
    const struct replica *replica = nodes->node[0].replica;
    set_level(EARLIER, LEVEL_OWN);
    nodes_run(nodes, 500);
    for (uint32_t i = 0; replica->saving.base.slot == 0; i++) {
        assert_true(i < 10 * SLOTS);
        (void)nodes_await(nodes, nodes_put(nodes, 0, "a", "value"), 1000);
    }
    const struct wal_recovery recovery = {.base = replica->saving.base,
                                          .core.config = *paxos_config_of(replica->core)};
    const struct files *files = &nodes->node[0].keeper->files;
    struct state_file file;
    struct kv *kv = state_file_load(files, &recovery, &file);
    assert_non_null(kv);
    assert_int_equal(kv_level(kv), LEVEL_OWN);
    assert_int_equal(file.head.level, LEVEL_OWN);

    // The same state, as a later release would write it.
    struct error error = {};
    struct wal_recovery later = recovery;
    later.base.slot = ++file.head.slot;
    file.head.level = LATER_LEVEL;
    assert_true(state_file_write(files, kv, &file.head, &error));
    assert_null(state_file_load(files, &later, &file));
    assert_non_null(strstr(file.why.text, "needs a later release than " RELEASE_VERSION));
    struct snapshot_report report; // `snapshot save` takes it nevertheless
    assert_int_equal(snapshot_verify(files, later.base.slot, SNAPSHOT_ANY_TYPE, &report),
                     WAL_OK);
    kv_destroy(&kv);
}

static void a_node_halts_at_a_later_level_and_names_the_release(void **state)
{
    (void)state;
    uint32_t leader = nodes_run_until_led(nodes);
    const struct replica *replica = nodes->node[leader].replica;
    for (uint32_t seat = 0; seat < NODES; seat++) {
        set_level(seat, LATER_LEVEL);
    }
    nodes_run(nodes, 1000);
    assert_int_equal(replica_halt(replica), PAXOS_HALT_UNREADABLE);
    struct error why = {};
    slot_explain(replica->applied + 1, replica_needed_level(replica), &why);
    assert_non_null(strstr(why.text, "Use a later release than " RELEASE_VERSION));
}

static void a_node_halts_at_a_peers_snapshot_of_a_later_level(void **state)
{
    (void)state;
    struct replica *replica = nodes->node[0].replica;
    const struct snapshot_notice notice = {.kind = NOTICE_ABORTED,
                                           .slot = 100,
                                           .head.level = LATER_LEVEL};
    replica->receiver.stage = RECEIVE_CHECKING;
    replica->receiver.slot = notice.slot;
    replica_on_snapshot(replica, &notice, nodes->now_ms);
    assert_int_equal(replica_halt(replica), PAXOS_HALT_UNREADABLE);
    assert_int_equal(replica_needed_level(replica), LATER_LEVEL);
}

/* True if a slot with one command of these cases is applied to its end. */
static bool is_applied(const char *branches, size_t bytes)
{
    const struct command command = {.op.number = OP_TXN,
                                    .branches = view_of(branches, bytes)};
    const struct paxos_entry entry = {.slot = 1, .type = PAXOS_ENTRY_BATCH};
    const struct command_origin origin = {};
    struct cs_buffer packed = {};
    struct batch_builder batch = {};
    struct kv *kv = kv_new();
    struct slot_run run;
    command_pack(&packed, &command);
    batch_start(&batch);
    batch_append(&batch, &origin, view_of_buffer(&packed));
    slot_begin(&run, kv, &entry, batch_seal(&batch));
    bool has_command = slot_next(&run);
    assert_int_equal(slot_end(&run), has_command);
    kv_destroy(&kv);
    batch_fini(&batch);
    buffer_fini(&packed);
    return has_command;
}

#define IS_APPLIED(branches) is_applied(branches, sizeof(branches) - 1)

static void an_unknown_operation_is_never_skipped(void **state)
{
    (void)state;
    assert_true(IS_APPLIED("\x91\x92\x90\x91\x93\x02\xc4\x01k\x00"));      // delete k
    assert_false(IS_APPLIED("\x91\x92\x90\x91\x93\x63\xc4\x01k\x00"));     // operation 99
    assert_false(IS_APPLIED("\x91\x92\x90\x91\x93\x02\xc4\x01k\xcc\x80")); // a new flag
    assert_false(IS_APPLIED("\x91\x92\x90\x91\x94\x02\xc4\x01k\x00\x00")); // argument
    assert_false(IS_APPLIED("\x91\x92\x91\x94\x63\x01\xc4\x01k\x00\x90")); // condition
    assert_false(IS_APPLIED("\x91\x92\x91\x94\x01\x63\xc4\x01k\x00\x90")); // relation
    // An empty key fails on all releases alike.
    assert_true(IS_APPLIED("\x91\x92\x90\x91\x93\x02\xc4\x00\x00"));
}

/* Commands are decoded in groups: the bad one is first, in the middle and last in a group. */
static void a_slot_is_applied_exactly_up_to_a_bad_command(void **state)
{
    (void)state;
    enum { COUNT = 2 * KV_PREFETCH_KEYS + 1 };
    static const char PUT[] = "\x95\x01\xc4\x01k\xc4\x00\x00\x00";
    static const char UNKNOWN[] = "\x91\xc4\x0a\x91\x92\x90\x91\x93\x63\xc4\x01k\x00";
    const struct cs_view bad[] = {view_of(UNKNOWN, sizeof UNKNOWN - 1),
                                  view_of("\xc1", 1)};
    const struct paxos_entry entry = {.slot = 1, .type = PAXOS_ENTRY_BATCH};
    struct batch_builder batch = {};
    for (uint32_t i = 0; i < 2 * (COUNT + 1); i++) {
        const uint32_t bad_index = i / 2; // COUNT: there is none
        batch_start(&batch);
        for (uint32_t k = 0; k < COUNT; k++) {
            batch_append(&batch, &(struct command_origin){.request_id = k},
                         k == bad_index ? bad[i % 2] : view_of(PUT, sizeof PUT - 1));
        }
        struct kv *kv = kv_new();
        struct slot_run run;
        slot_begin(&run, kv, &entry, batch_seal(&batch));
        for (uint64_t k = 0; slot_next(&run); k++) {
            assert_int_equal(run.origin->request_id, k);
        }
        assert_false(slot_next(&run));
        assert_int_equal(kv_revision(kv), bad_index);
        assert_int_equal(slot_end(&run), bad_index == COUNT);
        kv_destroy(&kv);
    }
    batch_fini(&batch);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_first_writes_of_a_new_cluster_follow_the_level, found, stop),
        TEST(a_quorum_is_enough_for_the_base_level),
        TEST(no_write_waits_until_the_level_is_decided),
        TEST(an_increase_of_an_earlier_ballot_does_not_count),
        TEST(a_leader_that_still_applies_its_log_proposes_no_write),
        TEST(a_leader_of_the_last_release_gets_no_write_below_the_base_level),
        TEST(a_write_of_the_newest_level_needs_the_last_upgrade),
        TEST(one_slot_raises_the_level_after_the_last_upgrade),
        TEST(a_member_that_is_down_holds_the_level),
        TEST(a_marker_tells_no_level),
        TEST(a_snapshot_keeps_the_level),
        TEST(a_node_halts_at_a_later_level_and_names_the_release),
        TEST(a_node_halts_at_a_peers_snapshot_of_a_later_level),
        cmocka_unit_test(an_unknown_operation_is_never_skipped),
        cmocka_unit_test(a_slot_is_applied_exactly_up_to_a_bad_command),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
