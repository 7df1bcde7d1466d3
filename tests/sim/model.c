#include "sim/model.h"

#include "base/check.h"
#include "base/digest.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/client_response.h"
#include "sim/guarded.h"

#include <stdlib.h>

enum { DIGITS_MAX = 20, LONG_KEY = 11 };

static const char *const KEYS[MODEL_KEYS] = {
    "k0",  "k1",    "k2",    "k3",    "w",   "x/a",   "x/a/1", "x/a/2", "x/a/3",
    "x/b", "x/b/1", "x/b/2", "x/b/3", "x/c", "x/c/1", "x/c/2", "x/d"};

static struct branches_storage storage;

static char long_key[LIMIT_KEY_BYTES];
static size_t long_key_bytes;

void model_lengthen_key(size_t bytes)
{
    long_key_bytes = bytes;
    memset(long_key, '.', bytes);
    memcpy(long_key, KEYS[LONG_KEY], strlen(KEYS[LONG_KEY]));
}

struct cs_view model_key(uint32_t key)
{
    if (key == LONG_KEY && long_key_bytes > 0) {
        return view_of(long_key, long_key_bytes);
    }
    return view_of_text(KEYS[key]);
}

uint32_t model_find_key(struct cs_view name)
{
    uint32_t key = 0;
    while (key < MODEL_KEYS && view_compare(model_key(key), name) != 0) {
        key++;
    }
    return key;
}

bool model_covers(struct cs_view first, struct cs_view end, uint32_t key)
{
    struct cs_view name = model_key(key);
    if (end.bytes == 0) {
        return view_begins_with(name, first);
    }
    return view_compare(name, first) >= 0 &&
           (end.data[0] == 0 || view_compare(name, end) < 0);
}

/* ---- descriptions ---- */

static uint64_t digest_of(struct cs_view value)
{
    return value.bytes == 0 ? 0 : (uint32_t)digest_128(value.data, value.bytes, 0).low;
}

/* Omits 0. */
static void put_number(struct cs_buffer *out, const char *name, uint64_t number)
{
    char digits[DIGITS_MAX];
    size_t at = sizeof digits;
    for (; number > 0; number /= 10) {
        digits[--at] = (char)('0' + number % 10);
    }
    if (at < sizeof digits) {
        buffer_append(out, name, strlen(name));
        buffer_append(out, digits + at, sizeof digits - at);
    }
}

static void put_word(struct cs_buffer *out, struct cs_view word)
{
    buffer_append(out, " ", 1);
    buffer_append(out, word.data, word.bytes);
}

static void put_status(struct cs_buffer *out, enum cs_status status)
{
    put_word(out, view_of_text(status_word(status)));
}

static void put_item(struct cs_buffer *out, const struct model_item *item)
{
    put_number(out, "=", item->value);
    put_number(out, ",m", item->modified);
    put_number(out, ",c", item->created);
    put_number(out, ",v", item->version);
    put_number(out, ",t", item->ttl_ms);
    put_number(out, ",o", item->is_owned);
    put_number(out, ",l", item->lease);
}

void model_show(const struct model *model,
                uint32_t key,
                bool has_value,
                bool has_lease,
                struct cs_buffer *out)
{
    struct model_item item = model->items[key];
    item.value = has_value ? item.value : 0;
    item.lease = has_lease ? item.lease : 0;
    put_word(out, model_key(key));
    put_item(out, &item);
}

void model_show_author(const struct model *model, uint32_t key, struct cs_buffer *out)
{
    if (model->by_root[key]) {
        put_word(out, view_of_text("root"));
    }
}

void model_show_real(const struct response_item *item, struct cs_buffer *out)
{
    const struct model_item shown = {.value = digest_of(item->value),
                                     .modified = item->modified_revision,
                                     .created = item->created_revision,
                                     .version = item->version,
                                     .ttl_ms = item->ttl_ms,
                                     .lease = item->lease,
                                     .is_owned =
                                         model_find_key(item->owner) == MODEL_OWNER};
    put_word(out, item->key);
    put_item(out, &shown);
    if (item->user.bytes > 0) {
        put_word(out, item->user);
    }
}

