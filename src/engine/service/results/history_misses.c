#include "engine/service/results/history_misses.h"

#include "base/extremes.h"
#include "base/limits.h"
#include "base/timestamp.h"
#include "engine/kv/history/history.h"
#include "engine/replica/history_chain.h"
#include "engine/service/times/timeline.h"

enum {
    MEBIBYTE = 1048576,
    CUT_SHOWN_MS = 3600 * 1000, // after the last early cut
};

/* Nobody misses the revisions that a client of etcd's API has compacted. */
static void note_cut(struct history_misses *misses, const struct replica *replica)
{
    const struct kv *kv = replica_state(replica);
    const struct history_limits *limits = &kv_history(kv)->limits;
    const struct history_cut *cut = &kv_history(kv)->cut;
    const bool is_early = cut->kept_ms < limits->retention_ms ||
                          cut->kept_revisions < limits->retention_revisions;
    if (cut->revision != misses->cut_revision && is_early &&
        cut->revision > kv_compaction_mark(kv)) {
        misses->cut_until_ms = replica_now_ms(replica) + CUT_SHOWN_MS;
    }
    misses->cut_revision = cut->revision;
}

void history_misses_sample(struct history_misses *misses, const struct replica *replica)
{
    uint64_t now_ms = replica_now_ms(replica);
    note_cut(misses, replica);
    history_writers_sample(&misses->writers, kv_history(replica_state(replica)));
    // A restored node skips revisions when it enters its cluster, which is before it has a leader.
    if (now_ms >= misses->next_sample_ms &&
        replica_view(replica)->leader_index != NO_MEMBER) {
        misses->samples[misses->sample_count++ % HISTORY_MISSES_SAMPLES] =
            (struct revision_sample){now_ms, kv_revision(replica_state(replica))};
        misses->next_sample_ms = now_ms + LIMIT_HISTORY_MS / HISTORY_MISSES_SAMPLES;
    }
}

/* True if the revision was still the current one within the retention time. */
static bool
is_recent(const struct history_misses *misses, uint64_t revision, uint64_t now_ms)
{
    for (uint64_t i = 0; i < misses->sample_count && i < HISTORY_MISSES_SAMPLES; i++) {
        const struct revision_sample *sample = &misses->samples[i];
        if (now_ms - sample->at_ms < LIMIT_HISTORY_MS && sample->revision <= revision) {
            return true;
        }
    }
    return false;
}

void history_misses_note(struct history_misses *misses,
                         const struct replica *replica,
                         enum miss_kind kind,
                         uint64_t revision)
{
    const struct kv *kv = replica_state(replica);
    uint64_t now_ms = replica_now_ms(replica);
    uint64_t named = kind == MISS_WATCH ? revision + 1 : revision; // by an etcd client
    if (named < kv_compaction_mark(kv) ||
        revision >= history_oldest_readable(kv_history(kv))) {
        return;
    }
    misses->counts[kind]++;
    if (is_recent(misses, revision, now_ms)) {
        misses->warn_until_ms = now_ms + LIMIT_HISTORY_MS;
    }
}

enum cs_status history_misses_refuse_skipped(const struct kv *kv,
                                             uint64_t revision,
                                             struct error *out_why)
{
    const struct history *history = kv_history(kv);
    const uint64_t first = history_find_after(history, 0);
    if (history->floor == 0 &&
        (first == history->end || history_revision(history, first) > history->jump_end)) {
        (void)error_set(out_why, RESPONSE_BEFORE_CLUSTER "%llu. Name one from there on",
                        (unsigned long long)history->jump_end);
        return CS_CHANGES_LOST;
    }
    (void)error_set(out_why,
                    "revision %llu belongs to lost data: the cluster has continued from "
                    "an older copy, and skipped it. Name a revision from before that "
                    "copy, or from %llu on",
                    (unsigned long long)revision, (unsigned long long)history->jump_end);
    return CS_CHANGES_LOST;
}

/*
 * The age of the oldest change whose previous state can be read. Log time omits downtime, and the
 * timeline has gaps, so each gives a lower bound.
 */
static uint64_t find_age_ms(const struct history_misses *misses,
                            const struct replica *replica)
{
    const struct history *history = kv_history(replica_state(replica));
    const uint64_t position =
        history_find_after(history, history_oldest_readable(history));
    if (position == history->end) {
        return 0;
    }
    const struct history_record change = history_read_old(history, position);
    const uint64_t seen_ms =
        timeline_find_oldest(misses->timeline, change.revision) * 1000;
    return larger(replica_age_ms(replica, change.time_ms),
                  seen_ms != 0 ? larger(misses->timeline->last.wall_ms, seen_ms) - seen_ms
                               : 0);
}

