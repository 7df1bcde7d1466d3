#include "engine/paxos/core.h"

/*
 * The exchange of Configs (Z5), and what a node concludes about itself from them:
 * that it can join (Z6), that it was removed (Z7), or that its directory is out of date (Z8).
 */

/* ---- sending ---- */

static void fill(const struct paxos_core *core, struct paxos_message *message)
{
    struct paxos_config_message *config_message = &message->config_message;
    if (core->is_start_durable) { // a stale directory may predate START
        config_message->config = config_complete(core);
    }
    // Only durable values (I10). A node that abstains would not show this ballot in a promise.
    if (core->durable_token >= core->accepted_token && !members_abstains(core)) {
        message->ballot = core->accepted;
        config_message->is_settled = core->election.is_happy &&
                                     core->accepted.round != 0 &&
                                     ballot_equal(core->exchange.settled, core->accepted);
    }
    config_message->config.is_joining = members_is_unnamed(core);
    config_message->name = core->settings.names[core->settings.member_index];
    config_message->answering = known_members_answering(core);
    config_message->joins = core->settings.joins;
    config_message->is_replica = core->settings.is_replica;
}

void config_exchange_send(struct paxos_core *core, uint32_t members)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(members, member)) {
            fill(core, core_send_now(core, PAXOS_CONFIG, member));
            core->peers[member].config_sent_ms = core->now_ms;
        }
    }
}

static bool is_contact(const struct paxos_core *core, const struct paxos_message *message)
{
    return config_lists(known_members_at(core, message->from), message->from,
                        message->from_incarnation);
}

static void reply(struct paxos_core *core, const struct paxos_message *message)
{
    if (core->is_start_durable && core->config.is_joining == 0) {
        fill(core, core_reply_config(core, message->from));
    }
}

void config_exchange_answer_stranger(struct paxos_core *core,
                                     const struct paxos_message *message)
{
    // Each running node sends one of these regularly.
    bool is_call = message->type == PAXOS_HELLO || message->type == PAXOS_HEARTBEAT ||
                   (message->type == PAXOS_MEMBERS && message->members.answers == 0);
    // A contact that has moved is called in vain, and sends no member info (Z9).
    bool is_unreached = message->type != PAXOS_HEARTBEAT &&
                        !mask_has(known_members_answering(core), message->from);
    if (is_call && (is_unreached || !is_contact(core, message))) {
        reply(core, message);
    }
}

/* ---- a stale directory that was the only voter (Z8) ---- */

static bool was_only_voter(const struct paxos_core *core)
{
    return core->is_start_durable &&
           paxos_config_voters(&core->config) == 1u << core->settings.member_index;
}

/* No member has called, so none is left: the directory founds a cluster of one with its log. */
static void maybe_go_alone(struct paxos_core *core)
{
    uint32_t own = core->settings.member_index;
    struct paxos_id incarnation = core->settings.incarnation;
    struct paxos_config *config = &core->config;
    if (config->is_joining == 0 || !was_only_voter(core) ||
        paxos_config_members(config) != 1u << own || core->exchange.is_called ||
        core->now_ms < core->started_ms + MEMBER_SILENT_MS) {
        return;
    }
    config->incarnation[own] = incarnation;
    config->founders = config->generation > 0 ? incarnation.high ^ incarnation.low : 0;
    config->is_joining = 0;
    config->is_adopted = 1; // the original may have gone on (M8)
    core->role = PAXOS_FOLLOWER;
    core->election.fast_rounds = FAST_ROUNDS;
    core->election.round_end_ms = core->now_ms;
    core_persist(core, PAXOS_PERSIST_CONFIG, 0, 0);
    core_trace(core, PAXOS_TRACE_ALONE, own, core->accepted, core->log.length);
}

static void note_obstacle(struct paxos_core *core, uint32_t obstacle)
{
    struct paxos_standing *standing = &core->exchange.standing;
    if (standing->obstacle != obstacle) {
        standing->obstacle = obstacle;
        standing->since_ms = core->now_ms;
    }
}

