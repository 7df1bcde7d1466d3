/*
 * A user is one allocation: its links in the indexes, its struct user, and its record, into
 * which the views point. The record is saved and digested as it is.
 */
#define _DEFAULT_SOURCE 1 // NOLINT: htobe64
#include "engine/kv/auth/users.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/tree.h"
#include "engine/kv/records/record.h"
#include "protocol/wire/user.h"

#include <endian.h>
#include <stdlib.h>

enum {
    HEAD_BYTES = 2048,    // accounted for each user besides its record
    GRANT_TEXT_BYTES = 3, // counted for each grant besides its prefix
    EXPIRY_BYTES = 17,    // of that field in a record
};

enum word { WORD_KIND, WORD_ID, WORD_NAME_BYTES, WORDS }; // of a USER record
enum counter { COUNTER_KIND, COUNTER_LAST_ID, COUNTER_REMOVALS, COUNTERS };

struct user_link {
    RB_ENTRY(user_link) links;
    struct cs_view key; // empty: the user is not in this index
    struct stored *stored;
};

struct stored {
    struct user_link in[USERS_INDEXES];
    struct user user;
    uint8_t expiry[16];   // big endian: the time, the id
    struct cs_view value; // user_pack()
    size_t bytes;         // of `fields`
    uint8_t fields[];
};

static_assert(sizeof(struct stored) <= HEAD_BYTES, "the memory is accounted");

static struct cs_view key_of(const struct user_link *link)
{
    return link->key;
}

KEY_TREE_DEFINE(user_tree, user_link, key_of);

/* ---- lookups ------------------------------------------------------------------------- */

static struct stored *
find(const struct users *users, enum users_index index, struct cs_view key)
{
    const struct user_link *link = user_tree_find(&users->trees[index], key);
    return link == nullptr ? nullptr : link->stored;
}

const struct user *
users_find(const struct users *users, enum users_index index, struct cs_view key)
{
    const struct stored *stored = find(users, index, key);
    return stored == nullptr ? nullptr : &stored->user;
}

/* Each request asks several times, so this compares words. Big endian gives the tree's order. */
const struct user *users_find_id(const struct users *users, uint64_t id)
{
    const struct user_link *link = RB_ROOT(&users->trees[USERS_BY_ID]);
    while (link != nullptr && link->stored->user.id != id) {
        link = htobe64(id) < htobe64(link->stored->user.id) ? RB_LEFT(link, links)
                                                            : RB_RIGHT(link, links);
    }
    return link == nullptr ? nullptr : &link->stored->user;
}

static struct stored *find_after(const struct users *users, struct cs_view name)
{
    struct user_link *link = user_tree_find_from(&users->trees[USERS_BY_NAME], name);
    if (link != nullptr && view_compare(link->key, name) == 0) {
        link = RB_NEXT(user_tree, nullptr, link);
    }
    return link == nullptr ? nullptr : link->stored;
}

const struct user *users_find_after(const struct users *users, struct cs_view name)
{
    const struct stored *stored = find_after(users, name);
    return stored == nullptr ? nullptr : &stored->user;
}

/* A name follows that of its parent, but not at once: "pay-x" lies between "pay" and "pay/ci". */
static struct stored *
next_child(const struct users *users, const struct user *parent, const struct user *child)
{
    uint8_t bytes[LIMIT_USER_NAME_BYTES + 1] = {};
    struct cs_view prefix = view_of(bytes, 0);
    if (parent != nullptr) {
        *store_view(bytes, parent->name) = '/';
        prefix.bytes = parent->name.bytes + 1;
    }
    struct stored *next = find_after(users, child != nullptr ? child->name : prefix);
    while (parent == nullptr && next != nullptr && next->user.parent == nullptr) {
        next = find_after(users, next->user.name);
    }
    return next != nullptr && view_begins_with(next->user.name, prefix) ? next : nullptr;
}

const struct user *users_next_child(const struct users *users,
                                    const struct user *parent,
                                    const struct user *child)
{
    const struct stored *stored = next_child(users, parent, child);
    return stored == nullptr ? nullptr : &stored->user;
}

static void store_big_endian(uint8_t *to, uint64_t number)
{
    store_u64(to, __builtin_bswap64(number));
}

uint64_t users_next_expiry_ms(const struct users *users, uint64_t unix_ms)
{
    uint8_t from[sizeof unix_ms];
    store_big_endian(from, unix_ms + 1);
    const struct user_link *link =
        user_tree_find_from(&users->trees[USERS_BY_EXPIRY], view_of(from, sizeof from));
    return link == nullptr ? UINT64_MAX : link->stored->user.expires_ms;
}

/* ---- one user ------------------------------------------------------------------------ */

