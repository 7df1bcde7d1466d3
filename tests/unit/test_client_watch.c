/* Watches: what the callback gets, and where a watch goes on when its node has gone. */
#include "client/holds.h"

#include "unit/support/client_hand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SILENCE_MS = CONSENS_TIMEOUT_MS };

static struct {
    uint32_t count; // of events
    enum consens_event_kind kind;
    uint64_t revision;
    uint32_t item_count;
    enum consens_code code;     // of the end
    consens_future_t **destroy; // at the next event
} heard;

static void hear(const struct consens_event *event, void *context)
{
    assert_ptr_equal(context, &heard);
    heard.count++;
    heard.kind = event->kind;
    heard.revision = event->revision;
    heard.item_count = event->item_count;
    if (event->kind == CONSENS_EVENT_END) {
        heard.code = event->answer->code;
    }
    if (heard.destroy != NULL) {
        consens_future_destroy(heard.destroy);
    }
}

static consens_future_t *watch(struct client_hand *hand, consens_request_t *request)
{
    memset(&heard, 0, sizeof heard);
    consens_future_t *future = consens_watch(hand->client, request, hear, &heard);
    hand->now_ms = hand->now_ms == 0 ? 1000000 : hand->now_ms;
    consens_request_destroy(&request);
    client_hand_pass(hand, 0);
    return future;
}

static void tell(struct client_hand *hand,
                 uint32_t node,
                 uint64_t id,
                 enum watch_event event,
                 uint64_t revision)
{
    const struct response reply = {.id = id,
                                   .word = view_of_text("ok"),
                                   .revision = revision,
                                   .event = event};
    client_hand_answer(hand, node, &reply);
}

static void an_event_has_what_the_node_said(void **state)
{
    struct client_hand *hand = *state;
    struct cs_buffer items = {0};
    consens_request_t *request = consens_request_watch("dir/", 4);
    consens_request_set_since(request, 7);
    consens_request_set_keys_only(request);
    consens_request_set_every(request);
    consens_future_t *future = watch(hand, request);
    struct request sent = client_hand_take(hand, 0);
    assert_int_equal(sent.command.op.number, OP_WATCH);
    assert_true(view_is_text(sent.command.op.key, "dir/"));
    assert_true(sent.watching.has_since);
    assert_int_equal(sent.watching.since, 7);
    assert_true(sent.watching.is_every);
    assert_false(sent.watching.is_exact);
    assert_true(sent.command.op.listing.keys_only);
    response_item_pack(&items, &(struct response_item){.key = view_of_text("dir/a"),
                                                       .modified_revision = 8});
    response_item_pack(&items, &(struct response_item){.key = view_of_text("dir/b"),
                                                       .reason = REASON_EXPIRED});
    const struct response reply = {.id = sent.ticket,
                                   .word = view_of_text("ok"),
                                   .revision = 8,
                                   .event = WATCH_EVENT_CHANGES,
                                   .result.has_value = true,
                                   .result.value = view_of_buffer(&items),
                                   .list_count = 2};
    client_hand_answer(hand, 0, &reply);
    assert_int_equal(heard.kind, CONSENS_EVENT_CHANGES);
    assert_int_equal(heard.revision, 8);
    assert_int_equal(heard.item_count, 2);
    tell(hand, 0, sent.ticket, WATCH_EVENT_OTHER, 9); // of a later release
    assert_int_equal(heard.count, 1);
    assert_false(consens_future_is_done(future));
    consens_future_destroy(&future);
    client_hand_pass(hand, 0);
    assert_int_equal(client_hand_take(hand, 0).command.op.number, OP_CANCEL);
    assert_int_equal(heard.count, 1);
    buffer_fini(&items);
}

static void a_watch_goes_on_where_it_knows_all(void **state)
{
    struct client_hand *hand = *state;
    static const struct {
        enum watch_event event;
        uint64_t revision;
    } lines[] = {
        {WATCH_EVENT_SYNC, 100}, {WATCH_EVENT_CHANGES, 101}, {WATCH_EVENT_SKIPPED, 101},
        {WATCH_EVENT_RESET, 0},  {WATCH_EVENT_CHANGES, 0}, // in the order of keys
        {WATCH_EVENT_SYNC, 200},
    };
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    struct request sent = client_hand_take(hand, 0);
    assert_false(sent.watching.has_since);
    client_hand_cut(hand, 0);
    sent = client_hand_take(hand, 1);
    assert_false(sent.watching.has_since);
    uint32_t node = 1;
    for (uint32_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        uint64_t ticket = sent.ticket;
        tell(hand, node, ticket, lines[i].event, lines[i].revision);
        assert_int_equal(heard.kind, lines[i].event);
        assert_int_equal(heard.revision, lines[i].revision);
        client_hand_cut(hand, node);
        node = 1 - node;
        sent = client_hand_take(hand, node);
        assert_true(sent.watching.has_since);
        assert_int_equal(sent.watching.since, lines[i].revision);
        tell(hand, 1 - node, ticket, WATCH_EVENT_CHANGES, 300); // was on its way
        assert_int_equal(heard.count, i + 1);
    }
    consens_future_destroy(&future);
}

