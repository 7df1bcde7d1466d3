/*
 * history_misses.h - counts the reads and watches that need changes which the history has dropped,
 * and reports the history in /-/status and /-/metrics.
 *
 * A miss deserves a warning only if a larger history would have prevented it: this run has applied
 * the change within the retention time. A restart, a restore, or a client that was away for longer
 * causes none. A history that is merely full is no warning.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_RESULTS_HISTORY_MISSES_H
#define CONSENS_ENGINE_SERVICE_RESULTS_HISTORY_MISSES_H

#include "base/error.h"
#include "base/json.h"
#include "engine/replica/inspect.h"
#include "engine/service/results/history_writers.h"

enum { HISTORY_MISSES_SAMPLES = 30 }; // in the retention time

enum miss_kind { MISS_READ, MISS_WATCH, MISS_KINDS };

struct revision_sample {
    uint64_t at_ms;
    uint64_t revision;
};

struct history_misses { // begins zeroed, but for `timeline`
    const struct timeline *timeline;
    uint64_t counts[MISS_KINDS];
    uint64_t warn_until_ms;
    struct revision_sample samples[HISTORY_MISSES_SAMPLES]; // a ring
    uint64_t sample_count;
    uint64_t next_sample_ms;
    uint64_t cut_revision; // the history's, in the last turn
    uint64_t cut_until_ms; // an early cut is shown so long
    struct history_writers writers;
};

/* Call it in each turn. */
void history_misses_sample(struct history_misses *misses, const struct replica *replica);
/* A client needed this revision and the changes after it. A compacted one is no miss. */
void history_misses_note(struct history_misses *misses,
                         const struct replica *replica,
                         enum miss_kind kind,
                         uint64_t revision);

/* Says why a revision that a jump has skipped (M8) cannot be used. Returns the status. */
enum cs_status history_misses_refuse_skipped(const struct kv *kv,
                                             uint64_t revision,
                                             struct error *out_why);

/* These two name the heaviest writer, for an hour after changes were dropped early. */
void history_misses_write_cutter(const struct history_misses *misses,
                                 const struct replica *replica,
                                 struct json *json);
void history_misses_write_cut_metric(const struct history_misses *misses,
                                     const struct replica *replica,
                                     bool hides_users,
                                     struct cs_buffer *out);
/* For a node with an etcd port. Leaves `out` unchanged if there is no reason to warn. */
void history_misses_warn(const struct history_misses *misses,
                         const struct replica *replica,
                         struct error *out);
void history_misses_write_status(const struct history_misses *misses,
                                 const struct replica *replica,
                                 struct json *json);
void history_misses_write_metrics(const struct history_misses *misses,
                                  const struct replica *replica,
                                  struct cs_buffer *out);

#endif
