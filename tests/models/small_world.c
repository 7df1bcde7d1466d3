#include "models/small_world.h"

#include "base/check.h"
#include "base/digest.h"
#include "engine/paxos/core.h"
#include "support/adopt.h"

#include <stdio.h>
#include <string.h>

enum { START_MS = 1000, RESEND_MS = 100, SYNC_US = 100, WINDOW = 2, PAYLOAD_BYTES = 10 };
enum {
    ROUNDS_MAX = 12,    // until a node that hears one unhappy voter must have taken over
    VOTE_TRIP_MS = 100, // makes every vote worth sending (A12)
};

static struct paxos_effects effects; // of the last step

/* ---- identity ---- */

static struct paxos_id incarnation_of(uint32_t seat)
{
    return (struct paxos_id){.high = 7, .low = 1 + seat};
}

static struct paxos_config make_config(void)
{
    struct paxos_config config = {.cluster_id = {.high = 9, .low = 9},
                                  .epoch = 1,
                                  .member_count = NODES,
                                  .started = 1};
    for (uint32_t seat = 0; seat < NODES; seat++) {
        config.node[seat] = seat + 1;
        config.incarnation[seat] = incarnation_of(seat);
    }
    return config;
}

uint32_t world_seat_of(uint32_t node_number)
{
    return node_number - 1;
}

/* The numbers of read requests begin at a quarter of it, and differ between processes (R3). */
static uint64_t nonce_of(const struct small_node *node)
{
    return node->boot << 16;
}

/* A message that the member of another seat could have written. */
static struct paxos_message
make_message(const struct small_world *world, uint32_t type, uint32_t from, uint32_t to)
{
    const struct small_node *node = &world->nodes[to];
    const struct paxos_config *config = paxos_config_of((const void *)node->memory);
    return (struct paxos_message){.type = type,
                                  .from = from,
                                  .to = to,
                                  .epoch = 1,
                                  .cluster_id = {.high = 9, .low = 9},
                                  .from_incarnation = config->incarnation[from],
                                  .to_incarnation = node->incarnation};
}

cs_slot world_decided_on_disk(const struct small_node *node)
{
    struct paxos_view view = paxos_view_of((const void *)node->memory);
    return view.decided < view.durable ? view.decided : view.durable;
}

struct paxos_core *world_core(struct small_node *node)
{
    return (void *)node->memory;
}

static struct paxos_view view_of(const struct small_node *node)
{
    return paxos_view_of((const void *)node->memory);
}

/* ---- what a step asks for ---- */

static void post(struct small_world *world, uint32_t from, uint32_t number)
{
    const struct letter *letter = letters_at((uint16_t)number);
    judge_sent(world, from, letter);
    if (letter->message.type == PAXOS_PREPARE_REQUEST) {
        if (world->budget.requests == 0) {
            return; // lost
        }
        world->budget.requests--;
    }
    for (uint32_t i = 0; i < world->under_way_count; i++) {
        if (world->under_way[i] == number) {
            return; // the second of two equal ones is lost; doubling has its own budget
        }
    }
    CHECK(world->under_way_count < UNDER_WAY_MAX);
    world->under_way[world->under_way_count++] = (uint16_t)number;
}

/* Elections and the gate are the walk's. */
static bool is_oracles(uint32_t type)
{
    return type < PAXOS_PREPARE || type == PAXOS_HANDOVER || type == PAXOS_CONFIG;
}

static cs_slot entries_after(const struct paxos_message *message)
{
    return message->type == PAXOS_ACCEPT_SYNC ? message->accept_sync.from
           : message->type == PAXOS_ACCEPT    ? message->accept.previous
                                              : message->log.from;
}

static struct letter make_letter(struct small_node *node,
                                 const struct paxos_message *message)
{
    struct letter letter;
    memset(&letter, 0, sizeof letter);
    letter.message = *message;
    letter.message.entries = NULL;
    CHECK(message->entry_count <= LETTER_ENTRIES);
    for (uint32_t i = 0; i < message->entry_count; i++) {
        letter.entries[i] =
            *paxos_entry_at(world_core(node), entries_after(message) + 1 + i);
    }
    return letter;
}

static void send_all(struct small_world *world,
                     uint32_t at,
                     const struct paxos_message *messages,
                     uint32_t count,
                     uint64_t token)
{
    struct small_node *node = &world->nodes[at];
    for (uint32_t i = 0; i < count; i++) {
        if (is_oracles(messages[i].type)) {
            continue;
        }
        struct letter letter = make_letter(node, &messages[i]);
        judge_created(world, at, &letter);
        uint32_t number = letters_keep(&letter);
        if (token <= view_of(node).durable_token) {
            post(world, at, number);
            continue;
        }
        CHECK(node->waiting_count < WAITING_MAX);
        node->waiting[node->waiting_count++] =
            (struct pending_letter){.token = token, .letter = number};
    }
}

