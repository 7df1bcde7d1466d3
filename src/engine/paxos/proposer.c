#include "engine/paxos/core.h"

/*
 * Phase 1 from the proposer's side: collect a quorum of promises, choose the best log (P2), fetch
 * its missing entries and adopt it in one record (P3). leader.c has phase 2.
 */

static uint32_t larger(uint32_t left, uint32_t right)
{
    return left > right ? left : right;
}

/* A ballot above all that this node and its peers have seen, or they would refuse it (E4). */
static struct paxos_ballot next_ballot(const struct paxos_core *core)
{
    uint32_t round = larger(core->promised.round, core->election.leader.round);
    round = larger(round, core->election.my_ballot.round);
    round = larger(round, core->exchange.reported.ballot.round);
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        if (peer->has_replied) {
            round = larger(round, peer->reply.my_ballot.round);
            round = larger(round, peer->reply.leader.round);
            round = larger(round, peer->reply.promised.round);
        }
    }
    struct paxos_ballot ballot = {.epoch = core->config.epoch,
                                  .round = round + 1,
                                  .node = core_own_node(core)};
    return ballot;
}

void proposer_send_prepare(struct paxos_core *core, uint32_t member, bool after_sync)
{
    CHECK(core->role > PAXOS_FOLLOWER);
    // A Prepare leaves only once this node's own promise is on disk (D1).
    CHECK(after_sync || core->durable_token >= core->promise_token);
    struct paxos_message *message =
        after_sync ? core_send_after_sync(core, PAXOS_PREPARE, member)
                   : core_send_now(core, PAXOS_PREPARE, member);
    message->ballot = core->proposer.ballot;
    // Only durable values (I10): a leader may resend Prepare before its SYNC record is durable.
    message->prepare.decided =
        core->log.decided < core->log.durable ? core->log.decided : core->log.durable;
    message->prepare.accepted = core->accepted_durable;
    message->prepare.length = core->log.durable;
    core->peers[member].prepare_sent_ms = core->now_ms;
}

static void forget_peers(struct paxos_core *core)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        struct peer *peer = &core->peers[member];
        peer->has_promised = false;
        peer->is_streaming = false;
        peer->is_syncing = false;
        peer->stream = 0;
        peer->acked = 0;
        peer->has_acked = false;
        peer->read_round_acked = 0;
        peer->vote = 0;
    }
}

void proposer_take_over(struct paxos_core *core)
{
    // A node that may not vote never stands for election (E5).
    CHECK(core->role >= PAXOS_FOLLOWER);
    CHECK(!members_abstains(core));
    CHECK(known_members_has_vote(core));
    struct paxos_ballot ballot = next_ballot(core);
    struct election *election = &core->election;
    if (ballot.round == 0) {
        return; // all 2^32 rounds are exhausted
    }
    election->my_ballot = ballot;
    election->leader = ballot;
    election->is_happy = true;
    election->unhappy_rounds = 0;
    election->grace_rounds = 0; // of an earlier promise
    core->promised = ballot;
    core->staging.is_active = false;
    core->stream = (struct follower_stream){};
    core->fetch.is_active = false;
    core->role = PAXOS_PREPARING;
    const struct proposer *last = &core->proposer;
    cs_slot earlier_length =
        last->phase == PHASE_FETCH ? last->sync_length : last->earlier_length;
    core->proposer = (struct proposer){.phase = PHASE_COLLECT,
                                       .earlier_length = earlier_length,
                                       .ballot = ballot,
                                       .adopted = core->config.is_adopted
                                                  << core->settings.member_index,
                                       .progress_ms = core->now_ms,
                                       .handover_target = NO_MEMBER};
    forget_peers(core);
    reads_forget_role(core);
    core_trace(core, PAXOS_TRACE_TAKE_OVER, core->settings.member_index, ballot,
               core->log.length);
    core_persist(core, PAXOS_PERSIST_PROMISE, 0, 0);
    core->promise_token = core->last_token;
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(known_members_peers(core), member)) {
            proposer_send_prepare(core, member, true);
        }
    }
}

