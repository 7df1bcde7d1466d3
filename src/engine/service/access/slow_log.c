/*
 * slow_log.c - sums up slow requests in one line a second, so that an overload cannot flood the
 * log. The slowest request often only waited for others, so the busiest caller is named too.
 */
#include "engine/service/access/slow_log.h"

#include "base/extremes.h"
#include "base/text.h"
#include "engine/service/access/audit.h"

/*
 * Counts a slow request. True: it is the period's slowest, and the caller must store its details.
 */
bool slow_log_add(struct slow_log *slow, uint64_t took_ms, uint64_t now_ms)
{
    bool is_slowest = took_ms > slow->took_ms;
    slow->due_ms = slow->count++ == 0 ? now_ms + SLOW_PERIOD_MS : slow->due_ms;
    slow->took_ms = larger(slow->took_ms, took_ms);
    return is_slowest;
}

/* Appends a caller and its request. `prefix` keeps the fields of a line's two requests apart. */
static void add_request(struct cs_buffer *line,
                        const char *prefix,
                        const struct usage_row *row,
                        const struct usage_sample *sample)
{
    audit_quote(line, view_of_text(usage_caller_of(row).text));
    text_append(line, prefix);
    text_append(line, "operation=");
    text_append(line, sample->work > 0 ? op_row_of(sample->operation)->word : "-");
    text_append(line, prefix);
    text_append(line, "key=");
    audit_quote(line, view_of(sample->key, sample->key_bytes));
    text_append(line, prefix);
    text_append(line, "work_us=");
    text_append_u64(line, usage_work_us(sample->work));
}

void slow_log_flush(struct slow_log *slow,
                    const struct caller_usage *usage,
                    const struct service_callbacks *callbacks,
                    uint64_t now_ms)
{
    if (slow->count == 0 || now_ms < slow->due_ms) {
        return;
    }
    const struct usage_row *busiest = usage_find_most(usage, usage_by_work);
    const struct usage_period rates = usage_rates_of(busiest, now_ms);
    struct cs_buffer line = {};
    text_append(&line, "event=slow_requests");
    audit_add_number(&line, "count", slow->count);
    audit_add_number(&line, "ms", slow->took_ms);
    text_append(&line, " caller=");
    add_request(&line, " ", &usage->rows[slow->row], &slow->sample);
    text_append(&line, " busiest=");
    add_request(&line, " busiest_", busiest, &rates.costliest);
    audit_log_event(callbacks, &line);
    *slow = (struct slow_log){};
}
