/*
 * members.c - which directory holds a seat: what a node may be told of it, when it changes, and
 * who may change it (M1-M5).
 */
#include "monitor/model.h"

enum { ANSWER_FRESH_MS = 1000, MEMBER_SILENT_MS = 3000 };

/* Of two members of a seat the one that was named later. */
static bool
is_later(const struct paxos_config *left, const struct paxos_config *right, uint32_t seat)
{
    return left->named[seat] > right->named[seat] ||
           (left->named[seat] == right->named[seat] &&
            left->node[seat] > right->node[seat]);
}

static bool is_older(const struct paxos_config *config, const struct paxos_config *than)
{
    bool is_behind = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        is_behind = is_behind || is_later(than, config, seat);
    }
    return is_behind;
}

static bool is_same_seat(const struct paxos_config *left,
                         const struct paxos_config *right,
                         uint32_t seat)
{
    return left->named[seat] == right->named[seat] &&
           left->node[seat] == right->node[seat] &&
           id_equal(left->incarnation[seat], right->incarnation[seat]);
}

static bool is_same(const struct paxos_config *left, const struct paxos_config *right)
{
    bool is_equal = id_equal(left->cluster_id, right->cluster_id) &&
                    left->member_count == right->member_count;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        is_equal = is_equal && is_same_seat(left, right, seat);
    }
    return is_equal;
}

/* M1: a guest that its contacts' Config does not name yet. */
static bool is_unnamed(const struct monitor *monitor,
                       const struct paxos_config *own,
                       const struct paxos_config *contact)
{
    return own->is_guest != 0 &&
           !is_listed(contact, monitor->settings.seat, monitor->settings.incarnation);
}

static bool was_unnamed(const struct monitor *monitor)
{
    return is_unnamed(monitor, &monitor->config,
                      spec_contact_before(monitor, monitor->settings.seat));
}

static bool stays_unnamed(const struct monitor *monitor)
{
    return is_unnamed(monitor, monitor->step->config,
                      spec_contact_after(monitor, monitor->settings.seat));
}

static void learn(struct monitor *monitor, const struct paxos_config *config)
{
    struct paxos_config *known = &monitor->members.known;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (is_later(config, known, seat)) {
            known->named[seat] = config->named[seat];
            known->node[seat] = config->node[seat];
            known->incarnation[seat] = config->incarnation[seat];
        }
    }
}

/* Z11: a Config counts until the switch, unless it is an outdated one of a non-member. */
static void learn_from(struct monitor *monitor,
                       const struct paxos_message *message,
                       const struct paxos_config *config)
{
    const struct paxos_config *own = &monitor->config;
    bool is_outdated = is_older(config, own) &&
                       !is_listed(own, message->from, message->from_incarnation);
    if (!monitor->step->view->is_switched && config->generation == 0 && !is_outdated) {
        learn(monitor, config);
    }
}

static bool has_named(const struct paxos_config *config)
{
    uint32_t named = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        named |= config->named[seat];
    }
    return named != 0;
}

/*
 * ---- what comes in
 */

void spec_members_begin(struct monitor *monitor, const struct paxos_recovered *recovered)
{
    monitor->members = (struct model_members){.known = recovered->config};
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        monitor->members.heard_ms[seat] = monitor->settings.now_ms;
    }
}

void spec_members_hear(struct monitor *monitor, uint32_t seat)
{
    if (monitor->disk.is_started) { // before nobody counts
        monitor->members.heard_ms[seat] = monitor->step->event->now_ms;
    }
}

bool spec_members_receive(struct monitor *monitor, const struct paxos_message *message)
{
    struct model_members *members = &monitor->members;
    const struct paxos_config *config = &message->members.config;
    const struct paxos_config *own = &monitor->config;
    if (message->from >= PAXOS_MEMBERS_MAX) {
        return false;
    }
    if (monitor->disk.is_formed && !id_is_none(config->cluster_id)) {
        if (!id_equal(config->cluster_id, own->cluster_id)) {
            return false;
        }
        learn_from(monitor, message, config);
    }
    if (message->members.answers != monitor->settings.nonce) {
        return true;
    }
    if (config->is_guest != 0) {
        members->guest[message->from] = message->from_incarnation;
        members->guest_ms[message->from] = monitor->step->event->now_ms;
    } else {
        members->reader_ms[message->from] = monitor->step->event->now_ms;
    }
    return true;
}

