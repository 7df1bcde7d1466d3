/*
 * overview.c - combines this node's view with its peers' reports, so that one node's status shows
 * the faults of the whole cluster. Sets of members are bit masks; `cuts[member]` has the members
 * to which that member's link fails.
 */
#include "engine/service/reports/overview.h"

#include "engine/paxos/member.h"
#include "engine/paxos/member_health.h"
#include "engine/service/members/advice.h"
#include "engine/service/members/member_set.h"
#include "engine/service/pending/cluster.h"
#include "engine/service/reports/health.h"
#include "engine/service/reports/warning_kinds.h"
#include "protocol/wire/exposition.h"

#include <stdio.h>
#include <stdlib.h>

/* True if no link among these members fails, so that they could work as a quorum. */
static bool are_all_linked(uint32_t members, const uint32_t *cuts)
{
    uint32_t unlinked = 0;
    MEMBER_SET_FOREACH(member, members)
    {
        unlinked |= cuts[member];
    }
    return (members & unlinked) == 0;
}

/*
 * True if these voters are sure to elect a leader. A leader needs only its own links. But it may
 * take several elections to find that node, and a failed link can hide the report of another.
 * So only a fully linked quorum counts.
 */
static bool can_elect(uint32_t voters, uint32_t quorum, const uint32_t *cuts)
{
    for (uint32_t some = voters; some != 0; some = (some - 1) & voters) {
        if (mask_count(some) == quorum && are_all_linked(some, cuts)) {
            return true;
        }
    }
    return false;
}

/*
 * How many more voters can fail: one less than the smallest set whose loss may end all writes (H6).
 * With failed links it matters which ones fail, so every set is tried. The members of `changed`
 * count as if they had lost their vote, or gained one.
 */
static uint32_t
count_tolerated(const struct peer_reports *reports, uint32_t unready, uint32_t changed)
{
    const struct paxos_view *view = replica_view(reports->replica);
    uint32_t voters = view->voters ^ changed;
    uint32_t quorum = paxos_quorum_accept(mask_count(voters));
    uint32_t sound = (view->voter_mask | changed) & voters & ~unready &
                     paxos_fit_members(replica_core(reports->replica));
    uint32_t current = peer_reports_find_current(reports);
    // After a break in contact, this node needs seconds to see that a peer's log stands still.
    MEMBER_SET_FOREACH(member, current)
    {
        sound &= ~((uint32_t)!reports->kept[member].report.is_fit << member);
    }
    const struct link_map map = peer_reports_map_links(reports, 0);
    sound &= map.running;
    // A follower whose link carries only heartbeats may be ready, but gets no further write.
    sound &= view->leader_index != NO_MEMBER ? ~map.cuts[view->leader_index] : UINT32_MAX;
    uint32_t fatal_count = PAXOS_MEMBERS_MAX;
    for (uint32_t lost = 0; lost <= sound; lost++) {
        if (mask_count(lost) < fatal_count &&
            !can_elect(sound & ~lost, quorum, map.cuts)) {
            fatal_count = mask_count(lost);
        }
    }
    return fatal_count > 0 ? fatal_count - 1 : 0;
}

/*
 * Lists each link that has failed for some seconds. Nodes notice a peer's stop or return at
 * different times, which briefly looks like a failed link. The reports of `hidden` are ignored.
 */
static void find_lasting_cuts(const struct peer_reports *reports,
                              uint32_t hidden,
                              struct overview *out)
{
    const struct link_map map = peer_reports_map_links(reports, hidden);
    out->links_known = map.known;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        out->cuts[member] = map.cuts[member] & peer_reports_find_cut(reports, member) &
                            UINT32_MAX << (member + 1);
    }
}

static uint64_t
clock_gap_ms(const struct overview *overview, uint32_t member, uint32_t other)
{
    return (uint64_t)llabs(overview->clock_offset_ms[member] -
                           overview->clock_offset_ms[other]);
}

/* True unless the member's clock agrees with a majority, which stands in for the true time. */
static bool is_out_of_sync(const struct overview *overview, uint32_t member)
{
    uint32_t agreeing_count = 0;
    MEMBER_SET_FOREACH(other, overview->known)
    {
        agreeing_count += clock_gap_ms(overview, member, other) <= OVERVIEW_CLOCK_MS;
    }
    return 2 * agreeing_count <= mask_count(overview->known);
}