static void describe_step(const struct operation *step,
                          const struct key_result *result,
                          struct cs_buffer *out)
{
    struct response_item item = {.key = step->key,
                                 .value = result->value,
                                 .modified_revision = result->item_revision,
                                 .created_revision = result->created_revision,
                                 .version = result->version,
                                 .ttl_ms = result->ttl_ms,
                                 .owner = result->owner,
                                 .lease = result->lease,
                                 .user = result->user};
    if (step->number == OP_GET) {
        model_show_real(&item, out);
        put_number(out, " expires", result->ttl_left_ms > 0);
    }
    for (struct cs_view rest = result->items; response_item_take(&rest, &item);) {
        model_show_real(&item, out);
    }
    put_number(out, " more", result->has_more_items);
    put_number(out, " count", result->count);
    if (step->number == OP_PUT) {
        put_number(out, " version", result->version);
    } else if (step->number == OP_CLEAR) {
        char digits[DIGITS_MAX + 1] = {};
        memcpy(digits, result->value.data, result->value.bytes % sizeof digits);
        put_number(out, " count", strtoull(digits, nullptr, 10));
    }
    put_status(out, result->status);
}

static struct branches unpack(const struct command *command)
{
    struct branches branches;
    const char *reason = nullptr;
    CHECK(branches_unpack(command->branches, &storage, &branches, &reason));
    return branches;
}

static void describe_txn(const struct command *command,
                         const struct response *response,
                         struct cs_buffer *out)
{
    const struct branches branches = unpack(command);
    const struct operation *step = branches.operations;
    struct key_result result;
    struct selected selected;
    if (response->result.status == CS_OK) {
        step += response->trace.branch == 2 ? branches.sizes[0].operation_count : 0;
        if (branches.guards != nullptr) {
            selected = select_guarded(nullptr, &branches, response->branch);
            step = selected.steps;
            put_word(out, response->branch);
        }
        put_number(out, "branch", response->trace.branch);
        for (struct cs_view rest = response->results; key_result_take(&rest, &result);) {
            describe_step(step++, &result, out);
        }
    }
    put_status(out, response->result.status);
}

void model_describe(const struct command *command,
                    const struct response *response,
                    struct cs_buffer *out)
{
    struct key_result result = response->result;
    if (command->op.number == OP_TXN) {
        describe_txn(command, response, out);
        return;
    }
    if (command->op.number == OP_LEASES) {
        for (size_t at = 0; at + sizeof(uint64_t) <= result.value.bytes;
             at += sizeof(uint64_t)) {
            put_number(out, " l", load_u64(result.value.data + at));
        }
    } else if (response->is_list) {
        result.items = result.value;
        result.has_more_items = response->has_more;
    }
    if (command->op.number != OP_GET) {
        put_number(out, " ttl", result.ttl_ms);
    }
    describe_step(&command->op, &result, out);
}

/* ---- reads ---- */

static enum cs_status run_get(const struct model *model,
                              const struct operation *get,
                              bool is_native,
                              struct cs_buffer *out)
{
    uint32_t key = model_find_key(get->key);
    const struct model_item *item = &model->items[key];
    model_show(model, key, true, true, out);
    if (is_native && item->version > 0) {
        model_show_author(model, key, out);
    }
    put_number(out, " expires",
               item->ttl_ms > 0 || item->lease != 0 ||
                   (item->is_owned && model->items[MODEL_OWNER].ttl_ms > 0));
    return item->version > 0 ? CS_OK : CS_NOT_FOUND;
}

/* Also the keys of a lease. */
static enum cs_status run_list(const struct model *model,
                               const struct operation *list,
                               bool has_leases,
                               struct cs_buffer *out)
{
    const struct listing *listing = &list->listing;
    uint64_t limit = listing->limit == 0 ? UINT64_MAX : listing->limit;
    uint64_t count = 0;
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        const struct model_item *item = &model->items[key];
        if (item->version > 0 && model_covers(list->key, list->end, key) &&
            view_compare(model_key(key), listing->after) > 0 &&
            (listing->owner.bytes == 0 || item->is_owned) &&
            (list->lease == 0 || item->lease == list->lease) && count++ < limit) {
            model_show(model, key, !listing->keys_only && list->lease == 0, has_leases,
                       out);
            if (!has_leases && list->lease == 0) { // a native list asks for the users
                model_show_author(model, key, out);
            }
        }
    }
    put_number(out, " more", count > limit);
    put_number(out, " count", listing->counts ? count : 0);
    return CS_OK;
}

