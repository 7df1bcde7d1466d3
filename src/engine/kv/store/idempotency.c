/*
 * A stored response is one allocation: its words, then the idempotency key and the packed results.
 * It is saved and digested in this form.
 */
#include "engine/kv/store/idempotency.h"

#include "base/check.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/tree.h"
#include "engine/kv/auth/users.h"
#include "engine/kv/memory/cells.h"
#include "engine/kv/records/record.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/slot_key.h"

enum {
    // These three decide what the table keeps and refuses, so changing one needs a new level.
    HEAD_BYTES = 120,          // accounted for each entry besides its key and results
    LARGE_RESULTS_BYTES = 256, // results up to this size are never dropped early
    LARGE_BYTES_MAX = LIMIT_ONCE_BYTES / 4,
    MANY_ENTRIES = 20000, // expire in about 10 ms
    EXPIRE_STEP_MS = 100, // between the empty slots of an idle leader that expire them
};

enum word {
    WORD_TIME,         // log time (ms) of the request
    WORD_REQUEST_HIGH, // digest of the request
    WORD_REQUEST_LOW,
    WORD_STATUS, // bits from 0: status 32, branch 8, cause 8, operation 16
    WORD_REVISION,
    WORD_ITEM_REVISION,
    WORD_CREATED_REVISION,
    WORD_VERSION,
    WORD_KEY, // bits from 0: bytes of the key 8, user 56
    WORDS,
};

static_assert(LIMIT_ONCE_KEY_BYTES <= UINT8_MAX && USERS_ID_BITS <= 56, "WORD_KEY");

struct entry {
    RB_ENTRY(entry) links;
    TAILQ_ENTRY(entry) by_time;
    TAILQ_ENTRY(entry) in_large;
    uint64_t words[WORDS];
    size_t bytes; // of `data`
    uint8_t data[];
};

static struct cs_view key_of(const struct entry *entry)
{
    return view_of(entry->data, (uint8_t)entry->words[WORD_KEY]);
}

static uint64_t user_of(const struct entry *entry)
{
    return entry->words[WORD_KEY] >> 8;
}

static int compare_to(uint64_t user, struct cs_view key, const struct entry *entry)
{
    if (user != user_of(entry)) {
        return user < user_of(entry) ? -1 : 1;
    }
    return view_compare(key, key_of(entry));
}

static int compare(const struct entry *left, const struct entry *right)
{
    return compare_to(user_of(left), key_of(left), right);
}

TREE_DEFINE(entry_tree, entry, links, compare);

/* The user's first entry whose key is not less than `key`, or NULL. */
static const struct entry *
find_from(const struct idempotency *table, uint64_t user, struct cs_view key)
{
    const struct entry *first = NULL;
    for (const struct entry *entry = RB_ROOT(&table->tree); entry != NULL;) {
        bool is_reached = compare_to(user, key, entry) <= 0;
        first = is_reached ? entry : first;
        entry = is_reached ? RB_LEFT(entry, links) : RB_RIGHT(entry, links);
    }
    return first != NULL && user_of(first) == user ? first : NULL;
}

static struct cs_digest digest_parts(const uint64_t *words, struct cs_view data)
{
    struct cs_digest digest = digest_128(data.data, data.bytes, 0);
    uint64_t all[WORDS + 2];
    memcpy(all, words, WORDS * sizeof *words);
    all[WORDS] = digest.high;
    all[WORDS + 1] = digest.low;
    return digest_words(all, WORDS + 2);
}

static struct cs_digest digest_entry(const struct entry *entry)
{
    return digest_parts(entry->words, view_of(entry->data, entry->bytes));
}

static struct cs_digest digest_request(const struct command *command)
{
    return digest_128(command->branches.data, command->branches.bytes, 0);
}

static uint64_t pack_status(uint32_t level, const struct response *response)
{
    const struct txn_trace *course = &response->trace;
    if (level < LEVEL_STORED_COURSE) { // only in old logs
        return response->result.status;
    }
    return (uint64_t)response->result.status | (uint64_t)course->branch << 32 |
           (uint64_t)course->cause << 40 | (uint64_t)course->operation << 48;
}

/* False: a number is out of its range. */
static bool unpack_status(uint64_t word, struct response *out_response)
{
    struct txn_trace course = {.branch = (uint8_t)(word >> 32),
                               .cause = (uint8_t)(word >> 40),
                               .operation = (uint16_t)(word >> 48)};
    out_response->result.status = (enum cs_status)(uint32_t)word;
    out_response->trace = course;
    return (uint32_t)word < CS_STATUS_COUNT && course.branch <= LIMIT_CASES &&
           course.cause < CAUSES && (course.branch > 0 || course.operation == 0);
}

