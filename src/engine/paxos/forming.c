#include "engine/paxos/core.h"

#include <string.h>

/*
 * Forming a new cluster (C8). Once all nodes have exchanged Hello, member 0 creates a Config and
 * sends it (FORM). Once all have stored it, member 0 sends START. A node votes only with START on
 * its disk. Restored directories form in the same way, but only with the same origin (C9). With
 * `awaits_order`, member 0 creates the Config only in the step of an order (C11).
 */

struct paxos_id forming_shown_id(const struct paxos_core *core)
{
    if (!core->config_is_durable && core->settings.awaits_order &&
        id_is_none(core->settings.origin) && core->config.is_joining == 0) {
        return PAXOS_ORIGIN_AWAITED; // only an order founds with this directory (C11)
    }
    return core->config_is_durable ? core->config.cluster_id : core->settings.origin;
}

struct paxos_peer_status paxos_peer_status_of(const struct paxos_core *core,
                                              uint32_t member)
{
    struct paxos_peer_status status = core->peers[member].status;
    status.learner_ms = core->peers[member].learner_heard_ms;
    return status;
}

static bool has_config(const struct paxos_core *core)
{
    return !id_is_none(core->config.cluster_id);
}

static bool same_config(const struct paxos_config *left, const struct paxos_config *right)
{
    // `started` may differ; unused elements are zero in both.
    return id_equal(left->cluster_id, right->cluster_id) && left->epoch == right->epoch &&
           left->member_count == right->member_count &&
           memcmp(left->node, right->node, sizeof left->node) == 0 &&
           memcmp(left->incarnation, right->incarnation, sizeof left->incarnation) == 0;
}

static void persist_config(struct paxos_core *core)
{
    core_persist(core, PAXOS_PERSIST_CONFIG, 0, 0);
    core->config_token = core->last_token;
}

static bool all_have_met(const struct paxos_core *core)
{
    for (uint32_t member = 1; member < core->settings.member_count; member++) {
        if (!core->peers[member].has_met) {
            return false;
        }
    }
    return true;
}

/* An order to found an empty cluster also counts the directories that wait for one. */
static bool all_take_order(const struct paxos_core *core)
{
    for (uint32_t member = 1; member < core->settings.member_count; member++) {
        const struct peer *peer = &core->peers[member];
        bool waits = id_is_none(core->settings.origin) &&
                     id_is_awaited(peer->status.cluster_id) &&
                     id_equal(peer->status.incarnation, peer->met_incarnation);
        if (!peer->has_met && !waits) {
            return false;
        }
    }
    return true;
}

static bool all_have_formed(const struct paxos_core *core)
{
    for (uint32_t member = 1; member < core->settings.member_count; member++) {
        if (!core->peers[member].has_formed) {
            return false;
        }
    }
    return true;
}

static void draw_config(struct paxos_core *core, struct paxos_id cluster_id)
{
    // Only member 0 creates a cluster's Config, and only once (C8).
    CHECK(core->settings.member_index == 0);
    CHECK(!has_config(core));
    struct paxos_config *config = &core->config;
    config->cluster_id = cluster_id;
    config->epoch = 1;
    config->member_count = core->settings.member_count;
    for (uint32_t member = 0; member < core->settings.member_count; member++) {
        config->node[member] = member + 1;
        config->incarnation[member] = member == core->settings.member_index
                                          ? core->settings.incarnation
                                          : core->peers[member].met_incarnation;
    }
    config->started = core->settings.member_count == 1;
    persist_config(core);
}

static void send_form(struct paxos_core *core)
{
    for (uint32_t member = 1; member < core->settings.member_count; member++) {
        if (!core->peers[member].has_formed) {
            struct paxos_message *message = core_send_now(core, PAXOS_FORM, member);
            message->form.config = core->config;
            message->form.nonce = core->settings.nonce;
        }
    }
}

static bool leads_forming(const struct paxos_core *core)
{
    bool is_quiet = core->config_token <= core->durable_token;
    return core->settings.member_index == 0 && !core->is_start_durable && is_quiet &&
           core->config.is_joining == 0;
}

void forming_found(struct paxos_core *core, struct paxos_id cluster_id)
{
    if (leads_forming(core) && !has_config(core) && all_take_order(core)) {
        draw_config(core, cluster_id);
    }
}

void forming_tick(struct paxos_core *core)
{
    if (!leads_forming(core)) {
        return;
    }
    if (!has_config(core)) {
        if (all_have_met(core) && !core->settings.awaits_order) {
            draw_config(core, core->settings.fresh_cluster_id);
        }
        return;
    }
    if (all_have_formed(core)) {
        core->config.started = 1;
        persist_config(core);
    }
}