void config_exchange_tick(struct paxos_core *core)
{
    core->exchange.next_ms = core->now_ms + core->settings.resend_ms;
    known_members_expire(core);
    maybe_go_alone(core);
    appointments_tick(core);
    if (core->exchange.led_until_ms != 0 && core->now_ms >= core->exchange.led_until_ms) {
        note_obstacle(core, PAXOS_OBSTACLE_NO_LEADER); // the last reason is out of date
    }
    // A peer that does not answer may not know this node. The leader needs news to promote it (Z6).
    uint32_t answering = known_members_answering(core);
    bool is_learner = core->config.is_joining != 0 ||
                      mask_has(core->config.learners, core->settings.member_index);
    uint32_t due =
        is_learner || answering != core->exchange.answering ? UINT32_MAX : ~answering;
    core->exchange.answering = answering;
    for (uint32_t member = 0; member < core->index_count; member++) {
        bool is_old = core->now_ms >= core->peers[member].config_sent_ms + HELLO_OPEN_MS;
        due |= (uint32_t)is_old << member;
    }
    config_exchange_send(core, due & known_members_peers(core));
}

/* ---- a learner hears the members (Z6) ---- */

struct paxos_standing paxos_standing_of(const struct paxos_core *core)
{
    return members_is_unnamed(core) ? core->exchange.standing : (struct paxos_standing){};
}

/* The index that has this node's name, else its own if vacant, else the lowest vacant one. */
static uint32_t choose_index(const struct paxos_core *core,
                             const struct paxos_config *config)
{
    uint32_t members = paxos_config_members(config);
    uint32_t own = core->settings.member_index;
    uint32_t member = paxos_config_find(config, core->settings.names[own]);
    if (member != NO_MEMBER || !mask_has(members, own)) {
        return member != NO_MEMBER ? member : own;
    }
    member = 0;
    while (mask_has(members, member)) {
        member++;
    }
    return member;
}

static uint32_t find_obstacle(const struct paxos_core *core,
                              const struct paxos_message *message,
                              uint32_t member)
{
    uint64_t reached_ms = core->exchange.standing.reached_ms;
    if (member == NO_MEMBER) {
        return PAXOS_OBSTACLE_FULL;
    }
    if (mask_has(message->config_message.answering | 1u << message->from, member)) {
        return PAXOS_OBSTACLE_NAME;
    }
    return reached_ms == 0 || core->now_ms > reached_ms + MEMBER_SILENT_MS
               ? PAXOS_OBSTACLE_UNREACHED
               : PAXOS_OBSTACLE_NONE;
}

/* An empty directory takes the settled Config that admits it. It abstains until it has the log. */
static void maybe_take_config(struct paxos_core *core, const struct paxos_config *config)
{
    if (id_is_none(core->config.cluster_id) && config->generation > 0 &&
        config_lists(config, core->settings.member_index, core->settings.incarnation)) {
        known_members_install(core, config);
        core_persist(core, PAXOS_PERSIST_CONFIG, 0, 0);
        core->config_token = core->last_token;
    }
}

static void hear_as_learner(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->config_message.config;
    uint32_t own = core->settings.member_index;
    bool has_name = paxos_config_find(config, core->settings.names[own]) != NO_MEMBER;
    bool was_admitted = config_lists(&core->config, own, core->settings.incarnation);
    uint32_t member = choose_index(core, config);
    if (config->generation < core->config.generation && was_admitted) {
        return; // a delayed message
    }
    // Only an empty directory joins: a --join that was left in must not undo a removal.
    if (!has_name && (core->config.member_count > 0 || !core->settings.joins)) {
        core_halt(core, PAXOS_HALT_REMOVED, message->from);
    } else if (member != own && member != NO_MEMBER) {
        core_halt(core, PAXOS_HALT_NEW_INDEX, member);
    } else {
        note_obstacle(core, find_obstacle(core, message, member));
        maybe_take_config(core, config);
    }
}

