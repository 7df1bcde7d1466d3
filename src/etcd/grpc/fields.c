/* fields.c - picks gRPC's metadata from a request's header fields, and encodes status texts. */
#include "etcd/grpc/fields.h"

#include "base/limits.h"

enum {
    FIELD_OVERHEAD_BYTES = 32, // RFC 9113, 6.5.2
    TIMEOUT_DIGITS_MAX = 8,
    MESSAGE_BYTES_MAX = 1024, // clients accept 8 KiB of trailers
};

// grpc-timeout has up to eight digits and a unit. The result is at least 1, as 0 means no deadline.
static bool parse_timeout(struct cs_view text, uint64_t *out_ms)
{
    static const struct {
        uint8_t letter;
        uint32_t factor;
        uint32_t divisor;
    } UNITS[] = {{'H', 3600000, 1}, {'M', 60000, 1}, {'S', 1000, 1},
                 {'m', 1, 1},       {'u', 1, 1000},  {'n', 1, 1000000}};
    uint64_t number = 0;
    if (text.bytes < 2 || text.bytes > TIMEOUT_DIGITS_MAX + 1 ||
        !text_parse_u64(view_of(text.data, text.bytes - 1), &number)) {
        return false;
    }
    for (size_t i = 0; i < sizeof UNITS / sizeof UNITS[0]; i++) {
        if (UNITS[i].letter == text.data[text.bytes - 1]) {
            uint64_t ms =
                (number * UNITS[i].factor + UNITS[i].divisor - 1) / UNITS[i].divisor;
            *out_ms = ms > 0 ? ms : 1;
            return true;
        }
    }
    return false;
}

static bool is_grpc_type(struct cs_view type)
{
    return view_is_text(type, "application/grpc") ||
           view_is_text(type, "application/grpc+proto") ||
           view_begins_with(type, view_of_text("application/grpc;"));
}

static void set_token(struct header_fields *fields, struct cs_view value)
{
    fields->token.bytes = 0;
    buffer_append(&fields->token, value.data, value.bytes);
}

// Fields beyond the size limit are only counted; the stream then refuses the request.
void fields_add(struct header_fields *fields, struct cs_view name, struct cs_view value)
{
    fields->bytes += name.bytes + value.bytes + FIELD_OVERHEAD_BYTES;
    if (fields->bytes > LIMIT_GRPC_HEADER_BYTES) {
        return;
    }
    if (view_is_text(name, ":path")) {
        fields->method = etcd_method_of_grpc(value);
        if (fields->method == nullptr) {
            text_show(value, fields->unknown_path);
        }
    } else if (view_is_text(name, ":method")) {
        fields->is_post = view_is_text(value, "POST");
    } else if (view_is_text(name, "content-type")) {
        fields->is_grpc = is_grpc_type(value);
        fields->is_like_grpc = view_begins_with(value, view_of_text("application/grpc"));
    } else if (view_is_text(name, "grpc-timeout")) {
        fields->has_bad_timeout = !parse_timeout(value, &fields->timeout_ms);
    } else if (view_is_text(name, "hasleader")) {
        fields->needs_leader = view_is_text(value, "true");
    } else if (view_is_text(name, "user-agent")) {
        fields->is_java = view_begins_with(value, view_of_text("grpc-java"));
    } else if (view_is_text(name, "token") && !fields->has_token_field) {
        fields->has_token_field = true;
        set_token(fields, value);
    } else if (view_is_text(name, "authorization") && !fields->has_token_field) {
        set_token(fields, value);
    }
}

void fields_fini(struct header_fields *fields)
{
    buffer_fini(&fields->token);
}

// Percent-encodes an error's text, as the trailer grpc-message demands.
void fields_append_message(struct cs_buffer *out, const char *text)
{
    static const char DIGITS[] = "0123456789ABCDEF";
    size_t bytes = strnlen(text, MESSAGE_BYTES_MAX);
    for (size_t i = 0; i < bytes; i++) {
        uint8_t byte = (uint8_t)text[i];
        // A field value must neither begin nor end with a space.
        bool is_inner_space = byte == ' ' && i > 0 && i + 1 < bytes;
        if (is_inner_space || (byte > ' ' && byte <= '~' && byte != '%')) {
            buffer_append(out, &byte, 1);
        } else {
            const char escape[] = {'%', DIGITS[byte >> 4], DIGITS[byte & 15]};
            buffer_append(out, escape, sizeof escape);
        }
    }
}
