/*
 * message.c - packs msgpack requests and unpacks their responses.
 *
 *   request  [id, op, key, value?, {option}?]
 *   response [id, code, revision, item_revision, created_revision, version, value|nil, info|nil]
 *
 * A value is generated in its message, to save CPU time, which the load shares with the servers.
 */
#include "loadtest/drivers/message.h"

#include "protocol/wire/client_request.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

enum {
    RESPONSE_FIELDS = 8,
    CODE_BYTES_MAX = 64,
    REQUEST_BYTES_MAX = MESSAGE_KEY_BYTES_MAX + 64, // without its value
};

size_t
message_format_key(char out_key[MESSAGE_KEY_BYTES_MAX], const char *prefix, uint64_t key)
{
    enum { DIGITS_MIN = 8 };
    char digits[20];
    size_t count = 0;
    while (key > 0 || count < DIGITS_MIN) {
        digits[count++] = (char)('0' + key % 10);
        key /= 10;
    }
    size_t bytes = 0;
    while (prefix[bytes] != '\0') {
        out_key[bytes] = prefix[bytes];
        bytes++;
    }
    while (count > 0) {
        out_key[bytes++] = digits[--count];
    }
    return bytes;
}

void message_pack_batch(struct cs_buffer *out, uint32_t count)
{
    writer_put_array(out, count);
}

static void put_option(struct cs_buffer *out, const struct driver_operation *operation)
{
    struct writer_map map = writer_start_map(out);
    if (operation->kind == OPERATION_LOCAL) {
        writer_put_key(&map, "consistency");
        writer_put_word(out, "local");
    } else if (operation->condition_revision == 0) {
        writer_put_true(&map, "if_absent");
    } else {
        writer_put_number(&map, "if_revision", operation->condition_revision);
    }
    writer_end_map(&map);
}

void message_pack_request(struct cs_buffer *out,
                          uint64_t id,
                          const struct driver_operation *operation,
                          const char *prefix)
{
    static const char *const names[] = {"put", "get", "get", "delete", "put"};
    enum operation_kind kind = operation->kind;
    bool has_value = kind == OPERATION_PUT || kind == OPERATION_CAS;
    bool has_option = kind == OPERATION_LOCAL || kind == OPERATION_CAS;
    char key[MESSAGE_KEY_BYTES_MAX];
    const size_t key_bytes = message_format_key(key, prefix, operation->key);
    uint8_t *to = buffer_reserve(out, (size_t)REQUEST_BYTES_MAX + operation->value_bytes);
    to = writer_store_u64(writer_store_array(to, 3U + has_value + has_option), id);
    to = writer_store_word(to, view_of_text(names[kind]));
    to = writer_store_bytes(to, view_of(key, key_bytes));
    if (has_value) {
        to = writer_store_bytes_head(to, operation->value_bytes);
        driver_write_value(to, operation->value, operation->value_bytes);
        to += operation->value_bytes;
    }
    writer_commit(out, to);
    if (has_option) {
        put_option(out, operation);
    }
}

bool message_open(struct cs_view bytes, struct message_responses *out_responses)
{
    struct reader reader = reader_over(bytes, false);
    struct reader probe = reader;
    (void)reader_take_array(&probe, 1, CLIENT_BATCH_REQUESTS_MAX);
    *out_responses = (struct message_responses){.bytes = bytes, .count = 1};
    if (reader_is_at_array(&probe)) {
        out_responses->count = reader_take_array(&reader, 1, CLIENT_BATCH_REQUESTS_MAX);
        out_responses->at = reader.at;
    }
    return !probe.has_failed;
}

static uint32_t take_code(struct reader *reader)
{
    struct cs_view name = reader_take_bytes(reader, CODE_BYTES_MAX);
    for (uint32_t i = 0; i < CS_STATUS_COUNT && !reader->has_failed; i++) {
        if (view_is_text(name, status_word((enum cs_status)i))) {
            return i;
        }
    }
    return DRIVER_GARBLED;
}

bool message_unpack_response(struct message_responses *responses,
                             uint64_t *out_id,
                             struct driver_operation *out_response)
{
    struct reader reader = reader_over(responses->bytes, false);
    reader.at = responses->at;
    (void)reader_take_array(&reader, RESPONSE_FIELDS, RESPONSE_FIELDS);
    *out_id = reader_take_u64(&reader, UINT64_MAX);
    out_response->result = take_code(&reader);
    out_response->revision = reader_take_u64(&reader, UINT64_MAX);
    out_response->item_revision = reader_take_u64(&reader, UINT64_MAX);
    (void)reader_take_u64(&reader, UINT64_MAX); // created_revision
    out_response->version = reader_take_u64(&reader, UINT64_MAX);
    bool is_read =
        out_response->kind == OPERATION_GET || out_response->kind == OPERATION_LOCAL;
    if (!reader_take_nil(&reader)) {
        struct cs_view value = reader_take_bytes(&reader, SIZE_MAX);
        if (is_read && !reader.has_failed) {
            out_response->value = driver_read_value(value);
        }
    }
    if (!reader_take_nil(&reader)) {
        reader_skip(&reader); // info
    }
    responses->at = reader.at;
    return !reader.has_failed;
}
