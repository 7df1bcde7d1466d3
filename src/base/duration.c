#include "base/duration.h"

#include "base/decimal.h"
#include "base/text.h"

#define NS_PER_MS UINT64_C(1000000)

// In rising order.
static const struct {
    const char *name;
    uint64_t ns;
} UNITS[] = {{"ns", 1},
             {"us", 1000},
             {"\xc2\xb5s", 1000}, // the micro sign
             {"\xce\xbcs", 1000}, // the Greek letter mu
             {"ms", NS_PER_MS},   // before "m", which begins it
             {"s", 1000 * NS_PER_MS},
             {"m", 60000 * NS_PER_MS},
             {"h", 3600000 * NS_PER_MS},
             {"d", 86400000 * NS_PER_MS}};

/* Consumes a unit and returns its nanoseconds; 0 if there is none. */
static uint64_t take_unit(struct cs_view *text)
{
    for (size_t i = 0; i < sizeof UNITS / sizeof UNITS[0]; i++) {
        const struct cs_view name = view_of_text(UNITS[i].name);
        if (view_begins_with(*text, name)) {
            *text = view_of(text->data + name.bytes, text->bytes - name.bytes);
            return UNITS[i].ns;
        }
    }
    return 0;
}

static bool
add_parts(struct cs_view text, uint64_t unit_ns_min, uint64_t *sum_ns, bool *is_rounded)
{
    do {
        struct decimal number;
        uint64_t unit_ns = decimal_take(&text, &number) ? take_unit(&text) : 0;
        if (unit_ns < unit_ns_min || !decimal_add(number, unit_ns, sum_ns, is_rounded)) {
            return false;
        }
    } while (text.bytes > 0);
    return true;
}

bool duration_parse_ms(struct cs_view text, uint64_t *out_ms)
{
    uint64_t ns = 0;
    bool is_rounded = false;
    if (text.bytes > DECIMAL_TEXT_BYTES_MAX ||
        !add_parts(text, NS_PER_MS, &ns, &is_rounded)) {
        return false;
    }
    *out_ms = ns / NS_PER_MS + (is_rounded || ns % NS_PER_MS != 0 ? 1 : 0);
    return true;
}

bool duration_parse_ns(struct cs_view text, uint64_t *out_ns)
{
    bool is_rounded = false;
    *out_ns = 0;
    return add_parts(text, 1, out_ns, &is_rounded);
}

void duration_append(struct cs_buffer *out, uint64_t duration_ms)
{
    for (size_t i = sizeof UNITS / sizeof UNITS[0] - 1; UNITS[i].ns >= NS_PER_MS; i--) {
        const uint64_t unit_ms = UNITS[i].ns / NS_PER_MS;
        if (duration_ms >= unit_ms) {
            text_append_u64(out, duration_ms / unit_ms);
            text_append(out, UNITS[i].name);
        }
        duration_ms %= unit_ms;
    }
}
