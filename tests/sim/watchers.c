#include "sim/watchers.h"

#include "sim/world.h"

#include "base/check.h"
#include "base/digest.h"
#include "engine/service/watch/admission.h"
#include "sim/forms.h"
#include "support/kv_next.h"

#include <stdio.h>
#include <stdlib.h>

#define FIRST_CLIENT  (UINT64_MAX / 2) // no operation has such a number
#define VOID_REVISION (UINT64_MAX / 4)

enum {
    STAY_MAX_MS = 12000, // with one node
    TIMEOUT_MS = 1000,
    VOID_PERMILLE = 30,   // of the watches
    KEPT_REVISIONS = 500, // so many of the simulator's fit in the history
    SLOW_PERMILLE_MAX = 500,
};

static uint64_t digest_of(struct cs_view bytes)
{
    return bytes.bytes == 0 ? 0 : digest_128(bytes.data, bytes.bytes, 0).low;
}

static void plan(struct world *world, uint32_t index, uint64_t after_us)
{
    events_plan(&world->events, world->now_us + after_us, SIM_WATCHER, index, 0);
}

/* ---- where it watches, and what ------------------------------------------------------ */

void watchers_reset(struct world *world)
{
    static const char *const prefixes[] = {"", "", "k", "k1", "f/", "o"};
    struct random *random = &world->watch_random;
    for (uint32_t i = 0; i < PROCESSES_MAX; i++) {
        world->nodes[i].watched = (struct watched_node){.life = UINT64_MAX};
    }
    for (uint32_t i = 0; i < WATCHERS_MAX; i++) {
        struct sim_watcher *watcher = &world->watchers[i];
        struct watched *items = watcher->items;
        uint32_t capacity = watcher->capacity;
        *watcher = (struct sim_watcher){.items = items, .capacity = capacity};
        uint64_t kind = random_below(random, sizeof prefixes / sizeof prefixes[0]);
        watcher->is_exact = random_permille(random, 200);
        watcher->is_every = random_permille(random, 200);
        watcher->is_latest = !watcher->is_every && i % 2 == 1;
        watcher->keys_only = random_permille(random, 200);
        watcher->slow_permille =
            (uint32_t)random_skewed(random, 1, 1 + SLOW_PERMILLE_MAX) - 1;
        (void)snprintf(watcher->prefix, sizeof watcher->prefix, "%s",
                       watcher->is_exact ? "k0" : prefixes[kind]);
        if (i < world->swarm.watcher_count) {
            plan(world, i, random_between(random, 1, 5 * SECOND));
        }
    }
}

void watchers_fini(struct world *world)
{
    for (uint32_t i = 0; i < WATCHERS_MAX; i++) {
        free(world->watchers[i].items);
    }
}

void watchers_act(struct world *world, uint32_t index)
{
    struct random *random = &world->watch_random;
    struct sim_watcher *watcher = &world->watchers[index];
    uint64_t stay_us = random_skewed(random, 10, STAY_MAX_MS) * MS;
    plan(world, index, stay_us);
    if (watcher->is_watching) {
        struct node *node = &world->nodes[watcher->node];
        const struct inbox_item item = {.kind = INBOX_WATCH_END, .index = index};
        (void)node_push(world, node, &item);
        return;
    }
    struct node *node = &world->nodes[random_below(random, world->swarm.node_count)];
    const struct inbox_item item = {.kind = INBOX_WATCH, .index = index};
    if (node->is_up && !node->is_stopping && node_push(world, node, &item)) {
        watcher->is_watching = true;
        watcher->is_level = false;
        watcher->node = node->seat;
        watcher->life = node->life;
        watcher->number++;
        watcher->asked_ms = 0;
        watcher->is_answered = false;
        if (random_permille(random, VOID_PERMILLE)) {
            watcher->is_void = true;
            watcher->known = VOID_REVISION;
        }
    }
}

void watchers_deliver(struct world *world, struct node *node, uint32_t index)
{
    struct sim_watcher *watcher = &world->watchers[index];
    watcher->asked_ms = clock_own_ms(world, node);
    struct request request = {
        .timeout_ms = TIMEOUT_MS,
        .ticket = watcher->number,
        .command = {.op.number = OP_WATCH,
                    .op.key = view_of_text(watcher->prefix),
                    .op.listing.keys_only = watcher->keys_only},
        .watching = {.has_since = true,
                     .since = watcher->known,
                     .is_exact = watcher->is_exact,
                     .is_every = watcher->is_every,
                     .is_latest = watcher->is_latest},
    };
    TRACE(world, node, "watcher %u asks for %s behind %llu%s", index, watcher->prefix,
          (unsigned long long)watcher->known, watcher->is_every ? ", every change" : "");
    service_on_request(node->service, FIRST_CLIENT + index, &request,
                       clock_own_ms(world, node));
}

