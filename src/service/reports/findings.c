/*
 * findings.c - the warnings and findings of /-/status. One cause gives one message: a finding says
 * only what this node's own warnings do not, and peers with the same problems share one.
 */
#include "paxos/member.h"
#include "paxos/member_health.h"
#include "service/members/advice.h"
#include "service/members/member_set.h"
#include "service/reports/health.h"
#include "service/reports/overview.h"
#include "service/reports/warning_kinds.h"

static uint32_t own_seat(const struct overview *overview)
{
    return replica_settings_of(overview->replica)->core.seat;
}

/* ---- this node's warnings ---- */

/* Names the peers that have the same kind of problem, since findings leave those out. */
static void
add_others(const struct overview *overview, const char *name, struct error *out)
{
    const struct cs_view kind = view_of_text(name);
    uint32_t others = 0;
    MEMBER_SET_FOREACH(seat, overview->warning & ~(1u << own_seat(overview)))
    {
        others |= (uint32_t)warning_kinds_has(overview->reports[seat].warnings, kind)
                  << seat;
    }
    if (others != 0 && warning_kinds_problem(kind) != NULL) {
        error_add(out, ". ");
        advice_add_list(overview->replica, others, out);
        error_add(out, " also %s %s", mask_count(others) == 1 ? "has" : "have",
                  warning_kinds_problem(kind));
    }
}

uint32_t findings_write_warnings(const struct overview *overview,
                                 struct cs_view warnings,
                                 const struct log_term *glossary,
                                 struct json *json)
{
    const char *kinds = overview->reports[own_seat(overview)].warnings;
    uint32_t count = 0;
    json_open_array(json, "warnings");
    for (const char *name, *text; warning_kinds_next(&warnings, &name, &text);) {
        struct error message = {0};
        (void)error_set(&message, "%s", text);
        for (const struct log_term *at = glossary; at != NULL && at->term != NULL; at++) {
            if (log_has_term(text, strlen(text), at->term)) {
                error_add(&message, ". For %s, use %s", at->term, at->meaning);
            }
        }
        if (!warning_kinds_is_covered(kinds, view_of_text(name))) {
            count++;
            add_others(overview, name, &message);
            json_put_text(json, NULL, message.text);
        }
    }
    json_close_array(json);
    return count;
}

/* ---- the peers ---- */

struct error findings_describe_problems(const struct overview *overview, uint32_t seat)
{
    return warning_kinds_describe(overview->reports[seat].warnings,
                                  overview->reports[own_seat(overview)].warnings);
}

/* The voters whose trouble this node's warnings `learners` and `stuck` explain. */
static uint32_t find_explained(const struct overview *overview)
{
    const struct paxos_view *view = replica_view(overview->replica);
    const char *kinds = overview->reports[own_seat(overview)].warnings;
    bool names_learners = warning_kinds_has(kinds, view_of_text("learners"));
    return paxos_stuck_voters(replica_core(overview->replica)) |
           (names_learners ? view->voters & ~view->voter_mask : 0);
}

/* Why a peer cannot serve; "" if it can, has the same reason as this node, or lacks a link. */
static const char *find_obstacle(const struct overview *overview, uint32_t seat)
{
    uint32_t leader = replica_view(overview->replica)->leader_seat;
    bool is_cut = leader != NO_SEAT && (mask_has(overview->cuts[seat], leader) ||
                                        mask_has(overview->cuts[leader], seat));
    const char *own = overview->reports[own_seat(overview)].obstacle;
    const char *obstacle = overview_obstacle(overview, seat);
    return mask_has(overview->unready, seat) && !is_cut && strcmp(obstacle, own) != 0
               ? obstacle
               : "";
}

/* The peers among `seats` that serve, and have exactly these problems. */
static uint32_t
find_alike(const struct overview *overview, uint32_t seats, const char *problems)
{
    uint32_t alike = 0;
    MEMBER_SET_FOREACH(seat, seats)
    {
        const struct error other = findings_describe_problems(overview, seat);
        alike |= (uint32_t)(find_obstacle(overview, seat)[0] == '\0' &&
                            strcmp(other.text, problems) == 0)
                 << seat;
    }
    return alike;
}

