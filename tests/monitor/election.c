/*
 * election.c - ballot leader election: heartbeat rounds, happy, take-overs (E0-E8, E12). A
 * round ends where the next one begins: at the step that sends its HEARTBEATs.
 */
#include "monitor/model.h"

void spec_election_begin(struct monitor *monitor)
{
    monitor->election = (struct model_election){0};
}

void spec_election_receive(struct monitor *monitor, const struct paxos_message *message)
{
    struct model_election *election = &monitor->election;
    if (message->type == PAXOS_NACK) {
        if (ballot_equal(message->ballot, election->my_ballot) &&
            ballot_order(message->nack.promised, election->my_ballot) > 0) {
            election->was_nacked = true;
        }
        return;
    }
    if (message->type != PAXOS_HEARTBEAT_REPLY) {
        return;
    }
    const struct paxos_heartbeat_reply *reply = &message->heartbeat_reply;
    struct paxos_ballot highest = ballot_larger(reply->my_ballot, reply->leader);
    highest = ballot_larger(highest, reply->promised);
    election->highest = ballot_larger(election->highest, highest);
    if (reply->round == election->round) {
        election->heard |= 1u << message->from;
        election->replies[message->from] = *reply;
    }
}

bool spec_election_takes_over(const struct monitor *monitor)
{
    return spec_has_trace(monitor, PAXOS_TRACE_TAKE_OVER);
}

/* The number of the round that this step begins; 0: none. */
static uint64_t round_begun(const struct monitor *monitor)
{
    const struct paxos_effects *effects = monitor->step->effects;
    for (uint32_t i = 0; i < effects->now_count; i++) {
        const struct paxos_message *message = &effects->messages_now[i];
        if (message->type == PAXOS_HEARTBEAT &&
            (message->heartbeat.round & PAXOS_ROUND_MARKER) == 0 &&
            message->heartbeat.round != monitor->election.round) {
            return message->heartbeat.round;
        }
    }
    return 0;
}

void spec_election_forget(struct monitor *monitor, uint32_t seat)
{
    if (monitor->view.peers == 0) { // the rounds of a node alone were not seen
        monitor->election.unhappy_most++;
    }
    // A take-over at a round's end counts the answers first, and only then forgets a contact.
    if (!spec_election_takes_over(monitor) || round_begun(monitor) == 0) {
        monitor->election.heard &= ~(1u << seat);
    }
}

/*
 * ---- the end of a round
 */

/* The role that the round finds, before a takeover changes it. */
static uint32_t role_at_end(const struct monitor *monitor)
{
    return spec_election_takes_over(monitor) ? monitor->view.role
                                             : monitor->step->view->role;
}

/*
 * README.md: a ballot that nobody claims any more gives way to the smaller one that is
 * promised here and that a happy node claims, after two unhappy rounds.
 */
static bool is_lost(const struct monitor *monitor, struct paxos_ballot leader)
{
    const struct model_election *election = &monitor->election;
    struct paxos_ballot promised = monitor->promised;
    bool is_led = false;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        const struct paxos_heartbeat_reply *reply = &election->replies[i];
        bool is_heard = (election->heard >> i & 1) != 0;
        if (is_heard && ballot_equal(reply->my_ballot, leader)) {
            return false;
        }
        is_led = is_led || (is_heard && reply->happy != 0 &&
                            ballot_equal(reply->my_ballot, promised));
    }
    return is_led && role_at_end(monitor) == PAXOS_FOLLOWER &&
           ballot_order(promised, leader) < 0 &&
           (election->unhappy_least >= 2 ||
            (election->unhappy_most >= 2 &&
             ballot_equal(monitor->step->view->leader, promised)));
}

/* E1. */
static struct paxos_ballot leader_heard(const struct monitor *monitor)
{
    const struct model_election *election = &monitor->election;
    struct paxos_ballot leader = election->leader;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        if ((election->heard >> i & 1) != 0 && election->replies[i].my_ballot.round > 0) {
            leader = ballot_larger(leader, election->replies[i].my_ballot);
        }
    }
    return is_lost(monitor, leader) ? monitor->promised : leader;
}

