/* A client whose endpoints lead to two clusters sends no request to either. */
#include "unit/support/client_hand.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { FIRST = 0xa1, SECOND = 0xb2, PATIENCE_MS = 500, CONFLICT_MS = 100 };

static const struct endpoints_report FIRST_READY = {.cluster = FIRST, .is_ready = true};
static const struct endpoints_report SECOND_READY = {.cluster = SECOND, .is_ready = true};
static const struct endpoints_report RESTORED = {.cluster = SECOND,
                                                 .is_ready = true,
                                                 .is_restored = true};

/* Both nodes are connected, and neither has been asked. */
static int open_unasked(void **state)
{
    (void)client_hand_open(state);
    struct client_hand *hand = *state;
    hand->calls->survey = (struct link_survey){};
    for (uint32_t node = 0; node < CLIENT_HAND_NODES; node++) {
        hand->calls->links.items[node].report = (struct link_report){};
        hand->calls->links.items[node].since_ms = UINT64_MAX / 2; // keeps its precedence
    }
    return 0;
}

static void
name_cluster(struct client_hand *hand, uint32_t node, struct endpoints_report report)
{
    struct cs_buffer packed = {};
    assert_int_equal(client_hand_take(hand, node).ticket, IDENTITY_ID);
    assert_true(client_hand_is_quiet(hand, node));
    endpoints_report_pack(&packed, &report);
    client_hand_answer(
        hand, node,
        &(struct response){.id = IDENTITY_ID, .result.value = view_of_buffer(&packed)});
    buffer_fini(&packed);
}

static consens_future_t *get(struct client_hand *hand)
{
    return client_hand_send(hand, consens_request_get("k", 1));
}

static void assert_end(consens_future_t *future, enum consens_code code)
{
    assert_true(consens_future_is_done(future));
    assert_int_equal(consens_future_get(future)->code, code);
    consens_future_destroy(&future);
}

static void
assert_served(struct client_hand *hand, uint32_t node, consens_future_t *future)
{
    const struct request request = client_hand_take(hand, node);
    assert_int_equal(request.command.op.number, OP_GET);
    client_hand_say(hand, node, &request, CS_NOT_FOUND);
    assert_end(future, CONSENS_NOT_FOUND);
    assert_true(client_hand_is_quiet(hand, 1 - node));
}

static void assert_conflict(struct client_hand *hand, consens_future_t *future)
{
    assert_true(consens_future_is_done(future));
    const struct consens_answer *answer = consens_future_get(future);
    assert_int_equal(answer->applied, CONSENS_APPLIED_NO);
    assert_non_null(strstr(answer->detail, "tcp://127.0.0.1:1 "));
    assert_non_null(strstr(answer->detail, "tcp://127.0.0.1:2 "));
    assert_end(future, CONSENS_TWO_CLUSTERS);
    assert_true(client_hand_is_quiet(hand, 0) && client_hand_is_quiet(hand, 1));
}

static void two_clusters_get_no_read_and_no_write(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *read = get(hand);
    consens_future_t *write = client_hand_send(hand, consens_request_put("k", 1, "v", 1));
    name_cluster(hand, 0, FIRST_READY);
    name_cluster(hand, 1, SECOND_READY);
    assert_conflict(hand, read);
    assert_conflict(hand, write);
}

static void the_status_is_sent_all_the_same(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, FIRST_READY);
    name_cluster(hand, 1, SECOND_READY);
    assert_conflict(hand, future);
    future = client_hand_send(hand, consens_request_status());
    assert_int_equal(client_hand_take(hand, 0).command.op.number, OP_STATUS);
    consens_future_destroy(&future);
}

static void a_conflict_ends_when_the_nodes_agree(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, FIRST_READY);
    name_cluster(hand, 1, SECOND_READY);
    assert_conflict(hand, future);
    for (uint32_t node = 0; node < CLIENT_HAND_NODES; node++) { // that was some time ago
        struct link_identity *identity = &hand->calls->links.items[node].report.identity;
        identity->asked_ms -= CONFLICT_MS;
        identity->responded_ms -= CONFLICT_MS;
    }
    hand->calls->survey.conflict_until_ms -= CONFLICT_MS;
    future = get(hand);
    name_cluster(hand, 0, FIRST_READY);
    name_cluster(hand, 1, FIRST_READY);
    assert_served(hand, 0, future);
}