/* The log as this record leaves it, from the core's memory at this moment. */
static void keep_record(struct small_node *node, const struct paxos_persist *persist)
{
    if (persist->kind == PAXOS_PERSIST_NONE) {
        return;
    }
    CHECK(node->record_count < RECORDS_MAX);
    struct pending_record *record = &node->records[node->record_count];
    const struct log_image *before = node->record_count > 0
                                         ? &node->records[node->record_count - 1].image
                                         : &node->disk;
    struct log_image image = *before;
    image.config = *paxos_config_of(world_core(node));
    image.promised = persist->promised;
    image.accepted = persist->accepted;
    if (persist->kind != PAXOS_PERSIST_PROMISE) {
        CHECK(persist->length <= SLOTS_MAX);
        CHECK(persist->first_slot - 1 <= before->length);
        image.length = persist->length;
        memset(&image.entries[persist->first_slot - 1], 0,
               (SLOTS_MAX + 1 - persist->first_slot) * sizeof image.entries[0]);
        for (uint32_t i = 0; i < persist->entry_count; i++) {
            cs_slot slot = persist->first_slot + i;
            image.entries[slot - 1] = *paxos_entry_at(world_core(node), slot);
        }
    }
    *record = (struct pending_record){.token = persist->token, .image = image};
    node->record_count++;
}

static void serve(struct small_world *world, uint32_t at)
{
    const struct paxos_serve *wanted = &effects.serve;
    if (!wanted->wanted) {
        return;
    }
    struct paxos_core *core = world_core(&world->nodes[at]);
    struct paxos_message message;
    paxos_stamp(core, PAXOS_ENTRIES, wanted->to, &message);
    uint64_t count = wanted->last - wanted->first + 1;
    uint32_t limit = world->budget.message_entries;
    message.ballot = wanted->ballot;
    message.entry_count = count < limit ? (uint32_t)count : limit;
    message.log.from = wanted->first - 1;
    message.log.from_chain = paxos_chain_at(core, wanted->first - 1);
    message.log.decided = view_of(&world->nodes[at]).decided;
    send_all(world, at, &message, 1, 0);
}

static void step(struct small_world *world, uint32_t at, struct paxos_event event)
{
    struct small_node *node = &world->nodes[at];
    event.now_ms = node->now_ms;
    paxos_step(world_core(node), &event, &effects);
    keep_record(node, &effects.persist);
    judge_step(world, at, &effects);
    send_all(world, at, effects.messages_now, effects.now_count, 0);
    send_all(world, at, effects.messages_after_sync, effects.after_sync_count,
             effects.after_sync_token);
    serve(world, at);
}

static void
receive(struct small_world *world, uint32_t at, const struct paxos_message *message)
{
    // There are no clones here: a restarted node has responded at its address by now (G5).
    struct paxos_core *core = world_core(&world->nodes[at]);
    if (unconfirmed_is_sender(core, message->from, message->from_incarnation,
                              message->boot)) {
        startup_check_note(core, message->from,
                           (struct paxos_watermark){.boot = message->boot});
    }
    step(world, at,
         (struct paxos_event){.type = PAXOS_EVENT_MESSAGE, .message = message});
}

/* ---- life ---- */

static void open_gate(struct small_world *world, uint32_t at)
{
    struct small_node *node = &world->nodes[at];
    for (uint32_t seat = 0; seat < NODES; seat++) {
        struct paxos_message message = make_message(world, PAXOS_HELLO_REPLY, seat, at);
        message.hello_reply.author = seat;
        message.hello_reply.about = at;
        message.hello_reply.author_incarnation = message.from_incarnation;
        message.hello_reply.author_cluster_id = message.cluster_id;
        message.hello_reply.about_boot = node->boot;
        message.hello_reply.about_nonce = nonce_of(node);
        message.hello_reply.known_incarnation = node->incarnation;
        if (seat != at) {
            receive(world, at, &message);
        }
    }
    CHECK(view_of(node).role == PAXOS_FOLLOWER);
}

static struct paxos_digest chain_on_disk(const struct small_node *node, cs_slot slot)
{
    struct paxos_digest none = {0};
    return slot == 0 ? none : node->disk.entries[slot - 1].chain;
}

static struct paxos_recovered recover(const struct small_node *node)
{
    return (struct paxos_recovered){.config = node->disk.config,
                                    .promised = node->disk.promised,
                                    .accepted = node->disk.accepted,
                                    .length = node->disk.length,
                                    .length_chain =
                                        chain_on_disk(node, node->disk.length),
                                    .block = 10,
                                    .tail_count = (uint32_t)node->disk.length,
                                    .tail = node->disk.entries};
}

