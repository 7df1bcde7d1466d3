#include "paxos/core.h"

/*
 * The exchange of Configs (Z5), and what a node concludes about itself from them:
 * that it can join (Z6), that it was removed (Z7), or that its directory is out of date (Z8).
 */

/* ---- sending ---- */

static void fill(const struct paxos_core *core, struct paxos_message *message)
{
    struct paxos_roster *roster = &message->roster;
    if (core->is_start_durable) { // a stale directory may predate START
        roster->config = config_complete(core);
    }
    // Only durable values (I10). A node that abstains would not show this ballot in a promise.
    if (core->durable_token >= core->accepted_token && !members_abstains(core)) {
        message->ballot = core->accepted;
        roster->is_settled = core->election.is_happy && core->accepted.round != 0 &&
                             ballot_equal(core->roster.settled, core->accepted);
    }
    roster->config.is_guest = members_is_unnamed(core);
    roster->name = core->settings.names[core->settings.seat];
    roster->answering = known_members_answering(core);
    roster->joins = core->settings.joins;
    roster->is_replica = core->settings.is_replica;
}

void config_exchange_send(struct paxos_core *core, uint32_t seats)
{
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        if (mask_has(seats, seat)) {
            fill(core, core_send_now(core, PAXOS_ROSTER, seat));
            core->peers[seat].roster_sent_ms = core->now_ms;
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
    if (core->is_start_durable && core->config.is_guest == 0) {
        fill(core, core_reply_roster(core, message->from));
    }
}

void config_exchange_answer_stranger(struct paxos_core *core,
                                     const struct paxos_message *message)
{
    // Each running node sends one of these regularly.
    bool is_call = message->type == PAXOS_HELLO || message->type == PAXOS_HEARTBEAT ||
                   (message->type == PAXOS_MEMBERS && message->members.answers == 0);
    // A contact that has moved is called in vain, and sends no card (Z9).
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
           paxos_config_voters(&core->config) == 1u << core->settings.seat;
}

/* No member has called, so none is left: the directory founds a cluster of one with its log. */
static void maybe_go_alone(struct paxos_core *core)
{
    if (core->config.is_guest == 0 || !was_only_voter(core) || core->roster.is_called ||
        core->now_ms < core->started_ms + MEMBER_SILENT_MS ||
        core->effects->persist.kind != PAXOS_PERSIST_NONE) {
        return;
    }
    uint32_t own = core->settings.seat;
    struct paxos_id incarnation = core->settings.incarnation;
    struct paxos_config *config = &core->config;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (seat != own && mask_has(paxos_config_members(config), seat)) {
            *config = config_without(config, seat);
        }
    }
    config->incarnation[own] = incarnation;
    config->founders = config->generation > 0 ? incarnation.high ^ incarnation.low : 0;
    config->is_guest = 0;
    core->role = PAXOS_FOLLOWER;
    core->election.fast_rounds = FAST_ROUNDS;
    core->election.round_end_ms = core->now_ms;
    core_persist(core, PAXOS_PERSIST_CONFIG, 0, 0);
    core_trace(core, PAXOS_TRACE_ALONE, own, core->accepted, core->log.length);
}

static void note_obstacle(struct paxos_core *core, uint32_t obstacle)
{
    struct paxos_standing *standing = &core->roster.standing;
    if (standing->obstacle != obstacle) {
        standing->obstacle = obstacle;
        standing->since_ms = core->now_ms;
    }
}

void config_exchange_tick(struct paxos_core *core)
{
    core->roster.next_ms = core->now_ms + core->settings.resend_ms;
    known_members_expire(core);
    maybe_go_alone(core);
    appointments_tick(core);
    if (core->roster.led_until_ms != 0 && core->now_ms >= core->roster.led_until_ms) {
        note_obstacle(core, PAXOS_OBSTACLE_NO_LEADER); // the last reason is out of date
    }
    // A peer that does not answer may not know this node. The leader needs news to promote it (Z6).
    uint32_t answering = known_members_answering(core);
    bool is_learner = core->config.is_guest != 0 ||
                      mask_has(core->config.learners, core->settings.seat);
    uint32_t due =
        is_learner || answering != core->roster.answering ? UINT32_MAX : ~answering;
    core->roster.answering = answering;
    for (uint32_t seat = 0; seat < core->seat_count; seat++) {
        bool is_old = core->now_ms >= core->peers[seat].roster_sent_ms + HELLO_OPEN_MS;
        due |= (uint32_t)is_old << seat;
    }
    config_exchange_send(core, due & known_members_peers(core));
}