/* A report has only the kinds of the warnings, so a finding leads to that node for the details. */
static void add_source(const struct overview *overview, uint32_t seat, struct error *out)
{
    const char *name = replica_name(overview->replica, seat);
    if (warning_kinds_has(overview->reports[seat].warnings, view_of_text("stopping"))) {
        return;
    }
    error_add(out,
              replica_card(overview->replica, seat)->client[0] != '\0'
                  ? ". For details, run `consens status --node %s`"
                  : ". For details, read the log of %s",
              name);
}

static void write_troubles(const struct overview *overview, struct json *json)
{
    const struct replica *replica = overview->replica;
    uint32_t left = (overview->unready | overview->warning) &
                    replica_view(replica)->peers & ~find_explained(overview);
    while (left != 0) {
        uint32_t seat = (uint32_t)__builtin_ctz(left);
        const char *obstacle = find_obstacle(overview, seat);
        const struct error problems = findings_describe_problems(overview, seat);
        uint32_t seats =
            obstacle[0] != '\0' ? 1u << seat : find_alike(overview, left, problems.text);
        left &= ~seats;
        struct error text = {0};
        advice_add_list(replica, seats, &text);
        if (obstacle[0] != '\0') {
            error_add(&text, " %s%s", obstacle, problems.text[0] != '\0' ? ". It" : "");
        }
        if (problems.text[0] != '\0') {
            error_add(&text, " %s %s", mask_count(seats) == 1 ? "has" : "have",
                      problems.text);
        }
        add_source(overview, seat, &text);
        if (obstacle[0] != '\0' || problems.text[0] != '\0') {
            json_put_text(json, NULL, text.text);
        }
    }
}

/* Only members exchange reports. The warnings explain a node that has not joined or founded yet. */
static bool should_have_reported(const struct replica *replica, uint32_t seat)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct paxos_member member = paxos_member_of(replica_core(replica), seat);
    return config->started != 0 && config->is_guest == 0 && member.is_known &&
           !member.is_guest;
}

/* Adds a finding if the peer's state is unknown, or its release differs. */
static void write_peer(const struct overview *overview, uint32_t seat, struct json *json)
{
    const struct replica *replica = overview->replica;
    const char *name = replica_name(replica, seat);
    const char *release = overview->reports[seat].release;
    const char *own = overview->reports[own_seat(overview)].release;
    struct error text = {0};
    if (mask_has(overview->unknown & ~overview->unready & ~find_explained(overview),
                 seat) &&
        should_have_reported(replica, seat)) {
        (void)error_set(
            &text, "the state of %s is unknown: %s", name,
            mask_has(overview->hidden, seat)
                ? "it shows its state only to callers with a credential"
            : mask_has(overview->late, seat)
                ? "its reports are late. Check its load and its link"
                : "it has sent no report yet. Releases before 0.8.0 send none");
    } else if (mask_has(overview->known, seat) && strcmp(release, own) != 0) {
        (void)error_set(&text, "%s runs release %s, and %s runs %s", name, release,
                        replica_own_name(replica), own);
    }
    if (text.text[0] != '\0') {
        json_put_text(json, NULL, text.text);
    }
}

/* The warning `unreachable` already names the failed links that keep peers from this node. */
static void write_links(const struct overview *overview, struct json *json)
{
    const struct replica *replica = overview->replica;
    uint32_t own = 1u << own_seat(overview);
    uint32_t stated = replica_lacks_quorum(replica) ? 0 : member_set_of_unheard(replica);
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica))
    {
        MEMBER_SET_FOREACH(other, overview->cuts[seat])
        {
            uint32_t ends = 1u << seat | 1u << other;
            struct error text = {0};
            (void)error_set(&text, WARNING_LINK, replica_name(replica, seat),
                            replica_name(replica, other));
            if ((ends & own) == 0 || (ends & stated) == 0) {
                json_put_text(json, NULL, text.text);
            }
        }
    }
}

void findings_write(const struct overview *overview, struct json *json)
{
    const struct replica *replica = overview->replica;
    struct error clocks;
    json_open_array(json, "findings");
    write_links(overview, json);
    if (overview_explain_clocks(overview, &clocks)) {
        json_put_text(json, NULL, clocks.text);
    }
    write_troubles(overview, json);
    MEMBER_SET_FOREACH(seat,
                       member_set_of_members(replica) & replica_view(replica)->peers)
    {
        write_peer(overview, seat, json);
    }
    json_close_array(json);
}
