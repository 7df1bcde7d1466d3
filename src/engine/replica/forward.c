/*
 * forward.c - a follower forwards its writes to the leader, which queues them beside its own or
 * refuses them.
 *
 * Commands are not idempotent, and the network may lose, duplicate and delay frames. So a FORWARD
 * frame is accepted at most once, and a refusal is always true:
 *   - A leader accepts a frame only under the ballot that the frame names. Only one run of a
 *     process leads under a ballot (E7), so no later run accepts the frame again.
 *   - Within that run it accepts a frame only if it is newer than all earlier ones of the sender.
 *     Once it has lost track of these, it ignores the member's frames of all ballots so far.
 *   - It refuses a frame only if it sees it for the first time, and the frame's ballot is above
 *     this node's promise at its start. No earlier run can have led under such a ballot. Until the
 *     startup check has passed, that promise is unknown, because the disk may have gone back in
 *     time (G2); nothing is refused then.
 *   - It refuses the frames of a member that may have slept, because they may be old (X10).
 *   - Commands that are still queued when a leadership ends are refused, not proposed later.
 *   - A follower may repeat a frame, with its number. It puts a write into a new frame only if the
 *     old one was refused or can no longer be applied (inflight.c). Any other write waits until it
 *     is applied, or has an unknown outcome at its deadline.
 */
#include "base/check.h"
#include "base/extremes.h"
#include "base/sleep.h"
#include "engine/kv/store/teams.h"
#include "engine/paxos/member_health.h"
#include "engine/paxos/timers.h"
#include "engine/replica/internal.h"

/* ---- the follower ---- */

static bool may_forward(const struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    const struct forwarding *forwarding = &replica->forwarding;
    bool is_held = replica->now_ms < forwarding->hold_until_ms &&
                   ballot_is(forwarding->ballot, view->leader);
    return view->role == PAXOS_FOLLOWER && view->leader_index != NO_MEMBER &&
           view->leader_index != replica->settings.core.member_index && !is_held;
}

/*
 * Sends a new or repeated FORWARD frame to the leader, and restarts the wait before a repetition.
 * The wait grows with the size: an open connection loses nothing, and copies fill a slow link.
 */
static void send_frame(struct replica *replica, uint64_t sequence, struct cs_view batch)
{
    struct forwarding *forwarding = &replica->forwarding;
    CHECK(replica->view.role == PAXOS_FOLLOWER);
    CHECK(replica->view.leader_index != NO_MEMBER);
    CHECK(sequence <= forwarding->sequence);
    const struct wire_forward forward = {
        .from = replica->settings.core.member_index,
        .to = replica->view.leader_index,
        .cluster_id = paxos_config_of(replica->core)->cluster_id,
        .boot = replica->settings.core.boot,
        .sequence = sequence,
        .ballot = replica->view.leader,
        .batch = batch,
    };
    if (batch.bytes >= TIMERS_LARGE_BYTES) {
        output_send_marker(replica, forward.to, PAXOS_ROUND_NOTICE); // E9
    }
    wire_pack_forward(&replica->output.frame, &forward);
    output_send_frame(replica, forward.to);
    forwarding->overdue_ms = replica->now_ms + replica->settings.core.resend_ms +
                             batch.bytes / TIMERS_SLOW_BYTES_PER_MS;
}

/* Sends one frame with as much of the queue as fits. An empty queue makes an empty batch. */
static void send_forward(struct replica *replica)
{
    struct forwarding *forwarding = &replica->forwarding;
    struct write_pack pack = write_queue_pack(&replica->writes, &replica->settings);
    forwarding->sequence++;
    forwarding->ballot = replica->view.leader;
    for (uint32_t i = 0; i < pack.count; i++) {
        struct write_item *item = TAILQ_FIRST(&replica->writes.items);
        write_queue_remove(&replica->writes, item);
        item->sequence = forwarding->sequence;
        inflight_add(&replica->inflight, item, WRITE_SENT, forwarding->ballot);
    }
    send_frame(replica, forwarding->sequence, pack.payload);
}

void forward_queue(struct replica *replica)
{
    CHECK(replica->writes.foreign_count == 0);
    if (!may_forward(replica)) {
        return;
    }
    while (!TAILQ_EMPTY(&replica->writes.items)) {
        send_forward(replica);
    }
}