/*
 * Builds the overview for one caller. Without a credential, that caller learns only the readiness
 * of a peer that would demand one, so that an open node does not leak a secure node's state.
 */
void overview_take(const struct peer_reports *reports,
                   struct cs_view warnings,
                   bool has_credential,
                   struct overview *out)
{
    const struct replica *replica = reports->replica;
    uint32_t own = replica_settings_of(replica)->core.member_index;
    uint32_t heard = member_set_of_members(replica) & ~member_set_of_unheard(replica);
    *out = (struct overview){.replica = replica, .source = reports, .known = 1u << own};
    out->reports[own] = peer_reports_describe(reports, warnings);
    out->unready = (uint32_t)(out->reports[own].obstacle[0] != '\0') << own;
    uint32_t current = peer_reports_find_current(reports);
    MEMBER_SET_FOREACH(member, current & heard)
    {
        const struct kept_report *kept = &reports->kept[member];
        out->unready |= (uint32_t)(kept->report.obstacle[0] != '\0') << member;
        if (has_credential || !kept->report.is_private) {
            out->known |= 1u << member;
            out->reports[member] = kept->report;
            out->clock_offset_ms[member] =
                (int64_t)kept->lead_ms - (int64_t)kept->report.lead_ms;
        }
    }
    MEMBER_SET_FOREACH(member, out->known)
    {
        out->warning |= (uint32_t)(out->reports[member].warnings[0] != '\0') << member;
        out->out_of_sync |= (uint32_t)is_out_of_sync(out, member) << member;
    }
    if (replica_now_ms(replica) < reports->clocks_settled_ms) {
        out->out_of_sync = 0;
    }
    out->unknown = heard & ~out->known;
    out->hidden = out->unknown & current;
    out->late = out->unknown & peer_reports_find_reported(reports, UINT64_MAX);
    // It may be the backup of a peer that hides its state from this caller.
    out->knows_backup = reports->backup_id != 0 && (current & out->unknown) == 0;
    out->backup_age_ms = out->reports[own].backup_age_ms;
    out->backups_count = reports->backups_count;
    out->tolerated = count_tolerated(reports, out->unready, 0);
    // A peer without a report may be secure, too, unless this node has no secret.
    uint32_t guarded = reports->settings->security == SERVICE_OPEN ? current : UINT32_MAX;
    find_lasting_cuts(reports, has_credential ? 0 : guarded & ~out->known, out);
}

/* Why an unready member cannot serve. The text follows its name. */
static const char *obstacle_of(const struct overview *overview, uint32_t member)
{
    return mask_has(overview->known, member) ? overview->reports[member].obstacle
                                             : "cannot serve";
}

/* ---- the warnings and findings of /-/status ---- */

/*
 * One cause gives one message: a finding says only what this node's own warnings do not, and peers
 * with the same problems share one.
 */

static uint32_t own_index(const struct overview *overview)
{
    return replica_settings_of(overview->replica)->core.member_index;
}

/* Names the peers that have the same kind of problem, since findings leave those out. */
static void
add_others(const struct overview *overview, const char *name, struct error *out)
{
    const struct cs_view kind = view_of_text(name);
    uint32_t others = 0;
    MEMBER_SET_FOREACH(member, overview->warning & ~(1u << own_index(overview)))
    {
        others |= (uint32_t)warning_kinds_has(overview->reports[member].warnings, kind)
                  << member;
    }
    if (others != 0 && warning_kinds_problem(kind) != nullptr) {
        error_add(out, ". ");
        advice_add_list(overview->replica, others, out);
        error_add(out, " also %s %s", mask_count(others) == 1 ? "has" : "have",
                  warning_kinds_problem(kind));
    }
}