static bool is_cut(const struct history_misses *misses, const struct replica *replica)
{
    return replica_now_ms(replica) < misses->cut_until_ms;
}

void history_misses_write_cutter(const struct history_misses *misses,
                                 const struct replica *replica,
                                 struct json *json)
{
    const char *name = history_writers_find_heaviest(&misses->writers).name;
    if (is_cut(misses, replica) && name[0] != '\0') {
        json_put_text(json, "history_cut_by", name);
    }
}

void history_misses_write_cut_metric(const struct history_misses *misses,
                                     const struct replica *replica,
                                     bool hides_users,
                                     struct cs_buffer *out)
{
    const struct metric_label user[] = {
        {"user", history_writers_find_heaviest(&misses->writers).name},
        {}};
    const bool has_user =
        is_cut(misses, replica) && !hides_users && user[0].value[0] != '\0';
    struct metric cut = metric_of(out, "gauge", "consens_history_cut",
                                  "1 for an hour after the history has dropped changes "
                                  "early, with the heaviest writer.");
    metric_add(&cut, has_user ? user : nullptr, is_cut(misses, replica));
}

void history_misses_warn(const struct history_misses *misses,
                         const struct replica *replica,
                         struct error *out)
{
    uint64_t age_ms = find_age_ms(misses, replica);
    if (replica_now_ms(replica) < misses->warn_until_ms && age_ms < LIMIT_HISTORY_MS) {
        (void)error_set(
            out,
            "the history holds only %llu s of changes in its %llu MiB, and clients "
            "that needed older ones had to list again. Raise server/limits/history until "
            "it holds %d s; without that setting it takes up to an eighth of the memory",
            (unsigned long long)age_ms / 1000,
            (unsigned long long)replica_settings_of(replica)->history_bytes / MEBIBYTE,
            LIMIT_HISTORY_MS / 1000);
    }
}

void history_misses_write_status(const struct history_misses *misses,
                                 const struct replica *replica,
                                 struct json *json)
{
    const struct history *history = kv_history(replica_state(replica));
    json_open_object(json, "history");
    json_put_u64(json, "age_seconds", find_age_ms(misses, replica) / 1000);
    json_put_u64(json, "oldest_revision", history_oldest_readable(history));
    json_put_u64(json, "bytes", history_bytes(history));
    json_put_u64(json, "bytes_max", replica_settings_of(replica)->history_bytes);
    json_put_u64(json, "saved_bytes", replica_storage_of(replica).history_bytes);
    json_put_u64(json, "misses", misses->counts[MISS_READ] + misses->counts[MISS_WATCH]);
    json_close_object(json);
    // Outside the object, which is one line in the piped status that scripts read.
    const uint64_t oldest_s =
        timeline_find_oldest(misses->timeline, history_oldest_readable(history));
    json_put_text(json, "history_since",
                  oldest_s != 0 ? timestamp_format(oldest_s, 0).text : nullptr);
    const struct error loss =
        history_chain_describe_loss(replica_history_chain(replica), history);
    json_put_text(json, "history_lost", loss.text[0] != '\0' ? loss.text : nullptr);
}

void history_misses_write_metrics(const struct history_misses *misses,
                                  const struct replica *replica,
                                  struct cs_buffer *out)
{
    static const struct metric_label read[] = {{"kind", "read"}, {}};
    static const struct metric_label watch[] = {{"kind", "watch"}, {}};
    struct metric age = metric_of(out, "gauge", "consens_history_age_seconds",
                                  "Age of the oldest change in the history.");
    struct metric total = metric_of(
        out, "counter", "consens_history_misses_total",
        "Reads and watches that needed a revision which the history had dropped.");
    metric_add_us(&age, nullptr, find_age_ms(misses, replica) * 1000);
    metric_write_gauge(out, "consens_history_bytes", "Memory used by the history.",
                       history_bytes(kv_history(replica_state(replica))));
    metric_write_gauge(out, "consens_history_bytes_max",
                       "Limit for consens_history_bytes.",
                       replica_settings_of(replica)->history_bytes);
    metric_write_gauge(out, "consens_history_saved_bytes", "Size of the history's files.",
                       replica_storage_of(replica).history_bytes);
    metric_add(&total, read, misses->counts[MISS_READ]);
    metric_add(&total, watch, misses->counts[MISS_WATCH]);
}
