/* The jump of the revision after an adoption (M8), and what clients see of its gap. */
#include "engine/kv/history/history_pack.h"
#include "engine/kv/state.h"
#include "engine/paxos/core.h"
#include "engine/replica/internal.h"
#include "engine/replica/origin.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

// The copy ends at COPIED. The original went on to LOST.
enum { NODES = 3, COPIED = 2, LOST = 5, JUMP = 100, END = COPIED + JUMP };

#define WALL_US ((uint64_t)1800000000 * 1000 * 1000)

static struct nodes *nodes;
static uint64_t wall_us;
static uint32_t resets;

static uint64_t read_clock(void)
{
    return wall_us;
}

static bool take_event(void *context, uint32_t seat, const struct response *response)
{
    (void)context;
    (void)seat;
    resets += response->event == WATCH_EVENT_RESET;
    return true;
}

static struct replica *replica_at(uint32_t seat)
{
    return nodes->node[seat].replica;
}

static uint64_t put(uint32_t seat)
{
    const struct nodes_answer *answer =
        nodes_await(nodes, nodes_put(nodes, seat, "k", "v"), 10000);
    return status_applied(answer->reply.result.status) == CS_APPLIED_YES
               ? answer->reply.revision
               : 0;
}

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(NODES);
    nodes->tell = take_event;
    wall_us = WALL_US;
    resets = 0;
    (void)nodes_run_until_led(nodes);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        replica_at(seat)->settings.wall_us = read_clock;
    }
    (void)put(0);
    assert_int_equal(put(0), COPIED);
    nodes_run(nodes, 500);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

/* As if all nodes had started with --adopt, and had just elected this leader. */
static void adopt(void)
{
    struct replica *leader = replica_at(replica_at(0)->view.leader_index);
    cs_slot length = leader->view.length;
    leader->core->proposer.adopted = leader->view.voters;
    leader->core->proposer.sync_length = length;
    leader->view = paxos_view_of(leader->core);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        replica_at(seat)->core->config.is_adopted = 1;
        replica_at(seat)->core->stream.sync_length = length;
    }
}

static void choose_jump(uint64_t jump)
{
    for (uint32_t seat = 0; seat < NODES; seat++) {
        replica_at(seat)->settings.has_jump = true;
        replica_at(seat)->settings.jump = jump;
    }
}

static void assert_settled_at(uint64_t revision)
{
    nodes_run(nodes, 1000);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        assert_int_equal(kv_revision(replica_at(seat)->kv), revision);
        assert_int_equal(paxos_config_of(replica_at(seat)->core)->is_adopted, 0);
    }
}

static void the_first_write_follows_one_jump_to_the_clock(void **state)
{
    (void)state;
    adopt();
    assert_int_equal(put(2), origin_next_revision(COPIED, WALL_US) + 1);
    assert_settled_at(origin_next_revision(COPIED, WALL_US) + 1);
}

static void a_jump_starts_from_the_end_of_the_log(void **state)
{
    (void)state;
    choose_jump(JUMP);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        nodes->node[seat].is_disk_held = true;
    }
    (void)nodes_put(nodes, 0, "undecided", "v");
    nodes_run(nodes, 10);
    adopt();
    nodes_run(nodes, 100);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        nodes->node[seat].is_disk_held = false;
    }
    assert_settled_at(END + 1);
}

static void no_write_is_applied_until_the_clock_is_set(void **state)
{
    (void)state;
    wall_us = 1000;
    adopt();
    assert_int_equal(put(0), 0);
    wall_us = WALL_US;
    assert_true(put(0) > origin_next_revision(COPIED, WALL_US));
}

static void a_jump_of_0_keeps_the_revision_and_ends_the_adoption(void **state)
{
    (void)state;
    wall_us = 1000;
    choose_jump(0);
    adopt();
    assert_settled_at(COPIED);
}

static void a_jump_raises_the_level_and_never_lowers_the_revision(void **state)
{
    (void)state;
    struct kv *kv = kv_new();
    struct cs_buffer payload = {};
    struct slot_run run;
    jump_pack(&payload, (struct jump){.revision = JUMP});
    slot_begin(&run, kv, &(struct paxos_entry){.type = PAXOS_ENTRY_BATCH},
               view_of_buffer(&payload));
    assert_true(slot_end(&run));
    assert_int_equal(kv_level(kv), LEVEL_REVISION_JUMP);
    kv_jump_to(kv, JUMP - 1);
    assert_int_equal(kv_revision(kv), JUMP);
    buffer_fini(&payload);
    kv_destroy(&kv);
}

/* ---- the gap ---- */

static void jump(void)
{
    choose_jump(JUMP);
    adopt();
    assert_settled_at(END);
}

