/*
 * peer_reports.c - each node sends its health to its peers, periodically and when it changes, so
 * that any node can describe the cluster without waiting for another. A lead is the time by which a
 * peer's wall clock is at least ahead; a cut is a failed link between two running members.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): strverscmp
#include "engine/service/reports/peer_reports.h"

#include "base/extremes.h"
#include "base/level.h"
#include "engine/kv/auth/accounts.h"
#include "engine/paxos/member.h"
#include "engine/paxos/member_health.h"
#include "engine/service/members/member_set.h"
#include "engine/service/members/unavailability.h"
#include "engine/service/reports/warning_kinds.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LOOK_MS = 200,    // collecting the warnings is too costly for each turn
    STEP_MS = 500,    // a smaller step of the clock cannot make others look out of sync
    CHANGES_MAX = 32, // reports in one period, however often the state flaps
};

static uint64_t wall_ms(const struct peer_reports *reports)
{
    return reports->wall_us != nullptr
               ? smaller(reports->wall_us() / 1000, NODE_REPORT_MS_MAX)
               : 0;
}

/* The peers that respond to heartbeats. heard_mask alone drops a busy one after a few rounds. */
static uint32_t find_responding(const struct replica *replica)
{
    uint32_t own = replica_settings_of(replica)->core.member_index;
    return (replica_view(replica)->heard_mask |
            paxos_answering_of(replica_core(replica), own)) &
           replica_view(replica)->peers;
}

/* ---- the last backup ---- */

/*
 * Records that this node has served a whole backup, for the backup age that all nodes show. The id
 * lets peers tell a new backup from a known one; it is odd because 0 means none.
 */
void peer_reports_note_backup(struct peer_reports *reports)
{
    uint64_t nonce = replica_settings_of(reports->replica)->core.nonce;
    reports->backup_id = (nonce + 2 * ++reports->backups_count) | 1;
    reports->backup_ms = (int64_t)replica_now_ms(reports->replica);
}

/*
 * Adopts a later backup that a peer knows of. Nodes pass the age on, so that it outlasts a rolling
 * restart and needs no wall clock. A delay makes a backup look younger, so the age of a known one
 * is never taken again.
 */
static void learn_backup(struct peer_reports *reports, const struct node_report *report)
{
    int64_t backup_ms =
        (int64_t)replica_now_ms(reports->replica) - (int64_t)report->backup_age_ms;
    if (report->backup_id != 0 && report->backup_id != reports->backup_id &&
        (reports->backup_id == 0 || backup_ms > reports->backup_ms)) {
        reports->backup_id = report->backup_id;
        reports->backup_ms = backup_ms;
    }
}

/* ---- the peers' reports ---- */

/*
 * Detects a step of this node's wall clock, and suspends the comparison of clocks until all peers
 * have reported again. A mix of earlier and later leads would blame the peers' clocks.
 */
static void note_own_clock(struct peer_reports *reports, uint64_t now_wall_ms)
{
    uint64_t now_ms = replica_now_ms(reports->replica);
    int64_t zero_ms = (int64_t)now_wall_ms - (int64_t)now_ms;
    if (reports->clock_zero_ms != 0 &&
        llabs(zero_ms - reports->clock_zero_ms) > STEP_MS) {
        reports->clocks_settled_ms = now_ms + 2 * (uint64_t)PEER_REPORTS_EVERY_MS;
        reports->told = 0; // the peers' tokens expire by it too (U21)
    }
    reports->clock_zero_ms = zero_ms;
}

/* Keeps a peer's report, unless it is malformed or comes from an earlier run of that peer. */
void peer_reports_receive(struct peer_reports *reports, const struct peer_note *note)
{
    struct kept_report *kept = &reports->kept[note->member_index];
    struct node_report report;
    if (!node_report_unpack(note->body, &report) ||
        report.boot <
            paxos_member_of(replica_core(reports->replica), note->member_index).boot) {
        return;
    }
    if (report.boot != kept->report.boot) {
        // a new process knows nothing of this one
        reports->told &= ~(1u << note->member_index);
    }
    learn_backup(reports, &report);
    majority_clock_note(reports->clock, note->member_index, report.wall_ms);
    // A delay only makes the sender's clock look late. So each side measures only a lead.
    uint64_t now_wall_ms = wall_ms(reports);
    note_own_clock(reports, now_wall_ms);
    *kept = (struct kept_report){
        .report = report,
        .arrival_ms = replica_now_ms(reports->replica),
        .lead_ms =
            now_wall_ms != 0 ? larger(report.wall_ms, now_wall_ms) - now_wall_ms : 0,
    };
}

