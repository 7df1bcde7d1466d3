/* timeline.c - maps seconds of the wall clock to revisions and back, for reads at a time. */
#include "engine/service/times/timeline.h"

#include "base/digest.h"
#include "base/extremes.h"

enum { WORD_BYTES = 8, ROW_BYTES = 16, DROPPED_SHARE = 8 };

static struct timeline_span *spans_of(const struct timeline *timeline)
{
    return (void *)timeline->spans.data;
}

static size_t count_spans(const struct timeline *timeline)
{
    return timeline->spans.bytes / sizeof(struct timeline_span);
}

static bool is_empty(const struct timeline_span *span)
{
    return span->first_s > span->last_s;
}

void timeline_fini(struct timeline *timeline)
{
    buffer_fini(&timeline->spans);
    *timeline = (struct timeline){};
}

/* ---- recording ---- */

/* Drops the oldest `count` spans, and adjusts the runs' indexes. */
static void drop_spans(struct timeline *timeline, size_t count)
{
    if (count == 0) {
        return;
    }
    timeline->spans.bytes -= count * sizeof(struct timeline_span);
    memmove(spans_of(timeline), spans_of(timeline) + count, timeline->spans.bytes);
    for (uint32_t i = 0; i < timeline->run_count; i++) {
        timeline->runs[i].first_span -= smaller(timeline->runs[i].first_span, count);
    }
}

/*
 * Starts an empty run after a restart or a clock step, since seconds may then repeat or be missing.
 */
static void begin_run(struct timeline *timeline, uint32_t now_s)
{
    struct timeline_run *runs = timeline->runs;
    if (timeline->run_count == TIMELINE_RUNS_MAX) {
        // The two oldest runs become one without spans, so their seconds stay ambiguous.
        drop_spans(timeline, runs[2].first_span);
        runs[1].first_s = (uint32_t)smaller(runs[0].first_s, runs[1].first_s);
        runs[1].last_s = (uint32_t)smaller(larger(runs[0].last_s, runs[1].last_s), now_s);
        memmove(runs, runs + 1, --timeline->run_count * sizeof *runs);
    }
    runs[timeline->run_count++] =
        (struct timeline_run){now_s + 1, now_s, count_spans(timeline)};
}

/* The last span of the current run, or NULL if that run has none. */
static struct timeline_span *find_last_span(const struct timeline *timeline)
{
    size_t count = count_spans(timeline);
    return count > timeline->runs[timeline->run_count - 1].first_span
               ? &spans_of(timeline)[count - 1]
               : nullptr;
}

/*
 * Appends a span, or extends the last one. Old spans go when the table is full or the history has
 * dropped their revisions: an eighth at a time, because that moves all the others.
 */
static void add_span(struct timeline *timeline, struct timeline_span span)
{
    struct timeline_span *last = find_last_span(timeline);
    if (last != nullptr && last->revision == span.revision &&
        last->last_s + 1 == span.first_s && !is_empty(&span)) {
        last->last_s = span.last_s;
        return;
    }
    const struct timeline_span *spans = spans_of(timeline);
    size_t count = count_spans(timeline);
    if (count > 0 && spans[count - 1].revision > span.revision) {
        drop_spans(timeline,
                   count); // the cluster has lost writes, and reuses their revisions
    } else if (count == TIMELINE_SPANS_MAX ||
               (count >= TIMELINE_SPANS_KEPT &&
                spans[count / DROPPED_SHARE].revision < timeline->last.oldest_revision)) {
        drop_spans(timeline, count / DROPPED_SHARE);
    }
    buffer_append(&timeline->spans, &span, sizeof span);
}

/* A write's time is the border between two spans, so an empty span follows the last writes. */
void timeline_seal(struct timeline *timeline)
{
    const struct timeline_span *span = find_last_span(timeline);
    if (span != nullptr && span->last_s == timeline->last.wall_ms / 1000) {
        add_span(timeline, (struct timeline_span){span->last_s + 1, span->last_s,
                                                  timeline->last.revision});
    }
}

