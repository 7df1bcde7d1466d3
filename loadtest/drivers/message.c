/*
 * message.c - packs msgpack requests and unpacks their responses.
 *
 *   request  94|95|93|94 cf<id> a.<op> c4 <key> [c4|c5|c6 <value>] [81 <option>]
 *   response 98 id code revision item_revision created_revision version value|nil info|nil
 *
 * Requests bypass the general packer to save CPU time, which the load shares with the servers.
 */
#include "loadtest/drivers/message.h"

#include "wire/client_request.h"
#include "wire/reader.h"

enum {
    RESPONSE_FIELDS = 8,
    CODE_BYTES_MAX = 64,
    REQUEST_BYTES_MAX = MESSAGE_KEY_BYTES_MAX + 64, // without its value
};

/* The put_ functions write at `to`, and return the end of what they wrote. */

static uint8_t *put_big_endian(uint8_t *to, uint8_t marker, uint64_t value, size_t width)
{
    to[0] = marker;
    for (size_t i = width; i > 0; i--) {
        to[i] = (uint8_t)value;
        value >>= 8;
    }
    return to + 1 + width;
}

static uint8_t *put_text(uint8_t *to, const char *text)
{
    uint8_t *marker = to++; // a str of at most 31 bytes
    for (*marker = 0xa0; *text != '\0'; (*marker)++) {
        *to++ = (uint8_t)*text++;
    }
    return to;
}

static uint8_t *put_bin_head(uint8_t *to, size_t bytes)
{
    return bytes < 0x100     ? put_big_endian(to, 0xc4, bytes, 1)
           : bytes < 0x10000 ? put_big_endian(to, 0xc5, bytes, 2)
                             : put_big_endian(to, 0xc6, bytes, 4);
}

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
    (void)put_big_endian(buffer_extend(out, 3), 0xdc, count, 2);
}

static uint8_t *put_option(uint8_t *to, const struct driver_operation *operation)
{
    *to++ = 0x81;
    if (operation->kind == OPERATION_LOCAL) {
        return put_text(put_text(to, "consistency"), "local");
    }
    if (operation->condition_revision == 0) {
        return put_big_endian(put_text(to, "if_absent"), 0xc3, 0, 0); // true
    }
    return put_big_endian(put_text(to, "if_revision"), 0xcf,
                          operation->condition_revision, 8);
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
    uint8_t *to = buffer_extend(out, (size_t)REQUEST_BYTES_MAX + operation->value_bytes);
    *to++ = (uint8_t)(0x93 + has_value + has_option);
    to = put_text(put_big_endian(to, 0xcf, id, 8), names[kind]);
    size_t key_bytes = message_format_key((char *)to + 2, prefix, operation->key);
    to = put_big_endian(to, 0xc4, key_bytes, 1) + key_bytes;
    if (has_value) {
        to = put_bin_head(to, operation->value_bytes);
        driver_write_value(to, operation->value, operation->value_bytes);
        to += operation->value_bytes;
    }
    if (has_option) {
        to = put_option(to, operation);
    }
    out->bytes = (size_t)(to - out->data);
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