/* E2: own candidacy or leadership. */
static bool is_happy_candidate(const struct monitor *monitor)
{
    const struct model_election *election = &monitor->election;
    bool is_leading = role_at_end(monitor) == PAXOS_LEADER;
    uint32_t support = 1u << monitor->settings.member_index;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        const struct paxos_heartbeat_reply *reply = &election->replies[i];
        bool supports = (election->heard >> i & 1) != 0 && reply->recovering == 0 &&
                        ballot_order(reply->leader, election->my_ballot) <= 0 &&
                        ballot_order(reply->promised, election->my_ballot) <= 0;
        support |= (uint32_t)supports << i;
    }
    return is_quorum(monitor->step->view->voters, support) &&
           (is_leading || !election->was_nacked);
}

bool spec_election_hears_quorum(const struct monitor *monitor)
{
    const struct paxos_message *message = monitor->message;
    return message != NULL && message->type == PAXOS_HEARTBEAT_REPLY &&
           message->heartbeat_reply.round == monitor->election.round &&
           monitor->election.skipped == 0 && is_happy_candidate(monitor);
}

/* E3: somebody else's. */
static bool is_happy_follower(const struct monitor *monitor, struct paxos_ballot leader)
{
    const struct model_election *election = &monitor->election;
    if (ballot_order(monitor->promised, leader) > 0) {
        return false;
    }
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        if ((election->heard >> i & 1) != 0 && election->replies[i].happy != 0 &&
            ballot_equal(election->replies[i].my_ballot, leader)) {
            return true;
        }
    }
    return false;
}

static bool is_candidate(const struct monitor *monitor, struct paxos_ballot leader)
{
    struct paxos_ballot own = monitor->election.my_ballot;
    return role_at_end(monitor) >= PAXOS_PREPARING && ballot_equal(leader, own) &&
           ballot_equal(monitor->promised, own);
}

/* E4, its first half: who may try. */
static void judge_wish(struct monitor *monitor, struct paxos_ballot leader)
{
    const struct model_election *election = &monitor->election;
    uint32_t heard = 1u << monitor->settings.member_index;
    uint32_t voters = monitor->step->view->voters;
    uint32_t happy = 0;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        if ((election->heard >> i & 1) != 0) {
            heard |= (uint32_t)(election->replies[i].recovering == 0) << i;
            happy += election->replies[i].happy != 0;
        }
    }
    EXPECT(monitor, RULE_E4, happy == 0, "takes over although %u voters are happy",
           happy);
    EXPECT(monitor, RULE_E4,
           is_quorum(voters, heard) && has_seat(voters, monitor->settings.member_index),
           "takes over and hears the seats %x, the voters are %x", heard, voters);
    // The round that ends now is one of the two. A preparer may also have stalled (E2).
    bool is_happy = is_candidate(monitor, leader) ? monitor->view.role == PAXOS_LEADER &&
                                                        is_happy_candidate(monitor)
                                                  : is_happy_follower(monitor, leader);
    // Rounds of a node alone cannot be seen.
    bool is_alone = monitor->view.peers == 0;
    EXPECT(monitor, RULE_E4,
           is_alone ||
               (!is_happy && election->grace_least == 0 && election->unhappy_most >= 1),
           "takes over: happy %d in this round, unhappy in %u before it, %u of grace",
           is_happy, election->unhappy_most, election->grace_least);
}

/* E4, its second half: the ballot. */
static void
judge_ballot(struct monitor *monitor, struct paxos_ballot leader, bool is_round)
{
    const struct model_election *election = &monitor->election;
    struct paxos_ballot drawn = monitor->step->view->promised;
    struct paxos_ballot least = ballot_larger(monitor->view.promised, leader);
    least = ballot_larger(least, election->my_ballot);
    struct paxos_ballot most = ballot_larger(least, election->highest);
    for (uint32_t i = 0; is_round && i < PAXOS_MEMBERS_MAX; i++) {
        const struct paxos_heartbeat_reply *reply = &election->replies[i];
        if ((election->heard >> i & 1) != 0) {
            least = ballot_larger(least, ballot_larger(reply->leader, reply->promised));
            least = ballot_larger(least, reply->my_ballot);
        }
    }
    most = ballot_larger(is_round ? least : most, monitor->roster.highest);
    EXPECT(monitor, RULE_E4, drawn.round > least.round && drawn.round <= most.round + 1,
           "draws round %u, expected %u to %u", drawn.round, least.round + 1,
           most.round + 1);
    EXPECT(monitor, RULE_E4,
           drawn.epoch == monitor->config.epoch &&
               drawn.node == monitor->config.node[monitor->settings.member_index],
           "draws ballot %s, it is node %u in epoch %u", spec_ballot(drawn),
           monitor->config.node[monitor->settings.member_index], monitor->config.epoch);
}

