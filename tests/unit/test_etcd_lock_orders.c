/*
 * Clients that lock, give up, call again on other nodes and unlock, in random order, while links
 * stall (K12, K13). The fronts, services and replicas are the real ones.
 *
 * The program takes FIRST_SEED COUNT.
 */
#include "sim/random.h"
#include "unit/support/etcd_rig.h"
#include "unit/support/stalls.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum {
    NODE_COUNT = 3,
    CLIENT_COUNT = 3,
    CALLS_MAX = 2, // that a client has open at once
    STEPS = 120,
    LONG_WAITS_MAX = 2,
    LONG_WAIT_MS = ETCD_TIMEOUT_MS + 200,
    TEXT_BYTES = 96,
};

struct attempt {
    struct etcd_rig_call *call; // NULL: none
    bool is_release;
    bool is_alone; // no other call of its client was open at the same time
    char value[TEXT_BYTES];
};

struct client {
    int lease;
    char key[TEXT_BYTES];
    struct attempt attempts[CALLS_MAX];
    bool holds; // as it believes
    // It has held the lock, or made a write that acquires it, and has not released it.
    bool may_hold;
    uint64_t created;
    char value[TEXT_BYTES]; // that its key must have while it holds; "": any
};

static struct {
    uint64_t seed;
    struct random random;
    bool is_election;
    struct client clients[CLIENT_COUNT];
    uint32_t long_waits;
    uint32_t call_count;
} world;

static uint64_t first_seed = 1;
static uint64_t seed_count = 40;
static uint64_t grant_count;

static uint32_t draw(uint32_t below)
{
    return (uint32_t)random_below(&world.random, below);
}

static void require(bool is_true, const struct client *client, const char *complaint)
{
    if (!is_true) {
        fail_msg("seed %" PRIu64 ": %s %s", world.seed, client->key, complaint);
    }
}

static const struct kv *newest_state(void)
{
    const struct kv *newest = replica_state(etcd_rig.nodes->node[0].replica);
    for (uint32_t seat = 1; seat < NODE_COUNT; seat++) {
        const struct kv *kv = replica_state(etcd_rig.nodes->node[seat].replica);
        newest = kv_revision(kv) > kv_revision(newest) ? kv : newest;
    }
    return newest;
}

/* All 0 if the key is missing. */
static struct kv_item item_of(const struct client *client)
{
    struct kv_item item = {};
    (void)kv_get(newest_state(), view_of_text(client->key), &item);
    return item;
}

static bool is_first(const struct client *client)
{
    uint64_t created = item_of(client).created_revision;
    for (const struct client *other = world.clients; other < world.clients + CLIENT_COUNT;
         other++) {
        uint64_t other_created = item_of(other).created_revision;
        if (other_created != 0 && other_created < created) {
            return false;
        }
    }
    return created != 0;
}

/* ---- clients ---- */

static void abandon(struct attempt *attempt)
{
    if (attempt->call != nullptr) {
        etcd_rig_close(attempt->call);
        attempt->call = nullptr;
    }
}

static void abandon_all(struct client *client)
{
    for (size_t i = 0; i < CALLS_MAX; i++) {
        abandon(&client->attempts[i]);
    }
}

static void start(struct attempt *attempt, const char *path, const char *request)
{
    etcd_rig_use_node(draw(NODE_COUNT));
    attempt->call = etcd_rig_open(path);
    etcd_rig_send(attempt->call, request);
}

static void acquire(struct client *client)
{
    char request[4 * TEXT_BYTES];
    uint32_t index = draw(CALLS_MAX);
    struct attempt *attempt = &client->attempts[index];
    struct attempt *other = &client->attempts[1 - index];
    abandon(attempt);
    if (other->is_release || draw(3) > 0) {
        abandon(other);
    }
    other->is_alone = false;
    *attempt = (struct attempt){.is_alone = other->call == nullptr};
    (void)snprintf(attempt->value, TEXT_BYTES, "v%u", ++world.call_count);
    (void)snprintf(request, sizeof request, "{'name':<m>,'lease':%d,'value':<%s>}",
                   client->lease, attempt->value);
    start(attempt, world.is_election ? "/election/campaign" : "/lock/lock", request);
}

/* A client that has never learned the revision of its key cannot resign, and unlocks. */
static void release(struct client *client)
{
    char request[4 * TEXT_BYTES];
    bool resigns = world.is_election && client->holds;
    abandon_all(client);
    client->holds = false;
    client->attempts[0] = (struct attempt){.is_release = true};
    if (resigns) {
        (void)snprintf(request, sizeof request,
                       "{'leader':{'key':<%s>,'rev':%" PRIu64 "}}", client->key,
                       client->created);
    } else {
        (void)snprintf(request, sizeof request, "{'key':<%s>}", client->key);
    }
    start(&client->attempts[0], resigns ? "/election/resign" : "/lock/unlock", request);
}