static struct endpoints_report listing(const char *first, const char *second)
{
    struct endpoints_report report = FIRST_READY;
    report.members[report.member_count++].client = view_of_text(first);
    report.members[report.member_count++].client = view_of_text(second);
    return report;
}

static void listed_members_are_not_asked(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, listing("tcp://127.0.0.1:1", "tcp://127.0.0.1:2"));
    assert_served(hand, 0, future);
}

static void a_listed_member_that_is_silent_is_asked(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    struct endpoints_report report = listing("tcp://127.0.0.1:1", "tcp://127.0.0.1:2");
    report.members[1].is_silent = true;
    name_cluster(hand, 0, report);
    name_cluster(hand, 1, SECOND_READY);
    assert_conflict(hand, future);
}

static void the_list_of_a_node_behind_a_tunnel_proves_nothing(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, listing("tcp://127.0.0.1:3", "tcp://127.0.0.1:2"));
    name_cluster(hand, 1, SECOND_READY);
    assert_conflict(hand, future);
}

static void a_node_without_a_cluster_is_skipped(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, FIRST_READY);
    name_cluster(hand, 1, (struct endpoints_report){});
    assert_served(hand, 0, future);
    assert_served(hand, 0, get(hand));
}

static void a_silent_node_delays_one_call_and_is_checked_when_it_responds(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, FIRST_READY);
    client_hand_pass(hand, PATIENCE_MS - 1);
    assert_true(client_hand_is_quiet(hand, 0));
    client_hand_pass(hand, 1);
    const struct request request = client_hand_take(hand, 0);
    assert_int_equal(request.command.op.number, OP_GET);
    name_cluster(hand, 1, SECOND_READY);
    client_hand_say(hand, 0, &request, CS_NO_LEADER);
    name_cluster(hand, 0, FIRST_READY);
    assert_conflict(hand, future);
}

static void a_client_does_not_fail_over_into_another_cluster(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, FIRST_READY);
    client_hand_pass(hand, PATIENCE_MS);
    const struct request request = client_hand_take(hand, 0);
    name_cluster(hand, 1, SECOND_READY);
    client_hand_say(hand, 0, &request, CS_NO_LEADER);
    assert_int_equal(client_hand_take(hand, 0).ticket, IDENTITY_ID);
    client_hand_pass(hand, PATIENCE_MS);
    assert_conflict(hand, future);
}

static void a_member_from_before_a_restore_yields(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, (struct endpoints_report){.cluster = FIRST});
    name_cluster(hand, 1, RESTORED);
    client_hand_pass(hand, CONFLICT_MS);
    assert_served(hand, 1, future);
}

static void a_cluster_with_a_quorum_does_not_yield_to_a_restored_one(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, FIRST_READY);
    name_cluster(hand, 1, RESTORED);
    assert_conflict(hand, future);
}

static void a_cluster_without_a_quorum_does_not_yield_to_an_empty_one(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = get(hand);
    name_cluster(hand, 0, (struct endpoints_report){.cluster = FIRST});
    name_cluster(hand, 1, SECOND_READY);
    assert_conflict(hand, future);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_unasked, client_hand_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(two_clusters_get_no_read_and_no_write),
        TEST(the_status_is_sent_all_the_same),
        TEST(a_conflict_ends_when_the_nodes_agree),
        TEST(listed_members_are_not_asked),
        TEST(a_listed_member_that_is_silent_is_asked),
        TEST(the_list_of_a_node_behind_a_tunnel_proves_nothing),
        TEST(a_node_without_a_cluster_is_skipped),
        TEST(a_silent_node_delays_one_call_and_is_checked_when_it_responds),
        TEST(a_client_does_not_fail_over_into_another_cluster),
        TEST(a_member_from_before_a_restore_yields),
        TEST(a_cluster_with_a_quorum_does_not_yield_to_a_restored_one),
        TEST(a_cluster_without_a_quorum_does_not_yield_to_an_empty_one),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