static void take_over(struct monitor *monitor, struct paxos_ballot leader, bool is_round)
{
    struct model_election *election = &monitor->election;
    const struct paxos_view *after = monitor->step->view;
    const struct paxos_message *message = monitor->message;
    bool is_handed = message != NULL && message->type == PAXOS_HANDOVER &&
                     message->handover.target == monitor->settings.member_index &&
                     ballot_equal(message->ballot, monitor->view.promised);
    bool is_changing = spec_roster_may_change(monitor);
    EXPECT(monitor, RULE_E4, is_round || is_handed || is_changing,
           "takes over at no round's end and without a Handover");
    EXPECT(monitor, RULE_P5, monitor->view.lost_first == 0,
           "takes over with slots of unknown identity");
    EXPECT(monitor, RULE_M1, monitor->config.is_joining == 0, "a guest takes over");
    EXPECT(monitor, RULE_S6, monitor->snapshots.pull.slot == 0,
           "takes over while it needs a snapshot of slot %llu",
           ull(monitor->snapshots.pull.slot));
    if (!is_handed && !is_changing) {
        judge_wish(monitor, leader);
    }
    // A change may begin before or after a round ends in the same step.
    judge_ballot(monitor, is_changing ? monitor->view.leader : leader,
                 is_round && !is_changing);
    EXPECT(
        monitor, RULE_E4,
        monitor->step->effects->persist.kind == PAXOS_PERSIST_PROMISE &&
            after->role == PAXOS_PREPARING &&
            ((is_changing && is_round) || ((after->happy || is_handed) &&
                                           ballot_equal(after->leader, after->promised))),
        "takes over: record %u, happy %d, role %s, leader %s",
        monitor->step->effects->persist.kind, after->happy, paxos_role_name(after->role),
        spec_ballot(after->leader));
    election->my_ballot = after->promised;
    election->unhappy_least = 0;
    election->unhappy_most = 0;
    election->grace_least = 0;
    election->grace_most = 0;
    election->was_nacked = false;
    monitor->seats_before = monitor->candidacy.promised;
    monitor->candidacy = (struct model_candidacy){0};
}

static void judge_happy(struct monitor *monitor, struct paxos_ballot leader)
{
    const struct model_election *election = &monitor->election;
    bool is_happy = monitor->step->view->happy;
    uint32_t role = role_at_end(monitor);
    if (!spec_identity_votes(&monitor->view)) {
        return; // it may not vote yet: nobody counts on it
    }
    if (election->grace_least > 0) {
        EXPECT(monitor, RULE_P1, is_happy,
               "unhappy in one of the two rounds after it promised %s",
               spec_ballot(monitor->promised));
        return;
    }
    bool is_right = true;
    if (is_candidate(monitor, leader)) {
        is_right = is_happy_candidate(monitor);
        // A phase 1 that has stalled may end in the same step.
        bool was_preparing =
            role == PAXOS_PREPARING || monitor->view.role == PAXOS_PREPARING;
        bool may_stall = was_preparing && !is_happy;
        EXPECT(monitor, RULE_E2, is_happy == is_right || may_stall,
               "as %s under %s it says happy %d, expected %d", paxos_role_name(role),
               spec_ballot(leader), is_happy, is_right);
        return;
    }
    is_right = is_happy_follower(monitor, leader);
    EXPECT(monitor, RULE_E3, is_happy == is_right || election->grace_most > 0,
           "under leader %s it says happy %d, expected %d", spec_ballot(leader), is_happy,
           is_right);
}

static void note_unhappy(struct monitor *monitor, bool is_certain)
{
    struct model_election *election = &monitor->election;
    election->unhappy_least += is_certain;
    election->unhappy_most++;
    if (monitor->step->view->happy) {
        election->unhappy_least = 0;
        election->unhappy_most = 0;
    }
}