void forming_resend(struct paxos_core *core)
{
    if (core->settings.member_index == 0 && core->config_is_durable &&
        !core->is_start_durable) {
        send_form(core);
    }
}

/* True if Config lists this directory at its index, or if it is a learner: any index will do. */
static bool is_index_own(const struct paxos_settings *settings,
                         const struct paxos_config *config)
{
    uint32_t member = settings->member_index;
    bool is_first = config->named[member] == 0; // only old data has an appointment (Z19)
    return config->is_joining != 0 ||
           (id_equal(config->incarnation[member], settings->incarnation) &&
            (!is_first || config->node[member] == member + 1));
}

bool paxos_config_fits(const struct paxos_settings *settings,
                       const struct paxos_config *config)
{
    if (config->generation > 0) {
        return paxos_config_is_valid(config) &&
               (config->is_joining != 0 ||
                config_lists(config, settings->member_index, settings->incarnation));
    }
    return !id_is_none(config->cluster_id) && config->epoch == 1 &&
           config->member_count == settings->member_count &&
           is_index_own(settings, config);
}

/* Notifies member 0 once Config is durable here. */
static void answer_form(struct paxos_core *core)
{
    if (core->settings.member_index != 0 && core->config_is_durable &&
        core->form_nonce != 0) {
        struct paxos_message *reply = core_send_now(core, PAXOS_FORM_REPLY, 0);
        reply->form.config = core->config;
        reply->form.nonce = core->form_nonce;
    }
}

void forming_receive_form(struct paxos_core *core, const struct paxos_message *message)
{
    if (message->from != 0 || core->is_start_durable ||
        !paxos_config_fits(&core->settings, &message->form.config)) {
        return;
    }
    core->form_nonce = message->form.nonce;
    if (!has_config(core)) {
        core->config = message->form.config;
        core->config.started = 0;
        persist_config(core);
    } else if (same_config(&core->config, &message->form.config)) {
        MARK(C8);
        answer_form(core);
    }
}

void forming_receive_form_reply(struct paxos_core *core,
                                const struct paxos_message *message)
{
    if (core->settings.member_index != 0 || !has_config(core) ||
        message->form.nonce != core->settings.nonce ||
        !same_config(&core->config, &message->form.config) ||
        !id_equal(message->from_incarnation, core->config.incarnation[message->from])) {
        return;
    }
    core->peers[message->from].has_formed = true;
    forming_tick(core); // START can be sent now if this was the last peer
}

void forming_receive_start(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->form.config;
    uint32_t member = core->settings.member_index;
    // Only this node's index is compared: other members may have been replaced (Z6).
    if (core->config.started != 0 || !core->config_is_durable || config->started == 0 ||
        !id_equal(config->cluster_id, core->config.cluster_id) ||
        !id_equal(config->incarnation[member], core->settings.incarnation)) {
        return;
    }
    core->config.started = 1;
    persist_config(core);
}

static void open_for_votes(struct paxos_core *core)
{
    // A node votes only with Config and START on its disk (C8).
    CHECK(core->config_is_durable);
    CHECK(core->config.started != 0);
    core->is_start_durable = true;
    core->role = startup_check_is_needed(core) ? PAXOS_RECOVERING : PAXOS_FOLLOWER;
    core->election.my_ballot.epoch = core->config.epoch;
    core->election.leader.epoch = core->config.epoch;
    core->election.round_end_ms = core->now_ms;
    core->election.fast_rounds = FAST_ROUNDS; // there is no leader yet to wait for
    core->next_hello_ms = core->now_ms;
    core_trace(core, PAXOS_TRACE_STARTED, 0, core->promised, 0);
    for (uint32_t member = 1;
         core->settings.member_index == 0 && member < core->settings.member_count;
         member++) {
        forming_answer_hello(core, member);
    }
}

void forming_persisted(struct paxos_core *core)
{
    if (core->config_token == 0 || core->durable_token < core->config_token) {
        return;
    }
    core->config_token = 0;
    if (!core->config_is_durable) {
        core->config_is_durable = true;
        core_trace(core, PAXOS_TRACE_FORMED, 0, core->promised, 0);
        core->next_hello_ms = core->now_ms;
        answer_form(core);
    }
    if (core->config.started != 0 && !core->is_start_durable) {
        open_for_votes(core);
    }
}

void forming_answer_hello(struct paxos_core *core, uint32_t member)
{
    // A member that missed START sends Hello. Any member that has START may resend it.
    if (core->is_start_durable) {
        struct paxos_message *message = core_send_now(core, PAXOS_START, member);
        message->form.config = core->config;
        message->form.nonce = core->settings.nonce;
    }
}
