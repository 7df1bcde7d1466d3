/* Changes and transfers beside a voter that replies, but cannot store writes (Z6, Z12). */
#include "base/level.h"
#include "engine/paxos/core.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/internal.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { TIMEOUT_MS = 5000, PROMPT_MS = 300, IDLE_ROUND_MS = 300 };

static struct nodes *nodes;

static uint64_t order(uint32_t seat, uint32_t operation, const char *name)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command.op = {.number = operation, .key = view_of_text(name)},
        .timeout_ms = TIMEOUT_MS,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

static void expect(uint64_t ticket, uint64_t ms, enum cs_status status, const char *part)
{
    const struct nodes_answer *answer = nodes_await(nodes, ticket, ms);
    const char *text = (const char *)answer->value.data;
    if (answer->reply.result.status != status || strstr(text, part) == nullptr) {
        fail_msg("expected %s with \"%s\", got %s: %s", status_word(status), part,
                 status_word(answer->reply.result.status), text);
    }
}

static void expect_status(uint32_t seat, const char *part)
{
    expect(nodes_ask(nodes, seat, OP_STATUS), PROMPT_MS, CS_OK, part);
}

static struct replica *replica_at(uint32_t seat)
{
    return nodes->node[seat].replica;
}

/* An idle cluster with some data, led by n1. */
static void start(uint32_t count)
{
    nodes = nodes_new(count);
    (void)nodes_run_until_led(nodes);
    expect(order(0, OP_LEADER, "n1"), TIMEOUT_MS, CS_OK, "the leader");
    expect(nodes_put(nodes, 0, "k", "v"), PROMPT_MS, CS_CREATED, "");
    nodes_run(nodes, 2000);
}

/* ---- what may be wrong with n3 ---- */

static void hold_disk(void)
{
    nodes->node[2].is_disk_held = true;
}

static void fill_disk(void)
{
    replica_on_space(replica_at(2), "it is full");
}

static void shrink_limit(void)
{
    reports_set_disk(replica_at(2), 1);
}

static void begin_stop(void)
{
    replica_stop(replica_at(2), nodes->now_ms);
}

static void await_snapshot(void)
{
    replica_at(2)->core->pull = (struct paxos_pull){.slot = 99};
}

static bool starves_n3(void *context, const struct nodes_frame *frame)
{
    static struct wire_frame unpacked;
    (void)context;
    return frame->to != 2 || frame->kind != WIRE_CORE ||
           wire_unpack(view_of_buffer(&frame->bytes), &unpacked) != WIRE_OK ||
           unpacked.core.entry_count == 0;
}

static void starve(void)
{
    nodes->filter = starves_n3;
}

static const struct {
    void (*begin)(void);
    const char *words;
    const char *tolerated;
} DEFECTS[] = {
    {hold_disk, "n3 has stopped storing writes", "\"failures_tolerated\":0"},
    {starve, "n3 has stopped storing writes", "\"failures_tolerated\":0"},
    {fill_disk, "n3 has a full disk", "\"failures_tolerated\":0"},
    {begin_stop, "n3 is shutting down", "\"failures_tolerated\":0"},
    {await_snapshot, "n3 lags behind and waits for a snap", "\"failures_tolerated\":0"},
    {shrink_limit, "n3 holds more data than its", "\"failures_tolerated\":1"},
};

static void only_the_unfit_voter_may_leave(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof DEFECTS / sizeof *DEFECTS; i++) {
        start(3);
        struct paxos_ballot ballot = replica_view(replica_at(0))->promised;
        DEFECTS[i].begin();
        const char *words = DEFECTS[i].words;
        expect(order(1, OP_MEMBER_REMOVE, "n2"), TIMEOUT_MS, CS_CHANGE_REFUSED, words);
        expect(order(0, OP_MEMBER_DEMOTE, "n1"), PROMPT_MS, CS_CHANGE_REFUSED, words);
        assert_true(ballot_is(replica_view(replica_at(0))->promised, ballot));
        nodes_run(nodes, IDLE_ROUND_MS);
        expect_status(0, DEFECTS[i].tolerated);
        expect_status(1, DEFECTS[i].tolerated);
        expect(order(1, OP_MEMBER_REMOVE, "n3"), PROMPT_MS, CS_OK, "no longer");
        expect(order(1, OP_MEMBER_REMOVE, "n1"), PROMPT_MS, CS_OK, "no longer");
        expect(nodes_put(nodes, 1, "after", "v"), PROMPT_MS, CS_CREATED, "");
        nodes_free(&nodes);
    }
}

static bool drops_heartbeats_of_n3(void *context, const struct nodes_frame *frame)
{
    static struct wire_frame unpacked;
    (void)context;
    return frame->from != 2 || frame->kind != WIRE_CORE ||
           wire_unpack(view_of_buffer(&frame->bytes), &unpacked) != WIRE_OK ||
           unpacked.core.type != PAXOS_HEARTBEAT_REPLY;
}

