#include "engine/service/results/history_writers.h"

#include "base/extremes.h"
#include "engine/kv/history/history.h"
#include "engine/kv/store/authors.h"

#include <stdio.h>

enum {
    RECORD_BYTES = 70,        // without the key and the value
    TURN_RECORDS_MAX = 16384, // a history that was loaded is read in several turns
};

static void add_sample(struct history_writers *writers, const struct author *author)
{
    char *name = writers->names[writers->sample_count++ % HISTORY_WRITERS_SAMPLES];
    name[0] = '\0';
    if (author != nullptr) {
        (void)snprintf(name, sizeof *writers->names, "%.*s", (int)author->name_bytes,
                       (const char *)author->name);
    }
}

void history_writers_sample(struct history_writers *writers,
                            const struct history *history)
{
    const uint64_t interval =
        larger(history->limits.bytes_max / HISTORY_WRITERS_SAMPLES, 1);
    const uint64_t new_bytes = history->appended_bytes - writers->appended_bytes;
    if (new_bytes < interval - smaller(writers->unsampled_bytes, interval)) {
        writers->unsampled_bytes += new_bytes; // most turns need to read no record
        writers->position = history->end;
    }
    const uint64_t first = larger(writers->position, history->first);
    writers->position = smaller(history->end, first + TURN_RECORDS_MAX);
    if (writers->position == history->end) {
        writers->appended_bytes = history->appended_bytes;
    }
    for (uint64_t position = first; position < writers->position; position++) {
        const struct history_record change = history_read_old(history, position);
        writers->unsampled_bytes +=
            RECORD_BYTES + change.item.key.bytes + change.old.value.bytes;
        // An expiry has no author, but the key's writer has asked for it.
        const struct author *author =
            change.item.author != nullptr ? change.item.author : change.old.author;
        for (; writers->unsampled_bytes >= interval;
             writers->unsampled_bytes -= interval) {
            add_sample(writers, author);
        }
    }
}

struct heaviest_writer
history_writers_find_heaviest(const struct history_writers *writers)
{
    const uint64_t total = smaller(writers->sample_count, HISTORY_WRITERS_SAMPLES);
    struct heaviest_writer heaviest = {.name = ""};
    for (uint64_t i = 0; i < total; i++) {
        uint64_t count = 0;
        for (uint64_t k = i; k < total; k++) {
            count += strcmp(writers->names[i], writers->names[k]) == 0 ? 1 : 0;
        }
        const uint32_t percent = (uint32_t)(100 * count / total);
        if (percent > heaviest.percent) {
            heaviest = (struct heaviest_writer){writers->names[i], percent};
        }
    }
    return heaviest;
}

void history_writers_add_heaviest(const struct history_writers *writers,
                                  struct error *out)
{
    const struct heaviest_writer heaviest = history_writers_find_heaviest(writers);
    if (heaviest.name[0] != '\0') {
        error_add(out, ". The user %s has caused about %u%% of its changes, by size",
                  heaviest.name, heaviest.percent);
    }
}