static void take_outcome(struct client *client, struct attempt *attempt)
{
    struct cs_view output = view_of_buffer(&attempt->call->output);
    if (view_begins_with(output, view_of_text("error"))) {
        abandon(attempt);
        return;
    }
    client->holds = client->may_hold = !attempt->is_release;
    client->created = item_of(client).created_revision;
    (void)snprintf(client->value, TEXT_BYTES, "%s",
                   world.is_election && attempt->is_alone ? attempt->value : "");
    grant_count += client->holds;
    abandon_all(client);
}

/* Such a write is a grant whose response may be lost. */
static void note_request(const struct request *request)
{
    const struct operation *operation = &request->command.op;
    if (operation->number == OP_PUT && request->caller.undo_step == UNDO_NONE) {
        world.clients[operation->lease - 1].may_hold = true;
    }
}

static void judge(struct client *client)
{
    for (size_t i = 0; i < CALLS_MAX; i++) {
        struct attempt *attempt = &client->attempts[i];
        if (attempt->call != nullptr && attempt->call->has_ended) {
            take_outcome(client, attempt);
        }
    }
    if (client->holds) {
        struct kv_item item = item_of(client);
        require(is_first(client) && item.created_revision == client->created, client,
                "has lost the lock that it holds");
        require(client->value[0] == '\0' || view_is_text(item.value, client->value),
                client, "has the value of an earlier call");
    }
}

static void run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) {
        etcd_rig_run(1);
        for (size_t k = 0; k < CLIENT_COUNT; k++) {
            judge(&world.clients[k]);
        }
    }
}

/* ---- one seed ---- */

static void act(struct client *client)
{
    struct attempt *attempt = &client->attempts[draw(CALLS_MAX)];
    uint32_t choice = draw(10);
    if (choice < 2) {
        abandon(attempt);
    } else if (choice < 4 && attempt->call != nullptr) {
        attempt->call->is_stalled = !attempt->call->is_stalled;
    } else if (choice < 5 || (choice < 7 && client->holds)) {
        release(client);
    } else if (!client->holds) {
        acquire(client);
    } else { // a holder calls again, and gives up
        acquire(client);
        client->value[0] = '\0';
        run(draw(8));
        abandon_all(client);
    }
}

static void step(void)
{
    uint32_t choice = draw(100);
    if (choice < 8) {
        stalls_begin(etcd_rig.nodes, draw(NODE_COUNT), STALL_FORWARDS);
    } else if (choice < 11) {
        stalls_begin(etcd_rig.nodes, draw(NODE_COUNT),
                     draw(2) == 0 ? STALL_OUTPUT : STALL_INPUT);
    } else if (choice < 19) {
        stalls_end(etcd_rig.nodes);
    } else if (choice < 20) {
        stalls_drop();
    } else if (choice < 21 && world.long_waits++ < LONG_WAITS_MAX) {
        run(LONG_WAIT_MS);
    } else {
        act(&world.clients[draw(CLIENT_COUNT)]);
    }
    run(draw(4) == 0 ? draw(12) : draw(3));
}

static void judge_remains(void)
{
    for (size_t i = 0; i < CLIENT_COUNT; i++) {
        abandon_all(&world.clients[i]);
    }
    stalls_end(etcd_rig.nodes);
    for (int i = 0; i < 3 * LONG_WAIT_MS && !etcd_rig_is_idle(); i++) {
        run(1);
    }
    run(20);
    assert_true(etcd_rig_is_idle());
    for (size_t i = 0; i < CLIENT_COUNT; i++) {
        const struct client *client = &world.clients[i];
        require(item_of(client).version == 0 || (client->may_hold && is_first(client)),
                client, "is a dead waiter");
    }
}

static void run_seed(uint64_t seed)
{
    char request[TEXT_BYTES];
    memset(&world, 0, sizeof world);
    world.seed = seed;
    random_init(&world.random, seed, 0);
    world.is_election = draw(2) == 0;
    for (int i = 0; i < CLIENT_COUNT; i++) {
        world.clients[i].lease = i + 1;
        (void)snprintf(world.clients[i].key, TEXT_BYTES, "m/%d", i + 1);
        (void)snprintf(request, sizeof request, "{'ID':%d,'TTL':600}", i + 1);
        etcd_rig_ask("/lease/grant", request, "*");
    }
    etcd_rig.on_request = note_request;
    for (int i = 0; i < STEPS; i++) {
        step();
    }
    judge_remains();
}

static void a_lock_has_one_holder_and_no_dead_waiter_in_any_order(void **state)
{
    for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
        assert_int_equal(etcd_rig_setup(state), 0);
        run_seed(seed);
        assert_int_equal(etcd_rig_teardown(state), 0);
    }
    print_message("%" PRIu64 " grants in %" PRIu64 " seeds\n", grant_count, seed_count);
    assert_true(grant_count >= seed_count);
}

int main(int argc, char **argv)
{
    if (argc == 3) {
        first_seed = strtoull(argv[1], nullptr, 10);
        seed_count = strtoull(argv[2], nullptr, 10);
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lock_has_one_holder_and_no_dead_waiter_in_any_order),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
