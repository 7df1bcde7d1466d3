/*
 * A stored response is one allocation: its words, then the idempotency key and the packed results.
 * It is saved and digested in this form. That of a child token ends with the id of its team, which
 * it counts for even after the child has been removed.
 */
#include "engine/kv/store/idempotency.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/tree.h"
#include "base/work.h"
#include "engine/kv/auth/users.h"
#include "engine/kv/memory/cells.h"
#include "engine/kv/records/record.h"
#include "engine/kv/store/teams.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/slot_key.h"

enum {
    // These decide what the table keeps and refuses, so changing one needs a new level.
    HEAD_BYTES = 120,          // accounted for each entry besides its key and results
    LARGE_RESULTS_BYTES = 256, // results up to this size were never dropped early
    LARGE_BYTES_MAX = LIMIT_ONCE_BYTES / 4,
    MANY_ENTRIES = 2 * LIMIT_BATCH_COMMANDS, // expire in one slot, in about 5 ms
    SMALL_HOLDER_PART = 64,                  // of the capacity
    OVERDRAFT_PART = 8,                      // likewise
    OVERDRAFT_BYTES = 2 * LIMIT_RESULTS_BYTES,

    EXPIRE_STEP_MS = 100, // between the empty slots of an idle leader that expire them
};

/* A tag tells whose values a response shows. Apart from these two, it is a hash of one key. */
enum {
    TAG_ANY = 0, // of several keys, or stored below LEVEL_WHOLE_ERASE
    TAG_NONE = 1,
    TAG_SHIFT = 8, // in WORD_STATUS
    TAG_MASK = (1 << 23) - 1,
};

/* The table's own notes are entries of this user, so they are saved and digested like the rest. */
#define NOTES_USER    ((UINT64_C(1) << USERS_ID_BITS) - 1)
#define ERASURE_NOTE  "e"
#define CAPACITY_NOTE "c"                 // in WORD_VERSION
#define HAS_TEAM      (UINT64_C(1) << 31) // in WORD_STATUS

enum word {
    WORD_TIME,         // log time (ms) of the request
    WORD_REQUEST_HIGH, // digest of the request
    WORD_REQUEST_LOW,
    WORD_STATUS, // from bit 0: status 8, tag 23, HAS_TEAM, branch 8, cause 8, step 16
    WORD_REVISION,
    WORD_ITEM_REVISION,
    WORD_CREATED_REVISION,
    WORD_VERSION,
    WORD_KEY, // bits from 0: bytes of the key 8, user 56
    WORDS,
};

static_assert(CS_STATUS_COUNT <= UINT8_MAX, "WORD_STATUS");
static_assert(LIMIT_ONCE_KEY_BYTES <= UINT8_MAX && USERS_ID_BITS <= 56, "WORD_KEY");