void watchers_cancel(struct world *world, struct node *node, uint32_t index)
{
    struct request request = {.ticket = world->watchers[index].number,
                              .command = {.op.number = OP_CANCEL}};
    service_on_request(node->service, FIRST_CLIENT + index, &request,
                       clock_own_ms(world, node));
}

void watchers_lose_node(struct world *world, const struct node *node)
{
    for (uint32_t i = 0; i < world->swarm.watcher_count; i++) {
        struct sim_watcher *watcher = &world->watchers[i];
        if (watcher->node == node->seat) {
            watcher->is_watching = false;
        }
    }
}

/* ---- its copy ------------------------------------------------------------------------ */

static struct watched *find(const struct sim_watcher *watcher, struct cs_view key)
{
    for (uint32_t i = 0; i < watcher->count; i++) {
        struct watched *item = &watcher->items[i];
        if (item->key_bytes == key.bytes && memcmp(item->key, key.data, key.bytes) == 0) {
            return item;
        }
    }
    return NULL;
}

static struct watched *add(struct sim_watcher *watcher, struct cs_view key)
{
    CHECK(key.bytes <= LIMIT_KEY_BYTES);
    if (watcher->count == watcher->capacity) {
        watcher->capacity = watcher->capacity * 2 + 64;
        watcher->items =
            realloc(watcher->items, watcher->capacity * sizeof *watcher->items);
        CHECK(watcher->items != NULL);
    }
    struct watched *item = &watcher->items[watcher->count++];
    *item = (struct watched){.key_bytes = key.bytes};
    memcpy(item->key, key.data, key.bytes);
    return item;
}

static struct watched show(const struct sim_watcher *watcher, const struct kv_item *item)
{
    return (struct watched){
        .modified = item->modified_revision,
        .created = item->created_revision,
        .version = item->version,
        .ttl_ms = item->ttl_ms,
        .value = watcher->keys_only ? 0 : digest_of(item->value),
        .owner = digest_of(item->owner),
    };
}

static bool is_same(const struct watched *left, const struct watched *right)
{
    return left->modified == right->modified && left->created == right->created &&
           left->version == right->version && left->ttl_ms == right->ttl_ms &&
           left->value == right->value && left->owner == right->owner;
}

static void fail(struct world *world,
                 const struct node *node,
                 uint64_t client,
                 const char *what,
                 struct cs_view key,
                 uint64_t revision)
{
    report_fail(world, "K7", node, 0, NO_BALLOT,
                "watcher %llu of \"%s\", at revision %llu: %s %.*s",
                (unsigned long long)(client - FIRST_CLIENT),
                world->watchers[client - FIRST_CLIENT].prefix,
                (unsigned long long)revision, what, (int)key.bytes,
                (const char *)key.data);
}

/* One change. As long as none was left out each must follow from the one before. */
static void take_change(struct world *world,
                        const struct node *node,
                        uint64_t client,
                        const struct kv_change *change)
{
    struct sim_watcher *watcher = &world->watchers[client - FIRST_CLIENT];
    struct watched *item = find(watcher, change->item.key);
    bool is_gone = change->reason != REASON_WRITTEN;
    uint64_t version = item == NULL ? 0 : item->version;
    bool is_next = is_gone ? item != NULL : change->item.version == version + 1;
    if (watcher->is_level && !is_next) {
        fail(world, node, client, "a change is missing or comes again, of",
             change->item.key, change->item.modified_revision);
    }
    if (is_gone && item != NULL) {
        *item = watcher->items[--watcher->count];
    } else if (!is_gone) {
        item = item == NULL ? add(watcher, change->item.key) : item;
        struct watched shown = show(watcher, &change->item);
        memcpy(shown.key, item->key, sizeof shown.key);
        shown.key_bytes = item->key_bytes;
        *item = shown;
    }
}

static bool has_key(const struct sim_watcher *watcher, struct cs_view key)
{
    size_t bytes = strlen(watcher->prefix);
    bool is_long = watcher->is_exact ? key.bytes == bytes : key.bytes >= bytes;
    return is_long && memcmp(key.data, watcher->prefix, bytes) == 0;
}

