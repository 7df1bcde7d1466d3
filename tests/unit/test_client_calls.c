// also under: tsan
/*
 * A request from the call to its answer: the client tries other nodes until the deadline, and must
 * not say more than it knows when answers are late, lost, doubled or no answers at all.
 */
#include "client/calls.h"

#include "base/clock.h"
#include "unit/support/client_hand.h"
#include "unit/support/client_world.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>
#include <zmq.h>

#include <cmocka.h>

enum { ROUNDS_MAX = 10 };

static void answers_may_come_in_any_order(void **state)
{
    struct client_world *world = *state;
    struct fake_node *node = &world->nodes[0];
    consens_future_t *futures[3];
    struct fake_call calls[3];
    for (int i = 0; i < 3; i++) {
        futures[i] = client_world_get(world);
        calls[i] = fake_node_take(node);
    }
    for (int i = 2; i >= 0; i--) {
        char text[] = {(char)('a' + i), '\0', 'x'};
        struct response reply = {.result.status = CS_OK,
                                 .result.value = view_of(text, sizeof text)};
        fake_node_answer(node, &calls[i], &reply);
        fake_call_fini(&calls[i]);
        const struct consens_answer *answer = consens_future_get(futures[i]);
        assert_int_equal(answer->code, CONSENS_OK);
        assert_int_equal(answer->value_bytes, sizeof text);
        assert_memory_equal(answer->value, text, sizeof text);
        assert_string_equal(answer->endpoint, node->endpoint);
        consens_future_destroy(&futures[i]);
    }
}

static void an_answer_finds_its_call_however_many_went_before(void **state)
{
    struct client_world *world = *state;
    world->client->calls->tries.last_number = ((uint64_t)1 << 37) - 3; // nothing runs yet
    for (int i = 0; i < 4; i++) {
        consens_future_t *future = client_world_get(world);
        fake_node_serve(&world->nodes[0], CS_NOT_FOUND);
        client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
    }
    assert_int_equal(world->client->calls->tries.last_number, 2);
}