/* M3: the proposer is a member of the Config that it sends, to this very directory. */
bool spec_members_receive_prepare(struct monitor *monitor,
                                  const struct paxos_message *message)
{
    const struct paxos_config *config = &message->prepare.config;
    bool is_ours =
        monitor->disk.is_formed
            ? id_equal(config->cluster_id, monitor->config.cluster_id)
            : monitor->config.is_guest != 0 || config->named[monitor->settings.seat] != 0;
    if (message->from >= monitor->settings.member_count || !is_ours ||
        !id_equal(config->incarnation[message->from], message->from_incarnation) ||
        !id_equal(message->to_incarnation, monitor->settings.incarnation)) {
        return false;
    }
    learn_from(monitor, message, config);
    return true;
}

/* M3: may the node promise what this Prepare asks? */
bool spec_members_may_promise(const struct monitor *monitor,
                              const struct paxos_message *message)
{
    const struct paxos_config *own = &monitor->config;
    if (monitor->step->view->is_switched) {
        return true; // every contact is answered (Z5)
    }
    if (message->type == PAXOS_PREPARE) {
        return !has_named(own);
    }
    const struct paxos_config *config = &message->prepare.config;
    return !is_older(config, own) && id_equal(config->incarnation[monitor->settings.seat],
                                              monitor->settings.incarnation);
}

/*
 * ---- Config
 */

static bool is_fresh(const struct monitor *monitor, uint64_t heard_ms)
{
    return heard_ms != 0 && monitor->step->event->now_ms <= heard_ms + ANSWER_FRESH_MS;
}

/* M2. */
static void judge_naming(struct monitor *monitor, uint32_t seat)
{
    const struct model_members *members = &monitor->members;
    const struct paxos_config *after = monitor->step->config;
    EXPECT(monitor, RULE_M2,
           monitor->view.role == PAXOS_LEADER && seat != monitor->settings.seat,
           "names a guest for n%u as %s", seat, paxos_role_name(monitor->view.role));
    EXPECT(monitor, RULE_M2,
           is_fresh(monitor, members->guest_ms[seat]) &&
               id_equal(after->incarnation[seat], members->guest[seat]),
           "names for n%u whom it does not hear at that address", seat);
    EXPECT(monitor, RULE_M2,
           monitor->step->event->now_ms >= members->heard_ms[seat] + MEMBER_SILENT_MS,
           "names a guest for n%u, whose member was heard %llu ms ago", seat,
           ull(monitor->step->event->now_ms - members->heard_ms[seat]));
    EXPECT(monitor, RULE_Z11,
           monitor->roster.parent.round != 0 && !monitor->leading.has_proposed_switch &&
               !monitor->step->event->is_applying &&
               monitor->step->view->decided >= monitor->leading.sync_length,
           "names a guest for n%u, and the switch may be in the log", seat);
    uint32_t readers = 1;
    for (uint32_t i = 0; i < monitor->settings.member_count; i++) {
        readers += i != monitor->settings.seat && i != seat &&
                   is_fresh(monitor, members->reader_ms[i]);
    }
    EXPECT(monitor, RULE_M2, 2 * readers > monitor->settings.member_count,
           "names a guest for n%u, and only %u members are known to read that", seat,
           readers);
}

bool spec_members_names(const struct monitor *monitor)
{
    const struct paxos_config *after = monitor->step->config;
    for (uint32_t seat = 0; seat < monitor->settings.member_count; seat++) {
        if (!is_same_seat(after, &monitor->config, seat) &&
            after->named[seat] == monitor->step->view->promised.round) {
            return spec_election_takes_over(monitor);
        }
    }
    return false;
}

/* A ballot begins: its Config is the newest that is known, and whom it names. */
static void judge_drawn(struct monitor *monitor)
{
    const struct paxos_config *after = monitor->step->config;
    const struct paxos_config *known = &monitor->members.known;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (is_same_seat(after, known, seat)) {
            continue;
        }
        EXPECT(monitor, RULE_M3,
               after->named[seat] == monitor->step->view->promised.round,
               "begins a ballot with a member of n%u that was named in round %u, known "
               "is one of round %u",
               seat, after->named[seat], known->named[seat]);
        judge_naming(monitor, seat);
    }
}

/* With a promise Config changes too, in the same record (M3). */
void spec_members_judge_promised(struct monitor *monitor)
{
    const struct paxos_config *before = &monitor->config;
    const struct paxos_config *after = monitor->step->config;
    const struct paxos_message *message = monitor->message;
    EXPECT(monitor, RULE_M3, !is_older(after, before),
           "goes back to a member that was replaced");
    // What has no Config can only be a guest's: it was named before it had one.
    bool is_guest = before->is_guest != 0 || id_is_none(before->cluster_id);
    EXPECT(monitor, RULE_M4, (after->is_guest != 0) == is_guest,
           "a promise makes guest %u of guest %u", after->is_guest, before->is_guest);
    if (spec_election_takes_over(monitor)) {
        judge_drawn(monitor);
        return;
    }
    EXPECT(monitor, RULE_M3,
           message != NULL && message->type == PAXOS_PREPARE_MEMBERS &&
               is_same(after, &message->prepare.config),
           "members change, and no Prepare named them");
}

