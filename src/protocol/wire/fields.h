/*
 * fields.h - structs as rows of integers: packing and unpacking share one table, so they cannot
 * disagree. A file with such tables defines OWNER as the struct that they describe.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_FIELDS_H
#define CONSENS_PROTOCOL_WIRE_FIELDS_H

#include "base/offset.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

#include <consens/paxos.h>

struct field {
    uint32_t offset;      // in its struct
    uint32_t width_bytes; // 4 or 8
    uint64_t max;
};

struct fields {
    const struct field *rows;
    size_t count;
};

void fields_put(struct cs_buffer *out, struct fields fields, const void *owner);
/* Each value must be within the range of its row. */
void fields_take(struct reader *reader, struct fields fields, void *owner);

#define FIELDS_OF(table) {table, sizeof(table) / sizeof((table)[0])}
// Slots stay far below 2^64, so that sums of slots and counts cannot wrap around.
#define SLOT_MAX ((uint64_t)1 << 62)

// clang-format off
#define AT_U32(member) ((uint32_t)OFFSET_OF(OWNER, member, uint32_t))
#define AT_U64(member) ((uint32_t)OFFSET_OF(OWNER, member, uint64_t))
#define U32_UP_TO(member, max) {AT_U32(member), 4, max}
#define U64_UP_TO(member, max) {AT_U64(member), 8, max}
#define U64(member)    U64_UP_TO(member, UINT64_MAX)
#define U32(member)    U32_UP_TO(member, UINT32_MAX)
#define SLOT(member)   U64_UP_TO(member, SLOT_MAX)
#define INDEX(member)  U32_UP_TO(member, PAXOS_MEMBERS_MAX - 1)
#define FLAG(member)   U32_UP_TO(member, 1)
#define COUNT(member)  U32_UP_TO(member, PAXOS_MEMBERS_MAX)
// A member cannot be parenthesized. NOLINTBEGIN(bugprone-macro-parentheses)
#define PAIR(member)   U64(member.high), U64(member.low)
#define BALLOT(member) U32(member.epoch), U32(member.round), U32(member.node)
// NOLINTEND(bugprone-macro-parentheses)
// clang-format on

#endif
