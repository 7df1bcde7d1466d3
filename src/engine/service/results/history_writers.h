/*
 * history_writers.h - finds the user whose changes take most of the history.
 *
 * It samples a change after every so many bytes, so a user's part of the samples is about its part
 * of the history.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_RESULTS_HISTORY_WRITERS_H
#define CONSENS_ENGINE_SERVICE_RESULTS_HISTORY_WRITERS_H

#include "base/error.h"
#include "base/limits.h"

#include <stdint.h>

enum { HISTORY_WRITERS_SAMPLES = 50 }; // in a full history

struct history;

struct history_writers {     // begins zeroed
    uint64_t position;       // of the next record
    uint64_t appended_bytes; // the history's, when that was last its end
    uint64_t unsampled_bytes;
    uint64_t sample_count;
    char names[HISTORY_WRITERS_SAMPLES]
              [LIMIT_ACCOUNT_NAME_BYTES + 1]; // a ring; "": no author
};

struct heaviest_writer {
    const char *name; // valid until the next sample; "": the changes have no author
    uint32_t percent;
};

/* Call it in each turn. */
void history_writers_sample(struct history_writers *writers,
                            const struct history *history);
struct heaviest_writer
history_writers_find_heaviest(const struct history_writers *writers);
/* Appends a sentence that names this user, if there is one. */
void history_writers_add_heaviest(const struct history_writers *writers,
                                  struct error *out);

#endif