/* True if the node was proven caught up shortly before `wall_ms`, so the sample may be recorded. */
static bool is_current(const struct timeline_sample *sample, uint64_t wall_ms)
{
    return sample->confirmed_ms != 0 && sample->confirmed_ms <= wall_ms &&
           wall_ms - sample->confirmed_ms <= TIMELINE_LAG_MS;
}

/* True if the wall clock was set back, or has outrun the monotonic one, as after a suspend. */
bool timeline_is_step(const struct timeline *timeline,
                      const struct timeline_sample *sample)
{
    const struct timeline_sample *last = &timeline->last;
    const uint64_t expected_ms = last->wall_ms + sample->steady_ms - last->steady_ms;
    return sample->wall_ms / 1000 < last->wall_ms / 1000 ||
           (last->wall_ms != 0 && sample->wall_ms > expected_ms + TIMELINE_LAG_MS);
}

/* Records the revision with which a new second began. Seconds in which the node lags stay gaps. */
void timeline_add(struct timeline *timeline, const struct timeline_sample *sample)
{
    const struct timeline_sample *last = &timeline->last;
    const uint32_t now_s = (uint32_t)(sample->wall_ms / 1000);
    const uint32_t last_s = (uint32_t)(last->wall_ms / 1000);
    if (last->wall_ms == 0) {
        begin_run(timeline, now_s);
    } else if (timeline_is_step(timeline, sample)) {
        timeline_seal(timeline);
        begin_run(timeline, now_s);
    } else if (now_s > last_s && is_current(last, sample->wall_ms)) {
        // The new sample's revision may have been applied after the second began.
        add_span(timeline, (struct timeline_span){now_s, now_s, last->revision});
    } else if (now_s > last_s) {
        timeline_seal(timeline);
    }
    const struct timeline_span *span = find_last_span(timeline);
    if (is_current(sample, sample->wall_ms) &&
        (span == nullptr || span->last_s != now_s)) {
        // After a gap, an empty span dates the writes in the rest of this second.
        add_span(timeline, (struct timeline_span){now_s + 1, now_s, sample->revision});
    }
    timeline->runs[timeline->run_count - 1].last_s = now_s;
    timeline->last = *sample;
}

void timeline_void_run(struct timeline *timeline)
{
    timeline->spans.bytes =
        timeline->runs[timeline->run_count - 1].first_span * sizeof(struct timeline_span);
}

/* ---- searching ---- */

/* The run's last span that begins at this second or before it and is not empty, or NULL. */
static const struct timeline_span *
find_span(const struct timeline *timeline, uint32_t run, uint64_t time_s)
{
    size_t low = timeline->runs[run].first_span;
    size_t high = run + 1 < timeline->run_count ? timeline->runs[run + 1].first_span
                                                : count_spans(timeline);
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (spans_of(timeline)[middle].first_s <= time_s) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    while (low > timeline->runs[run].first_span) {
        if (!is_empty(&spans_of(timeline)[--low])) {
            return &spans_of(timeline)[low];
        }
    }
    return nullptr;
}

/*
 * The revision at the start of that second. If two runs cover it, the clock was set back and it is
 * ambiguous. For a gap, the result has the last recorded second before it, as a suggestion.
 */
struct timeline_match timeline_find_revision(const struct timeline *timeline,
                                             uint64_t time_s)
{
    if (time_s > timeline->last.wall_ms / 1000) {
        return (struct timeline_match){.verdict = TIMELINE_FUTURE};
    }
    struct timeline_match match = {.verdict = TIMELINE_GAP};
    uint32_t seen_count = 0;
    for (uint32_t i = 0; i < timeline->run_count; i++) {
        const struct timeline_span *span = find_span(timeline, i, time_s);
        seen_count +=
            timeline->runs[i].first_s <= time_s && time_s <= timeline->runs[i].last_s;
        if (span != nullptr && time_s <= span->last_s) {
            match.verdict = TIMELINE_KNOWN;
            match.revision = span->revision;
        } else if (span != nullptr) {
            match.before_s = larger(match.before_s, span->last_s);
        }
    }
    if (seen_count > 1) {
        return (struct timeline_match){.verdict = TIMELINE_AMBIGUOUS};
    }
    match.was_running = seen_count == 1;
    return match;
}

