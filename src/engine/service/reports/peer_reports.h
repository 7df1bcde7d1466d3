/*
 * peer_reports.h - sends this node's state to its peers, and keeps theirs (H5). So a status can
 * describe the whole cluster without waiting for another node.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_PEER_REPORTS_H
#define CONSENS_ENGINE_SERVICE_REPORTS_PEER_REPORTS_H

#include "engine/service/access/majority_clock.h"
#include "protocol/wire/node_report.h"

enum {
    // A report travels as the answer to a question that nobody asks.
    PEER_REPORTS_NOTE_ID = 0,
    PEER_REPORTS_EVERY_MS = 2000, // without a change
    PEER_REPORTS_STALE_MS = 7000, // three in a row were lost
    // Nodes notice a peer's stop and its return at different times. That is no fault of a link.
    PEER_REPORTS_CUT_MS = 3000,
};

struct kept_report {
    struct node_report report; // boot 0: none
    uint64_t arrival_ms;
    uint64_t lead_ms; // the peer's clock is ahead of this node's by at least this much
};

struct peer_reports { // the owner sets the first four fields, and zeroes the rest
    struct replica *replica;
    const struct service_settings *settings;
    uint64_t (*wall_us)(void);    // NULL: no clock
    struct majority_clock *clock; // gets the peers' wall clocks
    struct kept_report kept[PAXOS_MEMBERS_MAX];
    struct node_report sent;
    uint32_t told;              // mask of the peers that were sent it
    uint32_t changes_count;     // reports since the last periodic one
    uint64_t repeat_ms;         // when the next periodic one is due
    uint64_t look_ms;           // when the warnings are compared next
    uint64_t backups_count;     // that this process has served
    uint64_t backup_id;         // of the last one on any node; 0: none is known
    int64_t backup_ms;          // its time, which may precede this machine's start
    int64_t clock_zero_ms;      // the wall clock minus the monotonic one
    uint64_t clocks_settled_ms; // until then, the leads cannot be compared
    uint64_t cut_ms[PAXOS_MEMBERS_MAX][PAXOS_MEMBERS_MAX]; // since when; 0: not cut
};

/* Call it at the end of each turn. True: call peer_reports_send() now. */
bool peer_reports_is_due(const struct peer_reports *reports);
/* `warnings` is the list of warnings_collect(). Sends only news, and once in a period. */
void peer_reports_send(struct peer_reports *reports, struct cs_view warnings);
uint64_t peer_reports_next_ms(const struct peer_reports *reports);
void peer_reports_receive(struct peer_reports *reports, const struct peer_note *note);
/* This node has served the last part of a backup. */
void peer_reports_note_backup(struct peer_reports *reports);

/* This node's present state, without its clock. */
struct node_report peer_reports_describe(const struct peer_reports *reports,
                                         struct cs_view warnings);
/* The mask of the responding peers whose present process has reported within `age_ms`. */
uint32_t peer_reports_find_reported(const struct peer_reports *reports, uint64_t age_ms);
/* The mask of the peers whose kept report is recent, and from the process that is heard now. */
uint32_t peer_reports_find_current(const struct peer_reports *reports);
/* The mask of the peers whose handshake or report shows a release before RELEASE_OLDEST_PEER. */
uint32_t peer_reports_find_too_old(const struct peer_reports *reports);

struct link_map {     // masks of members
    uint32_t known;   // the members that have said which of their links work
    uint32_t running; // those, and the members that they reach
    uint32_t cuts[PAXOS_MEMBERS_MAX]; // the failed links between running members
};

/* It leaves out what the peers in `hidden` have said. */
struct link_map peer_reports_map_links(const struct peer_reports *reports,
                                       uint32_t hidden);
/* The mask of the running members to which that member's link has failed for some seconds. */
uint32_t peer_reports_find_cut(const struct peer_reports *reports, uint32_t member);

#endif