void proposer_step_down(struct paxos_core *core,
                        struct paxos_ballot because,
                        uint32_t kind)
{
    CHECK(core->role > PAXOS_FOLLOWER);
    core_trace(core, kind, core_member_of(core, because), because, core->log.decided);
    core->role = PAXOS_FOLLOWER;
    core->staging.is_active = false;
    core->stream = (struct follower_stream){};
    core->proposer.handover_target = NO_MEMBER;
    core->election.is_happy = false;
    forget_peers(core);
    reads_forget_role(core);
}

/* ---- choosing the best log (P2) ---- */

/* True if a quorum of this Config has promised. Directories count, not indexes (Z5). */
static bool has_quorum(const struct paxos_core *core, const struct paxos_config *config)
{
    uint32_t own = core->settings.member_index;
    uint32_t promised = (uint32_t)config_lists(config, own, core->settings.incarnation)
                        << own;
    for (uint32_t member = 0; member < core->index_count; member++) {
        bool counts = core->peers[member].has_promised &&
                      config_lists(config, member,
                                   known_members_at(core, member)->incarnation[member]);
        promised |= (uint32_t)counts << member;
    }
    return quorum_promises(core, paxos_config_voters(config), promised);
}

static bool is_better(const struct paxos_promise *promise,
                      struct paxos_ballot accepted,
                      cs_slot length)
{
    int order = paxos_ballot_compare(promise->accepted, accepted);
    return order > 0 || (order == 0 && promise->length > length);
}

/* Returns the accepted ballot of the best log. */
static struct paxos_ballot choose_best(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    struct paxos_ballot accepted = core->accepted;
    proposer->best_member = core->settings.member_index;
    proposer->sync_length = core->log.length;
    proposer->sync_chain = log_chain_at(&core->log, core->log.length);
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        if (peer->has_promised &&
            is_better(&peer->promise, accepted, proposer->sync_length)) {
            accepted = peer->promise.accepted;
            proposer->best_member = member;
            proposer->sync_length = peer->promise.length;
            proposer->sync_chain = peer->promise.length_chain;
        }
    }
    // Phase 1 counts in the Config of the best log (Z2). A promise of generation 0 has none: the
    // first change keeps the members, so this node's own Config is as good (Z1).
    const struct paxos_config *config =
        &core->peers[proposer->best_member].promise.config;
    bool is_own =
        proposer->best_member == core->settings.member_index || config->generation == 0;
    proposer->config = is_own ? core->config : *config;
    return accepted;
}

static void give_up_overtaken(struct paxos_core *core)
{
    MARK(P2);
    proposer_step_down(core, core->proposer.ballot, PAXOS_TRACE_OVERTAKEN);
}

/*
 * True if the assembled log (this node's up to staging.from, then the staged entries) contains
 * every entry that the promising nodes know to be decided. If not, a larger ballot has decided
 * something else (P2). *out_decided is the highest decided slot among them.
 */
static bool all_decided_fit(const struct paxos_core *core, cs_slot *out_decided)
{
    cs_slot decided = core->log.decided;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        if (!peer->has_promised || peer->promise.decided < core->log.base) {
            continue;
        }
        if (peer->promise.decided > staging_end(&core->staging)) {
            return false;
        }
        struct paxos_digest chain =
            staging_chain_at(&core->staging, &core->log, peer->promise.decided);
        if (!digest_equal(chain, peer->promise.decided_chain)) {
            return false;
        }
        decided = peer->promise.decided > decided ? peer->promise.decided : decided;
    }
    *out_decided = decided;
    return true;
}

static void finish(struct paxos_core *core)
{
    cs_slot decided = 0;
    struct proposer *proposer = &core->proposer;
    // The proposer adopts the best log as a whole (P3).
    CHECK(proposer->phase == PHASE_FETCH);
    CHECK(staging_end(&core->staging) == proposer->sync_length);
    bool hashes = digest_equal(staging_chain(&core->staging), proposer->sync_chain);
    core->staging.config = proposer->config;
    if (!hashes || !all_decided_fit(core, &decided) ||
        !core_install_staged(core, proposer->ballot)) {
        core->staging.is_active = false;
        give_up_overtaken(core);
        return;
    }
    core->log.decided = decided > core->log.decided ? decided : core->log.decided;
    leader_become(core);
}

