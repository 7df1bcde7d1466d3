/*
 * A follower catches up over a link that carries twice the rate of writes (A1, A8, A11). Three
 * cores run with the server's limits. They know only the sizes of payloads, so minutes of traffic
 * take no time. Seat 2 is behind the link, which the connections of both others share.
 */
#include "base/check.h"
#include "base/limits.h"
#include "unit/support/paxos_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum {
    SEATS = 3,
    FAR = 2,
    HEAD_BYTES = 150, // of a message on the wire
    ENTRY_BYTES = 50, // ... and of each entry beside its payload
    SLOTS_MAX = 400000,
    LARGE_BYTES = 1000000,
    QUEUED_MS = 50, // heartbeats wait so long on a busy link
};

struct trial {
    uint64_t trip_ms;
    uint64_t bytes_per_ms;
    uint32_t value_bytes;
    uint32_t large_every; // so many values have one large one among them; 0: none
    uint64_t away_ms;     // the far seat has missed the writes of this time
};

struct packet {
    struct packet *next;
    struct paxos_message message;
    cs_slot first;
    uint64_t unsent_bytes;
    uint64_t due_ms;
};

struct lane {
    struct packet *first;
    struct packet *last;
    struct packet *unsent;
};

struct world {
    struct trial trial;
    struct paxos_rig rigs[SEATS];
    struct lane lanes[SEATS][SEATS][2]; // from, to, is urgent
    struct paxos_entry *log;            // by slot; the leader stays, so there is one
    cs_slot length;
    uint64_t now_ms;
    bool is_away;
    uint64_t carried_bytes;
    uint64_t written_bytes;
};

static void post(struct world *world, const struct paxos_message *message)
{
    bool is_far = message->from == FAR || message->to == FAR;
    if (is_far && world->is_away) {
        return;
    }
    bool is_urgent = paxos_is_urgent(message);
    struct lane *lane = &world->lanes[message->from][message->to][is_urgent];
    struct packet *packet = calloc(1, sizeof *packet);
    CHECK(packet != nullptr);
    packet->message = *message;
    packet->first = 1 + (message->type == PAXOS_ACCEPT_SYNC ? message->accept_sync.from
                         : message->type == PAXOS_ACCEPT    ? message->accept.previous
                         : message->type == PAXOS_ENTRIES   ? message->log.from
                                                            : 0);
    packet->due_ms = world->now_ms + (is_far ? world->trial.trip_ms / 2 : 0);
    if (message->to == FAR && is_urgent) {
        packet->due_ms += world->lanes[0][FAR][0].unsent != nullptr ? QUEUED_MS : 0;
    } else if (message->to == FAR) {
        packet->unsent_bytes = HEAD_BYTES;
        for (uint32_t i = 0; i < message->entry_count; i++) {
            packet->unsent_bytes +=
                ENTRY_BYTES + world->log[packet->first + i].payload_bytes;
        }
        lane->unsent = lane->unsent != nullptr ? lane->unsent : packet;
    }
    *(lane->first == nullptr ? &lane->first : &lane->last->next) = packet;
    lane->last = packet;
}

static void serve(struct world *world, const struct paxos_rig *rig)
{
    const struct paxos_serve *asked = &rig->effects.serve;
    struct paxos_message message = {};
    uint64_t bytes = 0;
    paxos_stamp(rig->core, PAXOS_ENTRIES, asked->to, &message);
    message.ballot = asked->ballot;
    message.log = (struct paxos_entries){.from = asked->first - 1,
                                         .from_chain = world->log[asked->first - 1].chain,
                                         .decided = rig->view.decided};
    for (cs_slot slot = asked->first; slot <= asked->last; slot++) {
        bytes += world->log[slot].payload_bytes;
        if (message.entry_count == LIMIT_MESSAGE_ENTRIES || bytes > LIMIT_MESSAGE_BYTES) {
            break;
        }
        message.entry_count++;
    }
    post(world, &message);
}