static void start_node(struct small_world *world, uint32_t at)
{
    struct small_node *node = &world->nodes[at];
    node->boot++;
    node->record_count = node->waiting_count = 0;
    node->read_done = 0;
    node->decided = 0;
    memset(node->read_floor, 0, sizeof node->read_floor);
    struct paxos_settings settings = {.member_index = at,
                                      .member_count = NODES,
                                      .incarnation = node->incarnation,
                                      .fresh_cluster_id = {.high = 99, .low = 1},
                                      .boot = node->boot,
                                      .nonce = nonce_of(node),
                                      .seed = 1,
                                      .now_ms = node->now_ms,
                                      .heartbeat_ms = 50,
                                      .resend_ms = RESEND_MS,
                                      .stall_ms = 100 * 1000,
                                      .read_retry_ms = 150,
                                      .window_entries = WINDOW,
                                      .window_bytes = 1000 * 1000,
                                      .ring_entries = RING,
                                      .ring_bytes = 1000 * 1000,
                                      .message_entries = world->budget.message_entries,
                                      .message_bytes = 1000 * 1000};
    settings.vote_trip_ms = world->budget.votes > 0 ? VOTE_TRIP_MS : 0;
    CHECK(paxos_core_bytes(&settings) <= CORE_BYTES);
    struct paxos_recovered recovered = recover(node);
    if (node->disk.snapshot.slot != 0) {
        CHECK(adopt_snapshot(&recovered, &node->disk.snapshot) == PAXOS_LOG_STAYS);
    }
    memset(node->memory, 0, sizeof node->memory);
    CHECK(paxos_init(node->memory, &settings, &recovered) == world_core(node));
    step(world, at, (struct paxos_event){.type = PAXOS_EVENT_TICK});
    if (view_of(node).role == PAXOS_RECOVERING) {
        open_gate(world, at);
    }
}

/*
 * S6: it gets a snapshot of all that the other one has decided, and starts again with it. Entries
 * that the snapshot covers stay in the image for the judge.
 */
static void install(struct small_world *world, uint32_t at, uint32_t from)
{
    struct small_node *node = &world->nodes[at];
    const struct log_image *source = &world->nodes[from].disk;
    struct log_image before = node->disk;
    cs_slot slot = world_decided_on_disk(&world->nodes[from]);
    struct paxos_snapshot snapshot = {
        .slot = slot,
        .chain = source->entries[slot - 1].chain,
        .time_ms = source->entries[slot - 1].time_ms,
    };
    struct paxos_recovered recovered = recover(node);
    enum paxos_log_fate fate = adopt_snapshot(&recovered, &snapshot);
    if (fate == PAXOS_LOG_DIVERGED) {
        world->broken = "S6 a snapshot of the decided log is refused";
        return;
    }
    if (fate == PAXOS_LOG_BEGINS_ANEW) {
        memset(node->disk.entries, 0, sizeof node->disk.entries);
        memcpy(node->disk.entries, source->entries, slot * sizeof source->entries[0]);
        node->disk.length = slot;
    }
    node->disk.snapshot = snapshot;
    judge_disk(world, at, &before);
    start_node(world, at);
}

void world_begin(struct small_world *world, const struct budget *budget)
{
    memset(world, 0, sizeof *world);
    world->budget = *budget;
    for (uint32_t at = 0; at < NODES; at++) {
        world->nodes[at].now_ms = START_MS;
        world->nodes[at].incarnation = incarnation_of(at);
        world->nodes[at].disk.config = make_config();
        start_node(world, at);
    }
    for (uint32_t at = 0; at < NODES; at++) {
        world->nodes[at].hash = hash_node(&world->nodes[at], budget->message_entries);
    }
}

/* ---- elections as the walk wants them ---- */

static uint64_t round_asked(uint32_t to)
{
    for (uint32_t i = 0; i < effects.now_count; i++) {
        const struct paxos_message *message = &effects.messages_now[i];
        if (message->type == PAXOS_HEARTBEAT && message->to == to) {
            return message->heartbeat.round;
        }
    }
    return 0;
}

/*
 * Time passes for this node, and in each round it hears one voter: an unhappy one makes it
 * take over, a happy one that has decided more makes it Fetch.
 */
