/*
 * wal_parts.h - records and segments for tests that write a log without its threads.
 */
#ifndef CONSENS_TESTS_SUPPORT_WAL_PARTS_H
#define CONSENS_TESTS_SUPPORT_WAL_PARTS_H

#include "base/check.h"
#include "base/error.h"
#include "engine/wal/record.h"
#include "engine/wal/segment.h"
#include "engine/wal/wal.h"

#include <string.h>

/* Appends the record that queued_record_pack() would write. */
static inline void wal_pack_record(struct cs_buffer *out,
                                   const struct paxos_persist *persist,
                                   const struct paxos_entry *entries,
                                   const struct cs_view *payloads,
                                   const struct paxos_config *config,
                                   const struct paxos_watermark *watermarks)
{
    size_t start = out->bytes;
    uint8_t *prefix = buffer_extend(out, record_prefix_bytes(persist, config));
    size_t end = start + record_pack_prefix(prefix, persist, entries, config, watermarks);
    for (uint32_t i = 0; i < persist->entry_count; i++) {
        CHECK(entries[i].payload_bytes == payloads[i].bytes);
        buffer_append(out, payloads[i].data, payloads[i].bytes);
    }
    size_t padding_bytes = end - out->bytes;
    memset(buffer_extend(out, padding_bytes), 0, padding_bytes);
}

static inline enum wal_status wal_prepare_segment(const struct files *files,
                                                  const struct wal_settings *settings,
                                                  uint64_t number,
                                                  struct wal_fill fill)
{
    char error[ERROR_BYTES] = "";
    return segment_prepare(files, settings->segment_bytes, number, fill, error,
                           sizeof error);
}

#endif
