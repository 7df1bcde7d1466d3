/* The cluster level (K3). A node stands for another release by the numbers of its heartbeats. */
#include "cli/cli.h"
#include "kv/state.h"
#include "node/starting/state_file.h"
#include "paxos/core.h"
#include "replica/internal.h"
#include "replica/slot.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NODES = 3, SLOTS = 10, EARLIER = 2, LATER_LEVEL = LEVEL_OWN + 1 };

static struct nodes *nodes;

static void set_level(uint32_t seat, uint32_t level)
{
    nodes->node[seat].replica->core->election.round = PAXOS_ROUND_OF_LEVEL(level);
}

static int start(void **state)
{
    (void)state;
    nodes = nodes_new_saving(NODES, SLOTS, 0);
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        nodes->node[seat].replica->kv->level = LEVEL_PLAIN;
    }
    set_level(EARLIER, LEVEL_FIRST);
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

/* A number that orders versions of the form MAJOR.MINOR.PATCH. */
static uint64_t rank_of(const char *version)
{
    uint64_t rank = 0;
    for (uint32_t part = 0; part < 3; part++) {
        char *end = NULL;
        rank = rank * 1000 + strtoull(version, &end, 10);
        assert_int_equal(*end, part < 2 ? '.' : '\0');
        version = end + 1;
    }
    return rank;
}

static void each_known_level_names_its_first_release(void **state)
{
    (void)state;
    assert_null(level_first_release(LEVEL_PLAIN));
    assert_null(level_first_release(LEVEL_FIRST));
    assert_string_equal(level_first_release(LEVEL_MEMBERS), "0.5.0");
    for (uint32_t level = LEVEL_FIRST + 1; level < LEVEL_OWN; level++) {
        assert_true(rank_of(level_first_release(level)) <
                    rank_of(level_first_release(level + 1)));
    }
    assert_true(rank_of(level_first_release(LEVEL_OWN)) <= rank_of(RELEASE_VERSION));
    assert_null(level_first_release(LATER_LEVEL));
}

static void one_slot_raises_the_level_after_the_last_upgrade(void **state)
{
    (void)state;
    (void)nodes_await(nodes, nodes_put(nodes, 0, "a", "value"), 1000);
    const struct replica *first = nodes->node[0].replica;
    cs_slot applied = first->applied;
    struct cs_digest digest = kv_digest(first->kv);
    assert_int_equal(kv_level(first->kv), LEVEL_FIRST);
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
    assert_non_null(strstr(status, "\"level\":7,\"cluster_level\":1"));
}

static void one_member_with_max_level_holds_the_level(void **state)
{
    (void)state;
    struct paxos_core *holder = nodes->node[EARLIER].replica->core;
    holder->election.round = PAXOS_ROUND_OF_LEVEL(LEVEL_OWN) + PAXOS_ROUND_HELD;
    nodes_run(nodes, 2000);
    assert_int_equal(kv_level(nodes->node[0].replica->kv), LEVEL_OWN - 1);
    assert_int_equal(paxos_member_of(nodes->node[0].replica->core, EARLIER).level,
                     LEVEL_OWN);
    const char *status =
        (const char *)nodes_await(nodes, nodes_ask(nodes, 0, OP_STATUS), 10)->value.data;
    assert_non_null(strstr(status, "\"level_held_by\":[\"n3\"]"));
    set_level(EARLIER, LEVEL_OWN);
    nodes_run(nodes, 1000);
    assert_int_equal(kv_level(nodes->node[0].replica->kv), LEVEL_OWN);
}

static void a_marker_tells_no_level(void **state)
{
    (void)state;
    struct replica *earlier = nodes->node[EARLIER].replica;
    (void)output_is_overdue(earlier, 0, earlier->now_ms);
    for (uint32_t ms = 0; ms < 10; ms++) {
        nodes_run(nodes, 1);
        assert_int_equal(paxos_member_of(nodes->node[0].replica->core, EARLIER).level,
                         LEVEL_FIRST);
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
    struct error error = {0};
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
    struct error why = {0};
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
    const struct command_origin origin = {0};
    struct cs_buffer packed = {0};
    struct batch_builder batch = {0};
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
    assert_false(IS_APPLIED("\x91\x92\x90\x91\x93\x02\xc4\x01k\x40"));     // a new flag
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
    struct batch_builder batch = {0};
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
        cmocka_unit_test(each_known_level_names_its_first_release),
        TEST(one_slot_raises_the_level_after_the_last_upgrade),
        TEST(a_member_that_is_down_holds_the_level),
        TEST(one_member_with_max_level_holds_the_level),
        TEST(a_marker_tells_no_level),
        TEST(a_snapshot_keeps_the_level),
        TEST(a_node_halts_at_a_later_level_and_names_the_release),
        TEST(a_node_halts_at_a_peers_snapshot_of_a_later_level),
        cmocka_unit_test(an_unknown_operation_is_never_skipped),
        cmocka_unit_test(a_slot_is_applied_exactly_up_to_a_bad_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