/* ---- the table ----------------------------------------------------------------------- */

void idempotency_init(struct idempotency *table, struct cells *cells)
{
    *table = (struct idempotency){.cells = cells};
    RB_INIT(&table->tree);
    TAILQ_INIT(&table->queue);
    TAILQ_INIT(&table->large);
}

static bool is_large(const struct entry *entry)
{
    return slot_key_is(key_of(entry)) &&
           entry->bytes > SLOT_KEY_BYTES + LARGE_RESULTS_BYTES;
}

static void remove_entry(struct idempotency *table, struct entry *entry)
{
    uint64_t bytes = HEAD_BYTES + entry->bytes;
    digest_subtract(&table->sum, digest_entry(entry));
    TAILQ_REMOVE(&table->queue, entry, by_time);
    (void)RB_REMOVE(entry_tree, &table->tree, entry);
    table->count--;
    table->bytes -= bytes;
    table->slot_bytes -= slot_key_is(key_of(entry)) ? bytes : 0;
    if (is_large(entry)) {
        TAILQ_REMOVE(&table->large, entry, in_large);
        table->large_bytes -= bytes;
    }
    cells_give(table->cells, entry, sizeof *entry + entry->bytes);
}

void idempotency_fini(struct idempotency *table)
{
    struct entry *entry = TAILQ_FIRST(&table->queue);
    while (entry != NULL) {
        struct entry *next = TAILQ_NEXT(entry, by_time);
        remove_entry(table, entry);
        entry = next;
    }
}

void idempotency_relink(struct idempotency *table, struct entry *old, struct entry *moved)
{
    TREE_RELINK(&table->tree, old, moved, links);
    TAILQ_INSERT_BEFORE(old, moved, by_time);
    TAILQ_REMOVE(&table->queue, old, by_time);
    if (is_large(old)) {
        TAILQ_INSERT_BEFORE(old, moved, in_large);
        TAILQ_REMOVE(&table->large, old, in_large);
    }
}

void idempotency_expire(struct idempotency *table, uint64_t time_ms)
{
    struct entry *first = TAILQ_FIRST(&table->queue);
    while (first != NULL && time_ms - first->words[WORD_TIME] > LIMIT_ONCE_MS) {
        struct entry *next = TAILQ_NEXT(first, by_time);
        remove_entry(table, first);
        first = next;
    }
}

/*
 * Entries expire only when a slot of the log is applied. On an idle cluster the warning of a full
 * table would persist, and the next write would have to remove all entries at once.
 */
uint64_t idempotency_next_deadline(const struct idempotency *table)
{
    if (table->count < MANY_ENTRIES && table->bytes < IDEMPOTENCY_WARNING_BYTES) {
        return UINT64_MAX;
    }
    return TAILQ_FIRST(&table->queue)->words[WORD_TIME] + LIMIT_ONCE_MS + EXPIRE_STEP_MS;
}

uint64_t idempotency_fullest_bytes(const struct idempotency *table, uint32_t level)
{
    uint64_t user_bytes = table->bytes - table->slot_bytes;
    if (level < LEVEL_SLOT_KEYS) { // only in old logs
        return table->bytes;
    }
    return user_bytes > table->slot_bytes ? user_bytes : table->slot_bytes;
}

/* NULL: the key exists. */
static struct entry *add(struct idempotency *table,
                         const uint64_t *words,
                         struct cs_view key,
                         struct cs_view results)
{
    struct entry *entry = cells_take(table->cells, CELL_RESPONSE,
                                     sizeof *entry + key.bytes + results.bytes);
    *entry = (struct entry){.bytes = key.bytes + results.bytes};
    memcpy(entry->words, words, sizeof entry->words);
    memcpy(entry->data, key.data, key.bytes);
    store_view(entry->data + key.bytes, results);
    if (RB_INSERT(entry_tree, &table->tree, entry) != NULL) {
        cells_give(table->cells, entry, sizeof *entry + entry->bytes);
        return NULL;
    }
    uint64_t bytes = HEAD_BYTES + entry->bytes;
    TAILQ_INSERT_TAIL(&table->queue, entry, by_time);
    digest_add(&table->sum, digest_entry(entry));
    table->count++;
    table->bytes += bytes;
    table->slot_bytes += slot_key_is(key) ? bytes : 0;
    if (is_large(entry)) {
        TAILQ_INSERT_TAIL(&table->large, entry, in_large);
        table->large_bytes += bytes;
    }
    return entry;
}

