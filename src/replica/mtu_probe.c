/*
 * mtu_probe.c - tests whether a link passes heartbeats but loses large frames, as with a wrong MTU
 * (E11). A marker is a heartbeat that the peer only echoes; a padded one follows a large frame.
 *
 * TCP closes a connection whose packets are lost, but not one that is slow. So only a closed
 * connection starts a test. A large frame and a marker (A11) go on the heartbeats' connection,
 * and then markers alone. A connection keeps its order: if a later marker returns first, the large
 * frame was lost. No timeout decides that, and only one large frame is in flight.
 *
 * A lost large frame blocks the heartbeats until the connection closes. So a test, like a cut,
 * takes only links that the node can spare.
 * A cut hides a link's messages from the core, which then treats that link as down.
 */
#include "replica/mtu_probe.h"

#include "base/extremes.h"
#include "replica/internal.h"

enum {
    PADDING_IDS = 1024,  // of 9 bytes each: more than a jumbo frame holds
    MARKER_MS = 100,     // between markers
    RECONNECT_MS = 250,  // after a loss, until the next large frame
    ASKING_MS = 3000,    // a peer that is silent for this long is down
    TEST_MS = 10 * 1000, // for a verdict, and for the cut: small writes may still work
    LOSING_MS = 3000, // after a connection has closed; then a large frame may try again
    STUCK_MS =
        1000, // without a decision; a long stall time would cost clients their leases
    REPORTED_LOSSES = 2,   // one may be an accident
    ENTRY_BYTES = 64,      // about what an entry takes in a frame beside its payload
    REPORT_MS = 60 * 1000, // after the last loss
};

// A marker's round: these bits, the attempt and the flags. As a time (A11) it is never reached.
#define ROUND_OF_TEST (PAXOS_ROUND_MARKER | PAXOS_ROUND_MARKER >> 1)
enum { FLAG_PADDED = 1, FLAG_SPREADS = 2, FLAG_BITS = 2 };

static uint64_t round_of(const struct paxos_message *message)
{
    return message->type == PAXOS_HEARTBEAT         ? message->heartbeat.round
           : message->type == PAXOS_HEARTBEAT_REPLY ? message->heartbeat_reply.round
                                                    : 0;
}

/* output.c sends these on the heartbeats' connection, because the test relies on their order. */
bool mtu_probe_is_marker(const struct paxos_message *message)
{
    return (round_of(message) & ROUND_OF_TEST) == ROUND_OF_TEST;
}

/*
 * Starts to test the link, unless a test is running. Small markers go first, so that a peer that is
 * down does not count as a lossy link. `spreads`: the peer is asked to test its own links too.
 */
static void begin_test(struct replica *replica, uint32_t seat, bool spreads)
{
    struct mtu_path *path = &replica->paths[seat];
    if (path->stage == MTU_PATH_IDLE && mask_has(replica->view.peers, seat) &&
        replica->view.role != PAXOS_FORMING && replica->callbacks.send_urgent != NULL) {
        path->stage = MTU_PATH_ASKING;
        path->boot = paxos_member_of(replica->core, seat).boot;
        path->attempt++;
        path->next_ms = replica->now_ms;
        path->until_ms = replica->now_ms + ASKING_MS;
        path->spreads = spreads;
    }
}

static void test_links(struct replica *replica, uint32_t seats, bool spreads)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(seats, seat)) {
            begin_test(replica, seat, spreads);
        }
    }
}

static void end_test(struct mtu_path *path)
{
    path->stage = MTU_PATH_IDLE;
    path->losses = 0;
}

/* A closed connection may be the only sign of a wrong MTU, so it starts a test. */
void mtu_probe_note_closed(struct replica *replica, uint32_t seat)
{
    replica->paths[seat].closed_ms = replica->now_ms;
    begin_test(replica, seat, false);
}

/* ---- which links the node can spare ---- */

static uint32_t find_in_stage(const struct replica *replica, enum mtu_path_stage stage)
{
    uint32_t mask = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        mask |= (uint32_t)(replica->paths[seat].stage == stage) << seat;
    }
    return mask;
}