static void hear_rounds(struct small_world *world, uint32_t at, uint32_t from, bool happy)
{
    struct small_node *node = &world->nodes[at];
    struct small_node *other = &world->nodes[from];
    struct paxos_message reply = make_message(world, PAXOS_HEARTBEAT_REPLY, from, at);
    reply.boot = other->boot;
    reply.heartbeat_reply.happy = happy;
    if (happy) {
        reply.heartbeat_reply.decided = world_decided_on_disk(other);
        reply.heartbeat_reply.decided_chain =
            paxos_chain_at(world_core(other), reply.heartbeat_reply.decided);
    }
    for (uint32_t round = 0; round < ROUNDS_MAX; round++) {
        node->now_ms += RESEND_MS / 2 + RESEND_MS / 10;
        step(world, at, (struct paxos_event){.type = PAXOS_EVENT_TICK});
        if (view_of(node).role != PAXOS_FOLLOWER || (happy && round == 3)) {
            return;
        }
        reply.heartbeat_reply.round = round_asked(from);
        if (reply.heartbeat_reply.round != 0) {
            receive(world, at, &reply);
        }
    }
}

/* ---- actions ---- */

static void propose(struct small_world *world, uint32_t at)
{
    uint32_t waiting = 1u << (at + 1) % NODES;
    if (world->budget.votes == 2) {
        waiting |= 1u << (at + 2) % NODES;
    }
    world->proposed++;
    step(world, at,
         (struct paxos_event){.type = PAXOS_EVENT_PROPOSE,
                              .entry = {.payload_bytes = PAYLOAD_BYTES,
                                        .type = PAXOS_ENTRY_BATCH,
                                        .digest = {.high = 1, .low = world->proposed}},
                              .waiting_members = waiting});
}

static uint64_t write_record(struct small_world *world, uint32_t at)
{
    struct small_node *node = &world->nodes[at];
    struct log_image before = node->disk;
    uint64_t token = node->records[0].token;
    node->disk = node->records[0].image;
    node->record_count--;
    memmove(&node->records[0], &node->records[1],
            node->record_count * sizeof node->records[0]);
    judge_disk(world, at, &before);
    return token;
}

static void finish_sync(struct small_world *world, uint32_t at)
{
    struct small_node *node = &world->nodes[at];
    uint64_t token = write_record(world, at);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < node->waiting_count; i++) {
        if (node->waiting[i].token <= token) {
            post(world, at, node->waiting[i].letter);
        } else {
            node->waiting[kept++] = node->waiting[i];
        }
    }
    node->waiting_count = kept;
    step(world, at,
         (struct paxos_event){.type = PAXOS_EVENT_PERSISTED,
                              .token = token,
                              .block = 10,
                              .sync_us = SYNC_US});
}

static void deliver(struct small_world *world, uint32_t at, uint32_t place, bool keeps)
{
    struct letter letter = *letters_at(world->under_way[place]);
    if (!keeps) {
        world->under_way_count--;
        memmove(&world->under_way[place], &world->under_way[place + 1],
                (world->under_way_count - place) * sizeof world->under_way[0]);
    }
    letter.message.entries = letter.entries;
    receive(world, at, &letter.message);
}

static void read_once(struct small_world *world, uint32_t at)
{
    // The read began now: what is decided anywhere may have been acknowledged (I13).
    struct small_node *node = &world->nodes[at];
    for (uint32_t i = 0; i < READS_MAX; i++) {
        if (i >= node->read_done && node->read_floor[i] == 0) {
            node->read_floor[i] = world->decided_max + 1;
            break;
        }
    }
    step(world, at, (struct paxos_event){.type = PAXOS_EVENT_READ});
}

void world_apply(struct small_world *world, struct action action)
{
    struct budget *budget = &world->budget;
    uint32_t at = action.node;
    switch ((enum action_kind)action.kind) {
    case ACTION_TAKE_OVER:
        budget->takeovers--;
        hear_rounds(world, at, (at + 1) % NODES, false);
        CHECK(view_of(&world->nodes[at]).role == PAXOS_PREPARING);
        break;
    case ACTION_PROPOSE:
        budget->proposals--;
        propose(world, at);
        break;
    case ACTION_SYNC:
        finish_sync(world, at);
        break;
    case ACTION_SYNC_CRASH:
        (void)write_record(world, at);
        budget->crashes--;
        start_node(world, at);
        break;
    case ACTION_CRASH:
        budget->crashes--;
        start_node(world, at);
        break;
    case ACTION_DELIVER:
        deliver(world, at, action.which, false);
        break;
    case ACTION_DELIVER_KEEP:
        budget->doubles--;
        deliver(world, at, action.which, true);
        break;
    case ACTION_FETCH:
        budget->fetches--;
        hear_rounds(world, at, action.which, true);
        break;
    case ACTION_TICK:
        budget->ticks--;
        world->nodes[at].now_ms += RESEND_MS + 1;
        step(world, at, (struct paxos_event){.type = PAXOS_EVENT_TICK});
        break;
    case ACTION_READ:
        budget->reads--;
        read_once(world, at);
        break;
    case ACTION_INSTALL:
        budget->snapshots--;
        install(world, at, action.which);
        break;
    }
    letters_drop_dead(world);
    world->nodes[at].hash = hash_node(&world->nodes[at], budget->message_entries);
}
