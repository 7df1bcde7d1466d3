#include "protocol/wire/member_list.h"

#include "base/check.h"
#include "base/text.h"
#include "protocol/wire/in_json.h"

#include <jansson.h>
#include <stdio.h>

static int append(const char *bytes, size_t count, void *out)
{
    buffer_append(out, bytes, count);
    return 0;
}

bool member_list_edit(struct cs_view list,
                      member_list_editor *edit,
                      const void *context,
                      struct cs_buffer *out)
{
    static const char *const FIELDS[] = {"url", "client", "client_secure"};
    json_t *body = in_json_load(list);
    const json_t *members = json_object_get(body, "members");
    size_t count = json_array_size(members);
    bool has_changed = false;
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < sizeof FIELDS / sizeof *FIELDS; k++) {
            json_t *value = json_object_get(json_array_get(members, i), FIELDS[k]);
            char text[MEMBER_ADDRESS_BYTES] = "";
            if (json_is_string(value)) {
                (void)snprintf(text, sizeof text, "%s", json_string_value(value));
            }
            if (text[0] != '\0' && edit(context, FIELDS[k], count, text)) {
                has_changed = json_string_set(value, text) == 0 || has_changed;
            }
        }
    }
    if (has_changed) {
        CHECK(json_dump_callback(body, append, out, JSON_COMPACT) == 0);
        text_append(out, "\n");
    }
    json_decref(body);
    return has_changed;
}