/* ---- conditions ---- */

static bool relates(const struct condition *condition, int64_t left)
{
    int64_t right = condition->what == CONDITION_VALUE
                        ? (int64_t)digest_of(condition->text) // no order, only equality
                        : (int64_t)condition->number;
    return condition->relation == RELATION_EQUAL     ? left == right
           : condition->relation == RELATION_UNEQUAL ? left != right
           : condition->relation == RELATION_LESS    ? left < right
                                                     : left > right;
}

static bool holds_for(const struct condition *condition, const struct model_item *item)
{
    switch (condition->what) {
    case CONDITION_VALUE:
        return item->version > 0 && relates(condition, (int64_t)item->value);
    case CONDITION_NUMBER:
        return !item->is_text && relates(condition, item->number);
    case CONDITION_LEASE:
        return relates(condition, (int64_t)item->lease);
    case CONDITION_REVISION:
        return relates(condition, (int64_t)item->modified);
    case CONDITION_CREATED:
        return relates(condition, (int64_t)item->created);
    default:
        return relates(condition, (int64_t)item->version);
    }
}

static bool holds(const struct model *model, const struct condition *condition)
{
    const struct model_item missing = {};
    bool is_count = condition->what == CONDITION_COUNT;
    bool do_all_hold = true;
    int64_t count = 0;
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        bool is_covered = is_count || condition->end.bytes > 0
                              ? model_covers(condition->key, condition->end, key)
                              : view_compare(condition->key, model_key(key)) == 0;
        if (is_covered && model->items[key].version > 0) {
            do_all_hold = do_all_hold && holds_for(condition, &model->items[key]);
            count++;
        }
    }
    return is_count    ? relates(condition, count)
           : count > 0 ? do_all_hold
                       : holds_for(condition, &missing);
}

/* ---- writes ---- */

/* Deletes the keys whose TTL, lease or owner has ended. */
static void sweep(struct model *model, uint64_t time_ms, uint64_t revision)
{
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        struct model_item *item = &model->items[key];
        if ((item->ttl_ms > 0 && item->deadline_ms <= time_ms) ||
            (item->lease != 0 && model->leases[item->lease].ttl_ms == 0) ||
            (item->is_owned && model->items[MODEL_OWNER].version == 0)) {
            *item = (struct model_item){};
            model->by_root[key] = model->is_root;
            model->revision = revision;
        }
    }
}

bool model_expire(struct model *model, uint64_t time_ms)
{
    uint64_t revision = model->revision + 1;
    bool has_ended = false;
    model->is_root = false;
    for (uint32_t id = 1; id <= MODEL_LEASES; id++) {
        if (model->leases[id].ttl_ms > 0 && model->leases[id].deadline_ms <= time_ms) {
            model->leases[id] = (struct model_lease){};
            has_ended = true;
        }
    }
    sweep(model, time_ms, revision);
    return has_ended || model->revision == revision;
}

static bool writes(const struct operation *step, uint32_t key)
{
    return step->number == OP_CLEAR ? model_covers(step->key, step->end, key)
                                    : op_is_write(step->number) &&
                                          view_compare(step->key, model_key(key)) == 0;
}

