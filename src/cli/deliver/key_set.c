#include "cli/deliver/key_set.h"

struct head { // precedes the name and the value
    uint32_t name_bytes;
    uint32_t value_bytes;
    uint64_t created_revision;
};

void key_set_append(struct key_set *set, const struct key_set_pair *pair)
{
    const struct head head = {.name_bytes = (uint32_t)pair->name.bytes,
                              .value_bytes = (uint32_t)pair->value.bytes,
                              .created_revision = pair->created_revision};
    buffer_append(&set->pairs, &head, sizeof head);
    buffer_append(&set->pairs, pair->name.data, pair->name.bytes);
    buffer_append(&set->pairs, pair->value.data, pair->value.bytes);
    set->count++;
}

bool key_set_take(struct cs_view *rest, struct key_set_pair *out_pair)
{
    struct head head;
    if (rest->bytes == 0) {
        return false;
    }
    memcpy(&head, rest->data, sizeof head);
    const uint8_t *name = rest->data + sizeof head;
    size_t bytes = sizeof head + head.name_bytes + head.value_bytes;
    *out_pair = (struct key_set_pair){
        .name = view_of(name, head.name_bytes),
        .value = view_of(name + head.name_bytes, head.value_bytes),
        .created_revision = head.created_revision,
    };
    *rest = view_of(rest->data + bytes, rest->bytes - bytes);
    return true;
}

bool key_set_names_folder(struct cs_view name)
{
    return name.bytes == 0 || name.data[name.bytes - 1] == '/';
}

bool key_set_is_empty(const struct key_set *set)
{
    struct key_set_pair pair;
    for (struct cs_view rest = view_of_buffer(&set->pairs); key_set_take(&rest, &pair);) {
        if (pair.value.bytes > 0 || !key_set_names_folder(pair.name)) {
            return false;
        }
    }
    return true;
}

void key_set_fini(struct key_set *set)
{
    buffer_fini(&set->pairs);
    *set = (struct key_set){};
}