static bool is_quorum(const struct replica *replica, uint32_t seats)
{
    uint32_t voters = replica->view.voters;
    return mask_count(seats & voters) >= paxos_quorum_accept(mask_count(voters));
}

/*
 * True if nothing is decided, and the peer lacks more undecided entries than a small frame holds.
 * Every leader that counts this node's promise must adopt them (P2), so others do better alone.
 */
static bool is_stuck_towards(const struct replica *replica, uint32_t seat)
{
    const struct paxos_view *view = &replica->view;
    if (replica->now_ms < replica->liveness.progress_ms + STUCK_MS) {
        return false;
    }
    uint64_t bytes = 0;
    cs_slot slot = larger(view->decided, paxos_member_of(replica->core, seat).durable);
    while (slot < view->length && bytes <= MTU_PROBE_SMALL_BYTES) {
        bytes += ENTRY_BYTES + paxos_entry_at(replica->core, ++slot)->payload_bytes;
    }
    return bytes > MTU_PROBE_SMALL_BYTES;
}

/*
 * True if the core should treat a lossy link as down, so that elections avoid it. That helps only
 * if sound links still connect this node to a quorum, or if the link holds up all decisions.
 */
static bool is_cut(const struct replica *replica, uint32_t seat)
{
    if (replica->paths[seat].losses == 0) {
        return false;
    }
    uint32_t sound = replica->view.heard_mask & find_in_stage(replica, MTU_PATH_IDLE) &
                     ~mtu_probe_find_lossy(replica);
    return is_quorum(replica, sound) || is_stuck_towards(replica, seat);
}

/*
 * True if the large frame may be sent now, although its loss would block the link's heartbeats. A
 * link that stays in use is tested only until it is reported, and while others carry a quorum.
 */
static bool may_pad(const struct replica *replica, uint32_t seat)
{
    if (is_cut(replica, seat) || is_stuck_towards(replica, seat)) {
        return true;
    }
    uint32_t open = (replica->view.heard_mask & find_in_stage(replica, MTU_PATH_IDLE)) |
                    find_in_stage(replica, MTU_PATH_PADDING);
    return replica->paths[seat].losses < REPORTED_LOSSES &&
           is_quorum(replica, open & ~(1u << seat));
}

/* ---- sending ---- */

/* Sends the test's large frame. It is a refusal for boot 0, which every release ignores. */
static void send_padding(struct replica *replica, uint32_t seat)
{
    struct wire_refused *refused = &replica->forwarding.refused;
    refused->from = replica->settings.core.seat;
    refused->to = seat;
    refused->cluster_id = paxos_config_of(replica->core)->cluster_id;
    refused->boot = refused->sequence = 0;
    refused->status = CS_NO_LEADER;
    refused->request_count = PADDING_IDS;
    memset(refused->request_ids, UINT8_MAX, PADDING_IDS * sizeof refused->request_ids[0]);
    wire_pack_refused(&replica->output.frame, refused);
    refused->request_count = 0;
    replica->callbacks.send_urgent(replica->callbacks.context, seat,
                                   view_of_buffer(&replica->output.frame));
}

/*
 * Sends the next marker, after the large frame if that is due. The peer echoes the round number,
 * which therefore carries the attempt and the flags.
 */
static void send_marker(struct replica *replica, uint32_t seat)
{
    struct mtu_path *path = &replica->paths[seat];
    uint64_t flags = 0;
    if (path->stage == MTU_PATH_PADDING) {
        send_padding(replica, seat);
        flags = path->spreads ? FLAG_PADDED | FLAG_SPREADS : FLAG_PADDED;
        path->stage = MTU_PATH_WAITING;
    }
    struct paxos_message marker = {0};
    paxos_stamp(replica->core, PAXOS_HEARTBEAT, seat, &marker);
    marker.heartbeat.round = ROUND_OF_TEST | path->attempt << FLAG_BITS | flags;
    output_send(replica, &marker);
    path->next_ms = replica->now_ms + MARKER_MS;
}

