#include "unit/support/raft_file.h"

#include "base/check.h"
#include "unit/support/protobuf.h"

#include <stdarg.h>
#include <stdlib.h>

// NOLINTNEXTLINE(misc-no-recursion): as deep as the test's text
static const char *encode(struct cs_buffer *out, const char *text)
{
    while (*text != '\0' && *text != '}') {
        char *after = nullptr;
        uint64_t field = strtoull(text, &after, 10);
        if (after[0] == '{') {
            struct cs_buffer inner = {};
            text = encode(&inner, after + 1) + 1;
            protobuf_put_bytes(out, field, view_of_buffer(&inner));
            buffer_fini(&inner);
        } else if (after[1] == '\'') {
            size_t bytes = strcspn(after + 2, "'");
            protobuf_put_bytes(out, field, view_of(after + 2, bytes));
            text = after + 3 + bytes;
        } else {
            protobuf_put_number(out, field, strtoull(after + 1, &after, 10));
            text = after;
        }
        text += strspn(text, " ");
    }
    return text;
}

void raft_file_encode(struct cs_buffer *out, const char *text)
{
    CHECK(*encode(out, text) == '\0');
}

void raft_file_add(struct raft_file *file, uint64_t type, struct cs_view data)
{
    struct cs_buffer record = {};
    file->crc = raft_log_crc(file->crc, data);
    protobuf_put_number(&record, 1, type);
    protobuf_put_number(&record, 2, file->crc);
    if (data.bytes > 0) {
        protobuf_put_bytes(&record, 3, data);
    }
    uint64_t padding = (8 - record.bytes % 8) % 8;
    store_u64(buffer_extend(&file->bytes, 8),
              record.bytes | (padding > 0 ? (0x80 | padding) << 56 : 0));
    buffer_append(&file->bytes, record.data, record.bytes);
    memset(buffer_extend(&file->bytes, padding), 0, padding);
    buffer_fini(&record);
}

void raft_file_print(struct raft_file *file, uint64_t type, const char *format, ...)
{
    char text[4096];
    struct cs_buffer data = {};
    va_list arguments;
    va_start(arguments, format);
    CHECK(vsnprintf(text, sizeof text, format, arguments) < (int)sizeof text);
    va_end(arguments);
    raft_file_encode(&data, text);
    raft_file_add(file, type, view_of_buffer(&data));
    buffer_fini(&data);
}

void raft_file_begin(struct raft_file *file)
{
    file->bytes.bytes = 0;
    raft_file_add(file, RAFT_FILE_CRC, (struct cs_view){});
    raft_file_print(file, RAFT_FILE_IDS, "1=1 2=77");
}

void raft_file_encode_snap(struct cs_buffer *out,
                           unsigned index,
                           const char *members,
                           struct cs_view store)
{
    char metadata[256];
    struct cs_buffer snapshot = {};
    (void)snprintf(metadata, sizeof metadata, "2{1{%s} 2=%u 3=1}", members, index);
    protobuf_put_bytes(&snapshot, 1, store);
    raft_file_encode(&snapshot, metadata);
    protobuf_put_number(out, 1, raft_log_crc(0, view_of_buffer(&snapshot)));
    protobuf_put_bytes(out, 2, view_of_buffer(&snapshot));
    buffer_fini(&snapshot);
}

bool raft_file_scan(const struct raft_file *file, struct raft_log *log, bool is_last)
{
    FILE *stream = fmemopen(file->bytes.data, file->bytes.bytes, "r");
    CHECK(stream != nullptr);
    bool is_valid = raft_log_scan(log, stream, file->bytes.bytes, is_last);
    (void)fclose(stream);
    return is_valid;
}
