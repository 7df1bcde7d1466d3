#include "config/value.h"

#include "base/duration.h"
#include "base/log.h"
#include "base/size.h"
#include "base/text.h"
#include "config/advertised.h"
#include "config/settings.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { DIGITS_MAX = 15 };

static const char *const LEVELS[] = {"error", "warn", "info", "debug"}; // enum log_level
static const char INTERVAL[] = "interval:";

// For printing. base/size.h and base/duration.h accept more.
struct unit {
    const char *suffix;
    uint64_t factor;
};

static const struct unit BYTE_UNITS[] = {{"G", 1U << 30},
                                         {"M", 1U << 20},
                                         {"K", 1U << 10},
                                         {"", 1}};
// Minutes are never printed: 1m is easily misread as 1ms.
static const struct unit TIME_UNITS[] = {{"h", 3600000}, {"s", 1000}, {"ms", 1}};
static const struct unit NO_UNITS[] = {{"", 1}};

static bool parse_address(const struct value_rule *rule,
                          const char *text,
                          struct value *out_value,
                          struct error *out_error)
{
    const char *prefix = rule->type == VALUE_ENDPOINT ? "tcp://" : "";
    struct address address = {};
    struct error why = {};
    if (!address_read(prefix, text, &address, &why)) {
        return error_set(out_error, "\"%.64s\" is invalid: %.400s; expected %shost:port",
                         text, why.text, prefix);
    }
    struct value value = {};
    address_format(prefix, &address, value.text, sizeof value.text);
    *out_value = value;
    return true;
}

static bool parse_advertised(const struct value_rule *rule,
                             const char *text,
                             struct value *out_value,
                             struct error *out_error)
{
    bool is_url = rule->type == VALUE_ADVERTISED_URL;
    struct advertised address;
    struct error why = {};
    if (!advertised_read_setting(text, is_url, &address, &why)) {
        return error_set(out_error,
                         "\"%.64s\" is invalid: %.400s; expected host, host:port or "
                         "%shost:port",
                         text, why.text, is_url ? "http[s]://" : "tcp://");
    }
    *out_value = (struct value){};
    advertised_format(&address, out_value->text);
    return true;
}

static bool parse_text(const struct value_rule *rule, const char *text, struct value *out)
{
    size_t bytes = strlen(text);
    if (bytes == 0 || bytes > rule->max || bytes >= sizeof out->text) {
        return false;
    }
    for (size_t i = 0; i < bytes; i++) {
        unsigned char byte = (unsigned char)text[i];
        // ZPL has no escapes: value_format() could not write a double quote.
        if (byte < ' ' || byte == 127 || byte == '"') {
            return false;
        }
    }
    memcpy(out->text, text, bytes + 1);
    return true;
}

static bool parse_bool(const char *text, struct value *out)
{
    bool is_true = strcmp(text, "1") == 0 || strcasecmp(text, "true") == 0;
    bool is_false = strcmp(text, "0") == 0 || strcasecmp(text, "false") == 0;
    out->number = is_true ? 1 : 0;
    return is_true || is_false;
}

static bool parse_level(const char *text, struct value *out)
{
    for (size_t i = 0; i < sizeof LEVELS / sizeof LEVELS[0]; i++) {
        if (strcasecmp(text, LEVELS[i]) == 0) {
            out->number = i;
            return true;
        }
    }
    return false;
}

// Parses digits followed by exactly the suffix.
static bool parse_number(const char *text, const char *suffix, uint64_t *out_number)
{
    size_t digits = strspn(text, "0123456789");
    return digits <= DIGITS_MAX && strcmp(text + digits, suffix) == 0 &&
           text_parse_u64(view_of(text, digits), out_number);
}

static bool is_in_range(const struct value_rule *rule, uint64_t number)
{
    bool is_multiple = rule->multiple == 0 || number % rule->multiple == 0;
    return number >= rule->min && number <= rule->max && is_multiple;
}

// Sizes are larger than any percentage, so one number can hold either.
static bool
parse_memory(const struct value_rule *rule, const char *text, struct value *out)
{
    if (parse_number(text, "%", &out->number)) {
        return out->number >= 1 && out->number <= VALUE_SHARE_MAX;
    }
    return size_parse_bytes(view_of_text(text), &out->number) &&
           is_in_range(rule, out->number);
}

