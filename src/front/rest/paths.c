#include "front/rest/paths.h"

#include "base/text.h"

static void put_encoded(struct cs_buffer *out, struct cs_view text, const char *plain)
{
    static const char hex[] = "0123456789ABCDEF";
    for (size_t i = 0; i < text.bytes; i++) {
        uint8_t byte = text.data[i];
        bool is_plain = (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
                        (byte >= '0' && byte <= '9') ||
                        (byte != 0 && strchr(plain, byte) != nullptr);
        const char escape[] = {'%', hex[byte >> 4], hex[byte & 15]};
        buffer_append(out, is_plain ? (const void *)&byte : escape, is_plain ? 1 : 3);
    }
}

static bool ends_in_slash(struct cs_view text)
{
    return text.bytes > 0 && text.data[text.bytes - 1] == '/';
}

static bool is_dots(struct cs_view part)
{
    return view_is_text(part, ".") || view_is_text(part, "..");
}

// Whether the path would name an endpoint under /-/, or be normalized by clients and proxies, which
// remove dot segments and merge slashes.
static bool is_rewritten(struct cs_view text)
{
    struct cs_view rest = text;
    struct cs_view part = {};
    bool is_changed = text.bytes >= 2 && memcmp(text.data, "-/", 2) == 0;
    while (!is_changed && text_take_part(&rest, '/', &part)) {
        is_changed = part.bytes == 0 || is_dots(part);
    }
    return is_changed;
}

void paths_put_key(struct cs_buffer *out, struct cs_view key)
{
    if (!ends_in_slash(key) && !is_rewritten(key)) {
        text_append(out, "/");
        put_encoded(out, key, "-._~:@,=/");
        return;
    }
    text_append(out, "/-/kv/");
    put_encoded(out, key, is_dots(key) ? "" : "-._~:@,=");
}

void paths_put_prefix(struct cs_buffer *out, struct cs_view prefix)
{
    if (paths_is_plain_prefix(prefix)) {
        text_append(out, "/");
        put_encoded(out, prefix, "-._~:@,=/");
        return;
    }
    text_append(out, "/?prefix=");
    paths_put_value(out, prefix);
}

bool paths_is_plain_prefix(struct cs_view prefix)
{
    return prefix.bytes == 0 || (ends_in_slash(prefix) && !is_rewritten(prefix));
}

void paths_put_option(struct cs_buffer *out, struct cs_view option)
{
    put_encoded(out, option, "-._~:@,/=%");
}

void paths_put_value(struct cs_buffer *out, struct cs_view value)
{
    put_encoded(out, value, "-._~:@,/");
}