/* ---- a learner hears the members (Z6) ---- */

struct paxos_standing paxos_standing_of(const struct paxos_core *core)
{
    return members_is_unnamed(core) ? core->roster.standing : (struct paxos_standing){0};
}

/* The index that has this node's name, else its own if vacant, else the lowest vacant one. */
static uint32_t choose_seat(const struct paxos_core *core,
                            const struct paxos_config *config)
{
    uint32_t members = paxos_config_members(config);
    uint32_t own = core->settings.seat;
    uint32_t seat = paxos_config_find(config, core->settings.names[own]);
    if (seat != NO_SEAT || !mask_has(members, own)) {
        return seat != NO_SEAT ? seat : own;
    }
    seat = 0;
    while (mask_has(members, seat)) {
        seat++;
    }
    return seat;
}

static uint32_t find_obstacle(const struct paxos_core *core,
                              const struct paxos_message *message,
                              uint32_t seat)
{
    uint64_t reached_ms = core->roster.standing.reached_ms;
    if (seat == NO_SEAT) {
        return PAXOS_OBSTACLE_FULL;
    }
    if (mask_has(message->roster.answering | 1u << message->from, seat)) {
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
        config_lists(config, core->settings.seat, core->settings.incarnation)) {
        known_members_install(core, config);
        core_persist(core, PAXOS_PERSIST_CONFIG, 0, 0);
        core->config_token = core->last_token;
    }
}

static void hear_as_learner(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->roster.config;
    uint32_t own = core->settings.seat;
    bool has_name = paxos_config_find(config, core->settings.names[own]) != NO_SEAT;
    bool was_admitted = config_lists(&core->config, own, core->settings.incarnation);
    uint32_t seat = choose_seat(core, config);
    if (config->generation < core->config.generation && was_admitted) {
        return; // a delayed message
    }
    // Only an empty directory joins: a --join that was left in must not undo a removal.
    if (!has_name && (core->config.member_count > 0 || !core->settings.joins)) {
        core_halt(core, PAXOS_HALT_REMOVED, message->from);
    } else if (seat != own && seat != NO_SEAT) {
        core_halt(core, PAXOS_HALT_RESEATED, seat);
    } else {
        note_obstacle(core, find_obstacle(core, message, seat));
        maybe_take_config(core, config);
    }
}

/* ---- a member hears the others ---- */

static void hear_as_member(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->roster.config;
    uint32_t own = core->settings.seat;
    // No change is settled without the only voter, unless its disk went back in time (Z8).
    if (was_only_voter(core) && config->generation > core->config.generation) {
        core_halt(core, PAXOS_HALT_AMNESIA, message->from);
        return;
    }
    // Only a later, settled Config proves that this directory has left (Z7).
    if (ballot_less(core->accepted, message->ballot) &&
        config->generation >= core->config.generation &&
        !config_lists(config, own, core->settings.incarnation)) {
        bool has_name = paxos_config_find(config, core->settings.names[own]) != NO_SEAT;
        core_halt(core, has_name ? PAXOS_HALT_REPLACED : PAXOS_HALT_REMOVED,
                  message->from);
    }
}

/* ---- other clusters ---- */

/*
 * An empty directory that waits for a cluster without a leader turns to one that has a leader: that
 * is its recovery (Z10). It must have called that cluster itself, or have been admitted there.
 */
