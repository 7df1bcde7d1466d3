/*
 * roster.c - changes of members: when Config may change and to what (Z1-Z4), whose Config a node
 * follows (Z5), and when it leaves (Z7, Z8).
 */
#include "monitor/model.h"

enum {
    HEARSAY_MS = 3000,
    LISTENS_MS = 3000, // Z8
};

const struct paxos_config *spec_contact_before(const struct monitor *monitor,
                                               uint32_t seat)
{
    return has_seat(members_of(&monitor->latest), seat) ? &monitor->latest
                                                        : &monitor->config;
}

const struct paxos_config *spec_contact_after(const struct monitor *monitor,
                                              uint32_t seat)
{
    const struct monitor_step *step = monitor->step;
    return has_seat(members_of(step->latest), seat) ? step->latest : step->config;
}

/* Mask of the seats that have another directory, or the same one in another role. */
static uint32_t differences(const struct paxos_config *left,
                            const struct paxos_config *right)
{
    uint32_t seats =
        (left->learners ^ right->learners) | (left->replicas ^ right->replicas);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        seats |= (uint32_t)!id_equal(left->incarnation[seat], right->incarnation[seat])
                 << seat;
    }
    return seats;
}

static bool is_same(const struct paxos_config *left, const struct paxos_config *right)
{
    return left->generation == right->generation && differences(left, right) == 0;
}

static const struct paxos_message *received(const struct monitor *monitor, uint32_t type)
{
    const struct paxos_message *message = monitor->message;
    return message != nullptr && message->type == type ? message : nullptr;
}

/* ---- the proposer ---- */

/* Z4: a quorum has acknowledged the ballot under which the node led before this step. */
static bool is_settled(const struct monitor *monitor)
{
    uint32_t acknowledged =
        monitor->leading.acknowledged | 1u << monitor->settings.member_index;
    return monitor->view.role == PAXOS_LEADER &&
           ballot_equal(monitor->disk.accepted, monitor->view.accepted) &&
           is_quorum(voters_of(&monitor->config), acknowledged);
}

bool spec_roster_may_change(const struct monitor *monitor)
{
    return spec_election_takes_over(monitor) && is_settled(monitor);
}

static const struct paxos_config *config_of(const struct monitor *monitor,
                                            const struct paxos_promise *best)
{
    return best != nullptr && best->config.generation > 0 ? &best->config
                                                          : &monitor->config;
}

/* Z5: directories count, not seats. A proposer without a vote has no quorum (Z2). */
static bool has_quorum_of(const struct monitor *monitor,
                          const struct paxos_config *config,
                          uint32_t count)
{
    const struct model_candidacy *candidacy = &monitor->candidacy;
    uint32_t own = monitor->settings.member_index;
    uint32_t promised = 1u << own;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t seat = candidacy->order[i];
        promised |= (uint32_t)is_listed(config, seat, candidacy->directories[seat])
                    << seat;
    }
    return is_listed(config, own, monitor->settings.incarnation) &&
           has_seat(voters_of(config), own) && is_quorum(voters_of(config), promised);
}

bool spec_roster_has_quorum(const struct monitor *monitor,
                            const struct paxos_promise *best,
                            uint32_t count)
{
    return has_quorum_of(monitor, config_of(monitor, best), count);
}

bool spec_roster_keeps(const struct monitor *monitor, const struct paxos_promise *best)
{
    return is_same(config_of(monitor, best), monitor->step->config);
}

void spec_roster_judge_leading(struct monitor *monitor, const struct paxos_promise *best)
{
    const struct paxos_config *before = config_of(monitor, best);
    const struct paxos_config *after = monitor->step->config;
    if (is_same(before, after)) {
        return;
    }
    struct paxos_ballot accepted =
        best != nullptr ? best->accepted : monitor->view.accepted;
    struct paxos_ballot parent = monitor->roster.parent;
    EXPECT(monitor, RULE_Z4, parent.round != 0 && ballot_equal(parent, accepted),
           "changes the Config of the best log, of %s; its own settled ballot was %s",
           spec_ballot(accepted), spec_ballot(parent));
    uint32_t changed = differences(before, after);
    EXPECT(monitor, RULE_Z1,
           after->generation == before->generation + 1 &&
               (before->generation > 0 || changed == 0),
           "generation %u follows %u and changes the seats %x", after->generation,
           before->generation, changed);
    EXPECT(monitor, RULE_Z3, mask_count(changed) <= 1, "changes the seats %x at once",
           changed);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        EXPECT(monitor, RULE_Z3,
               !has_seat(voters_of(after), seat) ||
                   is_listed(before, seat, after->incarnation[seat]),
               "a new directory at seat %u has a vote at once", seat);
    }
    EXPECT(monitor, RULE_Z4, has_quorum_of(monitor, after, monitor->candidacy.count),
           "changes members without promises of a quorum of the new Config (Z6)");
}

