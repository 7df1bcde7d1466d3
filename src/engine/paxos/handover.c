#include "engine/paxos/core.h"
#include "engine/paxos/timers.h"

/* When a leader resigns (E6), and how it hands over to its transferee (E8). */

/*
 * Delays the next handover, twice as long each time, after one has failed: no node took over, or
 * this node leads again. In a star topology only the center can lead. If it retried immediately,
 * the cluster would rarely have a leader (E8).
 */
void handover_pause(struct paxos_core *core)
{
    MARK(E8);
    struct election *election = &core->election;
    uint64_t pause_ms = 2 * election->handover_pause_ms;
    pause_ms = pause_ms > HANDOVER_PAUSE_MS ? pause_ms : HANDOVER_PAUSE_MS;
    pause_ms = pause_ms < HANDOVER_PAUSE_MAX_MS ? pause_ms : HANDOVER_PAUSE_MAX_MS;
    election->has_handed_over = false;
    election->handover_pause_ms = pause_ms;
    election->handover_again_ms = core->now_ms + pause_ms;
}

void leader_end_handover(struct paxos_core *core)
{
    core->election.has_handed_over = false;
    core->election.handover_pause_ms = 0;
    core->election.handover_again_ms = 0;
}

/* True if the peer may lead, has acknowledged the log up to this slot, and is still connected. */
static bool is_fit(const struct paxos_core *core, uint32_t member, cs_slot slot)
{
    const struct peer *peer = &core->peers[member];
    uint32_t heard = core->election.heard_now | core->election.heard_last;
    return member != core->settings.member_index && peer->is_streaming &&
           peer->has_acked && peer->acked >= slot && (heard >> member & 1u) != 0 &&
           peer->link.answers_until_ms != 0 && peer->reply.disk_us != UINT32_MAX &&
           mask_has(known_members_voters(core), member);
}

/* The peer with the fastest disk among those that have all decided slots, or NO_MEMBER. */
static uint32_t best_transferee(const struct paxos_core *core)
{
    uint32_t best = NO_MEMBER;
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (is_fit(core, member, core->log.decided) &&
            (best == NO_MEMBER ||
             core->peers[member].reply.disk_us < core->peers[best].reply.disk_us)) {
            best = member;
        }
    }
    return best;
}

static void start_handover(struct paxos_core *core, uint32_t target)
{
    struct proposer *proposer = &core->proposer;
    // One handover runs at a time, to another voter (E8).
    CHECK(proposer->handover_target == NO_MEMBER);
    CHECK(target != core->settings.member_index);
    CHECK(mask_has(known_members_voters(core), target));
    proposer->handover_target = target;
    proposer->handover_began_ms = core->now_ms;
    proposer->handover_sent_ms = 0;
    core_trace(core, PAXOS_TRACE_HANDOVER, target, proposer->ballot, core->log.length);
}

static bool has_waited(const struct paxos_core *core, uint64_t wait_ms)
{
    return core->log.length > core->log.decided &&
           core->now_ms >= core->proposer.commit_progress_ms + wait_ms;
}

bool leader_is_stalled(const struct paxos_core *core)
{
    return has_waited(core, core->settings.stall_ms);
}

/* How often this node has resigned over a stall since the last slot was decided, up to a limit. */
static uint32_t count_stall_doublings(const struct paxos_core *core)
{
    const struct election *election = &core->election;
    return election->stalled_decided == core->log.decided ? election->stall_doublings : 0;
}

/*
 * Counts a resignation, so that should_give_up() waits twice as long if the same slot stalls again.
 */
static void note_given_up(struct paxos_core *core)
{
    struct election *election = &core->election;
    uint32_t doublings = count_stall_doublings(core);
    election->stalled_decided = core->log.decided;
    election->stall_doublings = doublings + (doublings < STALL_DOUBLINGS_MAX);
}

/* The time that slow links may need for the first undecided slot, if they are what it waits for. */
static uint64_t find_transfer_ms(const struct paxos_core *core)
{
    const struct slot_log *log = &core->log;
    return log->durable > log->decided
               ? log_record(log, log->decided + 1)->entry.payload_bytes /
                     TIMERS_SLOW_BYTES_PER_MS
               : 0;
}

/*
 * True if nothing was decided for so long that the leader should resign. Each new ballot makes a
 * voter begin its adoption of the log again (A2), so with a slow link two leaders could hand over
 * to each other forever. While a voter is adopting, the wait therefore doubles with each
 * resignation (E6).
 */
