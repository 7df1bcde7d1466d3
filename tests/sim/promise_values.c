/*
 * promise_values.c - judges erasures (I30) and replays (I31).
 *
 * Each value begins with a mark that is its own, so a search of any bytes finds it, whatever their
 * format. An undo that has read a value before its erasure may write it again, as a new one.
 */
#include "sim/promise_state.h"

#include "base/check.h"
#include "base/digest.h"
#include "engine/kv/records/save.h"
#include "protocol/wire/client_response.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    DISK_PATIENCE_S =
        50, // a reader holds a snapshot for 30 s, and up to three follow (S17)
    FILE_NAME_BYTES = 256,
};

uint32_t promise_values_take_mark(struct cs_view *rest)
{
    while (rest->bytes >= MARK_BYTES) {
        const uint8_t *at = memchr(rest->data, '#', rest->bytes - MARK_BYTES + 1);
        if (at == nullptr) {
            break;
        }
        uint32_t number = 0;
        size_t end = 2;
        for (; end < MARK_BYTES - 1 && at[end] >= '0' && at[end] <= '9'; end++) {
            number = number * 10 + (uint32_t)(at[end] - '0');
        }
        const bool is_mark = at[1] == 'v' && end == MARK_BYTES - 1 && at[end] == '#' &&
                             number < PROMISE_CALLS_MAX;
        const uint8_t *next = at + (is_mark ? MARK_BYTES : 1);
        *rest = view_of(next, rest->bytes - (size_t)(next - rest->data));
        if (is_mark) {
            return number;
        }
    }
    return 0;
}

/* The next value that these bytes have, or nullptr. */
static struct sent_value *take_value(const struct world *world, struct cs_view *rest)
{
    const uint32_t number = promise_values_take_mark(rest);
    return number != 0 ? &world->promises->calls[number].value : nullptr;
}

static struct cs_view values_of(const struct command *command)
{
    return command->op.number == OP_TXN   ? command->branches
           : command->op.number == OP_PUT ? command->op.value
                                          : (struct cs_view){};
}

void promise_values_note_sent(struct world *world, const struct promise_call *call)
{
    struct cs_view rest = values_of(&call->request.command);
    for (struct sent_value *value; (value = take_value(world, &rest)) != nullptr;) {
        value->unlogged++;
        value->may_be_on_disk = true;
    }
}

/* ---- the log ---- */

static bool is_erasure(uint32_t operation)
{
    return operation == OP_ERASE || operation == OP_DEFRAGMENT;
}

static void judge_snapshot(struct world *world)
{
    struct cs_buffer records = {};
    kv_save_begin(world->promises->witness, &records);
    while (kv_save_next(world->promises->witness, STORE_BYTES) == KV_SAVE_MORE) {
    }
    struct cs_view rest = view_of_buffer(&records);
    for (uint32_t number; (number = promise_values_take_mark(&rest)) != 0;) {
        if (world->promises->calls[number].value.erased_slot != 0) {
            PROMISE_FAIL(world, "I30-snapshot", nullptr,
                         "a snapshot would have the erased value of call %u", number);
        }
    }
    buffer_fini(&records);
}

/* `erase` takes the old values of a key; a defragmentation all that ended up to the mark. */
static bool erases(const struct operation *op,
                   uint64_t mark,
                   enum shared_key key,
                   uint64_t old_revision)
{
    return old_revision != 0 &&
           (op->number == OP_ERASE ? key == promise_find_key(op->key)
                                   : op->number == OP_DEFRAGMENT && old_revision <= mark);
}

static void note_erasure(struct world *world, const struct promise_step *step)
{
    const uint64_t mark = kv_compaction_mark(world->promises->witness);
    for (uint32_t i = 1; i < world->promises->next_call; i++) {
        struct sent_value *value = &world->promises->calls[i].value;
        value->was_erased =
            value->was_erased ||
            erases(&step->command->op, mark, value->key, value->first_old_revision);
        if (erases(&step->command->op, mark, value->key, value->old_revision) &&
            value->erased_slot == 0) {
            value->erased_slot = step->slot;

            value->may_be_on_disk = value->unlogged > 0;
            PROMISE_SAW(world, ERASED);
        }
    }
    judge_snapshot(world);
}

