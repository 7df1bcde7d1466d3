/* local_time.c - parses the times of --at, and prints times, in the user's time zone. */
#define _DEFAULT_SOURCE 1 // NOLINT: tm_gmtoff
#include "cli/remote/local_time.h"

#include "base/duration.h"
#include "base/text.h"

#include <stdio.h>
#include <time.h>

enum { DAY_S = 24 * 3600 };

/* The zone's offset in seconds east of UTC. It depends on the time because of daylight saving. */
static long offset_at(time_t time_s)
{
    struct tm parts = {0};
    tzset();
    (void)localtime_r(&time_s, &parts);
    return parts.tm_gmtoff;
}

struct timestamp local_time_format(uint64_t time_s)
{
    return timestamp_format(time_s, offset_at((time_t)time_s));
}

/* Parses an age such as 1h30m into the Unix time that long ago, rounded down. */
static bool parse_age(const char *text, uint64_t now_s, uint64_t *out_s)
{
    uint64_t age_ms = 0;
    if (!duration_parse_ms(view_of_text(text), &age_ms) || age_ms / 1000 >= now_s) {
        return false;
    }
    *out_s = now_s - (age_ms + 999) / 1000;
    return true;
}

/*
 * Converts a local time, given in seconds as if it were UTC, to Unix time. It tries the offsets of
 * the day before and the day after, and refuses a time that daylight saving skips or repeats.
 * mktime() would silently choose one.
 */
static bool apply_zone(int64_t shown_s, uint64_t *out_s, struct error *out_error)
{
    int64_t first_s = shown_s - offset_at(shown_s - DAY_S);
    int64_t second_s = shown_s - offset_at(shown_s + DAY_S);
    bool is_first = first_s + offset_at(first_s) == shown_s;
    bool is_second = second_s + offset_at(second_s) == shown_s;
    if (is_first && is_second && first_s != second_s) {
        return error_set(out_error, "occurs twice in this time zone: give %s or %s",
                         local_time_format((uint64_t)first_s).text,
                         local_time_format((uint64_t)second_s).text);
    }
    *out_s = (uint64_t)(is_first ? first_s : second_s);
    return is_first || is_second ||
           error_set(out_error,
                     "does not exist in this time zone, whose clocks skipped it");
}

/* Tries an age, then RFC 3339, then a local time. A time without a date means today. */
bool local_time_parse(const char *text,
                      uint64_t now_s,
                      uint64_t *out_s,
                      struct error *out_error)
{
    if (parse_age(text, now_s, out_s) || timestamp_parse(view_of_text(text), out_s)) {
        return true;
    }
    char dated[64];
    size_t hour_digits = strcspn(text, ":");
    int bytes = snprintf(dated, sizeof dated, "%.11s%s%s",
                         hour_digits <= 2 ? local_time_format(now_s).text : "",
                         hour_digits == 1 ? "0" : "", text);
    struct cs_view rest = view_of_text(dated);
    int64_t shown_s = 0;
    if ((size_t)bytes >= sizeof dated || !timestamp_take(&rest, &shown_s) ||
        rest.bytes > 0 || shown_s < DAY_S) {
        return error_set(
            out_error,
            "is invalid: expected a time such as 14:00, \"2026-01-05 14:00:30\" "
            "or 2026-01-05T14:00:00Z, or an age such as 10m or 1h30m");
    }
    return apply_zone(shown_s, out_s, out_error);
}