static bool should_give_up(const struct paxos_core *core)
{
    uint32_t adopting = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        adopting |= (uint32_t)(peer->is_streaming && !peer->has_acked) << member;
    }
    bool is_patient = (adopting & known_members_voters(core) & election_heard(core)) != 0;
    uint32_t doublings = is_patient ? count_stall_doublings(core) : 0;
    return has_waited(core, (paxos_stall_ms(core) << doublings) + find_transfer_ms(core));
}

static void maybe_resign(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    uint32_t transferee = best_transferee(core);
    if (transferee == NO_MEMBER || proposer->handover_target != NO_MEMBER) {
        return; // without a transferee the leader stays (E6)
    }
    if (!core->election.is_happy && !core->election.is_resigning) {
        return; // the transferee could depose the majority's new leader (E6)
    }
    bool is_pausing = core->now_ms < core->election.handover_again_ms;
    // A leader with a full disk refuses writes for which the others have free space.
    bool is_burdened =
        (core->disk.is_full || sync_times_is_outrun(core, transferee)) && !is_pausing;
    // A transferee that lacks the stalled slot could take over only once the stall has ended.
    bool gives_up =
        core->peers[transferee].acked > core->log.decided && should_give_up(core);
    if (gives_up) {
        note_given_up(core);
    }
    if (gives_up || is_burdened || core->election.is_resigning) {
        core->election.cool_until_ms = core->now_ms + COOL_DOWN_MS;
        start_handover(core, transferee);
    }
}

/* Asks the transferee to take over once it has the whole log, for up to the stall time (E8). */
void handover_continue(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    uint32_t target = proposer->handover_target;
    if (target == NO_MEMBER) {
        return;
    }
    CHECK(core->role == PAXOS_LEADER); // a handover ends with the leadership
    if (core->now_ms >=
        proposer->handover_began_ms + paxos_member_stall_ms(core, target)) {
        handover_pause(core);
        proposer->handover_target = NO_MEMBER;
        return;
    }
    if (core->peers[target].acked == core->log.length &&
        core->now_ms >= proposer->handover_sent_ms + ASK_AGAIN_MS) {
        struct paxos_message *message = core_send_now(core, PAXOS_HANDOVER, target);
        message->ballot = proposer->ballot;
        message->handover.target = target;
        proposer->handover_sent_ms = core->now_ms;
        core->election.has_handed_over = true;
    }
}

void leader_resign(struct paxos_core *core)
{
    if (core->role == PAXOS_LEADER) {
        maybe_resign(core);
        handover_continue(core);
    }
}

/*
 * A client has chosen this transferee. Under load slower followers always lack some decided slots,
 * so it may lag by one window: it catches up while the leader proposes nothing (E8).
 */
static void hand_over_to(struct paxos_core *core, uint32_t transferee)
{
    cs_slot length = core->log.length;
    uint64_t window = core->settings.window_entries;
    bool is_free = core->proposer.handover_target == NO_MEMBER &&
                   core->now_ms >= core->election.handover_again_ms;
    if (is_free && mask_has(member_health_probe(core), transferee) &&
        is_fit(core, transferee, length > window ? length - window : 0)) {
        start_handover(core, transferee);
        handover_continue(core);
    }
}

void leader_step_aside(struct paxos_core *core)
{
    uint32_t transferee = best_transferee(core);
    if (transferee != NO_MEMBER) {
        hand_over_to(core, transferee);
    }
}

void leader_hand_over(struct paxos_core *core, uint32_t transferee)
{
    uint32_t leader = core_member_of(core, core->election.leader);
    if (transferee >= core->index_count) {
        return;
    }
    if (core->role == PAXOS_LEADER) {
        hand_over_to(core, transferee);
    } else if (core->role == PAXOS_FOLLOWER && leader != NO_MEMBER &&
               leader != transferee && leader != core->settings.member_index) {
        // The leader treats a Handover with another node as target as a request.
        struct paxos_message *message = core_send_now(core, PAXOS_HANDOVER, leader);
        message->ballot = core->election.leader;
        message->handover.target = transferee;
    }
}

void leader_receive_handover(struct paxos_core *core, const struct paxos_message *message)
{
    if (core->role == PAXOS_LEADER &&
        ballot_equal(message->ballot, core->proposer.ballot)) {
        leader_hand_over(core, message->handover.target);
        return;
    }
    bool is_leaders = core->role == PAXOS_FOLLOWER &&
                      ballot_equal(message->ballot, core->promised) &&
                      core_member_of(core, message->ballot) == message->from &&
                      message->handover.target == core->settings.member_index;
    if (is_leaders && election_is_eligible(core)) {
        proposer_take_over(core);
    }
}