uint32_t peer_reports_find_reported(const struct peer_reports *reports, uint64_t age_ms)
{
    const struct replica *replica = reports->replica;
    uint32_t mask = 0;
    uint32_t responding = find_responding(replica);
    MEMBER_SET_FOREACH(member, responding)
    {
        const struct kept_report *kept = &reports->kept[member];
        if (kept->report.boot != 0 &&
            kept->report.boot == paxos_member_of(replica_core(replica), member).boot &&
            replica_now_ms(replica) - kept->arrival_ms <= age_ms) {
            mask |= 1u << member;
        }
    }
    return mask;
}

/* The cluster's overview uses only these peers' reports, so that it shows no outdated health. */
uint32_t peer_reports_find_current(const struct peer_reports *reports)
{
    return peer_reports_find_reported(reports, PEER_REPORTS_STALE_MS);
}

uint32_t peer_reports_find_too_old(const struct peer_reports *reports)
{
    uint32_t mask = replica_too_old(reports->replica);
    uint32_t current = peer_reports_find_current(reports);
    MEMBER_SET_FOREACH(member, current)
    {
        mask |= (uint32_t)(strverscmp(reports->kept[member].report.release,
                                      RELEASE_OLDEST_PEER) < 0)
                << member;
    }
    return mask;
}

/* ---- links ---- */

/*
 * The mask of the peers to which a member's links work. Heartbeats have a connection of their own,
 * while reports share that of the log's entries. So a link works only if its reports arrive.
 */
static uint32_t links_of(const struct peer_reports *reports, uint32_t member)
{
    return member == replica_settings_of(reports->replica)->core.member_index
               ? peer_reports_find_current(reports)
               : reports->kept[member].report.links;
}

/*
 * Combines all members' links, except those reported by `hidden`. A missing link is a cut only if
 * both ends are known to run, which tells a network fault from a stopped node.
 */
struct link_map peer_reports_map_links(const struct peer_reports *reports,
                                       uint32_t hidden)
{
    uint32_t own = replica_settings_of(reports->replica)->core.member_index;
    uint32_t members =
        member_set_of_members(reports->replica) & ~replica_too_old(reports->replica);
    uint32_t links[PAXOS_MEMBERS_MAX] = {};
    struct link_map map = {.known = (1u << own | peer_reports_find_current(reports)) &
                                    members & ~hidden};
    MEMBER_SET_FOREACH(member, map.known)
    {
        links[member] = links_of(reports, member) & members;
        map.running |= links[member];
    }
    map.running |= map.known;
    MEMBER_SET_FOREACH(member, map.known)
    {
        MEMBER_SET_FOREACH(other, map.running & ~links[member] & ~(1u << member))
        {
            map.cuts[member] |= 1u << other;
            map.cuts[other] |= 1u << member;
        }
    }
    return map;
}

/* Records since when each link has been cut, so that the status can leave out brief failures. */
static void time_cuts(struct peer_reports *reports)
{
    const struct link_map map = peer_reports_map_links(reports, 0);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        for (uint32_t other = 0; other < PAXOS_MEMBERS_MAX; other++) {
            uint64_t *since_ms = &reports->cut_ms[member][other];
            if (!mask_has(map.cuts[member], other)) {
                *since_ms = 0;
            } else if (*since_ms == 0) {
                *since_ms = replica_now_ms(reports->replica);
            }
        }
    }
}

uint32_t peer_reports_find_cut(const struct peer_reports *reports, uint32_t member)
{
    uint32_t mask = 0;
    for (uint32_t other = 0; other < PAXOS_MEMBERS_MAX; other++) {
        uint64_t since_ms = reports->cut_ms[member][other];
        mask |= (uint32_t)(since_ms != 0 && replica_now_ms(reports->replica) >=
                                                since_ms + PEER_REPORTS_CUT_MS)
                << other;
    }
    return mask;
}

/* ---- this node's report ---- */

/*
 * Copies the kinds from `warnings`, which has pairs of strings: a kind and its text. Kinds that do
 * not fit are left out; the report still shows that the node warns.
 */
static void list_kinds(struct cs_view warnings, struct node_report *out)
{
    size_t used = 0;
    for (const char *kind, *text; warning_kinds_next(&warnings, &kind, &text);) {
        size_t bytes = strlen(kind) + 1;
        if (used + bytes < sizeof out->warnings) {
            used += (size_t)snprintf(out->warnings + used, bytes + 1, "%s ", kind);
        }
    }
}