static bool
parse_durability(const struct value_rule *rule, const char *text, struct value *out)
{
    if (strcmp(text, "sync") == 0) {
        out->number = SETTINGS_SYNC;
        return true;
    }
    if (strcmp(text, "none") == 0) {
        out->number = SETTINGS_NONE;
        return true;
    }
    size_t prefix_bytes = sizeof INTERVAL - 1;
    if (strncmp(text, INTERVAL, prefix_bytes) != 0) {
        return false;
    }
    out->number = SETTINGS_INTERVAL;
    return duration_parse_ms(view_of_text(text + prefix_bytes), &out->interval_ms) &&
           is_in_range(rule, out->interval_ms);
}

static bool parse_kind(const struct value_rule *rule, const char *text, struct value *out)
{
    switch (rule->type) {
    case VALUE_TEXT:
        return parse_text(rule, text, out);
    case VALUE_BOOL:
        return parse_bool(text, out);
    case VALUE_JOIN:
        out->number = 1;
        return value_join_form(text) != JOIN_FORM_BOOL ? parse_text(rule, text, out)
                                                       : parse_bool(text, out);
    case VALUE_LEVEL:
        return parse_level(text, out);
    case VALUE_COUNT:
        return parse_number(text, "", &out->number) && is_in_range(rule, out->number);
    case VALUE_BYTES:
        return size_parse_bytes(view_of_text(text), &out->number) &&
               is_in_range(rule, out->number);
    case VALUE_MEMORY:
        return parse_memory(rule, text, out);
    case VALUE_DURATION:
        return duration_parse_ms(view_of_text(text), &out->number) &&
               is_in_range(rule, out->number);
    case VALUE_DURABILITY:
        return parse_durability(rule, text, out);
    case VALUE_ADDRESS:
    case VALUE_ENDPOINT:
    case VALUE_ADVERTISED_URL:
    case VALUE_ADVERTISED_ENDPOINT:
        break;
    }
    return false;
}

struct quantity {
    char text[32];
};

// Formats the number in the largest unit that divides it. The last of `units` has factor 1.
static struct quantity format_number(uint64_t number, const struct unit *units)
{
    struct quantity shown;
    const struct unit *unit = units;
    while (unit->factor > 1 && (number == 0 || number % unit->factor != 0)) {
        unit++;
    }
    (void)snprintf(shown.text, sizeof shown.text, "%llu%s",
                   (unsigned long long)(number / unit->factor), unit->suffix);
    return shown;
}

static void add_expected(const struct value_rule *rule, struct error *out)
{
    bool is_bytes = rule->type == VALUE_BYTES || rule->type == VALUE_MEMORY;
    const struct unit *units = is_bytes ? BYTE_UNITS : TIME_UNITS;
    const struct quantity min = format_number(rule->min, units);
    const struct quantity max = format_number(rule->max, units);

    switch (rule->type) {
    case VALUE_TEXT:
        error_add(out,
                  "1 to %llu characters, without double quotes or control characters",
                  (unsigned long long)rule->max);
        break;
    case VALUE_BOOL:
        error_add(out, "0 or 1");
        break;
    case VALUE_JOIN:
        error_add(out, "0 or 1, only, or a member's URL");
        break;
    case VALUE_COUNT:
        error_add(out, "a whole number from %llu to %llu", (unsigned long long)rule->min,
                  (unsigned long long)rule->max);
        break;
    case VALUE_BYTES:
        error_add(out, "a size from %s to %s (units: K, M, G or Ki, Mi, Gi)%s", min.text,
                  max.text, rule->multiple == 0 ? "" : ", a multiple of 4K");
        break;
    case VALUE_MEMORY:
        error_add(
            out,
            "a size from %s (units: K, M, G or Ki, Mi, Gi), or a percentage such as 60%%",
            min.text);
        break;
    case VALUE_DURATION:
        error_add(out, "a duration from %s to %s%s (units: ms, s, m, h, d)", min.text,
                  max.text, rule->min <= 50 ? " such as 50ms or 2s" : "");
        break;
    case VALUE_DURABILITY:
        error_add(out, "sync, interval:TIME (%s to %s) or none", min.text, max.text);
        break;
    case VALUE_LEVEL:
        error_add(out, "error, warn, info or debug");
        break;
    case VALUE_ADDRESS:
    case VALUE_ENDPOINT:
    case VALUE_ADVERTISED_URL:
    case VALUE_ADVERTISED_ENDPOINT:
        break;
    }
}

