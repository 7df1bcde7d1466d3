/* overview_output.c - the clocks of the overview, and its parts of /-/members and /-/metrics. */
#include "service/members/member_set.h"
#include "service/reports/overview.h"
#include "service/reports/warning_kinds.h"
#include "wire/exposition.h"

#include <stdio.h>

/*
 * The member to compare a clock with: the most distant one among those that are in sync, if any.
 * A nearer one would understate the gap that the warning is about.
 */
static uint32_t find_reference(const struct overview *overview, uint32_t seat)
{
    uint32_t in_sync = overview->known & ~overview->out_of_sync;
    uint32_t farthest = seat;
    MEMBER_SET_FOREACH(other, in_sync != 0 ? in_sync : overview->known)
    {
        if (overview_clock_gap_ms(overview, seat, other) >
            overview_clock_gap_ms(overview, seat, farthest)) {
            farthest = other;
        }
    }
    return farthest;
}

/* Words one warning about all clocks that are out of sync. False: there are none; ignore `out`. */
bool overview_explain_clocks(const struct overview *overview, struct error *out)
{
    out->text[0] = '\0';
    MEMBER_SET_FOREACH(seat, overview->out_of_sync)
    {
        uint32_t other = find_reference(overview, seat);
        bool is_ahead =
            overview->clock_offset_ms[seat] > overview->clock_offset_ms[other];
        error_add(
            out, "%sthe clock of %s is %.1f s %s that of %s",
            out->text[0] != '\0' ? ", and " : "", replica_name(overview->replica, seat),
            (double)overview_clock_gap_ms(overview, seat, other) / 1000,
            is_ahead ? "ahead of" : "behind", replica_name(overview->replica, other));
    }
    error_add(out, ". Data and TTLs do not depend on it, but logins, certificates and "
                   "reads at a time do. "
                   "Check the time service (NTP) there");
    return overview->out_of_sync != 0;
}

/* ---- /-/members ---- */

void overview_write_member(const struct overview *overview,
                           uint32_t seat,
                           struct json *json)
{
    const struct node_report *report = &overview->reports[seat];
    if (!mask_has(overview->known, seat)) {
        json_put_null(json, "report");
        return;
    }
    json_open_object(json, "report");
    json_put_text(json, "release", report->release);
    json_put_bool(json, "serves", !mask_has(overview->unready, seat));
    json_open_array(json, "warnings");
    struct cs_view rest = view_of_text(report->warnings);
    for (struct cs_view kind; warning_kinds_take(&rest, &kind);) {
        json_put_string(json, NULL, kind);
    }
    json_close_array(json);
    json_open_array(json, "hears");
    MEMBER_SET_FOREACH(other, report->links & member_set_of_members(overview->replica))
    {
        json_put_text(json, NULL, replica_name(overview->replica, other));
    }
    json_close_array(json);
    json_put_i64(json, "clock_offset_ms", overview->clock_offset_ms[seat]);
    const struct error problems = warning_kinds_describe(report->warnings, "");
    json_put_text(json, "problems", problems.text[0] != '\0' ? problems.text : NULL);
    json_close_object(json);
}

/* ---- /-/metrics ---- */

static void write_warning_metric(const struct overview *overview, struct cs_buffer *out)
{
    struct metric metric = metric_of(out, "gauge", "consens_member_warning",
                                     "1 for each kind of warning that a member reports.");
    MEMBER_SET_FOREACH(seat, overview->warning)
    {
        char text[sizeof overview->reports[seat].warnings];
        const struct metric_label labels[] = {
            {"member", replica_name(overview->replica, seat)},
            {"kind", text},
            {0}};
        struct cs_view rest = view_of_text(overview->reports[seat].warnings);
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
    MEMBER_SET_FOREACH(seat, members)
    {
        uint32_t others =
            mask_has(overview->links_known, seat) ? members : overview->links_known;
        MEMBER_SET_FOREACH(other, others & UINT32_MAX << (seat + 1))
        {
            const struct metric_label ends[] = {{"member", replica_name(replica, seat)},
                                                {"peer", replica_name(replica, other)},
                                                {0}};
            metric_add(&metric, ends, mask_has(overview->cuts[seat], other));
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
        metric_add_us(&age, NULL, overview->backup_age_ms * 1000);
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
    struct metric_label member[] = {{"member", NULL}, {0}};
    MEMBER_SET_FOREACH(seat, overview->known)
    {
        member[0].value = replica_name(overview->replica, seat);
        metric_add(&serves, member, !mask_has(overview->unready, seat));
    }
    MEMBER_SET_FOREACH(seat, overview->known)
    {
        uint32_t other =
            mask_has(overview->out_of_sync, seat) ? find_reference(overview, seat) : seat;
        member[0].value = replica_name(overview->replica, seat);
        metric_add_us(&skew, member, overview_clock_gap_ms(overview, seat, other) * 1000);
    }
    write_warning_metric(overview, out);
    write_link_metric(overview, out);
    overview_write_backup_metrics(overview, out);
}