/* The simulator's only counters are single digits. */
static enum cs_status run_put(struct model *model,
                              const struct operation *put,
                              uint64_t revision,
                              uint64_t time_ms,
                              struct cs_buffer *out)
{
    uint32_t key = model_find_key(put->key);
    CHECK(key < MODEL_KEYS);
    struct model_item *item = &model->items[key];
    bool is_new = item->version == 0;
    if (!is_new && (put->flags & OPERATION_PREV_ITEM) != 0) {
        model_show(model, key, true, true, out);
    }
    if (is_new || (put->flags & OPERATION_KEEPS_VALUE) == 0) {
        item->value = digest_of(put->value);
        item->is_text = put->value.bytes != 1;
        item->number = item->is_text ? 0 : put->value.data[0] - '0';
    }
    if (is_new || (put->flags & OPERATION_KEEPS) == 0) {
        item->ttl_ms = put->ttl_ms;
        item->lease = put->lease;
        item->is_owned = put->owner.bytes > 0;
    }
    item->deadline_ms =
        time_ms + (put->ttl_left_ms > 0 ? put->ttl_left_ms : item->ttl_ms);
    model->by_root[key] = model->is_root;
    item->created = is_new ? revision : item->created;
    item->modified = model->revision = revision;
    put_number(out, " version", ++item->version);
    return is_new ? CS_CREATED : CS_UPDATED;
}

static enum cs_status run_removal(struct model *model,
                                  const struct operation *step,
                                  uint64_t revision,
                                  struct cs_buffer *out)
{
    uint64_t count = 0;
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        if (model->items[key].version > 0 && writes(step, key)) {
            if ((step->flags & OPERATION_PREV_ITEM) != 0) {
                model_show(model, key, true, true, out);
            }
            model->items[key] = (struct model_item){};
            model->by_root[key] = model->is_root;
            model->revision = revision;
            count++;
        }
    }
    put_number(out, " count", step->number == OP_CLEAR ? count : 0);
    return count > 0 || step->number == OP_CLEAR ? CS_DELETED : CS_NOT_FOUND;
}

static enum cs_status check_put(const struct model *model, const struct operation *put)
{
    if ((put->flags & OPERATION_MUST_EXIST) != 0 &&
        model->items[model_find_key(put->key)].version == 0) {
        return CS_NO_KEY;
    }
    if (put->lease != 0 && model->leases[put->lease].ttl_ms == 0) {
        return CS_NO_LEASE;
    }
    bool lacks_owner = put->owner.bytes > 0 && model->items[MODEL_OWNER].version == 0;
    return lacks_owner ? CS_NO_OWNER : CS_OK;
}

static enum cs_status
check_steps(const struct model *model, const struct operation *steps, uint32_t count)
{
    enum cs_status status = CS_OK;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < count && steps[i].number == OP_PUT; j++) {
            if (i != j && writes(&steps[j], model_find_key(steps[i].key))) {
                return CS_WRITTEN_TWICE;
            }
        }
        if (status == CS_OK && steps[i].number == OP_PUT) {
            status = check_put(model, &steps[i]);
        }
        // Only the owner's deletion has this flag, and it is the only step.
        for (uint32_t key = 0; key < MODEL_KEYS; key++) {
            if ((steps[i].flags & OPERATION_NO_CASCADE) != 0 &&
                model->items[key].is_owned) {
                status = CS_NO_OWNER;
            }
        }
    }
    return status;
}

static void run_steps(struct model *model,
                      const struct operation *steps,
                      uint32_t count,
                      uint64_t time_ms,
                      struct cs_buffer *out)
{
    uint64_t revision = model->revision + 1;
    for (const struct operation *step = steps; step < steps + count; step++) {
        put_status(out, step->number == OP_GET    ? run_get(model, step, false, out)
                        : step->number == OP_LIST ? run_list(model, step, true, out)
                        : step->number == OP_PUT
                            ? run_put(model, step, revision, time_ms, out)
                            : run_removal(model, step, revision, out));
    }
    sweep(model, 0, revision);
}

