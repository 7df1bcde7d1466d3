#include "base/extremes.h"
#include "engine/paxos/core.h"
#include "engine/paxos/member_health.h"
#include "engine/paxos/timers.h"

/*
 * Ballot leader election (E0-E12): heartbeat rounds and the evaluation of their replies. It decides
 * which node tries to lead. Safety never depends on it.
 */

enum {
    HEAD_START_ROUNDS = 3, // E4: for a node to take over and be heard
    ASIDE_ROUNDS = 12,     // E5: for each voter that can store
    QUIET_SLOTS = 3,       // E12: between long rounds: an empty slot and two renewals
    SKIPPED_ROUNDS = 10,   // E12: a follower asks all its peers within so many
};

static bool is_candidate(const struct paxos_core *core)
{
    return core->role == PAXOS_PREPARING || core->role == PAXOS_LEADER;
}

bool election_is_eligible(const struct paxos_core *core)
{
    const struct election *election = &core->election;
    return core->role >= PAXOS_FOLLOWER && !election->is_resigning &&
           !members_abstains(core) && !core->is_behind && core->pull.slot == 0 &&
           known_members_has_vote(core) && core->now_ms >= election->cool_until_ms &&
           !sync_times_is_late(core);
}

/* Follows the largest ballot that a node claims as its own (E1). */
static void follow_largest(struct paxos_core *core)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        if (peer->has_replied && peer->reply.my_ballot.round > 0 &&
            peer->reply.my_ballot.epoch == core->config.epoch &&
            ballot_less(core->election.leader, peer->reply.my_ballot)) {
            core->election.leader = peer->reply.my_ballot;
        }
    }
}

/*
 * The followed ballot may be orphaned: its node announced it in a heartbeat and crashed before
 * sending Prepare. Another node may then have been elected with a smaller ballot. If no node claims
 * the followed ballot and a happy node claims the one promised here, follow the latter. Otherwise
 * this node would stay leaderless while all others are happy (E1).
 */
static void return_to_promised(struct paxos_core *core)
{
    struct election *election = &core->election;
    bool is_led = false;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        if (peer->has_replied && ballot_equal(peer->reply.my_ballot, election->leader)) {
            return;
        }
        is_led = is_led || (peer->has_replied && peer->reply.happy &&
                            ballot_equal(peer->reply.my_ballot, core->promised));
    }
    if (is_led && core->role == PAXOS_FOLLOWER &&
        election->unhappy_rounds >= TAKEOVER_ROUNDS &&
        ballot_less(core->promised, election->leader)) {
        MARK(E1);
        election->leader = core->promised;
    }
}

/*
 * True if entries of the best log are still in flight (A11), and giving up has not helped before.
 * Each new ballot requests them again, so on a slow link no ballot would ever get them (E2).
 */
static bool must_await_entries(const struct paxos_core *core, uint64_t waited_ms)
{
    const struct proposer *proposer = &core->proposer;
    bool was_lost = proposer->fetch_sent_ms > proposer->progress_ms;
    return proposer->phase == PHASE_FETCH && !proposer->fetch_waits && !was_lost &&
           proposer->earlier_length > core->log.decided &&
           waited_ms < (uint64_t)core->settings.stall_ms << STALL_DOUBLINGS_MAX;
}

/* Phase 1 waits for this node's disk, too, unless other nodes would be much faster (E10). */
static bool is_phase_one_stalled(const struct paxos_core *core)
{
    const struct proposer *proposer = &core->proposer;
    CHECK(core->role == PAXOS_PREPARING);
    CHECK(proposer->progress_ms <= core->now_ms);
    uint64_t waited_ms = core->now_ms - proposer->progress_ms;
    if (proposer->phase == PHASE_FETCH &&
        !mask_has(election_heard(core), proposer->best_member)) {
        return waited_ms >= core->settings.stall_ms; // no disk explains this wait
    }
    return waited_ms >= paxos_stall_ms(core) && !must_await_entries(core, waited_ms) &&
           (sync_times_is_late(core) ||
            waited_ms >= paxos_member_stall_ms(core, core->settings.member_index));
}

/* A leader or preparing node is happy while a quorum supports its ballot (E2). */
static bool is_candidate_happy(const struct paxos_core *core)
{
    CHECK(is_candidate(core));
    CHECK(ballot_equal(core->election.my_ballot, core->proposer.ballot));
    uint32_t support = 1u << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        bool supports = peer->has_replied && !peer->reply.recovering &&
                        !ballot_less(core->election.my_ballot, peer->reply.leader) &&
                        !ballot_less(core->election.my_ballot, peer->reply.promised);
        support |= (uint32_t)supports << member;
    }
    uint32_t voters = known_members_voters(core);
    return core->role == PAXOS_LEADER ? quorum_accepts(voters, support)
                                      : quorum_promises(core, voters, support);
}

