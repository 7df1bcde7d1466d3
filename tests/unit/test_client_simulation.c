/*
 * libconsens under deterministic simulation: its loop, calls, sessions, batches, waits, watches and
 * fail-over, against real replicas that hang, are cut off or go down (client_net.h).
 *
 *     test_client_simulation [FIRST_SEED COUNT]
 *
 * This file defines the functions of client/link.h, so the linker leaves link.c out. The client
 * gets a turn only when its poll would return: a timer that it forgets is missed here, too.
 */
#include "base/check.h"
#include "client/client.h"
#include "unit/support/client_net.h"
#include "unit/support/draw.h"
#include "unit/support/repeaters.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum {
    PHASES = 4, // each with its own faults; a healthy one follows
    PHASE_MS_MAX = 15000,
    SETTLE_MS = 3000, // for nodes to notice a fault and elect a leader
    RECONNECT_MS = 200,
    KEYS_MAX = 40,
    WRITES_MAX = 60,
    CREATE_AGAIN_MS = 500,
    KEY_BYTES = 16,
    BURST_CALLS = 72, // the puts among them need several sessions
    BURSTS_MAX = 5,
    BUSY_TURNS = 4, // in a step, while callbacks send without end
};

enum role {      // of a request that the application has under way
    ROLE_READER, // waits for a key
    ROLE_TAKER,  // waits for a key, to add 1 to it
    ROLE_INCR,   // adds 1 to a counter, under an idempotency key
    ROLE_PUT,    // writes a key, in the session
    ROLES,
};

struct actor {
    consens_future_t *future; // NULL: it rests
    uint64_t sent_ms;
    uint32_t wait_ms;
    uint32_t key;
};

struct key { // another client creates them, one after another
    uint64_t created_revision;
    uint64_t created_ms;
    bool is_told; // by the watch
};

struct tally { // of the writes of one role
    uint64_t applied;
    uint64_t unknown;
};

struct burst {                              // puts and gets of one key, sent together
    consens_future_t *futures[BURST_CALLS]; // NULL: judged
    uint32_t open_count;
    uint64_t sent_ms;
    uint64_t applied_before;
    struct tally tally; // of all bursts
    uint32_t count;
};

static struct {
    uint64_t seed;
    uint64_t random;
    struct client_net *net;
    struct consens_client *client;
    uint32_t spacing;    // of the links that have an address
    uint32_t timeout_ms; // of the watch and the waits
    uint32_t faulty_count;
    uint64_t phase_ms; // when the faults last changed
    consens_future_t *watch;
    struct key keys[KEYS_MAX + 1];
    uint32_t key_count;
    uint64_t create_at_ms;
    struct actor actors[ROLES];
    struct tally tallies[ROLES];
    uint32_t write_count;
    struct burst burst;
    struct repeaters repeaters;
} sim;

static uint64_t first_seed = 1;
static uint64_t seed_count = 16;
static uint64_t moved_count; // watches and waits that were sent more than once
static uint64_t merged_count;
static uint64_t grown_count; // clients that ended with several sessions

static uint64_t time_ms(void)
{
    return sim.net->nodes->now_ms;
}

static void require(bool holds, const char *promise)
{
    if (!holds) {
        fail_msg("seed %" PRIu64 ", at %" PRIu64 " ms: it is not true that %s", sim.seed,
                 time_ms(), promise);
    }
}

/* ---- link.h over the simulated network ---- */

static uint32_t seat_of(const struct link *link)
{
    return (uint32_t)(link - sim.client->calls->links.items) / sim.spacing;
}

void link_connect(struct link *link, void *zmq_context, uint64_t now_ms)
{
    (void)zmq_context;
    net_connect(sim.net, seat_of(link));
    link->state = LINK_CONNECTING;
    link->since_ms = now_ms;
    link->due_ms = now_ms + LINK_CONNECT_MS;
}

void link_close(struct link *link)
{
    if (link->state != LINK_CLOSED) {
        net_close(sim.net, seat_of(link));
    }
    link->state = LINK_CLOSED;
}

void link_fail(struct link *link, const char *error, uint64_t now_ms)
{
    link_close(link);
    link->failure_count++;
    link->error = error;
    link->due_ms = now_ms + RECONNECT_MS;
}

bool link_send(struct link *link, struct cs_view bytes)
{
    CHECK(link->state == LINK_READY);
    net_send(sim.net, seat_of(link), bytes);
    return true;
}

