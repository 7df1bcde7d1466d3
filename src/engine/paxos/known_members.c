#include "engine/paxos/core.h"

/*
 * Contacts: the directories with which this node exchanges messages (Z5). They are the members of
 * its own Config and, while another node reports a later one, of that Config. Safety depends only
 * on whom a proposer counts, not on whom a node answers.
 */

enum { REPORTED_CONFIG_MS = 3000 }; // a holder repeats its Config every second

static bool has_reported_config(const struct paxos_core *core)
{
    return core->exchange.reported.ballot.round != 0;
}

const struct paxos_config *paxos_latest_of(const struct paxos_core *core)
{
    return has_reported_config(core) ? &core->exchange.reported.config : &core->config;
}

uint32_t known_members_in_config(const struct paxos_core *core)
{
    uint32_t members = paxos_config_members(paxos_latest_of(core));
    return members != 0 ? members : (1u << core->settings.member_count) - 1u;
}

uint32_t known_members_voters(const struct paxos_core *core)
{
    const struct paxos_config *latest = paxos_latest_of(core);
    return known_members_in_config(core) & ~latest->learners & ~latest->replicas;
}

uint32_t known_members_peers(const struct paxos_core *core)
{
    uint32_t members =
        known_members_in_config(core) | paxos_config_members(&core->config);
    return members & ~(1u << core->settings.member_index);
}

const struct paxos_config *known_members_at(const struct paxos_core *core,
                                            uint32_t member)
{
    const struct paxos_config *latest = paxos_latest_of(core);
    return mask_has(paxos_config_members(latest), member) ? latest : &core->config;
}

bool known_members_has_vote(const struct paxos_core *core)
{
    uint32_t member = core->settings.member_index;
    return mask_has(known_members_voters(core), member) &&
           config_lists(paxos_latest_of(core), member, core->settings.incarnation);
}

uint32_t known_members_answering(const struct paxos_core *core)
{
    uint32_t mask = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        mask |= (uint32_t)(core->now_ms < core->peers[member].link.answers_until_ms)
                << member;
    }
    return mask;
}

struct paxos_route paxos_route_of(const struct paxos_core *core, uint32_t member)
{
    const struct applicant *applicant = &core->peers[member].applicant;
    const struct paxos_config *config = known_members_at(core, member);
    if (core->role == PAXOS_LEADER && applicant->joins &&
        core->now_ms < applicant->until_ms) {
        return (struct paxos_route){applicant->name, applicant->incarnation, true};
    }
    bool is_founder = config->generation == 0 && config == &core->config &&
                      mask_has(known_members_peers(core), member);
    uint64_t name = is_founder ? core->settings.names[member] : config->name[member];
    return (struct paxos_route){name, config->incarnation[member], false};
}

/* ---- changes of contacts ---- */

static void forget(struct paxos_core *core, uint32_t member)
{
    struct election *election = &core->election;
    uint32_t kept = ~(1u << member | 1u << (HEARD_VOTERS + member));
    election->heard_now &= kept;
    election->heard_last &= kept;
    election->heard_before &= kept;
    // It is not silent yet, and has no vote until its heartbeat shows otherwise.
    core->peers[member] = (struct peer){.heard_ms = core->now_ms, .reply.abstains = 1};
}

/* Sets both Configs and resets the state of changed contacts. True if a contact was lost. */
static bool replace(struct paxos_core *core,
                    const struct paxos_config *own,
                    const struct reported_config *reported)
{
    struct paxos_id before[PAXOS_MEMBERS_MAX];
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        before[member] = known_members_at(core, member)->incarnation[member];
        if (!id_equal(own->incarnation[member], core->config.incarnation[member])) {
            core->watermarks[member] = (struct paxos_watermark){};
        }
    }
    core->config = *own;
    core->exchange.reported = *reported;
    bool has_lost = false;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        struct paxos_id contact = known_members_at(core, member)->incarnation[member];
        if (!id_equal(before[member], contact)) {
            has_lost = has_lost || !id_is_none(before[member]);
            forget(core, member);
        }
        if (id_equal(contact, core->config.incarnation[member])) {
            startup_check_note(core, member, core->watermarks[member]);
        }
        if (!id_is_none(contact) && member >= core->index_count) {
            core->index_count = member + 1;
        }
    }
    return has_lost;
}