static void send_fetch(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    struct paxos_message *message =
        core_send_now(core, PAXOS_FETCH, proposer->best_member);
    message->ballot = proposer->ballot;
    message->fetch.first = staging_end(&core->staging) + 1;
    message->fetch.last = proposer->sync_length;
    proposer->fetch_sent_ms = core->now_ms;
    proposer->fetch_waits = false;
}

/* Asks for the next entries, unless the disk must catch up first. */
static void maybe_fetch_on(struct paxos_core *core)
{
    const struct proposer *proposer = &core->proposer;
    if (core->role == PAXOS_PREPARING && proposer->phase == PHASE_FETCH &&
        proposer->fetch_waits && core_disk_keeps_up(core, core->settings.message_bytes)) {
        send_fetch(core);
    }
}

/* Entries of the best log will follow this slot of this node's log. */
static void stage_after(struct paxos_core *core, cs_slot slot)
{
    core_stage_after(core, core->proposer.ballot, slot, log_chain_at(&core->log, slot));
}

/* True if this node's log begins with the whole best log. */
static bool holds_best(const struct paxos_core *core)
{
    const struct proposer *proposer = &core->proposer;
    return proposer->sync_length <= core->log.length &&
           proposer->sync_length >= core->log.base &&
           digest_equal(log_chain_at(&core->log, proposer->sync_length),
                        proposer->sync_chain);
}

static void choose(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    // Phase 1 needs durable promises from a quorum of the ballot's Config (P2, Z2).
    CHECK(core->durable_token >= core->promise_token);
    CHECK(has_quorum(core, &proposer->config));
    proposer->phase = PHASE_FETCH;
    proposer->progress_ms = core->now_ms;
    if (proposer->sync_length < core->log.decided) {
        give_up_overtaken(core);
        return;
    }
    if (holds_best(core)) {
        core_stage_after(core, proposer->ballot, proposer->sync_length,
                         proposer->sync_chain);
        finish(core);
        return;
    }
    // Request only slots that this node lacks: the peer may have lost earlier ones (P4). If the
    // logs differ before them, the reply shows it.
    bool is_longer = proposer->sync_length > core->log.length;
    stage_after(core, is_longer ? core->log.length : core->log.decided);
    send_fetch(core);
}

/*
 * How long the new quorum may take to promise: a resend, its round trips and its syncs. A slow disk
 * counts in full only if its node is heard and has yet to promise (E10).
 */
static uint64_t change_patience_ms(const struct paxos_core *core)
{
    uint32_t voters = paxos_config_voters(&core->proposer.pending_change.config);
    uint64_t disk_us = 0;
    uint64_t excuse_ms = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        uint32_t sync_us = core->peers[member].reply.disk_us;
        if (mask_has(voters, member) && sync_us != UINT32_MAX && sync_us > disk_us) {
            disk_us = sync_us;
        }
        bool is_awaited = !core->peers[member].has_promised &&
                          mask_has(voters & election_heard(core), member);
        if (is_awaited && sync_times_excuse_ms(core, member) > excuse_ms) {
            excuse_ms = sync_times_excuse_ms(core, member);
        }
    }
    uint64_t wait_ms = core->settings.resend_ms + PATIENCE_TRIPS * disk_us / 1000 +
                       round_trips_patience_ms(round_trips_longest_ms(core, voters));
    uint64_t most_ms = core->settings.stall_ms / 2;
    wait_ms = wait_ms < most_ms ? wait_ms : most_ms;
    return wait_ms > excuse_ms ? wait_ms : excuse_ms;
}

/*
 * Gives the ballot the Config of the pending change if the best log is still of the settled ballot
 * (Z4), and a quorum of that Config has promised, too (Z6). False: it waits for those promises.
 */