/* Of all values that the response has read, in their order. */
static uint64_t digest_reads(const struct response *response, uint32_t operation)
{
    struct key_result result = response->result;
    struct cs_view rest = operation == OP_TXN ? response->results : (struct cs_view){};
    uint64_t digest = 0;
    do {
        if (result.value.bytes >= MARK_BYTES) {
            digest = digest_64(result.value.data, result.value.bytes, digest);
        }
    } while (key_result_take(&rest, &result));
    return digest;
}

static void note_execution(struct world *world, const struct promise_step *step)
{
    const struct response *response = step->response;
    if (step->call == nullptr || step->command->once.bytes == 0 || response->is_replay ||
        status_applied(response->result.status) != CS_APPLIED_YES) {
        return;
    }
    if (step->call->is_executed) {
        PROMISE_FAIL(world, "I31-twice", nullptr, "call %u is applied twice",
                     promise_number(world, step->call));
    }
    step->call->is_executed = true;
    step->call->read_digest = digest_reads(
        &(struct response){.results = response->results,
                           .result = response->results.bytes > 0 ? (struct key_result){}
                                                                 : response->result},
        OP_TXN);
}

void promise_values_judge_step(struct world *world, const struct promise_step *step)
{
    struct promise_call *calls = world->promises->calls;
    for (enum shared_key key = KEY_A; key < SHARED_KEYS; key++) {
        const uint32_t old = step->before.keys[key].value;
        const uint32_t now = step->after.keys[key].value;
        if (step->before.keys[key].modified != step->after.keys[key].modified &&
            calls[old].value.first_old_revision == 0) {
            calls[old].value.first_old_revision = step->after.revision;
        }
        if (old != now && old != 0) {
            calls[old].value.old_slot = step->slot;
            calls[old].value.old_revision = step->after.revision;
        }
        if (old != now && now != 0) {
            struct sent_value *value = &calls[now].value;
            value->key = key;
            value->old_slot = value->old_revision = value->erased_slot = value->acked_us =
                0;
        }
    }
    if (step->command == nullptr) {
        return;
    }
    struct cs_view rest = values_of(step->command);
    for (struct sent_value *value; (value = take_value(world, &rest)) != nullptr;) {
        value->unlogged--;
    }
    note_execution(world, step);
    if (is_erasure(step->command->op.number) && step->response->result.status == CS_OK) {
        note_erasure(world, step);
    }
}

/* ---- responses ---- */

/* A node that lags may still show the value to a local read or a watch (R4). */
static bool must_lack(const struct node *node,
                      const struct promise_call *call,
                      const struct sent_value *value)
{
    const bool is_watch = call->request.command.op.number == OP_WATCH;
    const bool may_lag = is_watch || call->request.consistency == REQUEST_LOCAL;
    const cs_slot applied = is_watch ? replica_applied(node->replica) : call->applied;
    return value->erased_slot != 0 &&
           (applied >= value->erased_slot ||
            (!may_lag && value->acked_us != 0 && call->sent_us > value->acked_us));
}

static void judge_bytes(struct world *world,
                        const struct node *node,
                        const struct promise_call *call,
                        struct cs_view rest)
{
    const uint32_t operation = call->request.command.op.number;
    for (uint32_t number; (number = promise_values_take_mark(&rest)) != 0;) {
        if (must_lack(node, call, &world->promises->calls[number].value)) {
            PROMISE_FAIL(world, operation == OP_SNAPSHOT ? "I30-backup" : "I30-response",
                         node, "call %u, %s, gets the erased value of call %u",
                         promise_number(world, call), op_row_of(operation)->word, number);
        }
    }
}

static void judge_replay(struct world *world,
                         const struct node *node,
                         const struct promise_call *call,
                         const struct response *response)
{
    const struct promise_call *first = &world->promises->calls[call->first];
    if (!first->is_executed || first->read_digest == 0 ||
        status_applied(response->result.status) != CS_APPLIED_YES) {
        return;
    }
    if (response_is_error(response->result.status)) {
        PROMISE_SAW(world, LOST_REPLAY);
    } else if (digest_reads(response, call->request.command.op.number) !=
               first->read_digest) {
        PROMISE_FAIL(world, "I31-replay", node,
                     "call %u succeeds without the values that call %u has read",
                     promise_number(world, call), call->first);
    } else if (response->is_replay) {
        PROMISE_SAW(world, REPLAY);
    }
}