/* The index of the first span with at least this revision, or the number of spans. */
static size_t find_index(const struct timeline *timeline, uint64_t revision)
{
    const struct timeline_span *spans = spans_of(timeline);
    size_t low = 0;
    size_t high = count_spans(timeline);
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (spans[middle].revision < revision) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t timeline_find_oldest(const struct timeline *timeline, uint64_t revision)
{
    for (size_t i = find_index(timeline, larger(revision, 1)); i < count_spans(timeline);
         i++) {
        if (!is_empty(&spans_of(timeline)[i])) {
            return spans_of(timeline)[i].first_s;
        }
    }
    return 0;
}

/* The second in which this node applied the revision; 0 if that fell into a gap. */
uint64_t timeline_find_time(const struct timeline *timeline, uint64_t revision)
{
    const struct timeline_span *spans = spans_of(timeline);
    const size_t low = find_index(timeline, revision);
    for (uint32_t i = 0; i < timeline->run_count; i++) {
        if (timeline->runs[i].first_span == low) {
            return 0; // a step or a restart lies between the two spans
        }
    }
    uint64_t next_s = low < count_spans(timeline) ? spans[low].first_s
                                                  : timeline->last.wall_ms / 1000 + 1;
    return low > 0 && spans[low - 1].last_s + 1 == next_s ? next_s - 1 : 0;
}

/* ---- bytes ---- */

static void store_row(uint8_t *row, uint32_t first_s, uint32_t last_s, uint64_t number)
{
    store_u64(row, first_s | (uint64_t)last_s << 32);
    store_u64(row + WORD_BYTES, number);
}

/*
 * Packs the table so that it survives a restart. The cluster's id seeds the checksum, because the
 * revisions mean nothing in another cluster.
 */
void timeline_pack(const struct timeline *timeline,
                   uint64_t cluster,
                   struct cs_buffer *out)
{
    const size_t run_count = timeline->run_count;
    const size_t count = run_count + count_spans(timeline);
    uint8_t *head = buffer_extend(out, (1 + count) * ROW_BYTES);
    store_u64(head + WORD_BYTES, run_count | (uint64_t)count_spans(timeline) << 32);
    uint8_t *row = head + ROW_BYTES;
    for (size_t i = 0; i < run_count; i++, row += ROW_BYTES) {
        const struct timeline_run *run = &timeline->runs[i];
        store_row(row, run->first_s, run->last_s, run->first_span);
    }
    for (size_t i = 0; i < count_spans(timeline); i++, row += ROW_BYTES) {
        const struct timeline_span *span = &spans_of(timeline)[i];
        store_row(row, span->first_s, span->last_s, span->revision);
    }
    store_u64(head,
              digest_64(head + WORD_BYTES, WORD_BYTES + count * ROW_BYTES, cluster));
}

/* Loads a packed table into an empty one. False: it is damaged, or from another cluster. */
bool timeline_unpack(struct timeline *timeline, uint64_t cluster, struct cs_view bytes)
{
    const uint8_t *head = bytes.data;
    const uint64_t counts = bytes.bytes >= ROW_BYTES ? load_u64(head + WORD_BYTES) : 0;
    const size_t run_count = (uint32_t)counts;
    const size_t span_count = counts >> 32;
    const size_t count = run_count + span_count;
    if (run_count > TIMELINE_RUNS_MAX || span_count > TIMELINE_SPANS_MAX ||
        bytes.bytes < (1 + count) * ROW_BYTES ||
        load_u64(head) !=
            digest_64(head + WORD_BYTES, WORD_BYTES + count * ROW_BYTES, cluster)) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const uint8_t *row = head + (1 + i) * ROW_BYTES;
        const uint64_t number = load_u64(row + WORD_BYTES);
        if (i >= run_count) {
            const struct timeline_span span = {load_u32(row), load_u32(row + 4), number};
            buffer_append(&timeline->spans, &span, sizeof span);
        } else if (number <= span_count &&
                   (i == 0 || number >= timeline->runs[i - 1].first_span)) {
            timeline->runs[timeline->run_count++] =
                (struct timeline_run){load_u32(row), load_u32(row + 4), number};
        } else {
            timeline_fini(timeline);
            return false;
        }
    }
    return true;
}
