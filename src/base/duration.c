#include "base/duration.h"

#include "base/text.h"

/* The milliseconds in a unit; 0 if the unit is unknown. */
static uint64_t unit_to_ms(struct cs_view unit)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } UNITS[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}};
    for (size_t i = 0; i < sizeof UNITS / sizeof UNITS[0]; i++) {
        if (view_is_text(unit, UNITS[i].name)) {
            return UNITS[i].ms;
        }
    }
    return 0;
}

bool duration_parse_ms(struct cs_view text, uint64_t *out_ms)
{
    uint64_t count = 0;
    size_t digits = 0;
    while (digits < text.bytes && text.data[digits] >= '0' && text.data[digits] <= '9') {
        digits++;
    }
    uint64_t unit_ms = unit_to_ms(view_of(text.data + digits, text.bytes - digits));
    if (!text_parse_u64(view_of(text.data, digits), &count) || unit_ms == 0 ||
        count > UINT64_MAX / unit_ms) {
        return false;
    }
    *out_ms = count * unit_ms;
    return true;
}