/* ---- a member hears the others ---- */

static void hear_as_member(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->config_message.config;
    uint32_t own = core->settings.member_index;
    // No change is settled without the only voter, unless its disk went back in time (Z8).
    if (was_only_voter(core) && config->generation > core->config.generation) {
        core_halt(core, PAXOS_HALT_AMNESIA, message->from);
        return;
    }
    // Only a later, settled Config proves that this directory has left (Z7).
    if (ballot_less(core->accepted, message->ballot) &&
        config->generation >= core->config.generation &&
        !config_lists(config, own, core->settings.incarnation)) {
        bool has_name = paxos_config_find(config, core->settings.names[own]) != NO_MEMBER;
        core_halt(core, has_name ? PAXOS_HALT_REPLACED : PAXOS_HALT_REMOVED,
                  message->from);
    }
}

/* ---- other clusters ---- */

/*
 * An empty directory that waits for a cluster without a leader turns to one that has a leader: that
 * is its recovery (Z10). It must have called that cluster itself, or have been admitted there.
 */
static bool is_successor(const struct paxos_core *core,
                         const struct paxos_config_message *config_message)
{
    return id_is_none(core->config.cluster_id) && id_is_none(core->settings.origin) &&
           config_message->is_settled != 0 &&
           core->now_ms >= core->exchange.led_until_ms &&
           (config_message->is_reply != 0 ||
            config_lists(&config_message->config, core->settings.member_index,
                         core->settings.incarnation));
}

/* True if the Config is of another cluster, or of a copy of this one that went its own way (Z8). */
static bool is_foreign(const struct paxos_core *core, const struct paxos_config *config)
{
    const struct paxos_config *own = &core->config;
    if (id_is_none(own->cluster_id)) {
        const struct paxos_config *heard = paxos_latest_of(core);
        return !id_is_none(core->settings.origin) || // (C9)
               (heard != own && !id_equal(heard->cluster_id, config->cluster_id));
    }
    // A stale directory may predate the last appointment (Z19). A single founder never made one.
    bool knows_founders =
        own->is_joining == 0 || own->generation > 0 || own->member_count == 1;
    return !id_equal(own->cluster_id, config->cluster_id) ||
           (knows_founders && config_complete(core).founders != config->founders);
}

struct paxos_news paxos_news_of(const struct paxos_core *core)
{
    struct paxos_news news = {};
    if (core->now_ms < core->exchange.foreign_until_ms) {
        news = core->exchange.foreign;
    }
    news.has_leader = core->now_ms < core->exchange.led_until_ms;
    news.has_config = core->now_ms < core->exchange.reported.until_ms;
    return news;
}

struct paxos_ballot paxos_accepted_of(const struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    return core->now_ms < peer->accepted_until_ms ? peer->accepted
                                                  : (struct paxos_ballot){};
}

static void hear_foreign(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->config_message.config;
    const struct paxos_config *own = &core->config;
    uint32_t member =
        paxos_config_find(config, core->settings.names[core->settings.member_index]);
    bool is_same_id = id_equal(own->cluster_id, config->cluster_id);
    bool is_alone = core->is_start_durable && known_members_peers(core) == 0;
    bool is_called = member == message->to && message->config_message.is_reply == 0;
    core->exchange.foreign = (struct paxos_news){
        .foreign_id = config->cluster_id,
        .is_called = member != NO_MEMBER,
        .foreign_members = mask_count(paxos_config_members(config)),
        .foreign_name = message->config_message.name,
        .foreign_has_leader = message->config_message.is_settled != 0,
        .is_reply = message->config_message.is_reply != 0,
    };
    core->exchange.foreign_until_ms = core->now_ms + MEMBER_SILENT_MS;
    // The copy of a lone node serves on if only later learners call it. They warn.
    bool is_wrong = is_same_id ? (paxos_config_voters(config) & ~(1u << member)) != 0
                               : !core->settings.is_restored;
    if (is_alone && is_called && is_wrong) {
        core_halt(core, PAXOS_HALT_CALLED, message->from);
    }
}