/* Judges a key that has no entry. `next` is the entry with the next key, or NULL. */
static enum idempotency_verdict judge_new(const struct idempotency *table,
                                          uint32_t level,
                                          struct cs_view key,
                                          const struct entry *next,
                                          struct response *out_response)
{
    if (level < LEVEL_SLOT_KEYS) { // only in old logs
        return table->bytes < LIMIT_ONCE_BYTES ? IDEMPOTENCY_NEW : IDEMPOTENCY_FULL;
    }
    if (next != NULL && slot_key_shares_slot(key, key_of(next))) {
        out_response->result.status = CS_SESSION_STALE; // a late duplicate (X6)
        return IDEMPOTENCY_REPLAY;
    }
    uint64_t bytes =
        slot_key_is(key) ? table->slot_bytes : table->bytes - table->slot_bytes;
    return bytes < LIMIT_ONCE_BYTES ? IDEMPOTENCY_NEW : IDEMPOTENCY_FULL;
}

enum idempotency_verdict idempotency_find(const struct idempotency *table,
                                          uint32_t level,
                                          const struct command *command,
                                          struct response *out_response)
{
    const struct entry *entry = find_from(table, command->user, command->once);
    if (entry == NULL || view_compare(command->once, key_of(entry)) != 0) {
        return judge_new(table, level, command->once, entry, out_response);
    }
    const uint64_t *words = entry->words;
    struct cs_digest request = digest_request(command);
    if (request.high != words[WORD_REQUEST_HIGH] ||
        request.low != words[WORD_REQUEST_LOW]) {
        return IDEMPOTENCY_DIFFERS;
    }
    size_t key_bytes = command->once.bytes;
    (void)unpack_status(words[WORD_STATUS],
                        out_response); // idempotency_load() has checked it
    out_response->revision = words[WORD_REVISION];
    out_response->result.item_revision = words[WORD_ITEM_REVISION];
    out_response->result.created_revision = words[WORD_CREATED_REVISION];
    out_response->result.version = words[WORD_VERSION];
    out_response->results = view_of(entry->data + key_bytes, entry->bytes - key_bytes);
    return IDEMPOTENCY_REPLAY;
}

static bool is_long_name(const struct key_result *result)
{
    return result->status == CS_CREATED && result->value.bytes > LIMIT_SHORT_KEY_BYTES;
}

/* The names of added keys are always stored. Long ones leave room only for counters. */
static size_t find_value_limit(struct cs_view results)
{
    enum { COUNTER_BYTES_MAX = 20 };
    struct key_result result;
    while (key_result_take(&results, &result)) {
        if (is_long_name(&result)) {
            return COUNTER_BYTES_MAX;
        }
    }
    return LIMIT_ONCE_VALUE_BYTES;
}

/* A few large values would fill the table. Together the rest fits into one record (J3). */
static void leave_out_values(struct cs_view results, struct cs_buffer *out)
{
    struct key_result result;
    size_t bytes_max = find_value_limit(results);
    while (key_result_take(&results, &result)) {
        if (result.value.bytes + result.items.bytes + result.owner.bytes > bytes_max) {
            key_result_drop_reads(&result);
        }
        if (result.value.bytes > bytes_max && result.status != CS_CREATED) {
            result.has_value = false;
            result.value = view_of(NULL, 0);
        }
        key_result_pack(out, &result);
    }
}

/* Keeps the key, so a retry is not applied again but learns that its result is unknown (X6). */
static void drop_results(struct idempotency *table, struct entry *entry)
{
    struct slot_key key;
    const uint64_t words[WORDS] = {
        [WORD_TIME] = entry->words[WORD_TIME],
        [WORD_REQUEST_HIGH] = entry->words[WORD_REQUEST_HIGH],
        [WORD_REQUEST_LOW] = entry->words[WORD_REQUEST_LOW],
        [WORD_STATUS] = CS_SESSION_STALE,
        [WORD_KEY] = entry->words[WORD_KEY],
    };
    struct entry *next = TAILQ_NEXT(entry, by_time);
    memcpy(key.bytes, entry->data, sizeof key.bytes);
    remove_entry(table, entry);
    struct entry *rest =
        add(table, words, view_of(key.bytes, sizeof key.bytes), view_of(NULL, 0));
    CHECK(rest != NULL && next != NULL); // the newest entry always fits
    TAILQ_REMOVE(&table->queue, rest, by_time);
    TAILQ_INSERT_BEFORE(next, rest, by_time);
}

/* Removes the call slot's previous entry, and as many bytes of large results as this one adds. */
static void evict_for(struct idempotency *table, struct entry *entry)
{
    struct entry *previous = RB_PREV(entry_tree, &table->tree, entry);
    if (previous != NULL && user_of(previous) == user_of(entry) &&
        slot_key_shares_slot(key_of(previous), key_of(entry))) {
        remove_entry(table, previous);
    }
    uint64_t before =
        table->large_bytes - (is_large(entry) ? HEAD_BYTES + entry->bytes : 0);
    struct entry *oldest = TAILQ_FIRST(&table->large);
    while (table->large_bytes > LARGE_BYTES_MAX && table->large_bytes > before) {
        struct entry *next = TAILQ_NEXT(oldest, in_large);
        drop_results(table, oldest);
        oldest = next;
    }
}

