/*
 * fleet_judge.c - the judges of the world of changing members. As in judge.c, the chosen log is
 * built from the disks alone: from the votes of each ballot, counted in the Config of that ballot.
 */
#include "sim/fleet.h"
#include "sim/server.h"

#include "engine/replica/origin.h"

#include "base/extremes.h"
#include "engine/paxos/timers.h"

enum { PAUSE_ROUNDS = 4 }; // the longest that a change without faults may delay a request

uint64_t fleet_round_us(const struct fleet *fleet)
{
    uint64_t heartbeat_ms = fleet->world->options.heartbeat_ms;
    return smaller(larger(heartbeat_ms, SERVER_HEARTBEAT_MS), TIMERS_ROUND_MAX_MS) * MS;
}

/* ---- the log ---- */

/* True if the core's log has this slot of `log`. */
static bool
shares(const struct paxos_core *core, const struct shadow_log *log, cs_slot slot)
{
    return slot <= log->length &&
           digest_is(paxos_chain_at(core, slot), shadow_chain(log, slot));
}

static void count_change(struct fleet *fleet,
                         const struct paxos_config *before,
                         const struct paxos_config *after)
{
    uint32_t changed = configs_differences(before, after);
    uint32_t former = paxos_config_members(before);
    if ((changed & ~former) != 0) {
        FLEET_SAW(fleet, ADMITTED);
    } else if ((changed & ~paxos_config_members(after)) != 0) {
        FLEET_SAW(fleet, REMOVED);
    } else if ((changed & paxos_config_voters(after)) != 0) {
        FLEET_SAW(fleet, PROMOTED);
    } else if (memcmp(before->incarnation, after->incarnation,
                      sizeof after->incarnation) != 0) {
        FLEET_SAW(fleet, REPLACED);
    } else if (changed != 0) {
        FLEET_SAW(fleet, DEMOTED);
    }
}

/* Z6: a new name is admitted only with --join, and a node that nobody can reach never is. */
static void judge_admitted(struct fleet *fleet,
                           const struct paxos_config *before,
                           const struct paxos_config *after)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX && before->generation > 0; seat++) {
        const struct machine *member = fleet_member(fleet, after, seat);
        if (member == nullptr || before->name[seat] != 0) {
            continue;
        }
        if (!member->joins ||
            (fleet_host(fleet, member)->is_mistyped && fleet->machines.is_quick)) {
            FLEET_FAIL(fleet, "Z6",
                       "%s is admitted without --join, or with a wrong address",
                       machine_label(member));
        }
    }
}

static void judge_leading(struct fleet *fleet,
                          struct machine *machine,
                          const struct paxos_core *core,
                          const struct paxos_view *view)
{
    struct judge *judge = &fleet->world->judge;
    struct ballot_fact *fact = judge_ballot(judge, view->accepted);
    const struct paxos_config *config = paxos_config_of(core);
    cs_slot chosen = judge_chosen_before(judge, view->accepted);
    if (fact->is_leading) {
        FLEET_FAIL(fleet, "I1", "%s leads a ballot that was led before",
                   machine_label(machine));
    } else if (view->length < chosen ||
               !shares(core, &judge->chosen, chosen > view->base ? chosen : view->base)) {
        FLEET_FAIL(fleet, "I3", "%s leads without slot %llu, which is chosen",
                   machine_label(machine), (unsigned long long)chosen);
    } else {
        shadow_log_copy(&fact->log, &judge->chosen);
        shadow_log_cut(&fact->log, view->base);
    }
    for (size_t i = 0; i < judge->ballot_count; i++) {
        const struct ballot_fact *other = &judge->ballots[i];
        if (configs_is_live(judge, other) &&
            other->config.generation > config->generation) {
            FLEET_SAW(fleet, OVERTAKEN);
        }
    }
    const struct ballot_fact *parent = configs_note_leading(fleet->world, fact, config);
    if (parent != nullptr) {
        count_change(fleet, &parent->config, config);
        judge_admitted(fleet, &parent->config, config);
        fleet->trapped = machine;
    }
}

/*
 * Z8: a stale only voter goes on alone. That continues the cluster if it has the newest directory
 * of the only member. Otherwise it is another cluster, which must do this one no harm.
 */
static void note_alone(struct fleet *fleet, struct fleet_host *host)
{
    FLEET_SAW(fleet, ALONE);
    fleet->has_gone_alone = fleet->has_gone_alone || host->is_heir;
    host->is_stray = !host->is_heir;
    host->is_heir = false;
}

/* DONE is true of a ballot that was settled while the request was open. */
static bool was_done(const struct judge *judge, const struct change_request *request)
{
    bool is_done = false;
    for (size_t i = 0; i < judge->ballot_count; i++) {
        const struct paxos_config *config = &judge->ballots[i].config;
        uint32_t seat = paxos_config_find(config, request->change.name);
        uint32_t wanted =
            request->change.kind == PAXOS_CHANGE_REMOVE    ? 1u << PAXOS_MEMBERS_MAX
            : request->change.kind == PAXOS_CHANGE_PROMOTE ? paxos_config_voters(config)
                                                           : config->replicas;
        is_done = is_done || (judge->ballots[i].is_settled &&
                              config->generation >= request->generation &&
                              (config->generation == 0 || (wanted >> seat & 1) != 0));
    }
    return is_done;
}

