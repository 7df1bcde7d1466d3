#include "engine/paxos/core.h"
#include "engine/paxos/member_health.h"
#include "engine/paxos/timers.h"

/*
 * The leader's side of changing members (Z3, Z4, Z6). A settled leader changes one member by taking
 * a new ballot with a pending change; proposer.c makes or drops it at the end of phase 1.
 */

bool changes_is_settled(const struct paxos_core *core)
{
    return core->role == PAXOS_LEADER &&
           ballot_equal(core->exchange.settled, core->proposer.ballot);
}

bool paxos_is_settled(const struct paxos_core *core)
{
    return changes_is_settled(core);
}

void changes_maybe_settle(struct paxos_core *core)
{
    if (changes_is_settled(core) || core->durable_token < core->accepted_token) {
        return;
    }
    CHECK(core->role == PAXOS_LEADER);
    // Decided slots prove nothing here: a new leader inherits them (Z4).
    uint32_t acked = 1u << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        acked |= (uint32_t)core->peers[member].has_acked << member;
    }
    if (!quorum_accepts(paxos_config_voters(&core->config), acked)) {
        return;
    }
    core->exchange.settled = core->proposer.ballot;
    core->proposer.settled_ms = core->now_ms;
    if (core->config.generation > 0) {
        config_exchange_send(core, known_members_peers(core) | core->proposer.departed);
        core->next_resend_ms = core->now_ms; // the next change may be waiting
    }
}

static bool may_change(const struct paxos_core *core)
{
    return changes_is_settled(core) && core->proposer.handover_target == NO_MEMBER &&
           !core->election.is_resigning && core->election.is_happy &&
           core->now_ms >= core->exchange.change_again_ms;
}

/*
 * The first change only gives Config the form that promises carry (Z1). The caller finds its own
 * change still undone, and begins it again.
 */
static void begin(struct paxos_core *core, const struct paxos_config *next)
{
    // Only a settled leader changes members (Z4), and by at most one vote (Z3).
    CHECK(changes_is_settled(core));
    CHECK(mask_count(paxos_config_voters(&core->config) ^ paxos_config_voters(next)) <=
          1);
    CHECK(next->generation == core->config.generation + 1);
    struct pending_change pending = {.parent = core->proposer.ballot, .config = *next};
    if (core->config.generation == 0) {
        pending.config = config_complete(core);
        pending.config.generation = 1;
    }
    if (paxos_config_is_valid(next) && paxos_config_is_valid(&pending.config)) {
        proposer_take_over(core);
        core->proposer.pending_change = pending;
    }
}

/* ---- the state of the members ---- */

/* Mask of the voters that would promise now, the leader included. */
static uint32_t find_working(const struct paxos_core *core)
{
    uint32_t working = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        working |= (uint32_t)member_health_is_voting(core, member) << member;
    }
    return working & paxos_config_voters(&core->config);
}

static uint32_t lowest(uint32_t mask)
{
    uint32_t member = 0;
    while (member < NO_MEMBER && !mask_has(mask, member)) {
        member++;
    }
    return member;
}

/* True if the member follows this ballot, lacks less than a window, and has no health problem. */
static bool has_caught_up(const struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    const struct slot_log *log = &core->log;
    return member_health_of(core, member) == MEMBER_HEALTH_WHOLE && peer->is_streaming &&
           peer->has_acked && peer->acked >= log->base &&
           log->length - peer->acked <= core->settings.window_entries &&
           log_bytes_between(log, peer->acked, log->length) <=
               core->settings.window_bytes;
}

/*
 * Mask of the working voters that this member does not hear. They matter only if its vote enlarges
 * the quorum: the next election may then need it.
 */
static uint32_t find_unreached(const struct paxos_core *core, uint32_t member)
{
    uint32_t count = mask_count(paxos_config_voters(&core->config));
    bool enlarges = paxos_quorum_accept(count + 1) > paxos_quorum_accept(count);
    return enlarges ? find_working(core) & ~core->peers[member].answering : 0;
}

