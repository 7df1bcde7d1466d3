#include "engine/paxos/core.h"

/*
 * How a follower adopts its leader's log (A2). AcceptSync carries the first entries after the
 * common prefix. If they end below S_b, the follower fetches the rest piece by piece: a lost piece
 * costs one round trip, not a restart. The entries are staged, then replace the log in one record.
 */

static void fetch_rest(struct paxos_core *core)
{
    struct staging *staging = &core->staging;
    CHECK(staging->is_active);
    CHECK(ballot_equal(staging->ballot, core->promised));
    CHECK(staging_end(staging) < staging->sync_length);
    uint32_t member = core_member_of(core, staging->ballot);
    struct paxos_message *message = core_send_now(core, PAXOS_FETCH, member);
    message->ballot = staging->ballot;
    message->fetch.first = staging_end(staging) + 1;
    message->fetch.last = staging->sync_length;
    staging->fetch_sent_ms = core->now_ms;
}

static void enter_stream(struct paxos_core *core,
                         struct paxos_ballot ballot,
                         uint64_t stream,
                         cs_slot sync_length)
{
    // A stream's Accepts extend a whole log that was accepted under its ballot (A3).
    CHECK(ballot_equal(core->accepted, ballot));
    CHECK(!core->repair.is_active);
    core->stream.id = stream;
    core->stream.sync_length = sync_length;
    core->stream.expected = 1;
    core->stream.wants_ack = true;
    core->fetch.is_active = false; // the stream delivers the rest
    leader_end_handover(core);
    core_trace(core, PAXOS_TRACE_SYNCED, core_member_of(core, ballot), ballot,
               core->log.length);
}

/* True if the staged log, which reaches S_b, is the leader's. */
static bool is_staging_right(const struct paxos_core *core)
{
    const struct staging *staging = &core->staging;
    if (staging->sync_length < core->log.base) {
        return true; // S_b is decided here, and chains were compared after it
    }
    return digest_equal(staging_chain_at(staging, &core->log, staging->sync_length),
                        staging->sync_chain);
}

/* Only a log that reaches S_b may change the accepted ballot (A2). Otherwise fetches the rest. */
static void install_or_fetch(struct paxos_core *core)
{
    struct staging *staging = &core->staging;
    if (staging_end(staging) < staging->sync_length) {
        fetch_rest(core);
        return;
    }
    bool is_first = core->accepted.round == 0;
    if (!is_staging_right(core) || !core_install_staged(core, staging->ballot)) {
        staging->is_active = false;
        acceptor_ask_prepare(core, core_member_of(core, core->promised));
        return;
    }
    enter_stream(core, staging->ballot, staging->stream, staging->sync_length);
    acceptor_note_decided(core, staging->decided);
    if (is_first) { // after a crash, the node must not return to the past (U13)
        core->effects->persist.decided = core->log.decided;
    }
}

/* Stages the message's entries except the first `known`, which are already staged. */
static void stage_entries(struct paxos_core *core,
                          const struct paxos_message *message,
                          uint32_t known)
{
    struct staging *staging = &core->staging;
    uint32_t count = message->entry_count - known;
    if (!staging_add(staging, message->entries + known, count,
                     core->settings.ring_entries)) {
        staging->is_active = false;
        return;
    }
    core_take(core, known, count);
    install_or_fetch(core);
}

/* True if this AcceptSync repeats the staged one. A ballot has only one log (I1). */
static bool resumes_staging(const struct paxos_core *core,
                            const struct paxos_message *message)
{
    const struct staging *staging = &core->staging;
    const struct paxos_accept_sync *sync = &message->accept_sync;
    return staging->is_active && ballot_equal(staging->ballot, message->ballot) &&
           staging->from == sync->from &&
           digest_equal(staging->from_chain, sync->from_chain);
}

/*
 * True if this node may have lost decided slots that the leader's log lacks. Lost slots cannot be
 * compared. A leader whose decided slot is at least as high has them all; any other may have been
 * overtaken (P2).
 */
static bool may_lose_decided(const struct paxos_core *core,
                             const struct paxos_accept_sync *sync)
{
    cs_slot decided = core->repair.decided;
    if (decided <= core->log.decided) {
        return false; // no decided slot is lost: they were compared as on any node
    }
    return sync->sync_length < decided || sync->decided < decided;
}