struct entry {
    RB_ENTRY(entry) links;
    TAILQ_ENTRY(entry) by_time;
    TAILQ_ENTRY(entry) in_large;
    uint64_t words[WORDS];
    uint32_t bytes;      // of `data`
    uint32_t saved : 31; // the last save that needs it no more
    bool is_removed : 1; // only the running save still needs it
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

static size_t count_team_bytes(const uint64_t *words)
{
    return (words[WORD_STATUS] & HAS_TEAM) != 0 ? sizeof(uint64_t) : 0;
}

static struct cs_view results_of(const struct entry *entry)
{
    const size_t key_bytes = key_of(entry).bytes;
    return view_of(entry->data + key_bytes,
                   entry->bytes - key_bytes - count_team_bytes(entry->words));
}

/* A team's slot keys are a holder of their own, so that its other keys cannot displace them. */
static uint64_t holder_for(uint64_t team, struct cs_view key)
{
    return team << 1 | slot_key_is(key);
}

static uint64_t holder_of(const struct entry *entry)
{
    const size_t team_bytes = count_team_bytes(entry->words);
    return holder_for(team_bytes > 0 ? load_u64(entry->data + entry->bytes - team_bytes)
                                     : user_of(entry),
                      key_of(entry));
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
static struct entry *
find_from(const struct idempotency *table, uint64_t user, struct cs_view key)
{
    struct entry *first = nullptr;
    for (struct entry *entry = RB_ROOT(&table->tree); entry != nullptr;) {
        bool is_reached = compare_to(user, key, entry) <= 0;
        first = is_reached ? entry : first;
        entry = is_reached ? RB_LEFT(entry, links) : RB_RIGHT(entry, links);
    }
    return first != nullptr && user_of(first) == user ? first : nullptr;
}

static bool is_note(const struct entry *entry, const char *name)
{
    return entry != nullptr && user_of(entry) == NOTES_USER &&
           view_compare(key_of(entry), view_of_text(name)) == 0;
}

/* NULL: there is none. */
static struct entry *find_note(const struct idempotency *table, const char *name)
{
    struct entry *entry = find_from(table, NOTES_USER, view_of_text(name));
    return is_note(entry, name) ? entry : nullptr;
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
    const uint32_t status = (uint8_t)word;
    out_response->result.status = (enum cs_status)status;
    out_response->trace = course;
    return status < CS_STATUS_COUNT && course.branch <= LIMIT_CASES &&
           course.cause < CAUSES && (course.branch > 0 || course.operation == 0);
}

/* ---- the table ----------------------------------------------------------------------- */

void idempotency_init(struct idempotency *table,
                      struct cells *cells,
                      const struct users *users)
{
    *table = (struct idempotency){.capacity_bytes = LIMIT_ONCE_BYTES,
                                  .cells = cells,
                                  .users = users};
    RB_INIT(&table->tree);
    TAILQ_INIT(&table->queue);
    TAILQ_INIT(&table->large);
}

static bool is_large(const struct entry *entry)
{
    return slot_key_is(key_of(entry)) &&
           entry->bytes > SLOT_KEY_BYTES + LARGE_RESULTS_BYTES;
}

static bool is_unsaved(const struct idempotency *table, const struct entry *entry)
{
    return table->save.next != nullptr && entry->saved != table->save.number;
}

static void free_entry(struct idempotency *table, struct entry *entry)
{
    TAILQ_REMOVE(&table->queue, entry, by_time);
    cells_give(table->cells, entry, sizeof *entry + entry->bytes);
}

/* A load rebuilds the queue from the order of the records, so an unsaved entry keeps its place. */
static void remove_entry(struct idempotency *table, struct entry *entry)
{
    uint64_t bytes = HEAD_BYTES + entry->bytes;
    digest_subtract(&table->sum, digest_entry(entry));
    (void)RB_REMOVE(entry_tree, &table->tree, entry);
    table->count--;
    table->bytes -= bytes;
    table->slot_bytes -= slot_key_is(key_of(entry)) ? bytes : 0;
    fair_table_remove(&table->holders, holder_of(entry), bytes);
    if (is_large(entry)) {
        TAILQ_REMOVE(&table->large, entry, in_large);
        table->large_bytes -= bytes;
    }
    if (is_unsaved(table, entry)) {
        entry->is_removed = true;
        table->save.removed_count++;
    } else {
        free_entry(table, entry);
    }
}

void idempotency_fini(struct idempotency *table)
{
    struct entry *entry = TAILQ_FIRST(&table->queue);
    CHECK(table->save.next == nullptr);
    while (entry != nullptr) {
        struct entry *next = TAILQ_NEXT(entry, by_time);
        fair_table_remove(&table->holders, holder_of(entry), HEAD_BYTES + entry->bytes);
        free_entry(table, entry);
        entry = next;
    }
}

void idempotency_relink(struct idempotency *table, struct entry *old, struct entry *moved)
{
    TAILQ_INSERT_BEFORE(old, moved, by_time);
    TAILQ_REMOVE(&table->queue, old, by_time);
    if (table->save.next == old) {
        table->save.next = moved;
    }
    if (table->erasure.next == old) {
        table->erasure.next = moved;
    }
    if (old->is_removed) {
        return;
    }
    TREE_RELINK(&table->tree, old, moved, links);
    if (is_large(old)) {
        TAILQ_INSERT_BEFORE(old, moved, in_large);
        TAILQ_REMOVE(&table->large, old, in_large);
    }
}

/* NULL: the key exists. */
static struct entry *add(struct idempotency *table,
                         const uint64_t *words,
                         struct cs_view key,
                         struct cs_view results)
{
    struct entry *entry = cells_take(table->cells, CELL_RESPONSE,
                                     sizeof *entry + key.bytes + results.bytes);
    *entry = (struct entry){.bytes = (uint32_t)(key.bytes + results.bytes),
                            .saved = table->save.number & INT32_MAX};
    memcpy(entry->words, words, sizeof entry->words);
    memcpy(entry->data, key.data, key.bytes);
    store_view(entry->data + key.bytes, results);
    if (RB_INSERT(entry_tree, &table->tree, entry) != nullptr) {
        cells_give(table->cells, entry, sizeof *entry + entry->bytes);
        return nullptr;
    }
    uint64_t bytes = HEAD_BYTES + entry->bytes;
    TAILQ_INSERT_TAIL(&table->queue, entry, by_time);
    digest_add(&table->sum, digest_entry(entry));
    table->count++;
    table->bytes += bytes;
    table->slot_bytes += slot_key_is(key) ? bytes : 0;
    fair_table_add(&table->holders, holder_of(entry), bytes);
    if (is_note(entry, CAPACITY_NOTE)) {
        table->capacity_bytes = words[WORD_VERSION];
    }
    if (is_large(entry)) {
        TAILQ_INSERT_TAIL(&table->large, entry, in_large);
        table->large_bytes += bytes;
    }
    return entry;
}

/* Replaces the note of this name. */
static void
put_note(struct idempotency *table, const char *name, uint64_t value, uint64_t time_ms)
{
    struct entry *last = find_note(table, name);
    if (last != nullptr) {
        remove_entry(table, last);
    }
    const uint64_t words[WORDS] = {[WORD_TIME] = time_ms,
                                   [WORD_VERSION] = value,
                                   [WORD_KEY] = NOTES_USER << 8 | strlen(name)};
    (void)add(table, words, view_of_text(name), view_of(nullptr, 0));
}

/* ---- expiry and capacity ------------------------------------------------------------- */

void idempotency_expire(struct idempotency *table, uint32_t level, uint64_t time_ms)
{
    uint64_t left = level >= LEVEL_FAIR_RESPONSES ? MANY_ENTRIES : UINT64_MAX;
    struct entry *first = nullptr;
    while (left > 0 && (first = TAILQ_FIRST(&table->queue)) != nullptr &&
           time_ms - first->words[WORD_TIME] > LIMIT_ONCE_MS) {
        if (first == table->save.next) {
            (void)idempotency_save_next(table);
            continue;
        }
        const bool is_capacity = is_note(first, CAPACITY_NOTE);
        remove_entry(table, first);
        left--;
        if (is_capacity && table->count > 0) {
            put_note(table, CAPACITY_NOTE, table->capacity_bytes, time_ms);
        } else if (is_capacity) {
            table->capacity_bytes = LIMIT_ONCE_BYTES;
        }
    }
}

/*
 * Entries expire only when a slot of the log is applied. On an idle cluster the warning of a full
 * table would persist, and the next write would find more old entries than its slot removes.
 */
uint64_t idempotency_next_deadline(const struct idempotency *table)
{
    if (table->count < MANY_ENTRIES && table->bytes <= table->capacity_bytes / 2) {
        return UINT64_MAX;
    }
    return TAILQ_FIRST(&table->queue)->words[WORD_TIME] + LIMIT_ONCE_MS + EXPIRE_STEP_MS;
}

void idempotency_set_capacity(struct idempotency *table, uint64_t bytes, uint64_t time_ms)
{
    put_note(table, CAPACITY_NOTE, bytes, time_ms);
}

/* The part of the table that counts against a key of this kind, before teams had shares. */
static uint64_t
count_old_bytes(const struct idempotency *table, uint32_t level, bool is_slot)
{
    return level < LEVEL_SLOT_KEYS ? table->bytes
           : is_slot               ? table->slot_bytes
                                   : table->bytes - table->slot_bytes;
}

bool idempotency_is_nearly_full(const struct idempotency *table, uint32_t level)
{
    uint64_t bytes = level >= LEVEL_FAIR_RESPONSES
                         ? table->bytes
                         : larger(count_old_bytes(table, level, true),
                                  count_old_bytes(table, level, false));
    return bytes > table->capacity_bytes - table->capacity_bytes / 5;
}

uint64_t idempotency_find_largest(const struct idempotency *table, uint64_t *out_bytes)
{
    const uint64_t holder = fair_table_find_largest(&table->holders);
    *out_bytes = fair_table_held_by(&table->holders, holder);
    return holder >> 1;
}

/*
 * The last response of the largest holder may be huge, and the capacity shrinks when keys fill the
 * store. Neither may stop the small holders, so they can overdraw it.
 */
static bool has_room(const struct idempotency *table, const struct command *command)
{
    const uint64_t holder =
        holder_for(users_team_of(table->users, command->user), command->once);
    const uint64_t capacity = table->capacity_bytes;
    if (fair_table_admits(&table->holders, holder, capacity)) {
        return true;
    }
    return fair_table_held_by(&table->holders, holder) < capacity / SMALL_HOLDER_PART &&
           table->bytes < capacity + capacity / OVERDRAFT_PART + OVERDRAFT_BYTES;
}

/* ---- requests ------------------------------------------------------------------------ */

/* Judges a key that has no entry. `next` is the entry with the next key, or NULL. */
static enum idempotency_verdict judge_new(const struct idempotency *table,
                                          uint32_t level,
                                          const struct command *command,
                                          const struct entry *next,
                                          struct response *out_response)
{
    const struct cs_view key = command->once;
    if (level >= LEVEL_SLOT_KEYS && next != nullptr &&
        slot_key_shares_slot(key, key_of(next))) {
        out_response->result.status = CS_SESSION_STALE; // a late duplicate (X6)
        return IDEMPOTENCY_REPLAY;
    }
    const bool fits =
        level >= LEVEL_FAIR_RESPONSES
            ? has_room(table, command)
            : count_old_bytes(table, level, slot_key_is(key)) < LIMIT_ONCE_BYTES;
    return fits ? IDEMPOTENCY_NEW : IDEMPOTENCY_FULL;
}

enum idempotency_verdict idempotency_find(const struct idempotency *table,
                                          uint32_t level,
                                          const struct command *command,
                                          struct response *out_response)
{
    const struct entry *entry = find_from(table, command->user, command->once);
    if (entry == nullptr || view_compare(command->once, key_of(entry)) != 0) {
        return judge_new(table, level, command, entry, out_response);
    }
    const uint64_t *words = entry->words;
    struct cs_digest request = digest_request(command);
    if (request.high != words[WORD_REQUEST_HIGH] ||
        request.low != words[WORD_REQUEST_LOW]) {
        return IDEMPOTENCY_DIFFERS;
    }
    (void)unpack_status(words[WORD_STATUS],
                        out_response); // idempotency_load() has checked it
    out_response->revision = words[WORD_REVISION];
    out_response->result.item_revision = words[WORD_ITEM_REVISION];
    out_response->result.created_revision = words[WORD_CREATED_REVISION];
    out_response->result.version = words[WORD_VERSION];
    out_response->results = results_of(entry);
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

/* The result of a failed condition is an error anyway. */
static void drop_value(struct key_result *result)
{
    result->has_more_items |= result->has_value && result->status != CS_PRECONDITION;
    result->has_value = false;
    result->value = view_of(nullptr, 0);
}

/* A few large values would fill the table. Together the rest fits into one record (J3). */
static void
leave_out_values(uint32_t level, struct cs_view results, struct cs_buffer *out)
{
    struct key_result result;
    size_t bytes_max = find_value_limit(results);
    while (key_result_take(&results, &result)) {
        if (result.value.bytes + result.items.bytes + result.owner.bytes > bytes_max) {
            key_result_drop_reads(&result);
        }
        if (result.value.bytes > bytes_max && result.status != CS_CREATED) {
            result.has_value &= level >= LEVEL_WHOLE_ERASE; // earlier, nothing told of it
            drop_value(&result);
        }
        key_result_pack(out, &result);
    }
}

/* The entry gets other words and other bytes after its key, but keeps its place in time. */
static void replace_entry(struct idempotency *table,
                          struct entry *entry,
                          const uint64_t *words,
                          struct cs_view rest)
{
    uint8_t key[LIMIT_ONCE_KEY_BYTES];
    const size_t key_bytes = key_of(entry).bytes;
    struct entry *next = TAILQ_NEXT(entry, by_time);
    memcpy(key, entry->data, key_bytes);
    remove_entry(table, entry);
    struct entry *added = add(table, words, view_of(key, key_bytes), rest);
    CHECK(added != nullptr);
    if (next != nullptr) {
        TAILQ_REMOVE(&table->queue, added, by_time);
        TAILQ_INSERT_BEFORE(next, added, by_time);
    }
}

/* Keeps the key, so a retry is not applied again but learns that its result is unknown (X6). */
static void drop_results(struct idempotency *table, struct entry *entry)
{
    const uint64_t words[WORDS] = {
        [WORD_TIME] = entry->words[WORD_TIME],
        [WORD_REQUEST_HIGH] = entry->words[WORD_REQUEST_HIGH],
        [WORD_REQUEST_LOW] = entry->words[WORD_REQUEST_LOW],
        [WORD_STATUS] = CS_SESSION_STALE,
        [WORD_KEY] = entry->words[WORD_KEY],
    };
    replace_entry(table, entry, words, view_of(nullptr, 0));
}

/* A call slot has one call at a time, so the response of its previous call is obsolete (X6). */
static void remove_previous(struct idempotency *table, struct entry *entry)
{
    struct entry *previous = RB_PREV(entry_tree, &table->tree, entry);
    if (previous != nullptr && user_of(previous) == user_of(entry) &&
        slot_key_shares_slot(key_of(previous), key_of(entry))) {
        remove_entry(table, previous);
    }
}

/* Drops as many bytes of large results as this entry adds, of any user. */
static void evict_for(struct idempotency *table, const struct entry *entry)
{
    uint64_t before =
        table->large_bytes - (is_large(entry) ? HEAD_BYTES + entry->bytes : 0);
    struct entry *oldest = TAILQ_FIRST(&table->large);
    while (table->large_bytes > LARGE_BYTES_MAX && table->large_bytes > before) {
        struct entry *next = TAILQ_NEXT(oldest, in_large);
        drop_results(table, oldest);
        oldest = next;
    }
}

static uint64_t tag_of_key(struct cs_view key)
{
    return digest_64(key.data, key.bytes, 0) % (TAG_MASK - TAG_NONE) + TAG_NONE + 1;
}

static uint64_t tag_of_operation(const struct operation *operation)
{
    const uint32_t number = operation->number;
    if (op_is_write(number) && number != OP_INCR &&
        (operation->flags & (OPERATION_PREV | OPERATION_PREV_ITEM)) == 0) {
        return TAG_NONE;
    }
    return number == OP_LIST || op_effect(number) == EFFECT_CLEARS
               ? TAG_ANY
               : tag_of_key(operation->key);
}

static uint64_t find_tag(const struct write_effect *effect, enum cs_status status)
{
    uint64_t tag = status == CS_PRECONDITION ? TAG_ANY : TAG_NONE;
    for (uint32_t i = 0; i < effect->operation_count && tag != TAG_ANY; i++) {
        const uint64_t own = tag_of_operation(&effect->operations[i]);
        if (own != TAG_NONE && own != tag) {
            tag = tag == TAG_NONE ? own : TAG_ANY;
        }
    }
    return tag;
}

void idempotency_store(struct idempotency *table,
                       uint32_t level,
                       const struct command *command,
                       uint64_t time_ms,
                       const struct write_effect *effect,
                       const struct response *response)
{
    const uint64_t tag =
        level >= LEVEL_WHOLE_ERASE ? find_tag(effect, response->result.status) : TAG_ANY;
    struct cs_digest request = digest_request(command);
    const uint64_t team = users_team_of(table->users, command->user);
    const bool is_child = team != command->user;
    const uint64_t words[WORDS] = {
        [WORD_TIME] = time_ms,
        [WORD_REQUEST_HIGH] = request.high,
        [WORD_REQUEST_LOW] = request.low,
        [WORD_STATUS] =
            pack_status(level, response) | tag << TAG_SHIFT | (is_child ? HAS_TEAM : 0),
        [WORD_REVISION] = response->revision,
        [WORD_ITEM_REVISION] = response->result.item_revision,
        [WORD_CREATED_REVISION] = response->result.created_revision,
        [WORD_VERSION] = response->result.version,
        [WORD_KEY] = command->user << 8 | command->once.bytes,
    };
    struct cs_buffer rest = {
        0}; // the bytes after the key, unless they are just the results
    struct cs_view results = response->results;
    if (results.bytes > LIMIT_ONCE_VALUE_BYTES) {
        leave_out_values(level, results, &rest);
    } else if (is_child) {
        buffer_append(&rest, results.data, results.bytes);
    }
    if (is_child) {
        store_u64(buffer_extend(&rest, sizeof team), team);
    }
    struct entry *entry = add(table, words, command->once,
                              rest.bytes > 0 ? view_of_buffer(&rest) : results);
    CHECK(entry != nullptr); // idempotency_find()
    if (level >= LEVEL_SLOT_KEYS && slot_key_is(command->once)) {
        remove_previous(table, entry);
    }
    if (level >= LEVEL_SLOT_KEYS && level < LEVEL_FAIR_RESPONSES) {
        evict_for(table, entry);
    }
    buffer_fini(&rest);
}

/* ---- erasures ------------------------------------------------------------------------ */

/* Appends the results without values and items. The names of added keys stay. */
static void drop_values(struct cs_view results, struct cs_buffer *out)
{
    struct key_result result;
    while (key_result_take(&results, &result)) {
        key_result_drop_reads(&result);
        if (result.status != CS_CREATED || result.value.bytes < ADDED_NAME_BYTES) {
            drop_value(&result);
        }
        key_result_pack(out, &result);
    }
}

static bool may_show_erased(const struct idempotency_erasure *erasure,
                            const struct entry *entry)
{
    const uint64_t tag = entry->words[WORD_STATUS] >> TAG_SHIFT & TAG_MASK;
    return tag != TAG_NONE && results_of(entry).bytes > 0 &&
           entry->words[WORD_REVISION] <= erasure->revision &&
           (tag == TAG_ANY || erasure->tag == TAG_ANY || tag == erasure->tag);
}

/* Returns the work. */
static uint64_t erase_entry(struct idempotency *table, struct entry *entry)
{
    const struct cs_view results = results_of(entry);
    struct cs_buffer rest = {};
    uint64_t words[WORDS];
    memcpy(words, entry->words, sizeof words);
    words[WORD_STATUS] &= ~((uint64_t)TAG_MASK << TAG_SHIFT);
    words[WORD_STATUS] |= TAG_NONE << TAG_SHIFT;
    drop_values(results, &rest);
    buffer_append(&rest, results.data + results.bytes, count_team_bytes(words));
    replace_entry(table, entry, words, view_of_buffer(&rest));
    buffer_fini(&rest);
    return WORK_OF_STEP + results.bytes / WORK_COPIED_BYTES;
}

/* A running save frees the removed entries, so an erasure must not pause at one. */
static struct entry *skip_removed(struct entry *entry)
{
    while (entry != nullptr && entry->is_removed) {
        entry = TAILQ_NEXT(entry, by_time);
    }
    return entry;
}

void idempotency_erase_begin(struct idempotency *table,
                             struct cs_view key,
                             uint64_t revision)
{
    CHECK(!idempotency_is_erasing(table));
    table->erasure =
        (struct idempotency_erasure){.next = skip_removed(TAILQ_FIRST(&table->queue)),
                                     .tag = key.bytes > 0 ? tag_of_key(key) : TAG_ANY,
                                     .revision = revision};
}

uint64_t idempotency_erase_continue(struct idempotency *table, uint64_t work_max)
{
    struct idempotency_erasure *erasure = &table->erasure;
    uint64_t work = 0;
    while (erasure->next != nullptr && work <= work_max) {
        struct entry *entry = erasure->next;
        erasure->next = skip_removed(TAILQ_NEXT(entry, by_time));
        work += WORK_OF_VISIT;
        work += may_show_erased(erasure, entry) ? erase_entry(table, entry) : 0;
    }
    return work;
}

void idempotency_note_erasure(struct idempotency *table, uint64_t time_ms)
{
    put_note(table, ERASURE_NOTE, 0, time_ms);
}

void idempotency_hide_erased(const struct idempotency *table,
                             const struct command *command,
                             struct response *replay,
                             struct cs_buffer *storage)
{
    const struct entry *note = find_note(table, ERASURE_NOTE);
    const struct entry *entry = find_from(table, command->user, command->once);
    if (note != nullptr && entry != nullptr &&
        entry->words[WORD_TIME] <= note->words[WORD_TIME]) {
        storage->bytes = 0;
        drop_values(replay->results, storage);
        replay->results = view_of_buffer(storage);
    }
}

/* ---- as records ---------------------------------------------------------------------- */

void idempotency_save_begin(struct idempotency *table, struct cs_buffer *out)
{
    CHECK(table->save.next == nullptr);
    table->save = (struct idempotency_save){
        .out = out,
        .next = TAILQ_FIRST(&table->queue),
        .left_count = table->count,
        .number = (table->save.number + 1) & INT32_MAX,
    };
}

/* Moves the save on to the next entry that it lacks. */
static void pass_entry(struct idempotency *table)
{
    struct idempotency_save *save = &table->save;
    struct entry *entry = save->next;
    CHECK(entry != nullptr);
    entry->saved = save->number & INT32_MAX;
    save->next = --save->left_count > 0 ? entry : nullptr;
    while (save->next != nullptr && !is_unsaved(table, save->next)) {
        save->next = TAILQ_NEXT(save->next, by_time);
    }
    if (entry->is_removed) {
        save->removed_count--;
        free_entry(table, entry);
    }
}

bool idempotency_save_next(struct idempotency *table)
{
    const struct entry *entry = table->save.next;
    if (entry == nullptr) {
        return false;
    }
    kv_record_put_mixed(table->save.out, KV_RECORD_RESPONSE, entry->words, WORDS,
                        view_of(entry->data, entry->bytes));
    pass_entry(table);
    return true;
}

void idempotency_save_end(struct idempotency *table)
{
    while (table->save.removed_count > 0) {
        pass_entry(table);
    }
    table->save.next = nullptr;
}

struct cs_digest idempotency_digest_record(struct cs_view fields)
{
    uint64_t words[WORDS];
    struct cs_view data = {};
    struct cs_digest none = {};
    return kv_record_take_mixed(fields, words, WORDS, &data) ? digest_parts(words, data)
                                                             : none;
}

bool idempotency_load(struct idempotency *table, struct cs_view fields)
{
    uint64_t words[WORDS];
    struct cs_view data = {};
    struct response ignored;
    if (!kv_record_take_mixed(fields, words, WORDS, &data)) {
        return false;
    }
    size_t key_bytes = (uint8_t)words[WORD_KEY];
    if (key_bytes < 1 || key_bytes > LIMIT_ONCE_KEY_BYTES ||
        key_bytes + count_team_bytes(words) > data.bytes ||
        !unpack_status(words[WORD_STATUS], &ignored)) {
        return false;
    }
    return add(table, words, view_of(data.data, key_bytes),
               view_of(data.data + key_bytes, data.bytes - key_bytes)) != nullptr;
}