/* ---- the node's own Config ---- */

bool spec_roster_goes_alone(const struct monitor *monitor)
{
    return spec_has_trace(monitor, PAXOS_TRACE_ALONE);
}

static void judge_alone(struct monitor *monitor)
{
    const struct paxos_config *after = monitor->step->config;
    uint32_t own = monitor->settings.member_index;
    EXPECT(monitor, RULE_Z8,
           monitor->config.is_joining != 0 && voters_of(&monitor->config) == 1u << own &&
               monitor->roster.highest.round == 0 &&
               monitor->step->event->now_ms >= monitor->settings.now_ms + LISTENS_MS,
           "goes on alone, but was not the only voter, has not listened, or was called");
    EXPECT(monitor, RULE_Z8,
           members_of(after) == 1u << own &&
               is_listed(after, own, monitor->settings.incarnation),
           "goes on alone with the members %x, or under its old incarnation",
           members_of(after));
}

/* An empty directory learns that it is a learner, and takes the Config that admits it. */
static void judge_arrival(struct monitor *monitor)
{
    const struct paxos_config *after = monitor->step->config;
    const struct paxos_message *message = received(monitor, PAXOS_CONFIG);
    bool is_admitted =
        message != nullptr && message->config_message.is_settled != 0 &&
        is_same(after, &message->config_message.config) &&
        is_listed(after, monitor->settings.member_index, monitor->settings.incarnation) &&
        monitor->step->effects->persist.kind == PAXOS_PERSIST_CONFIG;
    EXPECT(monitor, RULE_Z7,
           after->is_joining != 0 && (id_is_none(after->cluster_id) || is_admitted),
           "an empty directory takes a Config that is not settled, or does not admit it");
}

void spec_roster_judge_config(struct monitor *monitor)
{
    const struct paxos_config *after = monitor->step->config;
    uint32_t kind = monitor->step->effects->persist.kind;
    if (spec_roster_goes_alone(monitor)) {
        judge_alone(monitor);
    } else if (id_is_none(monitor->config.cluster_id)) {
        judge_arrival(monitor);
    } else {
        EXPECT(monitor, RULE_Z1, kind == PAXOS_PERSIST_SYNC,
               "Config changes with a record of kind %u", kind);
        EXPECT(monitor, RULE_Z1,
               after->is_joining == 0 && is_listed(after, monitor->settings.member_index,
                                                   monitor->settings.incarnation),
               "accepts a Config and is no member of it");
    }
}

/* Z1: a follower has the Config of its leader's AcceptSync. Generation 0 is not carried. */
static void judge_synced(struct monitor *monitor)
{
    const struct paxos_config *sent = &monitor->following.config;
    const struct paxos_config *after = monitor->step->config;
    EXPECT(monitor, RULE_Z1,
           is_same(after, sent->generation > 0 ? sent : &monitor->config),
           "accepts a log with generation %u; its leader sent %u, or other members",
           after->generation, sent->generation);
}

/* ---- the Configs of others ---- */

/* Z10: an empty directory keeps a Config with a member that its settings lack. */
static bool may_keep_latest(const struct monitor *monitor)
{
    const struct paxos_config *latest = monitor->step->latest;
    const struct paxos_id own = monitor->step->config->cluster_id;
    bool has_unknown = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        bool is_known = latest->name[seat] == 0;
        for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
            is_known = is_known || latest->name[seat] == monitor->settings.names[i];
        }
        has_unknown = has_unknown || !is_known;
    }
    return has_unknown && own.high == 0 && own.low == 0;
}

/* Z5: a node follows its own Config, or one of a later ballot for as long as it hears of it. */
static void judge_latest(struct monitor *monitor)
{
    const struct monitor_step *step = monitor->step;
    const struct paxos_message *roster = received(monitor, PAXOS_CONFIG);
    const struct paxos_message *promise = received(monitor, PAXOS_PROMISE);
    struct model_roster *model = &monitor->roster;
    bool is_heard = false;
    if (roster != nullptr || promise != nullptr) {
        struct paxos_ballot ballot =
            roster != nullptr ? roster->ballot : promise->promise.accepted;
        const struct paxos_config *config =
            roster != nullptr ? &roster->config_message.config : &promise->promise.config;
        is_heard = is_same(config, step->latest) && ballot.round != 0 &&
                   (step->config->is_joining != 0 ||
                    ballot_order(ballot, monitor->view.accepted) > 0);
        model->highest =
            is_heard ? ballot_larger(model->highest, ballot) : model->highest;
        model->heard_ms = is_heard ? step->event->now_ms : model->heard_ms;
    }
    if (is_heard || is_same(step->latest, step->config)) {
        return;
    }
    EXPECT(monitor, RULE_Z5,
           is_same(step->latest, &monitor->latest) && model->highest.round != 0,
           "follows a Config of generation %u that nobody sent",
           step->latest->generation);
    // After a pause, other steps may precede the tick that forgets it (T7).
    EXPECT(monitor, RULE_Z5,
           step->event->type != PAXOS_EVENT_TICK || may_keep_latest(monitor) ||
               step->event->now_ms <=
                   model->heard_ms + HEARSAY_MS + monitor->settings.resend_ms,
           "follows a Config that was last heard %llu ms ago",
           ull(step->event->now_ms - model->heard_ms));
}

