/*
 * command.c - commands and batches as bytes.
 *
 *   command  95 operation key value condition condition_revision             the plain form
 *          | 98 operation key value condition condition_revision session sequence acknowledged
 *          | 97 operation key value 00 00 amount lease        ETCD_OPS; amount as uint64
 *          | 91 branches                                      a transaction (branches.c) as bin
 *          | 92 branches once                                 once is bin, and not empty
 *          | 93 branches once 01                              the same for a blocking write
 *          | 92 branches 93 session sequence acknowledged
 *          | 92 command user                                  one of the above; user 0 is root
 *          | 93 command user generation                       generation is not 0 (U9)
 *   element  94 origin_index origin_boot request_id command
 *   batch    dd count(4, big endian) element...               the payload of a slot
 *   level    an integer from 2 on                             the payload that raises the level
 *   jump     91 revision                                      the payload that raises the revision
 *   capacity 92 00 bytes                                      that of stored responses (X9)
 *
 * The plain form is the shortest, so it is used whenever it can express the write.
 * The writes of USER_OPS and erase have it, too: they cannot be steps of a transaction.
 *
 * The head of a batch has a fixed width, as it is written after the elements. A batch is valid
 * iff its head has that form, count <= LIMIT_BATCH_COMMANDS, each element is valid for a strict
 * reader, and no byte follows the last.
 */
#include "protocol/wire/command.h"

#include "base/check.h"
#include "base/level.h"
#include "base/limits.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/writer.h"

#include <consens/paxos.h>

enum {
    COMMAND_FIELDS = 5,
    SESSION_FIELDS = 3,
    ETCD_FIELDS = 2,
    BRANCHES_FIELDS_MAX = 3,
    USER_FIELDS = 2,
    ELEMENT_FIELDS = 4,
    BATCH_HEAD_FORM = 0xdd, // array with a count of four bytes
    BATCH_HEAD_BYTES = 5,
    BRANCHES_OVERHEAD_BYTES_MAX = 192, // beside the key, which a condition repeats
    COMMAND_OVERHEAD_BYTES_MAX = 1 + 1 + 3 + 5 + 1 + 9 + 3 * 9 + 1 + 9 + 5,
};

static_assert(PAXOS_MEMBERS_MAX <= 128, "a member index packs into one byte");
static_assert(COMMAND_OVERHEAD_BYTES_MAX + LIMIT_KEY_BYTES + LIMIT_VALUE_BYTES <=
                  LIMIT_COMMAND_BYTES,
              "the largest command is a legal one");
static_assert(BRANCHES_OVERHEAD_BYTES_MAX + 4 * LIMIT_KEY_BYTES + LIMIT_VALUE_BYTES <=
                  LIMIT_CASES_BYTES,
              "likewise with a condition, an owner and a fencing token");
static_assert(BATCH_HEAD_BYTES + BATCH_ELEMENT_HEAD_BYTES_MAX + LIMIT_COMMAND_BYTES <=
                  LIMIT_ENTRY_BYTES,
              "the largest command fits a batch of its own");

static inline bool is_for_log(const struct command *command)
{
    return op_is_write(command->op.number) && command_is_valid(command);
}

bool command_is_plain(const struct command *command)
{
    const struct operation *operation = &command->op;
    bool has_options = (operation->ttl_ms | operation->owner.bytes | operation->flags |
                        operation->lease | operation->planned_at | command->fence.bytes |
                        command->once.bytes) != 0;
    bool is_simple = operation->number == OP_PUT || operation->number == OP_DELETE ||
                     operation->number == OP_SESSION;
    return (is_simple && !has_options) || op_changes_users(operation->number) ||
           op_changes_etcd(operation->number) || operation->number == OP_ERASE;
}

static uint8_t *store_session(uint8_t *to, const struct command *command)
{
    to = writer_store_u64(to, command->session);
    to = writer_store_u64(to, command->sequence);
    return writer_store_u64(to, command->acknowledged);
}

static void take_session(struct reader *reader, struct command *out)
{
    out->session = reader_take_u64(reader, UINT64_MAX);
    out->sequence = reader_take_u64(reader, UINT64_MAX);
    out->acknowledged = reader_take_u64(reader, UINT64_MAX);
}

