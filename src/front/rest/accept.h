/*
 * accept.h - content negotiation (RFC 9110, section 12.5.1).
 *
 * The most specific range that matches a type determines its weight. Among equal weights, a type
 * named explicitly wins. If the client accepts no type, it gets the default rather than an error.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_ACCEPT_H
#define CONSENS_FRONT_REST_ACCEPT_H

#include "base/bytes.h"

enum accept_type {
    ACCEPT_TEXT,
    ACCEPT_JSON,
    ACCEPT_PROBLEM,
    ACCEPT_LINES, // x-ndjson
    ACCEPT_EVENTS,
    ACCEPT_TYPES,
};

struct accept { // all zero: the request has no Accept field
    struct accept_preference {
        uint8_t match;   // how specific the range is; 0: none matches
        uint16_t weight; // in thousandths
    } preferences[ACCEPT_TYPES];
};

/* Adds the value of one field. A range with a malformed weight counts as one without a weight. */
void accept_add(struct accept *accept, struct cs_view field);

/* A list of keys: ACCEPT_TEXT, ACCEPT_JSON or ACCEPT_LINES. */
enum accept_type accept_choose_list(const struct accept *accept);
/* An error: as JSON rather than text. */
bool accept_wants_problem(const struct accept *accept);
/* A watch: as Server-Sent Events rather than lines. */
bool accept_wants_events(const struct accept *accept);

#endif
