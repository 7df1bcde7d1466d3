#include "wire/arguments.h"

uint32_t arguments_count(uint32_t operation)
{
    uint32_t takes = op_row_of(operation)->takes;
    bool has_operand = (takes & (TAKES_VALUE | TAKES_AMOUNT | TAKES_BRANCHES)) != 0;
    return 1U + ((takes & TAKES_KEY) != 0 ? 1U : 0U) + (has_operand ? 1U : 0U);
}

void arguments_pack(struct cs_buffer *out, const struct command *command)
{
    const struct op_row *row = op_row_of(command->op.number);
    msgpack_packer packer = writer_over(out);
    writer_put_word(&packer, row->word);
    if ((row->takes & TAKES_KEY) != 0) {
        writer_put_bytes(&packer, command->op.key);
    }
    if ((row->takes & TAKES_VALUE) != 0) {
        writer_put_bytes(&packer, command->op.value);
    } else if ((row->takes & TAKES_AMOUNT) != 0) {
        (void)msgpack_pack_int64(&packer, command->op.amount);
    } else if ((row->takes & TAKES_BRANCHES) != 0) { // packed already
        buffer_append(out, command->branches.data, command->branches.bytes);
    }
}

static void
put_value(msgpack_packer *packer, enum option_id id, const struct option_value *value)
{
    switch (option_row_of(id)->form) {
    case FORM_FLAG:
        (void)msgpack_pack_true(packer);
        break;
    case FORM_NUMBER:
    case FORM_DURATION:
        writer_put_u64(packer, value->number);
        break;
    case FORM_TEXT:
        if (id == OPTION_CONSISTENCY) { // a word of the protocol, not bytes of the client
            (void)msgpack_pack_str_with_body(packer, value->text.data, value->text.bytes);
        } else {
            writer_put_bytes(packer, value->text);
        }
        break;
    case FORM_FENCE:
        writer_put_array(packer, 2);
        writer_put_bytes(packer, value->text);
        writer_put_u64(packer, value->number);
        break;
    case FORM_SESSION:
        writer_put_array(packer, 3);
        writer_put_u64(packer, value->number);
        writer_put_u64(packer, value->sequence);
        writer_put_u64(packer, value->acknowledged);
        break;
    }
}

void arguments_put_options(struct writer_map *map,
                           const struct request *request,
                           enum option_id first)
{
    uint64_t mask = option_mask(request) >> first << first;
    for (; mask != 0; mask &= mask - 1) {
        enum option_id id = (enum option_id)__builtin_ctzll(mask);
        struct option_value value;
        (void)option_get(id, request, &value);
        writer_put_key(map, option_row_of(id)->word);
        put_value(&map->packer, id, &value);
    }
}

struct option_value arguments_take_option(struct reader *reader, enum option_id id)
{
    struct option_value value = {0};
    switch (option_row_of(id)->form) {
    case FORM_FLAG:
        reader->has_failed = !reader_take_bool(reader) || reader->has_failed;
        break;
    case FORM_NUMBER:
    case FORM_DURATION:
        value.number = reader_take_u64(reader, UINT64_MAX);
        break;
    case FORM_TEXT:
        value.text = reader_take_bytes(reader, SIZE_MAX);
        break;
    case FORM_FENCE:
        (void)reader_take_array(reader, 2, 2);
        value.text = reader_take_bytes(reader, SIZE_MAX);
        value.number = reader_take_u64(reader, UINT64_MAX);
        break;
    case FORM_SESSION:
        (void)reader_take_array(reader, 3, 3);
        value.number = reader_take_u64(reader, UINT64_MAX);
        value.sequence = reader_take_u64(reader, UINT64_MAX);
        value.acknowledged = reader_take_u64(reader, UINT64_MAX);
        break;
    }
    return value;
}