bool link_receive(struct link *link, zmq_msg_t *message, bool *out_is_one)
{
    if (!net_has_answer(sim.net, seat_of(link))) {
        return false;
    }
    struct cs_buffer bytes = net_take_answer(sim.net, seat_of(link));
    (void)zmq_msg_close(message);
    CHECK(zmq_msg_init_size(message, bytes.bytes) == 0);
    memcpy(zmq_msg_data(message), bytes.data, bytes.bytes);
    buffer_fini(&bytes);
    *out_is_one = true;
    return true;
}

bool link_poll(struct link *link, uint64_t now_ms)
{
    enum net_state state = sim.net->node[seat_of(link)].state;
    if (state == NET_OPEN) {
        link->state = LINK_READY;
        link->failure_count = 0;
    }
    return state == NET_OPEN || (state == NET_CONNECTING && now_ms < link->due_ms);
}

/* ---- the client ---- */

/* A host name takes several links, of which most have no address. */
static void open_client(void)
{
    char text[512] = "";
    struct endpoints endpoints;
    struct error error = {};
    uint32_t count = sim.net->nodes->count * sim.spacing;
    for (uint32_t i = 0; i < count; i++) {
        size_t bytes = strlen(text);
        (void)snprintf(text + bytes, sizeof text - bytes, "tcp://127.0.0.1:%u ", i + 1);
    }
    assert_true(endpoints_parse(text, &endpoints, &error));
    struct consens_client *client = client_alloc();
    struct calls *calls = calls_new(client, &endpoints);
    CHECK(calls != nullptr);
    for (uint32_t i = 0; i < count; i++) {
        if (i % sim.spacing != 0) {
            calls->links.items[i].address[0] = '\0';
            calls->links.address_count--;
        }
    }
    calls->tries.client_id[0] = calls->tries.client_id[1] = sim.seed;
    client->calls = calls;
    client->thread = pthread_self();
    sim.client = client;
}

static void close_client(void)
{
    consens_future_destroy(&sim.watch);
    repeaters_start(&sim.repeaters, sim.client, REPEATER_KINDS);
    sim.client->is_closing = true;
    (void)client_take_submitted(sim.client);
    client_finish(sim.client);
    require(repeaters_end_turn(&sim.repeaters), "callbacks let the client close");
    repeaters_stop(&sim.repeaters);
    calls_destroy(&sim.client->calls);
    require(sim.client->reference_count == 1, "all futures are freed");
    client_release(sim.client);
}

static bool would_poll_return(void)
{
    const struct calls *calls = sim.client->calls;
    bool is_any = sim.client->is_woken || time_ms() >= client_next_ms(sim.client);
    for (uint32_t seat = 0; seat < sim.net->nodes->count; seat++) {
        enum net_state state = sim.net->node[seat].state;
        const struct link *link = &calls->links.items[(size_t)seat * sim.spacing];
        is_any = is_any || net_has_answer(sim.net, seat) || state == NET_BROKEN ||
                 (state == NET_OPEN && link->state == LINK_CONNECTING);
    }
    return is_any;
}

static void run_client(void)
{
    for (uint32_t turns = 0; would_poll_return(); turns++) {
        require(turns < 100, "the client sleeps when it has nothing to do");
        (void)client_take_submitted(sim.client);
        (void)client_serve(sim.client, time_ms());
        require(repeaters_end_turn(&sim.repeaters), "callbacks let the turn end");
        if (sim.repeaters.count > 0 && turns == BUSY_TURNS) {
            return; // they always have work
        }
    }
}

/* ---- keys, and their watch ---- */

static void name_key(uint32_t key, char out_name[KEY_BYTES])
{
    (void)snprintf(out_name, KEY_BYTES, "k/%u", key);
}

/* Revision 0: there is no such key. */
static struct kv_item find_item(const char *name)
{
    struct kv_item item = {};
    (void)kv_get(net_state(sim.net), view_of_text(name), &item);
    return item;
}

static void note_created(void)
{
    char name[KEY_BYTES];
    name_key(sim.key_count, name);
    uint64_t revision = find_item(name).created_revision;
    if (revision != 0) {
        sim.keys[sim.key_count++] = (struct key){revision, time_ms(), false};
        sim.create_at_ms = time_ms() + draw_below(&sim.random, PHASE_MS_MAX / 2);
    }
}

