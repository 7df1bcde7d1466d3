/* summary.c - the state of the cluster in one word and one sentence, as this node sees it. */
#include "paxos/member.h"
#include "paxos/member_health.h"
#include "service/members/advice.h"
#include "service/members/health_messages.h"
#include "service/members/member_set.h"
#include "service/pending/cluster.h"
#include "service/reports/overview.h"

/* Appends "n2 is unreachable" or "n2, n3 and n4 are unreachable", unless `seats` is empty. */
static void add_clause(const struct replica *replica,
                       uint32_t seats,
                       const char *of_one,
                       const char *of_several,
                       struct error *out)
{
    if (seats != 0) {
        error_add(out, "%s", out->text[0] != '\0' ? ", and " : "");
        advice_add_list(replica, seats, out);
        error_add(out, " %s", mask_count(seats) == 1 ? of_one : of_several);
    }
}

/* Names the members that are unreachable, and the voters that do not count. */
static struct error list_faults(const struct overview *overview)
{
    const struct replica *replica = overview->replica;
    const struct paxos_view *view = replica_view(replica);
    const struct paxos_core *core = replica_core(replica);
    uint32_t all = member_set_of_members(replica);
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
    // Without a quorum or a leader, the peers cannot serve either; that is no cause.
    uint32_t unready = (overview->unready & own) == 0 ? overview->unready : 0;
    uint32_t unfit = ~paxos_fit_members(core);
    MEMBER_SET_FOREACH(seat, view->voter_mask & ~own & ~stuck & (unfit | unready))
    {
        const char *state = mask_has(unfit, seat)
                                ? health_message_of(paxos_trouble_of(core, seat))->state
                                : overview_obstacle(overview, seat);
        add_clause(replica, 1u << seat, state, state, &faults);
    }
    return faults;
}

static void
add_faulty(const struct overview *overview, const char *faults, struct error *out)
{
    const struct paxos_view *view = replica_view(overview->replica);
    uint32_t tolerated = overview->tolerated;
    if (tolerated == 0) {
        error_add(out, "%s: the cluster works, but cannot lose another %s", faults,
                  view->voters == view->members ? "node" : "voter");
    } else {
        error_add(out, "%s: the cluster works, and can lose %u more", faults, tolerated);
    }
}

static void
add_complete(const struct overview *overview, const char *state, struct error *out)
{
    const struct replica *replica = overview->replica;
    const struct paxos_view *view = replica_view(replica);
    uint32_t count = mask_count(view->voters);
    uint32_t others = member_set_of_members(replica) & ~view->voters;
    const char *noun = others == 0 ? "node" : "voter";
    if (count == 1) {
        error_add(out, "The only %s is %s, and the cluster cannot lose it", noun, state);
    } else if (count == 2) {
        error_add(out, "Both %ss are %s, and the cluster cannot lose either", noun,
                  state);
    } else if (overview->tolerated == 0) {
        error_add(out, "All %u %ss are %s, but one failure could cause an outage", count,
                  noun, state);
    } else {
        error_add(out, "All %u %ss are %s, and the cluster can lose %u", count, noun,
                  state, overview->tolerated);
    }
    uint32_t replicas = others & paxos_latest_of(replica_core(replica))->replicas;
    struct error rest = {0};
    add_clause(replica, others & ~replicas,
               count == 1 ? "votes once a third node is ready" : "does not vote yet",
               "do not vote yet", &rest);
    add_clause(replica, replicas, "is a replica", "are replicas", &rest);
    error_add(out, "%s%s", others != 0 ? "; " : "", rest.text);
}

/* Names the failed links and the wrong clocks. Each clause begins with a semicolon. */
static struct error list_links_and_clocks(const struct overview *overview)
{
    const struct replica *replica = overview->replica;
    struct error text = {0};
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica))
    {
        uint32_t count = mask_count(overview->cuts[seat]);
        if (count > 0) {
            error_add(&text,
                      count == 1 ? "; the link between %s and " : "; the links of %s to ",
                      replica_name(replica, seat));
            advice_add_list(replica, overview->cuts[seat], &text);
            error_add(&text, count == 1 ? " fails" : " fail");
        }
    }
    uint32_t clock_count = mask_count(overview->out_of_sync);
    if (clock_count > 0) {
        error_add(&text, "; the %s of ", clock_count == 1 ? "clock" : "clocks");
        advice_add_list(replica, overview->out_of_sync, &text);
        error_add(&text, " %s out of sync", clock_count == 1 ? "is" : "are");
    }
    return text;
}

/* Names the peers that cannot be called healthy, although the cluster has all its votes. */
static struct error list_doubts(const struct overview *overview)
{
    const struct replica *replica = overview->replica;
    uint32_t peers = replica_view(replica)->peers;
    uint32_t others = peers & ~overview->unready;
    uint32_t troubled = 0;
    MEMBER_SET_FOREACH(seat, others & overview->warning)
    {
        const struct error problems = findings_describe_problems(overview, seat);
        troubled |= (uint32_t)(problems.text[0] != '\0') << seat;
    }
    struct error text = {0};
    add_clause(replica, peers & overview->unready, "cannot serve", "cannot serve", &text);
    add_clause(replica, troubled, "has a warning", "have warnings", &text);
    add_clause(replica, others & overview->unknown, "is in an unknown state",
               "are in an unknown state", &text);
    return text;
}

const char *
summary_write(const struct overview *overview, uint32_t warning_count, struct error *out)
{
    const struct replica *replica = overview->replica;
    uint32_t seat = replica_settings_of(replica)->core.seat;
    const char *own = replica_own_name(replica);
    const struct error faults = list_faults(overview);
    const struct error remarks = list_links_and_clocks(overview);
    bool has_faults = faults.text[0] != '\0';
    if (mask_has(overview->unready, seat)) {
        (void)error_set(out, "%s %s%s%s%s.", own, overview_obstacle(overview, seat),
                        has_faults ? ": " : "", faults.text, remarks.text);
        return "down";
    }
    // Balancers act on the word, so the peers' warnings, links and clocks change only the
    // sentence, unless they cost a tolerated failure.
    uint32_t count = mask_count(replica_view(replica)->voters);
    bool is_full = cluster_is_full(replica);
    bool is_ok = !has_faults && !is_full && warning_count == 0 &&
                 overview->tolerated == count - paxos_quorum_accept(count);
    const struct error doubts = list_doubts(overview);
    bool is_healthy = is_ok && remarks.text[0] == '\0' && doubts.text[0] == '\0';
    out->text[0] = '\0';
    if (has_faults) {
        add_faulty(overview, faults.text, out);
    } else {
        add_complete(overview, is_healthy ? "healthy" : "up", out);
    }
    error_add(out, "%s", remarks.text);
    if (is_full) {
        error_add(out, "; %s rejects new values for lack of space", own);
    } else if (replica_lacks_room(replica)) {
        error_add(out, "; the store is out of space");
    } else if (!has_faults && warning_count > 0) {
        error_add(out, "; %u %s attention", warning_count,
                  warning_count == 1 ? "warning needs" : "warnings need");
    }
    if (!has_faults && doubts.text[0] != '\0') {
        error_add(out, "; %s", doubts.text);
    }
    error_add(out, ".");
    return is_ok ? "ok" : "degraded";
}