bool value_parse(const struct value_rule *rule,
                 const char *text,
                 struct value *out_value,
                 struct error *out_error)
{
    struct value value = {};
    if (rule->type == VALUE_ADDRESS || rule->type == VALUE_ENDPOINT) {
        return parse_address(rule, text, out_value, out_error);
    }
    if (rule->type == VALUE_ADVERTISED_URL || rule->type == VALUE_ADVERTISED_ENDPOINT) {
        return parse_advertised(rule, text, out_value, out_error);
    }
    if (!parse_kind(rule, text, &value)) {
        (void)error_set(out_error, "\"%.64s\" is invalid: expected ", text);
        add_expected(rule, out_error);
        return false;
    }
    *out_value = value;
    return true;
}

static void
format_durability(const struct value *value, char *out_text, size_t text_bytes)
{
    switch ((enum settings_durability)value->number) {
    case SETTINGS_SYNC:
        (void)snprintf(out_text, text_bytes, "\"sync\"");
        break;
    case SETTINGS_INTERVAL:
        (void)snprintf(out_text, text_bytes, "\"%s%s\"", INTERVAL,
                       format_number(value->interval_ms, TIME_UNITS).text);
        break;
    case SETTINGS_NONE:
        (void)snprintf(out_text, text_bytes, "\"none\"");
        break;
    }
}

void value_format(const struct value_rule *rule,
                  const struct value *value,
                  char *out_text,
                  size_t text_bytes)
{
    const bool is_unset = value->number < rule->min; // an optional count or duration
    switch (rule->type) {
    case VALUE_TEXT:
    case VALUE_ADDRESS:
    case VALUE_ENDPOINT:
    case VALUE_ADVERTISED_URL:
    case VALUE_ADVERTISED_ENDPOINT:
        (void)snprintf(out_text, text_bytes, "\"%s\"", value->text);
        break;
    case VALUE_JOIN:
        if (value->text[0] != '\0') {
            (void)snprintf(out_text, text_bytes, "\"%s\"", value->text);
        } else {
            (void)snprintf(out_text, text_bytes, "%d", value->number != 0);
        }
        break;
    case VALUE_BOOL:
    case VALUE_COUNT:
        (void)snprintf(out_text, text_bytes, "%s",
                       is_unset ? "\"\"" : format_number(value->number, NO_UNITS).text);
        break;
    case VALUE_BYTES:
    case VALUE_MEMORY:
        if (rule->type == VALUE_MEMORY && value->number <= VALUE_SHARE_MAX) {
            (void)snprintf(out_text, text_bytes, "\"%llu%%\"",
                           (unsigned long long)value->number);
        } else {
            (void)snprintf(out_text, text_bytes, "%s",
                           format_number(value->number, BYTE_UNITS).text);
        }
        break;
    case VALUE_DURATION:
        (void)snprintf(out_text, text_bytes, "%s",
                       is_unset ? "\"\"" : format_number(value->number, TIME_UNITS).text);
        break;
    case VALUE_DURABILITY:
        format_durability(value, out_text, text_bytes);
        break;
    case VALUE_LEVEL:
        (void)snprintf(out_text, text_bytes, "\"%s\"", LEVELS[value->number]);
        break;
    }
}

/*
 * server/join is a boolean, a member's URL, or "only", which means true.
 * This tells them apart without validating the text.
 */
enum join_form value_join_form(const char *text)
{
    if (strcmp(text, VALUE_JOIN_ONLY) == 0) {
        return JOIN_FORM_ONLY;
    }
    return strchr(text, ':') != nullptr ? JOIN_FORM_URL : JOIN_FORM_BOOL;
}