static void maybe_create(void)
{
    char name[KEY_BYTES];
    uint32_t seat = draw_below(&sim.random, sim.net->nodes->count);
    if (sim.key_count < KEYS_MAX && time_ms() >= sim.create_at_ms &&
        sim.net->node[seat].fault == NET_HEALTHY) {
        name_key(sim.key_count, name);
        net_create(sim.net, seat, name, "0");
        sim.create_at_ms = time_ms() + CREATE_AGAIN_MS;
    }
}

static void hear(const struct consens_event *event, void *context)
{
    (void)context;
    require(event->kind != CONSENS_EVENT_END, "the watch goes on");
    for (uint32_t i = 0; i < event->item_count; i++) {
        unsigned long key = strtoul((const char *)event->items[i]->key + 2, nullptr, 10);
        require(key < sim.key_count, "the watch tells only of keys that exist");
        sim.keys[key].is_told = true;
    }
    for (uint32_t key = 0; key < sim.key_count; key++) {
        require(sim.keys[key].is_told || sim.keys[key].created_revision > event->revision,
                "the watch has told all up to the revision of its event");
    }
}

static void begin_watch(void)
{
    consens_request_t *request = consens_request_watch("k/", 2);
    consens_request_set_since(request, 0);
    consens_request_set_timeout(request, sim.timeout_ms);
    sim.watch = consens_watch(sim.client, request, hear, nullptr);
    consens_request_destroy(&request);
}

/* ---- requests ---- */

static bool is_waiting(enum role role)
{
    return role == ROLE_READER || role == ROLE_TAKER;
}

static consens_request_t *request_for(enum role role, struct actor *actor)
{
    char name[KEY_BYTES];
    if (!is_waiting(role)) {
        sim.write_count++;
        return role == ROLE_INCR ? consens_request_incr("incr", 4, 1)
                                 : consens_request_put("put", 3, "v", 1);
    }
    actor->key = sim.key_count;
    actor->wait_ms = 1 + draw_below(&sim.random, 2 * PHASE_MS_MAX);
    name_key(actor->key, name);
    consens_request_t *request = role == ROLE_READER
                                     ? consens_request_get(name, strlen(name))
                                     : consens_request_incr(name, strlen(name), 1);
    if (role == ROLE_TAKER) {
        consens_request_set_condition(request, CONSENS_IF_EXISTS, 0);
    }
    consens_request_set_wait(request, actor->wait_ms);
    consens_request_set_timeout(request, sim.timeout_ms);
    return request;
}

/* Rarely, and in some seeds never: each request gives the client a turn, and hides lost timers. */
static void maybe_send(enum role role)
{
    struct actor *actor = &sim.actors[role];
    if (actor->future != nullptr || (sim.seed >> role & 1) == 0 ||
        sim.write_count >= WRITES_MAX || draw_below(&sim.random, 200) != 0) {
        return;
    }
    consens_request_t *request = request_for(role, actor);
    actor->sent_ms = time_ms();
    actor->future = consens_send(sim.client, request);
    actor->future->deadline_ms =
        time_ms() + request->base.timeout_ms + request->base.wait_ms;
    consens_request_destroy(&request);
}

static void maybe_judge(enum role role)
{
    struct actor *actor = &sim.actors[role];
    if (actor->future == nullptr || !consens_future_is_done(actor->future)) {
        return;
    }
    const struct consens_answer *answer = consens_future_get(actor->future);
    bool is_applied = answer->applied == CONSENS_APPLIED_YES;
    sim.tallies[role].applied += is_applied;
    sim.tallies[role].unknown += answer->applied == CONSENS_APPLIED_UNKNOWN;
    if (is_waiting(role)) {
        moved_count += answer->try_count > 1;
        require(is_applied ? actor->key < sim.key_count
                           : time_ms() >= actor->sent_ms + actor->wait_ms,
                "a wait ends only with its key or its time");
    } else {
        require(is_applied || actor->sent_ms < sim.phase_ms + SETTLE_MS,
                "a write succeeds while a majority serves");
    }
    consens_future_destroy(&actor->future);
}

/* ---- bursts ---- */

static void send_burst(void)
{
    struct burst *burst = &sim.burst;
    burst->count++;
    burst->open_count = BURST_CALLS;
    burst->sent_ms = time_ms();
    burst->applied_before = burst->tally.applied;
    for (uint32_t i = 0; i < BURST_CALLS; i++) {
        consens_request_t *request = draw_below(&sim.random, 4) == 0
                                         ? consens_request_get("burst", 5)
                                         : consens_request_put("burst", 5, "v", 1);
        if (request_is_write(request) && draw_below(&sim.random, 8) == 0) {
            consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
        }
        burst->futures[i] = consens_send(sim.client, request);
        burst->futures[i]->deadline_ms = time_ms() + request->base.timeout_ms;
        consens_request_destroy(&request);
    }
}