static void promote(struct paxos_core *core, uint32_t member)
{
    struct paxos_config next = config_complete(core);
    next.generation++;
    next.learners &= ~(1u << member);
    next.replicas &= ~(1u << member);
    begin(core, &next);
}

/* ---- joining ---- */

/*
 * True if the index is vacant and the name is new, or if its member has this name and is silent.
 * Only an empty directory with --join gets a vacant one: a stale one would undo its own removal.
 */
static bool
is_available(const struct paxos_core *core, uint32_t member, uint64_t name, bool joins)
{
    const struct paxos_config config = config_complete(core);
    uint32_t named = paxos_config_find(&config, name);
    if (named == NO_MEMBER) {
        return joins && !mask_has(paxos_config_members(&config), member);
    }
    return named == member && member != core->settings.member_index &&
           core->now_ms >= core->peers[member].heard_ms + MEMBER_SILENT_MS;
}

/* True if this directory has just replied at the address of the index. */
static bool
is_reached(const struct paxos_core *core, uint32_t member, struct paxos_id who)
{
    const struct peer *peer = &core->peers[member];
    return id_equal(peer->learner, who) &&
           core->now_ms <= peer->learner_heard_ms + ANSWER_FRESH_MS;
}

void changes_note_applicant(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config_message *config_message = &message->config_message;
    uint32_t member = message->from;
    struct paxos_id who = message->from_incarnation;
    bool may_join =
        config_message->joins != 0 && id_is_none(config_message->config.cluster_id);
    if (core->role != PAXOS_LEADER ||
        !is_available(core, member, config_message->name, may_join) ||
        config_lists(&core->config, member, who)) {
        return;
    }
    if (config_message->ticket != PAXOS_TICKET_NONE) {
        return; // it lacks an entry in the member table (Z15)
    }
    // Of two applicants for one index, each gets some time to be reached.
    struct applicant *applicant = &core->peers[member].applicant;
    bool is_new = !id_equal(applicant->incarnation, who);
    if (is_new && core->now_ms < applicant->until_ms && !is_reached(core, member, who) &&
        core->now_ms < applicant->since_ms + MEMBER_SILENT_MS) {
        return;
    }
    // A --replica that was left in must not undo a promotion.
    bool asks_replica = config_message->is_replica != 0 && may_join;
    *applicant = (struct applicant){
        .incarnation = who,
        .name = config_message->name,
        .since_ms = is_new ? core->now_ms : applicant->since_ms,
        .until_ms = core->now_ms + ANSWER_FRESH_MS,
        .joins = config_message->joins != 0,
        .may_join = may_join,
        .is_replica = asks_replica || mask_has(core->config.replicas, member),
    };
    core->index_count = member < core->index_count ? core->index_count : member + 1;
    members_ask(core, member);
}

/* An applicant never inherits the vote of the member that it replaces (Z3). */
static bool maybe_admit(struct paxos_core *core, uint32_t member)
{
    struct applicant *applicant = &core->peers[member].applicant;
    if (core->now_ms >= applicant->until_ms) {
        return false;
    }
    if (!is_available(core, member, applicant->name, applicant->may_join)) {
        applicant->until_ms = 0; // the member is back, and gets its messages again
        return false;
    }
    if (!is_reached(core, member, applicant->incarnation)) {
        return false;
    }
    const struct paxos_config config = config_complete(core);
    struct paxos_config next = config_without(&config, member);
    config_admit(&next, member, applicant);
    CHECK(!mask_has(paxos_config_voters(&next), member));
    begin(core, &next);
    return core->role != PAXOS_LEADER;
}

