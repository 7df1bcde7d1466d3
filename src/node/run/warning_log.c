#include "node/run/warning_log.h"

#include "base/check.h"
#include "base/digest.h"
#include "engine/service/reports/warning_kinds.h"

#include <stdio.h>

enum { EVERY_MS = 1000, GONE_MS = 5000 };

// The remedy in these texts follows the situation. Other texts vary only in their figures.
#define LOGGED_ON_CHANGE "address advice bootstrap clone clusters recover states_differ "

/* Identifies the text of a warning as far as a change deserves a new line. Never 0. */
static uint64_t version_of(const char *name, const char *text)
{
    return warning_kinds_has(LOGGED_ON_CHANGE, view_of_text(name))
               ? digest_64(text, strlen(text), 0) | 1
               : 1;
}

/* Also names the caller that likely causes it. A double quote would end the field `text`. */
static void log_warning(const struct service *service,
                        const char *event,
                        const char *name,
                        const char *text)
{
    struct error quoted = {};
    (void)error_set(&quoted, "%s", text);
    struct cs_buffer caller = {};
    service_blame(service, name, &caller);
    buffer_append(&caller, "", 1);
    for (char *quote = quoted.text; (quote = strchr(quote, '"')) != nullptr;) {
        *quote = '\'';
    }
    bool returns_wrong_data = strcmp(name, "states_differ") == 0;
    log_line(returns_wrong_data ? LOG_LEVEL_ERROR : LOG_LEVEL_WARN,
             "event=%s name=%s%s text=\"%s\"", event, name, (const char *)caller.data,
             quoted.text);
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
    struct cs_buffer list = {};
    service_collect_warnings(service, &list);
    struct cs_view rest = view_of_buffer(&list);
    for (const char *name, *text; warning_kinds_next(&rest, &name, &text);) {
        struct seen_warning *seen = note(logged, name, now_ms);
        uint64_t version = version_of(name, text);
        if (version == seen->version && version != seen->logged_version) {
            log_warning(service,
                        seen->logged_version == 0 ? "warning_begins" : "warning_changes",
                        name, text);
            seen->logged_version = version;
        }
        seen->version = version;
    }
    buffer_fini(&list);
    for (uint32_t i = logged->count; i-- > 0;) {
        struct seen_warning *seen = &logged->seen[i];
        if (now_ms < seen->last_ms + GONE_MS) {
            continue;
        }
        if (seen->logged_version != 0) {
            log_line(LOG_LEVEL_INFO, "event=warning_ends name=%s after_ms=%llu",
                     seen->name, (unsigned long long)(seen->last_ms - seen->first_ms));
        }
        *seen = logged->seen[--logged->count];
    }
}