static void judge_in_burst(consens_future_t *future)
{
    struct burst *burst = &sim.burst;
    const struct consens_answer *answer = consens_future_get(future);
    bool is_applied = answer->applied == CONSENS_APPLIED_YES;
    require(answer->code != CONSENS_TOO_LARGE, "the limit of a batch fails no call");
    require(is_applied || answer->code == CONSENS_NOT_FOUND ||
                answer->code == CONSENS_CANCELLED ||
                future->request->delivery == CONSENS_AT_MOST_ONCE ||
                burst->sent_ms < sim.phase_ms + SETTLE_MS,
            "a merged call succeeds while a majority serves");
    if (request_is_write(future->request)) {
        burst->tally.applied += is_applied;
        burst->tally.unknown += answer->applied == CONSENS_APPLIED_UNKNOWN;
    } else if (is_applied || answer->code == CONSENS_NOT_FOUND) {
        require(answer->version >= burst->applied_before, "a get sees earlier puts");
    }
}

static void judge_burst(void)
{
    struct burst *burst = &sim.burst;
    for (uint32_t i = 0; i < BURST_CALLS && burst->open_count > 0; i++) {
        consens_future_t *future = burst->futures[i];
        if (future == nullptr) {
            continue;
        }
        if (draw_below(&sim.random, 500) == 0) {
            (void)consens_future_cancel(future);
        }
        if (consens_future_is_done(future)) {
            judge_in_burst(future);
            consens_future_destroy(&burst->futures[i]);
            burst->open_count--;
        } else {
            require(time_ms() < future->deadline_ms,
                    "a merged call ends at its deadline");
        }
    }
}

/* ---- promises ---- */

/* The client may try each faulty node, and one of them again during an election. */
static bool is_late(uint64_t since_ms)
{
    uint64_t from_ms = since_ms > sim.phase_ms ? since_ms : sim.phase_ms;
    return time_ms() >
           from_ms + SETTLE_MS + (uint64_t)(sim.faulty_count + 1) * sim.timeout_ms;
}

static void check_held(const struct consens_future *future)
{
    const struct client_call *call = &future->call;
    const struct net_node *node = &sim.net->node[call->link / sim.spacing];
    uint64_t since_ms = node->fault_ms > call->sent_ms ? node->fault_ms : call->sent_ms;
    bool is_silent = node->fault == NET_HUNG || node->fault == NET_UNREACHABLE;
    require(!call->is_held || !is_silent || time_ms() <= since_ms + sim.timeout_ms,
            "a silent node is left within the time-out");
}

static void check_progress(void)
{
    check_held(sim.watch);
    for (uint32_t key = 0; key < sim.key_count; key++) {
        require(sim.keys[key].is_told || !is_late(sim.keys[key].created_ms),
                "the watch tells of a change in time");
    }
    for (uint32_t role = 0; role < ROLES; role++) {
        const struct actor *actor = &sim.actors[role];
        if (actor->future == nullptr) {
            continue;
        }
        require(time_ms() < actor->future->deadline_ms, "a request ends at its deadline");
        check_held(actor->future);
        require(!is_waiting(role) || actor->key == sim.key_count ||
                    !is_late(sim.keys[actor->key].created_ms),
                "a wait ends in time after its key was created");
    }
}

static void check_tally(const struct tally *tally, uint64_t write_count)
{
    require(write_count >= tally->applied &&
                write_count <= tally->applied + tally->unknown,
            "each write is applied as often as its answer says");
}

static void check_writes(void)
{
    uint64_t taken_count = 0;
    for (uint32_t key = 0; key < sim.key_count; key++) {
        char name[KEY_BYTES];
        name_key(key, name);
        taken_count += find_item(name).version - 1;
    }
    check_tally(&sim.tallies[ROLE_TAKER], taken_count);
    check_tally(&sim.tallies[ROLE_INCR], find_item("incr").version);
    check_tally(&sim.tallies[ROLE_PUT], find_item("put").version);
    check_tally(&sim.burst.tally, find_item("burst").version);
}

/* ---- a run ---- */