/* Promotes a learner if the cluster could lose a node once all that are ready have a vote. */
static void maybe_promote(struct paxos_core *core)
{
    uint32_t ready = 0;
    // this ballot: it has tested their disks
    uint32_t acked = 1u << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        acked |= (uint32_t)core->peers[member].has_acked << member;
        bool is_ready = mask_has(core->config.learners, member) &&
                        has_caught_up(core, member) && find_unreached(core, member) == 0;
        ready |= (uint32_t)is_ready << member;
    }
    uint32_t voters = paxos_config_voters(&core->config) | ready;
    if (ready != 0 && paxos_count_tolerated(core, voters, acked) > 0) {
        promote(core, lowest(ready));
    }
}

void changes_tick(struct paxos_core *core)
{
    if (!may_change(core)) {
        return;
    }
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (maybe_admit(core, member)) {
            return;
        }
    }
    maybe_promote(core);
}

/* ---- requests of an administrator ---- */

static bool is_done(const struct paxos_config *config, uint32_t kind, uint32_t member)
{
    return kind == PAXOS_CHANGE_REMOVE    ? member == NO_MEMBER
           : kind == PAXOS_CHANGE_PROMOTE ? mask_has(paxos_config_voters(config), member)
                                          : mask_has(config->replicas, member);
}

/*
 * How fit the quorum must be that remains without this voter: as fit as the voter, so that the
 * worst leaves first. A leader also needs a transferee that may lead (E6).
 */
static enum member_health find_needed(const struct paxos_core *core, uint32_t member)
{
    enum member_health least = member == core->settings.member_index
                                   ? MEMBER_HEALTH_LASTING
                                   : MEMBER_HEALTH_FOR_NOW;
    return member_health_of(core, member) > least ? member_health_of(core, member)
                                                  : least;
}

static void refuse(const struct paxos_core *core,
                   uint32_t verdict,
                   uint32_t about,
                   struct paxos_change *change)
{
    change->verdict = verdict;
    change->about = about;
    change->problem = paxos_problem_of(core, about);
}

/*
 * These two return true if the change is safe now. Otherwise they refuse it, or leave it without a
 * verdict until the probe shows which members store writes (Z12).
 */
static bool
may_promote(struct paxos_core *core, uint32_t member, struct paxos_change *change)
{
    if (member_health_of(core, member) == MEMBER_HEALTH_WHOLE &&
        !mask_has(member_health_probe(core), member)) {
        return false;
    }
    if (!has_caught_up(core, member)) {
        refuse(core, PAXOS_VERDICT_BEHIND, member, change);
    } else if (find_unreached(core, member) != 0) {
        refuse(core, PAXOS_VERDICT_UNREACHED, lowest(find_unreached(core, member)),
               change);
    }
    return change->verdict == PAXOS_VERDICT_NONE;
}

static bool
may_leave(struct paxos_core *core, uint32_t member, struct paxos_change *change)
{
    uint32_t voters = paxos_config_voters(&core->config);
    uint32_t others = voters & ~(1u << member);
    uint32_t working = find_working(core);
    uint32_t fit = member_health_find(core, find_needed(core, member));
    if (others == voters) {
        return true;
    }
    if (others == 0) {
        refuse(core, PAXOS_VERDICT_LAST, member, change);
    } else if (mask_has(working, member) && working != voters) {
        refuse(core, PAXOS_VERDICT_DOWN, lowest(voters & ~working), change);
    } else if (!quorum_accepts(others, fit)) {
        refuse(core, PAXOS_VERDICT_DOWN, lowest(others & ~fit), change);
    }
    return change->verdict == PAXOS_VERDICT_NONE &&
           quorum_accepts(others, fit & member_health_probe(core));
}

static void carry_out(struct paxos_core *core, uint32_t kind, uint32_t member)
{
    struct paxos_config next = config_complete(core);
    if (kind == PAXOS_CHANGE_PROMOTE) {
        promote(core, member);
    } else if (member == core->settings.member_index) {
        leader_step_aside(core); // the request is repeated to the next leader
    } else if (kind == PAXOS_CHANGE_REMOVE) {
        next = config_without(&next, member);
        begin(core, &next);
    } else {
        next.generation++;
        next.learners &= ~(1u << member);
        next.replicas |= 1u << member;
        begin(core, &next);
    }
}