/* Steps a core and carries out its effects. Its disk takes no time. */
static void step(struct world *world, uint32_t seat, struct paxos_event event)
{
    struct paxos_rig *rig = &world->rigs[seat];
    const struct paxos_effects *effects = &rig->effects;
    do {
        rig->now_ms = world->now_ms;
        paxos_rig_step(rig, &event);
        if (effects->proposed_slot != 0) {
            world->length = effects->proposed_slot;
            assert_true(world->length < SLOTS_MAX);
            world->log[world->length] = *paxos_entry_at(rig->core, world->length);
        }
        for (uint32_t i = 0; i < effects->now_count; i++) {
            post(world, &effects->messages_now[i]);
        }
        for (uint32_t i = 0; i < effects->after_sync_count; i++) {
            post(world, &effects->messages_after_sync[i]);
        }
        if (effects->serve.wanted) {
            serve(world, rig);
        }
        event = (struct paxos_event){.type = PAXOS_EVENT_PERSISTED,
                                     .token = rig->view.last_token};
    } while (rig->view.durable_token < rig->view.last_token);
}

/* Returns the bytes that are left. */
static uint64_t carry(struct world *world, struct lane *lane, uint64_t bytes)
{
    while (lane->unsent != nullptr && bytes > 0) {
        struct packet *packet = lane->unsent;
        uint64_t part = packet->unsent_bytes < bytes ? packet->unsent_bytes : bytes;
        bytes -= part;
        world->carried_bytes += part;
        packet->unsent_bytes -= part;
        packet->due_ms = world->now_ms + world->trial.trip_ms / 2;
        lane->unsent = packet->unsent_bytes == 0 ? packet->next : packet;
    }
    return bytes;
}

static void deliver(struct world *world, struct lane *lane)
{
    while (lane->first != nullptr && lane->first->unsent_bytes == 0 &&
           lane->first->due_ms <= world->now_ms) {
        struct packet *packet = lane->first;
        lane->first = packet->next;
        packet->message.entries = &world->log[packet->first];
        step(world, packet->message.to,
             (struct paxos_event){.type = PAXOS_EVENT_MESSAGE,
                                  .message = &packet->message});
        free(packet);
    }
}

static void pass_ms(struct world *world)
{
    uint64_t half = world->trial.bytes_per_ms / 2;
    world->now_ms++;
    uint64_t left = carry(world, &world->lanes[0][FAR][0], half);
    left = carry(world, &world->lanes[1][FAR][0], half + left);
    (void)carry(world, &world->lanes[0][FAR][0], left);
    for (uint32_t from = 0; from < SEATS; from++) {
        for (uint32_t to = 0; to < SEATS; to++) {
            deliver(world, &world->lanes[from][to][0]);
            deliver(world, &world->lanes[from][to][1]);
        }
        if (world->rigs[from].view.next_tick_ms <= world->now_ms) {
            step(world, from, (struct paxos_event){.type = PAXOS_EVENT_TICK});
        }
    }
}

/* Proposes as much as keeps the writes at half of the link's rate since `since_ms`. */
static void keep_writing(struct world *world, uint32_t leader, uint64_t since_ms)
{
    const struct trial *trial = &world->trial;
    while (world->written_bytes < (world->now_ms - since_ms) * trial->bytes_per_ms / 2) {
        struct paxos_event event = {.type = PAXOS_EVENT_PROPOSE,
                                    .entry = paxos_rig_entry(0, world->length + 1)};
        uint64_t chance = (world->length + 1) * 0x9e3779b97f4a7c15u;
        chance = (chance ^ chance >> 29) * 0xbf58476d1ce4e5b9u >> 40;
        bool is_large = trial->large_every > 0 && chance % trial->large_every == 0;
        event.entry.payload_bytes = is_large ? LARGE_BYTES : trial->value_bytes;
        assert_true(world->rigs[leader].view.can_propose);
        step(world, leader, event);
        world->written_bytes += HEAD_BYTES + ENTRY_BYTES + event.entry.payload_bytes;
    }
}

