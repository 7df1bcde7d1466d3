/*
 * usage.c - a bounded hash table with a row for each caller, from which `consens top` and the log
 * tell who loads the node. Callers that find it full share the row "others".
 */
#include "engine/service/access/usage.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "engine/replica/inspect.h"
#include "protocol/api/token.h"
#include "protocol/wire/branches.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CONNECTION_BYTES = 32 * 1024, // roughly
    NOTABLE_BYTES = 1024 * 1024,  // a caller that holds this much keeps its idle row
};

/* Copies as much as fits into a row's fixed field, and returns that length. */
static uint8_t keep(uint8_t *to, size_t capacity_bytes, struct cs_view from)
{
    from.bytes = smaller(from.bytes, capacity_bytes);
    store_view(to, from);
    return (uint8_t)from.bytes;
}

void usage_init(struct caller_usage *usage, const struct callers *callers)
{
    *usage = (struct caller_usage){.callers = callers, .end = USAGE_OTHERS + 1};
    usage->capacity = usage->end;
    usage->rows = alloc_zeroed(usage->capacity, sizeof *usage->rows);
    struct usage_row *others = &usage->rows[USAGE_OTHERS];
    others->address_bytes =
        keep(others->address, sizeof others->address, view_of_text("others"));
}

void usage_fini(struct caller_usage *usage)
{
    free(usage->rows);
}

/* ---- rows ---- */

static uint16_t *
chain_of(struct caller_usage *usage, uint64_t user, struct cs_view address)
{
    return &usage->chains[digest_64(address.data, address.bytes, user) % USAGE_CHAINS];
}

static bool is_row_of(const struct usage_row *row, uint64_t user, struct cs_view address)
{
    return row->is_used && row->user == user && row->address_bytes == address.bytes &&
           (address.bytes == 0 || memcmp(row->address, address.data, address.bytes) == 0);
}

static uint16_t take_free(struct caller_usage *usage)
{
    uint16_t index = usage->free_first;
    usage->count++;
    if (index != 0) {
        usage->free_first = usage->rows[index].next;
        return index;
    }
    usage->rows =
        alloc_room(usage->rows, usage->end, &usage->capacity, sizeof *usage->rows);
    return (uint16_t)usage->end++;
}

__attribute__((noinline)) static uint16_t find_or_add(struct caller_usage *usage,
                                                      const struct identity *identity,
                                                      const struct caller *caller)
{
    const struct caller_key key = callers_key_of(usage->callers, identity, caller);
    const uint64_t user = usage->last_user = key.user;
    const uint64_t name_digest = digest_64(key.name.data, key.name.bytes, 0);
    struct cs_view address = key.address;
    address.bytes = smaller(address.bytes, USAGE_ADDRESS_BYTES);
    uint16_t *chain = chain_of(usage, user, address);
    for (uint16_t at = *chain; at != 0; at = usage->rows[at].next) {
        if (is_row_of(&usage->rows[at], user, address) &&
            usage->rows[at].name_digest == name_digest) {
            return at;
        }
    }
    // Strangers with many addresses cannot hide the users.
    if (usage->count + USAGE_OTHERS + 1 >=
        (identity->visibility == SEES_NOTHING ? USAGE_ROWS_MAX / 2 : USAGE_ROWS_MAX)) {
        return USAGE_OTHERS;
    }
    uint16_t index = take_free(usage);
    struct usage_row *row = &usage->rows[index];
    *row = (struct usage_row){.is_used = true, .user = user, .name_digest = name_digest};
    row->since_ms = replica_now_ms(usage->callers->replica);
    row->address_bytes = keep(row->address, sizeof row->address, address);
    row->name_bytes = keep(row->name, sizeof row->name, key.name);
    escape_mask(row->name, row->name_bytes);
    row->next = *chain;
    *chain = index;
    return index;
}

/*
 * Starts a new period when one is due, so that rates show only recent load. Frees idle rows, except
 * those that a watch or a waiting request still refers to, or that hold much memory.
 */