/* What was not named since a reset does not exist. */
static void drop_stale(struct sim_watcher *watcher)
{
    for (uint32_t i = watcher->count; i-- > 0;) {
        if (watcher->items[i].is_stale) {
            watcher->items[i] = watcher->items[--watcher->count];
        }
    }
}

/* The copy is the state of the node. */
static void judge_copy(struct world *world,
                       const struct node *node,
                       uint64_t client,
                       uint64_t revision)
{
    const struct sim_watcher *watcher = &world->watchers[client - FIRST_CLIENT];
    const struct kv *kv = replica_state(node->replica);
    struct kv_item item = {0};
    struct cs_view after = {0};
    uint32_t count = 0;
    while (kv_next(kv, after, &item) == CS_OK) {
        after = item.key;
        if (!has_key(watcher, item.key)) {
            continue;
        }
        count++;
        const struct watched *own = find(watcher, item.key);
        struct watched shown = show(watcher, &item);
        if (own == NULL || !is_same(own, &shown)) {
            fail(world, node, client, own == NULL ? "it lacks" : "it has another",
                 item.key, revision);
        }
    }
    if (count != watcher->count) {
        fail(world, node, client, "it has keys that are gone, such as",
             view_of(watcher->items[0].key, watcher->items[0].key_bytes), revision);
    }
}

static void take_sync(struct world *world,
                      const struct node *node,
                      uint64_t client,
                      uint64_t revision)
{
    struct sim_watcher *watcher = &world->watchers[client - FIRST_CLIENT];
    drop_stale(watcher);
    if (revision != kv_revision(replica_state(node->replica)) ||
        revision < watcher->known) {
        fail(world, node, client, "a sync is not of this revision", view_of_text(""),
             revision);
    }
    // One that left a node in the midst of its changes has some that the next node may lack.
    watcher->is_level = revision >= watcher->ahead;
    if (watcher->is_level) {
        judge_copy(world, node, client, revision);
        world->stats->syncs++;
    }
}

/* ---- silence, and needless losses (K9) ---- */

static void
fail_dark(struct world *world, const struct node *node, uint64_t client, const char *what)
{
    report_fail(world, "K9", node, 0, NO_BALLOT, "watcher %llu, at revision %llu: %s",
                (unsigned long long)(client - FIRST_CLIENT),
                (unsigned long long)world->watchers[client - FIRST_CLIENT].known, what);
}

enum { PENDING_MS = 20 };

void watchers_judge_turn(struct world *world, struct node *node)
{
    struct watched_node *own = &node->watched;
    uint64_t now_ms = clock_own_ms(world, node);
    if (own->life != node->life) {
        *own = (struct watched_node){.life = node->life,
                                     .first_revision =
                                         kv_revision(replica_state(node->replica))};
    }
    if (!replica_lacks_quorum(node->replica)) {
        own->cut_off_ms = 0;
    } else if (own->cut_off_ms == 0) {
        own->cut_off_ms = now_ms;
    }
    for (uint32_t i = 0; i < world->swarm.watcher_count; i++) {
        const struct sim_watcher *watcher = &world->watchers[i];
        if (!watcher->is_watching || &world->nodes[watcher->node] != node ||
            watcher->asked_ms == 0 || replica_halt(node->replica) != PAXOS_HALT_NONE) {
            continue;
        }
        // A new watch is refused at the next check of the pending ones.
        bool is_new = now_ms <= watcher->asked_ms + PENDING_MS;
        if (own->cut_off_ms != 0 && now_ms > own->cut_off_ms + ADMISSION_GRACE_MS &&
            !is_new) {
            fail_dark(world, node, FIRST_CLIENT + i,
                      "its watch goes on without a quorum");
        }
        if (watcher->is_void && !watcher->is_answered &&
            now_ms > watcher->asked_ms + TIMEOUT_MS + ADMISSION_GRACE_MS) {
            fail_dark(world, node, FIRST_CLIENT + i, "it has no answer");
        }
    }
}

/* True if the node must have all changes that the watcher lacks. */
static bool
is_kept(struct world *world, const struct node *node, const struct sim_watcher *watcher)
{
    const struct operation range = {.key = view_of_text(watcher->prefix)};
    return node->watched.life == node->life && watcher->known != 0 &&
           world->swarm.history_bytes == 0 &&
           watcher->known >= node->watched.first_revision &&
           kv_revision(replica_state(node->replica)) <= watcher->known + KEPT_REVISIONS &&
           !(world->swarm.has_etcd && etcd_has_erased(world, &range, watcher->known));
}