static void a_node_without_a_sync_is_left(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    struct request sent = client_hand_take(hand, 0);
    uint64_t ticket = sent.ticket;
    for (int i = 0; i < 20; i++) {
        client_hand_pass(hand, SILENCE_MS / 2 - 1);
        tell(hand, 0, ticket, WATCH_EVENT_SYNC, 5);
    }
    assert_true(client_hand_is_quiet(hand, 0)); // it need not be asked
    client_hand_pass(hand, SILENCE_MS / 2);
    assert_int_equal(client_hand_take(hand, 0).command.op.number, OP_READY);
    tell(hand, 0, ticket, WATCH_EVENT_CHANGES, 6); // perhaps it only catches up
    client_hand_pass(hand, SILENCE_MS / 2);
    assert_int_equal(client_hand_take(hand, 0).command.op.number, OP_CANCEL);
    sent = client_hand_take(hand, 1);
    assert_int_equal(sent.watching.since, 6);
    consens_future_destroy(&future);
}

static void a_watch_plans_its_first_probe_when_it_is_sent(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    calls_lose_link(hand->calls, 0, hand->now_ms);
    calls_scan(hand->calls, hand->now_ms); // the only one: nothing else happens
    assert_int_equal(client_next_ms(hand->client), hand->now_ms + SILENCE_MS / 2);
    consens_future_destroy(&future);
}

static void the_answer_to_its_own_cancel_does_not_end_a_watch(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    const struct request first = {.ticket = client_hand_take(hand, 0).ticket};
    client_hand_pass(hand, SILENCE_MS / 2);
    client_hand_pass(hand, SILENCE_MS / 2);
    uint64_t ticket = client_hand_take(hand, 1).ticket;
    client_hand_say(hand, 0, &first, CS_OK);
    tell(hand, 1, ticket, WATCH_EVENT_SYNC, 5);
    assert_int_equal(heard.count, 1);
    assert_int_equal(heard.kind, CONSENS_EVENT_SYNC);
    consens_future_destroy(&future);
}

static void a_paused_client_asks_its_node_before_it_leaves(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    (void)client_hand_take(hand, 0);
    client_hand_pass(hand, (uint64_t)10 * SILENCE_MS);
    assert_int_equal(client_hand_take(hand, 0).command.op.number, OP_READY);
    client_hand_pass(hand, SILENCE_MS / 4 - 1);
    assert_true(client_hand_is_quiet(hand, 1));
    client_hand_pass(hand, 1);
    assert_int_equal(client_hand_take(hand, 1).command.op.number, OP_WATCH);
    consens_future_destroy(&future);
}

/* Else a slow callback would begin a long reset again and again. */
static void a_backlog_of_events_keeps_a_node_until_it_says_no(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    uint64_t ticket = client_hand_take(hand, 0).ticket;
    client_hand_pass(hand, SILENCE_MS / 2);
    const struct request probe = {.ticket = client_hand_take(hand, 0).ticket};
    for (int i = 0; i < 10; i++) {
        hand->now_ms += SILENCE_MS;
        tell(hand, 0, ticket, WATCH_EVENT_CHANGES, 0);
    }
    assert_true(client_hand_is_quiet(hand, 1));
    client_hand_say(hand, 0, &probe, CS_STARTING);
    hand->now_ms += SILENCE_MS / 4;
    tell(hand, 0, ticket, WATCH_EVENT_CHANGES, 0);
    assert_int_equal(client_hand_take(hand, 1).command.op.number, OP_WATCH);
    consens_future_destroy(&future);
}