/*
 * Sends the last unanswered frame again, because no later frame will reveal its loss. It keeps its
 * number, so a leader that already has it ignores it.
 */
static void repeat_last(struct replica *replica)
{
    struct batch_builder *batch = &replica->writes.builder;
    uint64_t sequence =
        inflight_pack_last(&replica->inflight, replica->view.leader, batch);
    if (sequence != 0) {
        send_frame(replica, sequence, batch_seal(batch));
    }
}

/*
 * Since when the connection that carries writes to the leader has been in doubt: it closed, and no
 * marker has returned over it. UINT64_MAX: it works. Heartbeats have another connection, so they
 * cannot show this.
 */
uint64_t forward_disconnected_ms(const struct replica *replica)
{
    const struct forwarding *forwarding = &replica->forwarding;
    uint32_t leader = replica->view.leader_index;
    bool is_probed = leader != NO_MEMBER &&
                     ballot_is(forwarding->probed, replica->view.leader) &&
                     !paxos_is_drained(replica->core, leader, replica->closed_ms[leader]);
    return is_probed ? forwarding->probed_ms : UINT64_MAX;
}

/*
 * Probes the connection to the leader, and repeats a lost frame so that its writes do not time out.
 * A marker, a heartbeat that queues behind the frames, must return first (A11): until then the link
 * may only be slow, or still down.
 */
void forward_check_link(struct replica *replica)
{
    struct forwarding *forwarding = &replica->forwarding;
    uint32_t leader = replica->view.leader_index;
    if (replica->now_ms < forwarding->check_ms || !may_forward(replica) ||
        !paxos_member_of(replica->core, leader).is_answering) {
        return;
    }
    forwarding->check_ms = replica->now_ms + replica->settings.core.resend_ms;
    if (!output_is_overdue(replica, leader, replica->closed_ms[leader])) {
        forwarding->overdue_ms = smaller(forwarding->overdue_ms, forwarding->check_ms);
        if (!ballot_is(forwarding->probed, replica->view.leader)) {
            forwarding->probed = replica->view.leader;
            forwarding->probed_ms = replica->now_ms;
        }
        return;
    }
    forwarding->probed = (struct paxos_ballot){};
    if (replica->inflight.count > 0 &&
        output_is_overdue(replica, leader, forwarding->overdue_ms)) {
        repeat_last(replica);
    }
}

bool forward_ask_slot(struct replica *replica)
{
    bool may_ask = TAILQ_EMPTY(&replica->writes.items) && may_forward(replica);
    if (may_ask) {
        send_forward(replica);
    }
    return may_ask;
}

/*
 * Puts a refused write back into the queue: it was not proposed, and never will be. The same leader
 * would refuse it again, so it waits for a heartbeat, or until another ballot leads.
 */
static void requeue(struct replica *replica, struct write_item *item)
{
    struct forwarding *forwarding = &replica->forwarding;
    write_queue_push(&replica->writes, item);
    forwarding->hold_until_ms = replica->now_ms + replica->settings.core.heartbeat_ms;
}

void forward_receive_refusal(struct replica *replica, const struct wire_refused *refused)
{
    if (refused->boot != replica->settings.core.boot) {
        return; // meant for an earlier run of this node
    }
    for (uint32_t i = 0; i < refused->request_count; i++) {
        struct write_item *item =
            inflight_find(&replica->inflight, refused->request_ids[i]);
        if (item == nullptr || item->state != WRITE_SENT ||
            item->sequence != refused->sequence) {
            continue;
        }
        inflight_forget(&replica->inflight, item);
        if (refused->status == CS_OVERLOADED || refused->status == CS_DISK_FULL ||
            refused->status == CS_MEMORY_FULL || refused->status == CS_QUOTA_EXCEEDED) {
            replica->observer.write_refused(replica->observer.context,
                                            refused->request_ids[i], refused->status);
        } else {
            requeue(replica, item);
        }
    }
}

/* ---- the leader ---- */