static bool unpack(struct stored *stored)
{
    uint64_t words[WORDS];
    struct cs_view data = {};
    struct error ignored;
    struct user *user = &stored->user;
    if (!kv_record_take_mixed(view_of(stored->fields, stored->bytes), words, WORDS,
                              &data) ||
        words[WORD_NAME_BYTES] > data.bytes) {
        return false;
    }
    struct cs_view name = view_of(data.data, words[WORD_NAME_BYTES]);
    stored->value = view_of(data.data + name.bytes, data.bytes - name.bytes);
    if (!user_unpack(name, stored->value, user, &ignored) || user->replaces) {
        return false;
    }
    user->id = words[WORD_ID];
    user->is_suspended = words[WORD_KIND] == KV_LATER_SUSPENDED;
    stored->in[USERS_BY_NAME].key = name;
    stored->in[USERS_BY_ID].key = view_of(&user->id, sizeof user->id);
    stored->in[USERS_BY_HASH].key = view_of(user->digests.hash, CREDENTIAL_BYTES);
    stored->in[USERS_BY_KEY].key =
        view_of(user->digests.key, user->is_https_only ? 0 : CREDENTIAL_BYTES);
    store_big_endian(stored->expiry, user->expires_ms);
    store_big_endian(stored->expiry + sizeof user->expires_ms, user->id);
    stored->in[USERS_BY_EXPIRY].key =
        view_of(stored->expiry, user->expires_ms != 0 ? sizeof stored->expiry : 0);
    return true;
}

/* NULL: the fields are malformed. */
static struct stored *stored_from_record(struct cs_view fields)
{
    struct stored *stored = alloc_zeroed(1, sizeof *stored + fields.bytes);
    stored->bytes = fields.bytes;
    memcpy(stored->fields, fields.data, fields.bytes);
    if (!unpack(stored)) {
        free(stored);
        return nullptr;
    }
    return stored;
}

/* Packs the user again, so that the form in which the client sent it does not matter. */
static struct stored *stored_from_user(const struct user *user, uint64_t id)
{
    const uint64_t words[WORDS] = {
        user->is_suspended ? KV_LATER_SUSPENDED : KV_LATER_USER, id, user->name.bytes};
    struct cs_buffer fields = {};
    struct user plain = *user;
    plain.replaces = false;
    plain.given = 0;
    for (size_t i = 0; i < WORDS; i++) {
        store_u64(buffer_extend(&fields, sizeof *words), words[i]);
    }
    buffer_append(&fields, user->name.data, user->name.bytes);
    user_pack(&fields, &plain);
    struct stored *stored = stored_from_record(view_of_buffer(&fields));
    CHECK(stored != nullptr);
    buffer_fini(&fields);
    return stored;
}

uint64_t users_count_text_bytes(const struct user *user)
{
    uint64_t bytes = user->name.bytes;
    for (uint32_t i = 0; i < user->grant_count; i++) {
        bytes += GRANT_TEXT_BYTES + user->grants[i].prefix.bytes;
    }
    return bytes;
}

struct cs_digest users_digest_record(struct cs_view fields)
{
    return kv_record_is_user(fields) ? digest_128(fields.data, fields.bytes, 0)
                                     : (struct cs_digest){};
}

/* ---- the table ----------------------------------------------------------------------- */

/* Why the table cannot take this user, whose id is new; REASON_NONE: it can. */
static enum kv_reason find_obstacle(const struct users *users,
                                    const struct stored *stored)
{
    const struct user_link *in = stored->in;
    if (find(users, USERS_BY_NAME, in[USERS_BY_NAME].key) != nullptr) {
        return REASON_NAME_IN_USE;
    }
    if (find(users, USERS_BY_HASH, in[USERS_BY_HASH].key) != nullptr ||
        find(users, USERS_BY_KEY, in[USERS_BY_KEY].key) != nullptr) {
        return REASON_SECRET_IN_USE;
    }
    bool is_full = users->count >= LIMIT_USERS || stored->user.id >> USERS_ID_BITS != 0 ||
                   users->text_bytes + users_count_text_bytes(&stored->user) >
                       LIMIT_USERS_TEXT_BYTES;
    return is_full ? REASON_TOO_MANY_USERS : REASON_NONE;
}

/* No parent can fill the table for other parents, nor can all of them for an administrator. */
static bool exceeds_share(const struct users *users, const struct user *user)
{
    const struct user *parent =
        users_find(users, USERS_BY_NAME, user_parent_name(user->name));
    if (parent == nullptr) {
        return false;
    }
    uint64_t count = 1;
    uint64_t bytes = users_count_text_bytes(user);
    if (users->count >= LIMIT_USERS - LIMIT_USERS / 4 ||
        users->text_bytes + bytes > LIMIT_USERS_TEXT_BYTES - LIMIT_USERS_TEXT_BYTES / 4) {
        return true;
    }
    for (const struct user *child = users_next_child(users, parent, nullptr);
         child != nullptr; child = users_next_child(users, parent, child)) {
        count++;
        bytes += users_count_text_bytes(child);
    }
    return count > LIMIT_USER_CHILDREN || bytes > LIMIT_CHILDREN_TEXT_BYTES;
}