static void judge_verdict(struct fleet *fleet, const struct paxos_change *answer)
{
    for (uint32_t i = 0; i < FLEET_CHANGES_MAX; i++) {
        struct change_request *request = &fleet->changes[i];
        if (request->change.id != answer->id ||
            request->change.verdict != PAXOS_VERDICT_NONE) {
            continue;
        }
        TRACE(fleet->world, nullptr, "change %u has verdict %u about seat %u",
              answer->kind, answer->verdict, answer->about);
        request->change.verdict = answer->verdict;
        if (answer->verdict == PAXOS_VERDICT_DONE &&
            !was_done(&fleet->world->judge, request)) {
            FLEET_FAIL(fleet, "Z4",
                       "change %u is called done, and no Config since the request was so",
                       answer->kind);
        }
    }
}

/* True if the node was sent to join a copy that has gone its own way (Z8). */
static bool has_stray_voter(const struct fleet *fleet, const struct paxos_config *config)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        if (fleet->hosts[i].is_stray && !fleet->hosts[i].is_clone &&
            (configs_seats_of(config, fleet->machines.at[i].incarnation) &
             paxos_config_voters(config)) != 0) {
            return true;
        }
    }
    return false;
}

static void judge_step(void *context,
                       struct machine *machine,
                       const struct paxos_core *core,
                       const struct paxos_effects *effects,
                       const struct paxos_view *view)
{
    struct fleet *fleet = context;
    struct judge *judge = &fleet->world->judge;
    struct fleet_host *host = fleet_host(fleet, machine);
    const struct paxos_config *config = paxos_config_of(core);
    fleet->world->stats->events++;
    // A crash may lose a stray Config before it is durable. The directory is then still empty.
    bool is_empty = config->member_count == 0 && !host->is_clone;
    host->is_stray = (host->is_stray && !is_empty) ||
                     (!host->is_member && has_stray_voter(fleet, config)) ||
                     (config->member_count > 0 && judge->settled.member_count > 0 &&
                      !atlas_same_id(config->cluster_id, judge->settled.cluster_id));
    for (uint32_t i = 0; i < effects->trace_count && !host->is_stray; i++) {
        uint32_t kind = effects->traces[i].kind;
        if (kind == PAXOS_TRACE_LEADING) {
            judge_leading(fleet, machine, core, view);
        } else if (kind == PAXOS_TRACE_ALONE) {
            note_alone(fleet, host);
        } else if (kind >= PAXOS_TRACE_ADMITTED) {
            fleet->trapped = machine;
        }
    }
    if (host->is_stray || fleet->world->violation.is_found) {
        return;
    }
    if (view->role == PAXOS_LEADER && effects->persist.kind != PAXOS_PERSIST_NONE) {
        struct shadow_log *log = &judge_ballot(judge, view->accepted)->log;
        while (log->length < view->length) {
            shadow_log_push(log, paxos_chain_at(core, log->length + 1));
        }
    }
    if (!shares(core, &judge->chosen, view->decided)) {
        FLEET_FAIL(fleet, "I7", "%s has decided slot %llu; chosen are %llu, or others",
                   machine_label(machine), (unsigned long long)view->decided,
                   (unsigned long long)judge->chosen.length);
    }
    if (effects->answer.id != 0) {
        judge_verdict(fleet, &effects->answer);
    }
}

/* What the disk holds is a vote, as far as it is the log of the accepted ballot. */
static void judge_stored(void *context, struct machine *machine)
{
    struct fleet *fleet = context;
    struct fleet_host *host = fleet_host(fleet, machine);
    const struct paxos_core *core = replica_core(machine->replica);
    const struct paxos_config *config = paxos_config_of(core);
    const struct paxos_view view = paxos_view_of(core);
    host->is_stale = false;
    host->has_config = config->member_count > 0;
    host->is_member = host->has_config && config->is_joining == 0;
    if (host->is_stray || config->is_joining != 0 || view.accepted.round == 0) {
        return;
    }
    struct ballot_fact *fact = judge_ballot(&fleet->world->judge, view.accepted);
    if (configs_seats_of(&fact->config, machine->incarnation) == 0) {
        return; // it has gone on alone, and keeps the ballot of its old incarnation (Z8)
    }
    configs_note_accepted(fleet->world, fact, machine->seat, config);
    cs_slot vote = view.length;
    while (vote > view.base && !shares(core, &fact->log, vote)) {
        vote--;
    }
    if (vote > fact->voted[machine->seat] && shares(core, &fact->log, vote)) {
        fact->voted[machine->seat] = vote;
        judge_chosen(fleet->world, nullptr, fact);
    }
}

/* ---- halts ---- */

