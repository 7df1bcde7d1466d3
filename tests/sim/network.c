#include "sim/world.h"

#include "base/check.h"
#include "support/address_book.h"
#include "support/message_names.h"

#include <stdlib.h>

#define NO_FRAME UINT32_MAX
#define QUEUE_US (30 * MS) // an urgent frame waits so long at most on a busy link

/* How long frames take on this link; `far` is the seat of the far node. */
static void draw_delay(struct world *world, struct link *link, bool is_far)
{
    const struct swarm *swarm = &world->swarm;
    struct random *random = &world->net_random;
    link->latency_us = swarm->latency_us;
    link->jitter_us = swarm->jitter_us;
    if (swarm->delay == DELAY_BY_LINK) {
        link->latency_us = (uint32_t)random_skewed(random, 20, 10000);
        link->jitter_us = (uint32_t)random_skewed(random, 1, 10000);
    } else if (swarm->delay == DELAY_FAR_NODE && is_far) {
        link->latency_us += 10000;
        link->jitter_us = (uint32_t)random_skewed(random, 1, 10000);
    }
    if (is_far || swarm->are_all_distant) {
        link->latency_us += swarm->distance_us;
        link->bytes_per_s = swarm->link_bytes_per_s;
    }
}

void network_reset(struct world *world)
{
    struct network *network = &world->network;
    for (uint32_t from = 0; from < NODES_MAX; from++) {
        for (uint32_t to = 0; to < NODES_MAX; to++) {
            network->links[from][to] = (struct link){0};
        }
    }
    uint32_t count = world->swarm.node_count;
    uint32_t far = (uint32_t)random_below(&world->net_random, count);
    for (uint32_t from = 0; from < count; from++) {
        for (uint32_t to = 0; to < count; to++) {
            draw_delay(world, &network->links[from][to], from == far || to == far);
        }
    }
    network->first_free = NO_FRAME;
    for (size_t i = network->frame_count; i-- > 0;) {
        network->frames[i].references = 0;
        network->frames[i].next_free = network->first_free;
        network->first_free = (uint32_t)i;
    }
    network->fault_number = 0;
    network->loss_permille = world->swarm.loss_permille;
    network->is_calm = false;
}

void network_fini(struct network *network)
{
    for (size_t i = 0; i < network->frame_count; i++) {
        buffer_fini(&network->frames[i].bytes);
    }
    free(network->frames);
    network->frames = NULL;
    network->frame_count = 0;
    network->frame_capacity = 0;
}

static uint32_t take_frame(struct network *network)
{
    if (network->first_free == NO_FRAME) {
        if (network->frame_count == network->frame_capacity) {
            network->frame_capacity = network->frame_capacity * 2 + 256;
            network->frames = realloc(network->frames,
                                      network->frame_capacity * sizeof *network->frames);
            CHECK(network->frames != NULL);
        }
        network->frames[network->frame_count] = (struct frame){.next_free = NO_FRAME};
        network->first_free = (uint32_t)network->frame_count++;
    }
    uint32_t index = network->first_free;
    network->first_free = network->frames[index].next_free;
    return index;
}

void network_release(struct network *network, uint32_t frame_index)
{
    struct frame *frame = &network->frames[frame_index];
    CHECK(frame->references > 0);
    if (--frame->references == 0) {
        frame->next_free = network->first_free;
        network->first_free = frame_index;
    }
}

/* Half of all payloads are attachments, as the large ones are in a server. */
bool network_should_attach(size_t payload_bytes)
{
    return payload_bytes % 2 == 0;
}

/* Undoes the joining of network_send_attached(). NULL: the frame stays whole. */
static struct shared *detach(struct cs_buffer *frame)
{
    static struct wire_frame contents;
    if (wire_unpack(view_of_buffer(frame), &contents) != WIRE_OK ||
        contents.kind != WIRE_CORE || contents.core.entry_count != 1 ||
        !network_should_attach(contents.payloads[0].bytes)) {
        return NULL;
    }
    struct shared *attachment = shared_copy(contents.payloads[0]);
    wire_pack_head(frame, &contents.core, contents.entries);
    return attachment;
}

void network_deliver(struct network *network,
                     uint32_t frame_index,
                     struct replica *replica,
                     uint64_t now_ms)
{
    network->sender = network->frames[frame_index].from;
    const struct cs_buffer *sent = &network->frames[frame_index].bytes;
    struct cs_buffer frame = {0};
    buffer_append(&frame, sent->data, sent->bytes);
    struct shared *attachment = detach(&frame);
    replica_on_frame(replica, view_of_buffer(&frame), attachment, now_ms);
    shared_release(&attachment);
    buffer_fini(&frame);
    network_release(network, frame_index);
}