void idempotency_store(struct idempotency *table,
                       uint32_t level,
                       const struct command *command,
                       uint64_t time_ms,
                       const struct response *response)
{
    struct cs_digest request = digest_request(command);
    const uint64_t words[WORDS] = {
        [WORD_TIME] = time_ms,
        [WORD_REQUEST_HIGH] = request.high,
        [WORD_REQUEST_LOW] = request.low,
        [WORD_STATUS] = pack_status(level, response),
        [WORD_REVISION] = response->revision,
        [WORD_ITEM_REVISION] = response->result.item_revision,
        [WORD_CREATED_REVISION] = response->result.created_revision,
        [WORD_VERSION] = response->result.version,
        [WORD_KEY] = command->user << 8 | command->once.bytes,
    };
    struct cs_buffer small = {0};
    struct cs_view results = response->results;
    if (results.bytes > LIMIT_ONCE_VALUE_BYTES) {
        leave_out_values(results, &small);
        results = view_of_buffer(&small);
    }
    struct entry *entry = add(table, words, command->once, results);
    CHECK(entry != NULL);           // idempotency_find()
    if (level >= LEVEL_SLOT_KEYS) { // false only in old logs
        evict_for(table, entry);
    }
    buffer_fini(&small);
}

/* ---- erasures ------------------------------------------------------------------------ */

/* The last erasure is an entry of this user. So it is saved, and outlasts all earlier entries. */
#define ERASURE_USER ((UINT64_C(1) << USERS_ID_BITS) - 1)

void idempotency_note_erasure(struct idempotency *table, uint64_t time_ms)
{
    struct entry *last = RB_MAX(entry_tree, &table->tree);
    if (last != NULL && user_of(last) == ERASURE_USER) {
        remove_entry(table, last);
    }
    const uint64_t words[WORDS] = {[WORD_TIME] = time_ms,
                                   [WORD_KEY] = ERASURE_USER << 8 | 1};
    (void)add(table, words, view_of_text("e"), view_of(NULL, 0));
}

bool idempotency_precedes_erasure(const struct idempotency *table,
                                  const struct command *command)
{
    const struct entry *erasure = find_from(table, ERASURE_USER, view_of(NULL, 0));
    const struct entry *entry = find_from(table, command->user, command->once);
    return erasure != NULL && entry != NULL &&
           entry->words[WORD_TIME] <= erasure->words[WORD_TIME];
}

void idempotency_drop_reads(struct response *response, struct cs_buffer *storage)
{
    struct key_result result;
    storage->bytes = 0;
    while (key_result_take(&response->results, &result)) {
        key_result_drop_reads(&result);
        if (result.has_value && result.status != CS_CREATED) { // that is a key's name
            result.has_more_items |= result.status == CS_OK;
            result.has_value = false;
            result.value = view_of(NULL, 0);
        }
        key_result_pack(storage, &result);
    }
    response->results = view_of_buffer(storage);
}

/* ---- as records ---------------------------------------------------------------------- */

void idempotency_save(const struct idempotency *table, struct cs_buffer *out)
{
    const struct entry *entry = NULL;
    TAILQ_FOREACH(entry, &table->queue, by_time)
    {
        kv_record_put_mixed(out, KV_RECORD_RESPONSE, entry->words, WORDS,
                            view_of(entry->data, entry->bytes));
    }
}

struct cs_digest idempotency_digest_record(struct cs_view fields)
{
    uint64_t words[WORDS];
    struct cs_view data = {0};
    struct cs_digest none = {0};
    return kv_record_take_mixed(fields, words, WORDS, &data) ? digest_parts(words, data)
                                                             : none;
}

bool idempotency_load(struct idempotency *table, struct cs_view fields)
{
    uint64_t words[WORDS];
    struct cs_view data = {0};
    struct response ignored;
    if (!kv_record_take_mixed(fields, words, WORDS, &data)) {
        return false;
    }
    size_t key_bytes = (uint8_t)words[WORD_KEY];
    if (key_bytes < 1 || key_bytes > LIMIT_ONCE_KEY_BYTES || key_bytes > data.bytes ||
        !unpack_status(words[WORD_STATUS], &ignored)) {
        return false;
    }
    return add(table, words, view_of(data.data, key_bytes),
               view_of(data.data + key_bytes, data.bytes - key_bytes)) != NULL;
}