/* Any other node is happy while a happy node claims the ballot that it follows (E3). */
static bool is_follower_happy(const struct paxos_core *core)
{
    if (ballot_less(core->election.leader, core->promised)) {
        return false;
    }
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        if (peer->has_replied && peer->reply.happy &&
            ballot_equal(peer->reply.my_ballot, core->election.leader)) {
            return true;
        }
    }
    return false;
}

static void judge_happiness(struct paxos_core *core)
{
    struct election *election = &core->election;
    bool leads = is_candidate(core) &&
                 ballot_equal(election->leader, election->my_ballot) &&
                 ballot_equal(core->promised, election->my_ballot);
    election->is_happy = leads ? is_candidate_happy(core) : is_follower_happy(core);
    if (leads && core->role == PAXOS_PREPARING && is_phase_one_stalled(core)) {
        election->is_happy = false;
        uint64_t others =
            mask_count(known_members_voters(core) & known_members_peers(core));
        election->back_off_until_ms = core->now_ms + others * core->settings.stall_ms;
    }
    if (!leads && election->grace_rounds > 0) {
        election->grace_rounds--;
        election->is_happy = true;
    }
    election->unhappy_rounds = election->is_happy ? 0 : election->unhappy_rounds + 1;
}

/*
 * Of two candidates, the loser writes two promises in a row. On slow disks it is cheaper to give
 * each fit voter with a higher index a head start (E4).
 */
static uint32_t count_yielded_rounds(const struct paxos_core *core)
{
    uint32_t rounds = 0;
    for (uint32_t member = core->settings.member_index + 1; member < core->index_count;
         member++) {
        const struct peer *peer = &core->peers[member];
        if (peer->has_replied && !peer->reply.recovering &&
            peer->reply.disk_us != UINT32_MAX &&
            mask_has(known_members_voters(core), member)) {
            rounds += HEAD_START_ROUNDS;
        }
    }
    return sync_times_is_slow(core, core->settings.member_index) ? rounds : 0;
}

/*
 * A node whose links pass only heartbeats could outbid the others in every election. So the more
 * recently its phase 1 has stalled, the longer it waits, and the voters take turns (E4).
 */
static uint64_t count_back_off_rounds(const struct paxos_core *core)
{
    uint64_t until_ms = core->election.back_off_until_ms;
    uint64_t left_ms = until_ms > core->now_ms ? until_ms - core->now_ms : 0;
    return HEAD_START_ROUNDS *
           ((left_ms + core->settings.stall_ms - 1) / core->settings.stall_ms);
}

/* True if all nodes heard are unhappy and form a quorum (E4). */
static bool should_take_over(const struct paxos_core *core)
{
    uint64_t extra_rounds = count_yielded_rounds(core) + count_back_off_rounds(core);
    bool is_due = core->election.unhappy_rounds >= TAKEOVER_ROUNDS + extra_rounds;
    if (!is_due || !election_is_eligible(core)) {
        return false;
    }
    uint32_t unhappy = 1u << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        if (!peer->has_replied) {
            continue;
        }
        if (peer->reply.happy) {
            return false;
        }
        unhappy |= (uint32_t)!peer->reply.recovering << member;
    }
    return quorum_promises(core, known_members_voters(core), unhappy);
}

/*
 * True while a node that cannot store leaves an election to the voters that can (E5). They may be
 * unable to reach a quorum, so it waits only until each has had its turn and its back-off.
 */
static bool should_stand_aside(const struct paxos_core *core)
{
    uint32_t others = paxos_fit_members(core) & known_members_voters(core);
    return member_health_is_blocked(core) &&
           core->election.due_rounds <= ASIDE_ROUNDS * mask_count(others);
}

/*
 * True if the group is idle. Longer rounds then save most of an idle node's cost. A failure is
 * detected later, but no request is waiting. Resend timers, which are checked when rounds end, have
 * no work either.
 */
static bool is_idle(const struct paxos_core *core)
{
    const struct election *election = &core->election;
    return core->role >= PAXOS_FOLLOWER && core->role != PAXOS_PREPARING &&
           election->is_happy && election->grace_rounds == 0 &&
           election->idle_rounds >= IDLE_ROUNDS && !core->staging.is_active &&
           core->log.decided == core->log.length;
}