static uint64_t ask(struct request request)
{
    request.ticket = ++nodes->last_ticket;
    request.timeout_ms = 3000;
    request.command.op.key = view_of_text("k");
    nodes_request(nodes, 0, &request);
    nodes_run(nodes, 50);
    return request.ticket;
}

static enum cs_status read_at(uint32_t operation, uint64_t revision)
{
    return nodes_status_of(nodes, ask((struct request){.command.op.number = operation,
                                                       .past.revision = revision}));
}

static uint64_t watch(uint64_t since, bool is_every, bool is_etcd)
{
    return ask((struct request){
        .command.op.number = OP_WATCH,
        .watching = {.has_since = true, .since = since, .is_every = is_every},
        .is_etcd = is_etcd});
}

static void only_skipped_revisions_cannot_be_read_or_undone(void **state)
{
    (void)state;
    jump();
    for (uint64_t revision = END; revision < END + 2; revision = put(0)) {
        assert_int_equal(read_at(OP_GET, COPIED), CS_OK);
        assert_int_equal(read_at(OP_GET, COPIED + 1), CS_CHANGES_LOST);
        assert_int_equal(read_at(OP_GET, END - 1), CS_CHANGES_LOST);
        assert_int_equal(read_at(OP_GET, END), CS_OK);
        assert_int_equal(read_at(OP_UNDO, COPIED), CS_OK);
        assert_int_equal(read_at(OP_UNDO, LOST), CS_CHANGES_LOST);
    }
    kv_jump_to(replica_at(0)->kv, END + JUMP);
    assert_false(history_is_skipped(kv_history(replica_at(0)->kv), END));
}

static void a_watch_of_every_change_ends_only_within_the_gap(void **state)
{
    (void)state;
    jump();
    assert_int_equal(nodes_status_of(nodes, watch(LOST, true, false)), CS_CHANGES_LOST);
    assert_int_equal(
        nodes_answer_to(nodes, watch(LOST, true, true))->reply.oldest_revision, END);
    assert_null(nodes_answer_to(nodes, watch(COPIED - 1, true, false)));
    assert_null(nodes_answer_to(nodes, watch(COPIED, true, true)));
    assert_null(nodes_answer_to(nodes, watch(END - 1, true, true)));
}

static void a_mirror_from_before_the_end_of_the_jump_is_reset(void **state)
{
    (void)state;
    jump();
    (void)watch(END, false, false);
    assert_int_equal(resets, 0);
    (void)watch(LOST, false, false);
    (void)watch(COPIED, false, false);
    assert_int_equal(resets, 2);
}

static void a_mirror_is_reset_even_if_the_history_has_forgotten_the_jump(void **state)
{
    (void)state;
    jump();
    struct history *history = &replica_at(0)->kv->history;
    history_forget(history, END);
    history->jump_end = 0;
    (void)watch(LOST, false, false);
    assert_int_equal(resets, 1);
}

static void watches_that_resume_before_the_jump_are_told_of_it(void **state)
{
    (void)state;
    uint64_t ahead = watch(LOST, true, true);
    (void)watch(COPIED, false, false);
    assert_null(nodes_answer_to(nodes, ahead));
    jump();
    assert_int_equal(nodes_status_of(nodes, ahead), CS_CHANGES_LOST);
    assert_int_equal(resets, 1);
}

static void a_saved_history_knows_its_gap(void **state)
{
    (void)state;
    jump();
    struct kv *kv = replica_at(0)->kv;
    for (uint64_t revision = END; revision < END + 2; revision = put(0)) {
        struct cs_buffer records = {};
        const struct history_span span = history_span_between(
            &kv->history, kv->history.first, kv->history.end, SIZE_MAX);
        history_pack(&kv->history, &span, buffer_extend(&records, span.bytes));
        history_unpack_begin(kv, span.floor);
        kv->history.jump_end = 0;
        assert_true(history_unpack(kv, view_of_buffer(&records), span.floor, revision));
        assert_int_equal(kv->history.jump_end, END);
        buffer_fini(&records);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_write_follows_one_jump_to_the_clock),
        TEST(a_jump_starts_from_the_end_of_the_log),
        TEST(no_write_is_applied_until_the_clock_is_set),
        TEST(a_jump_of_0_keeps_the_revision_and_ends_the_adoption),
        cmocka_unit_test(a_jump_raises_the_level_and_never_lowers_the_revision),
        TEST(only_skipped_revisions_cannot_be_read_or_undone),
        TEST(a_watch_of_every_change_ends_only_within_the_gap),
        TEST(a_mirror_from_before_the_end_of_the_jump_is_reset),
        TEST(a_mirror_is_reset_even_if_the_history_has_forgotten_the_jump),
        TEST(watches_that_resume_before_the_jump_are_told_of_it),
        TEST(a_saved_history_knows_its_gap),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