static enum kv_reason find_refusal(const struct users *users, const struct stored *stored)
{
    enum kv_reason cause = find_obstacle(users, stored);
    return cause == REASON_NONE && exceeds_share(users, &stored->user)
               ? REASON_TOO_MANY_USERS
               : cause;
}

/* It also takes over the children of the user that it replaces. */
static void insert(struct users *users, struct stored *stored)
{
    struct user *user = &stored->user;
    user->parent = users_find(users, USERS_BY_NAME, user_parent_name(user->name));
    for (struct stored *child = next_child(users, user, nullptr); child != nullptr;
         child = next_child(users, user, &child->user)) {
        child->user.parent = user;
    }
    for (size_t i = 0; i < USERS_INDEXES; i++) {
        struct user_link *link = &stored->in[i];
        link->stored = stored;
        const struct user_link *duplicate =
            link->key.bytes > 0 ? RB_INSERT(user_tree, &users->trees[i], link) : nullptr;
        CHECK(duplicate == nullptr);
    }
    users->count++;
    users->suspended_count += stored->user.is_suspended;
    users->bytes += HEAD_BYTES + stored->bytes;
    users->text_bytes += users_count_text_bytes(&stored->user);
    digest_add(&users->sum, users_digest_record(view_of(stored->fields, stored->bytes)));
}

static void detach(struct users *users, struct stored *stored)
{
    for (size_t i = 0; i < USERS_INDEXES; i++) {
        if (stored->in[i].key.bytes > 0) {
            (void)RB_REMOVE(user_tree, &users->trees[i], &stored->in[i]);
        }
    }
    users->count--;
    users->suspended_count -= stored->user.is_suspended;
    users->bytes -= HEAD_BYTES + stored->bytes;
    users->text_bytes -= users_count_text_bytes(&stored->user);
    digest_subtract(&users->sum,
                    users_digest_record(view_of(stored->fields, stored->bytes)));
}

static void remove_stored(struct users *users, struct stored *stored)
{
    detach(users, stored);
    free(stored);
}

void users_fini(struct users *users)
{
    while (users->count > 0) {
        remove_stored(users, RB_ROOT(&users->trees[USERS_BY_NAME])->stored);
    }
}

/* `kind` is KV_LATER_USER or KV_LATER_SUSPENDED. CS_UPDATED, or CS_OK if the user has that kind. */
static enum cs_status set_kind(struct users *users, struct stored *stored, uint64_t kind)
{
    if (kv_record_kind(view_of(stored->fields, stored->bytes)) == kind) {
        return CS_OK;
    }
    detach(users, stored);
    store_u64(stored->fields, kind);
    stored->user.is_suspended = kind == KV_LATER_SUSPENDED;
    insert(users, stored);
    return CS_UPDATED;
}

static void set_all_kinds(struct users *users, uint64_t kind)
{
    for (struct stored *stored = find_after(users, view_of(nullptr, 0));
         stored != nullptr; stored = find_after(users, stored->user.name)) {
        (void)set_kind(users, stored, kind);
    }
}

void users_suspend(struct users *users)
{
    set_all_kinds(users, KV_LATER_SUSPENDED);
}

enum cs_status users_confirm(struct users *users, struct cs_view name)
{
    if (!view_is_text(name, USER_ALL_NAMES)) {
        struct stored *stored = find(users, USERS_BY_NAME, name);
        return stored == nullptr ? CS_NOT_FOUND : set_kind(users, stored, KV_LATER_USER);
    }
    if (users->suspended_count == 0) {
        return CS_OK;
    }
    set_all_kinds(users, KV_LATER_USER);
    return CS_UPDATED;
}

uint64_t users_next_id(const struct users *users, uint64_t revision)
{
    // A restore skips revisions (C10), and with them the ids that were assigned after the backup.
    return (users->last_id > revision ? users->last_id : revision) + 1;
}

static enum cs_status add(struct users *users, const struct user *user, uint64_t revision)
{
    uint64_t id = users_next_id(users, revision);
    struct stored *stored = stored_from_user(user, id);
    enum kv_reason cause = find_refusal(users, stored);
    if (cause == REASON_NONE) {
        insert(users, stored);
        users->last_id = id;
        return CS_CREATED;
    }
    const struct stored *namesake = find(users, USERS_BY_NAME, user->name);
    bool is_same =
        namesake != nullptr && view_compare(namesake->value, stored->value) == 0;
    free(stored);
    return is_same ? CS_OK : reason_status(cause);
}