/* Counts in rounds, because half of a long stall time would outlast the request (E13). */
static bool is_ballot_young(const struct paxos_core *core)
{
    uint64_t disks_ms = paxos_stall_ms(core) - core->settings.stall_ms;
    uint64_t rounds_ms = (uint64_t)TIMERS_STALL_BEATS * core->settings.heartbeat_ms;
    return core->now_ms < core->proposer.settled_ms + (rounds_ms + disks_ms) / 2;
}

/* Returns the request with its verdict, or takes the next step towards it. */
static struct paxos_change
judge(struct paxos_core *core, uint32_t from, const struct paxos_change *request)
{
    struct paxos_change change = {.id = request->id,
                                  .name = request->name,
                                  .kind = request->kind};
    if (core->peers[from].refused.id == request->id) {
        return core->peers[from].refused; // a repetition must not undo a refusal
    }
    if (!changes_is_settled(core) || !core->election.is_happy) {
        return change;
    }
    const struct paxos_config config = config_complete(core);
    uint32_t member = paxos_config_find(&config, change.name);
    if (is_done(&config, change.kind, member)) {
        change.verdict = PAXOS_VERDICT_DONE;
        return change;
    }
    bool is_safe = false;
    if (member == NO_MEMBER) {
        change.verdict = PAXOS_VERDICT_UNKNOWN;
    } else if (change.kind == PAXOS_CHANGE_PROMOTE) {
        is_safe = may_promote(core, member, &change);
    } else {
        is_safe = may_leave(core, member, &change);
    }
    if (change.verdict == PAXOS_VERDICT_NONE) {
        if (is_safe && may_change(core)) {
            carry_out(core, change.kind, member);
        }
    } else if (is_ballot_young(core)) {
        change.verdict = PAXOS_VERDICT_NONE; // members still catch up with the ballot
    } else {
        core->peers[from].refused = change;
    }
    return change;
}

static bool is_sound(const struct paxos_change *change)
{
    return change->id != 0 && change->kind >= PAXOS_CHANGE_REMOVE &&
           change->kind <= PAXOS_CHANGE_DEMOTE &&
           change->verdict <= PAXOS_VERDICT_UNREACHED && change->about < NO_MEMBER;
}

static void answer(struct paxos_core *core, struct paxos_change change)
{
    if (change.verdict != PAXOS_VERDICT_NONE) {
        core->effects->answer = change;
    }
}

void changes_request(struct paxos_core *core, const struct paxos_change *change)
{
    uint32_t leader = core_member_of(core, core->election.leader);
    if (!is_sound(change)) {
        return;
    }
    if (core->role == PAXOS_LEADER) {
        answer(core, judge(core, core->settings.member_index, change));
    } else if (leader != NO_MEMBER && leader != core->settings.member_index) {
        struct paxos_message *message = core_send_now(core, PAXOS_CHANGE, leader);
        message->ballot = core->election.leader;
        message->change = *change;
    }
}

void changes_receive(struct paxos_core *core, const struct paxos_message *message)
{
    if (!is_sound(&message->change)) {
        return;
    }
    if (message->type == PAXOS_CHANGE_REPLY) {
        // A repetition of the request may already be with a later leader.
        if (ballot_equal(message->ballot, core->election.leader)) {
            answer(core, message->change);
        }
        return;
    }
    // A delayed request must not act under a later ballot.
    if (!ballot_equal(message->ballot, core->proposer.ballot)) {
        return;
    }
    struct paxos_change change = judge(core, message->from, &message->change);
    if (change.verdict != PAXOS_VERDICT_NONE) {
        struct paxos_message *out =
            core_send_now(core, PAXOS_CHANGE_REPLY, message->from);
        out->ballot = message->ballot;
        out->change = change;
    }
}
