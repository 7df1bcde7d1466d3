/* local_time.c - parses the times of --at, and prints times, in the user's time zone. */
#define _GNU_SOURCE 1 // NOLINT: strptime, tm_gmtoff
#include "cli/remote/local_time.h"

#include "base/check.h"
#include "base/duration.h"

#include <limits.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { DAY_S = 24 * 3600, GROUP_BYTES = 40 };

// strptime() reads only the date: it knows no fractions, and ignores a zone's name. Go appends the
// name and its monotonic clock to the offset, and date(1) puts the year last.
#define TIME_PATTERN                                                                     \
    "^[[ ]*([^:]*[ T]|[^:]*[0-9]{4}:)?([0-9]{1,2})(:[0-9]{2}(:[0-9]{2}([.,][0-9]+)?)?)"  \
    "( [AP]M)? ?(Z|[A-Z]{3,5})?"                                                         \
    "(([+-][01]?[0-9])(:?([0-5][0-9]))?( [A-Z]+| [+-][0-9]+)?)?"                         \
    "( [0-9]{4})?( m=[0-9.+-]+)?[] ]*$"
enum group {
    DATE = 1,
    HOUR,
    AFTER_HOUR,
    AM_PM = 6,
    ZONE,
    OFFSET_H = 9,
    OFFSET_MIN = 11,
    YEAR = 13,
    GROUPS
};

// None has day and month as numbers before the year, because their order differs by country.
static const char *const DATE_FORMATS[] = {"",
                                           "today ",
                                           "yesterday ",
                                           "%Y-%m-%d ",
                                           "%Y-%m-%dT",
                                           "%Y-%m-%dt",
                                           "%a %Y-%m-%d ",
                                           "%Y/%m/%d ",
                                           "%d/%b/%Y:",
                                           "%b %d ",
                                           "%a %b %d ",
                                           "%a %d %b ",
                                           "%a %d %b %Y ",
                                           "%a, %d %b %Y ",
                                           "%b %d, %Y, ",
                                           "%b %d, %Y at "};

#define RULE_NAME   "([A-Z]{3,}|<[A-Z0-9+-]{3,}>)"
#define RULE_OFFSET "([+-]?([01]?[0-9]|2[0-4])(:[0-9]{1,2}){0,2})"
#define RULE_DAY    "(,(J?[0-9]+|M[0-9]+\\.[1-5]\\.[0-6])(/[0-9:+-]+)?)"
#define RULE_SUMMER "(" RULE_NAME RULE_OFFSET "?(" RULE_DAY "{2})?)"
#define RULE        RULE_NAME RULE_OFFSET RULE_SUMMER "?"

/* Ignores case. Unless `out_groups` is NULL, it gets the first GROUPS groups; "" if absent. */
static bool match(const char *pattern, const char *text, char (*out_groups)[GROUP_BYTES])
{
    regex_t regex;
    regmatch_t at[GROUPS];
    CHECK(regcomp(&regex, pattern, REG_EXTENDED | REG_ICASE) == 0);
    bool is_match = regexec(&regex, text, GROUPS, at, 0) == 0;
    regfree(&regex);
    for (size_t i = 1; is_match && out_groups != nullptr && i < GROUPS; i++) {
        is_match =
            snprintf(out_groups[i], GROUP_BYTES, "%.*s", (int)(at[i].rm_eo - at[i].rm_so),
                     at[i].rm_so < 0 ? "" : text + at[i].rm_so) < GROUP_BYTES;
    }
    return is_match;
}

/* The zone's offset and name depend on the time, because of daylight saving. */
static struct tm local_at(time_t time_s)
{
    struct tm parts = {};
    tzset();
    (void)localtime_r(&time_s, &parts);
    return parts;
}