enum cs_status users_add(struct users *users, const struct user *user, uint64_t revision)
{
    struct stored *former = find(users, USERS_BY_NAME, user->name);
    if (former == nullptr) {
        return add(users, user, revision);
    }
    // The values of two commands with a stamp always differ, so add() cannot compare them.
    if ((user->replaces || former->user.is_suspended || user->created_ms != 0) &&
        !user_has_expired(&former->user, user->created_ms) &&
        user_has_same_token(&former->user, user) &&
        user_has_same_rights(&former->user, user)) {
        return set_kind(users, former, KV_LATER_USER);
    }
    if (!user->replaces) {
        return add(users, user, revision);
    }
    detach(users, former);
    enum cs_status status = add(users, user, revision);
    if (status != CS_CREATED) {
        insert(users, former);
        return status;
    }
    free(former);
    users->removals++;
    return CS_UPDATED;
}

/* A change that does not grow always fits. */
static enum cs_status rewrite(struct users *users, const struct user *user)
{
    struct stored *former = find(users, USERS_BY_NAME, user->name);
    struct stored *stored = stored_from_user(user, user->id);
    enum cs_status status = CS_UPDATED;
    CHECK(former != nullptr);
    detach(users, former);
    if (view_compare(former->value, stored->value) == 0) {
        status = CS_OK;
    } else if (users_count_text_bytes(user) > users_count_text_bytes(&former->user) &&
               find_refusal(users, stored) != REASON_NONE) {
        status = reason_status(REASON_TOO_MANY_USERS);
    }
    insert(users, status == CS_UPDATED ? stored : former);
    free(status == CS_UPDATED ? former : stored);
    return status;
}

enum cs_status users_change(struct users *users, const struct user *user)
{
    enum cs_status status = rewrite(users, user);
    users->removals += status == CS_UPDATED;
    return status;
}

void users_note_use(struct users *users, uint64_t id, uint64_t unix_ms)
{
    const struct user *stored = users_find_id(users, id);
    if (stored != nullptr) {
        struct user user = *stored;
        user.last_used_ms = unix_ms;
        (void)rewrite(users, &user);
    }
}

uint64_t users_remove(struct users *users, struct cs_view name)
{
    struct stored *stored = find(users, USERS_BY_NAME, name);
    if (stored == nullptr) {
        return 0;
    }
    uint64_t id = stored->user.id;
    CHECK(next_child(users, &stored->user, nullptr) == nullptr);
    remove_stored(users, stored);
    users->removals++;
    return id;
}

uint64_t users_growth(const struct operation *operation)
{
    // The head of a bin has one byte more than that of a short str.
    size_t repacked_bytes = operation->value.bytes + LIMIT_USER_GRANTS + EXPIRY_BYTES;
    return HEAD_BYTES + WORDS * sizeof(uint64_t) + operation->key.bytes + repacked_bytes;
}

struct cs_digest users_digest(const struct users *users)
{
    const uint64_t words[] = {users->sum.high, users->sum.low, users->last_id,
                              users->removals};
    return digest_words(words, sizeof words / sizeof *words);
}

/* ---- as records ---------------------------------------------------------------------- */

void users_save(const struct users *users, struct cs_buffer *out)
{
    const uint64_t counters[COUNTERS] = {KV_LATER_USERS, users->last_id, users->removals};
    if (users->last_id != 0) {
        kv_record_put_words(out, KV_RECORD_LATER, counters, COUNTERS);
    }
    for (const struct stored *stored = find_after(users, view_of(nullptr, 0));
         stored != nullptr; stored = find_after(users, stored->user.name)) {
        kv_record_put_mixed(out, KV_RECORD_LATER, nullptr, 0,
                            view_of(stored->fields, stored->bytes));
    }
}

bool users_load_counters(struct users *users, struct cs_view fields)
{
    uint64_t counters[COUNTERS];
    if (users->last_id != 0 ||
        kv_record_take_words(fields, counters, COUNTERS) != COUNTERS) {
        return false;
    }
    users->last_id = counters[COUNTER_LAST_ID];
    users->removals = counters[COUNTER_REMOVALS];
    return users->last_id != 0 && users->last_id >> USERS_ID_BITS == 0;
}

/* A parent is saved before its children, and bounds their rights. */
static bool is_orphan(const struct users *users, const struct user *user)
{
    const struct cs_view parent = user_parent_name(user->name);
    return parent.bytes > 0 && find(users, USERS_BY_NAME, parent) == nullptr;
}

bool users_load(struct users *users, struct cs_view fields)
{
    struct stored *stored = stored_from_record(fields);
    if (stored == nullptr || stored->user.id == 0 || stored->user.id > users->last_id ||
        users_find_id(users, stored->user.id) != nullptr ||
        is_orphan(users, &stored->user) || find_obstacle(users, stored) != REASON_NONE) {
        free(stored);
        return false;
    }
    insert(users, stored);
    return true;
}
