#include "cli/deliver/report.h"

#include "base/clock.h"
#include "base/digest.h"
#include "base/entropy.h"
#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

enum {
    PAUSE_MIN_MS = 500, // only after a failure, which a quick retry would repeat
    SKIPPED_LINES_MAX = 100,
    SHOWN_NAME_BYTES = 300,
};

void report_line(const char *command, const char *format, ...)
{
    static bool is_blocked;
    char text[LOG_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    struct pollfd polled = {.fd = STDERR_FILENO, .events = POLLOUT};
    is_blocked = poll(&polled, 1, is_blocked ? 0 : LOG_FLUSH_MS) <= 0;
    if (!is_blocked) {
        log_message("consens %s: %s", command, text);
    }
}

void retry_fail(struct retry *retry, const struct error *failure)
{
    uint64_t now_ms = clock_now_ms();
    uint64_t digest = digest_64(failure->text, strlen(failure->text), 0);
    if (retry->pause_ms == 0 || digest != retry->reported_digest ||
        now_ms - retry->reported_ms >= REPORT_REPEAT_MS) {
        report_line(retry->command, "%s; retrying", failure->text);
        retry->reported_ms = now_ms;
        retry->reported_digest = digest;
    }
    uint64_t pause_ms = retry->pause_ms == 0 ? PAUSE_MIN_MS : 2 * retry->pause_ms;
    retry->pause_ms = pause_ms < retry->pause_max_ms ? pause_ms : retry->pause_max_ms;
    // Jitter keeps many machines from retrying together.
    retry->due_ms = now_ms + retry->pause_ms - entropy_draw_u64() % (retry->pause_ms / 4);
}

void retry_hasten(struct retry *retry)
{
    retry->due_ms = 0;
    retry->reported_digest = 0;
}

void retry_reset(struct retry *retry, const char *recovery)
{
    if (retry->pause_ms != 0 && recovery != nullptr) {
        report_line(retry->command, "%s", recovery);
    }
    retry->pause_ms = 0;
    retry->due_ms = 0;
}

void skipped_begin(struct skipped *skipped)
{
    skipped->count = 0;
    skipped->lines.bytes = 0;
    skipped->digest = 0;
}

void skipped_add(struct skipped *skipped, struct cs_view name, const char *reason)
{
    struct cs_buffer *out = &skipped->lines;
    bool is_long = name.bytes > SHOWN_NAME_BYTES;
    skipped->digest = digest_64(name.data, name.bytes, skipped->digest);
    skipped->digest = digest_64(reason, strlen(reason), skipped->digest);
    if (++skipped->count > SKIPPED_LINES_MAX) {
        return;
    }
    text_append(out,
                skipped->is_allowed ? "skipped the key \"" : "cannot deliver the key \"");
    escape_append(out, view_of_text(skipped->prefix));
    escape_append(out, view_of(name.data, is_long ? SHOWN_NAME_BYTES : name.bytes));
    text_format(out, "%s\": %s\n", is_long ? "..." : "", reason);
}

bool skipped_report(struct skipped *skipped, struct error *out_error)
{
    struct cs_view rest = view_of_buffer(&skipped->lines);
    struct cs_view line;
    if (skipped->digest != skipped->reported_digest) {
        while (text_take_part(&rest, '\n', &line)) {
            report_line(skipped->command, "%.*s", (int)line.bytes,
                        (const char *)line.data);
        }
        if (skipped->count > SKIPPED_LINES_MAX) {
            report_line(skipped->command, "there are %zu such keys in all",
                        skipped->count);
        }
    }
    skipped->reported_digest = skipped->digest;
    return skipped->count == 0 || skipped->is_allowed ||
           error_set(out_error,
                     "nothing is delivered, because %zu of the keys cannot be; correct "
                     "them, or pass --skip-invalid to deliver the others",
                     skipped->count);
}

void skipped_fini(struct skipped *skipped)
{
    buffer_fini(&skipped->lines);
}
