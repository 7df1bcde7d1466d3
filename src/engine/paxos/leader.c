#include "engine/paxos/core.h"

#include "base/extremes.h"

/* Phase 2 from the leader's side: streams, proposals, decisions. */

void leader_become(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    // A leader begins with exactly the best log, accepted under its own ballot (P3).
    CHECK(core->role == PAXOS_PREPARING);
    CHECK(ballot_equal(core->accepted, proposer->ballot));
    CHECK(core->log.length == proposer->sync_length);
    if (core->election.has_handed_over) {
        handover_pause(core);
    }
    core->role = PAXOS_LEADER;
    log_time_begin(core);
    proposer->commit_progress_ms = core->now_ms;
    core_trace(core, PAXOS_TRACE_LEADING, core->settings.member_index, proposer->ballot,
               proposer->sync_length);
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (core->peers[member].has_promised) {
            leader_start_stream(core, member);
        }
    }
}

/* ---- proposals ---- */

bool leader_can_propose(const struct paxos_core *core, uint32_t payload_bytes)
{
    const struct slot_log *log = &core->log;
    if (core->role != PAXOS_LEADER || core->proposer.handover_target != NO_MEMBER) {
        return false;
    }
    uint64_t open_entries = log->length - log->decided;
    if (open_entries >= core->settings.window_entries) {
        return false; // too many slots are undecided (A7)
    }
    uint64_t open_bytes = log_bytes_between(log, log->decided, log->length);
    if (open_entries > 0 && open_bytes + payload_bytes > core->settings.window_bytes) {
        return false;
    }
    if (!core_disk_keeps_up(core, 0)) {
        return false;
    }
    // Only entries that are decided and durable here can be evicted.
    cs_slot floor = smaller(log->durable, log->decided);
    return log->length - floor < log->mask;
}

void leader_propose(struct paxos_core *core, const struct paxos_event *event)
{
    struct paxos_effects *effects = core->effects;
    if (core->role != PAXOS_LEADER) {
        effects->refusal = PAXOS_REFUSED_NOT_LEADER;
        return;
    }
    if (core->proposer.handover_target != NO_MEMBER) {
        effects->refusal = PAXOS_REFUSED_HANDING_OVER;
        return;
    }
    if (!leader_can_propose(core, event->entry.payload_bytes) ||
        !core_make_room(core, core->log.length + 1)) {
        effects->refusal = PAXOS_REFUSED_WINDOW_FULL;
        return;
    }
    if (core->log.length == core->log.decided) {
        core->proposer.commit_progress_ms = core->now_ms;
    }
    adoption_note_proposal(core);
    struct paxos_entry entry = event->entry;
    entry.slot = core->log.length + 1;
    entry.time_ms = paxos_log_time(core, core->now_ms);
    // Log time never decreases (T3).
    CHECK(entry.time_ms >= log_time_at(&core->log, core->log.length));
    log_append(&core->log, &entry);
    log_record(&core->log, entry.slot)->waiting_members = event->waiting_members;
    core_persist(core, PAXOS_PERSIST_APPEND, entry.slot, 1);
    effects->proposed_slot = entry.slot;
}

/* ---- streams ---- */

void leader_start_stream(struct paxos_core *core, uint32_t member)
{
    struct peer *peer = &core->peers[member];
    const struct slot_log *log = &core->log;
    // A stream begins where the follower's promise says that its log ends (A1).
    CHECK(core->role == PAXOS_LEADER);
    CHECK(peer->has_promised);
    bool is_same = ballot_equal(peer->promise.accepted, core->proposer.ballot);
    cs_slot common = is_same && peer->promise.length <= log->length
                         ? peer->promise.length
                         : peer->promise.decided;
    if (peer->promise.decided > log->length) {
        // The peer has fetched decisions that this log lacks: a larger ballot made them (P2).
        // A node without a vote may have joined with any directory, so it proves nothing (Z5).
        if (mask_has(known_members_voters(core), member)) {
            proposer_step_down(core, core->proposer.ballot, PAXOS_TRACE_OVERTAKEN);
        }
        return;
    }
    // If the peer's log ends below this node's base, it sees a gap and fetches first (A1).
    peer->sent = common >= log->base ? common : log->decided;
    peer->must_fetch = common < log->base;
    peer->stream = ++core->proposer.stream_counter;
    peer->sequence = 0;
    peer->acked = 0;
    peer->received = peer->sent;
    peer->has_acked = false;
    peer->is_streaming = true;
    peer->has_begun = false;
    peer->is_syncing = true;
    peer->decided_told = 0;
    peer->sent_ms = core->now_ms;
    peer->progress_ms = core->now_ms;
}

