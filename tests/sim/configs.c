/*
 * configs.c - the Config of each ballot, judged by what leaders begin with and what disks accept:
 * a ballot has one (Z1), it follows from the settled ones (Z2), and a change is one step from a
 * settled ballot of the same leader (Z3, Z4).
 */
#include "sim/world.h"

static int compare(struct paxos_ballot left, struct paxos_ballot right)
{
    return paxos_ballot_compare(left, right);
}

uint32_t configs_count(uint32_t mask)
{
    uint32_t count = 0;
    for (; mask != 0; mask &= mask - 1) {
        count++;
    }
    return count;
}

bool configs_is_quorum(const struct paxos_config *config, uint32_t seats)
{
    uint32_t voters = paxos_config_voters(config);
    return 2 * configs_count(voters & seats) > configs_count(voters);
}

uint32_t configs_seats_of(const struct paxos_config *config, struct paxos_id incarnation)
{
    uint32_t seats = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        seats |= (uint32_t)atlas_same_id(config->incarnation[seat], incarnation) << seat;
    }
    return seats & paxos_config_members(config);
}

bool configs_gives_vote(const struct paxos_config *config, struct paxos_id incarnation)
{
    return (configs_seats_of(config, incarnation) & paxos_config_voters(config)) != 0;
}

uint32_t configs_differences(const struct paxos_config *left,
                             const struct paxos_config *right)
{
    uint32_t seats =
        (left->learners ^ right->learners) | (left->replicas ^ right->replicas);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        seats |=
            (uint32_t)!atlas_same_id(left->incarnation[seat], right->incarnation[seat])
            << seat;
    }
    return seats;
}

static bool is_same(const struct paxos_config *left, const struct paxos_config *right)
{
    return left->generation == right->generation && configs_differences(left, right) == 0;
}

/* The same leader's last ballot, if no earlier ballot had this Config; otherwise `fact` itself. */
static const struct ballot_fact *find_parent(const struct judge *judge,
                                             const struct ballot_fact *fact)
{
    const struct ballot_fact *parent = nullptr;
    for (size_t i = 0; i < judge->ballot_count; i++) {
        const struct ballot_fact *other = &judge->ballots[i];
        if (!other->is_leading || compare(other->ballot, fact->ballot) >= 0) {
            continue;
        }
        if (is_same(&other->config, &fact->config)) {
            return fact;
        }
        if (other->ballot.node == fact->ballot.node &&
            (parent == nullptr || compare(parent->ballot, other->ballot) < 0)) {
            parent = other;
        }
    }
    return parent;
}

static void judge_change(struct world *world,
                         const struct ballot_fact *fact,
                         const struct ballot_fact *parent)
{
    if (parent == nullptr || !parent->is_settled ||
        parent->config.generation + 1 != fact->config.generation) {
        report_fail(world, "Z4", nullptr, 0, fact->ballot,
                    "generation %u follows no settled ballot of its leader",
                    fact->config.generation);
        return;
    }
    uint32_t changed = configs_differences(&parent->config, &fact->config);
    bool inherits = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        struct paxos_id member = fact->config.incarnation[seat];
        inherits = inherits || (configs_gives_vote(&fact->config, member) &&
                                configs_seats_of(&parent->config, member) == 0);
    }
    if (configs_count(changed) > (parent->config.generation > 0) || inherits) {
        report_fail(world, "Z3", nullptr, 0, fact->ballot,
                    "generation %u changes the seats %x, or a new directory has a vote",
                    fact->config.generation, changed);
    }
}

const struct ballot_fact *configs_note_leading(struct world *world,
                                               struct ballot_fact *fact,
                                               const struct paxos_config *config)
{
    const struct judge *judge = &world->judge;
    fact->is_leading = true;
    fact->config = *config;
    bool is_kept = config->generation > judge->settled.generation ||
                   is_same(config, &judge->settled);
    if (judge->settled.generation > 0 &&
        compare(judge->settled_ballot, fact->ballot) < 0 && !is_kept) {
        report_fail(
            world, "Z2", nullptr, 0, fact->ballot,
            "leads with generation %u, though %u was settled with other members under %s",
            config->generation, judge->settled.generation,
            report_ballot(judge->settled_ballot));
    }
    const struct ballot_fact *parent =
        config->generation > 0 ? find_parent(judge, fact) : fact;
    if (parent == fact) {
        return nullptr;
    }
    judge_change(world, fact, parent);
    return parent;
}

void configs_note_accepted(struct world *world,
                           struct ballot_fact *fact,
                           uint32_t seat,
                           const struct paxos_config *config)
{
    struct judge *judge = &world->judge;
    if (!fact->is_leading) {
        return;
    }
    // Generation 0 is not carried, so a node keeps an overtaken first change, which has the same
    // members.
    bool is_first = fact->config.generation == 0 && config->generation <= 1 &&
                    configs_differences(config, &fact->config) == 0;
    if (!is_first && !is_same(config, &fact->config)) {
        report_fail(world, "Z1", nullptr, 0, fact->ballot,
                    "seat %u accepts it with generation %u, not %u, or other members",
                    seat, config->generation, fact->config.generation);
    }
    fact->holders |= 1u << seat;
    fact->is_settled = configs_is_quorum(&fact->config, fact->holders);
    if (fact->is_settled && compare(judge->settled_ballot, fact->ballot) < 0) {
        judge->settled_ballot = fact->ballot;
        judge->settled = fact->config;
    }
}

bool configs_is_live(const struct judge *judge, const struct ballot_fact *fact)
{
    return fact->is_leading && compare(fact->ballot, judge->settled_ballot) >= 0;
}