static uint32_t round_length_ms(struct paxos_core *core)
{
    const struct paxos_settings *settings = &core->settings;
    struct election *election = &core->election;
    if (election->fast_rounds > 0) {
        election->fast_rounds--;
        // A node without peers has no reply to wait for before it takes over.
        bool is_alone = known_members_peers(core) == 0 && !is_candidate(core);
        return is_alone ? 1 : settings->heartbeat_ms / FAST_DIVISOR + 1;
    }
    bool is_long = settings->idle_heartbeat_ms > settings->heartbeat_ms && is_idle(core);
    return is_long ? settings->idle_heartbeat_ms : settings->heartbeat_ms;
}

/* True for the events of a write, including those of an empty slot. */
static bool is_replication(const struct paxos_event *event)
{
    if (event->type == PAXOS_EVENT_MESSAGE) {
        return event->message->type == PAXOS_ACCEPT ||
               event->message->type == PAXOS_ACCEPTED;
    }
    return event->type == PAXOS_EVENT_PROPOSE;
}

void election_note_activity(struct paxos_core *core, const struct paxos_event *event)
{
    struct election *election = &core->election;
    uint64_t end_ms = core->now_ms + core->settings.heartbeat_ms;
    election->idle_rounds = 0;
    election->is_quiet = election->is_quiet && is_replication(event);
    if (election->round_end_ms > end_ms && core->settings.idle_heartbeat_ms > 0) {
        election->round_end_ms = end_ms;
    }
}

uint32_t election_heard(const struct paxos_core *core)
{
    const struct election *election = &core->election;
    return election->heard_now | election->heard_last | election->heard_before;
}

void election_count_heard(struct paxos_core *core, uint32_t period_ms)
{
    struct election *election = &core->election;
    // A short round does not show that a peer is silent: a period lasts at least one full round.
    if (core->now_ms >= election->heard_since_ms + period_ms) {
        election->heard_since_ms = core->now_ms;
        election->heard_before = election->heard_last;
        election->heard_last = election->heard_now;
        election->heard_now = 0;
    }
}

static void note_told(struct paxos_core *core, cs_slot decided)
{
    core->election.is_told = true;
    core->election.told_decided = decided;
}

/* A leader reports to itself while a quorum supports it. */
static void note_own_lead(struct paxos_core *core)
{
    if (core->election.asked_all_ms != core->election.round_began_ms) {
        return; // it began this round as a follower, with reused replies (E12)
    }
    if (core->role == PAXOS_LEADER && core->log.decided >= core->proposer.sync_length &&
        is_candidate_happy(core)) {
        note_told(core, core->log.decided);
        // Heartbeats need no disk, so the quorum may lack what a holder has acknowledged (R4).
        lag_note_proof(core, larger(core->log.decided, core->proposer.vote),
                       core->election.round_began_ms);
        log_time_confirm(core);
    }
}

static bool has_had_round(const struct election *election)
{
    return election->round % PAXOS_ROUNDS_PER_LEVEL != 0;
}

/* A quiet period begins with a long round, and outlasts a few slots while all nodes are happy. */
static void judge_quiet(struct paxos_core *core, uint32_t length_ms)
{
    struct election *election = &core->election;
    if (length_ms > core->settings.heartbeat_ms) {
        election->is_quiet = true;
        election->idle_length = core->log.length;
    }
    uint32_t happy = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        happy |= (uint32_t)(peer->has_replied && peer->reply.happy) << member;
    }
    election->is_quiet = election->is_quiet && election->is_happy &&
                         happy == known_members_peers(core) &&
                         core->log.length <= election->idle_length + QUIET_SLOTS;
}

/*
 * The mask of the peers whose last replies also count for the next round, which saves most
 * heartbeats of a quiet cluster (E12). It never includes the leader: that would delay a failover.
 */
static uint32_t find_skipped(const struct paxos_core *core, uint32_t length_ms)
{
    const struct paxos_settings *settings = &core->settings;
    const struct election *election = &core->election;
    // A leader's log time needs frequent replies (T3). A follower's peers must not seem down.
    uint32_t gap_max_ms = core->role == PAXOS_LEADER
                              ? settings->idle_heartbeat_ms + settings->heartbeat_ms
                              : SKIPPED_ROUNDS * settings->heartbeat_ms;
    if (!election->is_quiet ||
        core->now_ms + length_ms >= election->asked_all_ms + gap_max_ms) {
        return 0;
    }
    uint32_t followers =
        known_members_peers(core) & ~(1u << core_member_of(core, election->leader));
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(followers, member) &&
            core->peers[member].reply.decided != core->log.length) {
            return 0;
        }
    }
    return followers;
}

