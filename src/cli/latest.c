#include "cli/latest.h"

#include "base/check.h"

#include <search.h>
#include <stdlib.h>

struct latest_key {
    TAILQ_ENTRY(latest_key) links;
    struct cs_view key; // what the tree compares; behind this struct
    bool is_waiting;
    bool is_named; // since the last reset
    uint64_t revision;
    uint64_t since; // `complete` when it began to wait
    enum client_reason reason;
    struct cs_buffer value;
};

static int compare(const void *one, const void *other)
{
    const struct cs_view *a = &((const struct latest_key *)one)->key;
    const struct cs_view *b = &((const struct latest_key *)other)->key;
    size_t common = a->bytes < b->bytes ? a->bytes : b->bytes;
    int order = common > 0 ? memcmp(a->data, b->data, common) : 0;
    return order != 0 ? order : (a->bytes > b->bytes) - (a->bytes < b->bytes);
}

static size_t size_of(const struct latest_key *key)
{
    return sizeof *key + key->key.bytes + key->value.bytes;
}

static struct latest_key *find_or_add(struct latest *latest, struct cs_view name)
{
    const struct latest_key wanted = {.key = name};
    struct latest_key *const *found = tfind(&wanted, &latest->tree, compare);
    if (found != NULL) {
        return *found;
    }
    struct latest_key *key = calloc(1, sizeof *key + name.bytes);
    CHECK(key != NULL);
    uint8_t *bytes = (uint8_t *)(key + 1);
    memcpy(bytes, name.data, name.bytes);
    key->key = view_of(bytes, name.bytes);
    struct latest_key *const *added = tsearch(key, &latest->tree, compare);
    CHECK(added != NULL);
    latest->key_count++;
    TAILQ_INSERT_TAIL(&latest->told, key, links);
    return key;
}

/* It is in the list of those that were told. */
static void drop(struct latest *latest, struct latest_key *key)
{
    (void)tdelete(key, &latest->tree, compare);
    TAILQ_REMOVE(&latest->told, key, links);
    latest->key_count--;
    buffer_fini(&key->value);
    free(key);
}

/* What was taken has been told now: of a key that went nothing is left to remember. */
static void forget_taken(struct latest *latest)
{
    struct latest_key *key = latest->taken;
    latest->taken = NULL;
    if (key != NULL && key->reason != CLIENT_IS_THERE) {
        drop(latest, key);
    } else if (key != NULL && latest->key_count > latest->keys_max) {
        latest->is_partial = true;
        drop(latest, key);
    } else if (key != NULL) {
        buffer_fini(&key->value);
        key->value = (struct cs_buffer){0};
    }
}

void latest_init(struct latest *latest)
{
    *latest = (struct latest){.keys_max = SIZE_MAX};
    TAILQ_INIT(&latest->waiting);
    TAILQ_INIT(&latest->told);
}

void latest_fini(struct latest *latest)
{
    TAILQ_CONCAT(&latest->told, &latest->waiting, links);
    while (!TAILQ_EMPTY(&latest->told)) {
        drop(latest, TAILQ_FIRST(&latest->told));
    }
}

void latest_know(struct latest *latest, struct cs_view key)
{
    (void)find_or_add(latest, key);
}

static void wait(struct latest *latest, struct latest_key *key)
{
    if (!key->is_waiting) {
        key->is_waiting = true;
        key->since = latest->complete;
        TAILQ_REMOVE(&latest->told, key, links);
        TAILQ_INSERT_TAIL(&latest->waiting, key, links);
        latest->waiting_bytes += size_of(key);
    }
}

void latest_put(struct latest *latest, const struct change *change)
{
    forget_taken(latest);
    struct latest_key *key = find_or_add(latest, change->key);
    wait(latest, key);
    latest->waiting_bytes -= size_of(key);
    key->is_named = true;
    key->revision = change->revision;
    key->reason = change->reason;
    key->value.bytes = 0;
    if (change->value.bytes > 0) {
        buffer_append(&key->value, change->value.data, change->value.bytes);
    }
    latest->waiting_bytes += size_of(key);
}

bool latest_reset(struct latest *latest)
{
    struct latest_key *key = NULL;
    forget_taken(latest);
    bool knows_all = !latest->is_partial;
    latest->is_reset = true;
    latest->is_partial = false;
    TAILQ_FOREACH(key, &latest->told, links)
    {
        key->is_named = false;
    }
    TAILQ_FOREACH(key, &latest->waiting, links)
    {
        key->is_named = false;
    }
    return knows_all;
}

static void put_gone(struct latest *latest, struct latest_key *key, uint64_t revision)
{
    if (!key->is_named && key->reason == CLIENT_IS_THERE) {
        const struct change change = {.key = key->key,
                                      .revision = revision,
                                      .reason = CLIENT_DELETED};
        latest_put(latest, &change);
    }
}

void latest_sync(struct latest *latest, uint64_t revision)
{
    struct latest_key *key = NULL;
    struct latest_key *next = NULL;
    forget_taken(latest);
    if (!latest->is_reset) {
        return;
    }
    latest->is_reset = false;
    TAILQ_FOREACH(key, &latest->waiting, links)
    {
        put_gone(latest, key, revision);
    }
    TAILQ_FOREACH_SAFE(key, &latest->told, links, next)
    {
        put_gone(latest, key, revision);
    }
}

bool latest_take(struct latest *latest, struct change *out_change)
{
    forget_taken(latest);
    struct latest_key *key = TAILQ_FIRST(&latest->waiting);
    // The last key of a reset waits for the sync, whose revision is the first to resume from.
    if (key == NULL || (latest->is_reset && TAILQ_NEXT(key, links) == NULL)) {
        return false;
    }
    latest->waiting_bytes -= size_of(key);
    TAILQ_REMOVE(&latest->waiting, key, links);
    TAILQ_INSERT_TAIL(&latest->told, key, links);
    key->is_waiting = false;
    latest->taken = key;
    const struct latest_key *next = TAILQ_FIRST(&latest->waiting);
    *out_change = (struct change){.key = key->key,
                                  .revision = key->revision,
                                  .reason = key->reason,
                                  .value = view_of_buffer(&key->value),
                                  .since = next != NULL ? next->since : latest->complete};
    return true;
}