/* n3 acknowledges the probe's slot, but the report of its full disk comes later. */
static void a_change_waits_for_a_new_heartbeat(void **state)
{
    (void)state;
    start(3);
    nodes->filter = drops_heartbeats_of_n3;
    fill_disk();
    uint64_t removal = order(0, OP_MEMBER_REMOVE, "n2");
    nodes_run(nodes, 50);
    nodes->filter = nullptr;
    expect(removal, TIMEOUT_MS, CS_CHANGE_REFUSED, "n3 has a full disk");
    nodes_free(&nodes);
}

static void an_unfit_member_gets_no_vote(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof DEFECTS / sizeof *DEFECTS; i++) {
        start(3);
        expect(order(0, OP_MEMBER_DEMOTE, "n3"), PROMPT_MS, CS_OK, "");
        nodes_run(nodes, 2000);
        DEFECTS[i].begin();
        expect(order(1, OP_MEMBER_PROMOTE, "n3"), TIMEOUT_MS, CS_CHANGE_REFUSED,
               DEFECTS[i].words + strlen("n3"));
        nodes_free(&nodes);
    }
}

static void voters_leave_while_a_fit_quorum_remains(void **state)
{
    (void)state;
    start(5);
    hold_disk();
    expect(order(1, OP_MEMBER_REMOVE, "n1"), PROMPT_MS, CS_OK, "");
    expect(order(1, OP_MEMBER_REMOVE, "n5"), PROMPT_MS, CS_OK, "");
    expect(order(1, OP_MEMBER_REMOVE, "n4"), TIMEOUT_MS, CS_CHANGE_REFUSED,
           "n3 has stopped");
    nodes_free(&nodes);
}

static void a_learner_waits_beside_a_voter_whose_disk_hangs(void **state)
{
    (void)state;
    start(3);
    hold_disk();
    nodes_join(nodes, 3, 1);
    nodes_run(nodes, 2000);
    assert_int_equal(replica_view(replica_at(0))->members, 15);
    assert_int_equal(replica_view(replica_at(0))->voters, 7);
    expect(order(0, OP_MEMBER_REMOVE, "n3"), PROMPT_MS, CS_OK, "");
    nodes_run(nodes, 1000);
    assert_int_equal(replica_view(replica_at(0))->voters, 11);
    nodes_free(&nodes);
}

static void a_full_voter_stays_while_only_it_completes_the_quorum(void **state)
{
    (void)state;
    start(3);
    replica_on_space(replica_at(1), "it is full");
    starve();
    nodes_run(nodes, IDLE_ROUND_MS);
    expect(order(0, OP_MEMBER_REMOVE, "n2"), TIMEOUT_MS, CS_CHANGE_REFUSED,
           "n3 has stopped");
    expect(order(0, OP_MEMBER_REMOVE, "n3"), PROMPT_MS, CS_OK, "");
    expect(order(0, OP_MEMBER_REMOVE, "n2"), PROMPT_MS, CS_OK, "");
    nodes_free(&nodes);
}

static void an_unfit_voter_does_not_become_the_leader(void **state)
{
    (void)state;
    start(3);
    hold_disk();
    uint64_t transfer = order(1, OP_LEADER, "n3");
    nodes_run(nodes, 100);
    expect(nodes_put(nodes, 1, "during", "v"), 20, CS_CREATED, "");
    expect(transfer, TIMEOUT_MS, CS_UNKNOWN, "n3 has not taken over: it has stopped");
    expect(order(1, OP_LEADER, "n3"), 1, CS_PRECONDITION, "Check its disk");
    assert_int_equal(nodes_run_until_led(nodes), 0);
    nodes_free(&nodes);
}

/* The leader is made to see growth each second, but n3 never reaches the decided slot. */
static void a_log_that_grows_too_slowly_lags(void **state)
{
    (void)state;
    start(3);
    struct paxos_core *core = replica_at(0)->core;
    starve();
    for (uint32_t i = 0; i < 10; i++) {
        expect(nodes_put(nodes, 0, "k", "w"), PROMPT_MS, CS_UPDATED, "");
    }
    for (uint32_t second = 1; second <= 6; second++) {
        assert_int_equal(paxos_count_tolerated(core, 7, 7), second < 6);
        core->peers[2].pace.grown_ms = core->now_ms;
        nodes_run(nodes, 1000);
    }
    assert_int_equal(paxos_problem_of(core, 2), PAXOS_PROBLEM_LAGGING);
    nodes_free(&nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_unfit_voter_may_leave),
        cmocka_unit_test(a_change_waits_for_a_new_heartbeat),
        cmocka_unit_test(an_unfit_member_gets_no_vote),
        cmocka_unit_test(voters_leave_while_a_fit_quorum_remains),
        cmocka_unit_test(a_learner_waits_beside_a_voter_whose_disk_hangs),
        cmocka_unit_test(a_full_voter_stays_while_only_it_completes_the_quorum),
        cmocka_unit_test(an_unfit_voter_does_not_become_the_leader),
        cmocka_unit_test(a_log_that_grows_too_slowly_lags),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
