/* A client whose cluster is replaced carries no session and no revision into the new one. */
#include "unit/support/client_hand.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NEW = CLIENT_HAND_CLUSTER + 1, PAUSE_MS = 100 };

/* Both connections end, and the client turns to node 0, which has yet to name its cluster. */
static void reconnect(struct client_hand *hand)
{
    struct links *links = &hand->calls->links;
    link_close(&links->items[1]);
    links->items[1].due_ms = UINT64_MAX;
    links->items[0].report = (struct link_report){};
    links->items[0].state = LINK_CLOSED;
    calls_lose_link(hand->calls, 0, hand->now_ms);
    links->items[0].state = LINK_READY;
    client_hand_pass(hand, 0);
}

static void take_question(struct client_hand *hand)
{
    assert_int_equal(client_hand_take(hand, 0).ticket, IDENTITY_ID);
    assert_true(client_hand_is_quiet(hand, 0));
}

static void report(struct client_hand *hand, struct endpoints_report content)
{
    struct cs_buffer packed = {};
    endpoints_report_pack(&packed, &content);
    client_hand_answer(
        hand, 0,
        &(struct response){.id = IDENTITY_ID, .result.value = view_of_buffer(&packed)});
    buffer_fini(&packed);
}

static void name_cluster(struct client_hand *hand, uint64_t cluster)
{
    take_question(hand);
    report(hand, (struct endpoints_report){.cluster = cluster});
}

static void replace_cluster(struct client_hand *hand)
{
    reconnect(hand);
    name_cluster(hand, NEW);
}

static struct request serve(struct client_hand *hand, enum cs_status status)
{
    struct request request = client_hand_take(hand, 0);
    client_hand_say(hand, 0, &request, status);
    return request;
}

static void open_session(struct client_hand *hand)
{
    struct request request = client_hand_take(hand, 0);
    assert_int_equal(request.command.op.number, OP_SESSION);
    client_hand_answer(hand, 0, &(struct response){.id = request.ticket, .session = 1});
}

static void assert_end(consens_future_t *future, enum consens_code code)
{
    assert_true(consens_future_is_done(future));
    assert_int_equal(consens_future_get(future)->code, code);
    consens_future_destroy(&future);
}

static consens_future_t *put(struct client_hand *hand)
{
    return client_hand_send(hand, consens_request_put("k", 1, "v", 1));
}

static void read_once(struct client_hand *hand)
{
    consens_future_t *future = client_hand_send(hand, consens_request_get("k", 1));
    (void)serve(hand, CS_NOT_FOUND);
    assert_end(future, CONSENS_NOT_FOUND);
}

static void sent_writes_are_unknown_and_later_ones_get_a_new_session(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *sent = put(hand);
    open_session(hand);
    (void)client_hand_take(hand, 0);
    consens_future_t *incr = client_hand_send(hand, consens_request_incr("n", 1, 1));
    (void)client_hand_take(hand, 0);
    reconnect(hand);
    consens_future_t *unsent = put(hand);
    name_cluster(hand, NEW);
    assert_end(sent, CONSENS_OUTCOME_UNKNOWN);
    assert_end(incr, CONSENS_OUTCOME_UNKNOWN);
    open_session(hand);
    assert_int_equal(serve(hand, CS_CREATED).command.sequence, 1);
    assert_int_equal(consens_future_get(unsent)->cluster, NEW);
    assert_end(unsent, CONSENS_CREATED);
}

static void requests_with_a_revision_are_not_sent(void **state)
{
    struct client_hand *hand = *state;
    enum { COUNT = 5 };
    consens_request_t *requests[COUNT] = {
        consens_request_touch("k", 1), consens_request_incr("k", 1, 1),
        consens_request_get("k", 1), consens_request_get("k", 1), consens_request_txn()};
    consens_future_t *futures[COUNT];
    consens_request_set_fence(requests[0], "k", 1, 3);
    consens_request_set_condition(requests[1], CONSENS_IF_REVISION, 3);
    consens_request_set_min_revision(requests[2], 3);
    consens_request_set_revision(requests[3], 3);
    consens_txn_if(requests[4], CONSENS_KEY_CREATED, "k", 1, CONSENS_EQUAL, 3);
    read_once(hand);
    reconnect(hand);
    for (int i = 0; i < COUNT; i++) {
        futures[i] = client_hand_send(hand, requests[i]);
    }
    report(hand, (struct endpoints_report){.cluster = NEW});
    for (int i = 0; i < COUNT; i++) {
        assert_int_equal(futures[i]->call.try_count, 0);
        assert_end(futures[i], CONSENS_NEW_CLUSTER);
    }
}

static void a_long_poll_for_a_change_returns_the_new_state(void **state)
{
    struct client_hand *hand = *state;
    consens_request_t *request = consens_request_get("k", 1);
    consens_request_set_unless_revision(request, 3);
    consens_request_set_wait(request, CONSENS_WAIT_MAX_MS);
    consens_future_t *future = client_hand_send(hand, request);
    assert_true(client_hand_take(hand, 0).has_unless_revision);
    replace_cluster(hand);
    struct request again = serve(hand, CS_NOT_FOUND);
    assert_true(!again.has_unless_revision && again.wait_ms == 0);
    assert_end(future, CONSENS_NOT_FOUND);
}

static void a_list_does_not_continue_in_another_cluster(void **state)
{
    struct client_hand *hand = *state;
    const struct consens_item *item = &(struct consens_item){.key = "k", .key_bytes = 1};
    const struct consens_answer page = {.items = &item,
                                        .item_count = 1,
                                        .has_more = true,
                                        .revision = 3,
                                        .cluster = NEW};
    consens_request_t *list = consens_request_list("", 0);
    read_once(hand);
    assert_true(consens_request_next_page(list, &page));
    assert_end(client_hand_send(hand, list), CONSENS_NEW_CLUSTER);
}