/* Sends the markers that are due. Ends a test at its deadline, or if the peer left or restarted. */
void mtu_probe_tick(struct replica *replica)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        struct mtu_path *path = &replica->paths[seat];
        if (path->stage == MTU_PATH_IDLE || replica->halt != PAXOS_HALT_NONE) {
            continue;
        }
        if (replica->now_ms >= path->until_ms || !mask_has(replica->view.peers, seat) ||
            path->boot != paxos_member_of(replica->core, seat).boot) {
            end_test(path);
        } else if (replica->now_ms >= path->next_ms &&
                   (path->stage != MTU_PATH_PADDING || may_pad(replica, seat))) {
            send_marker(replica, seat);
        }
    }
}

/* ---- receiving ---- */

/*
 * Counts a lost large frame. Either end may be at fault, and idle links show nothing. So all nodes
 * test theirs, unless a leader serves this node without the failed link: the tests would only
 * disturb it.
 */
static void note_loss(struct replica *replica, uint32_t seat)
{
    struct mtu_path *path = &replica->paths[seat];
    uint32_t leader = replica->view.leader_seat;
    path->losses++;
    path->spreads = false;
    path->next_ms = replica->now_ms + RECONNECT_MS;
    if (path->losses == 1 && (leader == NO_SEAT || leader == seat)) {
        test_links(replica, ~mtu_probe_find_lossy(replica), true);
    }
    if (path->losses >= REPORTED_LOSSES) {
        path->reported_until_ms = replica->now_ms + REPORT_MS;
    }
}

/*
 * Handles the echo of a marker. That of the padded marker proves the link sound. Any other shows
 * that the peer is up, and that a large frame sent before it was lost; a new attempt follows.
 */
static void take_response(struct replica *replica, uint32_t seat, uint64_t round)
{
    struct mtu_path *path = &replica->paths[seat];
    if ((round & ~ROUND_OF_TEST) >> FLAG_BITS != path->attempt) {
        return;
    }
    if ((round & FLAG_PADDED) != 0) {
        path->reported_until_ms = 0;
        path->passed_ms = replica->now_ms;
        end_test(path);
        return;
    }
    if (path->losses == 0) {
        path->until_ms = replica->now_ms + TEST_MS;
    }
    if (path->stage == MTU_PATH_WAITING) {
        note_loss(replica, seat);
    }
    path->stage = MTU_PATH_PADDING;
    path->attempt++;
}

/*
 * Filters each incoming message; false hides it from the core. Echoes of markers are consumed here.
 * Other messages over a cut link are dropped, because its heartbeats would make the election rely
 * on a link that cannot carry entries.
 */
bool mtu_probe_admit(struct replica *replica, const struct paxos_message *message)
{
    if (message->from >= PAXOS_MEMBERS_MAX) {
        return true;
    }
    const struct mtu_path *path = &replica->paths[message->from];
    bool is_tested = path->stage != MTU_PATH_IDLE && message->boot == path->boot;
    if (!mtu_probe_is_marker(message)) {
        return !is_tested || !is_cut(replica, message->from);
    }
    if (message->type == PAXOS_HEARTBEAT) {
        if ((round_of(message) & FLAG_SPREADS) != 0) {
            test_links(replica, UINT32_MAX, false);
        }
        return true; // even across a cut: the peer's test needs the response
    }
    if (is_tested) {
        take_response(replica, message->from, round_of(message));
    }
    return false;
}

bool mtu_probe_is_deciding(const struct replica *replica, uint32_t seat)
{
    enum mtu_path_stage stage = replica->paths[seat].stage;
    return stage == MTU_PATH_PADDING ? may_pad(replica, seat) : stage != MTU_PATH_IDLE;
}

/* True if a large frame would probably be lost now, so that large writes are better refused. */
bool mtu_probe_is_losing(const struct replica *replica, uint32_t seat)
{
    const struct mtu_path *path = &replica->paths[seat];
    return (path->losses > 0 || replica->now_ms < path->reported_until_ms) &&
           replica->now_ms < path->closed_ms + LOSING_MS;
}

/* The mask of the peers whose links have lately lost several large frames; operators are warned. */
uint32_t mtu_probe_find_lossy(const struct replica *replica)
{
    uint32_t mask = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        bool is_lossy = replica->now_ms < replica->paths[seat].reported_until_ms;
        mask |= (uint32_t)is_lossy << seat;
    }
    return mask & replica->view.peers;
}
