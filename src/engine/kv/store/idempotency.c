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

/* The table's own notes are entries of this user, so they are saved and digested like the rest. */
#define NOTES_USER    ((UINT64_C(1) << USERS_ID_BITS) - 1)
#define ERASURE_NOTE  "e"
#define CAPACITY_NOTE "c"                 // in WORD_VERSION
#define HAS_TEAM      (UINT64_C(1) << 31) // in WORD_STATUS

enum word {
    WORD_TIME,         // log time (ms) of the request
    WORD_REQUEST_HIGH, // digest of the request
    WORD_REQUEST_LOW,
    WORD_STATUS, // bits from 0: status 31, HAS_TEAM, branch 8, cause 8, operation 16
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
    struct entry *first = NULL;
    for (struct entry *entry = RB_ROOT(&table->tree); entry != NULL;) {
        bool is_reached = compare_to(user, key, entry) <= 0;
        first = is_reached ? entry : first;
        entry = is_reached ? RB_LEFT(entry, links) : RB_RIGHT(entry, links);
    }
    return first != NULL && user_of(first) == user ? first : NULL;
}

static bool is_note(const struct entry *entry, const char *name)
{
    return entry != NULL && user_of(entry) == NOTES_USER &&
           view_compare(key_of(entry), view_of_text(name)) == 0;
}

/* NULL: there is none. */
static struct entry *find_note(const struct idempotency *table, const char *name)
{
    struct entry *entry = find_from(table, NOTES_USER, view_of_text(name));
    return is_note(entry, name) ? entry : NULL;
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
    const uint32_t status = (uint32_t)(word & (HAS_TEAM - 1));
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
    return table->save.next != NULL && entry->saved != table->save.number;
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
    CHECK(table->save.next == NULL);
    while (entry != NULL) {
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
    if (last != NULL) {
        remove_entry(table, last);
    }
    const uint64_t words[WORDS] = {[WORD_TIME] = time_ms,
                                   [WORD_VERSION] = value,
                                   [WORD_KEY] = NOTES_USER << 8 | strlen(name)};
    (void)add(table, words, view_of_text(name), view_of(NULL, 0));
}

/* ---- expiry and capacity ------------------------------------------------------------- */

void idempotency_expire(struct idempotency *table, uint32_t level, uint64_t time_ms)
{
    uint64_t left = level >= LEVEL_FAIR_RESPONSES ? MANY_ENTRIES : UINT64_MAX;
    struct entry *first = NULL;
    while (left > 0 && (first = TAILQ_FIRST(&table->queue)) != NULL &&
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
    if (level >= LEVEL_SLOT_KEYS && next != NULL &&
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
    if (entry == NULL || view_compare(command->once, key_of(entry)) != 0) {
        return judge_new(table, level, command, entry, out_response);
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
    out_response->results = view_of(entry->data + key_bytes,
                                    entry->bytes - key_bytes - count_team_bytes(words));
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

/* A call slot has one call at a time, so the response of its previous call is obsolete (X6). */
static void remove_previous(struct idempotency *table, struct entry *entry)
{
    struct entry *previous = RB_PREV(entry_tree, &table->tree, entry);
    if (previous != NULL && user_of(previous) == user_of(entry) &&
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

void idempotency_store(struct idempotency *table,
                       uint32_t level,
                       const struct command *command,
                       uint64_t time_ms,
                       const struct response *response)
{
    struct cs_digest request = digest_request(command);
    const uint64_t team = users_team_of(table->users, command->user);
    const bool is_child = team != command->user;
    const uint64_t words[WORDS] = {
        [WORD_TIME] = time_ms,
        [WORD_REQUEST_HIGH] = request.high,
        [WORD_REQUEST_LOW] = request.low,
        [WORD_STATUS] = pack_status(level, response) | (is_child ? HAS_TEAM : 0),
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
        leave_out_values(results, &rest);
    } else if (is_child) {
        buffer_append(&rest, results.data, results.bytes);
    }
    if (is_child) {
        store_u64(buffer_extend(&rest, sizeof team), team);
    }
    struct entry *entry = add(table, words, command->once,
                              rest.bytes > 0 ? view_of_buffer(&rest) : results);
    CHECK(entry != NULL); // idempotency_find()
    if (level >= LEVEL_SLOT_KEYS && slot_key_is(command->once)) {
        remove_previous(table, entry);
    }
    if (level >= LEVEL_SLOT_KEYS && level < LEVEL_FAIR_RESPONSES) {
        evict_for(table, entry);
    }
    buffer_fini(&rest);
}

/* ---- erasures ------------------------------------------------------------------------ */

/* The note outlasts all earlier entries. */
void idempotency_note_erasure(struct idempotency *table, uint64_t time_ms)
{
    put_note(table, ERASURE_NOTE, 0, time_ms);
}

bool idempotency_precedes_erasure(const struct idempotency *table,
                                  const struct command *command)
{
    const struct entry *erasure = find_note(table, ERASURE_NOTE);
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

void idempotency_save_begin(struct idempotency *table, struct cs_buffer *out)
{
    CHECK(table->save.next == NULL);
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
    CHECK(entry != NULL);
    entry->saved = save->number & INT32_MAX;
    save->next = --save->left_count > 0 ? entry : NULL;
    while (save->next != NULL && !is_unsaved(table, save->next)) {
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
    if (entry == NULL) {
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
    table->save.next = NULL;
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
    if (key_bytes < 1 || key_bytes > LIMIT_ONCE_KEY_BYTES ||
        key_bytes + count_team_bytes(words) > data.bytes ||
        !unpack_status(words[WORD_STATUS], &ignored)) {
        return false;
    }
    return add(table, words, view_of(data.data, key_bytes),
               view_of(data.data + key_bytes, data.bytes - key_bytes)) != NULL;
}