/* ---- receiving ---- */

/* A directory without a Config hears of a cluster. False: it takes no part in that. */
static bool may_enter(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->config_message.config;
    uint32_t own = core->settings.member_index;
    if (message->config_message.is_reply == 0 &&
        paxos_config_find(config, core->settings.names[own]) == NO_MEMBER &&
        core->config.is_joining == 0) {
        return false; // it calls a node that once had this address
    }
    if (core->config.is_joining == 0) {
        core->exchange.next_ms = core->now_ms; // a new learner applies at once
    }
    core->config.is_joining |=
        core->settings.joins || config_lists(config, own, core->settings.incarnation);
    if (core->config.is_joining == 0) {
        core_halt(core, PAXOS_HALT_WIPED, message->from);
    }
    return core->config.is_joining != 0;
}

static void hear_config(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config_message *config_message = &message->config_message;
    struct config_exchange *own = &core->exchange;
    if (!id_equal(paxos_latest_of(core)->cluster_id, config_message->config.cluster_id)) {
        // Only an empty directory gets here. Ballots of two clusters cannot be compared (Z10).
        own->settled = (struct paxos_ballot){};
        known_members_forget_heard(core);
    }
    known_members_hear(core, &config_message->config, message->ballot);
    if (config_message->is_settled == 0) {
        if (own->settled.round == 0) {
            note_obstacle(core, PAXOS_OBSTACLE_NO_LEADER);
        }
        return;
    }
    own->led_until_ms = core->now_ms + MEMBER_SILENT_MS;
    bool is_newest = !ballot_less(message->ballot, own->settled);
    own->settled = is_newest ? message->ballot : own->settled;
    if (core->config.is_joining == 0) {
        hear_as_member(core, message);
    } else if (is_newest) {
        hear_as_learner(core, message);
    }
}

/* The first change makes the names final (Z1), and this node's settings may misname a founder. */
static void note_name(struct paxos_core *core, const struct paxos_message *message)
{
    if (core->config.generation == 0 && message->config_message.name != 0 &&
        config_lists(&core->config, message->from, message->from_incarnation)) {
        core->settings.names[message->from] = message->config_message.name;
    }
}

void config_exchange_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config_message *config_message = &message->config_message;
    const struct paxos_config *config = &config_message->config;
    bool has_config = !id_is_none(config->cluster_id);
    // A learner's Config may be old, and lack former members' names. Only its cluster id counts.
    bool is_learner = config->is_joining != 0 || message->ballot.round == 0;
    if (has_config ? !is_learner && !paxos_config_is_valid(config)
                   : message->ballot.round != 0) {
        return;
    }
    if (has_config && is_learner &&
        !id_equal(config->cluster_id, core->config.cluster_id)) {
        return;
    }
    if (appointments_receive(core, message)) {
        return;
    }
    if (!is_learner && is_foreign(core, config) && !is_successor(core, config_message)) {
        hear_foreign(core, message);
        return;
    }
    if (!is_learner && paxos_trusts_config(core, message) &&
        (!id_is_none(core->config.cluster_id) || may_enter(core, message))) {
        core->exchange.is_called = true;
        hear_config(core, message);
    }
    if (config->is_joining != 0) {
        changes_note_applicant(core, message);
    }
    if (config->is_joining != 0 && has_config) {
        unconfirmed_note_copy(core, message);
    }
    note_name(core, message);
    if (is_contact(core, message)) {
        struct peer *peer = &core->peers[message->from];
        peer->answering = config_message->answering;
        peer->accepted = message->ballot;
        peer->accepted_until_ms = core->now_ms + MEMBER_SILENT_MS;
    }
    bool is_behind = config->generation < core->config.generation;
    if (config_message->is_reply == 0 && (is_behind || !is_contact(core, message))) {
        reply(core, message);
    }
}