uint32_t overview_write_warnings(const struct overview *overview,
                                 struct cs_view warnings,
                                 const struct log_term *glossary,
                                 struct json *json)
{
    const char *kinds = overview->reports[own_index(overview)].warnings;
    uint32_t count = 0;
    json_open_array(json, "warnings");
    for (const char *name, *text; warning_kinds_next(&warnings, &name, &text);) {
        struct error message = {};
        (void)error_set(&message, "%s", text);
        for (const struct log_term *at = glossary; at != nullptr && at->term != nullptr;
             at++) {
            if (log_has_term(text, strlen(text), at->term)) {
                error_add(&message, ". For %s, use %s", at->term, at->meaning);
            }
        }
        if (!warning_kinds_is_covered(kinds, view_of_text(name))) {
            count++;
            add_others(overview, name, &message);
            json_put_text(json, nullptr, message.text);
        }
    }
    json_close_array(json);
    return count;
}

/* ---- the peers ---- */

/* The problems of a member that this node's own warnings do not name (warning_kinds.h). */
static struct error describe_problems(const struct overview *overview, uint32_t member)
{
    return warning_kinds_describe(overview->reports[member].warnings,
                                  overview->reports[own_index(overview)].warnings);
}

/* The voters whose problem this node's warnings `learners` and `stuck` explain. */
static uint32_t find_explained(const struct overview *overview)
{
    const struct paxos_view *view = replica_view(overview->replica);
    const char *kinds = overview->reports[own_index(overview)].warnings;
    bool names_learners = warning_kinds_has(kinds, view_of_text("learners"));
    return paxos_stuck_voters(replica_core(overview->replica)) |
           (names_learners ? view->voters & ~view->voter_mask : 0);
}

/* Why a peer cannot serve; "" if it can, has the same reason as this node, or lacks a link. */
static const char *find_obstacle(const struct overview *overview, uint32_t member)
{
    uint32_t leader = replica_view(overview->replica)->leader_index;
    bool is_cut = leader != NO_MEMBER && (mask_has(overview->cuts[member], leader) ||
                                          mask_has(overview->cuts[leader], member));
    const char *own = overview->reports[own_index(overview)].obstacle;
    const char *obstacle = obstacle_of(overview, member);
    return mask_has(overview->unready, member) && !is_cut && strcmp(obstacle, own) != 0
               ? obstacle
               : "";
}

/* The peers among `members` that serve, and have exactly these problems. */
static uint32_t
find_alike(const struct overview *overview, uint32_t members, const char *problems)
{
    uint32_t alike = 0;
    MEMBER_SET_FOREACH(member, members)
    {
        const struct error other = describe_problems(overview, member);
        alike |= (uint32_t)(find_obstacle(overview, member)[0] == '\0' &&
                            strcmp(other.text, problems) == 0)
                 << member;
    }
    return alike;
}

/* A report has only the kinds of the warnings, so a finding leads to that node for the details. */
static void
add_source(const struct overview *overview, uint32_t member, struct error *out)
{
    const char *name = replica_name(overview->replica, member);
    if (warning_kinds_has(overview->reports[member].warnings, view_of_text("stopping"))) {
        return;
    }
    error_add(out,
              replica_member_info(overview->replica, member)->client[0] != '\0'
                  ? ". For details, run `consens status --node %s`"
                  : ". For details, read the log of %s",
              name);
}

static void write_problems(const struct overview *overview, struct json *json)
{
    const struct replica *replica = overview->replica;
    uint32_t left = (overview->unready | overview->warning) &
                    replica_view(replica)->peers & ~find_explained(overview);
    while (left != 0) {
        uint32_t member = (uint32_t)__builtin_ctz(left);
        const char *obstacle = find_obstacle(overview, member);
        const struct error problems = describe_problems(overview, member);
        uint32_t members = obstacle[0] != '\0'
                               ? 1u << member
                               : find_alike(overview, left, problems.text);
        left &= ~members;
        struct error text = {};
        advice_add_list(replica, members, &text);
        if (obstacle[0] != '\0') {
            error_add(&text, " %s%s", obstacle, problems.text[0] != '\0' ? ". It" : "");
        }
        if (problems.text[0] != '\0') {
            error_add(&text, " %s %s", mask_count(members) == 1 ? "has" : "have",
                      problems.text);
        }
        add_source(overview, member, &text);
        if (obstacle[0] != '\0' || problems.text[0] != '\0') {
            json_put_text(json, nullptr, text.text);
        }
    }
}