/* This node's report, for its peers and its own status. tell() adds the clock for each peer. */
struct node_report peer_reports_describe(const struct peer_reports *reports,
                                         struct cs_view warnings)
{
    const struct replica *replica = reports->replica;
    struct node_report report = {
        .boot = replica_settings_of(replica)->core.boot,
        .backup_id = reports->backup_id,
        .backup_age_ms =
            smaller((uint64_t)((int64_t)replica_now_ms(replica) - reports->backup_ms),
                    NODE_REPORT_MS_MAX),
        .links = peer_reports_find_current(reports),
        .reporters = peer_reports_find_current(reports),
        .is_fit = mask_has(paxos_fit_members(replica_core(replica)),
                           replica_settings_of(replica)->core.member_index),
        .is_private = reports->settings->security == SERVICE_SECURE ||
                      kv_auth_is_enabled(replica_state(replica)),
    };
    (void)snprintf(report.release, sizeof report.release, "%s",
                   reports->settings->version);
    (void)snprintf(report.obstacle, sizeof report.obstacle, "%s",
                   unavailability_describe(replica));
    list_kinds(warnings, &report);
    return report;
}

/* The responding peers that have not been sent the last report. */
static uint32_t find_untold(const struct peer_reports *reports)
{
    return find_responding(reports->replica) & ~reports->told;
}

/*
 * True if the report should be rebuilt: every LOOK_MS, and at once when the node or a link
 * recovers. Otherwise a script that has waited for all nodes to be ready could still read that one
 * cannot serve. A healthy cluster skips the second check.
 */
bool peer_reports_is_due(const struct peer_reports *reports)
{
    const struct replica *replica = reports->replica;
    const struct node_report *sent = &reports->sent;
    uint32_t peers = replica_view(replica)->peers;
    if (replica_now_ms(replica) >= reports->look_ms) {
        return true;
    }
    bool was_serving = sent->obstacle[0] == '\0';
    if ((was_serving && (sent->links & reports->told) == peers) ||
        reports->changes_count >= CHANGES_MAX) {
        return false;
    }
    return (!was_serving && unavailability_find(replica, UNAVAILABILITY_UNREADY) == 0) ||
           peer_reports_find_current(reports) != sent->links || find_untold(reports) != 0;
}

/* True for a change that peers should learn at once. Times always change, so they do not count. */
static bool differ(const struct node_report *one, const struct node_report *other)
{
    return one->backup_id != other->backup_id || one->links != other->links ||
           one->reporters != other->reporters || one->is_fit != other->is_fit ||
           one->is_private != other->is_private ||
           strcmp(one->obstacle, other->obstacle) != 0 ||
           strcmp(one->warnings, other->warnings) != 0;
}

/* Sends the report to one peer, with that peer's lead: a clock's offset needs both sides' leads. */
static void tell(struct peer_reports *reports, uint32_t member)
{
    struct node_report report = reports->sent;
    struct cs_buffer body = {};
    report.wall_ms = wall_ms(reports);
    report.lead_ms =
        mask_has(report.reporters, member) ? reports->kept[member].lead_ms : 0;
    node_report_pack(&body, &report);
    const struct peer_note note = {.member_index = member,
                                   .id = PEER_REPORTS_NOTE_ID,
                                   .is_answer = true,
                                   .body = view_of_buffer(&body)};
    reports->told |= (uint32_t)replica_send_note(reports->replica, &note) << member;
    buffer_fini(&body);
}

/*
 * Sends the report to all peers if it has changed or the period is over, else to those that lack
 * it.
 */
void peer_reports_send(struct peer_reports *reports, struct cs_view warnings)
{
    uint64_t now_ms = replica_now_ms(reports->replica);
    if (now_ms >= reports->repeat_ms) {
        reports->repeat_ms = now_ms + PEER_REPORTS_EVERY_MS;
        reports->changes_count = reports->told = 0;
    }
    reports->look_ms = smaller(now_ms + LOOK_MS, reports->repeat_ms);
    time_cuts(reports);
    note_own_clock(reports, wall_ms(reports));
    if (reports->changes_count >= CHANGES_MAX) {
        return;
    }
    const struct node_report report = peer_reports_describe(reports, warnings);
    if (differ(&report, &reports->sent)) {
        reports->told = 0;
    }
    reports->sent = report;
    uint32_t untold = find_untold(reports);
    reports->changes_count += untold != 0;
    MEMBER_SET_FOREACH(member, untold)
    {
        tell(reports, member);
    }
}

/* When an idle engine must wake for the periodic report; never on a single node. */
uint64_t peer_reports_next_ms(const struct peer_reports *reports)
{
    return replica_view(reports->replica)->peers != 0 ? reports->repeat_ms : UINT64_MAX;
}