static uint32_t count_plain_fields(const struct command *command)
{
    if (op_changes_etcd(command->op.number)) {
        return COMMAND_FIELDS + ETCD_FIELDS;
    }
    return COMMAND_FIELDS + (command->session != 0 ? SESSION_FIELDS : 0U);
}

static uint8_t *store_plain(uint8_t *to, const struct command *command)
{
    to = writer_store_array(to, count_plain_fields(command));
    to = writer_store_u64(to, command->op.number);
    to = writer_store_bytes(to, command->op.key);
    to = writer_store_bytes(to, command->op.value);
    to = writer_store_u64(to, command->condition);
    to = writer_store_u64(to, command->condition_revision);
    if (op_changes_etcd(command->op.number)) {
        to = writer_store_u64(to, (uint64_t)command->op.amount);
        return writer_store_u64(to, command->op.lease);
    }
    return command->session != 0 ? store_session(to, command) : to;
}

/* Packs a single write as a transaction. */
static void pack_single(struct cs_buffer *out, const struct command *command)
{
    struct condition conditions[COMMAND_CONDITIONS_MAX];
    const struct branch_size size = {command_list_conditions(command, conditions), 1};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .conditions = conditions,
                                      .operations = &command->op};
    branches_pack(out, &branches);
}

static uint8_t *
store_branches(uint8_t *to, const struct command *command, struct cs_view branches)
{
    bool has_once = command->once.bytes > 0;
    bool is_patient = has_once && command->is_patient;
    bool has_session = command->session != 0;
    to = writer_store_array(to, 1U + (has_once || has_session ? 1U : 0U) +
                                    (is_patient ? 1U : 0U));
    to = writer_store_bytes(to, branches);
    if (has_session) {
        to = store_session(writer_store_array(to, SESSION_FIELDS), command);
    } else if (has_once) {
        to = writer_store_bytes(to, command->once);
    }
    return is_patient ? writer_store_u64(to, 1) : to;
}

/* `branches` is empty for the plain form. */
static void
pack(struct cs_buffer *out, const struct command *command, struct cs_view branches)
{
    size_t content_bytes = branches.bytes > 0
                               ? branches.bytes + command->once.bytes
                               : command->op.key.bytes + command->op.value.bytes;
    uint8_t *to = buffer_reserve(out, COMMAND_OVERHEAD_BYTES_MAX + content_bytes);
    bool has_user = (command->user | command->generation) != 0 || command->is_root;
    if (has_user) {
        to = writer_store_array(to, USER_FIELDS + (command->generation != 0 ? 1U : 0U));
    }
    to = branches.bytes > 0 ? store_branches(to, command, branches)
                            : store_plain(to, command);
    if (has_user) {
        to = writer_store_u64(to, command->user);
        to = command->generation != 0 ? writer_store_u64(to, command->generation) : to;
    }
    writer_commit(out, to);
}

void command_pack(struct cs_buffer *out, const struct command *command)
{
    CHECK(is_for_log(command));
    if (command_is_plain(command)) {
        pack(out, command, view_of(nullptr, 0));
    } else if (command->op.number == OP_TXN) {
        pack(out, command, command->branches);
    } else {
        struct cs_buffer single = {};
        pack_single(&single, command);
        pack(out, command, view_of_buffer(&single));
        buffer_fini(&single);
    }
}

size_t command_bytes_max(const struct command *command)
{
    bool has_branches = op_is_write(command->op.number) && !command_is_plain(command);
    return COMMAND_OVERHEAD_BYTES_MAX + command->op.key.bytes + command->op.value.bytes +
           command->op.owner.bytes + command->op.end.bytes + command->fence.bytes +
           command->op.listing.after.bytes + command->op.listing.owner.bytes +
           command->branches.bytes + command->once.bytes +
           (has_branches ? BRANCHES_OVERHEAD_BYTES_MAX + command->op.key.bytes : 0);
}