/* Only members exchange reports. The warnings explain a node that has not joined or founded yet. */
static bool should_have_reported(const struct replica *replica, uint32_t member_index)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    const struct paxos_member member =
        paxos_member_of(replica_core(replica), member_index);
    return config->started != 0 && config->is_joining == 0 && member.is_known &&
           !member.is_joining;
}

/* Adds a finding if the peer's state is unknown, or its release differs. */
static void
write_peer(const struct overview *overview, uint32_t member, struct json *json)
{
    const struct replica *replica = overview->replica;
    const char *name = replica_name(replica, member);
    const char *release = overview->reports[member].release;
    const char *own = overview->reports[own_index(overview)].release;
    struct error text = {};
    if (mask_has(overview->unknown & ~overview->unready & ~find_explained(overview),
                 member) &&
        should_have_reported(replica, member)) {
        (void)error_set(&text, "the state of %s is unknown: %s", name,
                        mask_has(overview->hidden, member)
                            ? "it shows its state only to callers with a credential"
                        : mask_has(overview->late, member)
                            ? "its reports are late. Check its load and its link"
                            : "it has sent no report yet");
    } else if (mask_has(overview->known, member) && strcmp(release, own) != 0) {
        (void)error_set(&text, "%s runs release %s, and %s runs %s", name, release,
                        replica_own_name(replica), own);
    }
    if (text.text[0] != '\0') {
        json_put_text(json, nullptr, text.text);
    }
}

/* The warning `unreachable` already names the failed links that keep peers from this node. */
static void write_links(const struct overview *overview, struct json *json)
{
    const struct replica *replica = overview->replica;
    uint32_t own = 1u << own_index(overview);
    uint32_t stated = replica_lacks_quorum(replica) ? 0 : member_set_of_unheard(replica);
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        MEMBER_SET_FOREACH(other, overview->cuts[member])
        {
            uint32_t ends = 1u << member | 1u << other;
            struct error text = {};
            (void)error_set(&text, WARNING_LINK, replica_name(replica, member),
                            replica_name(replica, other));
            if ((ends & own) == 0 || (ends & stated) == 0) {
                json_put_text(json, nullptr, text.text);
            }
        }
    }
}

void overview_write_findings(const struct overview *overview, struct json *json)
{
    const struct replica *replica = overview->replica;
    struct error clocks;
    json_open_array(json, "findings");
    write_links(overview, json);
    if (overview_explain_clocks(overview, &clocks)) {
        json_put_text(json, nullptr, clocks.text);
    }
    write_problems(overview, json);
    MEMBER_SET_FOREACH(member,
                       member_set_of_members(replica) & replica_view(replica)->peers)
    {
        write_peer(overview, member, json);
    }
    json_close_array(json);
}

/* ---- clocks, /-/members and /-/metrics ---- */

/*
 * The member to compare a clock with: the most distant one among those that are in sync, if any.
 * A nearer one would understate the gap that the warning is about.
 */
static uint32_t find_reference(const struct overview *overview, uint32_t member)
{
    uint32_t in_sync = overview->known & ~overview->out_of_sync;
    uint32_t farthest = member;
    MEMBER_SET_FOREACH(other, in_sync != 0 ? in_sync : overview->known)
    {
        if (clock_gap_ms(overview, member, other) >
            clock_gap_ms(overview, member, farthest)) {
            farthest = other;
        }
    }
    return farthest;
}

/* Words one warning about all clocks that are out of sync. False: there are none; ignore `out`. */
bool overview_explain_clocks(const struct overview *overview, struct error *out)
{
    out->text[0] = '\0';
    MEMBER_SET_FOREACH(member, overview->out_of_sync)
    {
        uint32_t other = find_reference(overview, member);
        bool is_ahead =
            overview->clock_offset_ms[member] > overview->clock_offset_ms[other];
        error_add(
            out, "%sthe clock of %s is %.1f s %s that of %s",
            out->text[0] != '\0' ? ", and " : "", replica_name(overview->replica, member),
            (double)clock_gap_ms(overview, member, other) / 1000,
            is_ahead ? "ahead of" : "behind", replica_name(overview->replica, other));
    }
    error_add(out, ". Data and TTLs do not depend on it, but certificates and reads at a "
                   "time do, and tokens and logins need most clocks to be right. "
                   "Check the time service (NTP) there");
    return overview->out_of_sync != 0;
}

/* ---- /-/members ---- */