static void a_bound_client_stays_with_its_cluster(void **state)
{
    struct client_hand *hand = *state;
    client_bind(hand->client, true);
    read_once(hand);
    reconnect(hand);
    consens_future_t *first = put(hand);
    name_cluster(hand, NEW);
    assert_end(first, CONSENS_NEW_CLUSTER);
    assert_end(put(hand), CONSENS_NEW_CLUSTER);
    assert_true(client_hand_is_quiet(hand, 0));
}

/* ---- watches ---- */

static void ignore(const struct consens_event *event, void *context)
{
    (void)event;
    (void)context;
}

static consens_future_t *watch(struct client_hand *hand,
                               void (*set_option)(consens_request_t *request))
{
    consens_request_t *request = consens_request_watch("k", 1);
    consens_request_set_since(request, 3);
    set_option(request);
    consens_future_t *future = consens_watch(hand->client, request, ignore, nullptr);
    consens_request_destroy(&request);
    client_hand_pass(hand, 1);
    assert_int_equal(client_hand_take(hand, 0).watching.since, 3);
    return future;
}

static void
assert_resumes(struct client_hand *hand, consens_future_t *future, uint64_t since)
{
    struct watching position = client_hand_take(hand, 0).watching;
    assert_true(position.has_since);
    assert_int_equal(position.since, since);
    consens_future_destroy(&future);
}

static void watches_wait_until_the_cluster_has_formed_then_reset_or_end(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *plain = watch(hand, consens_request_set_exact);
    consens_future_t *every = watch(hand, consens_request_set_every);
    reconnect(hand);
    name_cluster(hand, 0);
    client_hand_pass(hand, PAUSE_MS);
    assert_int_equal(serve(hand, CS_STARTING).ticket, IDENTITY_ID);
    client_hand_pass(hand, PAUSE_MS);
    name_cluster(hand, NEW);
    assert_end(every, CONSENS_CHANGES_LOST);
    assert_resumes(hand, plain, 0);
}

static void a_watch_resumes_in_a_restored_cluster(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_set_every);
    reconnect(hand);
    take_question(hand);
    report(hand, (struct endpoints_report){.cluster = NEW, .is_restored = true});
    assert_resumes(hand, future, 3);
}

static void a_node_that_refuses_the_credential_gets_no_call(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_set_exact);
    reconnect(hand);
    (void)serve(hand, CS_UNAUTHORIZED);
    assert_true(client_hand_is_quiet(hand, 0));
    assert_int_equal(hand->calls->links.items[0].denial, LINK_DENIED);
    consens_future_destroy(&future);
}

static void a_cluster_that_forms_during_the_first_call_is_asked_again(void **state)
{
    struct client_hand *hand = *state;
    reconnect(hand);
    consens_future_t *future = client_hand_send(hand, consens_request_get("k", 1));
    name_cluster(hand, 0);
    struct request get = client_hand_take(hand, 0);
    client_hand_say(hand, 0, &get, CS_NOT_FOUND);
    assert_end(future, CONSENS_NOT_FOUND);
    name_cluster(hand, NEW);
    assert_int_equal(hand->calls->links.cluster, NEW);
}

static void a_starting_node_serves_its_status_and_local_reads(void **state)
{
    struct client_hand *hand = *state;
    read_once(hand);
    reconnect(hand);
    consens_future_t *future = client_hand_send(hand, consens_request_status());
    name_cluster(hand, 0);
    assert_int_equal(serve(hand, CS_OK).command.op.number, OP_STATUS);
    assert_end(future, CONSENS_OK);
    name_cluster(hand, 0); // each result repeats the question
    consens_request_t *local = consens_request_get("k", 1);
    consens_request_set_consistency(local, CONSENS_LOCAL);
    future = client_hand_send(hand, local);
    (void)serve(hand, CS_NOT_FOUND);
    assert_end(future, CONSENS_NOT_FOUND);
    name_cluster(hand, 0);

    local = consens_request_get("k", 1);
    consens_request_set_consistency(local, CONSENS_LOCAL);
    consens_request_set_min_revision(local, 3);
    consens_future_t *held[] = {client_hand_send(hand, local), put(hand)};
    assert_true(client_hand_is_quiet(hand, 0));
    client_hand_pass(hand, held[1]->deadline_ms - hand->now_ms);
    assert_end(held[0], CONSENS_STARTING);
    assert_end(held[1], CONSENS_STARTING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_HAND_TEST(sent_writes_are_unknown_and_later_ones_get_a_new_session),
        CLIENT_HAND_TEST(requests_with_a_revision_are_not_sent),
        CLIENT_HAND_TEST(a_long_poll_for_a_change_returns_the_new_state),
        CLIENT_HAND_TEST(a_list_does_not_continue_in_another_cluster),
        CLIENT_HAND_TEST(a_bound_client_stays_with_its_cluster),
        CLIENT_HAND_TEST(watches_wait_until_the_cluster_has_formed_then_reset_or_end),
        CLIENT_HAND_TEST(a_watch_resumes_in_a_restored_cluster),
        CLIENT_HAND_TEST(a_node_that_refuses_the_credential_gets_no_call),
        CLIENT_HAND_TEST(a_cluster_that_forms_during_the_first_call_is_asked_again),
        CLIENT_HAND_TEST(a_starting_node_serves_its_status_and_local_reads),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
