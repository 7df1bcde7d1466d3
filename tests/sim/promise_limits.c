/*
 * promise_limits.c - judges quotas and the store's limit (I32), and refusals for space (I33).
 *
 * The writes in flight beside a write are those that the log has between the last one that was
 * acknowledged when it was sent, and itself.
 */
#include "sim/promise_state.h"

#include "base/extremes.h"

#include <inttypes.h>

enum {
    RESERVE_BYTES = STORE_BYTES / 16,
    RESERVE_START_BYTES = STORE_BYTES - RESERVE_BYTES,
    HOG_BYTES_MAX =
        RESERVE_BYTES / 2 + 3 * STORE_BYTES / 256, // responses, and three steps
    LAG_STEPS = 32,       // by which the capacity for responses may follow the data
    OVERHEAD_BYTES = 256, // more than the store counts beside a key and its value
};

static const struct usage_step *steps_of(const struct promises *promises,
                                         size_t *out_count)
{
    *out_count = promises->usage.bytes / sizeof(struct usage_step);
    return (const void *)promises->usage.data;
}

static uint64_t count_asked(const struct command *command)
{
    return command->op.key.bytes + command->op.value.bytes + command->branches.bytes +
           OVERHEAD_BYTES;
}

/* ---- bounds ---- */

static bool add_item(void *context, const struct kv_item *item)
{
    uint64_t *bytes = context;
    const bool is_own = view_begins_with(item->key, view_of_text("bound/"));
    *bytes += is_own ? kv_growth_max(1, item->key.bytes + item->value.bytes) : 0;
    return is_own;
}

/* Only this team writes below its prefix. Its shared keys and its leases come on top. */
static uint64_t count_team_bytes(const struct kv *kv)
{
    uint64_t bytes = 0;
    kv_walk_from(kv, view_of_text("bound/"), add_item, &bytes);
    return bytes;
}

/* Beyond a token's first few, responses get half of the room that the data has lately left. */
static void judge_stored_response(struct world *world,
                                  const struct promise_call *call,
                                  uint64_t in_flight)
{
    size_t count = 0;
    const struct usage_step *steps = steps_of(world->promises, &count);
    uint64_t allowed = RESERVE_BYTES / 2;
    for (size_t i = minus(call->acked_steps, LAG_STEPS); i < count; i++) {
        const uint64_t data_bytes = steps[i].bytes - steps[i].response_bytes;
        allowed = larger(allowed, minus(RESERVE_START_BYTES, data_bytes) / 2);
    }
    if (++world->promises->hog_responses > 4 &&
        steps[count - 1].response_bytes > allowed + allowed / 16 + in_flight) {
        PROMISE_FAIL(world, "I33-responses", nullptr,
                     "call %u adds to %" PRIu64
                     " bytes of responses, although half of the room is %" PRIu64,
                     promise_number(world, call), steps[count - 1].response_bytes,
                     allowed);
    }
}

