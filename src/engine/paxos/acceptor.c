#include "engine/paxos/core.h"

#include "base/extremes.h"

/* Promises (P1), and the follower's side of phase 2 (A3, A4, A6). sync.c has A2. */

void acceptor_nack(struct paxos_core *core, const struct paxos_message *message)
{
    struct paxos_message *nack = core_send_now(core, PAXOS_NACK, message->from);
    nack->ballot = message->ballot;
    nack->nack.promised = core->promised;
    nack->nack.leader = core->election.leader;
}

void acceptor_ask_prepare(struct paxos_core *core, uint32_t member)
{
    if (core->stream.asked_ms != 0 &&
        core->now_ms < core->stream.asked_ms + ASK_AGAIN_MS) {
        return;
    }
    core->stream.asked_ms = core->now_ms;
    core->stream.asked_id = core->stream.id;
    struct paxos_message *message = core_send_now(core, PAXOS_PREPARE_REQUEST, member);
    message->ballot = core->promised;
}

static void send_promise(struct paxos_core *core, const struct paxos_message *message)
{
    CHECK(ballot_equal(message->ballot, core->promised));
    // Sent after the newest record is synced, which covers all that the promise claims.
    struct paxos_message *out = core_send_after_sync(core, PAXOS_PROMISE, message->from);
    core->fetch.promise_token = core->last_token;
    out->ballot = message->ballot;
    out->promise.decided = core->log.decided;
    out->promise.decided_chain = log_chain_at(&core->log, core->log.decided);
    if (members_abstains(core)) {
        // Not a vote (P5): it only binds this node and lets a leader send its log.
        out->promise.abstains = 1;
        out->promise.length = core->log.decided;
        out->promise.length_chain = out->promise.decided_chain;
        return;
    }
    out->promise.is_adopted = core->config.is_adopted;
    out->promise.accepted = core->accepted;
    out->promise.length = core->log.length;
    out->promise.length_chain = log_chain_at(&core->log, core->log.length);
    if (core->config.generation > 0) {
        out->promise.config = core->config;
    }
}

static void adopt_promise(struct paxos_core *core, struct paxos_ballot ballot)
{
    // A promise excludes all smaller ballots, so it only ever rises (P1).
    CHECK(ballot_less(core->promised, ballot));
    if (core->role > PAXOS_FOLLOWER) {
        proposer_step_down(core, ballot, PAXOS_TRACE_STEP_DOWN);
    }
    core->promised = ballot;
    core->staging.is_active = false;
    core->stream = (struct follower_stream){};
    core_persist(core, PAXOS_PERSIST_PROMISE, 0, 0);
    core->promise_token = core->last_token;
    election_note_promise(core, ballot);
    core_trace(core, PAXOS_TRACE_PROMISED, core_member_of(core, ballot), ballot,
               core->log.length);
}

static bool is_ballot_of(const struct paxos_config *config,
                         uint32_t member,
                         struct paxos_ballot ballot)
{
    return ballot.epoch == config->epoch && ballot.round != 0 &&
           ballot.node == config->node[member];
}

void acceptor_anticipate(struct paxos_core *core, uint32_t member)
{
    const struct paxos_heartbeat_reply *reply = &core->peers[member].reply;
    struct paxos_ballot ballot = reply->my_ballot;
    bool is_writing = reply->happy && ballot_equal(reply->leader, ballot) &&
                      ballot_less(reply->promised, ballot);
    if (is_writing && sync_times_is_slow(core, member) && core->role >= PAXOS_FOLLOWER &&
        ballot_less(core->promised, ballot) &&
        !ballot_less(ballot, core->election.leader) &&
        is_ballot_of(known_members_at(core, member), member, ballot)) {
        adopt_promise(core, ballot);
    }
}

void acceptor_receive_prepare(struct paxos_core *core,
                              const struct paxos_message *message)
{
    struct paxos_ballot ballot = message->ballot;
    if (!is_ballot_of(known_members_at(core, message->from), message->from, ballot)) {
        return;
    }
    if (ballot_less(ballot, core->promised)) {
        acceptor_nack(core, message);
        return;
    }
    if (ballot_equal(ballot, core->promised) && fetch_is_under_way(core)) {
        return; // a new stream would send the same entries again (A8)
    }
    if (ballot_less(core->promised, ballot)) {
        adopt_promise(core, ballot);
    }
    // An equal ballot means that the first reply was lost (P1).
    send_promise(core, message);
}

bool acceptor_is_promised(struct paxos_core *core, const struct paxos_message *message)
{
    if (core_member_of(core, message->ballot) != message->from) {
        return false;
    }
    int order = paxos_ballot_compare(message->ballot, core->promised);
    if (order < 0) {
        acceptor_nack(core, message);
    } else if (order > 0) {
        acceptor_ask_prepare(core, message->from);
    }
    return order == 0 && core->role == PAXOS_FOLLOWER;
}

void acceptor_note_decided(struct paxos_core *core, cs_slot decided)
{
    // A slot counts as decided here only once its entry is here (A6).
    cs_slot known = decided < core->log.length ? decided : core->log.length;
    core->log.decided = larger(known, core->log.decided);
    core->stream.decided = larger(known, core->stream.decided);
}

