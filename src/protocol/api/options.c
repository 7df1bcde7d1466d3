#include "protocol/api/options.h"

#include "base/limits.h"
#include "base/offset.h"

#include <inttypes.h>
#include <stdio.h>

enum storage {
    STORE_NUMBER,   // 0 means not set
    STORE_OPTIONAL, // a number; the bool at `extra` says whether it is set
    STORE_TEXT,     // empty means not set
    STORE_BOOL,
    STORE_BIT,       // `extra` in the operation's flags
    STORE_CONDITION, // `extra` as the command's condition
    STORE_SESSION,
    STORE_FENCE,
    STORE_CONSISTENCY,
    STORE_DELIMITER,
    STORE_OFFSET,
};

struct entry {
    struct option_row row;
    enum storage storage;
    uint32_t at; // offset in struct request
    uint32_t extra;
};

// clang-format off
#define AT(field, type)              OFFSET_OF(struct request, field, type)
#define COLUMN_NUMBER(field)         STORE_NUMBER, AT(field, uint64_t), 0
#define COLUMN_OPTIONAL(field, flag) STORE_OPTIONAL, AT(field, uint64_t), AT(flag, bool)
#define COLUMN_TEXT(field)           STORE_TEXT, AT(field, struct cs_view), 0
#define COLUMN_BOOL(field)           STORE_BOOL, AT(field, bool), 0
#define COLUMN_BIT(bit)              STORE_BIT, AT(command.op.flags, uint16_t), bit
#define COLUMN_CONDITION(condition)  STORE_CONDITION, 0, condition
#define COLUMN_SPECIAL(NAME)         STORE_##NAME, 0, 0
#define X(NAME, word, takes, form, min, max, storage, http, cli) \
    {{word, takes, form, min, max}, COLUMN_##storage},
static const struct entry ENTRIES[OPTION_COUNT] = {REQUEST_OPTIONS(X)};
#undef X
// clang-format on

const struct option_row *option_row_of(enum option_id id)
{
    return &ENTRIES[id].row;
}

/* Every request passes here and through option_mask(). Unrolled, they read no table. */
enum option_id option_find(struct cs_view word)
{
#pragma GCC unroll 64
    for (enum option_id id = 0; id < OPTION_COUNT; id++) {
        const char *known = ENTRIES[id].row.word;
        if (word.bytes == strlen(known) && memcmp(word.data, known, strlen(known)) == 0) {
            return id;
        }
    }
    return OPTION_COUNT;
}

bool option_applies(enum option_id id, uint32_t operation)
{
    return id < OPTION_COUNT && op_takes(operation, ENTRIES[id].row.takes);
}

bool option_applies_to_step(enum option_id id, uint32_t operation)
{
    size_t first = offsetof(struct request, command.op);
    return option_applies(id, operation) &&
           (id == OPTION_DELIMITER ||
            (ENTRIES[id].at >= first &&
             ENTRIES[id].at < first + sizeof(struct operation)));
}

/* ---- storing ---- */

void option_store(enum option_id id, struct option_value value, struct request *request)
{
    const struct entry *entry = &ENTRIES[id];
    struct command *command = &request->command;
    void *field = (char *)request + entry->at;
    switch (entry->storage) {
    case STORE_NUMBER:
        *(uint64_t *)field = value.number;
        break;
    case STORE_OPTIONAL:
        *(uint64_t *)field = value.number;
        *((bool *)request + entry->extra) = true;
        break;
    case STORE_TEXT:
        *(struct cs_view *)field = value.text;
        break;
    case STORE_BOOL:
        *(bool *)field = true;
        break;
    case STORE_BIT:
        command->op.flags |= (uint16_t)entry->extra;
        break;
    case STORE_CONDITION:
        command->condition = entry->extra;
        command->condition_revision = value.number;
        break;
    case STORE_SESSION:
        command->session = value.number;
        command->sequence = value.sequence;
        command->acknowledged = value.acknowledged;
        break;
    case STORE_FENCE:
        command->fence = value.text;
        command->fence_created = value.number;
        break;
    case STORE_CONSISTENCY:
        request->consistency =
            view_is_text(value.text, "local") ? REQUEST_LOCAL : REQUEST_LINEARIZABLE;
        break;
    case STORE_DELIMITER:
        request->command.op.listing.delimiter =
            value.text.bytes > 0 ? value.text.data[0] : 0;
        break;
    case STORE_OFFSET:
        request->offset = value.number;
        break;
    }
}

static bool is_valid(const struct entry *entry,
                     const struct option_value *value,
                     const struct request *request)
{
    const struct option_row *row = &entry->row;
    bool has_text = row->form == FORM_TEXT || row->form == FORM_FENCE;
    uint64_t size = has_text ? value->text.bytes : value->number;
    if (size < row->min || size > row->max) {
        return false;
    }
    switch (entry->storage) {
    case STORE_CONDITION:
        return request->command.condition == COMMAND_ALWAYS;
    case STORE_SESSION:
        return value->acknowledged < value->sequence;
    case STORE_CONSISTENCY:
        return view_is_text(value->text, "local") ||
               view_is_text(value->text, "linearizable");
    case STORE_DELIMITER:
        return value->text.data[0] != 0;
    case STORE_OFFSET:
        return value->number % CLIENT_PART_ALIGN_BYTES == 0;
    case STORE_NUMBER:
    case STORE_OPTIONAL:
    case STORE_TEXT:
    case STORE_BOOL:
    case STORE_BIT:
    case STORE_FENCE:
        break;
    }
    return true;
}

bool option_set(enum option_id id, struct option_value value, struct request *request)
{
    if (!is_valid(&ENTRIES[id], &value, request)) {
        return false;
    }
    option_store(id, value, request);
    return true;
}

bool option_is_blank(enum option_id id, struct option_value value)
{
    return value.number == 0 && value.text.bytes == 0 &&
           (id == OPTION_LIMIT || id == OPTION_DELIMITER || id == OPTION_CONSISTENCY ||
            id == OPTION_PREFER_REVISION);
}

/* ---- loading ---- */

static inline __attribute__((always_inline)) bool load(const struct entry *entry,
                                                       const struct request *request,
                                                       struct option_value *out_value)
{
    const struct command *command = &request->command;
    const void *field = (const char *)request + entry->at;
    *out_value = (struct option_value){};
    switch (entry->storage) {
    case STORE_NUMBER:
        out_value->number = *(const uint64_t *)field;
        return out_value->number != 0;
    case STORE_OPTIONAL:
        out_value->number = *(const uint64_t *)field;
        return *((const bool *)request + entry->extra);
    case STORE_TEXT:
        out_value->text = *(const struct cs_view *)field;
        return out_value->text.bytes > 0;
    case STORE_BOOL:
        return *(const bool *)field;
    case STORE_BIT:
        return (command->op.flags & entry->extra) != 0;
    case STORE_CONDITION:
        out_value->number = command->condition_revision;
        return command->condition == entry->extra;
    case STORE_SESSION:
        out_value->number = command->session;
        out_value->sequence = command->sequence;
        out_value->acknowledged = command->acknowledged;
        return command->session != 0;
    case STORE_FENCE:
        out_value->text = command->fence;
        out_value->number = command->fence_created;
        return command->fence.bytes > 0;
    case STORE_CONSISTENCY:
        out_value->text = view_of_text("local");
        return request->consistency == REQUEST_LOCAL;
    case STORE_DELIMITER:
        out_value->text = view_of(&request->command.op.listing.delimiter, 1);
        return request->command.op.listing.delimiter != 0;
    case STORE_OFFSET:
        out_value->number = request->offset;
        break;
    }
    return request->snapshot_slot != 0;
}

bool option_get(enum option_id id,
                const struct request *request,
                struct option_value *out_value)
{
    return load(&ENTRIES[id], request, out_value);
}

uint64_t option_mask(const struct request *request)
{
    static_assert(OPTION_COUNT <= 64, "one bit each");
    uint64_t mask = 0;
#pragma GCC unroll 64
    for (enum option_id id = 0; id < OPTION_COUNT; id++) {
        struct option_value unused;
        mask |= (uint64_t)load(&ENTRIES[id], request, &unused) << id;
    }
    return mask;
}

/* ---- error messages ---- */

/* Returns NULL if the hint follows from the form and the range. */
static const char *fixed_hint(const struct entry *entry, bool is_text)
{
    static const char *const HINTS[] = {
        [STORE_SESSION] =
            "[session, sequence, acknowledged], with acknowledged < sequence",
        [STORE_FENCE] = "[key, created_revision]",
        [STORE_CONSISTENCY] = "linearizable or local",
        [STORE_DELIMITER] = "one byte other than zero, such as /",
        [STORE_OFFSET] = "a multiple of 4096",
    };
    if (entry->storage == STORE_CONDITION) {
        return entry->row.form == FORM_FLAG
                   ? "true, and the only condition"
                   : "an unsigned integer, and the only condition";
    }
    if (entry->row.form == FORM_FLAG) {
        return is_text ? "given without a value" : "true";
    }
    if (entry->row.form == FORM_FENCE && is_text) {
        return "KEY=TOKEN, such as locks/deploy=41, with the key encoded as in a path";
    }
    bool is_unbounded = entry->row.form == FORM_NUMBER && entry->row.max == UINT64_MAX;
    if (HINTS[entry->storage] == nullptr && is_unbounded) {
        return entry->row.min > 0 ? "an integer from 1" : "an unsigned integer";
    }
    return HINTS[entry->storage];
}

struct option_hint option_hint(enum option_id id, bool is_text)
{
    enum { HOUR_MS = 3600 * 1000 };
    const struct option_row *row = &ENTRIES[id].row;
    const char *fixed = fixed_hint(&ENTRIES[id], is_text);
    struct option_hint hint;
    if (fixed != nullptr) {
        (void)snprintf(hint.text, sizeof hint.text, "%s", fixed);
    } else if (row->form == FORM_DURATION && is_text) {
        bool is_long = row->max >= HOUR_MS;
        (void)snprintf(hint.text, sizeof hint.text,
                       "a duration from %" PRIu64 "ms to %" PRIu64 "%s, such as %s "
                       "(units: ms, s, m, h, d)",
                       row->min > 1 ? row->min : 1, row->max / (is_long ? HOUR_MS : 1000),
                       is_long ? "h" : "s", id == OPTION_HEARTBEAT ? "1s" : "30s");
    } else {
        bool is_string = row->form == FORM_TEXT;
        (void)snprintf(hint.text, sizeof hint.text, "%s %" PRIu64 " to %" PRIu64 "%s",
                       is_string ? "a string of" : "an integer from", row->min, row->max,
                       is_string ? " bytes" : "");
    }
    return hint;
}
