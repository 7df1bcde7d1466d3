#include "protocol/api/prefix.h"

#define NO_WILDCARD                                                                      \
    "\"*\" is no wildcard: a prefix covers all keys that begin with it. End the prefix " \
    "before the \"*\", as in web/ instead of web/*"

static bool is_separator(uint8_t byte)
{
    return byte == '/' || byte == ':';
}

static bool has_name(struct cs_view key)
{
    for (size_t i = 0; i < key.bytes; i++) {
        if (!is_separator(key.data[i])) {
            return true;
        }
    }
    return false;
}

const char *prefix_find_refusal(struct key_range range, struct prefix_options options)
{
    const struct cs_view key = range.key;
    if (range.end.bytes > 0) {
        return options.is_all || (has_name(key) && has_name(range.end))
                   ? nullptr
                   : "a bound of the range is empty or has only separators, as if a "
                     "variable were unset. If that is meant, add the option all (--all)";
    }
    if (!has_name(key)) {
        return options.is_all
                   ? nullptr
                   : "the prefix is empty or has only separators, as if a variable were "
                     "unset, and may match every key. If that is meant, add the option "
                     "all (--all)";
    }
    if (options.is_partial || is_separator(key.data[key.bytes - 1])) {
        return nullptr;
    }
    return key.data[key.bytes - 1] == '*'
               ? NO_WILDCARD
               : "the prefix does not end in \"/\" or \":\", so it also matches longer "
                 "names, as app matches apple/pie. End it with its separator, or add the "
                 "option partial (--partial)";
}

// A name such as *.example.org is no pattern.
static bool has_part_of_stars(struct cs_view key)
{
    size_t start = 0;
    size_t stars = 0;
    for (size_t i = 0; i <= key.bytes; i++) {
        if (i < key.bytes && !is_separator(key.data[i])) {
            stars += key.data[i] == '*' ? 1 : 0;
        } else if (stars > 0 && stars == i - start) {
            return true;
        } else {
            start = i + 1;
            stars = 0;
        }
    }
    return false;
}

const char *prefix_find_grant_refusal(struct cs_view prefix,
                                      struct prefix_options options)
{
    return has_part_of_stars(prefix)
               ? NO_WILDCARD
               : prefix_find_refusal((struct key_range){.key = prefix}, options);
}