static void start_round(struct paxos_core *core)
{
    struct election *election = &core->election;
    uint32_t length_ms = round_length_ms(core);
    judge_quiet(core, length_ms);
    uint32_t skipped = find_skipped(core, length_ms);
    election->idle_rounds += election->idle_rounds < IDLE_ROUNDS;
    election->is_overtime = false;
    // Up to a tenth longer, so that two nodes do not keep taking over in lockstep.
    election->round_end_ms =
        core->now_ms + length_ms + core_draw(core, length_ms / 10 + 1);
    election_count_heard(core, core->settings.heartbeat_ms);
    election->heard_now |= skipped | skipped << HEARD_VOTERS;
    if (skipped != 0 && skipped == known_members_peers(core)) {
        log_time_note_skipped(core);
        return; // with no peer to ask, the last round goes on
    }
    // A late reply to an earlier process of this node must not match a round of this one (G6).
    election->round += has_had_round(election) ? 1 : 1 + (core->settings.nonce >> 32);
    election->round_began_ms = core->now_ms;
    election->asked_all_ms = skipped == 0 ? core->now_ms : election->asked_all_ms;
    for (uint32_t member = 0; member < core->index_count; member++) {
        core->peers[member].has_replied = mask_has(skipped, member);
        if (mask_has(known_members_peers(core) & ~skipped, member)) {
            core_send_now(core, PAXOS_HEARTBEAT, member)->heartbeat.round =
                election->round;
            round_trips_begin_round(core, member);
        }
    }
    note_own_lead(core); // a single node needs no reply
}

/*
 * The wait for connected peers that have not replied. A long one delays probes, log time and the
 * proof that the state is fresh, so it is spent only on the leader or a quorum (E13).
 */
static uint32_t find_least_wait_ms(const struct paxos_core *core, uint32_t replied)
{
    uint32_t leader = core_member_of(core, core->election.leader);
    bool has_enough = (leader == NO_MEMBER || mask_has(replied, leader)) &&
                      quorum_accepts(known_members_voters(core), replied);
    uint32_t long_ms = core->settings.patience_min_ms;
    uint32_t short_ms = TIMERS_PATIENCE_BEATS * core->settings.heartbeat_ms;
    return has_enough && short_ms < long_ms ? short_ms : long_ms;
}

/* The deadline of this round's wait for peers that are heard but slow to reply (E9). */
static uint64_t find_patience_ms(const struct paxos_core *core)
{
    uint32_t replied = 1u << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        replied |= (uint32_t)core->peers[member].has_replied << member;
    }
    uint32_t missing = election_heard(core) & ~replied;
    uint32_t wait_ms = round_trips_wait_ms(core, missing);
    bool is_connected = (missing & known_members_answering(core)) != 0;
    if (is_connected && wait_ms < find_least_wait_ms(core, replied)) {
        wait_ms = find_least_wait_ms(core, replied);
    }
    return core->election.round_began_ms + wait_ms;
}

void election_tick(struct paxos_core *core)
{
    struct election *election = &core->election;
    uint64_t patience_ms = find_patience_ms(core);
    if (core->now_ms < patience_ms) {
        uint64_t tick_ms = core->now_ms + core->settings.heartbeat_ms; // for other timers
        election->round_end_ms = patience_ms < tick_ms ? patience_ms : tick_ms;
        election->is_overtime = true;
        return;
    }
    round_trips_end_round(core);
    if (has_had_round(election)) {
        follow_largest(core);
        return_to_promised(core);
        judge_happiness(core);
    }
    bool is_due = core->role >= PAXOS_FOLLOWER && should_take_over(core);
    election->due_rounds = is_due ? election->due_rounds + 1 : 0;
    if (is_due && !should_stand_aside(core)) {
        proposer_take_over(core);
    }
    fetch_tick(core);
    start_round(core);
}

