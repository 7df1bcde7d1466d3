/*
 * The status shows only present warnings, so the log records when each began and ended. Both lines
 * are delayed, so that a flapping warning cannot flood the log.
 */
#include "node/running/warning_log.h"

#include "base/check.h"
#include "service/reports/warning_kinds.h"

#include <stdio.h>

enum { EVERY_MS = 1000, GONE_MS = 5000 };

/* Also names the caller that likely causes it. A double quote would end the field `text`. */
static void
log_beginning(const struct service *service, const char *name, const char *text)
{
    struct error quoted = {0};
    (void)error_set(&quoted, "%s", text);
    struct cs_buffer caller = {0};
    service_blame(service, name, &caller);
    buffer_append(&caller, "", 1);
    for (char *quote = quoted.text; (quote = strchr(quote, '"')) != NULL;) {
        *quote = '\'';
    }
    log_line(LOG_LEVEL_WARN, "event=warning_begins name=%s%s text=\"%s\"", name,
             (const char *)caller.data, quoted.text);
    buffer_fini(&caller);
}

/* Finds or adds the warning's entry, and records that it is still present. */
static struct seen_warning *
note(struct warning_log *logged, const char *name, uint64_t now_ms)
{
    struct seen_warning *seen = logged->seen;
    while (seen < logged->seen + logged->count && strcmp(seen->name, name) != 0) {
        seen++;
    }
    if (seen == logged->seen + logged->count) {
        CHECK(logged->count < WARNING_LOG_KINDS);
        logged->count++;
        *seen = (struct seen_warning){.first_ms = now_ms};
        (void)snprintf(seen->name, sizeof seen->name, "%s", name);
    }
    seen->last_ms = now_ms;
    return seen;
}

void warning_log_update(struct warning_log *logged,
                        const struct service *service,
                        uint64_t now_ms)
{
    if (now_ms < logged->next_ms) {
        return;
    }
    logged->next_ms = now_ms + EVERY_MS;
    struct cs_buffer list = {0};
    service_collect_warnings(service, &list);
    struct cs_view rest = view_of_buffer(&list);
    for (const char *name, *text; warning_kinds_next(&rest, &name, &text);) {
        struct seen_warning *seen = note(logged, name, now_ms);
        if (!seen->is_logged && now_ms > seen->first_ms) {
            seen->is_logged = true;
            log_beginning(service, name, text);
        }
    }
    buffer_fini(&list);
    for (uint32_t i = logged->count; i-- > 0;) {
        struct seen_warning *seen = &logged->seen[i];
        if (now_ms < seen->last_ms + GONE_MS) {
            continue;
        }
        if (seen->is_logged) {
            log_line(LOG_LEVEL_INFO, "event=warning_ends name=%s after_ms=%llu",
                     seen->name, (unsigned long long)(seen->last_ms - seen->first_ms));
        }
        *seen = logged->seen[--logged->count];
    }
}