/* The accepted ballot is smaller: stages the leader's entries until all have arrived. */
static void stage(struct paxos_core *core, const struct paxos_message *message)
{
    struct paxos_accept_sync sync = message->accept_sync;
    struct staging *staging = &core->staging;
    const struct repair *repair = &core->repair;
    if (staging->is_active && sync.stream < staging->stream) {
        return; // an older stream of this ballot
    }
    if (repair->is_active && ballot_equal(core->accepted, message->ballot) &&
        repair->length > sync.sync_length) {
        // This node may have acknowledged more than S_b under this ballot (I6).
        sync.sync_length = repair->length;
        sync.sync_chain = repair->length_chain;
    }
    if (repair->is_active && may_lose_decided(core, &sync)) {
        return; // repair.c continues, and the leader will soon know more
    }
    // Entries that are staged already are kept: the link may be slow.
    uint32_t known = 0;
    if (resumes_staging(core, message)) {
        known =
            message->entry_count < staging->count ? message->entry_count : staging->count;
    } else {
        core_stage_after(core, message->ballot, sync.from, sync.from_chain);
    }
    staging->stream = sync.stream;
    staging->sync_length = sync.sync_length;
    staging->sync_chain = sync.sync_chain;
    staging->decided = sync.decided;
    staging->config = sync.config;
    stage_entries(core, message, known);
}

/* The accepted ballot is this one: adds entries, and never removes acknowledged ones (A2). */
static void extend(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_accept_sync *sync = &message->accept_sync;
    struct slot_log *log = &core->log;
    if (sync->stream < core->stream.id) {
        return; // an older stream of this ballot
    }
    struct walk walk = log_walk(log, sync->from, sync->from_chain, message);
    if (walk.result != WALK_HELD || !acceptor_append(core, message, walk.held)) {
        acceptor_ask_prepare(core, message->from);
        return;
    }
    // accepted == b implies that the log already reaches S_b (I5): nothing is missing.
    enter_stream(core, message->ballot, sync->stream, sync->sync_length);
    acceptor_note_decided(core, sync->decided);
    acceptor_maybe_ack(core);
}

/* True if the leader's log has another entry at a decided slot: the leader was overtaken (A2). */
static bool contradicts_decided(const struct paxos_core *core, const struct walk *walk)
{
    bool differs = walk->result == WALK_CONFLICT || walk->result == WALK_MISMATCH;
    return differs && walk->conflict_slot <= core->log.decided;
}

void sync_receive(struct paxos_core *core, const struct paxos_message *message)
{
    if (!acceptor_is_promised(core, message)) {
        return;
    }
    const struct paxos_accept_sync *sync = &message->accept_sync;
    // A log with lost slots is not extended but replaced as a whole (P5).
    bool extends_own =
        ballot_equal(core->accepted, message->ballot) && !core->repair.is_active;
    struct walk walk = log_walk(&core->log, sync->from, sync->from_chain, message);
    if (contradicts_decided(core, &walk)) {
        acceptor_nack(core, message);
        return;
    }
    if (walk.result == WALK_GAP && sync->decided > core->log.decided) {
        fetch_start(core, message->from, sync->decided);
    } else if (walk.result == WALK_GAP || walk.result == WALK_BELOW ||
               (!extends_own && sync->from < core->log.base) ||
               walk.result == WALK_MISMATCH) {
        acceptor_ask_prepare(core, message->from);
    } else if (extends_own) {
        extend(core, message);
    } else {
        stage(core, message);
    }
}

/* Handles further entries of the leader's log, requested by fetch_rest(). */
void sync_receive_entries(struct paxos_core *core, const struct paxos_message *message)
{
    const struct staging *staging = &core->staging;
    bool is_wanted = core->role == PAXOS_FOLLOWER && staging->is_active &&
                     ballot_equal(message->ballot, staging->ballot) &&
                     ballot_equal(core->promised, staging->ballot) &&
                     core_member_of(core, staging->ballot) == message->from &&
                     message->entry_count > 0 &&
                     message->log.from == staging_end(staging) &&
                     digest_equal(message->log.from_chain, staging_chain(staging));
    if (is_wanted) {
        stage_entries(core, message, 0);
    }
}

void sync_tick(struct paxos_core *core)
{
    const struct staging *staging = &core->staging;
    if (core->role != PAXOS_FOLLOWER || !staging->is_active) {
        return;
    }
    // A later Config may have given the leader's index to another node.
    uint32_t member = core_member_of(core, staging->ballot);
    if (member != NO_MEMBER &&
        round_trips_is_overdue(core, member,
                               staging->fetch_sent_ms + core->settings.resend_ms)) {
        fetch_rest(core);
    }
}