const char *network_type_name(uint32_t type)
{
    static const char *const names[] = {"FORWARD",       "REFUSED", "SNAPSHOT_ASK",
                                        "SNAPSHOT_PART", "REPORT",  "RENEWED"};
    return type < FRAME_FORWARD ? paxos_message_name(type) : names[type - FRAME_FORWARD];
}

const struct address_book *network_book(const struct world *world)
{
    static struct address_book book;
    book = (struct address_book){0};
    for (uint32_t seat = 0; seat < world->swarm.node_count; seat++) {
        address_book_list(&book, seat, report_name(seat), report_name(seat));
    }
    return &book;
}

void network_trace_troubles(const struct world *world)
{
    static const char *const words[TROUBLE_KINDS] = {"", "lost", "doubled", "late"};
    for (uint32_t i = 0; i < FRAME_TYPES; i++) {
        enum trouble trouble = world->swarm.trouble[i];
        if (trouble != TROUBLE_NONE) {
            TRACE(world, NULL, "%s is %s", network_type_name(i), words[trouble]);
        }
    }
}

/* When the link has carried a frame sent now. Urgent ones share it, but do not queue. */
static uint64_t
occupy(struct world *world, struct link *link, size_t bytes, bool is_urgent)
{
    if (link->bytes_per_s == 0) {
        return world->now_us;
    }
    uint64_t begin =
        link->busy_until_us > world->now_us ? link->busy_until_us : world->now_us;
    link->busy_until_us = begin + bytes * SECOND / link->bytes_per_s;
    bool overtakes = is_urgent && link->busy_until_us > world->now_us + QUEUE_US;
    return overtakes ? world->now_us + QUEUE_US : link->busy_until_us;
}

/* When a frame arrives that has left at `left_us`. */
static uint64_t
draw_arrival(struct world *world, struct link *link, uint64_t left_us, bool is_late)
{
    const struct swarm *swarm = &world->swarm;
    struct random *random = &world->net_random;
    uint64_t arrival = left_us + link->latency_us;
    if (link->jitter_us > 0) {
        arrival += random_skewed(random, 1, link->jitter_us);
    }
    if (!world->network.is_calm && random_permille(random, swarm->spike_permille)) {
        arrival += random_skewed(random, MS, SECOND);
    }
    arrival += is_late ? random_below(random, SECOND / 10) : 0;
    if (arrival < link->clogged_until_us) {
        arrival = link->clogged_until_us;
    }
    return arrival;
}

static void plan_arrival(struct world *world, uint32_t index, uint64_t arrival)
{
    struct frame *frame = &world->network.frames[index];
    frame->references++;
    world->network.links[frame->from][frame->to].in_flight++;
    events_plan(&world->events, arrival, SIM_FRAME, frame->to, index);
}

/* One bit of the bytes as they travel is not as it was. */
static void maybe_corrupt(struct world *world, struct frame *frame)
{
    struct random *random = &world->net_random;
    if (world->network.is_calm ||
        !random_permille(random, world->swarm.corrupt_permille)) {
        return;
    }
    uint64_t bit = random_below(random, frame->bytes.bytes * 8);
    frame->bytes.data[bit / 8] ^= (uint8_t)(1u << (bit % 8));
    world->stats->frames_corrupted++;
}

/* A copy does not pass the queue of a thin link, which its original leaves at `left_us`. */
static void
maybe_double(struct world *world, uint32_t index, uint64_t left_us, bool is_doubled)
{
    struct random *random = &world->net_random;
    const struct swarm *swarm = &world->swarm;
    if (world->network.is_calm) {
        return;
    }
    if (is_doubled || random_permille(random, swarm->duplicate_permille)) {
        uint64_t late = random_skewed(random, 1, 50 * MS);
        plan_arrival(world, index, left_us + swarm->latency_us + late);
        world->stats->frames_doubled++;
    }
    // As from a queue of a connection that is long gone.
    if (random_permille(random, swarm->replay_permille)) {
        uint64_t late = random_between(random, SECOND / 2, 10 * SECOND);
        plan_arrival(world, index, left_us + late);
        world->stats->frames_replayed++;
    }
}

/* What this frame has to bear for its type. */
static enum trouble draw_trouble(struct world *world, uint32_t type)
{
    enum trouble trouble = world->swarm.trouble[type];
    bool is_spared = world->network.is_calm || (trouble == TROUBLE_LOST &&
                                                random_permille(&world->net_random, 500));
    trouble = is_spared ? TROUBLE_NONE : trouble;
    world->stats->troubles[trouble]++;
    return trouble;
}

