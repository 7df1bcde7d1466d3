#include "engine/snapshot/chunk.h"

#include "engine/wal/segment.h"

#include "base/check.h"

#include <stdlib.h>

static_assert((int)STATE_RECORD_BYTES_MAX <= SNAPSHOT_CHUNK_BYTES_MAX,
              "each record fits an empty chunk");

void snapshot_chunk_init(struct snapshot_chunk *chunk)
{
    *chunk =
        (struct snapshot_chunk){.data = segment_alloc_bulk(SNAPSHOT_CHUNK_BYTES_MAX)};
}

void snapshot_chunk_fini(struct snapshot_chunk *chunk)
{
    free(chunk->data);
    *chunk = (struct snapshot_chunk){};
}

bool snapshot_chunk_fill(struct snapshot_chunk *chunk, struct cs_view *records)
{
    const uint8_t *first = records->data;
    size_t before = chunk->bytes;
    size_t taken = 0;
    bool fits = true;
    while (fits && records->bytes > 0 && before + taken < SNAPSHOT_CHUNK_FULL_BYTES) {
        struct state_record record;
        struct cs_view rest = *records;
        CHECK(state_record_take(&rest, &record));
        size_t bytes = STATE_RECORD_HEAD_BYTES + record.fields.bytes;
        fits = before + taken + bytes <= SNAPSHOT_CHUNK_BYTES_MAX;
        taken += fits ? bytes : 0;
        *records = fits ? rest : *records;
    }
    if (taken > 0) {
        memcpy(chunk->data + before, first, taken);
        chunk->bytes += taken;
    }
    return !fits || chunk->bytes >= SNAPSHOT_CHUNK_FULL_BYTES;
}