static void take_plain(struct reader *reader, uint32_t fields, struct command *out)
{
    out->op.number = (uint32_t)reader_take_u64(reader, UINT32_MAX);
    out->op.key = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    out->op.value = reader_take_bytes(reader, LIMIT_VALUE_BYTES);
    out->condition = (uint32_t)reader_take_u64(reader, UINT32_MAX);
    out->condition_revision = reader_take_u64(reader, UINT64_MAX);
    if (op_changes_etcd(out->op.number)) {
        out->op.amount = (int64_t)reader_take_u64(reader, UINT64_MAX);
        out->op.lease = reader_take_u64(reader, UINT64_MAX);
    } else if (fields > COMMAND_FIELDS) {
        take_session(reader, out);
    }
    bool has_fields = fields == count_plain_fields(out);
    reader->has_failed = reader->has_failed || !has_fields || !command_is_plain(out);
}

static void take_branches(struct reader *reader, uint32_t fields, struct command *out)
{
    out->op.number = OP_TXN;
    out->branches = reader_take_bytes(reader, LIMIT_CASES_BYTES);
    bool is_valid = true;
    if (fields > 1 && reader_is_at_array(reader)) {
        (void)reader_take_array(reader, SESSION_FIELDS, SESSION_FIELDS);
        take_session(reader, out);
        is_valid = out->session != 0 && fields == 2;
    } else if (fields > 1) {
        out->once = reader_take_bytes(reader, LIMIT_ONCE_KEY_BYTES);
        is_valid = out->once.bytes > 0;
    }
    if (is_valid && fields == BRANCHES_FIELDS_MAX) {
        out->is_patient = reader_take_u64(reader, 1) == 1;
        is_valid = out->is_patient;
    }
    reader->has_failed = reader->has_failed || !is_valid;
}

static bool take_user(struct reader *reader, bool has_generation, struct command *out)
{
    out->user = reader_take_u64(reader, UINT64_MAX);
    if (has_generation) {
        out->generation = (uint32_t)reader_take_u64(reader, UINT32_MAX);
    }
    out->is_root = !has_generation && out->user == 0;
    return !has_generation || out->generation != 0;
}

bool command_unpack(struct reader *reader, struct command *out_command)
{
    uint32_t fields = reader_take_array(reader, 1, COMMAND_FIELDS + SESSION_FIELDS);
    bool has_generation = fields == USER_FIELDS + 1;
    bool has_user =
        (fields == USER_FIELDS || has_generation) && reader_is_at_array(reader);
    *out_command = (struct command){};
    if (has_user) {
        fields = reader_take_array(reader, 1, COMMAND_FIELDS + SESSION_FIELDS);
    }
    if (fields > BRANCHES_FIELDS_MAX) {
        take_plain(reader, fields, out_command);
    } else {
        take_branches(reader, fields, out_command);
    }
    if ((has_user && !take_user(reader, has_generation, out_command)) ||
        !is_for_log(out_command)) {
        reader->has_failed = true;
    }
    return !reader->has_failed;
}

void batch_start(struct batch_builder *builder)
{
    builder->bytes.bytes = 0;
    builder->command_count = 0;
    (void)buffer_extend(&builder->bytes, BATCH_HEAD_BYTES);
}

void batch_append(struct batch_builder *builder,
                  const struct command_origin *origin,
                  struct cs_view packed_command)
{
    CHECK(builder->bytes.bytes >= BATCH_HEAD_BYTES);
    CHECK(builder->command_count < LIMIT_BATCH_COMMANDS);
    CHECK(origin->member_index < PAXOS_MEMBERS_MAX);
    uint8_t *to = buffer_reserve(&builder->bytes,
                                 BATCH_ELEMENT_HEAD_BYTES_MAX + packed_command.bytes);
    to = writer_store_array(to, ELEMENT_FIELDS);
    to = writer_store_u64(to, origin->member_index);
    to = writer_store_u64(to, origin->boot);
    to = writer_store_u64(to, origin->request_id);
    writer_commit(&builder->bytes, store_view(to, packed_command));
    builder->command_count += 1;
}

size_t batch_bytes_after(const struct batch_builder *builder, size_t packed_command_bytes)
{
    return builder->bytes.bytes + BATCH_ELEMENT_HEAD_BYTES_MAX + packed_command_bytes;
}