/* Z7: no directory gives up while a Config that may still count has it as a member. */
static void
judge_leaving(struct fleet *fleet, const struct machine *machine, uint32_t halt)
{
    const struct judge *judge = &fleet->world->judge;
    if (judge->settled.generation > 0 &&
        configs_seats_of(&judge->settled, machine->incarnation) != 0) {
        FLEET_FAIL(fleet, "Z7", "%s halts (%s), and the settled Config has its directory",
                   machine_label(machine), paxos_halt_name(halt));
    }
}

static bool judge_halt(void *context, struct machine *machine, uint32_t halt)
{
    struct fleet *fleet = context;
    struct fleet_host *host = fleet_host(fleet, machine);
    if (host->is_clone && halt != PAXOS_HALT_NONE) {
        if (halt == PAXOS_HALT_CLONE) {
            FLEET_SAW(fleet, CLONED);
        }
        machine->start_at_us = NEVER;
        return true;
    }
    if (halt == PAXOS_HALT_CALLED && (host->is_stray || !host->is_member)) {
        FLEET_SAW(fleet, CALLED);
        fleet_wipe(fleet, machine, SECOND);
        host->has_url = true;
        return true;
    }
    if (halt == PAXOS_HALT_NEW_INDEX) {
        FLEET_SAW(fleet, RESEATED);
    }
    if (halt == PAXOS_HALT_REMOVED || halt == PAXOS_HALT_CALLED ||
        paxos_halt_is_stale(halt)) {
        judge_leaving(fleet, machine, halt);
        host->is_stale = halt != PAXOS_HALT_REMOVED;
    }
    if (halt == PAXOS_HALT_REMOVED) {
        FLEET_SAW(fleet, LEFT);
        host->has_left = true;
        machine->start_at_us = NEVER;
    }
    return halt == PAXOS_HALT_REMOVED;
}

/* ---- clients ---- */

static void judge_pause(struct fleet *fleet,
                        const struct machine *machine,
                        const struct fleet_call *call,
                        enum cs_status status)
{
    struct stats *stats = fleet->world->stats;
    uint64_t took_us = fleet->world->now_us - call->sent_us;
    stats->change_pause_most_us =
        took_us > stats->change_pause_most_us ? took_us : stats->change_pause_most_us;
    if (took_us > PAUSE_ROUNDS * fleet_round_us(fleet) ||
        (status != CS_OK && status != CS_CREATED)) {
        FLEET_FAIL(fleet, "Z6",
                   "%s answers %s after %llu ms, during a change without faults",
                   machine_label(machine), status_word(status),
                   (unsigned long long)(took_us / MS));
    }
}

static void
judge_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct fleet *fleet = context;
    uint32_t ticket = (uint32_t)reply->id;
    struct fleet_call *call = &fleet->calls[ticket];
    enum cs_status status = reply->result.status;
    TRACE(fleet->world, nullptr, "%s answers call %u: %s", machine_label(machine), ticket,
          status_word(status));
    if (fleet_host(fleet, machine)->is_stray) {
        return;
    }
    call->is_answered = status == CS_OK || status == CS_CREATED;
    if (call->is_timed) {
        judge_pause(fleet, machine, call, status);
    }
    if (call->read_of != 0 && status == CS_NOT_FOUND) {
        FLEET_FAIL(fleet, "I13", "%s does not find the acknowledged write k%u",
                   machine_label(machine), call->read_of);
    } else if (call->read_of == 0 && status == CS_CREATED) {
        call->revision = reply->revision;
        fleet->acknowledged = ticket;
        if (fleet->has_gone_alone &&
            reply->revision <= origin_next_revision(0, WALL_US)) {
            FLEET_FAIL(fleet, "M8", "%s acknowledges a write before the jump",
                       machine_label(machine));
        }
    } else if (call->read_of == 0) {
        call->is_refused = status_applied(status) != CS_APPLIED_UNKNOWN;
    }
}

void fleet_judge_state(struct fleet *fleet, const struct machine *machine)
{
    for (uint32_t ticket = 1; ticket <= fleet->call_count; ticket++) {
        const struct fleet_call *call = &fleet->calls[ticket];
        char key[FLEET_KEY_BYTES];
        struct kv_item item = {};
        bool is_there = kv_get(replica_state(machine->replica), fleet_key(ticket, key),
                               &item) == CS_OK;
        if (is_there && (call->is_refused || item.version != 1)) {
            FLEET_FAIL(fleet, "I15", "%s was refused, or applied twice", key);
        } else if (call->revision != 0 &&
                   (!is_there || item.modified_revision != call->revision)) {
            FLEET_FAIL(fleet, "I9", "%s lacks the acknowledged write %s",
                       machine_label(machine), key);
        }
    }
}

struct machine_hooks fleet_hooks(struct fleet *fleet)
{
    return (struct machine_hooks){.context = fleet,
                                  .answer = judge_answer,
                                  .stepped = judge_step,
                                  .stored = judge_stored,
                                  .halted = judge_halt};
}
