#include "base/size.h"

#include "base/decimal.h"

/* The bytes in a unit; 0 if the unit is unknown. */
static uint64_t unit_to_bytes(struct cs_view unit)
{
    // A unit is any beginning of one of these, except the ambiguous "m".
    static const char *const NAMES[][2] = {{"b", "b"},
                                           {"kb", "kib"},
                                           {"mb", "mib"},
                                           {"gb", "gib"},
                                           {"tb", "tib"}};
    char lower[sizeof "kib"] = "";
    if (unit.bytes >= sizeof lower || view_is_text(unit, "m")) {
        return 0;
    }
    for (size_t i = 0; i < unit.bytes; i++) {
        lower[i] = (char)(unit.data[i] | ('a' - 'A'));
    }
    const struct cs_view given = view_of(lower, unit.bytes);
    for (size_t power = 0; power < sizeof NAMES / sizeof NAMES[0]; power++) {
        if (view_begins_with(view_of_text(NAMES[power][0]), given) ||
            view_begins_with(view_of_text(NAMES[power][1]), given)) {
            return UINT64_C(1) << (10 * power);
        }
    }
    return 0;
}

bool size_parse_bytes(struct cs_view text, uint64_t *out_bytes)
{
    struct decimal number;
    if (text.bytes > DECIMAL_TEXT_BYTES_MAX || !decimal_take(&text, &number)) {
        return false;
    }
    const uint64_t unit_bytes = unit_to_bytes(text);
    uint64_t bytes = 0;
    bool is_rounded = false;
    // A fraction of plain bytes, such as "1.5", has lost its unit.
    if (unit_bytes == 0 || (unit_bytes == 1 && number.fraction.bytes > 0) ||
        !decimal_add(number, unit_bytes, &bytes, &is_rounded) ||
        (is_rounded && bytes == UINT64_MAX)) {
        return false;
    }
    *out_bytes = bytes + (is_rounded ? 1 : 0);
    return true;
}