struct cs_view batch_seal(struct batch_builder *builder)
{
    CHECK(builder->bytes.bytes >= BATCH_HEAD_BYTES);
    uint8_t *head = builder->bytes.data;
    head[0] = BATCH_HEAD_FORM;
    head[1] = (uint8_t)(builder->command_count >> 24);
    head[2] = (uint8_t)(builder->command_count >> 16);
    head[3] = (uint8_t)(builder->command_count >> 8);
    head[4] = (uint8_t)builder->command_count;
    return view_of_buffer(&builder->bytes);
}

void batch_fini(struct batch_builder *builder)
{
    buffer_fini(&builder->bytes);
    builder->command_count = 0;
}

bool batch_open(struct cs_view payload, struct reader *out_reader, uint32_t *out_count)
{
    *out_count = 0;
    *out_reader = reader_over(payload, true);
    if (payload.bytes < BATCH_HEAD_BYTES || payload.data[0] != BATCH_HEAD_FORM) {
        out_reader->has_failed = true;
        return false;
    }
    // A strict reader would refuse the fixed width for a small count.
    out_reader->is_strict = false;
    *out_count = reader_take_array(out_reader, 0, LIMIT_BATCH_COMMANDS);
    out_reader->is_strict = true;
    return !out_reader->has_failed;
}

bool batch_take(struct reader *reader,
                struct command_origin *out_origin,
                struct command *out_command)
{
    (void)reader_take_array(reader, ELEMENT_FIELDS, ELEMENT_FIELDS);
    out_origin->member_index = (uint32_t)reader_take_u64(reader, PAXOS_MEMBERS_MAX - 1);
    out_origin->boot = reader_take_u64(reader, UINT64_MAX);
    out_origin->request_id = reader_take_u64(reader, UINT64_MAX);
    return command_unpack(reader, out_command);
}

void level_pack(struct cs_buffer *out, uint32_t level)
{
    CHECK(level > LEVEL_FIRST);
    writer_put_u64(out, level);
}

bool level_unpack(struct cs_view payload, uint32_t *out_level)
{
    struct reader reader = reader_over(payload, true);
    uint32_t level = (uint32_t)reader_take_u64(&reader, UINT32_MAX);
    *out_level = reader_end(&reader) && level > LEVEL_FIRST ? level : 0;
    return *out_level != 0;
}

void jump_pack(struct cs_buffer *out, struct jump jump)
{
    CHECK(jump.revision > 0 && jump.revision <= INT64_MAX);
    writer_put_array(out, jump.credentials != 0 ? 2 : 1);
    writer_put_u64(out, jump.revision);
    if (jump.credentials != 0) {
        writer_put_u64(out, jump.credentials);
    }
}

bool jump_unpack(struct cs_view payload, struct jump *out_jump)
{
    struct reader reader = reader_over(payload, true);
    const bool suspends = reader_take_array(&reader, 1, 2) == 2;
    const uint64_t revision = reader_take_u64(&reader, INT64_MAX);
    const uint64_t credentials = suspends ? reader_take_u64(&reader, 2) : 0;
    const bool is_jump =
        reader_end(&reader) && revision != 0 && suspends == (credentials != 0);
    *out_jump =
        is_jump ? (struct jump){revision, (uint32_t)credentials} : (struct jump){};
    return is_jump;
}

void capacity_pack(struct cs_buffer *out, uint64_t bytes)
{
    CHECK(bytes > 0 && bytes <= INT64_MAX);
    writer_put_array(out, 2);
    writer_put_u64(out, 0);
    writer_put_u64(out, bytes);
}

bool capacity_unpack(struct cs_view payload, uint64_t *out_bytes)
{
    struct reader reader = reader_over(payload, true);
    (void)reader_take_array(&reader, 2, 2);
    (void)reader_take_u64(&reader, 0);
    uint64_t bytes = reader_take_u64(&reader, INT64_MAX);
    *out_bytes = reader_end(&reader) ? bytes : 0;
    return *out_bytes != 0;
}
