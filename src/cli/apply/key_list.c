#include "cli/apply/key_list.h"

#include "base/alloc.h"
#include "base/log.h"
#include "cli/console.h"
#include "cli/deliver/mirror.h"
#include "client/request.h"

#include <stdlib.h>

bool key_list_add(struct key_list *list, struct cs_view prefix, struct kv_item item)
{
    const size_t key_bytes = prefix.bytes + item.key.bytes;
    const size_t bytes = key_bytes + item.value.bytes + item.owner.bytes;
    uint8_t *key = alloc_bytes(bytes + 1);
    uint8_t *value = store_view(store_view(key, prefix), item.key);
    uint8_t *owner = store_view(value, item.value);
    (void)store_view(owner, item.owner);
    item.key = view_of(key, key_bytes);
    item.value.data = value;
    item.owner.data = owner;
    list->items = alloc_room(list->items, list->count, &list->capacity, sizeof item);
    list->items[list->count++] = item;
    list->bytes += bytes;
    return list->count <= MIRROR_KEYS_MAX && list->bytes <= MIRROR_BYTES_MAX;
}

static int compare_items(const void *left, const void *right)
{
    return view_compare(((const struct kv_item *)left)->key,
                        ((const struct kv_item *)right)->key);
}

void key_list_sort(struct key_list *list)
{
    if (list->count > 0) {
        qsort(list->items, list->count, sizeof *list->items, compare_items);
    }
}

void key_list_fini(struct key_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        // NOLINTNEXTLINE(performance-no-int-to-ptr): the list owns the bytes of the view
        free((void *)(uintptr_t)list->items[i].key.data);
    }
    free(list->items);
    *list = (struct key_list){};
}

size_t key_list_seek(const struct key_list *list, struct cs_view key)
{
    size_t low = 0;
    for (size_t high = list->count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (view_compare(list->items[middle].key, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct kv_item *key_list_find(const struct key_list *list, struct cs_view key)
{
    const size_t index = key_list_seek(list, key);
    return index < list->count && view_compare(list->items[index].key, key) == 0
               ? &list->items[index]
               : nullptr;
}

static const struct kv_item *find_unmatched(const struct key_list *list,
                                            const struct key_list *other)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct kv_item *item = &list->items[i];
        const struct kv_item *match = key_list_find(other, item->key);
        if (!key_list_is_temporary(item) &&
            (match == nullptr || key_list_is_temporary(match) ||
             match->modified_revision != item->modified_revision)) {
            return item;
        }
    }
    return nullptr;
}

const struct kv_item *key_list_find_change(const struct key_list *old,
                                           const struct key_list *current)
{
    const struct kv_item *item = find_unmatched(old, current);
    return item != nullptr ? item : find_unmatched(current, old);
}

/* ---- listing ---- */

static bool add_page(struct key_list *list, const struct consens_answer *page)
{
    bool fits = true;
    list->revision = page->revision;
    for (uint32_t i = 0; fits && i < page->item_count; i++) {
        const struct consens_item *item = page->items[i];
        fits = key_list_add(
            list, view_of(nullptr, 0),
            (struct kv_item){.key = view_of(item->key, item->key_bytes),
                             .value = view_of(item->value, item->value_bytes),
                             .modified_revision = item->item_revision,
                             .ttl_ms = item->ttl_ms,
                             .owner = view_of(item->owner, item->owner_bytes),
                             .lease = item->lease});
    }
    return fits;
}

int key_list_read(struct key_list *list,
                  const struct remote *remote,
                  struct cluster_query *cluster,
                  struct key_list_query query)
{
    consens_request_t *request = consens_request_list(query.prefix, strlen(query.prefix));
    (void)remote_set_options(remote, request);
    request_set_option(request, OPTION_LEASES, (struct option_value){});
    request->base.past.revision = query.revision;
    if (!query.wants_values) {
        consens_request_set_keys_only(request);
    }
    key_list_fini(list);
    int code = CLI_OK;
    for (bool has_more = true; code == CLI_OK && has_more;) {
        consens_future_t *future = consens_send(cluster->client, request);
        if (consens_future_get(future)->code == CONSENS_CHANGES_LOST) {
            (void)cluster_query_ask(cluster, request, cluster_query_is_readable, &future,
                                    &(struct endpoint){});
        }
        const struct consens_answer *page = consens_future_get(future);
        code = remote_check(remote, page);
        if (code == CLI_OK && !add_page(list, page)) {
            log_message(
                "consens %s: \"%s\" has " KEY_LIST_TOO_LARGE ". Choose a longer prefix",
                remote->command, console_show_key(view_of_text(query.prefix)).text);
            code = CLI_USAGE;
        }
        has_more = consens_request_next_page(request, page);
        consens_future_destroy(&future);
    }
    consens_request_destroy(&request);
    return code;
}