static bool make_or_drop_change(struct paxos_core *core, struct paxos_ballot best)
{
    struct pending_change *pending = &core->proposer.pending_change;
    if (ballot_is_none(pending->parent) || !ballot_equal(pending->parent, best)) {
        return true;
    }
    if (has_quorum(core, &pending->config)) {
        core->proposer.departed =
            paxos_config_members(&core->config) & ~paxos_config_members(&pending->config);
        core->proposer.config = pending->config;
        return true;
    }
    uint64_t until_ms = core->now_ms + change_patience_ms(core);
    if (pending->until_ms == 0 || until_ms < pending->until_ms) {
        pending->until_ms = until_ms; // a voter may fall silent during the wait
    }
    if (core->now_ms < pending->until_ms) {
        core->proposer.progress_ms = core->now_ms; // a quorum has promised (E2)
        return false;
    }
    MARK(Z6);
    core->exchange.change_again_ms = core->now_ms + core->settings.stall_ms;
    return true;
}

static void maybe_choose(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    if (core->role != PAXOS_PREPARING || proposer->phase != PHASE_COLLECT ||
        !proposer->own_promise_durable) {
        return;
    }
    struct paxos_ballot best = choose_best(core);
    uint32_t member = core->settings.member_index;
    if (!config_lists(&proposer->config, member, core->settings.incarnation) ||
        !mask_has(paxos_config_voters(&proposer->config), member)) {
        proposer_step_down(core, proposer->ballot, PAXOS_TRACE_STEP_DOWN);
    } else if (has_quorum(core, &proposer->config) && make_or_drop_change(core, best)) {
        choose(core);
    }
}

static void finish_if_complete(struct paxos_core *core)
{
    const struct proposer *proposer = &core->proposer;
    if (core->role == PAXOS_PREPARING && proposer->phase == PHASE_FETCH &&
        core->staging.is_active && staging_end(&core->staging) == proposer->sync_length &&
        core->effects->persist.kind == PAXOS_PERSIST_NONE) {
        finish(core);
    }
}

/* ---- events ---- */

void proposer_persisted(struct paxos_core *core)
{
    if (core->role == PAXOS_PREPARING && !core->proposer.own_promise_durable &&
        core->durable_token >= core->promise_token) {
        core->proposer.own_promise_durable = true;
        core->proposer.progress_ms = core->now_ms;
        maybe_choose(core);
    }
    if (core->log.durable != core->proposer.durable_seen) {
        core->proposer.durable_seen = core->log.durable;
        core->proposer.progress_ms = core->now_ms;
    }
    maybe_fetch_on(core);
    finish_if_complete(core);
    if (core->role == PAXOS_LEADER) {
        leader_decide(core);
        votes_offer(core);
    }
}

static bool is_for_us(const struct paxos_core *core, const struct paxos_message *message)
{
    return (core->role == PAXOS_PREPARING || core->role == PAXOS_LEADER) &&
           ballot_equal(message->ballot, core->proposer.ballot);
}

void proposer_receive_promise(struct paxos_core *core,
                              const struct paxos_message *message)
{
    const struct paxos_promise *promise = &message->promise;
    struct peer *peer = &core->peers[message->from];
    bool is_possible = promise->decided <= promise->length &&
                       promise->length <= SLOT_MAX &&
                       !ballot_less(core->proposer.ballot, promise->accepted);
    if (!is_for_us(core, message) || !is_possible || peer->has_promised) {
        return;
    }
    if (promise->abstains != 0 && core->role != PAXOS_LEADER) {
        return; // not a vote (P5); the node later gets the leader's log like any other
    }
    if (promise->config.generation > 0) {
        known_members_hear(core, &promise->config, promise->accepted);
    }
    if (!is_for_us(core, message)) {
        return; // that Config has ended the ballot
    }
    if (!adoption_admit_promise(core, message)) {
        return;
    }
    peer->promise = *promise;
    peer->has_promised = true;
    core->proposer.progress_ms = core->now_ms;
    if (core->role == PAXOS_LEADER) {
        leader_start_stream(core, message->from);
    } else {
        maybe_choose(core);
    }
}

