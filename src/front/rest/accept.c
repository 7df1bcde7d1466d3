#include "front/rest/accept.h"

#include "base/text.h"

enum { MATCH_NONE, MATCH_ANY, MATCH_GROUP, MATCH_NAME };
enum { WEIGHT_MAX = 1000 };

static const struct {
    const char *name;
    const char *group;
} types[ACCEPT_TYPES] = {
    [ACCEPT_TEXT] = {"text/plain", "text/*"},
    [ACCEPT_JSON] = {"application/json", "application/*"},
    [ACCEPT_PROBLEM] = {"application/problem+json", "application/*"},
    [ACCEPT_LINES] = {"application/x-ndjson", "application/*"},
    [ACCEPT_EVENTS] = {"text/event-stream", "text/*"},
};

// Also accepts ".2", which Java sends.
static uint16_t parse_weight(struct cs_view text)
{
    size_t at = text.bytes > 0 && text.data[0] == '0' ? 1 : 0;
    if (text.bytes == 0 || (at < text.bytes && text.data[at] != '.')) {
        return WEIGHT_MAX;
    }
    int weight = 0;
    int unit = WEIGHT_MAX;
    for (at++; at < text.bytes; at++) {
        if (text.data[at] < '0' || text.data[at] > '9') {
            return WEIGHT_MAX;
        }
        unit /= 10;
        weight += (text.data[at] - '0') * unit;
    }
    return (uint16_t)weight;
}

static uint16_t find_weight(struct cs_view parameters)
{
    struct cs_view parameter = {};
    while (text_take_part(&parameters, ';', &parameter)) {
        parameter = text_trim(parameter);
        if (text_starts_any_case(parameter, "q=")) {
            return parse_weight(view_of(parameter.data + 2, parameter.bytes - 2));
        }
    }
    return WEIGHT_MAX;
}

static uint8_t find_match(struct cs_view range, int type)
{
    if (text_equals_any_case(range, types[type].name)) {
        return MATCH_NAME;
    }
    if (text_equals_any_case(range, types[type].group)) {
        return MATCH_GROUP;
    }
    return view_is_text(range, "*/*") ? MATCH_ANY : MATCH_NONE;
}

void accept_add(struct accept *accept, struct cs_view field)
{
    struct cs_view rest = {};
    while (text_take_part(&field, ',', &rest)) {
        struct cs_view range = {};
        if (!text_take_part(&rest, ';', &range)) {
            continue;
        }
        uint16_t weight = find_weight(rest);
        for (int type = 0; type < ACCEPT_TYPES; type++) {
            struct accept_preference *preference = &accept->preferences[type];
            uint8_t match = find_match(text_trim(range), type);
            if (match > preference->match ||
                (match == preference->match && match != MATCH_NONE &&
                 weight > preference->weight)) {
                *preference =
                    (struct accept_preference){.match = match, .weight = weight};
            }
        }
    }
}

// Higher is better; 0: not acceptable.
static int rank(const struct accept *accept, enum accept_type type)
{
    const struct accept_preference *preference = &accept->preferences[type];
    return preference->weight == 0
               ? 0
               : 2 * preference->weight + (preference->match == MATCH_NAME ? 1 : 0);
}

static bool is_named(const struct accept *accept, enum accept_type type)
{
    return accept->preferences[type].match == MATCH_NAME;
}

// At equal ranks `type` wins if both are named; with a wildcard `other` wins.
static bool
beats(const struct accept *accept, enum accept_type type, enum accept_type other)
{
    int own = rank(accept, type);
    return own > rank(accept, other) ||
           (own > 0 && own == rank(accept, other) && is_named(accept, type));
}

enum accept_type accept_choose_list(const struct accept *accept)
{
    // A client that names only problem+json reads JSON.
    bool names_list = is_named(accept, ACCEPT_TEXT) || is_named(accept, ACCEPT_JSON) ||
                      is_named(accept, ACCEPT_LINES);
    enum accept_type json =
        !names_list && is_named(accept, ACCEPT_PROBLEM) ? ACCEPT_PROBLEM : ACCEPT_JSON;
    if (rank(accept, ACCEPT_LINES) > rank(accept, json)) {
        return beats(accept, ACCEPT_LINES, ACCEPT_TEXT) ? ACCEPT_LINES : ACCEPT_TEXT;
    }
    return beats(accept, json, ACCEPT_TEXT) ? ACCEPT_JSON : ACCEPT_TEXT;
}

bool accept_wants_problem(const struct accept *accept)
{
    return beats(accept, ACCEPT_PROBLEM, ACCEPT_TEXT) ||
           beats(accept, ACCEPT_JSON, ACCEPT_TEXT);
}

bool accept_wants_events(const struct accept *accept)
{
    // Events get their 200 before the watch has begun, so a wildcard never chooses them.
    return is_named(accept, ACCEPT_EVENTS) && beats(accept, ACCEPT_EVENTS, ACCEPT_LINES);
}
