#include "protocol/wire/arguments.h"

enum { VALUE_BYTES_MAX = 1 + 3 * WRITER_U64_BYTES_MAX }; // of an option, without its text

void arguments_pack(struct cs_buffer *out, const struct command *command)
{
    const struct operation *operation = &command->op;
    const struct op_row *row = op_row_of(operation->number);
    uint8_t *to = buffer_reserve(out, WRITER_WORD_BYTES_MAX + 2 * WRITER_HEAD_BYTES_MAX +
                                          operation->key.bytes + operation->value.bytes);
    to = writer_store_word(to, view_of_text(row->word));
    if ((row->takes & TAKES_KEY) != 0) {
        to = writer_store_bytes(to, operation->key);
    }
    if ((row->takes & TAKES_VALUE) != 0) {
        to = writer_store_bytes(to, operation->value);
    }
    writer_commit(out, to);
    if ((row->takes & TAKES_AMOUNT) != 0) {
        writer_put_i64(out, operation->amount);
    } else if ((row->takes & TAKES_BRANCHES) != 0) { // packed already
        buffer_append(out, command->branches.data, command->branches.bytes);
    }
}

static uint8_t *store_value(uint8_t *to,
                            enum option_id id,
                            enum option_form form,
                            const struct option_value *value)
{
    switch (form) {
    case FORM_FLAG:
        return writer_store_bool(to, true);
    case FORM_NUMBER:
    case FORM_DURATION:
        break;
    case FORM_TEXT: // a word of the protocol, or bytes of the client
        return id == OPTION_CONSISTENCY ? writer_store_word(to, value->text)
                                        : writer_store_bytes(to, value->text);
    case FORM_FENCE:
        to = writer_store_bytes(writer_store_array(to, 2), value->text);
        break;
    case FORM_SESSION:
        to = writer_store_u64(writer_store_array(to, 3), value->number);
        to = writer_store_u64(to, value->sequence);
        return writer_store_u64(to, value->acknowledged);
    }
    return writer_store_u64(to, value->number);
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
        const struct option_row *row = option_row_of(id);
        uint8_t *to =
            writer_store_key(map, row->word, VALUE_BYTES_MAX + value.text.bytes);
        writer_commit(map->out, store_value(to, id, row->form, &value));
    }
}

struct option_value arguments_take_option(struct reader *reader, enum option_id id)
{
    struct option_value value = {};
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
