/* summary.c - the state of the cluster in one word and one sentence, as this node sees it. */
#include "paxos/fitness.h"
#include "service/members/obstacles.h"
#include "service/members/seats.h"
#include "service/members/troubles.h"
#include "service/pending/cluster.h"
#include "service/reports/health.h"

/* Appends "n2 is unreachable" or "n2, n3 and n4 are unreachable", unless `seats` is empty. */
static void add_clause(const struct replica *replica,
                       uint32_t seats,
                       const char *of_one,
                       const char *of_several,
                       struct error *out)
{
    const char *separator = out->text[0] != '\0' ? ", and " : "";
    for (uint32_t left = seats; left != 0; left &= left - 1) {
        error_add(out, "%s%s", separator,
                  replica_name(replica, (uint32_t)__builtin_ctz(left)));
        separator = mask_count(left) == 2 ? " and " : ", ";
    }
    if (seats != 0) {
        error_add(out, " %s", mask_count(seats) == 1 ? of_one : of_several);
    }
}

/* Names the members that are unreachable, and the voters that do not count. */
static struct error list_faults(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    const struct paxos_core *core = replica_core(replica);
    uint32_t all = seats_of_members(replica);
    uint32_t own = 1u << replica_settings_of(replica)->core.seat;
    uint32_t heard = all & (view->heard_mask | own);
    // A node that does not vote may not learn whether the others do.
    uint32_t voters = (view->voter_mask & own) != 0 ? view->voter_mask : heard;
    struct error faults = {0};
    add_clause(replica, all & ~heard, "is unreachable", "are unreachable", &faults);
    add_clause(replica, heard & view->voters & ~voters, "does not vote", "do not vote",
               &faults);
    uint32_t stuck = heard & voters & paxos_stuck_voters(core);
    add_clause(replica, stuck, "has stopped storing writes",
               "have stopped storing writes", &faults);
    // The rest of the sentence covers this node.
    SEATS_FOREACH(seat, view->voter_mask & ~own & ~stuck & ~paxos_fit_members(core))
    {
        const char *state = troubles_words_of(paxos_trouble_of(core, seat))->state;
        add_clause(replica, 1u << seat, state, state, &faults);
    }
    return faults;
}

static void
add_faulty(const struct replica *replica, const char *faults, struct error *out)
{
    const struct paxos_view *view = replica_view(replica);
    uint32_t tolerated = health_count_tolerated(replica);
    if (tolerated == 0) {
        error_add(out, "%s: the cluster works, but cannot lose another %s", faults,
                  view->voters == view->members ? "node" : "voter");
    } else {
        error_add(out, "%s: the cluster works, and can lose %u more", faults, tolerated);
    }
}

static void
add_complete(const struct replica *replica, const char *state, struct error *out)
{
    const struct paxos_view *view = replica_view(replica);
    uint32_t count = mask_count(view->voters);
    uint32_t others = seats_of_members(replica) & ~view->voters;
    const char *noun = others == 0 ? "node" : "voter";
    if (count == 1) {
        error_add(out, "The only %s is %s, and the cluster cannot lose it", noun, state);
    } else if (count == 2) {
        error_add(out, "Both %ss are %s, and the cluster cannot lose either", noun,
                  state);
    } else {
        error_add(out, "All %u %ss are %s, and the cluster can lose %u", count, noun,
                  state, health_count_tolerated(replica));
    }
    uint32_t replicas = others & paxos_latest_of(replica_core(replica))->replicas;
    struct error rest = {0};
    add_clause(replica, others & ~replicas,
               count == 1 ? "votes once a third node is ready" : "does not vote yet",
               "do not vote yet", &rest);
    add_clause(replica, replicas, "is a replica", "are replicas", &rest);
    error_add(out, "%s%s", others != 0 ? "; " : "", rest.text);
}

const char *
summary_write(const struct replica *replica, uint32_t warning_count, struct error *out)
{
    const char *own = replica_own_name(replica);
    const struct error faults = list_faults(replica);
    bool has_faults = faults.text[0] != '\0';
    if (!health_is_ready(replica)) {
        // A learner's own state comes first here, and a silent quorum counts at once.
        uint32_t among =
            (OBSTACLES_UNREADY & ~OBSTACLE_NO_QUORUM) | OBSTACLE_QUORUM_SILENT;
        (void)error_set(out, "%s %s%s%s.", own,
                        obstacles_text(obstacles_find(replica, among)),
                        has_faults ? ": " : "", faults.text);
        return "down";
    }
    bool is_full = cluster_is_full(replica);
    bool is_well = !has_faults && !is_full && warning_count == 0;
    out->text[0] = '\0';
    if (has_faults) {
        add_faulty(replica, faults.text, out);
    } else {
        add_complete(replica, is_well ? "healthy" : "up", out);
    }
    if (is_full) {
        error_add(out, "; %s rejects new values for lack of space", own);
    } else if (!has_faults && warning_count > 0) {
        error_add(out, "; %u %s attention", warning_count,
                  warning_count == 1 ? "warning needs" : "warnings need");
    }
    error_add(out, ".");
    return is_well ? "ok" : "degraded";
}