/* Returns the leader, which is one of the two near seats. */
static uint32_t begin(struct world *world)
{
    for (uint32_t seat = 0; seat < SEATS; seat++) {
        struct paxos_rig *rig = &world->rigs[seat];
        paxos_rig_init(rig, seat, SEATS);
        rig->settings.seed = rig->settings.nonce += 2 * (uint64_t)seat;
        rig->settings.tell_ms = 2;
        rig->settings.window_entries = LIMIT_WINDOW_ENTRIES;
        rig->settings.window_bytes = LIMIT_WINDOW_BYTES;
        rig->settings.ring_entries = LIMIT_RING_ENTRIES;
        rig->settings.ring_bytes = LIMIT_RING_BYTES;
        rig->settings.message_entries = LIMIT_MESSAGE_ENTRIES;
        rig->settings.message_bytes = LIMIT_MESSAGE_BYTES;
        paxos_rig_start(rig);
        world->now_ms = rig->now_ms;
    }
    for (int ms = 0; ms < 1000; ms++) {
        pass_ms(world);
    }
    return world->rigs[0].view.role == PAXOS_LEADER ? 0 : 1;
}

static void end(struct world *world)
{
    for (uint32_t i = 0; i < SEATS * SEATS * 2; i++) {
        struct packet *packet = world->lanes[i / 2 / SEATS][i / 2 % SEATS][i % 2].first;
        while (packet != nullptr) {
            struct packet *next = packet->next;
            free(packet);
            packet = next;
        }
    }
    for (uint32_t seat = 0; seat < SEATS; seat++) {
        paxos_rig_fini(&world->rigs[seat]);
    }
    free(world->log);
}

/* Without any waste it would take as long as the follower was away. */
static void run_trial(struct trial trial)
{
    static struct world world;
    world = (struct world){.trial = trial, .is_away = true};
    world.log = calloc(SLOTS_MAX, sizeof *world.log);
    assert_non_null(world.log);
    uint32_t leader = begin(&world);
    const struct paxos_view *far = &world.rigs[FAR].view;
    const struct paxos_view *led = &world.rigs[leader].view;
    uint64_t since_ms = world.now_ms;
    cs_slot goal = UINT64_MAX; // decided in the second before this one
    while (far->decided < goal || far->accepted.round != led->accepted.round) {
        pass_ms(&world);
        keep_writing(&world, leader, since_ms);
        uint64_t ms = world.now_ms - since_ms;
        world.is_away = ms < trial.away_ms;
        goal = ms % 1000 == 0 && !world.is_away ? led->decided : goal;
        if (ms > 3 * trial.away_ms + 20000) {
            fail_msg("%llu slots behind",
                     (unsigned long long)(led->decided - far->decided));
        }
    }
    assert_true(world.carried_bytes < world.written_bytes * 125 / 100);
    end(&world);
}

static void run_trials(uint64_t bytes_per_ms, uint32_t value_bytes, uint32_t large_every)
{
    for (uint64_t trip_ms = 2; trip_ms <= 200; trip_ms += 198) {
        for (uint64_t away_ms = 12000; away_ms <= 60000; away_ms += 16000) {
            run_trial((struct trial){.trip_ms = trip_ms,
                                     .bytes_per_ms = bytes_per_ms,
                                     .value_bytes = value_bytes,
                                     .large_every = large_every,
                                     .away_ms = away_ms});
        }
    }
}

static void a_follower_catches_up_with_thousands_of_small_values_a_second(void **state)
{
    (void)state;
    run_trials(1200, 100, 0);
}

static void a_follower_catches_up_with_middling_values(void **state)
{
    (void)state;
    run_trials(1000, 200000, 0);
}

static void a_follower_catches_up_with_the_largest_values(void **state)
{
    (void)state;
    run_trials(1000, LARGE_BYTES, 0);
    run_trials(10000, LARGE_BYTES, 0);
}

static void a_follower_catches_up_with_values_of_mixed_sizes(void **state)
{
    (void)state;
    run_trials(2000, 500, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_follower_catches_up_with_thousands_of_small_values_a_second),
        cmocka_unit_test(a_follower_catches_up_with_middling_values),
        cmocka_unit_test(a_follower_catches_up_with_the_largest_values),
        cmocka_unit_test(a_follower_catches_up_with_values_of_mixed_sizes),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
