/*
 * etcd_gateway.c - the codec for etcd's JSON gateway, which has keys and values in base64 and
 * numbers as strings. It does not support --check, because the response to a put does not say
 * whether the key was created.
 */
#include "loadtest/drivers/http.h"

#include "loadtest/drivers/message.h"

#include <openssl/evp.h>

static void append_base64(struct cs_buffer *out, const uint8_t *bytes, size_t count)
{
    uint8_t *to = buffer_reserve(out, (count + 2) / 3 * 4 + 1); // with a NUL
    out->bytes += (size_t)EVP_EncodeBlock(to, bytes, (int)count);
}

static void append_value(struct cs_buffer *out, const struct driver_operation *operation)
{
    struct cs_buffer value = {};
    driver_write_value(buffer_extend(&value, operation->value_bytes), operation->value,
                       operation->value_bytes);
    http_append_text(out, "\",\"value\":\"");
    append_base64(out, value.data, value.bytes);
    buffer_fini(&value);
}

static void pack_request(struct cs_buffer *out,
                         const struct driver_operation *operation,
                         const char *prefix,
                         const char *authority)
{
    static const char *const methods[] = {"put", "range", "range", "deleterange", "put"};
    char key[MESSAGE_KEY_BYTES_MAX];
    size_t key_bytes = message_format_key(key, prefix, operation->key);
    bool has_value = operation->kind == OPERATION_PUT;
    bool is_local = operation->kind == OPERATION_LOCAL;
    size_t body_bytes = strlen("{\"key\":\"\"}") + (key_bytes + 2) / 3 * 4;
    if (has_value) {
        body_bytes +=
            strlen(",\"value\":\"\"") + ((size_t)operation->value_bytes + 2) / 3 * 4;
    }
    body_bytes += is_local ? strlen(",\"serializable\":true") : 0;
    http_append_text(out, "POST /v3/kv/");
    http_append_text(out, methods[operation->kind]);
    http_append_text(out, " HTTP/1.1\r\nHost: ");
    http_append_text(out, authority);
    http_append_text(out, "\r\nContent-Length: ");
    http_append_number(out, body_bytes);
    http_append_text(out, "\r\n\r\n{\"key\":\"");
    append_base64(out, (const uint8_t *)key, key_bytes);
    if (has_value) {
        append_value(out, operation);
    }
    http_append_text(out, is_local ? "\",\"serializable\":true}" : "\"}");
}

static bool has_text(struct cs_view body, const char *text)
{
    size_t bytes = strlen(text);
    for (size_t at = 0; at + bytes <= body.bytes; at++) {
        if (memcmp(body.data + at, text, bytes) == 0) {
            return true;
        }
    }
    return false;
}

static void unpack_response(const struct http_response *response,
                            struct driver_operation *operation)
{
    bool is_read = operation->kind == OPERATION_GET || operation->kind == OPERATION_LOCAL;
    operation->revision = UINT64_MAX;
    operation->version = UINT64_MAX;
    if (response->status != 200 || !has_text(response->body, "\"revision\":")) {
        operation->result = response->status == 200 ? (uint32_t)DRIVER_GARBLED
                                                    : http_result_of(response->status);
    } else if (is_read) {
        operation->result = has_text(response->body, "\"kvs\":") ? CS_OK : CS_NOT_FOUND;
    } else if (operation->kind == OPERATION_DELETE) {
        operation->result =
            has_text(response->body, "\"deleted\":") ? CS_DELETED : CS_NOT_FOUND;
    } else {
        operation->result = CS_UPDATED;
    }
}

const struct http_codec http_etcd = {.pack_request = pack_request,
                                     .unpack_response = unpack_response};