static enum cs_status run_txn(struct model *model,
                              const struct branches *branches,
                              uint64_t time_ms,
                              struct cs_buffer *out)
{
    const struct condition *condition = branches->conditions;
    const struct operation *steps = branches->operations;
    if (branches->guards != nullptr) {
        bool truths[GUARDED_MAX];
        for (uint32_t i = 0; i < branches->total.condition_count; i++) {
            truths[i] = holds(model, &condition[i]);
        }
        const struct selected selected =
            select_guarded(truths, branches, view_of(nullptr, 0));
        enum cs_status status = check_steps(model, selected.steps, selected.count);
        if (status == CS_OK) {
            put_word(out, view_of(selected.decisions, selected.decision_count));
            run_steps(model, selected.steps, selected.count, time_ms, out);
        }
        return status;
    }
    for (uint32_t i = 0; i < branches->count; i++) {
        const struct branch_size size = branches->sizes[i];
        bool is_taken = true;
        for (uint32_t j = 0; j < size.condition_count; j++) {
            is_taken = holds(model, condition++) && is_taken;
        }
        if (is_taken) {
            enum cs_status status = check_steps(model, steps, size.operation_count);
            if (status == CS_OK) {
                put_number(out, "branch", i + 1);
                run_steps(model, steps, size.operation_count, time_ms, out);
            }
            return status;
        }
        steps += size.operation_count;
    }
    return CS_PRECONDITION;
}

/* A put or a delete of clients.c. */
static enum cs_status
run_plain(struct model *model, const struct command *command, struct cs_buffer *out)
{
    struct condition conditions[COMMAND_CONDITIONS_MAX];
    const struct branch_size size = {command_list_conditions(command, conditions), 1};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .conditions = conditions,
                                      .operations = &command->op};
    return run_txn(model, &branches, 0, out);
}

/* ---- the state of etcd's API ---- */

static enum cs_status run_lease(struct model *model,
                                const struct operation *op,
                                uint64_t time_ms,
                                struct cs_buffer *out)
{
    struct model_lease *lease = &model->leases[op->lease];
    bool is_grant = op->number == OP_LEASE_GRANT;
    if (is_grant == (lease->ttl_ms > 0)) {
        return is_grant ? CS_PRECONDITION : CS_NO_LEASE;
    }
    if (op->number == OP_LEASE_REVOKE) {
        *lease = (struct model_lease){};
        sweep(model, 0, model->revision + 1);
        return CS_DELETED;
    }
    lease->ttl_ms = is_grant ? (uint64_t)op->amount : lease->ttl_ms;
    put_number(out, " ttl", lease->ttl_ms);
    if (op->number == OP_LEASE) {
        return run_list(model, op, false, out);
    }
    lease->deadline_ms = time_ms + lease->ttl_ms;
    return is_grant ? CS_CREATED : CS_OK;
}

static enum cs_status run_compact(struct model *model, uint64_t mark)
{
    if (model->has_mark && mark <= model->mark) {
        return CS_CHANGES_LOST;
    }
    if (mark > model->revision) {
        return CS_FUTURE_REVISION;
    }
    model->mark = mark;
    model->has_mark = true;
    return CS_OK;
}

static enum cs_status run(struct model *model,
                          const struct command *command,
                          bool is_etcd,
                          uint64_t time_ms,
                          struct cs_buffer *out)
{
    const struct operation *op = &command->op;
    switch ((int)op->number) {
    case OP_TXN: {
        const struct branches branches = unpack(command);
        return run_txn(model, &branches, time_ms, out);
    }
    case OP_PUT:
    case OP_DELETE:
        return run_plain(model, command, out);
    case OP_GET:
        return run_get(model, op, !is_etcd, out);
    case OP_LIST:
        return run_list(model, op, is_etcd, out);
    case OP_LEASES:
        for (uint64_t id = op->lease + 1; id <= MODEL_LEASES; id++) {
            put_number(out, " l", model->leases[id].ttl_ms > 0 ? id : 0);
        }
        return CS_OK;
    case OP_COMPACT:
        return run_compact(model, (uint64_t)op->amount);
    case OP_ERASE:
        model->erased[model_find_key(op->key)] = model->revision;
        return CS_OK;
    case OP_MEMBER_ENTRY: // names an order, and changes nothing
        return CS_MALFORMED;
    case OP_ANNOUNCE: // of "n" and a seat
        model->announced |= 1u << (op->key.data[1] - '0');
        model->revision += model->revision == 0;
        return CS_OK;
    default:
        return run_lease(model, op, time_ms, out);
    }
}

void model_run(struct model *model,
               const struct command *command,
               bool is_etcd,
               uint64_t time_ms,
               struct cs_buffer *out)
{
    model->is_root = command->is_root;
    put_status(out, run(model, command, is_etcd, time_ms, out));
}
