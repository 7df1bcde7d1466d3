/*
 * timestamp.h - times in the form of RFC 3339, such as 2026-01-05T14:00:00+01:00.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_TIMESTAMP_H
#define CONSENS_BASE_TIMESTAMP_H

#include "base/bytes.h"

#define TIMESTAMP_HINT "a time in the form of RFC 3339, such as 2026-01-05T14:00:00Z"

struct timestamp {
    char text[40];
};

/*
 * Reads YYYY-MM-DD, T or a space, and HH:MM[:SS[.fraction]] with Z or an offset. The result is in
 * Unix seconds, rounded down. False: the calendar has no such time after 1970.
 */
bool timestamp_parse(struct cs_view text, uint64_t *out_s);
/* Shows a Unix time in the zone that is `offset_s` ahead of UTC. */
struct timestamp timestamp_format(uint64_t time_s, long offset_s);

#endif
