#include "engine/paxos/core.h"

#include "base/extremes.h"

/*
 * If two votes are a quorum, the leader sends its own to a follower whose clients wait, and that
 * follower decides without another round trip (A12). It is a *holder* until the leader has decided
 * the same slots, and reads must hear it (R9).
 */

enum {
    SYNC_TRIPS_MAX = 4, // beside longer syncs, a round trip is not worth saving
    TRIP_SYNCS_MIN = 2, // at 1, nine reads of others lose what one write saves
    READER_MS = 2000,   // a follower counts as a reader for this long after its request
};

/* ---- holders (R9) ---- */

uint32_t votes_find_holders(const struct paxos_core *core)
{
    uint32_t holders = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        holders |= (uint32_t)(core->peers[member].vote > core->log.decided) << member;
    }
    return holders;
}

uint32_t votes_find_unheard(const struct paxos_core *core, uint32_t heard)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        // A restarted holder has forgotten what it has decided.
        const struct peer *peer = &core->peers[member];
        heard &= ~((uint32_t)(peer->vote_boot != peer->seen.boot) << member);
    }
    return votes_find_holders(core) & ~heard;
}

/* ---- the leader sends its vote (A12) ---- */

void votes_send(struct paxos_core *core, uint32_t member, cs_slot slot, uint64_t request)
{
    // A vote claims slots on this leader's disk, and is sent only if two votes decide (A12).
    CHECK(core->role == PAXOS_LEADER);
    CHECK(slot <= core->log.durable);
    CHECK(core->durable_token >= core->accepted_token);
    CHECK(paxos_quorum_accept(mask_count(paxos_config_voters(&core->config))) == 2);
    struct peer *peer = &core->peers[member];
    bool has_forgotten = mask_has(votes_find_unheard(core, 1u << member), member);
    if (!peer->is_streaming || !peer->has_acked || has_forgotten) {
        return;
    }
    peer->vote = larger(peer->vote, slot);
    peer->vote_boot = peer->seen.boot;
    core->proposer.vote = larger(core->proposer.vote, slot);
    struct paxos_message *message = core_send_now(core, PAXOS_ACCEPTED, member);
    message->ballot = core->proposer.ballot;
    message->accepted = (struct paxos_accepted){.stream = peer->stream,
                                                .durable = slot,
                                                .read_round = request};
}

void votes_note_reader(struct paxos_core *core, const struct paxos_message *request)
{
    struct peer *peer = &core->peers[request->from];
    if (request->read.slot != 0) { // any other takes a round, which votes do not delay
        peer->reads_until_ms = core->now_ms + READER_MS;
    }
}

/* A vote saves the round trip to the nearest follower. A busy machine lengthens all but a few. */
static uint64_t find_saved_us(const struct paxos_core *core, uint32_t followers)
{
    uint64_t trip_ms = UINT32_MAX;
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(followers, member)) {
            trip_ms = smaller(trip_ms, core->peers[member].link.recent_ms);
        }
    }
    return 1000 * larger(trip_ms, core->settings.vote_trip_ms);
}

/* The mask of the followers to which a vote is worth sending. Safety does not depend on it. */
static uint32_t find_worthwhile(const struct paxos_core *core, uint32_t voters)
{
    uint32_t followers = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        followers |= (uint32_t)core->peers[member].is_streaming << member;
    }
    followers &= voters;
    uint64_t saved_us = find_saved_us(core, followers);
    uint32_t worthwhile = followers;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        uint64_t sync_us = peer->reply.disk_us; // UINT32_MAX if it is unfit (E6)
        if (!mask_has(followers, member)) {
            continue;
        }
        if (sync_us >= SYNC_TRIPS_MAX * saved_us) {
            return 0; // if a holder fails, reads need the disk of the other follower
        }
        bool is_delayed = TRIP_SYNCS_MIN * sync_us > saved_us;
        if (is_delayed && core->now_ms < peer->reads_until_ms) {
            worthwhile &= 1u << member; // only another holder delays its reads
        }
    }
    return worthwhile;
}

void votes_offer(struct paxos_core *core)
{
    uint32_t voters = paxos_config_voters(&core->config);
    bool is_synced = core->durable_token >= core->accepted_token;
    if (paxos_quorum_accept(mask_count(voters)) != 2 || !is_synced) {
        return;
    }
    uint32_t worthwhile = find_worthwhile(core, voters);
    for (uint32_t member = 0; member < core->index_count; member++) {
        cs_slot from = larger(core->peers[member].vote, core->log.decided);
        if (mask_has(worthwhile, member) &&
            mask_has(leader_find_waiting(core, from, core->log.durable), member)) {
            votes_send(core, member, core->log.durable, 0);
        }
    }
}

/* ---- a follower decides with it (A12) ---- */

void votes_decide(struct paxos_core *core)
{
    if (core->stream.id != 0 && core->durable_token >= core->accepted_token) {
        // Both votes are for the log of one ballot (A12).
        CHECK(ballot_equal(core->accepted, core->promised));
        acceptor_note_decided(core, smaller(core->stream.vote, core->log.durable));
    }
}

void votes_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_accepted *vote = &message->accepted;
    bool is_leaders = ballot_equal(message->ballot, core->promised) &&
                      core_member_of(core, message->ballot) == message->from;
    if (is_leaders && core->stream.id != 0 && vote->stream == core->stream.id &&
        vote->durable <= SLOT_MAX) {
        core->stream.vote = larger(core->stream.vote, vote->durable);
        votes_decide(core);
        reads_receive_vote(core, message);
    }
}
