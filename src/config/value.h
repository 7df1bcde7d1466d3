/*
 * value.h - parses and formats one configuration value according to its type and range.
 *
 * For every type, value_parse() accepts the output of value_format().
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_VALUE_H
#define CONSENS_CONFIG_VALUE_H

#include "base/error.h"

#include <stddef.h>
#include <stdint.h>

enum { VALUE_TEXT_BYTES = 1024, VALUE_SHARE_MAX = 100 };

enum value_type {
    VALUE_TEXT,           // at least one character, none of them a control character or "
    VALUE_BOOL,           // 0, 1, false, true; True and TRUE, too
    VALUE_JOIN,           // the same, or another enum join_form
    VALUE_COUNT,          // decimal digits
    VALUE_BYTES,          // 4096, 64K, 1M, 1G
    VALUE_MEMORY,         // 1G, or 60% of the available memory; stored as 1 to 100
    VALUE_DURATION,       // 50ms, 2s, 1m, 1h, 7d; stored in milliseconds
    VALUE_DURABILITY,     // sync, interval:DURATION, none
    VALUE_LEVEL,          // error, warn, info, debug
    VALUE_ADDRESS,        // host:port
    VALUE_ENDPOINT,       // tcp://host:port
    VALUE_ADVERTISED_URL, // [http[s]://]host[:port]
    VALUE_ADVERTISED_ENDPOINT, // [tcp://]host[:port]
};

struct value_rule {
    enum value_type type;
    uint64_t min;      // of the number, or of the interval of DURABILITY
    uint64_t max;      // the same; TEXT: of its bytes
    uint64_t multiple; // BYTES: the number must be a multiple of this; 0: any
};

struct value {
    uint64_t number;      // DURABILITY: enum settings_durability; LEVEL: enum log_level
    uint64_t interval_ms; // DURABILITY only
    char text
        [VALUE_TEXT_BYTES]; // TEXT; ADDRESS and ENDPOINT, as address_format() writes them
};

#define VALUE_JOIN_ONLY "only"
enum join_form { JOIN_FORM_BOOL, JOIN_FORM_ONLY, JOIN_FORM_URL };
/* Classifies a value of server/join without validating it. A text with a colon is a URL. */
enum join_form value_join_form(const char *text);

/* The error is `"TEXT" is invalid: ...` and describes the expected form. */
bool value_parse(const struct value_rule *rule,
                 const char *text,
                 struct value *out_value,
                 struct error *out_error);

/* Formats the value as it appears after `key = ` in a file. */
void value_format(const struct value_rule *rule,
                  const struct value *value,
                  char *out_text,
                  size_t text_bytes);

#endif
