#include "protocol/api/prefix.h"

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
                   ? NULL
                   : "a bound of the range is empty or has only separators, as if a "
                     "variable were unset. If that is meant, add the option all (--all)";
    }
    if (!has_name(key)) {
        return options.is_all
                   ? NULL
                   : "the prefix is empty or has only separators, as if a variable were "
                     "unset, and may match every key. If that is meant, add the option "
                     "all (--all)";
    }
    return options.is_partial || is_separator(key.data[key.bytes - 1])
               ? NULL
               : "the prefix does not end in \"/\" or \":\", so it also matches longer "
                 "names, as app matches apple/pie. End it with its separator, or add the "
                 "option partial (--partial)";
}
