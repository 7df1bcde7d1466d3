/*
 * timeline.h - a bounded table from a node's wall clock to revisions. It is local, and pure.
 *
 * A second maps to the revision that the node had when that second began. Consecutive seconds with
 * the same revision share a span. A run is a period in which the clock did not step and the node
 * did not restart. A second that two runs have seen is ambiguous.
 *
 * Packed, in little-endian words of 8 bytes:
 *
 *   digest                               of all that follows, seeded with the cluster's id
 *   run_count | span_count << 32
 *   first_s | last_s << 32, first_span   for each run
 *   first_s | last_s << 32, revision     for each span
 *
 * It is valid if the digest matches, the counts are within their limits, and first_span does
 * not fall and does not exceed span_count. Padding may follow.
 *
 * Thread: one owner.
 */
#ifndef CONSENS_ENGINE_SERVICE_TIMES_TIMELINE_H
#define CONSENS_ENGINE_SERVICE_TIMES_TIMELINE_H

#include "base/bytes.h"

enum {
    TIMELINE_RUNS_MAX = 255,
    TIMELINE_SPANS_MAX = 1 << 20, // 16 MiB: 12 days with a write in every second
    TIMELINE_SPANS_KEPT = 100000, // a day's times outlast the history, to choose a backup
    TIMELINE_PACKED_BYTES_MAX = 16 * (1 + TIMELINE_RUNS_MAX + TIMELINE_SPANS_MAX),
    TIMELINE_LAG_MS = 1000, // a state that may be older is not recorded
};

// Both have Unix seconds, and are empty if first_s > last_s.
struct timeline_span {
    uint32_t first_s;
    uint32_t last_s;
    uint64_t revision;
};

struct timeline_run {
    uint32_t first_s;
    uint32_t last_s;
    uint64_t first_span; // an index
};

struct timeline_sample {
    uint64_t wall_ms;
    uint64_t steady_ms;       // a monotonic clock
    uint64_t revision;        // applied by that time
    uint64_t confirmed_ms;    // it has all writes before this wall time; 0: unknown
    uint64_t oldest_revision; // of the history
};

struct timeline { // all 0: empty
    struct timeline_run runs[TIMELINE_RUNS_MAX];
    uint32_t run_count;
    struct cs_buffer spans; // of struct timeline_span, by rising revision
    struct timeline_sample last;
};

enum timeline_verdict {
    TIMELINE_KNOWN,
    TIMELINE_GAP,
    TIMELINE_AMBIGUOUS,
    TIMELINE_FUTURE
};

struct timeline_match {
    enum timeline_verdict verdict;
    uint64_t revision; // if it is known
    uint64_t before_s; // of a gap: the last recorded second before it; 0: none
    bool was_running;  // of a gap: a run has seen that second
};

void timeline_fini(struct timeline *timeline);
/* True if the wall clock has stepped since the last sample. */
bool timeline_is_step(const struct timeline *timeline,
                      const struct timeline_sample *sample);
/* Call it several times a second; a longer pause leaves a gap. */
void timeline_add(struct timeline *timeline, const struct timeline_sample *sample);
/* Call it after the last sample before a stop. A sample must have been added. */
void timeline_seal(struct timeline *timeline);
/* Makes a gap of the seconds since the last start or step. A sample must have been added. */
void timeline_void_run(struct timeline *timeline);
struct timeline_match timeline_find_revision(const struct timeline *timeline,
                                             uint64_t time_s);
/* The first second on record with this revision or a later one; 0: none. */
uint64_t timeline_find_oldest(const struct timeline *timeline, uint64_t revision);
/* The second during which the node applied this revision; 0: unknown. */
uint64_t timeline_find_time(const struct timeline *timeline, uint64_t revision);

void timeline_pack(const struct timeline *timeline,
                   uint64_t cluster,
                   struct cs_buffer *out);
/* Fills an empty timeline. False: the bytes are not valid for this cluster, and it stays empty. */
bool timeline_unpack(struct timeline *timeline, uint64_t cluster, struct cs_view bytes);

#endif