static void
start_refusal(struct replica *replica, uint32_t member, uint64_t boot, uint64_t sequence)
{
    struct wire_refused *refused = &replica->forwarding.refused;
    refused->from = replica->settings.core.member_index;
    refused->to = member;
    refused->cluster_id = paxos_config_of(replica->core)->cluster_id;
    refused->boot = boot;
    refused->sequence = sequence;
    refused->request_count = 0;
}

static void add_refused(struct replica *replica, uint64_t request_id)
{
    struct wire_refused *refused = &replica->forwarding.refused;
    CHECK(refused->request_count < WIRE_FORWARD_COMMANDS_MAX);
    refused->request_ids[refused->request_count] = request_id;
    refused->request_count++;
}

/* Does nothing if no request was added. */
static void send_refusal(struct replica *replica, enum cs_status status)
{
    struct wire_refused *refused = &replica->forwarding.refused;
    if (refused->request_count > 0) {
        refused->status = status;
        wire_pack_refused(&replica->output.frame, refused);
        output_send_frame(replica, refused->to);
        refused->request_count = 0;
    }
}

/* True if all commands decode and originate from the sender. */
static bool is_well_formed(const struct wire_forward *forward, uint32_t *out_count)
{
    struct reader reader = {};
    if (!batch_open(forward->batch, &reader, out_count) ||
        *out_count > WIRE_FORWARD_COMMANDS_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < *out_count; i++) {
        struct command_origin origin = {};
        struct command command = {};
        if (!batch_take(&reader, &origin, &command) ||
            origin.member_index != forward->from || origin.boot != forward->boot) {
            return false;
        }
    }
    return reader_end(&reader);
}

/*
 * True at most once for each frame, and only during the sender's run that sent it. The core knows
 * the boot number of that run. It falls when the index gets another contact, and an earlier contact
 * may return (Z5) with frames that were seen before. A leader takes a new ballot whenever it loses
 * a contact, so no frame that it could accept is ignored for that.
 */
static bool is_new_frame(struct replica *replica, const struct wire_forward *forward)
{
    struct origin_seen *seen = &replica->forwarding.seen[forward->from];
    if (forward->boot != paxos_member_of(replica->core, forward->from).boot) {
        return false;
    }
    if (forward->boot < seen->boot) {
        seen->forgotten = seen->highest;
    }
    if (forward->boot != seen->boot) {
        seen->boot = forward->boot;
        seen->sequence = 0;
    }
    if (forward->sequence <= seen->sequence ||
        paxos_ballot_compare(forward->ballot, seen->forgotten) <= 0) {
        return false;
    }
    seen->sequence = forward->sequence;
    if (paxos_ballot_compare(forward->ballot, seen->highest) > 0) {
        seen->highest = forward->ballot;
    }
    return true;
}

/* A large write counts as several places, because the queue also limits bytes. */
static uint32_t count_places(const struct replica *replica, const struct write_item *item)
{
    const struct replica_settings *settings = &replica->settings;
    const uint64_t place_bytes =
        1 + settings->request_bytes_waiting_max / settings->requests_waiting_max;
    return kv_has_teams(replica->kv) ? (uint32_t)(1 + item->command_bytes / place_bytes)
                                     : 0;
}

/*
 * Queues the frame's commands. Refuses those whose team has used up its share of the queue (B7),
 * and those for which disk or memory has no space.
 */
static void take_commands(struct replica *replica, const struct wire_forward *forward)
{
    struct forwarding *forwarding = &replica->forwarding;
    struct reader reader = {};
    uint32_t count = 0;
    CHECK(batch_open(forward->batch, &reader, &count));
    // The queue holds forwarded commands of only one ballot, which is this node's own.
    CHECK(ballot_is(forward->ballot, replica->view.promised));
    CHECK(replica->writes.foreign_count == 0 ||
          ballot_is(forwarding->taken_ballot, forward->ballot));
    forwarding->taken_ballot = forward->ballot;
    if (count == 0) {
        replica->inflight.slot_members |= 1u << forward->from;
    }
    start_refusal(replica, forward->from, forward->boot, forward->sequence);
    enum cs_status refusal = CS_OK; // of the requests that are added so far
    for (uint32_t i = 0; i < count; i++) {
        struct command_origin origin = {};
        struct command command = {};
        CHECK(batch_take(&reader, &origin, &command));
        const uint64_t team = kv_team_of_user(replica->kv, command.user);
        enum cs_status status = fair_table_admits(&replica->writes.foreign_places, team,
                                                  replica->settings.requests_waiting_max)
                                    ? replica_check_space(replica, &command)
                                    : CS_OVERLOADED;
        status = status == CS_MEMORY_FULL && !replica->has_space ? CS_DISK_FULL : status;
        if (status != CS_OK) {
            if (status != refusal) {
                send_refusal(replica, refusal);
                refusal = status;
            }
            add_refused(replica, origin.request_id);
            continue;
        }
        struct write_item *item = write_quota_new_item(replica, &origin, &command);
        item->is_foreign = true;
        item->sequence = forward->sequence;
        item->team = team;
        item->place_count = count_places(replica, item);
        write_queue_push(&replica->writes, item);
    }
    send_refusal(replica, refusal);
}