/* Promises, streams and staged entries belong to contacts, so they end when one is lost. */
static void set_reported_config(struct paxos_core *core,
                                const struct reported_config *reported)
{
    const struct paxos_config own = core->config;
    bool has_lost = replace(core, &own, reported);
    bool is_overtaken = core->role == PAXOS_LEADER ||
                        ballot_less(core->proposer.ballot, reported->ballot);
    if (core->role > PAXOS_FOLLOWER && (has_lost || is_overtaken)) {
        proposer_step_down(core, core->proposer.ballot, PAXOS_TRACE_STEP_DOWN);
    }
    if (has_lost) {
        core->staging.is_active = false;
    }
}

void known_members_hear(struct paxos_core *core,
                        const struct paxos_config *config,
                        struct paxos_ballot ballot)
{
    // A later ballot undoes at most one change (Z4). A learner's own Config proves nothing.
    bool is_later = core->config.is_joining != 0 ||
                    (ballot_less(core->accepted, ballot) &&
                     config->generation + 1 >= core->config.generation);
    if (is_later && ballot.round != 0 &&
        !ballot_less(ballot, core->exchange.reported.ballot)) {
        const struct reported_config reported = {ballot, *config,
                                                 core->now_ms + REPORTED_CONFIG_MS};
        set_reported_config(core, &reported);
    }
}

void known_members_forget_heard(struct paxos_core *core)
{
    set_reported_config(core, &(struct reported_config){});
}

/*
 * True if an empty directory could not call some member without the Config that it heard (Z10).
 * With that Config it cannot call the member that has this node's index.
 */
static bool is_reported_config_needed(const struct paxos_core *core)
{
    const struct paxos_config *heard = &core->exchange.reported.config;
    uint32_t unknown = paxos_config_members(heard);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        unknown &= ~(1u << paxos_config_find(heard, core->settings.names[member]));
    }
    uint32_t own = core->settings.member_index;
    bool hides_member =
        heard->name[own] != 0 && heard->name[own] != core->settings.names[own];
    return id_is_none(core->config.cluster_id) && unknown != 0 && !hides_member;
}

void known_members_expire(struct paxos_core *core)
{
    if (has_reported_config(core) && is_reported_config_needed(core)) {
        return;
    }
    if (has_reported_config(core) && core->now_ms >= core->exchange.reported.until_ms) {
        MARK(Z5);
        known_members_forget_heard(core);
    }
}

static void trace_changes(struct paxos_core *core, const struct paxos_config *next)
{
    const struct paxos_config *config = &core->config;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        uint32_t kind = 0;
        if (!id_equal(config->incarnation[member], next->incarnation[member])) {
            bool is_member = mask_has(paxos_config_members(next), member);
            kind = is_member ? PAXOS_TRACE_ADMITTED : PAXOS_TRACE_REMOVED;
        } else if (mask_has(paxos_config_voters(next) & ~paxos_config_voters(config),
                            member)) {
            kind = PAXOS_TRACE_PROMOTED;
        } else if (mask_has(next->replicas & ~config->replicas, member)) {
            kind = PAXOS_TRACE_DEMOTED;
        }
        if (kind != 0) {
            core_trace(core, kind, member, core->accepted, core->log.length);
        }
    }
}

void known_members_install(struct paxos_core *core, const struct paxos_config *config)
{
    if (config->generation == 0 && !has_reported_config(core)) {
        return;
    }
    struct paxos_config own = config->generation > 0 ? *config : core->config;
    own.is_joining = core->config.is_joining;
    own.is_adopted = core->config.is_adopted;
    if (own.is_joining == 0) {
        trace_changes(core, &own);
    }
    struct reported_config reported = {};
    if (ballot_less(core->accepted, core->exchange.reported.ballot)) {
        reported = core->exchange.reported;
    }
    (void)replace(core, &own, &reported);
}