/* Requests a new promise, which reports where the follower's log ends. */
static void restart_stream(struct paxos_core *core, uint32_t member)
{
    core->peers[member].is_streaming = false;
    core->peers[member].has_promised = false;
    proposer_send_prepare(core, member, false);
}

/* The number of entries after slot `from` that fit in one message. */
static uint32_t count_fitting(const struct paxos_core *core, cs_slot from)
{
    const struct paxos_settings *settings = &core->settings;
    uint64_t bytes = 0;
    uint32_t count = 0;
    // At most one window: a follower has space for four.
    uint32_t limit = settings->message_entries < settings->window_entries
                         ? settings->message_entries
                         : settings->window_entries;
    while (count < limit && from + count < core->log.length) {
        bytes += log_record(&core->log, from + count + 1)->entry.payload_bytes;
        if (count > 0 && bytes > settings->message_bytes) {
            break;
        }
        count++;
    }
    return count;
}

/*
 * Sends AcceptSync with as many entries as fit in one message. The follower fetches the rest up to
 * S_b; Accepts carry the entries after S_b. A follower that must fetch first gets no entries until
 * it acks: it would drop them, and its link may lack the bandwidth for both (A1).
 */
static void send_sync(struct paxos_core *core, uint32_t member)
{
    struct peer *peer = &core->peers[member];
    const struct slot_log *log = &core->log;
    const struct proposer *proposer = &core->proposer;
    uint32_t count = peer->must_fetch ? 0 : count_fitting(core, peer->sent);
    cs_slot end = peer->sent + count;
    cs_slot sync = proposer->sync_length;
    round_trips_announce(core, member, peer->sent, end);
    struct paxos_message *message = core_send_now(core, PAXOS_ACCEPT_SYNC, member);
    message->ballot = proposer->ballot;
    message->entry_count = count;
    message->accept_sync.stream = peer->stream;
    message->accept_sync.from = peer->sent;
    message->accept_sync.from_chain = log_chain_at(log, peer->sent);
    message->accept_sync.sync_length = sync;
    message->accept_sync.sync_chain =
        sync >= log->base ? log_chain_at(log, sync) : proposer->sync_chain;
    message->accept_sync.decided = log->decided;
    message->accept_sync.more = end < sync;
    if (core->config.generation > 0) {
        message->accept_sync.config = core->config;
    }
    peer->sent = larger(end, sync);
    peer->has_begun = true;
    peer->is_syncing = end < sync || peer->must_fetch;
    peer->decided_told = log->decided;
    peer->sent_ms = core->now_ms;
}

static void pack_accept(struct paxos_core *core, uint32_t member, uint32_t count)
{
    struct peer *peer = &core->peers[member];
    CHECK(core->role == PAXOS_LEADER);
    CHECK(peer->is_streaming);
    CHECK(peer->sent + count <= core->log.length);
    struct paxos_message *message = core_send_now(core, PAXOS_ACCEPT, member);
    message->ballot = core->proposer.ballot;
    message->entry_count = count;
    message->accept.stream = peer->stream;
    message->accept.sequence = peer->sequence;
    message->accept.previous = peer->sent;
    message->accept.previous_chain = log_chain_at(&core->log, peer->sent);
    message->accept.decided = core->log.decided;
    message->accept.read_round = core->reads.round;
    peer->sent_ms = core->now_ms;
}

