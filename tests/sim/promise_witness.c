#include "sim/promise_state.h"

#include "base/check.h"
#include "engine/kv/pace.h"
#include "protocol/api/lock.h"
#include "protocol/wire/branches.h"

#include <inttypes.h>

/* ---- pictures ---- */

struct cs_view promise_key(enum shared_key key)
{
    static const char *const NAMES[SHARED_KEYS] = {
        [KEY_NONE] = "",         [KEY_A] = "s/a",
        [KEY_B] = "s/b",         [KEY_C] = "s/c",
        [KEY_OWNER] = "s/owner", [KEY_LOCK] = "s/lock",
        [KEY_HIDDEN] = "h/x",    [KEY_MARKER] = ("s/lock/" LOCK_MARKER),
    };
    return view_of_text(NAMES[key]);
}

enum shared_key promise_find_key(struct cs_view key)
{
    enum shared_key found = SHARED_KEYS - 1;
    while (found != KEY_NONE && view_compare(promise_key(found), key) != 0) {
        found--;
    }
    return found;
}

static struct picture take_picture(const struct kv *kv)
{
    struct picture picture = {.revision = kv_revision(kv)};
    for (enum shared_key key = KEY_A; key < SHARED_KEYS; key++) {
        struct kv_item item;
        if (kv_get(kv, promise_key(key), &item) == CS_OK) {
            picture.keys[key] =
                (struct picture_key){.created = item.created_revision,
                                     .modified = item.modified_revision,
                                     .ttl_ms = item.ttl_ms,
                                     .deadline_ms = item.deadline_ms,
                                     .lease = item.lease,
                                     .owner = promise_find_key(item.owner),
                                     .value = promise_values_take_mark(&item.value)};
        }
    }
    return picture;
}

const struct picture *promise_picture_at(const struct world *world, uint64_t revision)
{
    const struct cs_buffer *all = &world->promises->pictures;
    const struct picture *picture = (const void *)(all->data + all->bytes);
    do {
        picture--;
    } while (picture->revision > revision);
    return picture;
}

static void trace_step(const struct world *world, const struct promise_step *step)
{
    if (step->command != nullptr) {
        report_event(world, nullptr,
                     "slot %" PRIu64 " at %" PRIu64 " ms: call %u, %s: %s", step->slot,
                     step->time_ms,
                     step->call != nullptr ? promise_number(world, step->call) : 0,
                     op_row_of(step->branches.operations[0].number)->word,
                     status_word(step->response->result.status));
    }
    for (enum shared_key key = KEY_A; key < SHARED_KEYS; key++) {
        const struct picture_key *old = &step->before.keys[key];
        const struct picture_key *now = &step->after.keys[key];
        if (old->modified != now->modified || old->deadline_ms != now->deadline_ms) {
            report_event(world, nullptr,
                         "revision %" PRIu64 ": %s created=%" PRIu64
                         " value=%u deadline=%" PRIu64 " lease=%" PRIu64 " owner=%s",
                         step->after.revision, (const char *)promise_key(key).data,
                         now->created, now->value, now->deadline_ms, now->lease,
                         (const char *)promise_key(now->owner).data);
        }
    }
}

/* ---- steps ---- */

/* A command names its call by its idempotency key, by the value that it puts, or by its lease. */
static struct promise_call *find_call(struct promises *promises,
                                      const struct command *command)
{
    struct cs_view places[] = {command->op.value, command->branches};
    uint64_t number = command->op.number == OP_LEASE_GRANT ? command->op.lease : 0;
    for (size_t i = 0; i < command->once.bytes; i++) {
        number = number * 10 + (uint64_t)(command->once.data[i] - '0');
    }
    for (size_t i = 0; i < sizeof places / sizeof *places && number == 0; i++) {
        number = promise_values_take_mark(&places[i]);
    }
    return number != 0 ? &promises->calls[number] : nullptr;
}

static void decode(struct promises *promises, struct promise_step *step)
{
    const char *reason = nullptr;
    step->call = find_call(promises, step->command);
    step->branches =
        (struct branches){.operations = &step->command->op, .total.operation_count = 1};
    CHECK(step->command->op.number != OP_TXN ||
          branches_unpack(step->command->branches, &promises->storage, &step->branches,
                          &reason));
}

static void judge_step(struct world *world, const struct command *command)
{
    struct promises *promises = world->promises;
    while (kv_needs_sweep(promises->witness)) {
        kv_sweep(promises->witness, UINT32_MAX);
    }
    struct promise_step step = {.slot = promises->applied,
                                .time_ms = promises->run.time_ms,
                                .command = command,
                                .response = &promises->run.response,
                                .before = promises->picture,
                                .after = take_picture(promises->witness)};
    if (command != nullptr) {
        decode(promises, &step);
    }
    if (world->is_tracing) {
        trace_step(world, &step);
    }
    promise_keys_judge_step(world, &step);
    promise_limits_judge_step(world, &step);
    promise_tokens_judge_step(world, &step);
    promise_values_judge_step(world, &step);
    promises->picture = step.after;
    if (step.after.revision != step.before.revision) {
        buffer_append(&promises->pictures, &step.after, sizeof step.after);
    }
}

void promise_witness_advance(struct world *world)
{
    struct promises *promises = world->promises;
    const struct shadow_log *chosen = &world->judge.chosen;
    while (promises->applied < chosen->length) {
        const cs_slot slot = ++promises->applied;
        struct cs_view payload;
        const struct paxos_entry *entry =
            ledger_entry(&promises->log, slot, shadow_chain(chosen, slot), &payload);
        slot_begin(&promises->run, promises->witness, entry, payload);
        judge_step(world, nullptr);
        while (slot_next(&promises->run)) {
            judge_step(world, promises->run.command);
        }
        CHECK(slot_end(&promises->run));
        const struct cs_digest digest = kv_digest(promises->witness);
        buffer_append(&promises->digests, &digest, sizeof digest);
    }
}

/* The verdicts on the witness hold for the nodes only if they have its state. */
void promises_judge_turn(struct world *world, const struct node *node)
{
    promise_tokens_note_clock(world, node);
    promise_witness_advance(world);
    const cs_slot slot = replica_applied(node->replica);
    if (slot == 0 || slot > world->promises->applied) { // judge.c reports the latter
        return;
    }
    const struct cs_digest *digests = (const void *)world->promises->digests.data;
    const struct cs_digest own = replica_digest(node->replica);
    if (own.high != digests[slot - 1].high || own.low != digests[slot - 1].low) {
        report_fail(world, "I8", node, slot, NO_BALLOT,
                    "its state is not that of the chosen log");
    }
}