static void step(void)
{
    run_client();
    for (uint32_t role = 0; role < ROLES; role++) {
        maybe_judge(role);
    }
    judge_burst();
    check_progress();
    net_step(sim.net);
    note_created();
}

static void heal(void)
{
    for (uint32_t seat = 0; seat < sim.net->nodes->count; seat++) {
        net_set_fault(sim.net, seat, NET_HEALTHY);
    }
    sim.faulty_count = 0;
    sim.phase_ms = time_ms();
}

/* Of a minority, and mostly of the node that has the watch. */
static void draw_faults(void)
{
    uint32_t count = sim.net->nodes->count;
    CHECK(count >= 3);
    heal();
    sim.faulty_count = 1 + draw_below(&sim.random, count / 2);
    for (uint32_t i = 0; i < sim.faulty_count; i++) {
        uint32_t seat = draw_below(&sim.random, 2 * count);
        seat = seat < count ? seat : (sim.watch->call.link / sim.spacing + i) % count;
        net_set_fault(sim.net, seat, 1 + draw_below(&sim.random, NET_FAULTS - 1));
    }
}

static void run_phase(void)
{
    uint64_t end_ms = time_ms() + draw_below(&sim.random, PHASE_MS_MAX);
    while (time_ms() < end_ms) {
        maybe_create();
        for (uint32_t role = 0; role < ROLES; role++) {
            maybe_send(role);
        }
        if (sim.seed % 3 != 0 && sim.burst.open_count == 0 &&
            sim.burst.count < BURSTS_MAX &&
            draw_below(&sim.random, time_ms() == sim.phase_ms ? 2 : 1000) == 0) {
            send_burst();
        }
        step();
    }
}

static bool is_busy(void)
{
    bool is_any = !is_late(0) || sim.burst.open_count > 0;
    for (uint32_t role = 0; role < ROLES; role++) {
        is_any = is_any || sim.actors[role].future != nullptr;
    }
    return is_any;
}

static void run_seed(uint64_t seed)
{
    memset(&sim, 0, sizeof sim);
    sim.seed = sim.random = seed;
    uint32_t count = draw_below(&sim.random, 3) == 0 ? 5 : 3;
    sim.net = net_new(count, draw(&sim.random));
    sim.spacing = 1 + draw_below(&sim.random, 3);
    sim.timeout_ms = 1000 * (1 + draw_below(&sim.random, 3));
    open_client();
    begin_watch();
    heal();
    for (uint32_t phase = 0; phase < PHASES; phase++) {
        if (phase > 0 || draw_below(&sim.random, 2) == 0) {
            draw_faults();
        }
        if (phase == seed % (2 * (uint64_t)PHASES)) { // not always: it hides lost timers
            repeaters_start(&sim.repeaters, sim.client, REPEATER_INVALID_KINDS);
        }
        run_phase();
        repeaters_stop(&sim.repeaters);
    }
    heal();
    while (is_busy()) {
        step();
    }
    check_writes();
    moved_count += sim.watch->call.try_count > 1;
    merged_count += sim.net->merged_count;
    grown_count += sim.client->calls->tries.session_count > 1;
    close_client();
    net_destroy(&sim.net);
}

static void the_client_keeps_its_promises_while_a_minority_fails(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < seed_count; i++) {
        run_seed(first_seed + i);
    }
    assert_true(moved_count >= seed_count / 2); // the faults have met the client
    assert_true(merged_count >= seed_count / 2 * BURST_CALLS / 2);
    assert_true(grown_count >= seed_count / 4);
}

static void retries_at_the_limit_of_requests_all_complete(void **state)
{
    (void)state;
    memset(&sim, 0, sizeof sim);
    sim.net = net_new(3, first_seed);
    sim.spacing = 1;
    open_client();
    repeaters_start_puts(&sim.repeaters, sim.client);
    uint64_t end_ms = time_ms() + CONSENS_TIMEOUT_MS;
    while (sim.repeaters.applied_count < REPEATERS_MAX) {
        require(time_ms() < end_ms, "retries leave time for the responses");
        run_client();
        net_step(sim.net);
    }
    assert_int_equal(find_item("repeated").version, REPEATERS_MAX);
    close_client();
    net_destroy(&sim.net);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_client_keeps_its_promises_while_a_minority_fails),
        cmocka_unit_test(retries_at_the_limit_of_requests_all_complete),
    };
    if (argc == 3) {
        first_seed = strtoull(argv[1], nullptr, 10);
        seed_count = strtoull(argv[2], nullptr, 10);
    }
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
