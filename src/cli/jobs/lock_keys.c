#include "cli/jobs/lock_keys.h"

#include "base/entropy.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/console.h"
#include "client/request.h"
#include "protocol/api/lock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { ID_DIGITS = 16, PAGE_KEYS = 1000 };

/* ---- names -------------------------------------------------------------------------- */

/* Without these options, the value of NAME identifies the holder. */
static bool has_own_marker(const struct lock_keys *keys)
{
    return keys->holders_max > 0 || keys->value != nullptr;
}

size_t lock_keys_name_bytes_max(const struct lock_keys *keys)
{
    return LIMIT_KEY_BYTES - strlen("/" LOCK_MARKER) -
           (has_own_marker(keys) ? 1 + ID_DIGITS : 0);
}

void lock_keys_init(struct lock_keys *keys)
{
    text_format(&keys->marker, "%s/" LOCK_MARKER, keys->name);
    text_format(&keys->seats, "%s" LOCK_SEATS, keys->name);
    keys->prefix = view_of(keys->marker.data, strlen(keys->name) + 1);
    (void)snprintf(keys->settings, sizeof keys->settings,
                   SEMAPHORE_START "%" PRIu64 " holders, TTL %" PRIu64 " ms",
                   keys->holders_max, keys->ttl_ms);
    lock_keys_name_holder(keys);
}

void lock_keys_fini(struct lock_keys *keys)
{
    buffer_fini(&keys->marker);
    buffer_fini(&keys->seats);
    buffer_fini(&keys->own);
    buffer_fini(&keys->own_marker);
}

/* The random id is needed because containers can share a host name and a pid. */
void lock_keys_name_holder(struct lock_keys *keys)
{
    char host[HOST_BYTES] = "";
    char id[ID_DIGITS + 1];
    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(id, sizeof id, "%016" PRIx64, entropy_draw_u64());
    (void)snprintf(keys->holder, sizeof keys->holder, "%s, id %s, process %ld", host, id,
                   (long)getpid());
    keys->own.bytes = 0;
    keys->own_marker.bytes = 0;
    text_append(&keys->own, keys->name);
    if (keys->holders_max > 0) {
        text_format(&keys->own, LOCK_SEATS "%s", id);
    }
    text_format(&keys->own_marker, "%s/" LOCK_MARKER "/%s", keys->name, id);
}

/* ---- parts of transactions ---------------------------------------------------------- */

/* Destroys the operation. */
static void add(consens_request_t *txn, consens_request_t *operation)
{
    consens_txn_then(txn, operation);
    consens_request_destroy(&operation);
}

static consens_request_t *
put_lock(const struct lock_keys *keys, struct cs_view key, const char *value)
{
    consens_request_t *put =
        consens_request_put(key.data, key.bytes, value, strlen(value));
    consens_request_set_ttl(put, keys->ttl_ms);
    return put;
}

static consens_request_t *put_marker(const struct cs_buffer *marker, struct cs_view owner)
{
    consens_request_t *put = consens_request_put(marker->data, marker->bytes, "", 0);
    consens_request_set_owner(put, owner.data, owner.bytes);
    return put;
}

/* It sets the TTL, which a put may have removed. */
static consens_request_t *touch(const struct lock_keys *keys, struct cs_view key)
{
    consens_request_t *request = consens_request_touch(key.data, key.bytes);
    consens_request_set_ttl(request, keys->ttl_ms);
    return request;
}

/* A transaction that creates NAME and its marker, if NAME is absent. */
static consens_request_t *create_name(const struct lock_keys *keys, const char *value)
{
    const struct cs_view name = view_of_text(keys->name);
    consens_request_t *txn = consens_request_txn();
    consens_txn_if(txn, CONSENS_KEY_VERSION, name.data, name.bytes, CONSENS_EQUAL, 0);
    add(txn, put_lock(keys, name, value));
    add(txn, put_marker(&keys->marker, name));
    return txn;
}

/* A transaction whose first condition is that the semaphore has not ended. */
static consens_request_t *if_open(const struct lock_keys *keys)
{
    consens_request_t *txn = consens_request_txn();
    consens_txn_if(txn, CONSENS_KEY_CREATED, keys->name, strlen(keys->name),
                   CONSENS_EQUAL, keys->opened);
    return txn;
}