bool acceptor_append(struct paxos_core *core,
                     const struct paxos_message *message,
                     uint32_t first)
{
    // Only a follower that has accepted the promised ballot extends its log (A3).
    CHECK(core->role == PAXOS_FOLLOWER);
    CHECK(ballot_equal(core->accepted, core->promised));
    CHECK(!core->repair.is_active);
    uint32_t count = message->entry_count - first;
    if (count == 0) {
        return true;
    }
    if (!core_make_room(core, core->log.length + count)) {
        return false;
    }
    cs_slot first_slot = core->log.length + 1;
    for (uint32_t i = first; i < message->entry_count; i++) {
        log_append(&core->log, &message->entries[i]);
    }
    core_take(core, first, count);
    core_persist(core, PAXOS_PERSIST_APPEND, first_slot, count);
    return true;
}

/* ---- Accept (A3) ---- */

/*
 * An Accept is missing. The leader starts a new stream after the next promise. If the network
 * reorders frames, the new stream may break immediately too; this node then fetches decided
 * entries, so that it always makes progress.
 */
static void mend_gap(struct paxos_core *core, const struct paxos_message *message)
{
    const struct follower_stream *stream = &core->stream;
    bool has_just_begun =
        core->now_ms < stream->asked_ms + ASK_AGAIN_MS && stream->id != stream->asked_id;
    if (has_just_begun && message->accept.decided > core->log.length) {
        fetch_start(core, message->from, message->accept.decided);
    } else {
        acceptor_ask_prepare(core, message->from);
    }
}

static bool fits_stream(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_accept *accept = &message->accept;
    struct follower_stream *stream = &core->stream;
    if (accept->stream != stream->id || accept->sequence > stream->expected) {
        if (accept->stream >= stream->id) {
            mend_gap(core, message);
        }
        return false;
    }
    if (accept->sequence < stream->expected) {
        // A duplicate: ack again, as the reply may be lost. Its read round counts regardless of the
        // sequence number.
        stream->read_round = larger(accept->read_round, stream->read_round);
        stream->wants_ack = true;
        return false;
    }
    return true;
}

static void note_read_round(struct paxos_core *core, const struct paxos_message *message)
{
    struct follower_stream *stream = &core->stream;
    uint64_t round = message->accept.read_round;
    stream->read_round = larger(stream->read_round, round);
    // If there are entries, Accepted will carry the round. Otherwise ack it now.
    bool is_due = message->entry_count == 0 && round > stream->round_acked;
    if (is_due && stream->vote > message->accept.decided) {
        stream->wants_ack = true; // the leader must learn what is decided here (R9)
    } else if (is_due) {
        struct paxos_message *ack = core_send_now(core, PAXOS_ROUND_ACK, message->from);
        ack->ballot = core->promised;
        ack->round_ack.read_round = stream->read_round;
        stream->round_acked = stream->read_round;
    }
}

static void send_accepted(struct paxos_core *core)
{
    // Accepted needs promised = accepted, and the record that set `accepted` on disk (A4).
    CHECK(ballot_equal(core->accepted, core->promised));
    CHECK(core->durable_token >= core->accepted_token);
    // A node with lost slots acknowledges nothing (P5).
    CHECK(!core->repair.is_active);
    struct paxos_ballot ballot = core->accepted;
    struct paxos_message *out =
        core_send_now(core, PAXOS_ACCEPTED, core_member_of(core, ballot));
    out->ballot = ballot;
    out->accepted.stream = core->stream.id;
    out->accepted.durable = core->log.durable;
    out->accepted.read_round = core->stream.read_round;
    out->accepted.decided = core->log.decided;
    core->stream.round_acked = core->stream.read_round;
    core->stream.wants_ack = false;
}

void acceptor_maybe_ack(struct paxos_core *core)
{
    bool is_under_leader = core->role == PAXOS_FOLLOWER && core->stream.id != 0 &&
                           ballot_equal(core->accepted, core->promised);
    bool is_durable = core->durable_token >= core->accepted_token;
    uint32_t member = core_member_of(core, core->accepted);
    if (is_under_leader && is_durable && member != NO_MEMBER &&
        member != core->settings.member_index) {
        send_accepted(core);
    }
}

void acceptor_receive_accept(struct paxos_core *core, const struct paxos_message *message)
{
    if (!acceptor_is_promised(core, message)) {
        return;
    }
    const struct paxos_accept *accept = &message->accept;
    if (!ballot_equal(core->accepted, message->ballot) || members_abstains(core)) {
        if (!core->staging.is_active) {
            acceptor_ask_prepare(core, message->from);
        }
        return; // AcceptSync must come first (A2)
    }
    if (!fits_stream(core, message)) {
        if (core->stream.wants_ack) {
            acceptor_maybe_ack(core);
        }
        return;
    }
    struct walk walk =
        log_walk(&core->log, accept->previous, accept->previous_chain, message);
    if (walk.result != WALK_HELD || !acceptor_append(core, message, walk.held)) {
        acceptor_ask_prepare(core, message->from);
        return;
    }
    core->stream.expected = accept->sequence + 1;
    acceptor_note_decided(core, accept->decided);
    note_read_round(core, message);
    if (message->entry_count > 0 && walk.held == message->entry_count) {
        MARK(A3);
        core->stream.wants_ack = true;
    }
    if (core->stream.wants_ack) {
        acceptor_maybe_ack(core);
    }
}

void acceptor_persisted(struct paxos_core *core)
{
    if (core->stream.id != 0) {
        votes_decide(core);
        acceptor_maybe_ack(core);
    }
}