/* What was remembered of a seat was of the member before. */
static void forget_replaced(struct monitor *monitor)
{
    struct model_identity *identity = &monitor->identity;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        struct paxos_id before = spec_contact_before(monitor, seat)->incarnation[seat];
        struct paxos_id after = spec_contact_after(monitor, seat)->incarnation[seat];
        struct paxos_id own = monitor->step->config->incarnation[seat];
        struct paxos_watermark *hidden = &monitor->roster.hidden[seat];
        if (!id_equal(own, monitor->config.incarnation[seat])) {
            *hidden = (struct paxos_watermark){0};
        }
        if (id_equal(before, after)) {
            continue;
        }
        *hidden = id_equal(before, own) ? identity->seen[seat] : *hidden;
        identity->seen[seat] =
            id_equal(after, own) ? *hidden : (struct paxos_watermark){0};
        identity->boots[seat] = identity->seen[seat].boot;
        identity->direct_until_ms[seat] = 0;
        spec_election_forget(monitor, seat);
        spec_members_hear(monitor, seat);
    }
}

/* After the switch a node knows its contacts (Z5). Before it, a promise forgets hearsay (Z11). */
static void note_known(struct monitor *monitor)
{
    const struct monitor_step *step = monitor->step;
    struct paxos_config *known = &monitor->members.known;
    monitor->members.known_before = *known;
    if (step->view->is_switched) {
        for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
            known->incarnation[seat] =
                spec_contact_after(monitor, seat)->incarnation[seat];
        }
    } else if (step->effects->persist.kind == PAXOS_PERSIST_PROMISE ||
               spec_roster_goes_alone(monitor)) {
        *known = *step->config;
    } else {
        learn(monitor, step->config);
    }
}

void spec_members_judge(struct monitor *monitor)
{
    const struct paxos_config *after = monitor->step->config;
    uint32_t halt = monitor->step->effects->halt;
    uint32_t seat = monitor->settings.seat;
    bool is_replaced = !id_equal(monitor->members.known.incarnation[seat],
                                 monitor->settings.incarnation) &&
                       monitor->disk.is_formed && !stays_unnamed(monitor) &&
                       !spec_roster_goes_alone(monitor);
    EXPECT(monitor, RULE_M5,
           monitor->step->view->is_switched ||
               (halt != PAXOS_HALT_NONE ? halt != PAXOS_HALT_REPLACED || is_replaced
                                        : !is_replaced),
           "its seat has another member: %d; it halts: %s", is_replaced,
           paxos_halt_name(halt));
    EXPECT(monitor, RULE_M1,
           after->is_guest == 0 || monitor->step->view->role <= PAXOS_FOLLOWER,
           "is %s and a guest", paxos_role_name(monitor->step->view->role));
    forget_replaced(monitor);
    note_known(monitor);
}

/*
 * ---- what goes out
 */

void spec_members_judge_sent(struct monitor *monitor, const struct sent *sent)
{
    const struct paxos_members *members = &sent->message->members;
    const struct paxos_config *own = monitor->step->config;
    bool is_none = id_is_none(members->config.cluster_id);
    EXPECT(monitor, RULE_M3,
           is_none || is_same(&members->config, own) ||
               is_same(&members->config, &monitor->config),
           "MEMBERS tells of another Config than its own");
    EXPECT(monitor, RULE_M1,
           (members->config.is_guest != 0) == stays_unnamed(monitor) ||
               (members->config.is_guest != 0) == was_unnamed(monitor),
           "MEMBERS says guest %u", members->config.is_guest);
}

void spec_members_judge_prepare(struct monitor *monitor, const struct sent *sent)
{
    const struct paxos_message *message = sent->message;
    const struct paxos_config *own = monitor->step->config;
    bool is_before = sent->is_before;
    const struct paxos_config *sender = is_before ? &monitor->config : own;
    EXPECT(monitor, RULE_M3,
           message->type == PAXOS_PREPARE_MEMBERS
               ? is_same(&message->prepare.config, own) ||
                     is_same(&message->prepare.config, sender)
               : !has_named(sender) || sender->generation > 0,
           "%s(%s) does not carry its Config", sent->name, spec_ballot(message->ballot));
}
