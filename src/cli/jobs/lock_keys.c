#include "cli/jobs/lock_keys.h"

#include "base/extremes.h"
#include "base/text.h"
#include "cli/console.h"
#include "client/request.h"
#include "protocol/api/lock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { NUMBER_BYTES = 24, LEASE_DIGITS_MAX = 16, PAGE_KEYS = 1000 };

void lock_keys_init(struct lock_keys *keys, const char *name, uint64_t ttl_ms)
{
    *keys = (struct lock_keys){.name = name, .ttl_ms = ttl_ms};
    text_append(&keys->marker, name);
    text_append(&keys->marker, "/" LOCK_MARKER);
    keys->prefix = view_of(keys->marker.data, strlen(name) + 1);
}

void lock_keys_fini(struct lock_keys *keys)
{
    buffer_fini(&keys->marker);
}

/* ---- writes ------------------------------------------------------------------------- */

/* Destroys both operations. */
static consens_request_t *combine(consens_request_t *first, consens_request_t *second)
{
    consens_request_t *txn = consens_request_txn();
    consens_txn_then(txn, first);
    consens_txn_then(txn, second);
    consens_request_destroy(&first);
    consens_request_destroy(&second);
    return txn;
}

consens_request_t *lock_keys_request_marker(const struct lock_keys *keys)
{
    char ttl[NUMBER_BYTES];
    (void)snprintf(ttl, sizeof ttl, "%" PRIu64, keys->ttl_ms);
    consens_request_t *put =
        consens_request_put(keys->marker.data, keys->marker.bytes, ttl, strlen(ttl));
    consens_request_set_owner(put, keys->name, strlen(keys->name));
    return put;
}

consens_request_t *lock_keys_request_grant(const struct lock_keys *keys,
                                           const char *holder)
{
    size_t bytes = strlen(keys->name);
    consens_request_t *put =
        consens_request_put(keys->name, bytes, holder, strlen(holder));
    consens_request_set_ttl(put, keys->ttl_ms);
    consens_request_t *txn = combine(put, lock_keys_request_marker(keys));
    consens_txn_if(txn, CONSENS_KEY_VERSION, keys->name, bytes, CONSENS_EQUAL, 0);
    return txn;
}

consens_request_t *lock_keys_request_release(const struct lock_keys *keys)
{
    consens_request_t *touch =
        consens_request_touch(keys->marker.data, keys->marker.bytes);
    consens_request_set_ttl(touch, keys->ttl_ms);
    return combine(touch, consens_request_delete(keys->name, strlen(keys->name)));
}

/* ---- contenders --------------------------------------------------------------------- */

consens_request_t *lock_keys_request_contenders(const struct lock_keys *keys)
{
    consens_request_t *list = consens_request_list(keys->prefix.data, keys->prefix.bytes);
    consens_request_set_keys_only(list);
    consens_request_set_delimiter(list, '/');
    consens_request_set_limit(list, PAGE_KEYS);
    request_set_option(list, OPTION_LEASES, (struct option_value){0});
    return list;
}

static bool is_marker(const struct lock_keys *keys, const struct consens_item *item)
{
    return view_compare(view_of(item->key, item->key_bytes),
                        view_of_buffer(&keys->marker)) == 0;
}

/* etcd's clients append the id of their lease in hexadecimal, a negative one with a sign. */
static bool has_lease_name(const struct lock_keys *keys, const struct consens_item *item)
{
    const char *key = item->key; // a zero byte follows it
    size_t at = smaller(keys->prefix.bytes, item->key_bytes);
    at += key[at] == '-';
    size_t digits = strspn(key + at, "0123456789abcdef");
    return digits > 0 && digits <= LEASE_DIGITS_MAX && at + digits == item->key_bytes;
}

void lock_keys_note_page(const struct lock_keys *keys,
                         const struct consens_answer *page,
                         struct lock_contenders *contenders)
{
    contenders->grace_ms = larger(contenders->grace_ms, page->grace_ms);
    for (uint32_t i = 0; i < page->item_count; i++) {
        const struct consens_item *item = page->items[i];
        if (is_marker(keys, item)) {
            contenders->marker_created = item->created_revision;
        } else if (item->lease != 0 && has_lease_name(keys, item) &&
                   (contenders->oldest_created == 0 ||
                    item->created_revision < contenders->oldest_created)) {
            contenders->oldest_created = item->created_revision;
            (void)error_set(&contenders->oldest, "%s",
                            console_show_key(view_of(item->key, item->key_bytes)).text);
        }
    }
}

bool lock_keys_has_contender(const struct lock_contenders *contenders)
{
    return contenders->oldest_created != 0 &&
           contenders->oldest_created < contenders->marker_created;
}

bool lock_keys_may_compete(const struct lock_keys *keys, const struct consens_item *item)
{
    return is_marker(keys, item) || has_lease_name(keys, item);
}