/* Z7: only a settled Config that lacks it ends a node; for a member, one of a later ballot. */
static void judge_leaving(struct monitor *monitor)
{
    const struct paxos_message *message = received(monitor, PAXOS_CONFIG);
    uint32_t halt = monitor->step->effects->halt;
    bool is_proved =
        message != nullptr && message->config_message.is_settled != 0 &&
        !is_listed(&message->config_message.config, monitor->settings.member_index,
                   monitor->settings.incarnation) &&
        (monitor->step->config->is_joining != 0 ||
         ballot_order(message->ballot, monitor->view.accepted) > 0);
    bool leaves = halt == PAXOS_HALT_REMOVED || halt == PAXOS_HALT_NEW_INDEX ||
                  halt == PAXOS_HALT_REPLACED;
    EXPECT(monitor, RULE_Z7, !leaves || is_proved,
           "halts (%s) without a later, settled Config that lacks it",
           paxos_halt_name(halt));
}

void spec_roster_judge(struct monitor *monitor)
{
    const struct monitor_step *step = monitor->step;
    if (spec_election_takes_over(monitor)) {
        monitor->roster.parent =
            is_settled(monitor) ? monitor->view.accepted : (struct paxos_ballot){};
    }
    judge_latest(monitor);
    judge_leaving(monitor);
    if (step->effects->persist.kind == PAXOS_PERSIST_SYNC &&
        !spec_begins_leading(monitor)) {
        judge_synced(monitor);
    }
}

/* ---- outgoing messages ---- */

static void judge_roster(struct monitor *monitor, const struct sent *sent)
{
    const struct paxos_message *message = sent->message;
    const struct monitor_step *step = monitor->step;
    if (message->ballot.round == 0) {
        EXPECT(monitor, RULE_Z7, message->config_message.is_settled == 0,
               "ROSTER says settled, without a ballot");
        return;
    }
    // A later timer of the same tick may have ended phase 1.
    bool is_old = ballot_equal(message->ballot, monitor->view.accepted) &&
                  is_same(&message->config_message.config, &monitor->config);
    bool is_new = ballot_equal(message->ballot, step->view->accepted) &&
                  is_same(&message->config_message.config, step->config);
    EXPECT(monitor, RULE_Z1,
           (is_old || is_new) && step->config->is_joining == 0 &&
               ballot_equal(message->ballot, monitor->disk.accepted),
           "ROSTER(%s) is not of the ballot and Config that a member has on disk",
           spec_ballot(message->ballot));
    bool leads = monitor->view.role == PAXOS_LEADER &&
                 ballot_equal(message->ballot, monitor->view.accepted);
    EXPECT(monitor, RULE_Z7,
           message->config_message.is_settled == 0 || !leads || is_settled(monitor),
           "ROSTER says that %s is settled, with acknowledgements of the seats %x",
           spec_ballot(message->ballot), monitor->leading.acknowledged);
}

/* Z1: the Config of the accepted ballot, and none in generation 0. */
static void judge_carried(struct monitor *monitor,
                          const struct sent *sent,
                          const struct paxos_config *carried)
{
    const struct paxos_config *own = monitor->step->config;
    EXPECT(monitor, RULE_Z1,
           own->generation > 0 ? is_same(carried, own) : carried->generation == 0,
           "%s carries a Config of generation %u; its own is of %u, or has other members",
           sent->name, carried->generation, own->generation);
}

void spec_roster_judge_sent(struct monitor *monitor, const struct sent *sent)
{
    const struct paxos_message *message = sent->message;
    if (message->type == PAXOS_PROMISE && message->promise.abstains == 0) {
        judge_carried(monitor, sent, &message->promise.config);
    } else if (message->type == PAXOS_ACCEPT_SYNC) {
        judge_carried(monitor, sent, &message->accept_sync.config);
        EXPECT(monitor, RULE_Z7,
               has_seat(voters_of(monitor->step->config), message->to) ||
                   is_settled(monitor),
               "AcceptSync to n%u, which has no vote, before the ballot is settled",
               message->to);
    }
    if (message->type == PAXOS_CONFIG) {
        judge_roster(monitor, sent);
    }
}