static void
require_fewer_seats(const struct lock_keys *keys, consens_request_t *txn, uint64_t count)
{
    consens_txn_if(txn, CONSENS_KEY_COUNT, keys->seats.data, keys->seats.bytes,
                   CONSENS_LESS, count);
}

/* ---- writes ------------------------------------------------------------------------- */

consens_request_t *lock_keys_request_opening(const struct lock_keys *keys)
{
    return create_name(keys, keys->settings);
}

consens_request_t *lock_keys_request_grant(const struct lock_keys *keys)
{
    const struct cs_view own = view_of_buffer(&keys->own);
    const char *value = keys->value != nullptr ? keys->value : keys->holder;
    consens_request_t *txn = nullptr;
    if (keys->holders_max > 0) {
        txn = if_open(keys);
        require_fewer_seats(keys, txn, keys->holders_max);
        add(txn, put_lock(keys, own, value));
        add(txn, touch(keys, view_of_text(keys->name)));
        // Another program may have created NAME as a plain key.
        add(txn, put_marker(&keys->marker, view_of_text(keys->name)));
    } else {
        txn = create_name(keys, value);
    }
    if (has_own_marker(keys)) {
        add(txn, put_marker(&keys->own_marker, own));
    }
    return txn;
}

consens_request_t *lock_keys_request_renewal(const struct lock_keys *keys)
{
    consens_request_t *name = touch(keys, view_of_text(keys->name));
    if (keys->holders_max == 0) {
        return name;
    }
    consens_request_t *txn = if_open(keys);
    add(txn, touch(keys, view_of_buffer(&keys->own)));
    add(txn, name); // it must not expire before any seat
    return txn;
}

consens_request_t *lock_keys_request_release(const struct lock_keys *keys)
{
    consens_request_t *txn = consens_request_txn();
    add(txn, consens_request_delete(keys->own.data, keys->own.bytes));
    return txn;
}

/* The idempotency key puts it into the log, where it follows a grant that is still in flight. */
consens_request_t *lock_keys_request_token(const struct lock_keys *keys)
{
    const uint64_t once = entropy_draw_u64();
    consens_request_t *txn = consens_request_txn();
    consens_request_set_once(txn, &once, sizeof once);
    add(txn, consens_request_get(keys->own.data, keys->own.bytes));
    if (!has_own_marker(keys)) {
        consens_txn_if_bytes(txn, CONSENS_KEY_VALUE, keys->own.data, keys->own.bytes,
                             CONSENS_EQUAL, keys->holder, strlen(keys->holder));
    } else if (keys->holders_max == 0) { // the key of a seat is unique by itself
        consens_txn_if(txn, CONSENS_KEY_VERSION, keys->own_marker.data,
                       keys->own_marker.bytes, CONSENS_GREATER, 0);
    }
    return txn;
}

consens_request_t *lock_keys_request_closing(const struct lock_keys *keys)
{
    consens_request_t *txn = if_open(keys);
    require_fewer_seats(keys, txn, 1);
    add(txn, consens_request_delete(keys->name, strlen(keys->name)));
    return txn;
}

/* ---- contenders --------------------------------------------------------------------- */

consens_request_t *lock_keys_request_contenders(const struct lock_keys *keys)
{
    consens_request_t *list = consens_request_list(keys->prefix.data, keys->prefix.bytes);
    consens_request_set_keys_only(list);
    consens_request_set_delimiter(list, '/');
    consens_request_set_limit(list, PAGE_KEYS);
    request_set_option(list, OPTION_LEASES, (struct option_value){});
    return list;
}

static bool is_marker(const struct lock_keys *keys, const struct consens_item *item)
{
    return view_compare(view_of(item->key, item->key_bytes),
                        view_of_buffer(&keys->marker)) == 0;
}

static bool has_lease_name(const struct lock_keys *keys, const struct consens_item *item)
{
    const size_t at = smaller(keys->prefix.bytes, item->key_bytes);
    return lock_is_claim_name(
        view_of((const char *)item->key + at, item->key_bytes - at));
}

void lock_keys_note_page(const struct lock_keys *keys,
                         const struct consens_answer *page,
                         struct lock_contenders *contenders)
{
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
    return has_lease_name(keys, item);
}

bool lock_keys_marks_seat(const struct lock_keys *keys, const struct consens_item *item)
{
    return keys->holders_max > 0 && view_compare(view_of(item->key, item->key_bytes),
                                                 view_of_buffer(&keys->own_marker)) == 0;
}