/* The node has sent `skipped`, a reset, or changes_lost. */
static void judge_loss(struct world *world, const struct node *node, uint64_t client)
{
    struct sim_watcher *watcher = &world->watchers[client - FIRST_CLIENT];
    uint64_t revision = kv_revision(replica_state(node->replica));
    if (watcher->is_void) {
        watcher->is_void = false;
        world->stats->watches_void++;
    } else if (watcher->known > revision) {
        fail_dark(world, node, client, "it loses its copy, only as its node lags");
    } else if (!watcher->is_latest && is_kept(world, node, watcher)) {
        fail_dark(world, node, client, "it loses changes that its node must have");
    }
}

/* ---- what its node tells ------------------------------------------------------------- */

bool watchers_is_one(uint64_t client)
{
    return client >= FIRST_CLIENT && client < FIRST_CLIENT + WATCHERS_MAX;
}

static bool is_current(const struct sim_watcher *watcher,
                       const struct node *node,
                       const struct response *reply)
{
    return watcher->is_watching && watcher->node == node->seat &&
           watcher->life == node->life && reply->id == watcher->number;
}

bool watchers_take_line(struct world *world,
                        struct node *node,
                        uint64_t client,
                        const struct response *reply)
{
    struct sim_watcher *watcher = &world->watchers[client - FIRST_CLIENT];
    struct kv_change change;
    struct cs_view rest = reply->result.value;
    if (!is_current(watcher, node, reply)) {
        fail(world, node, client, "a line after the end", view_of_text(""),
             reply->revision);
        return true;
    }
    watcher->is_answered = true;
    if (random_permille(&world->watch_random, watcher->slow_permille)) {
        return false;
    }
    report_hash(world, reply->revision << 8 | reply->event);
    TRACE(world, node, "tells watcher %llu: event %u, revision %llu, %u items",
          (unsigned long long)(client - FIRST_CLIENT), reply->event,
          (unsigned long long)reply->revision, reply->list_count);
    if (reply->event == WATCH_EVENT_RESET ||
        (reply->event == WATCH_EVENT_SKIPPED && !watcher->is_void)) {
        judge_loss(world, node, client);
    } else if (watcher->is_void) {
        fail_dark(world, node, client, "a line goes on from a revision that never was");
    }
    if (reply->event == WATCH_EVENT_SYNC) {
        take_sync(world, node, client, reply->revision);
    } else if (reply->event != WATCH_EVENT_CHANGES) {
        watcher->is_level = false;
        world->stats->skips += reply->event == WATCH_EVENT_SKIPPED;
        world->stats->resets += reply->event == WATCH_EVENT_RESET;
        for (uint32_t i = 0; i < watcher->count; i++) {
            watcher->items[i].is_stale =
                watcher->items[i].is_stale || reply->event == WATCH_EVENT_RESET;
        }
    }
    while (reply->event == WATCH_EVENT_CHANGES && forms_take_change(&rest, &change)) {
        uint64_t revision = kv_revision(replica_state(node->replica));
        watcher->ahead = revision > watcher->ahead ? revision : watcher->ahead;
        take_change(world, node, client, &change);
    }
    watcher->known = reply->revision;
    return true;
}

void watchers_take_end(struct world *world,
                       struct node *node,
                       uint64_t client,
                       const struct response *reply)
{
    struct sim_watcher *watcher = &world->watchers[client - FIRST_CLIENT];
    enum cs_status status = reply->result.status;
    bool is_lost = status == CS_CHANGES_LOST && watcher->is_every;
    bool is_unserved = status == CS_NO_QUORUM || status == CS_NO_LEADER ||
                       status == CS_STARTING || status == CS_TIMED_OUT;
    TRACE(world, node, "ends watcher %llu: %s, revision %llu",
          (unsigned long long)(client - FIRST_CLIENT), status_word(status),
          (unsigned long long)reply->revision);
    if (!is_current(watcher, node, reply) ||
        (status != CS_OK && status != CS_STOPPING && !is_lost && !is_unserved)) {
        fail(world, node, client, status_word(status), view_of_text(""), reply->revision);
    }
    watcher->is_watching = false;
    world->stats->watches_unserved += is_unserved;
    if (is_lost) { // it begins anew, with the whole state
        judge_loss(world, node, client);
        watcher->known = 0;
    }
}