static void send_accept(struct paxos_core *core, uint32_t member, uint32_t count)
{
    struct peer *peer = &core->peers[member];
    peer->sequence++;
    round_trips_announce(core, member, peer->sent, peer->sent + count);
    pack_accept(core, member, count);
    if (peer->has_acked && peer->acked >= peer->sent) {
        peer->progress_ms = core->now_ms; // start the timer for its ack
    }
    peer->sent += count;
    peer->decided_told = core->log.decided;
}

/* At most two windows are in flight to a peer, so that a slow one does not fill the queues. */
static bool may_send_more(const struct paxos_core *core, const struct peer *peer)
{
    cs_slot flow = larger(peer->received, core->log.base);
    if (peer->sent >= core->log.length) {
        return false;
    }
    return flow >= peer->sent ||
           (peer->sent - flow < 2 * (uint64_t)core->settings.window_entries &&
            log_bytes_between(&core->log, flow, peer->sent) <
                2 * core->settings.window_bytes);
}

static void pump_peer(struct paxos_core *core, uint32_t member)
{
    struct peer *peer = &core->peers[member];
    if (peer->sent < core->log.base) {
        peer->is_streaming = false; // too far behind: it must promise again, then fetch
        peer->has_promised = false;
        return;
    }
    if (!peer->has_begun && !mask_has(known_members_voters(core), member) &&
        !changes_is_settled(core)) {
        return; // its admission may yet be overtaken (Z7)
    }
    for (int sent = 0; sent < CHUNKS_PER_STEP; sent++) {
        if (!peer->has_begun) {
            send_sync(core, member);
        } else if (!peer->is_syncing && may_send_more(core, peer)) {
            send_accept(core, member, count_fitting(core, peer->sent));
        } else {
            return;
        }
    }
}

/* True if the leader has decided slots since it last reported them to this follower. */
static bool is_unreported(const struct paxos_core *core, const struct peer *peer)
{
    return core->role == PAXOS_LEADER && peer->is_streaming && !peer->is_syncing &&
           peer->decided_told < core->log.decided;
}

/* True if the last decided entry has come after a longer pause than the delay of a report. */
static bool is_sparse(const struct paxos_core *core)
{
    const struct slot_log *log = &core->log;
    return log->decided > log->base &&
           log_time_at(log, log->decided) >
               log_time_at(log, log->decided - 1) + core->settings.tell_ms;
}

/* The delay saves a message if further entries follow, which is unlikely after a pause (A6). */
uint64_t leader_report_ms(const struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    uint64_t delay_ms = core->settings.tell_ms;
    if (!is_unreported(core, peer) || delay_ms == 0) {
        return UINT64_MAX;
    }
    return peer->sent_ms + (is_sparse(core) ? 0 : delay_ms);
}

void leader_pump(struct paxos_core *core)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (core->role == PAXOS_LEADER && core->peers[member].is_streaming) {
            pump_peer(core, member);
        }
        if (core->now_ms >= leader_report_ms(core, member)) {
            leader_send_decide(core, member);
        }
    }
}

void leader_send_decide(struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    if (member != core->settings.member_index && peer->is_streaming &&
        !peer->is_syncing && peer->sent >= core->log.base) {
        send_accept(core, member, 0);
    }
}

void leader_probe(struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    if (member != core->settings.member_index && peer->is_streaming && peer->has_begun &&
        peer->sent >= core->log.base) {
        pack_accept(core, member, 0);
    }
}

/* ---- decisions (A5) ---- */

uint32_t leader_find_waiting(const struct paxos_core *core, cs_slot from, cs_slot to)
{
    uint32_t mask = 0;
    for (cs_slot slot = from + 1; slot <= to; slot++) {
        mask |= log_record(&core->log, slot)->waiting_members;
    }
    return mask;
}

/* Sends the decided slot and the read round to these members now, ahead of the next entry. */
void leader_send_decide_to(struct paxos_core *core, uint32_t mask)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        if ((mask >> member & 1u) != 0) {
            leader_send_decide(core, member);
        }
    }
}