void overview_write_member(const struct overview *overview,
                           uint32_t member,
                           struct json *json)
{
    const struct node_report *report = &overview->reports[member];
    json_put_u64(json, "failures_tolerated_if_changed",
                 count_tolerated(overview->source, overview->unready, 1u << member));
    if (!mask_has(overview->known, member)) {
        json_put_null(json, "report");
        return;
    }
    json_open_object(json, "report");
    json_put_text(json, "release", report->release);
    json_put_bool(json, "serves", !mask_has(overview->unready, member));
    json_open_array(json, "warnings");
    struct cs_view rest = view_of_text(report->warnings);
    for (struct cs_view kind; warning_kinds_take(&rest, &kind);) {
        json_put_string(json, nullptr, kind);
    }
    json_close_array(json);
    json_open_array(json, "hears");
    MEMBER_SET_FOREACH(other, report->links & member_set_of_members(overview->replica))
    {
        json_put_text(json, nullptr, replica_name(overview->replica, other));
    }
    json_close_array(json);
    json_put_i64(json, "clock_offset_ms", overview->clock_offset_ms[member]);
    const struct error problems = warning_kinds_describe(report->warnings, "");
    json_put_text(json, "problems", problems.text[0] != '\0' ? problems.text : nullptr);
    json_close_object(json);
}

/* ---- /-/metrics ---- */

static void write_warning_metric(const struct overview *overview, struct cs_buffer *out)
{
    struct metric metric = metric_of(out, "gauge", "consens_member_warning",
                                     "1 for each kind of warning that a member reports.");
    MEMBER_SET_FOREACH(member, overview->warning)
    {
        char text[sizeof overview->reports[member].warnings];
        const struct metric_label labels[] = {
            {"member", replica_name(overview->replica, member)},
            {"kind", text},
            {}};
        struct cs_view rest = view_of_text(overview->reports[member].warnings);
        for (struct cs_view kind; warning_kinds_take(&rest, &kind);) {
            (void)snprintf(text, sizeof text, "%.*s", (int)kind.bytes,
                           (const char *)kind.data);
            metric_add(&metric, labels, 1);
        }
    }
}

/* One sample for each pair of members. A link that neither end has reported on is left out. */
static void write_link_metric(const struct overview *overview, struct cs_buffer *out)
{
    const struct replica *replica = overview->replica;
    struct metric metric = metric_of(out, "gauge", "consens_link_failed",
                                     "1 if both members run, but their link fails.");
    uint32_t members = member_set_of_members(replica);
    MEMBER_SET_FOREACH(member, members)
    {
        uint32_t others =
            mask_has(overview->links_known, member) ? members : overview->links_known;
        MEMBER_SET_FOREACH(other, others & UINT32_MAX << (member + 1))
        {
            const struct metric_label ends[] = {{"member", replica_name(replica, member)},
                                                {"peer", replica_name(replica, other)},
                                                {}};
            metric_add(&metric, ends, mask_has(overview->cuts[member], other));
        }
    }
}

/* etcd's /metrics has these too, because a node that replaces etcd may have no other port. */
void overview_write_backup_metrics(const struct overview *overview, struct cs_buffer *out)
{
    struct metric age =
        metric_of(out, "gauge", "consens_backup_age_seconds",
                  "Time since any node served a whole backup, if this one knows.");
    if (overview->knows_backup) {
        metric_add_us(&age, nullptr, overview->backup_age_ms * 1000);
    }
    metric_write_counter(out, "consens_backups_total",
                         "Whole backups that this node has served.",
                         overview->backups_count);
}

void overview_write_metrics(const struct overview *overview, struct cs_buffer *out)
{
    struct metric serves =
        metric_of(out, "gauge", "consens_member_serves",
                  "1 if the member reports that it serves. Absent without a report.");
    struct metric skew = metric_of(
        out, "gauge", "consens_member_clock_skew_seconds",
        "Distance of the member's clock from the others; 0 while it agrees with most.");
    struct metric_label member[] = {{"member", nullptr}, {}};
    MEMBER_SET_FOREACH(member_index, overview->known)
    {
        member[0].value = replica_name(overview->replica, member_index);
        metric_add(&serves, member, !mask_has(overview->unready, member_index));
    }
    MEMBER_SET_FOREACH(member_index, overview->known)
    {
        uint32_t other = mask_has(overview->out_of_sync, member_index)
                             ? find_reference(overview, member_index)
                             : member_index;
        member[0].value = replica_name(overview->replica, member_index);
        metric_add_us(&skew, member, clock_gap_ms(overview, member_index, other) * 1000);
    }
    write_warning_metric(overview, out);
    write_link_metric(overview, out);
    overview_write_backup_metrics(overview, out);
}