static void a_silent_node_is_left_and_its_late_result_counts(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_get(world);
    struct fake_call late = fake_node_take(&world->nodes[0]);
    struct fake_call other = fake_node_take(&world->nodes[1]);
    assert_int_not_equal(late.request.ticket, other.request.ticket);
    fake_node_say(&world->nodes[0], &late, CS_NO_LEADER); // of an earlier try: not heard
    fake_node_say(&world->nodes[0], &late, CS_NOT_FOUND);
    client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
    // The other's answer belongs to nothing any more, and does no harm.
    fake_node_say(&world->nodes[1], &other, CS_OK);
    fake_call_fini(&late);
    fake_call_fini(&other);
    consens_future_t *next = client_world_get(world);
    fake_node_serve(&world->nodes[1], CS_NOT_FOUND); // that answered last is asked first
    client_world_assert_end(next, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
}

static void answers_that_come_twice_count_once(void **state)
{
    struct client_world *world = *state;
    struct fake_node *node = &world->nodes[0];
    consens_future_t *first = client_world_get(world);
    struct fake_call call = fake_node_take(node);
    fake_node_say(node, &call, CS_NOT_FOUND);
    fake_node_say(node, &call, CS_NOT_FOUND);
    client_world_assert_end(first, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
    consens_future_t *second = client_world_get(world); // in the same slot
    struct fake_call next = fake_node_take(node);
    fake_node_say(node, &call, CS_NO_QUORUM);
    fake_node_say(node, &next, CS_OK);
    fake_call_fini(&call);
    fake_call_fini(&next);
    client_world_assert_end(second, CONSENS_OK, CONSENS_APPLIED_YES);
}

static void a_refusal_that_comes_twice_does_not_end_the_next_try(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_put(world, CONSENS_AT_MOST_ONCE);
    struct fake_call first = fake_node_take(&world->nodes[0]);
    fake_node_say(&world->nodes[0], &first, CS_NO_LEADER);
    struct fake_call second = fake_node_take(&world->nodes[1]);
    fake_node_say(&world->nodes[0], &first, CS_NO_LEADER);
    // The second try is under way: a third one might be applied beside it.
    assert_true(fake_node_is_quiet(&world->nodes[0], 200)); // longer than it would wait
    client_world_assert_idle(world, &world->nodes[0], &world->nodes[1]);
    fake_node_say(&world->nodes[1], &second, CS_CREATED);
    fake_call_fini(&first);
    fake_call_fini(&second);
    assert_int_equal(consens_future_get(future)->try_count, 2);
    client_world_assert_end(future, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

static void a_lost_answer_at_most_once_is_unknown_and_nobody_else_is_asked(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_put(world, CONSENS_AT_MOST_ONCE);
    struct request request = fake_node_ignore(&world->nodes[0]);
    assert_int_equal(request.command.session, 0);
    fake_node_close(&world->nodes[0]);
    // Seen at once, not by silence.
    assert_non_null(
        strstr(consens_future_get(future)->detail, "the connection was closed"));
    client_world_assert_end(future, CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN);
    client_world_assert_idle(world, &world->nodes[1], NULL);
}

static void what_was_certainly_not_applied_is_sent_to_another_node(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_put(world, CONSENS_AT_MOST_ONCE);
    fake_node_serve(&world->nodes[0], CS_STOPPING);
    fake_node_serve(&world->nodes[1], CS_NO_LEADER);
    fake_node_serve(&world->nodes[0], CS_OVERLOADED);
    fake_node_serve(&world->nodes[1], CS_CREATED);
    client_world_assert_end(future, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

static void a_refusal_that_is_the_end_comes_through(void **state)
{
    struct client_world *world = *state;
    static const char sentence[] = "values are 10 bytes here";
    consens_future_t *future = client_world_put(world, CONSENS_AT_MOST_ONCE);
    struct fake_call call = fake_node_take(&world->nodes[0]);
    struct response reply = {.result.status = CS_TOO_LARGE,
                             .detail = view_of(sentence, sizeof sentence - 1)};
    fake_node_answer(&world->nodes[0], &call, &reply);
    fake_call_fini(&call);
    assert_string_equal(consens_future_get(future)->detail, sentence);
    assert_string_equal(consens_future_get(future)->word, "too_large");
    assert_false(consens_future_get(future)->is_retryable);
    client_world_assert_end(future, CONSENS_TOO_LARGE, CONSENS_APPLIED_NO);
}

/* As the node reads it. */
static void revision_0_asks_for_a_key_that_does_not_exist(void **state)
{
    struct client_world *world = *state;
    consens_request_t *request = consens_request_put("k", 1, "v", 1);
    consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
    consens_request_set_condition(request, CONSENS_IF_REVISION, 0);
    consens_future_t *future = client_world_send(world, request, CONSENS_TIMEOUT_MS);
    struct fake_call call = fake_node_take(&world->nodes[0]);
    assert_int_equal(call.request.command.condition, COMMAND_IF_ABSENT);
    fake_node_say(&world->nodes[0], &call, CS_CREATED);
    fake_call_fini(&call);
    client_world_assert_end(future, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

static void a_local_answer_without_an_age_is_not_taken_for_new(void **state)
{
    struct client_world *world = *state;
    for (int is_local = 0; is_local < 2; is_local++) {
        consens_request_t *request = consens_request_get("k", 1);
        consens_request_set_consistency(request,
                                        is_local ? CONSENS_LOCAL : CONSENS_LINEARIZABLE);
        consens_future_t *future = client_world_send(world, request, CONSENS_TIMEOUT_MS);
        fake_node_serve(&world->nodes[0], CS_NOT_FOUND);
        assert_true(consens_future_get(future)->lag_ms == (is_local ? UINT64_MAX : 0));
        client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
    }
}

static consens_future_t *send_plain_put_within(struct client_world *world,
                                               uint32_t timeout_ms)
{
    consens_request_t *request = consens_request_put("k", 1, "v", 1);
    consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
    return client_world_send(world, request, timeout_ms);
}

/* What an earlier round left unread. */
static void forget_all(struct client_world *world)
{
    for (int i = 0; i < CLIENT_WORLD_NODES; i++) {
        while (!fake_node_is_quiet(&world->nodes[i], 0)) {
            (void)fake_node_ignore(&world->nodes[i]);
        }
    }
}

/* A test that is off the processor lets the last try go unanswered, and its end is unknown
 * then: such a round shows nothing and is played again. */
static void without_a_quorum_the_last_refusal_is_the_answer_at_the_deadline(void **state)
{
    struct client_world *world = *state;
    enum { WITHIN_MS = 1000, LATE_MS = 100 };
    bool is_shown = false;
    for (int round = 0; round < ROUNDS_MAX && !is_shown; round++) {
        forget_all(world);
        uint64_t started_ms = clock_now_ms();
        consens_future_t *future = send_plain_put_within(world, WITHIN_MS);
        uint32_t answered_count = 0;
        while (!consens_future_is_done(future)) {
            for (int i = 0; i < CLIENT_WORLD_NODES; i++) {
                if (!fake_node_is_quiet(&world->nodes[i], 5)) {
                    fake_node_serve(&world->nodes[i], CS_NO_QUORUM);
                    answered_count += clock_now_ms() < started_ms + WITHIN_MS - LATE_MS;
                }
            }
        }
        uint64_t took_ms = clock_now_ms() - started_ms;
        const struct consens_answer *answer = consens_future_get(future);
        is_shown =
            answer->code == CONSENS_NO_QUORUM || answered_count == answer->try_count;
        if (is_shown) {
            assert_in_range(took_ms, WITHIN_MS - 1, 5 * WITHIN_MS);
            assert_in_range(answer->try_count, 2, 20); // with growing pauses
            client_world_assert_end(future, CONSENS_NO_QUORUM, CONSENS_APPLIED_NO);
        } else {
            client_world_assert_end(future, CONSENS_OUTCOME_UNKNOWN,
                                    CONSENS_APPLIED_UNKNOWN);
        }
    }
    assert_true(is_shown);
}

/* As above: a refusal that comes after the deadline shows nothing. */
static void a_certain_no_is_not_given_up_for_a_try_too_late(void **state)
{
    struct client_world *world = *state;
    enum { WITHIN_MS = 1000, LEFT_MS = 40 };
    // Both nodes must be connected, or no further try could leave in time anyway.
    consens_future_t *first = client_world_put(world, CONSENS_AT_MOST_ONCE);
    fake_node_serve(&world->nodes[0], CS_NO_LEADER);
    fake_node_serve(&world->nodes[1], CS_NO_LEADER);
    fake_node_serve(&world->nodes[0], CS_CREATED);
    client_world_assert_end(first, CONSENS_CREATED, CONSENS_APPLIED_YES);
    bool is_shown = false;
    for (int round = 0; round < ROUNDS_MAX && !is_shown; round++) {
        int asked = round % CLIENT_WORLD_NODES; // a node that let its call die is avoided
        uint64_t started_ms = clock_now_ms();
        consens_future_t *future = send_plain_put_within(world, WITHIN_MS);
        struct fake_call call = fake_node_take(&world->nodes[asked]);
        uint64_t until_ms = started_ms + WITHIN_MS - LEFT_MS;
        uint64_t now_ms = clock_now_ms();
        uint64_t nap_ms = until_ms > now_ms ? until_ms - now_ms : 0;
        const struct timespec nap = {.tv_nsec = (long)nap_ms * 1000 * 1000};
        (void)nanosleep(&nap, NULL);
        fake_node_say(&world->nodes[asked], &call, CS_NO_QUORUM);
        fake_call_fini(&call);
        const struct consens_answer *answer = consens_future_get(future);
        assert_int_equal(answer->try_count, 1);
        is_shown = answer->code == CONSENS_NO_QUORUM;
        client_world_assert_end(future,
                                is_shown ? CONSENS_NO_QUORUM : CONSENS_OUTCOME_UNKNOWN,
                                is_shown ? CONSENS_APPLIED_NO : CONSENS_APPLIED_UNKNOWN);
    }
    assert_true(is_shown);
}

static void after_a_lost_answer_no_refusal_says_no(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_send(
        world, consens_request_put("k", 1, "v", 1), CLIENT_WORLD_AMPLE_MS);
    fake_node_open_session(&world->nodes[0], 7);
    (void)fake_node_ignore(&world->nodes[0]);
    fake_node_close(&world->nodes[0]);
    while (!consens_future_is_done(future)) {
        if (!fake_node_is_quiet(&world->nodes[1], 20)) {
            fake_node_serve(&world->nodes[1], CS_NO_QUORUM);
        }
    }
    client_world_assert_end(future, CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN);
}

static void bytes_that_are_no_answer_end_the_connection(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_get(world);
    struct fake_call call = fake_node_take(&world->nodes[0]);
    static const char garbage[] = "\xdd\xff\xff\xff\xff";
    fake_node_send(&world->nodes[0], &call, view_of(garbage, sizeof garbage - 1));
    fake_call_fini(&call);
    fake_node_serve(&world->nodes[1], CS_NOT_FOUND);
    client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
}

static void a_message_refused_whole_ends_the_call_that_waits_alone(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_get(world);
    struct fake_call call = fake_node_take(&world->nodes[0]);
    call.request.ticket = 0;
    fake_node_say(&world->nodes[0], &call, CS_MALFORMED);
    fake_call_fini(&call);
    client_world_assert_end(future, CONSENS_MALFORMED, CONSENS_APPLIED_NO);
}

/* Takes connections, and never says a word. */
static void a_hung_process_and_a_closed_port_are_passed_over(void **state)
{
    struct client_world *world = *state;
    void *context = zmq_ctx_new();
    void *mute = zmq_socket(context, ZMQ_STREAM);
    char mute_endpoint[64];
    char endpoints[256];
    char error[256] = "";
    size_t bytes = sizeof mute_endpoint;
    assert_int_equal(zmq_bind(mute, "tcp://127.0.0.1:*"), 0);
    (void)zmq_getsockopt(mute, ZMQ_LAST_ENDPOINT, mute_endpoint, &bytes);
    (void)snprintf(endpoints, sizeof endpoints, "%s,%s,%s", world->nodes[0].endpoint,
                   mute_endpoint, world->nodes[1].endpoint);
    fake_node_close(&world->nodes[0]);
    consens_client_destroy(&world->client);
    world->client = consens_client_new(endpoints, error, sizeof error);
    consens_future_t *future = client_world_get(world);
    fake_node_serve(&world->nodes[1], CS_NOT_FOUND);
    client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
    (void)zmq_close(mute);
    (void)zmq_ctx_term(context);
}

/* The socket refuses connections, and keeps other tests from taking its port. */
static int hold_closed_port(char *out_endpoint, size_t bytes)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int held = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(held, (struct sockaddr *)&address, length), 0);
    assert_int_equal(getsockname(held, (struct sockaddr *)&address, &length), 0);
    (void)snprintf(out_endpoint, bytes, "tcp://127.0.0.1:%u", ntohs(address.sin_port));
    return held;
}

static void with_no_node_at_all_the_sentence_names_them(void **state)
{
    struct client_world *world = *state;
    char endpoints[2][32];
    char both[2 * 32 + 1];
    int first = hold_closed_port(endpoints[0], sizeof endpoints[0]);
    int second = hold_closed_port(endpoints[1], sizeof endpoints[1]);
    (void)snprintf(both, sizeof both, "%s,%s", endpoints[0], endpoints[1]);
    consens_client_destroy(&world->client);
    world->client = consens_client_new(both, NULL, 0);
    consens_future_t *get =
        client_world_send(world, consens_request_get("k", 1), CLIENT_WORLD_AMPLE_MS);
    consens_future_t *put = client_world_send(world, consens_request_put("k", 1, "v", 1),
                                              CLIENT_WORLD_AMPLE_MS);
    const struct consens_answer *answer = consens_future_get(get);
    assert_non_null(strstr(answer->detail, endpoints[0]));
    assert_non_null(strstr(answer->detail, endpoints[1]));
    assert_non_null(strstr(answer->detail, "refused"));
    assert_true(answer->is_retryable);
    client_world_assert_end(get, CONSENS_UNREACHABLE, CONSENS_APPLIED_NO);
    client_world_assert_end(put, CONSENS_UNREACHABLE, CONSENS_APPLIED_NO);
    (void)close(first);
    (void)close(second);
}

static void a_node_that_comes_back_is_used_again(void **state)
{
    struct client_world *world = *state;
    char endpoint[64];
    memcpy(endpoint, world->nodes[0].endpoint, sizeof endpoint);
    fake_node_close(&world->nodes[1]);
    for (int life = 0; life < 3; life++) {
        consens_future_t *future = client_world_get(world);
        fake_node_serve(&world->nodes[0], CS_NOT_FOUND);
        client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
        fake_node_close(&world->nodes[0]);
        world->nodes[0].context = zmq_ctx_new();
        world->nodes[0].router = zmq_socket(world->nodes[0].context, ZMQ_ROUTER);
        assert_int_equal(zmq_bind(world->nodes[0].router, endpoint), 0);
    }
}

static void the_next_page_has_the_revision_of_the_first_or_fails(void **state)
{
    struct client_hand *hand = *state;
    const struct consens_item *const items[] = {
        &(struct consens_item){.key = "b", .key_bytes = 1}};
    const struct consens_answer page = {.revision = 7,
                                        .items = items,
                                        .item_count = 1,
                                        .has_more = true};
    consens_request_t *list = consens_request_list("", 0);
    consens_request_set_wait(list, 1000);
    assert_true(consens_request_next_page(list, &page));
    consens_future_t *future = client_hand_send(hand, list);
    struct request sent = client_hand_take(hand, 0);
    assert_int_equal(sent.past.revision, 7);
    assert_int_equal(sent.past.preferred, 0);
    assert_int_equal(sent.wait_ms, 0);
    assert_true(view_is_text(sent.command.op.listing.after, "b"));
    client_hand_say(hand, 0, &sent, CS_FUTURE_REVISION);
    client_world_assert_end(future, CONSENS_FUTURE_REVISION, CONSENS_APPLIED_NO);
    list = consens_request_list("", 0);
    consens_request_set_consistency(list, CONSENS_LOCAL);
    assert_true(consens_request_next_page(list, &page));
    future = client_hand_send(hand, list);
    assert_int_equal(client_hand_take(hand, 0).min_revision, 7);
    consens_future_destroy(&future);
}

static void results_have_their_items_or_say_that_they_are_dropped(void **state)
{
    struct client_hand *hand = *state;
    struct cs_buffer items = {0};
    struct cs_buffer results = {0};
    response_item_pack(&items,
                       &(struct response_item){.key = view_of_text("a"), .version = 3});
    key_result_pack(&results, &(struct key_result){.items = view_of_buffer(&items),
                                                   .item_count = 1,
                                                   .has_more_items = true,
                                                   .owner = view_of_text("o")});
    key_result_pack(&results, &(struct key_result){.has_more_items = true});
    consens_future_t *future = client_hand_send(hand, consens_request_txn());
    client_hand_answer(hand, 0,
                       &(struct response){.id = client_hand_take(hand, 0).ticket,
                                          .results = view_of_buffer(&results),
                                          .result_count = 2});
    const struct consens_result *const *got = consens_future_get(future)->results;
    assert_string_equal(got[0]->items[0]->key, "a");
    assert_int_equal(got[0]->items[0]->version, 3);
    assert_string_equal(got[0]->owner, "o");
    assert_true(got[0]->has_more && !got[0]->is_dropped);
    assert_true(!got[1]->has_more && got[1]->is_dropped);
    consens_future_destroy(&future);
    buffer_fini(&items);
    buffer_fini(&results);
}

static void a_replay_without_its_previous_value_says_so(void **state)
{
    struct client_hand *hand = *state;
    const struct {
        struct key_result result;
        bool is_dropped;
    } cases[] = {{{.status = CS_UPDATED}, true},
                 {{.status = CS_UPDATED, .has_value = true}, false},
                 {{.status = CS_CREATED}, false}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        consens_request_t *put = consens_request_put("k", 1, "v", 1);
        consens_request_set_prev(put);
        consens_future_t *future = client_hand_send(hand, put);
        client_hand_answer(hand, 0,
                           &(struct response){.id = client_hand_take(hand, 0).ticket,
                                              .is_replay = true,
                                              .result = cases[i].result});
        assert_int_equal(consens_future_get(future)->is_dropped, cases[i].is_dropped);
        consens_future_destroy(&future);
    }
}

static void
a_lock_that_is_gone_is_no_success_unless_the_caller_named_the_write(void **state)
{
    struct client_hand *hand = *state;
    for (int has_once = 0; has_once <= 1; has_once++) {
        consens_request_t *put = consens_request_put("k", 1, "v", 1);
        consens_request_set_condition(put, CONSENS_IF_ABSENT, 0);
        consens_request_set_ttl(put, 1000);
        consens_request_set_wait(put, 1000);
        if (has_once) {
            consens_request_set_once(put, "K", 1);
        }
        consens_future_t *future = client_hand_send(hand, put);
        client_hand_answer(hand, 0,
                           &(struct response){.id = client_hand_take(hand, 0).ticket,
                                              .is_replay = true,
                                              .is_gone = true,
                                              .result.status = CS_CREATED});
        const struct consens_answer *answer = consens_future_get(future);
        assert_int_equal(answer->code,
                         has_once ? CONSENS_CREATED : CONSENS_SESSION_STALE);
        assert_true(answer->is_gone);
        consens_future_destroy(&future);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_WORLD_TEST(answers_may_come_in_any_order),
        CLIENT_HAND_TEST(results_have_their_items_or_say_that_they_are_dropped),
        CLIENT_HAND_TEST(a_replay_without_its_previous_value_says_so),
        CLIENT_HAND_TEST(
            a_lock_that_is_gone_is_no_success_unless_the_caller_named_the_write),
        CLIENT_HAND_TEST(the_next_page_has_the_revision_of_the_first_or_fails),
        CLIENT_WORLD_TEST(an_answer_finds_its_call_however_many_went_before),
        CLIENT_WORLD_TEST(a_silent_node_is_left_and_its_late_result_counts),
        CLIENT_WORLD_TEST(answers_that_come_twice_count_once),
        CLIENT_WORLD_TEST(a_refusal_that_comes_twice_does_not_end_the_next_try),
        CLIENT_WORLD_TEST(a_lost_answer_at_most_once_is_unknown_and_nobody_else_is_asked),
        CLIENT_WORLD_TEST(what_was_certainly_not_applied_is_sent_to_another_node),
        CLIENT_WORLD_TEST(a_refusal_that_is_the_end_comes_through),
        CLIENT_WORLD_TEST(revision_0_asks_for_a_key_that_does_not_exist),
        CLIENT_WORLD_TEST(a_local_answer_without_an_age_is_not_taken_for_new),
        CLIENT_WORLD_TEST(
            without_a_quorum_the_last_refusal_is_the_answer_at_the_deadline),
        CLIENT_WORLD_TEST(a_certain_no_is_not_given_up_for_a_try_too_late),
        CLIENT_WORLD_TEST(after_a_lost_answer_no_refusal_says_no),
        CLIENT_WORLD_TEST(bytes_that_are_no_answer_end_the_connection),
        CLIENT_WORLD_TEST(a_message_refused_whole_ends_the_call_that_waits_alone),
        CLIENT_WORLD_TEST(a_hung_process_and_a_closed_port_are_passed_over),
        CLIENT_WORLD_TEST(with_no_node_at_all_the_sentence_names_them),
        CLIENT_WORLD_TEST(a_node_that_comes_back_is_used_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
