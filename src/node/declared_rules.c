#include "node/declared_rules.h"

static struct declared_verdict
verdict_if(bool holds, enum declared_step step, uint32_t ms)
{
    return holds ? (struct declared_verdict){step, ms} : (struct declared_verdict){0};
}

struct declared_verdict declared_judge_restore(const struct restore_facts *facts)
{
    if (facts->has_config) {
        // Any founder that has START would have sent it by then (C8).
        bool is_void = facts->seen == facts->others && facts->replaced != 0;
        return verdict_if(is_void, DECLARED_DISCARD, DECLARED_LISTEN_MS);
    }
    if (facts->is_restored) {
        return verdict_if(facts->hears_data || facts->is_file_changed, DECLARED_DISCARD,
                          0);
    }
    if (!facts->is_founder || facts->hears_data || facts->knows_later_member) {
        return (struct declared_verdict){0};
    }
    if (facts->is_learner) {
        return (struct declared_verdict){DECLARED_RESTART, DECLARED_LISTEN_MS};
    }
    return verdict_if(facts->willing == facts->others, DECLARED_RESTORE,
                      DECLARED_LISTEN_MS);
}

struct declared_verdict declared_judge_recover(const struct recover_facts *facts)
{
    if (facts->hears_successor) {
        // A cluster that serves may have acknowledged writes that its successor lacks.
        bool may_leave = facts->joins && !(facts->is_outlived && facts->has_quorum);
        return verdict_if(may_leave, DECLARED_SET_ASIDE,
                          facts->is_outlived ? DECLARED_SILENCE_MS : 0);
    }
    if (!facts->is_named || facts->has_quorum || facts->had_quorum) {
        return (struct declared_verdict){0};
    }
    return verdict_if(!facts->is_outlived && !facts->hears_newer, DECLARED_RECOVER,
                      facts->is_lost ? DECLARED_LISTEN_MS : DECLARED_SILENCE_MS);
}

bool declared_is_newer(const struct survivor_log *other, const struct survivor_log *own)
{
    if (other->decided > own->length) {
        return true;
    }
    if (other->has_slots && own->decided > other->length) {
        return false;
    }
    int order = paxos_ballot_compare(other->accepted, own->accepted);
    if (other->accepted.round != 0 && order != 0) {
        return order > 0;
    }
    return other->length > own->length;
}

struct declared_verdict declared_judge_sibling(const struct sibling_facts *facts)
{
    bool is_larger = facts->sibling_members > 1; // so at most one of the two yields
    return verdict_if(!facts->has_changed && is_larger, DECLARED_YIELD, 0);
}