static void other_refusals_do_not_count_as_lost_changes(void **state)
{
    struct client_hand *hand = *state;
    static const enum cs_status answers[] = {CS_NO_QUORUM, CS_NO_QUORUM, CS_CHANGES_LOST};
    consens_request_t *request = consens_request_watch("k", 1);
    consens_request_set_since(request, 1);
    consens_request_set_every(request);
    consens_future_t *future = watch(hand, request);
    for (uint32_t i = 0; i < 3; i++) {
        struct request sent = client_hand_take(hand, i % 2);
        client_hand_say(hand, i % 2, &sent, answers[i]);
        client_hand_pass(hand, SILENCE_MS / 10);
    }
    assert_int_equal(client_hand_take(hand, 1).watching.since, 1);
    assert_int_equal(heard.count, 0);
    consens_future_destroy(&future);
}

static void a_node_that_stops_sends_the_watch_on(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    for (uint32_t i = 0; i < 40; i++) { // without the pause of one that finds no node
        struct request sent = client_hand_take(hand, i % 2);
        uint64_t ticket = sent.ticket;
        tell(hand, i % 2, ticket, WATCH_EVENT_SYNC, 5 + i);
        client_hand_say(hand, i % 2, &(struct request){.ticket = ticket}, CS_STOPPING);
    }
    assert_int_equal(heard.count, 40);
    consens_future_destroy(&future);
}

static void lost_changes_end_a_watch_if_no_node_has_them(void **state)
{
    struct client_hand *hand = *state;
    consens_request_t *request = consens_request_watch("k", 1);
    consens_request_set_since(request, 1);
    consens_request_set_every(request);
    consens_request_set_exact(request);
    consens_future_t *future = watch(hand, request);
    struct request sent = client_hand_take(hand, 0);
    assert_true(sent.watching.is_exact);
    client_hand_say(hand, 0, &sent, CS_CHANGES_LOST);
    assert_false(consens_future_is_done(future));
    sent = client_hand_take(hand, 1);
    client_hand_say(hand, 1, &sent, CS_CHANGES_LOST);
    assert_int_equal(heard.kind, CONSENS_EVENT_END);
    assert_int_equal(heard.code, CONSENS_CHANGES_LOST);
    assert_int_equal(consens_future_get(future)->code, CONSENS_CHANGES_LOST);
    assert_string_equal(consens_future_get(future)->word, "changes_lost");
    consens_future_destroy(&future);
}

static void a_callback_may_end_its_watch(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_watch("", 0));
    struct request sent = client_hand_take(hand, 0);
    uint64_t ticket = sent.ticket;
    heard.destroy = &future;
    tell(hand, 0, ticket, WATCH_EVENT_SYNC, 5);
    assert_null(future);
    tell(hand, 0, ticket, WATCH_EVENT_SYNC, 6);
    assert_int_equal(heard.count, 1);
    assert_int_equal(client_hand_take(hand, 0).command.op.number, OP_CANCEL);
}

static void only_a_watch_is_watched(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = watch(hand, consens_request_get("k", 1));
    assert_int_equal(heard.kind, CONSENS_EVENT_END);
    assert_int_equal(heard.code, CONSENS_MALFORMED);
    consens_future_destroy(&future);
    future = client_hand_send(hand, consens_request_watch("", 0));
    assert_int_equal(consens_future_get(future)->code, CONSENS_MALFORMED);
    consens_future_destroy(&future);
    future = watch(hand, consens_request_watch("", 0));
    calls_complete_all(hand->calls); // the client is destroyed
    client_hand_pass(hand, 0);
    assert_int_equal(heard.code, CONSENS_CLOSED);
    consens_future_destroy(&future);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_HAND_TEST(an_event_has_what_the_node_said),
        CLIENT_HAND_TEST(a_watch_goes_on_where_it_knows_all),
        CLIENT_HAND_TEST(a_node_without_a_sync_is_left),
        CLIENT_HAND_TEST(a_watch_plans_its_first_probe_when_it_is_sent),
        CLIENT_HAND_TEST(the_answer_to_its_own_cancel_does_not_end_a_watch),
        CLIENT_HAND_TEST(a_paused_client_asks_its_node_before_it_leaves),
        CLIENT_HAND_TEST(a_backlog_of_events_keeps_a_node_until_it_says_no),
        CLIENT_HAND_TEST(other_refusals_do_not_count_as_lost_changes),
        CLIENT_HAND_TEST(a_node_that_stops_sends_the_watch_on),
        CLIENT_HAND_TEST(lost_changes_end_a_watch_if_no_node_has_them),
        CLIENT_HAND_TEST(a_callback_may_end_its_watch),
        CLIENT_HAND_TEST(only_a_watch_is_watched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
