#include "cli/json.h"

#include "base/utf8.h"
#include "wire/in_json.h"

#include <stdio.h>

static void say(struct json *json, const char *text)
{
    buffer_append(&json->out, text, strlen(text));
}

static void start_field(struct json *json, const char *name, const char *suffix)
{
    say(json, json->out.bytes > 1 ? ",\"" : "\"");
    say(json, name);
    say(json, suffix);
    say(json, "\":");
}

void json_begin(struct json *json)
{
    json->out.bytes = 0;
    say(json, "{");
}

static bool is_utf8(struct cs_view bytes)
{
    size_t at = 0;
    while (at < bytes.bytes) {
        size_t step = utf8_character_bytes(view_of(bytes.data + at, bytes.bytes - at));
        if (step == 0) {
            return false;
        }
        at += step;
    }
    return true;
}

static void say_base64(struct json *json, struct cs_view bytes)
{
    static const char digits[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    say(json, "\"");
    for (size_t at = 0; at < bytes.bytes; at += 3) {
        size_t left = bytes.bytes - at;
        uint32_t group = (uint32_t)bytes.data[at] << 16;
        group |= left > 1 ? (uint32_t)bytes.data[at + 1] << 8 : 0;
        group |= left > 2 ? bytes.data[at + 2] : 0U;
        char text[] = {digits[group >> 18], digits[group >> 12 & 63],
                       left > 1 ? digits[group >> 6 & 63] : '=',
                       left > 2 ? digits[group & 63] : '='};
        buffer_append(&json->out, text, sizeof text);
    }
    say(json, "\"");
}

void json_bytes(struct json *json, const char *name, struct cs_view bytes)
{
    if (is_utf8(bytes)) {
        start_field(json, name, "");
        in_json_put(&json->out, bytes);
    } else {
        start_field(json, name, "_base64");
        say_base64(json, bytes);
    }
}

void json_text(struct json *json, const char *name, const char *text)
{
    json_bytes(json, name, view_of_text(text));
}

void json_number(struct json *json, const char *name, uint64_t number)
{
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%llu", (unsigned long long)number);
    start_field(json, name, "");
    say(json, digits);
}

void json_bool(struct json *json, const char *name, bool value)
{
    start_field(json, name, "");
    say(json, value ? "true" : "false");
}

void json_raw(struct json *json, const char *name, struct cs_view bytes)
{
    start_field(json, name, "");
    buffer_append(&json->out, bytes.data, bytes.bytes);
}

bool json_end(struct json *json)
{
    say(json, "}\n");
    bool is_written =
        fwrite(json->out.data, 1, json->out.bytes, stdout) == json->out.bytes;
    return fflush(stdout) == 0 && is_written;
}