void election_receive_heartbeat(struct paxos_core *core,
                                const struct paxos_message *message)
{
    const struct election *election = &core->election;
    if ((message->heartbeat.round & PAXOS_ROUND_MARKER) == 0) {
        core->peers[message->from].asked_round = message->heartbeat.round;
    }
    round_trips_note_marker(core, message->from, message->heartbeat.round);
    struct paxos_message *out = core_send_now(core, PAXOS_HEARTBEAT_REPLY, message->from);
    struct paxos_heartbeat_reply *reply = &out->heartbeat_reply;
    // Only durable values (I10): peers record them and compare them later (G3).
    cs_slot decided =
        core->log.decided < core->log.durable ? core->log.decided : core->log.durable;
    reply->round = message->heartbeat.round;
    reply->my_ballot = election->my_ballot;
    reply->leader = election->leader;
    reply->promised = core->promised_durable;
    reply->durable = core->log.durable;
    reply->decided = decided;
    reply->decided_chain = log_chain_at(&core->log, decided);
    reply->block = core->disk.block;
    reply->abstains = members_abstains(core);
    reply->recovering = core->role < PAXOS_FOLLOWER || reply->abstains;
    reply->problem = member_health_own_problem(core);
    reply->happy = election->is_happy && !reply->recovering;
    reply->disk_us = sync_times_present_us(&core->disk);
    // This node is unfit to succeed a leader (E6).
    if (election->is_resigning || core->is_behind || core->pull.slot != 0 ||
        core->now_ms < election->cool_until_ms || sync_times_is_late(core) ||
        core->disk.is_full || (core->is_too_small && !known_members_has_vote(core))) {
        reply->disk_us = UINT32_MAX;
    }
}

/*
 * Halts if this node and a voter have decided different entries (I7). A node without a vote may
 * have joined with any directory, so it stops only itself.
 */
static void compare_decided(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_heartbeat_reply *reply = &message->heartbeat_reply;
    if (reply->decided >= core->log.base && reply->decided <= core->log.decided &&
        !digest_equal(reply->decided_chain, log_chain_at(&core->log, reply->decided)) &&
        reply->decided > 0 && mask_has(known_members_voters(core), message->from)) {
        core_halt(core, PAXOS_HALT_DIVERGED, message->from);
    }
}

void election_receive_reply(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_heartbeat_reply *reply = &message->heartbeat_reply;
    struct election *election = &core->election;
    struct paxos_watermark shown = {.boot = message->boot,
                                    .block = reply->block,
                                    .promised = reply->promised};
    startup_check_note(core, message->from, shown);
    compare_decided(core, message);
    round_trips_note_reply(core, message->from, reply->round);
    sync_times_note_report(core, message->from, reply->disk_us);
    election->heard_now |= 1u << message->from;
    election->heard_now |= (uint32_t)!reply->recovering << (HEARD_VOTERS + message->from);
    if (reply->round != election->round) {
        return; // a reply to an older round does not count for this one
    }
    struct peer *peer = &core->peers[message->from];
    peer->reply = *reply;
    peer->has_replied = true;
    peer->replied_ms = core->now_ms;
    if (election->is_overtime) {
        election->round_end_ms = core->now_ms; // it may be the last missing reply
    }
    if (message->from == core_member_of(core, election->leader)) {
        note_told(core, reply->decided);
    }
    acceptor_anticipate(core, message->from);
    lag_note_replies(core);
    note_own_lead(core);
}

/* The next round need not wait if all peers have replied to this one. */
void election_end_answered_round(struct paxos_core *core)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(known_members_peers(core), member) &&
            !core->peers[member].has_replied) {
            return;
        }
    }
    core->election.round_end_ms = core->now_ms;
}

void election_peer_lost(struct paxos_core *core, uint32_t member)
{
    struct election *election = &core->election;
    round_trips_note_closed(core, member);
    if (core->role == PAXOS_LEADER && core->proposer.handover_target == member) {
        core->proposer.handover_target =
            NO_MEMBER; // another transferee need not wait (E8)
    }
    if (core->role < PAXOS_FOLLOWER || member != core_member_of(core, election->leader) ||
        member == core->settings.member_index || election->fast_rounds > 0) {
        return;
    }
    // Only a hint, so no step is skipped: the next rounds are shorter, and one starts now.
    election->fast_rounds = FAST_ROUNDS;
    start_round(core);
}

/* Follows a newly promised ballot and gives its leader time to be heard (P1). */
void election_note_promise(struct paxos_core *core, struct paxos_ballot ballot)
{
    struct election *election = &core->election;
    if (ballot_less(election->leader, ballot)) {
        election->leader = ballot;
        election->is_happy = true;
        election->unhappy_rounds = 0;
        election->grace_rounds = PROMISE_GRACE_ROUNDS;
    }
}
