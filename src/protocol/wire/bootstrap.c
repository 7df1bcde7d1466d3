#include "protocol/wire/bootstrap.h"

#include "base/json.h"
#include "base/text.h"
#include "protocol/wire/in_json.h"

#include <jansson.h>
#include <stddef.h>
#include <string.h>

enum type { TYPE_TEXT, TYPE_FLAG, TYPE_NUMBER };

struct field {
    const char *name; // NULL ends a table
    size_t offset;
    size_t bytes;
    enum type type;
};

// clang-format off
#define FIELD(owner, name)                                                               \
    {#name, offsetof(struct owner, name), sizeof (struct owner){}.name,                  \
     _Generic((struct owner){}.name,                                                     \
              char *: TYPE_TEXT, bool: TYPE_FLAG, uint64_t: TYPE_NUMBER)}
// clang-format on
#define OF_ORDER(name)  FIELD(bootstrap_order, name)
#define OF_REPORT(name) FIELD(bootstrap_report, name)

static const struct field ORDER[] = {
    OF_ORDER(kind),
    OF_ORDER(jump),
    OF_ORDER(bytes),
    OF_ORDER(source),
    OF_ORDER(accepts_database),
    OF_ORDER(survivor),
    OF_ORDER(cluster),
    OF_ORDER(given_up),
    OF_ORDER(is_question),
    OF_ORDER(offset),
    {},
};

static const struct field REPORT[] = {
    OF_REPORT(name),
    OF_REPORT(founders),
    OF_REPORT(endpoints),
    OF_REPORT(is_founder),
    OF_REPORT(later),
    OF_REPORT(later_endpoints),
    OF_REPORT(state_bytes_max),
    OF_REPORT(is_limit_of_disk),
    OF_REPORT(is_taken),
    OF_REPORT(cluster),
    OF_REPORT(source),
    OF_REPORT(is_recovered),
    OF_REPORT(has_quorum),
    OF_REPORT(is_ready),
    OF_REPORT(is_learner),
    OF_REPORT(has_suspended),
    OF_REPORT(is_busy),
    OF_REPORT(received),
    OF_REPORT(part_bytes),
    OF_REPORT(is_refused),
    OF_REPORT(reason),
    {},
};

static void pack(const struct field *fields, const void *message, struct cs_buffer *out)
{
    struct json json = json_open_line(out);
    for (const struct field *field = fields; field->name != nullptr; field++) {
        const void *at = (const char *)message + field->offset;
        if (field->type == TYPE_TEXT) {
            json_put_text(&json, field->name, at);
        } else if (field->type == TYPE_FLAG) {
            json_put_bool(&json, field->name, *(const bool *)at);
        } else {
            json_put_u64(&json, field->name, *(const uint64_t *)at);
        }
    }
    json_close_line(&json);
}

static bool unpack_field(const struct field *field, const json_t *value, void *at)
{
    if (field->type == TYPE_FLAG) {
        *(bool *)at = json_is_true(value);
        return json_is_boolean(value);
    }
    if (field->type == TYPE_NUMBER) {
        *(uint64_t *)at = (uint64_t)json_integer_value(value);
        return json_is_integer(value) && json_integer_value(value) >= 0;
    }
    const struct cs_view text = in_json_view(value);
    if (!json_is_string(value) || text.bytes >= field->bytes ||
        strlen(json_string_value(value)) != text.bytes) {
        return false;
    }
    (void)store_view(at, text);
    return true;
}

static bool unpack(const struct field *fields, struct cs_view text, void *out)
{
    json_t *object = in_json_load(text);
    bool is_valid = json_is_object(object);
    for (const struct field *field = fields; is_valid && field->name != nullptr;
         field++) {
        const json_t *value = json_object_get(object, field->name);
        is_valid =
            value == nullptr || unpack_field(field, value, (char *)out + field->offset);
    }
    json_decref(object);
    return is_valid;
}

void bootstrap_pack_order(const struct bootstrap_order *order, struct cs_buffer *out)
{
    pack(ORDER, order, out);
}

void bootstrap_pack_report(const struct bootstrap_report *report, struct cs_buffer *out)
{
    pack(REPORT, report, out);
}

bool bootstrap_unpack_order(struct cs_view text, struct bootstrap_order *out)
{
    memset(out, 0, sizeof *out);
    return unpack(ORDER, text, out) && out->kind >= BOOTSTRAP_FOUND &&
           out->kind <= BOOTSTRAP_RECOVER;
}

bool bootstrap_unpack_report(struct cs_view text, struct bootstrap_report *out)
{
    memset(out, 0, sizeof *out);
    return unpack(REPORT, text, out);
}

bool bootstrap_lists(const char *list, const char *name)
{
    for (const char *at = list; *at != '\0';) {
        size_t bytes = strcspn(at, ",");
        if (bytes > 0 && view_is_text(view_of(at, bytes), name)) {
            return true;
        }
        at += bytes + (at[bytes] == ',');
    }
    return false;
}
