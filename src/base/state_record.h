/*
 * state_record.h - the framing of a saved state, which is a sequence of records. Files and messages
 * that carry records need only their boundaries. engine/kv/records/record.h describes their
 * content.
 *
 *    0   4  bytes of the whole record, including this header; little endian
 *    4   4  type (enum kv_record_type)
 *    8      fields of that type
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_STATE_RECORD_H
#define CONSENS_BASE_STATE_RECORD_H

#include "base/bytes.h"
#include "base/limits.h"

enum {
    STATE_RECORD_HEAD_BYTES = 8,
    // The largest key, owner and value, or a stored response with the most names of added keys.
    STATE_RECORD_BYTES_MAX = LIMIT_VALUE_BYTES + 128 * 1024,
};

struct state_record { // points into the parsed bytes
    uint32_t type;
    struct cs_view fields;
};

/*
 * Removes the first record from `rest`. Returns false and leaves `rest` unchanged if the record is
 * incomplete or larger than STATE_RECORD_BYTES_MAX.
 */
bool state_record_take(struct cs_view *rest, struct state_record *out_record);

/*
 * Looks for the one record in which a backup differs from its snapshot.
 * Returns true to end the search; `out` then is empty, or has records of the same total size.
 */
typedef bool (*state_record_editor)(const struct state_record *record,
                                    struct cs_buffer *out);

#endif