void promise_limits_judge_step(struct world *world, const struct promise_step *step)
{
    struct promises *promises = world->promises;
    const struct kv *kv = promises->witness;
    size_t count = 0;
    const struct usage_step *steps = steps_of(promises, &count);
    const struct usage_step now = {
        .slot = step->slot,
        .asked_bytes = steps[count - 1].asked_bytes +
                       (step->command != nullptr ? count_asked(step->command) : 0),
        .bytes = kv_bytes(kv),
        .response_bytes = kv_idempotency_bytes(kv)};
    const uint64_t data_bytes = now.bytes - now.response_bytes;
    const uint64_t team_bytes = count_team_bytes(kv);
    const uint64_t limit = promises_state_limit(world);
    if (step->call != nullptr) {
        const uint64_t in_flight =
            now.asked_bytes - steps[step->call->acked_steps].asked_bytes;
        if (team_bytes >
            larger(promises->team_bytes_most, TEAM_QUOTA_BYTES + in_flight)) {
            PROMISE_FAIL(world, "I32-quota", nullptr,
                         "call %u takes a team to %" PRIu64
                         " bytes, with a quota of %d and "
                         "%" PRIu64 " in flight",
                         promise_number(world, step->call), team_bytes, TEAM_QUOTA_BYTES,
                         in_flight);
        }
        const uint32_t hog = promises->hog == HOG_LEASES ? ACTOR_READER : ACTOR_FREE;
        if (step->call->caller == hog &&
            steps[step->call->acked_steps].bytes > RESERVE_START_BYTES) {
            promises->hog_bytes =
                minus(promises->hog_bytes + now.bytes, steps[count - 1].bytes);
        }
        if (limit != 0 && step->call->caller == hog &&
            now.response_bytes > steps[count - 1].response_bytes) {
            judge_stored_response(world, step->call, in_flight);
        }
        if (limit != 0 &&
            data_bytes > larger(promises->data_bytes_most, limit + in_flight)) {
            PROMISE_FAIL(world, "I32-store", nullptr,
                         "call %u takes the store to %" PRIu64 " bytes, with a limit of "
                         "%" PRIu64 " and %" PRIu64 " in flight",
                         promise_number(world, step->call), data_bytes, limit, in_flight);
        }
    }
    promises->team_bytes_most = larger(promises->team_bytes_most, team_bytes);
    promises->hog_bytes =
        smaller(promises->hog_bytes, minus(now.bytes, RESERVE_START_BYTES));
    promises->bytes_most = larger(promises->bytes_most, now.bytes);
    promises->data_bytes_most = larger(promises->data_bytes_most, data_bytes);
    if (limit != 0 && now.bytes != steps[count - 1].bytes) {
        TRACE(world, nullptr, "the data takes %" PRIu64 " bytes, with responses %" PRIu64,
              data_bytes, now.bytes);
    }
    buffer_append(&promises->usage, &now, sizeof now);
}

/* ---- refusals ---- */

/* All that the leader may have counted beside the data, because its outcome was still open. */
static uint64_t count_open_bytes(const struct world *world,
                                 const struct promise_call *call)
{
    const struct promises *promises = world->promises;
    uint64_t bytes = 0;
    for (uint32_t i = 1; i < promises->next_call; i++) {
        const struct promise_call *other = &promises->calls[i];
        const struct command *command = &other->request.command;
        if (op_is_write(command->op.number) && other->sent_us != 0 &&
            (other->ended_us == 0 || other->ended_us >= call->sent_us)) {
            bytes += count_asked(command) +
                     (command->once.bytes > 0 ? OVERHEAD_BYTES : 0) +
                     (command->op.number == OP_TOKEN_ADD
                          ? kv_growth(promises->witness, command)
                          : 0);
        }
    }
    return bytes;
}

static void judge_refusal(struct world *world,
                          const struct node *node,
                          const struct promise_call *call)
{
    const struct promises *promises = world->promises;
    const uint32_t number = promise_number(world, call);
    const uint64_t open_bytes = count_open_bytes(world, call);
    // Several teams, anonymous callers or the writes in flight may fill the reserve together.
    if (call->caller == ACTOR_MODEST &&
        (promises->hog_bytes > HOG_BYTES_MAX ||
         promises->bytes_most + open_bytes < STORE_BYTES)) {
        PROMISE_FAIL(world, "I33-reserve", node,
                     "call %u of a small team is refused: one token has taken %" PRIu64
                     " bytes of the reserve, and all responses take %" PRIu64,
                     number, promises->hog_bytes,
                     kv_idempotency_bytes(promises->witness));
    }
    PROMISE_SAW(world, FULL);
}

void promise_limits_judge_response(struct world *world,
                                   const struct node *node,
                                   const struct promise_call *call,
                                   const struct response *response)
{
    struct promises *promises = world->promises;
    const enum cs_status status = response->result.status;
    size_t count = 0;
    const struct usage_step *steps = steps_of(promises, &count);
    if (op_is_write(call->request.command.op.number) && response_is_result(status)) {
        while (promises->acked_steps + 1 < count &&
               steps[promises->acked_steps + 1].slot <= replica_applied(node->replica)) {
            promises->acked_steps++;
        }
    }
    if (status == CS_MEMORY_FULL) {
        judge_refusal(world, node, call);
    } else if (status == CS_QUOTA_EXCEEDED) {
        PROMISE_SAW(world, QUOTA);
    } else if (status == CS_CREATED && call->caller == ACTOR_MODEST &&
               kv_bytes(promises->witness) > RESERVE_START_BYTES) {
        PROMISE_SAW(world, MODEST);
    }
}
