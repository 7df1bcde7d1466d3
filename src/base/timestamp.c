#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): strptime, timegm
#include "base/timestamp.h"

#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

enum { TEXT_BYTES = 64, DAY_S = 24 * 3600, DATE_BYTES = sizeof "2026-01-05" - 1 };

/* strptime() also takes spaces and short numbers, so the text must have the bytes of its format. */
static const char *
take(const char *text, const char *format, size_t bytes, struct tm *out)
{
    const char *rest = strptime(text, format, out);
    return rest == text + bytes && text_is_graphic(view_of(text, bytes), "") ? rest
                                                                             : nullptr;
}

/* Discards a fraction, because the result is in whole seconds. */
static const char *take_time(const char *text, struct tm *out)
{
    const char *rest = take(text, "%H:%M:%S", strlen("14:00:00"), out);
    if (rest == nullptr) {
        return take(text, "%H:%M", strlen("14:00"), out);
    }
    const size_t digits = rest[0] == '.' ? strspn(rest + 1, "0123456789") : 0;
    out->tm_sec -= out->tm_sec == 60; // Unix time has no leap second
    return digits > 0 ? rest + 1 + digits : rest;
}

bool timestamp_parse(struct cs_view text, uint64_t *out_s)
{
    char copy[TEXT_BYTES] = "";
    struct tm parts = {};
    struct tm zone = {};
    if (text.bytes <= DATE_BYTES || text.bytes >= sizeof copy ||
        memchr(text.data, '\0', text.bytes) != nullptr) {
        return false;
    }
    memcpy(copy, text.data, text.bytes);
    const bool has_date = take(copy, "%Y-%m-%d", DATE_BYTES, &parts) != nullptr &&
                          strchr("Tt ", copy[DATE_BYTES]) != nullptr;
    const char *rest = has_date ? take_time(copy + DATE_BYTES + 1, &parts) : nullptr;
    if (rest == nullptr || parts.tm_sec >= 60 ||
        (strcasecmp(rest, "Z") != 0 &&
         take(rest, "%z", strlen("+01:00"), &zone) != copy + text.bytes)) {
        return false;
    }
    const int day = parts.tm_mday; // timegm() moves a day such as February 30
    const time_t time_s = timegm(&parts) - zone.tm_gmtoff;
    *out_s = (uint64_t)time_s;
    return parts.tm_mday == day && labs(zone.tm_gmtoff) < DAY_S && time_s > 0;
}

struct timestamp timestamp_format(uint64_t time_s, long offset_s)
{
    struct timestamp out = {};
    struct tm parts = {};
    const time_t shifted_s = (time_t)(time_s + (uint64_t)offset_s);
    (void)gmtime_r(&shifted_s, &parts);
    size_t bytes = strftime(out.text, sizeof out.text, "%Y-%m-%dT%H:%M:%SZ", &parts);
    if (offset_s != 0 && bytes > 0) {
        (void)snprintf(out.text + bytes - 1, sizeof out.text - bytes, "%c%02ld:%02ld",
                       offset_s < 0 ? '-' : '+', labs(offset_s) / 3600,
                       labs(offset_s) / 60 % 60);
    }
    return out;
}