static void refuse_commands(struct replica *replica,
                            const struct wire_forward *forward,
                            enum cs_status status)
{
    struct reader reader = {};
    uint32_t count = 0;
    CHECK(batch_open(forward->batch, &reader, &count));
    start_refusal(replica, forward->from, forward->boot, forward->sequence);
    for (uint32_t i = 0; i < count; i++) {
        struct command_origin origin = {};
        struct command command = {};
        CHECK(batch_take(&reader, &origin, &command));
        add_refused(replica, origin.request_id);
    }
    send_refusal(replica, status);
}

void forward_receive(struct replica *replica, const struct wire_forward *forward)
{
    uint32_t count = 0;
    if (!is_well_formed(forward, &count)) {
        replica->stats.frames_dropped++;
        return;
    }
    if (!is_new_frame(replica, forward)) {
        return;
    }
    forward_refuse_orphans(replica);
    const struct replica_settings *settings = &replica->settings;
    const struct write_queue *queue = &replica->writes;
    uint64_t replied_ms = paxos_member_of(replica->core, forward->from).replied_ms;
    bool is_awake = replica->now_ms < replied_ms + SLEEP_MS;
    bool is_led = replica_is_candidate(replica) && !replica->is_stopping && is_awake &&
                  ballot_is(forward->ballot, replica->view.promised);
    bool is_promise_known = replica->view.role >= PAXOS_FOLLOWER;
    bool is_full = !kv_has_teams(replica->kv) &&
                   (queue->foreign_count + count > settings->requests_waiting_max ||
                    queue->foreign_bytes + forward->batch.bytes >
                        settings->request_bytes_waiting_max);
    if (is_led && !is_full) {
        take_commands(replica, forward);
    } else if (is_led) {
        refuse_commands(replica, forward, CS_OVERLOADED);
    } else if (is_promise_known &&
               paxos_ballot_compare(forward->ballot,
                                    replica->forwarding.promised_at_start) > 0) {
        refuse_commands(replica, forward, CS_NO_LEADER);
    }
}

void forward_refuse_all(struct replica *replica)
{
    struct write_item *item =
        replica->writes.foreign_count > 0 ? TAILQ_FIRST(&replica->writes.items) : nullptr;
    struct wire_refused *refused = &replica->forwarding.refused;
    refused->request_count = 0;
    while (item != nullptr) {
        struct write_item *next = TAILQ_NEXT(item, in_queue);
        if (item->is_foreign) {
            const struct command_origin *origin = &item->origin;
            // Adjacent items of one frame share a refusal.
            if (refused->request_count == 0 || refused->to != origin->member_index ||
                refused->boot != origin->boot || refused->sequence != item->sequence) {
                send_refusal(replica, CS_NO_LEADER);
                start_refusal(replica, origin->member_index, origin->boot,
                              item->sequence);
            }
            add_refused(replica, origin->request_id);
            write_queue_remove(&replica->writes, item);
            write_quota_end_item(replica, &item);
        }
        item = next;
    }
    CHECK(replica->writes.foreign_count == 0);
    send_refusal(replica, CS_NO_LEADER);
}

void forward_refuse_orphans(struct replica *replica)
{
    bool is_led = replica_is_candidate(replica) &&
                  ballot_is(replica->forwarding.taken_ballot, replica->view.promised);
    if (!is_led) {
        forward_refuse_all(replica);
    }
}