void usage_flush(struct caller_usage *usage, uint64_t now_ms)
{
    if (now_ms < usage->period_ms + USAGE_PERIOD_MS) {
        return;
    }
    memset(usage->chains, 0, sizeof usage->chains); // the rows that stay are linked again
    for (uint32_t i = 0; i < usage->end; i++) {
        struct usage_row *row = &usage->rows[i];
        row->before = row->now;
        row->now = (struct usage_period){};
        row->since_ms = larger(row->since_ms, usage->period_ms);
        if (row->is_used) {
            row->is_used = row->before.requests + row->before.work > 0 ||
                           row->watches + row->waiting > 0 ||
                           usage_holding_of(row).bytes >= NOTABLE_BYTES;
            const struct cs_view address = view_of(row->address, row->address_bytes);
            uint16_t *list =
                row->is_used ? chain_of(usage, row->user, address) : &usage->free_first;
            row->next = *list;
            *list = (uint16_t)i;
            usage->count -= !row->is_used;
        }
    }
    usage->period_ms = now_ms;
}

/* ---- counts ---- */

/* Counts a new request for its caller. Returns the row, to which its later costs are added. */
uint16_t usage_add_request(struct caller_usage *usage,
                           const struct identity *identity,
                           const struct request *request)
{
    const struct caller *caller = &request->caller;
    const struct command *command = &request->command;
    // A repeated identity needs no search. Certificates without a user all have the same one.
    const uint64_t id = identity->root != 0
                            ? UINT64_MAX
                            : 2 * identity->user + (identity->generation != 0);
    if (id != usage->last_id || (id == 0 && caller->kind == CREDENTIAL_NAME) ||
        !is_row_of(&usage->rows[usage->last], id != 0 ? usage->last_user : 0,
                   caller->address)) {
        usage->last = find_or_add(usage, identity, caller);
        usage->last_id = id;
    }
    if (usage->last_user != 0) {
        share_assign_connection(&(struct caller_key){.address = caller->address,
                                                     .user = usage->last_user,
                                                     .connection = caller->source});
    }
    struct usage_period *period = &usage->rows[usage->last].now;
    uint64_t bytes =
        command->op.key.bytes + command->op.value.bytes + command->branches.bytes;
    period->requests += !caller->is_sequel;
    period->bytes += bytes;
    period->work += bytes / WORK_COPIED_BYTES;
    return usage->last;
}

/* Counts a request that failed authorization, so that a caller who is only refused shows up too. */
void usage_add_denial(struct caller_usage *usage,
                      const struct identity *identity,
                      const struct request *request)
{
    const struct response response = {.result.status = CS_FORBIDDEN};
    uint16_t index = usage_add_request(usage, identity, request);
    usage_add_response(&usage->rows[index], &response);
}

/* The key that stands for a transaction in reports. A range is preferred, as the likely cost. */
static struct cs_view key_of_txn(const struct branches *branches)
{
    const struct branch_size total = branches->total;
    for (uint32_t i = 0; i < total.operation_count; i++) {
        if (op_takes(branches->operations[i].number, TAKES_PREFIX)) {
            return branches->operations[i].key;
        }
    }
    for (uint32_t i = 0; i < total.condition_count; i++) {
        const struct condition *condition = &branches->conditions[i];
        if (condition->end.bytes > 0 || condition->what == CONDITION_COUNT ||
            total.operation_count == 0) {
            return condition->key;
        }
    }
    return total.operation_count > 0 ? branches->operations[0].key : view_of(nullptr, 0);
}

/*
 * Describes a request for reports and the log. It has no value, and a token in its key is cut off.
 */
struct usage_sample usage_sample_of(const struct caller_usage *usage,
                                    const struct command *command,
                                    uint64_t work)
{
    struct usage_sample sample = {.work = work, .operation = (uint8_t)command->op.number};
    enum op_right right = op_row_of(command->op.number)->right;
    struct branches branches;
    const char *reason = nullptr;
    // Other operations have names there, or a token that was pasted by mistake.
    if (right == NEEDS_READ || right == NEEDS_WRITE) {
        sample.key_bytes = keep(sample.key, sizeof sample.key, command->op.key);
    } else if (right == NEEDS_BRANCHES &&
               branches_unpack(command->branches, usage->callers->storage, &branches,
                               &reason)) {
        sample.key_bytes = keep(sample.key, sizeof sample.key, key_of_txn(&branches));
    }
    const struct cs_view token = view_of_text(TOKEN_PREFIX);
    for (size_t at = 0; at + token.bytes < sample.key_bytes; at++) {
        if (memcmp(sample.key + at, token.data, token.bytes) == 0) {
            sample.key_bytes = (uint8_t)(at + token.bytes);
        }
    }
    return sample;
}