void leader_decide(struct paxos_core *core)
{
    CHECK(core->role == PAXOS_LEADER);
    cs_slot acked[PAXOS_MEMBERS_MAX];
    // This node's own vote counts only once it is durable, too (D1).
    bool is_synced = core->durable_token >= core->accepted_token;
    acked[0] = is_synced ? core->log.durable : 0;
    uint32_t count = 1;
    uint32_t voters = paxos_config_voters(&core->config);
    CHECK(mask_has(voters, core->settings.member_index)); // acked[0] counts as a vote
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (member != core->settings.member_index && mask_has(voters, member)) {
            acked[count++] =
                core->peers[member].is_streaming ? core->peers[member].acked : 0;
        }
    }
    changes_maybe_settle(core);
    cs_slot decided = quorum_slot(acked, count, paxos_quorum_accept(count));
    if (decided <= core->log.decided) {
        return;
    }
    CHECK(decided >= core->proposer.sync_length);
    uint32_t mask = leader_find_waiting(core, core->log.decided, decided);
    core->log.decided = decided;
    core->proposer.commit_progress_ms = core->now_ms;
    leader_send_decide_to(core, mask);
}

void leader_receive_accepted(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_accepted *accepted = &message->accepted;
    struct peer *peer = &core->peers[message->from];
    bool is_ours = core->role == PAXOS_LEADER && peer->is_streaming &&
                   ballot_equal(message->ballot, core->proposer.ballot);
    if (!is_ours || accepted->stream != peer->stream) {
        return;
    }
    bool is_too_far = accepted->durable > peer->sent;
    if (is_too_far && accepted->durable <= core->log.length) {
        // A delayed copy of an old promise opened this stream, far behind the follower (A1).
        restart_stream(core, message->from);
    }
    // An ack implies that the follower's log reaches S_b (I5).
    bool is_too_short = accepted->durable < core->proposer.sync_length;
    if (is_too_far || is_too_short || accepted->read_round > core->reads.round) {
        return; // it acks something never sent, or is impossible
    }
    if (accepted->durable > peer->acked || !peer->has_acked) {
        peer->acked = larger(accepted->durable, peer->acked);
        peer->received = larger(peer->acked, peer->received);
        peer->has_acked = true;
        peer->is_syncing = false; // it has adopted the whole log
        peer->progress_ms = core->now_ms;
    }
    CHECK(peer->acked <= peer->received);
    CHECK(peer->received <= peer->sent);
    peer->read_round_acked = larger(peer->read_round_acked, accepted->read_round);
    peer->decided_told = smaller(peer->decided_told, accepted->decided);
    leader_decide(core);
    handover_continue(core); // the transferee may have the whole log now
}

/* ---- time ---- */

/*
 * Resends the last message to a peer that does not ack. After RESENDS_MAX attempts, requests a new
 * promise, which starts a new stream, unless the entries are still in flight (A11).
 */
static void repeat_or_restart(struct paxos_core *core, uint32_t member)
{
    struct peer *peer = &core->peers[member];
    uint64_t resend_ms = core->settings.resend_ms;
    // If no entries follow, the peer would not learn the last decision (A6).
    bool is_lost = peer->reply.decided < core->log.decided &&
                   core->now_ms >= peer->sent_ms + resend_ms / 2;
    if (is_lost || is_unreported(core, peer)) {
        leader_send_decide(core, member);
    }
    bool is_behind = !peer->has_acked || peer->acked < peer->sent;
    bool is_due = core->now_ms >= peer->sent_ms + resend_ms;
    // A slow disk delays the ack, and would delay the new promise as well (E10).
    uint64_t disk_ms = sync_times_longest_wait_ms(core, member);
    disk_ms = minus(disk_ms, core->settings.stall_ms);
    if (is_behind &&
        round_trips_is_overdue(core, member,
                               peer->progress_ms + RESENDS_MAX * resend_ms + disk_ms)) {
        restart_stream(core, member);
    } else if (is_behind && is_due) {
        leader_probe(core, member);
    }
}

void leader_tick(struct paxos_core *core)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (core->role == PAXOS_LEADER && core->peers[member].is_streaming) {
            repeat_or_restart(core, member);
        }
    }
    if (core->role == PAXOS_LEADER) {
        leader_resign(core);
        changes_tick(core);
    }
}
