/*
 * overview.h - the state of all members, from this node's view and its peers' reports, as far as
 * one caller may see it (H5, H6).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_OVERVIEW_H
#define CONSENS_ENGINE_SERVICE_REPORTS_OVERVIEW_H

#include "base/error.h"
#include "base/json.h"
#include "engine/service/reports/peer_reports.h"

enum { OVERVIEW_CLOCK_MS = 1000 }; // clocks that differ by more are out of sync

struct overview { // the masks and arrays go by member index, and include this node
    const struct replica *replica;
    const struct peer_reports *source;
    uint32_t known;   // the members whose report the caller sees
    uint32_t unknown; // the other members that are heard
    uint32_t hidden;  // those of them whose report needs a credential
    uint32_t late;    // those whose running process has reported before
    uint32_t unready; // these cannot serve; as in /-/ready, every caller may know that
    uint32_t warning;
    uint32_t links_known; // a link is unknown unless one of its ends is among these
    uint32_t out_of_sync; // their clocks disagree with at least half of the known ones
    uint32_t tolerated;   // the number of further voters that can fail
    bool knows_backup;
    uint64_t backup_age_ms;                        // of the last one on any node
    uint64_t backups_count;                        // of this process
    struct node_report reports[PAXOS_MEMBERS_MAX]; // zero unless known
    int64_t clock_offset_ms[PAXOS_MEMBERS_MAX];    // ahead of this node's clock
    uint32_t cuts[PAXOS_MEMBERS_MAX]; // lasting failures of links to higher indexes
};

/* `warnings` is this node's list, from warnings_collect(). */
void overview_take(const struct peer_reports *reports,
                   struct cs_view warnings,
                   bool has_credential,
                   struct overview *out);

/* Writes `warnings`, and returns their number. `glossary` translates their terms, unless NULL. */
uint32_t overview_write_warnings(const struct overview *overview,
                                 struct cs_view warnings,
                                 const struct log_term *glossary,
                                 struct json *json);
void overview_write_findings(const struct overview *overview, struct json *json);

/* The fields of one member in /-/members. */
void overview_write_member(const struct overview *overview,
                           uint32_t member,
                           struct json *json);
void overview_write_metrics(const struct overview *overview, struct cs_buffer *out);
/* That part of them which etcd's /metrics has too: a migrated node may have no other port. */
void overview_write_backup_metrics(const struct overview *overview,
                                   struct cs_buffer *out);
/* Sets `out` to a message on all clocks that are out of sync. False: there are none. */
bool overview_explain_clocks(const struct overview *overview, struct error *out);

/* Sets `out` to one sentence about the cluster. Returns "ok", "degraded" or "down" (not ready). */
const char *overview_summarize(const struct overview *overview,
                               uint32_t warning_count,
                               struct error *out);

#endif
