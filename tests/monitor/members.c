/* members.c - learners (M1), and what a node remembers and tells of the directory at a seat. */
#include "monitor/model.h"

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
    return own->is_joining != 0 && !is_listed(contact, monitor->settings.member_index,
                                              monitor->settings.incarnation);
}

static bool was_unnamed(const struct monitor *monitor)
{
    return is_unnamed(monitor, &monitor->config,
                      spec_contact_before(monitor, monitor->settings.member_index));
}

static bool stays_unnamed(const struct monitor *monitor)
{
    return is_unnamed(monitor, monitor->step->config,
                      spec_contact_after(monitor, monitor->settings.member_index));
}

/*
 * ---- what comes in
 */

bool spec_members_receive(const struct monitor *monitor,
                          const struct paxos_message *message)
{
    struct paxos_id id = message->members.config.cluster_id;
    return message->from < PAXOS_MEMBERS_MAX &&
           (!monitor->disk.is_formed || id_is_none(id) ||
            id_equal(id, monitor->config.cluster_id));
}

/*
 * ---- Config
 */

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
    }
}

void spec_members_judge(struct monitor *monitor)
{
    const struct paxos_config *after = monitor->step->config;
    EXPECT(monitor, RULE_M1,
           after->is_joining == 0 || monitor->step->view->role <= PAXOS_FOLLOWER,
           "is %s and a guest", paxos_role_name(monitor->step->view->role));
    forget_replaced(monitor);
}

/*
 * ---- what goes out
 */

void spec_members_judge_sent(struct monitor *monitor, const struct sent *sent)
{
    const struct paxos_members *members = &sent->message->members;
    const struct paxos_config *own = monitor->step->config;
    bool is_none = id_is_none(members->config.cluster_id);
    EXPECT(monitor, RULE_Z1,
           is_none || is_same(&members->config, own) ||
               is_same(&members->config, &monitor->config),
           "MEMBERS tells of another Config than its own");
    EXPECT(monitor, RULE_M1,
           (members->config.is_joining != 0) == stays_unnamed(monitor) ||
               (members->config.is_joining != 0) == was_unnamed(monitor),
           "MEMBERS says guest %u", members->config.is_joining);
}