static bool is_successor(const struct paxos_core *core, const struct paxos_roster *roster)
{
    return id_is_none(core->config.cluster_id) && id_is_none(core->settings.origin) &&
           roster->is_settled != 0 && core->now_ms >= core->roster.led_until_ms &&
           (roster->is_reply != 0 || config_lists(&roster->config, core->settings.seat,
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
        own->is_guest == 0 || own->generation > 0 || own->member_count == 1;
    return !id_equal(own->cluster_id, config->cluster_id) ||
           (knows_founders && config_complete(core).founders != config->founders);
}

struct paxos_news paxos_news_of(const struct paxos_core *core)
{
    struct paxos_news news = {0};
    if (core->now_ms < core->roster.foreign_until_ms) {
        news = core->roster.foreign;
    }
    news.has_leader = core->now_ms < core->roster.led_until_ms;
    return news;
}

struct paxos_ballot paxos_accepted_of(const struct paxos_core *core, uint32_t seat)
{
    const struct peer *peer = &core->peers[seat];
    return core->now_ms < peer->accepted_until_ms ? peer->accepted
                                                  : (struct paxos_ballot){0};
}

static void hear_foreign(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->roster.config;
    const struct paxos_config *own = &core->config;
    uint32_t seat = paxos_config_find(config, core->settings.names[core->settings.seat]);
    bool is_same_id = id_equal(own->cluster_id, config->cluster_id);
    bool is_alone = core->is_start_durable && known_members_peers(core) == 0;
    bool is_called = seat == message->to && message->roster.is_reply == 0;
    core->roster.foreign = (struct paxos_news){
        .foreign_id = config->cluster_id,
        .is_called = seat != NO_SEAT,
        .foreign_members = mask_count(paxos_config_members(config)),
        .foreign_name = message->roster.name,
        .foreign_has_leader = message->roster.is_settled != 0,
        .is_reply = message->roster.is_reply != 0,
    };
    core->roster.foreign_until_ms = core->now_ms + MEMBER_SILENT_MS;
    // A copy of the only voter has dropped its learners, and they may still call.
    bool is_wrong = is_same_id ? (paxos_config_voters(config) & ~(1u << seat)) != 0
                               : !core->settings.is_restored;
    if (is_alone && is_called && is_wrong) {
        core_halt(core, PAXOS_HALT_CALLED, message->from);
    }
}

/* ---- receiving ---- */

/* A directory without a Config hears of a cluster. False: it takes no part in that. */
static bool may_enter(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->roster.config;
    uint32_t own = core->settings.seat;
    if (message->roster.is_reply == 0 &&
        paxos_config_find(config, core->settings.names[own]) == NO_SEAT &&
        core->config.is_guest == 0) {
        return false; // it calls a node that once had this address
    }
    core->config.is_guest |=
        core->settings.joins || config_lists(config, own, core->settings.incarnation);
    if (core->config.is_guest == 0) {
        core_halt(core, PAXOS_HALT_WIPED, message->from);
    }
    return core->config.is_guest != 0;
}

static void hear_config(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_roster *roster = &message->roster;
    struct roster *own = &core->roster;
    if (!id_equal(paxos_latest_of(core)->cluster_id, roster->config.cluster_id)) {
        // Only an empty directory gets here. Ballots of two clusters cannot be compared (Z10).
        own->settled = (struct paxos_ballot){0};
        known_members_forget_heard(core);
    }
    known_members_hear(core, &roster->config, message->ballot);
    if (roster->is_settled == 0) {
        if (own->settled.round == 0) {
            note_obstacle(core, PAXOS_OBSTACLE_NO_LEADER);
        }
        return;
    }
    own->led_until_ms = core->now_ms + MEMBER_SILENT_MS;
    bool is_newest = !ballot_less(message->ballot, own->settled);
    own->settled = is_newest ? message->ballot : own->settled;
    if (core->config.is_guest == 0) {
        hear_as_member(core, message);
    } else if (is_newest) {
        hear_as_learner(core, message);
    }
}

/* The first change makes the names final (Z1), and this node's settings may misname a founder. */
static void note_name(struct paxos_core *core, const struct paxos_message *message)
{
    if (core->config.generation == 0 && message->roster.name != 0 &&
        config_lists(&core->config, message->from, message->from_incarnation)) {
        core->settings.names[message->from] = message->roster.name;
    }
}

void config_exchange_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_roster *roster = &message->roster;
    const struct paxos_config *config = &roster->config;
    bool has_config = !id_is_none(config->cluster_id);
    // A learner's Config may be old, and lack former members' names. Only its cluster id counts.
    bool is_learner = config->is_guest != 0 || message->ballot.round == 0;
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
    if (!is_learner && is_foreign(core, config) && !is_successor(core, roster)) {
        hear_foreign(core, message);
        return;
    }
    if (!is_learner && paxos_trusts_roster(core, message) &&
        (!id_is_none(core->config.cluster_id) || may_enter(core, message))) {
        core->roster.is_called = true;
        hear_config(core, message);
    }
    if (config->is_guest != 0) {
        changes_note_applicant(core, message);
    }
    if (config->is_guest != 0 && has_config) {
        rivals_note_copy(core, message);
    }
    note_name(core, message);
    if (is_contact(core, message)) {
        struct peer *peer = &core->peers[message->from];
        peer->answering = roster->answering;
        peer->accepted = message->ballot;
        peer->accepted_until_ms = core->now_ms + MEMBER_SILENT_MS;
    }
    bool is_behind = config->generation < core->config.generation;
    if (roster->is_reply == 0 && (is_behind || !is_contact(core, message))) {
        reply(core, message);
    }
}