static void end_round(struct monitor *monitor, struct paxos_ballot leader)
{
    struct model_election *election = &monitor->election;
    const struct paxos_view *after = monitor->step->view;
    bool is_lost = monitor->step->event->type == PAXOS_EVENT_PEER_LOST;
    bool is_unjudged = is_lost && after->happy == monitor->view.happy &&
                       ballot_equal(after->leader, monitor->view.leader);
    if (is_unjudged) {
        // README.md: the round under way may just begin anew.
        election->leader = monitor->view.leader;
    } else {
        judge_happy(monitor, leader);
        election->grace_most -= election->grace_most > 0;
    }
    election->grace_least -= election->grace_least > 0;
    note_unhappy(monitor, !is_unjudged);
}

/* P1, its last sentence: a promise is a reason to be patient. */
static void note_promise(struct monitor *monitor)
{
    struct model_election *election = &monitor->election;
    struct paxos_ballot promised = monitor->step->view->promised;
    if (ballot_order(promised, monitor->view.promised) > 0 &&
        ballot_order(promised, election->leader) > 0) {
        election->leader = promised;
        election->unhappy_least = 0;
        election->unhappy_most = 0;
        election->grace_least = 2;
        election->grace_most = 2;
        EXPECT(monitor, RULE_P1, monitor->step->view->happy,
               "unhappy with the ballot it has just promised");
    }
}

/* E12: a happy node may reuse the recent replies of happy peers, but never that of its leader. */
static void judge_skipped(struct monitor *monitor)
{
    struct model_election *election = &monitor->election;
    const struct paxos_effects *effects = monitor->step->effects;
    const struct paxos_view *after = monitor->step->view;
    uint64_t now_ms = monitor->step->event->now_ms;
    // A full array drops messages.
    uint32_t skipped =
        effects->now_count < PAXOS_MESSAGES_MAX ? monitor->view.peers & after->peers : 0;
    for (uint32_t i = 0; i < effects->now_count; i++) {
        const struct paxos_message *message = &effects->messages_now[i];
        if (message->type == PAXOS_HEARTBEAT && paxos_is_urgent(message)) {
            skipped &= ~(1u << message->to);
        }
    }
    election->skipped = skipped;
    election->asked_all_ms = skipped == 0 ? now_ms : election->asked_all_ms;
    uint64_t age_ms = now_ms - election->asked_all_ms;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        bool may_skip = after->happy && i != after->leader_index &&
                        has_seat(election->heard, i) && election->replies[i].happy != 0 &&
                        age_ms < monitor->settings.stall_ms / 2;
        EXPECT(monitor, RULE_E12, may_skip || !has_seat(skipped, i),
               "sends no heartbeat to seat %u, last asked %llu ms ago", i, ull(age_ms));
    }
}

void spec_election_judge(struct monitor *monitor)
{
    struct model_election *election = &monitor->election;
    const struct paxos_view *after = monitor->step->view;
    uint64_t round = round_begun(monitor);
    bool takes_over = spec_election_takes_over(monitor);
    // A node alone asks nobody: where its rounds end cannot be seen.
    bool is_tick = monitor->step->event->type == PAXOS_EVENT_TICK;
    bool is_round = round != 0 || (after->peers == 0 && is_tick);
    if (!takes_over) {
        note_promise(monitor);
    }
    if (is_round) {
        election->leader = leader_heard(monitor);
    }
    if (takes_over) {
        take_over(monitor, election->leader, is_round && is_tick);
        election->leader = after->leader;
        note_unhappy(monitor, true); // a Handover, and a round's end
    } else if (round != 0 && election->round != 0) {
        end_round(monitor, election->leader);
    } else if (is_round) {
        // A round that began without peers sent no heartbeat, but its end uses up grace too.
        election->grace_least -= election->grace_least > 0;
    }
    if (round != 0) {
        EXPECT(monitor, RULE_E1, round > election->round, "round %llu after round %llu",
               ull(round), ull(election->round));
        election->round = round;
        judge_skipped(monitor);
        election->heard = election->skipped;
    }
    // A round that ends in the step that halts is not seen: no heartbeat leaves any more.
    bool is_over = monitor->step->effects->halt != PAXOS_HALT_NONE;
    // E0: a ballot of round 0 is no leader, whatever its epoch.
    EXPECT(monitor, RULE_E1,
           is_over || ballot_equal(after->leader, election->leader) ||
               (after->leader.round == 0 && election->leader.round == 0),
           "names %s its leader, expected %s", spec_ballot(after->leader),
           spec_ballot(election->leader));
}
