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
 *          | 92 command user                                  one of the above; user is not 0
 *   element  94 origin_seat origin_boot request_id command
 *   batch    dd count(4, big endian) element...               the payload of a slot
 *   level    an integer from 2 on                             the payload that raises the level
 *
 * Release ab99a58 reads only the plain form, so it is used whenever it can express the write.
 * token_add and token_rm have it, too: they cannot be steps of a transaction.
 *
 * The head of a batch has a fixed width, as it is written after the elements. A batch is valid
 * iff its head has that form, count <= LIMIT_BATCH_COMMANDS, each element is valid for a strict
 * reader, and no byte follows the last.
 */
#include "wire/command.h"

#include "base/check.h"
#include "base/level.h"
#include "base/limits.h"
#include "wire/branches.h"
#include "wire/writer.h"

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
    ELEMENT_HEAD_BYTES_MAX = 1 + 1 + 9 + 9, // array, seat, boot, request_id
    // A condition and a fencing token repeat keys.
    BRANCHES_OVERHEAD_BYTES_MAX = 192 + LIMIT_KEY_BYTES,
    COMMAND_OVERHEAD_BYTES_MAX = 1 + 1 + 3 + 5 + 1 + 9 + 3 * 9 + 1 + 9,
};

_Static_assert(PAXOS_MEMBERS_MAX <= 128, "a seat packs into one byte");
_Static_assert(COMMAND_OVERHEAD_BYTES_MAX + LIMIT_KEY_BYTES + LIMIT_VALUE_BYTES <=
                   LIMIT_COMMAND_BYTES,
               "the largest command is a legal one");
_Static_assert(BATCH_HEAD_BYTES + ELEMENT_HEAD_BYTES_MAX + LIMIT_COMMAND_BYTES <=
                   LIMIT_ENTRY_BYTES,
               "the largest command fits a batch of its own");

static bool is_for_log(const struct command *command)
{
    return op_is_write(command->op.number) && command_is_valid(command);
}

bool command_is_plain(const struct command *command)
{
    const struct operation *operation = &command->op;
    if (op_changes_users(operation->number) || op_changes_etcd(operation->number)) {
        return true;
    }
    return op_is_write(operation->number) &&
           op_row_of(operation->number)->level == LEVEL_PLAIN && operation->ttl_ms == 0 &&
           operation->owner.bytes == 0 && operation->flags == 0 &&
           operation->lease == 0 && command->fence.bytes == 0 && command->once.bytes == 0;
}

static void put_session(msgpack_packer *packer, const struct command *command)
{
    writer_put_u64(packer, command->session);
    writer_put_u64(packer, command->sequence);
    writer_put_u64(packer, command->acknowledged);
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

static void pack_plain(struct cs_buffer *out, const struct command *command)
{
    msgpack_packer packer = writer_over(out);
    writer_put_array(&packer, count_plain_fields(command));
    writer_put_u64(&packer, command->op.number);
    writer_put_bytes(&packer, command->op.key);
    writer_put_bytes(&packer, command->op.value);
    writer_put_u64(&packer, command->condition);
    writer_put_u64(&packer, command->condition_revision);
    if (op_changes_etcd(command->op.number)) {
        writer_put_u64(&packer, (uint64_t)command->op.amount);
        writer_put_u64(&packer, command->op.lease);
    } else if (command->session != 0) {
        put_session(&packer, command);
    }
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

static void pack_branches(struct cs_buffer *out, const struct command *command)
{
    struct cs_buffer single = {0};
    struct cs_view branches = command->branches;
    if (command->op.number != OP_TXN) {
        pack_single(&single, command);
        branches = view_of_buffer(&single);
    }
    msgpack_packer packer = writer_over(out);
    bool has_once = command->once.bytes > 0;
    bool is_patient = has_once && command->is_patient;
    bool has_session = command->session != 0;
    writer_put_array(&packer,
                     1U + (has_once || has_session ? 1U : 0U) + (is_patient ? 1U : 0U));
    writer_put_bytes(&packer, branches);
    if (has_session) {
        writer_put_array(&packer, SESSION_FIELDS);
        put_session(&packer, command);
    } else if (has_once) {
        writer_put_bytes(&packer, command->once);
    }
    if (is_patient) {
        writer_put_u64(&packer, 1);
    }
    buffer_fini(&single);
}

void command_pack(struct cs_buffer *out, const struct command *command)
{
    CHECK(is_for_log(command));
    msgpack_packer packer = writer_over(out);
    if (command->user != 0) {
        writer_put_array(&packer, USER_FIELDS);
    }
    if (command_is_plain(command)) {
        pack_plain(out, command);
    } else {
        pack_branches(out, command);
    }
    if (command->user != 0) {
        writer_put_u64(&packer, command->user);
    }
}

size_t command_bytes_max(const struct command *command)
{
    bool has_branches = op_is_write(command->op.number) && !command_is_plain(command);
    return COMMAND_OVERHEAD_BYTES_MAX + command->op.key.bytes + command->op.value.bytes +
           command->op.owner.bytes + command->op.end.bytes + command->fence.bytes +
           command->branches.bytes + command->once.bytes +
           (has_branches ? BRANCHES_OVERHEAD_BYTES_MAX : 0);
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

bool command_unpack(struct reader *reader, struct command *out_command)
{
    uint32_t fields = reader_take_array(reader, 1, COMMAND_FIELDS + SESSION_FIELDS);
    bool has_user = fields == USER_FIELDS && reader_is_at_array(reader);
    *out_command = (struct command){0};
    if (has_user) {
        fields = reader_take_array(reader, 1, COMMAND_FIELDS + SESSION_FIELDS);
    }
    if (fields > BRANCHES_FIELDS_MAX) {
        take_plain(reader, fields, out_command);
    } else {
        take_branches(reader, fields, out_command);
    }
    out_command->user = has_user ? reader_take_u64(reader, UINT64_MAX) : 0;
    if (!is_for_log(out_command) || (has_user && out_command->user == 0)) {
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
    CHECK(origin->seat < PAXOS_MEMBERS_MAX);
    msgpack_packer packer = writer_over(&builder->bytes);
    writer_put_array(&packer, ELEMENT_FIELDS);
    writer_put_u64(&packer, origin->seat);
    writer_put_u64(&packer, origin->boot);
    writer_put_u64(&packer, origin->request_id);
    buffer_append(&builder->bytes, packed_command.data, packed_command.bytes);
    builder->command_count += 1;
}

size_t batch_bytes_after(const struct batch_builder *builder, size_t packed_command_bytes)
{
    return builder->bytes.bytes + ELEMENT_HEAD_BYTES_MAX + packed_command_bytes;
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
    out_origin->seat = (uint32_t)reader_take_u64(reader, PAXOS_MEMBERS_MAX - 1);
    out_origin->boot = reader_take_u64(reader, UINT64_MAX);
    out_origin->request_id = reader_take_u64(reader, UINT64_MAX);
    return command_unpack(reader, out_command);
}

void level_pack(struct cs_buffer *out, uint32_t level)
{
    CHECK(level > LEVEL_FIRST);
    msgpack_packer packer = writer_over(out);
    writer_put_u64(&packer, level);
}

bool level_unpack(struct cs_view payload, uint32_t *out_level)
{
    struct reader reader = reader_over(payload, true);
    uint32_t level = (uint32_t)reader_take_u64(&reader, UINT32_MAX);
    *out_level = reader_end(&reader) && level > LEVEL_FIRST ? level : 0;
    return *out_level != 0;
}
