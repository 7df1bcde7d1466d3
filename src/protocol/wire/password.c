#include "protocol/wire/password.h"

#include "base/json.h"
#include "base/text.h"

enum { HEAD_BYTES = 2 };
static const uint8_t HEAD[HEAD_BYTES] = {PASSWORD_MARK, 'U'};

/* The bytes before the first zero. */
static struct cs_view text_of(struct cs_view bytes)
{
    return bytes.bytes == 0
               ? view_of("", 0)
               : view_of(bytes.data, strnlen((const char *)bytes.data, bytes.bytes));
}

static struct cs_view skip(struct cs_view bytes, size_t count)
{
    return count < bytes.bytes ? view_of(bytes.data + count, bytes.bytes - count)
                               : view_of("", 0);
}

static size_t used_bytes_of(struct cs_view password)
{
    return password.bytes < PASSWORD_BYTES_MAX ? password.bytes : PASSWORD_BYTES_MAX;
}

size_t password_pack(struct cs_view name,
                     struct cs_view password,
                     uint8_t out[PASSWORD_CREDENTIAL_BYTES_MAX])
{
    const struct cs_view text = text_of(password);
    if (name.bytes == 0 || name.bytes > LIMIT_USER_NAME_BYTES ||
        text_of(name).bytes != name.bytes || text.bytes != password.bytes) {
        return 0;
    }
    memcpy(out, name.data, name.bytes);
    out[name.bytes] = 0;
    memcpy(out + name.bytes + 1, text.data, used_bytes_of(text));
    return name.bytes + 1 + used_bytes_of(text);
}

size_t password_pack_prefix(struct cs_view name,
                            struct cs_view password,
                            uint8_t out[PASSWORD_PREFIX_BYTES_MAX])
{
    size_t bytes = password_pack(name, password, out + HEAD_BYTES);
    memcpy(out, HEAD, HEAD_BYTES);
    out[HEAD_BYTES + bytes] = 0;
    return bytes > 0 ? HEAD_BYTES + bytes + 1 : 0;
}

struct cs_view password_take_prefix(struct cs_view *message)
{
    struct cs_view password = {};
    if (message->bytes < HEAD_BYTES || memcmp(message->data, HEAD, HEAD_BYTES) != 0) {
        return view_of(nullptr, 0);
    }
    const struct cs_view name = password_unpack(skip(*message, HEAD_BYTES), &password);
    password = text_of(password);
    size_t bytes = HEAD_BYTES + name.bytes + 1 + password.bytes + 1;
    if (name.bytes == 0 || name.bytes > LIMIT_USER_NAME_BYTES || bytes > message->bytes) {
        return view_of(nullptr, 0);
    }
    *message = skip(*message, bytes);
    return view_of(name.data, name.bytes + 1 + used_bytes_of(password));
}

struct cs_view password_unpack(struct cs_view credential, struct cs_view *out_password)
{
    const struct cs_view name = text_of(credential);
    *out_password = skip(credential, name.bytes + 1);
    return name;
}

struct basic_credentials password_read_basic(struct cs_view field,
                                             struct cs_buffer *storage)
{
    struct cs_view scheme = {};
    (void)text_take_part(&field, ' ', &scheme);
    struct basic_credentials basic = {};
    basic.is_valid = text_equals_any_case(scheme, "Basic") &&
                     json_decode_base64(text_trim(field), storage);
    basic.password = view_of_buffer(storage);
    (void)text_take_part(&basic.password, ':', &basic.name);
    return basic;
}