struct timestamp local_time_format(uint64_t time_s)
{
    return timestamp_format(time_s, local_at((time_t)time_s).tm_gmtoff);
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

/* Refuses a TZ that is no zone file, UTC or POSIX rule: tzset() silently takes it for UTC. */
static bool check_zone(struct error *out_error)
{
    const char *zone = getenv("TZ");         // NOLINT(concurrency-mt-unsafe)
    const char *directory = getenv("TZDIR"); // NOLINT(concurrency-mt-unsafe)
    if (zone == nullptr || match("^:?((Etc/)?(UTC|GMT)|" RULE ")?$", zone, nullptr)) {
        return true;
    }
    char path[PATH_MAX];
    char magic[sizeof "TZif"] = "";
    zone += zone[0] == ':';
    directory =
        directory != nullptr && directory[0] != '\0' ? directory : "/usr/share/zoneinfo";
    (void)snprintf(path, sizeof path, "%s/%s", zone[0] == '/' ? "" : directory, zone);
    FILE *file = fopen(path, "re");
    if (file != nullptr) {
        magic[fread(magic, 1, sizeof magic - 1, file)] = '\0';
        (void)fclose(file);
    }
    return strcmp(magic, "TZif") == 0 ||
           error_set(out_error,
                     "is a local time, but TZ=%.64s is no time zone on this machine. "
                     "Correct TZ, or add an offset, as in 2026-01-05T14:00:00-05:00",
                     zone);
}

/* True if local clocks showed `shown_s` at that time, and the zone had this name, if any. */
static bool is_shown_at(int64_t time_s, int64_t shown_s, const char *name)
{
    const struct tm local = local_at(time_s);
    return time_s + local.tm_gmtoff == shown_s &&
           (name[0] == '\0' || strcmp(name, local.tm_zone) == 0);
}

/*
 * Converts a local time, given in seconds as if it were UTC, to Unix time. It tries the offsets of
 * the day before and the day after, and refuses a time that daylight saving skips or repeats.
 * mktime() would silently choose one. Names such as CST stand for several zones, so only the local
 * one is accepted.
 */
static bool
apply_zone(int64_t shown_s, const char *name, uint64_t *out_s, struct error *out_error)
{
    int64_t first_s = shown_s - local_at(shown_s - DAY_S).tm_gmtoff;
    int64_t second_s = shown_s - local_at(shown_s + DAY_S).tm_gmtoff;
    bool is_first = is_shown_at(first_s, shown_s, name);
    bool is_second = is_shown_at(second_s, shown_s, name);
    if (is_first && is_second && first_s != second_s) {
        return error_set(out_error, "occurs twice in this time zone: give %s or %s",
                         local_time_format((uint64_t)first_s).text,
                         local_time_format((uint64_t)second_s).text);
    }
    *out_s = (uint64_t)(is_first ? first_s : second_s);
    return is_first || is_second ||
           error_set(
               out_error,
               name[0] != '\0'
                   ? "names a zone other than the local one: give its offset instead, "
                     "such as -05:00"
                   : "does not exist in this time zone, whose clocks skipped it");
}

/*
 * Reads the date and the time as if they were UTC. `today_s` is the present in the same form, and
 * supplies a missing date. A missing year is the last one if the month is over half a year ahead.
 */
static bool read_shown(char (*groups)[GROUP_BYTES], time_t today_s, uint64_t *out_s)
{
    struct tm today = {};
    today_s -= match("^yesterday", groups[DATE], nullptr) ? DAY_S : 0;
    (void)gmtime_r(&today_s, &today);
    long hour = strtol(groups[HOUR], nullptr, 10);
    if (groups[AM_PM][0] != '\0' && hour <= 12) {
        hour = hour % 12 + (match("PM", groups[AM_PM], nullptr) ? 12 : 0);
    }
    for (size_t i = 0; i < sizeof DATE_FORMATS / sizeof *DATE_FORMATS; i++) {
        struct tm day = today;
        const char *rest = strptime(groups[DATE], DATE_FORMATS[i], &day);
        const bool lacks_year = strstr(DATE_FORMATS[i], "%Y") == nullptr;
        day.tm_year -= lacks_year && day.tm_mon > today.tm_mon + 6;
        if (rest != nullptr && rest[0] == '\0' &&
            (groups[YEAR][0] == '\0' ||
             (lacks_year && strptime(groups[YEAR], " %Y", &day) != nullptr))) {
            char text[2 * GROUP_BYTES];
            (void)snprintf(text, sizeof text, "%04d-%02d-%02dT%02ld%.6sZ",
                           day.tm_year + 1900, day.tm_mon + 1, day.tm_mday, hour,
                           groups[AFTER_HOUR]);
            return timestamp_parse(view_of_text(text), out_s) && *out_s >= DAY_S;
        }
    }
    return false;
}

bool local_time_parse(const char *text,
                      uint64_t now_s,
                      uint64_t *out_s,
                      struct error *out_error)
{
    if (parse_age(text, now_s, out_s) || timestamp_parse(view_of_text(text), out_s)) {
        return true;
    }
    // A bare integer could be a revision.
    if (match("^(@[1-9][0-9]{0,9}|@?[1-9][0-9]{9}\\.[0-9]+)$", text, nullptr)) {
        *out_s = strtoull(text + (text[0] == '@'), nullptr, 10);
        return true;
    }
    char groups[GROUPS][GROUP_BYTES] = {};
    const bool is_time = match(TIME_PATTERN, text, groups);
    const bool is_local =
        groups[OFFSET_H][0] == '\0' && !match("^(Z|UTC|GMT)$", groups[ZONE], nullptr);
    const long offset_s = is_local ? local_at((time_t)now_s).tm_gmtoff
                                   : strtol(groups[OFFSET_H], nullptr, 10) * 3600 +
                                         strtol(groups[OFFSET_MIN], nullptr, 10) *
                                             (groups[OFFSET_H][0] == '-' ? -60 : 60);
    uint64_t shown_s = 0;
    if (!is_time || !(is_local || match("^(UTC|GMT|Z)?$", groups[ZONE], nullptr)) ||
        !read_shown(groups, (time_t)now_s + offset_s, &shown_s)) {
        return error_set(
            out_error, "is invalid: expected a time such as 14:00, \"yesterday 18:00\", "
                       "\"2026-01-05 14:00:30\" "
                       "or 2026-01-05T14:00:00Z, or an age such as 10m or 1h30m");
    }
    *out_s = shown_s - (uint64_t)offset_s;
    return !is_local || (check_zone(out_error) &&
                         apply_zone((int64_t)shown_s, groups[ZONE], out_s, out_error));
}