void proposer_receive_nack(struct paxos_core *core, const struct paxos_message *message)
{
    if (!is_for_us(core, message)) {
        return;
    }
    core_trace(core, PAXOS_TRACE_NACKED, message->from, message->nack.promised, 0);
    // A larger promise ends this ballot (A10). An equal one means that this node's log contradicts
    // decided entries (A2), if a voter says so (Z5). A node that kept preparing could not follow.
    int order = paxos_ballot_compare(message->nack.promised, core->proposer.ballot);
    if (order > 0 ||
        (order == 0 && mask_has(known_members_voters(core), message->from))) {
        proposer_step_down(core, message->nack.promised, PAXOS_TRACE_STEP_DOWN);
    }
}

void proposer_receive_prepare_request(struct paxos_core *core,
                                      const struct paxos_message *message)
{
    if (core->role != PAXOS_PREPARING && core->role != PAXOS_LEADER) {
        return;
    }
    struct peer *peer = &core->peers[message->from];
    if (core->role == PAXOS_LEADER) {
        peer->has_promised = false;
        peer->is_streaming = false;
    }
    if (!peer->has_promised && core->durable_token >= core->promise_token) {
        proposer_send_prepare(core, message->from, false);
    }
}

/* Handles entries of the best log. Those decided at the sender are installed immediately (P3). */
void proposer_receive_entries(struct paxos_core *core,
                              const struct paxos_message *message)
{
    const struct paxos_entries *log = &message->log;
    struct proposer *proposer = &core->proposer;
    struct staging *staging = &core->staging;
    if (!is_for_us(core, message) || core->role != PAXOS_PREPARING ||
        proposer->phase != PHASE_FETCH || message->from != proposer->best_member ||
        log->from != staging_end(staging) || !staging->is_active) {
        return;
    }
    proposer->progress_ms = core->now_ms;
    bool is_same = digest_equal(log->from_chain, staging_chain(staging));
    if (!is_same && staging->count == 0 && staging->from > core->log.decided) {
        stage_after(core, core->log.decided); // the logs differ before that slot
        send_fetch(core);
        return;
    }
    if (!is_same) {
        give_up_overtaken(core);
        return;
    }
    cs_slot last = log->from + message->entry_count;
    if (staging->count == 0 && log->decided >= last && message->entry_count > 0 &&
        last <= proposer->sync_length) {
        // A node far behind has no space to stage all entries. If these do not fit now, they are
        // requested again after the next sync.
        MARK(P3);
        (void)fetch_install(core, message, last);
        stage_after(core, core->log.decided);
    } else if (last > proposer->sync_length ||
               !staging_add(staging, message->entries, message->entry_count,
                            core->settings.ring_entries)) {
        give_up_overtaken(core);
        return;
    } else {
        core_take(core, 0, message->entry_count);
    }
    proposer->fetch_waits = staging_end(staging) < proposer->sync_length;
    if (staging_end(staging) > log->from) {
        maybe_fetch_on(core);
    }
    finish_if_complete(core);
}

void proposer_tick(struct paxos_core *core)
{
    struct proposer *proposer = &core->proposer;
    if (core->role != PAXOS_PREPARING && core->role != PAXOS_LEADER) {
        return;
    }
    bool is_durable = core->durable_token >= core->promise_token;
    for (uint32_t member = 0; member < core->index_count && is_durable; member++) {
        const struct peer *peer = &core->peers[member];
        if (mask_has(known_members_peers(core), member) && !peer->has_promised &&
            core->now_ms >= peer->prepare_sent_ms + core->settings.resend_ms) {
            proposer_send_prepare(core, member, false); // until it promises (A9)
        }
    }
    if (core->role == PAXOS_PREPARING && proposer->phase == PHASE_FETCH &&
        core->staging.is_active && staging_end(&core->staging) < proposer->sync_length &&
        core_disk_keeps_up(core, core->settings.message_bytes) &&
        round_trips_is_overdue(core, proposer->best_member,
                               proposer->fetch_sent_ms + core->settings.resend_ms)) {
        send_fetch(core);
    }
    if (proposer->pending_change.until_ms != 0) {
        maybe_choose(core);
    }
    finish_if_complete(core);
}