/* Keeps the request if it is the caller's costliest of this period, as an example of its load. */
void usage_offer(struct caller_usage *usage,
                 const struct identity *identity,
                 const struct command *command,
                 const struct response *response)
{
    struct usage_sample *costliest = &usage_row_of(usage, identity)->now.costliest;
    if (usage_work_of(response) > costliest->work) {
        *costliest = usage_sample_of(usage, command, usage_work_of(response));
    }
}

/* ---- reports ---- */

/* Rounds up, so that a rare caller does not show as idle. */
static uint64_t per_second(uint64_t count, uint64_t span_ms)
{
    return (count * 1000 + span_ms - 1) / span_ms;
}

/* The rates per second over both periods, because the current one may have only just begun. */
struct usage_period usage_rates_of(const struct usage_row *row, uint64_t now_ms)
{
    const struct usage_period *now = &row->now;
    const struct usage_period *before = &row->before;
    uint64_t span_ms = larger(now_ms - row->since_ms, 1000);
    return (struct usage_period){
        .requests = per_second(now->requests + before->requests, span_ms),
        .refusals = per_second(now->refusals + before->refusals, span_ms),
        .bytes = per_second(now->bytes + before->bytes, span_ms),
        .work = per_second(now->work + before->work, span_ms),
        .costliest =
            (now->costliest.work >= before->costliest.work ? now : before)->costliest};
}

/* The connections and memory that a caller holds, which load the node even while it is idle. */
struct usage_holding usage_holding_of(const struct usage_row *row)
{
    const struct caller_key key = {.address = view_of(row->address, row->address_bytes),
                                   .user = row->user};
    if (!row->is_used) {
        return (struct usage_holding){.bytes = row->watch_bytes};
    }
    const uint64_t count = share_held_by(RESOURCE_CONNECTIONS, &key).user;
    return (struct usage_holding){count + share_held_by(RESOURCE_HTTP_STREAMS, &key).user,
                                  count * CONNECTION_BYTES +
                                      share_held_by(RESOURCE_WATCHES, &key).user +
                                      share_held_by(RESOURCE_RENEWALS, &key).user};
}

/* A measure for usage_find_most(): recent work, to name the likely cause of slow requests. */
uint64_t usage_by_work(const struct usage_row *row)
{
    return row->now.work + row->before.work;
}

/*
 * A measure for usage_find_most(): the bytes of watches, connections and renewals, to name the
 * likely cause of a shortage of memory or open files.
 */
uint64_t usage_by_watches(const struct usage_row *row)
{
    return usage_holding_of(row).bytes;
}

/* Finds the heaviest caller, so that a warning can name it; "others" if all measure 0. */
const struct usage_row *usage_find_most(const struct caller_usage *usage,
                                        uint64_t (*measure)(const struct usage_row *))
{
    const struct usage_row *most = &usage->rows[USAGE_OTHERS];
    uint64_t highest = 0;
    for (const struct usage_row *row = most; row < usage->rows + usage->end; row++) {
        uint64_t amount = measure(row);
        if (amount > highest) {
            most = row;
            highest = amount;
        }
    }
    return most;
}

/* USER@ADDRESS, as reports show a caller and as `consens brake` accepts it. */
struct usage_caller usage_caller_of(const struct usage_row *row)
{
    struct usage_caller caller;
    (void)snprintf(caller.text, sizeof caller.text, "%.*s%s%.*s",
                   (int)smaller(row->name_bytes, sizeof row->name),
                   (const char *)row->name, row->name_bytes > 0 ? "@" : "",
                   (int)smaller(row->address_bytes, sizeof row->address),
                   (const char *)row->address);
    return caller;
}