void promise_values_judge_response(struct world *world,
                                   const struct node *node,
                                   const struct promise_call *call,
                                   const struct response *response)
{
    const struct operation *op = &call->request.command.op;
    judge_bytes(world, node, call, response->result.value);
    judge_bytes(world, node, call, response->result.items);
    judge_bytes(world, node, call, response->results);
    judge_bytes(world, node, call, response->detail);
    judge_replay(world, node, call, response);
    if (response->result.status != CS_OK ||
        (!is_erasure(op->number) && op->number != OP_SNAPSHOT)) {
        return;
    }
    bool follows_erasure = false;
    for (uint32_t i = 1; i < world->promises->next_call; i++) {
        struct sent_value *value = &world->promises->calls[i].value;
        follows_erasure = follows_erasure || must_lack(node, call, value);
        if (erases(op, call->mark, value->key, value->old_revision) &&
            value->erased_slot != 0 && value->old_slot <= call->chosen &&
            value->acked_us == 0) {
            value->acked_us = world->now_us;
        }
    }
    world->stats->promises[PROMISE_SAW_BACKUP] +=
        op->number == OP_SNAPSHOT && follows_erasure;
}

/* ---- disks ---- */

struct search {
    const struct world *world;
    const struct node *node;
    uint32_t found; // the call of an erased value; 0: none
    char file[FILE_NAME_BYTES];
};

static void search_file(void *context, const char *name)
{
    struct search *search = context;
    const cs_slot applied = replica_applied(search->node->replica);
    struct cs_buffer bytes = {};
    uint8_t piece[FILES_ALIGN_BYTES];
    for (size_t size = sizeof piece; size > 0; size /= 2) {
        while (sim_disk_read_media(search->node->disk, name, bytes.bytes, piece, size)) {
            buffer_append(&bytes, piece, size);
        }
    }
    struct cs_view rest = view_of_buffer(&bytes);
    for (uint32_t number; (number = promise_values_take_mark(&rest)) != 0;) {
        const struct sent_value *value = &search->world->promises->calls[number].value;
        if (value->erased_slot != 0 && value->erased_slot <= applied &&
            !value->may_be_on_disk) {
            search->found = number;
            (void)snprintf(search->file, sizeof search->file, "%s", name);
        }
    }
    buffer_fini(&bytes);
}

static bool has_erasure(const struct promises *promises)
{
    uint32_t i = 1;
    while (i < promises->next_call && promises->calls[i].value.erased_slot == 0) {
        i++;
    }
    return i < promises->next_call;
}

/* Without a quorum, a snapshot can replace only decided slots, and a catch-up cannot end. */
static bool is_settled(const struct node *node)
{
    return node->shadow.memory.length == replica_applied(node->replica) &&
           !replica_is_behind(node->replica) && !replica_is_receiving(node->replica);
}

/* A snapshot needs space. */
static bool can_erase(const struct world *world, const struct node *node)
{
    const bool has_quorum =
        (world->liveness.core_mask >> node->seat & 1) != 0 && !world->atlas.went_beyond;
    return node->is_up && !node->is_paused && !node->log.is_disk_full &&
           (has_quorum || is_settled(node));
}

bool promise_values_judge_disks(struct world *world)
{
    struct promises *promises = world->promises;
    promises->end_us = promises->end_us != 0 ? promises->end_us : world->now_us;
    for (uint32_t seat = 0; seat < world->swarm.node_count && has_erasure(promises);
         seat++) {
        const struct node *node = &world->nodes[seat];
        struct search search = {.world = world, .node = node};
        if (!can_erase(world, node)) {
            continue;
        }
        sim_disk_list(node->disk, &(struct files_listing){search_file, &search});
        PROMISE_SAW(world, DISK);
        if (search.found != 0 &&
            world->now_us < promises->end_us + DISK_PATIENCE_S * SECOND) {
            return false;
        }
        if (search.found != 0) {
            PROMISE_FAIL(world, "I30-disk", node,
                         "%s still has the value of call %u, erased in slot %" PRIu64,
                         search.file, search.found,
                         promises->calls[search.found].value.erased_slot);
        }
    }
    return true;
}