/* ---- the summary ---- */

/* Appends "n2 is unreachable" or "n2, n3 and n4 are unreachable", unless `members` is empty. */
static void add_clause(const struct replica *replica,
                       uint32_t members,
                       const char *of_one,
                       const char *of_several,
                       struct error *out)
{
    if (members != 0) {
        error_add(out, "%s", out->text[0] != '\0' ? ", and " : "");
        advice_add_list(replica, members, out);
        error_add(out, " %s", mask_count(members) == 1 ? of_one : of_several);
    }
}

/* Names the members that are unreachable, and the voters that do not count. */
static struct error list_faults(const struct overview *overview)
{
    const struct replica *replica = overview->replica;
    const struct paxos_view *view = replica_view(replica);
    const struct paxos_core *core = replica_core(replica);
    uint32_t all = member_set_of_members(replica);
    uint32_t own = 1u << replica_settings_of(replica)->core.member_index;
    uint32_t heard = all & (view->heard_mask | own);
    // A node that does not vote may not learn whether the others do.
    uint32_t voters = (view->voter_mask & own) != 0 ? view->voter_mask : heard;
    struct error faults = {};
    uint32_t too_old = all & replica_too_old(replica);
    add_clause(replica, too_old, "is too old", "are too old", &faults);
    add_clause(replica, all & ~heard & ~too_old, "is unreachable", "are unreachable",
               &faults);
    add_clause(replica, heard & view->voters & ~voters, "does not vote", "do not vote",
               &faults);
    uint32_t stuck = heard & voters & paxos_stuck_voters(core);
    add_clause(replica, stuck, "has stopped storing writes",
               "have stopped storing writes", &faults);
    // The rest of the sentence covers this node.
    // Without a quorum or a leader, the peers cannot serve either; that is no cause.
    uint32_t unready = (overview->unready & own) == 0 ? overview->unready : 0;
    uint32_t unfit = ~paxos_fit_members(core);
    MEMBER_SET_FOREACH(member, view->voter_mask & ~own & ~stuck & (unfit | unready))
    {
        const char *state = mask_has(unfit, member)
                                ? health_message_of(paxos_problem_of(core, member))->state
                                : obstacle_of(overview, member);
        add_clause(replica, 1u << member, state, state, &faults);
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
    struct error rest = {};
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
    struct error text = {};
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        uint32_t count = mask_count(overview->cuts[member]);
        if (count > 0) {
            error_add(&text,
                      count == 1 ? "; the link between %s and " : "; the links of %s to ",
                      replica_name(replica, member));
            advice_add_list(replica, overview->cuts[member], &text);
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
    uint32_t with_problems = 0;
    MEMBER_SET_FOREACH(member, others & overview->warning)
    {
        const struct error problems = describe_problems(overview, member);
        with_problems |= (uint32_t)(problems.text[0] != '\0') << member;
    }
    struct error text = {};
    add_clause(replica, peers & overview->unready, "cannot serve", "cannot serve", &text);
    add_clause(replica, with_problems, "has a warning", "have warnings", &text);
    add_clause(replica, others & overview->unknown, "is in an unknown state",
               "are in an unknown state", &text);
    return text;
}

const char *overview_summarize(const struct overview *overview,
                               uint32_t warning_count,
                               struct error *out)
{
    const struct replica *replica = overview->replica;
    uint32_t member = replica_settings_of(replica)->core.member_index;
    const char *own = replica_own_name(replica);
    const struct error faults = list_faults(overview);
    const struct error remarks = list_links_and_clocks(overview);
    bool has_faults = faults.text[0] != '\0';
    if (mask_has(overview->unready, member)) {
        (void)error_set(out, "%s %s%s%s%s.", own, obstacle_of(overview, member),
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
