/*
 * overview.c - combines this node's view with its peers' reports, so that one node's status shows
 * the faults of the whole cluster. Sets of members are masks of seats; `cuts[seat]` has the members
 * to which that seat's link fails.
 */
#include "service/reports/overview.h"

#include "paxos/member.h"
#include "paxos/member_health.h"
#include "service/members/member_set.h"

#include <stdlib.h>

/* True if no link among these members fails, so that they could work as a quorum. */
static bool are_all_linked(uint32_t seats, const uint32_t *cuts)
{
    uint32_t unlinked = 0;
    MEMBER_SET_FOREACH(seat, seats)
    {
        unlinked |= cuts[seat];
    }
    return (seats & unlinked) == 0;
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
 * With failed links it matters which ones fail, so every set is tried.
 */
static uint32_t count_tolerated(const struct peer_reports *reports, uint32_t unready)
{
    const struct paxos_view *view = replica_view(reports->replica);
    uint32_t quorum = paxos_quorum_accept(mask_count(view->voters));
    uint32_t sound =
        view->voter_mask & paxos_fit_members(replica_core(reports->replica)) & ~unready;
    uint32_t current = peer_reports_find_current(reports);
    // After a break in contact, this node needs seconds to see that a peer's log stands still.
    MEMBER_SET_FOREACH(seat, current)
    {
        sound &= ~((uint32_t)!reports->kept[seat].report.is_fit << seat);
    }
    const struct link_map map = peer_reports_map_links(reports, 0);
    sound &= map.running;
    // A follower whose link carries only heartbeats may be ready, but gets no further write.
    sound &= view->leader_seat != NO_SEAT ? ~map.cuts[view->leader_seat] : UINT32_MAX;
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
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        out->cuts[seat] = map.cuts[seat] & peer_reports_find_cut(reports, seat) &
                          UINT32_MAX << (seat + 1);
    }
}

uint64_t
overview_clock_gap_ms(const struct overview *overview, uint32_t seat, uint32_t other)
{
    return (uint64_t)llabs(overview->clock_offset_ms[seat] -
                           overview->clock_offset_ms[other]);
}

/* True unless the member's clock agrees with a majority, which stands in for the true time. */
static bool is_out_of_sync(const struct overview *overview, uint32_t seat)
{
    uint32_t agreeing_count = 0;
    MEMBER_SET_FOREACH(other, overview->known)
    {
        agreeing_count +=
            overview_clock_gap_ms(overview, seat, other) <= OVERVIEW_CLOCK_MS;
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
    uint32_t own = replica_settings_of(replica)->core.seat;
    uint32_t heard = member_set_of_members(replica) & ~member_set_of_unheard(replica);
    *out = (struct overview){.replica = replica, .known = 1u << own};
    out->reports[own] = peer_reports_describe(reports, warnings);
    out->unready = (uint32_t)(out->reports[own].obstacle[0] != '\0') << own;
    uint32_t current = peer_reports_find_current(reports);
    MEMBER_SET_FOREACH(seat, current & heard)
    {
        const struct kept_report *kept = &reports->kept[seat];
        out->unready |= (uint32_t)(kept->report.obstacle[0] != '\0') << seat;
        if (has_credential || !kept->report.is_private) {
            out->known |= 1u << seat;
            out->reports[seat] = kept->report;
            out->clock_offset_ms[seat] =
                (int64_t)kept->lead_ms - (int64_t)kept->report.lead_ms;
        }
    }
    MEMBER_SET_FOREACH(seat, out->known)
    {
        out->warning |= (uint32_t)(out->reports[seat].warnings[0] != '\0') << seat;
        out->out_of_sync |= (uint32_t)is_out_of_sync(out, seat) << seat;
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
    out->tolerated = count_tolerated(reports, out->unready);
    // A peer without a report may be secure, too, unless this node has no secret.
    uint32_t guarded = reports->settings->security == SERVICE_OPEN ? current : UINT32_MAX;
    find_lasting_cuts(reports, has_credential ? 0 : guarded & ~out->known, out);
}

/* Why an unready member cannot serve; a general text if the caller may not see its report. */
const char *overview_obstacle(const struct overview *overview, uint32_t seat)
{
    return mask_has(overview->known, seat) ? overview->reports[seat].obstacle
                                           : "cannot serve";
}