static void
send(const struct port_context *port, uint32_t to, bool is_urgent, struct cs_view bytes)
{
    struct world *world = port->world;
    uint32_t from = port->node->seat;
    CHECK(to < world->swarm.node_count);
    CHECK(to != from);
    uint32_t type = claims_judge(world, port->node, to, bytes);
    struct network *network = &world->network;
    struct link *link = &network->links[from][to];
    world->stats->frames_sent++;
    if (link->is_cut) {
        world->stats->frames_cut++;
        return;
    }
    enum trouble trouble = draw_trouble(world, type);
    if (trouble == TROUBLE_LOST ||
        random_permille(&world->net_random, network->loss_permille)) {
        world->stats->frames_lost++;
        return;
    }
    if (link->in_flight >= world->swarm.link_frames_max) {
        world->stats->frames_over_mark++;
        return;
    }
    uint32_t index = take_frame(network);
    struct frame *frame = &network->frames[index];
    frame->from = from;
    frame->to = to;
    frame->sent_us = world->now_us;
    frame->bytes.bytes = 0;
    buffer_append(&frame->bytes, bytes.data, bytes.bytes);
    maybe_corrupt(world, frame);
    uint64_t left_us = occupy(world, link, bytes.bytes, is_urgent);
    uint64_t arrival = draw_arrival(world, link, left_us, trouble == TROUBLE_LATE);
    if (world->swarm.is_ordered || network->is_calm) {
        uint64_t *last_us = &link->last_arrival_us[is_urgent];
        arrival = *last_us = arrival < *last_us ? *last_us : arrival;
    }
    plan_arrival(world, index, arrival);
    maybe_double(world, index, left_us, trouble == TROUBLE_DOUBLED);
}

void network_send(void *context, uint32_t to, struct cs_buffer *frame)
{
    send(context, to, false, view_of_buffer(frame));
    buffer_fini(frame); // as a server takes a large one
}

/* Both parts travel as one frame, so that the faults and the judges need only one form. */
void network_send_attached(void *context,
                           uint32_t to,
                           struct cs_buffer *frame,
                           struct shared *attachment)
{
    static struct wire_frame contents;
    CHECK(wire_unpack_head(view_of_buffer(frame), shared_view(attachment), &contents) ==
          WIRE_OK);
    wire_pack_core(frame, &contents.core, contents.entries, contents.payloads);
    network_send(context, to, frame);
}

void network_reply(void *context, struct cs_view bytes)
{
    const struct port_context *port = context;
    send(port, port->world->network.sender, false, bytes);
}

void network_send_urgent(void *context, uint32_t to, struct cs_view bytes)
{
    send(context, to, true, bytes);
}

/*
 * An old Handover or application for a seat may end a ballot; not while none may (L4). What is
 * heard of a member that has gone keeps its seat from a guest (Z6); not for seconds. Nor may
 * old replies make a peer that is cut off seem to answer for seconds (A11).
 */
static bool is_too_old(struct world *world, const struct frame *frame)
{
    struct wire_frame *contents = &world->judge.frame;
    if (!world->network.is_calm || frame->sent_us >= world->network.calm_since_us) {
        return false;
    }
    bool is_late = world->now_us >= world->network.calm_since_us + SECOND;
    bool is_core = wire_unpack(view_of_buffer(&frame->bytes), contents) == WIRE_OK &&
                   contents->kind == WIRE_CORE;
    uint32_t type = is_core ? contents->core.type : 0;
    return (is_late && (world->liveness.bound_us == JOIN_BOUND_US ||
                        type == PAXOS_HEARTBEAT_REPLY)) ||
           (world->liveness.is_judged &&
            (type == PAXOS_HANDOVER || type == PAXOS_CONFIG || type == PAXOS_MEMBERS));
}

void network_arrive(struct world *world, uint32_t frame_index)
{
    struct network *network = &world->network;
    struct frame *frame = &network->frames[frame_index];
    struct node *node = doubles_at(world, frame->to);
    struct link *link = &network->links[frame->from][frame->to];
    link->in_flight--;
    struct inbox_item item = {.kind = INBOX_FRAME, .index = frame_index};
    if (link->is_cut || is_too_old(world, frame)) {
        world->stats->frames_cut++;
        network_release(network, frame_index);
    } else if (!node->is_up) {
        world->stats->frames_to_nobody++;
        network_release(network, frame_index);
    } else if (!node_push(world, node, &item)) {
        world->stats->frames_over_mark++;
        network_release(network, frame_index);
    }
}
