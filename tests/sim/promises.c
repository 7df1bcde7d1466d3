#include "sim/promise_state.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    PAUSE_MAX_US = 80 * 1000,
    QUIET_MS = 1000, // before the first phase ends: its calls must not disturb the next
    TIMEOUT_MS = 700,
    SCENE_CALLS_MAX = 32,
    CLOCK_STEP_TURNS = 150, // on average, between the steps of a wrong clock
    TEXT_BYTES = 64,
};

/* ---- wall clocks ---- */

static const struct promises *clock_owner; // a wall clock gets no context

static uint64_t read_wall_us(uint32_t index)
{
    return clock_read_wall_us() + (uint64_t)clock_owner->clock_errors_us[index];
}

#define PROCESSES(X) X(0) X(1) X(2) X(3) X(4) X(5)
#define X(index)                                                                         \
    static uint64_t read_wall_us_##index(void)                                           \
    {                                                                                    \
        return read_wall_us(index);                                                      \
    }
PROCESSES(X)
#undef X

wall_clock *promises_wall_clock(const struct node *node)
{
#define X(index) read_wall_us_##index,
    static wall_clock *const CLOCKS[] = {PROCESSES(X)};
#undef X
    static_assert(sizeof CLOCKS / sizeof *CLOCKS == PROCESSES_MAX);
    return CLOCKS[node->index];
}

/* Each wrong clock becomes right, or is off by an hour to a year in either direction. */
static void step_clocks(struct world *world)
{
    struct promises *promises = world->promises;
    for (uint32_t seat = 0; seat < NODES_MAX; seat++) {
        if ((promises->wrong_clocks >> seat & 1) == 0) {
            continue;
        }
        const int64_t sign = (int64_t)promise_draw(world, 3) - 1;
        const int64_t hours = (int64_t)random_skewed(&promises->random, 1, 9000);
        promises->clock_errors_us[seat] = sign * hours * 3600 * (int64_t)SECOND;
        TRACE(world, &world->nodes[seat], "its wall clock is off by %" PRId64 " h",
              sign * hours);
    }
}

/* ---- the sort of world ---- */

/* The other clients do little, and times are left to the first world. */
static void adapt_swarm(struct world *world)
{
    struct swarm *swarm = &world->swarm;
    const bool is_crowded = world->promises->hog == HOG_CHILDREN;
    swarm->has_tokens = false;
    swarm->is_timed = false;
    swarm->option_permille = swarm->session_permille = swarm->watcher_count = 0;
    swarm->responses_limit_bytes = 0;
    swarm->key_count = 1;
    swarm->value_bytes_max = 8;
    swarm->operation_target /= 16;
    swarm->operations_min = 0;
    swarm->requests_waiting_max = (uint32_t)larger(swarm->requests_waiting_max, 32);
    // One record must fit into half a segment. With the server's sizes it may hold the whole log.
    const bool has_large_records = swarm->core.ring_bytes > swarm->segment_bytes;
    const uint64_t segment_kib = is_crowded ? 4096 : has_large_records ? 2048 : 256;
    swarm->segment_bytes = larger(swarm->segment_bytes, segment_kib * 1024);
    if (world->promises->hog != HOG_NONE && swarm->snapshot_slots != 0) {
        swarm->snapshot_slots = larger(swarm->snapshot_slots, is_crowded ? 100 : 20);
    }
    if (promise_one_in(world, 4)) {
        swarm->history_bytes = random_between(&world->promises->random, 8192, 65536);
    }
}

/* A node that has lost its disk has no vote for a while. Two of five may then be a majority. */
static uint32_t count_minority(const struct swarm *swarm)
{
    const uint32_t minority = (swarm->node_count - 1) / 2;
    for (uint32_t kind = FAULT_WIPE; kind < FAULT_KINDS; kind++) {
        if (swarm->fault_weight[kind] != 0) {
            return minority > 0;
        }
    }
    return minority;
}

static void draw_world(struct world *world)
{
    static const enum hog HOGS[] = {HOG_NONE,   HOG_NONE,      HOG_NONE,    HOG_KEYS,
                                    HOG_LEASES, HOG_RESPONSES, HOG_CHILDREN};
    struct promises *promises = world->promises;
    const uint32_t node_count = world->swarm.node_count;
    const enum hog hog = HOGS[promise_draw(world, sizeof HOGS / sizeof *HOGS)];
    promises->hog = world->swarm.link_bytes_per_s == 0 ? hog : HOG_NONE;
    for (uint32_t scene = 0; scene < SCENES; scene++) {
        promises->weights[scene] = (uint32_t)random_skewed(&promises->random, 1, 8);
    }
    promises->weights[SCENE_WRITE] += 6;
    promises->weights[SCENE_ERASE] = (uint32_t)promise_draw(world, 2);
    promises->weights[SCENE_HOG] = promises->hog != HOG_NONE ? 10 : 0;
    promises->weights[SCENE_QUOTA] *= promises->hog != HOG_LEASES; // it lacks that team
    const uint32_t wrong_count =
        promise_one_in(world, 3) ? 0 : count_minority(&world->swarm);
    for (uint32_t i = 0; i < wrong_count; i++) {
        promises->wrong_clocks |= 1u << promise_draw(world, node_count);
    }
    step_clocks(world);
}

void promises_reset(struct world *world, uint64_t seed)
{
    promises_destroy(&world->promises);
    if (!world->options.has_promises) {
        return;
    }
    struct promises *promises = alloc_zeroed(1, sizeof *promises);
    clock_owner = world->promises = promises;
    random_init(&promises->random, seed, 22);
    draw_world(world);
    adapt_swarm(world);
    promises->next_call = 1;
    promises->witness = kv_new();
    kv_limit_sessions(promises->witness, world->swarm.sessions_max,
                      world->swarm.session_idle_ms);
    buffer_append(&promises->pictures, &promises->picture, sizeof promises->picture);
    buffer_append(&promises->usage, &(struct usage_step){}, sizeof(struct usage_step));
    promise_tokens_reset(promises);
    events_plan(&world->events, 0, SIM_PROMISE, 0, 0);
}

void promises_destroy(struct promises **promises)
{
    struct promises *own = *promises;
    if (own == nullptr) {
        return;
    }
    struct cs_buffer *kept = (void *)own->kept.data;
    for (size_t i = 0; i < own->kept.bytes / sizeof *kept; i++) {
        buffer_fini(&kept[i]);
    }
    buffer_fini(&own->kept);
    buffer_fini(&own->pictures);
    buffer_fini(&own->digests);
    buffer_fini(&own->usage);
    ledger_fini(&own->log);
    kv_destroy(&own->witness);
    free(own);
    *promises = nullptr;
}

bool promises_run(struct world *world, uint64_t seed, bool is_tracing)
{
    world->options.has_promises = true;
    const bool is_good = world_run(world, seed, is_tracing);
    world->options.has_promises = false;
    world->stats->seeds--; // it is counted already
    promises_destroy(&world->promises);
    return is_good;
}

uint64_t promises_state_limit(const struct world *world)
{
    const enum hog hog = world->promises != nullptr ? world->promises->hog : HOG_NONE;
    return hog != HOG_NONE && hog != HOG_CHILDREN ? STORE_BYTES : 0;
}

void promises_note_record(struct world *world, struct cs_view bytes)
{
    ledger_note_record(&world->promises->log, bytes);
}

/* ---- the way of a call ---- */

struct cs_view promise_keep(struct world *world, struct cs_buffer *bytes)
{
    const struct cs_view view = view_of_buffer(bytes);
    buffer_append(&world->promises->kept, bytes, sizeof *bytes);
    *bytes = (struct cs_buffer){};
    return view;
}

struct cs_view promise_format(struct world *world, const char *format, ...)
{
    char text[TEXT_BYTES];
    struct cs_buffer bytes = {};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    text_append(&bytes, text);
    return promise_keep(world, &bytes);
}

bool promise_may_call(const struct world *world)
{
    return world->now_us + QUIET_MS * MS < world->safety_us &&
           world->promises->next_call + SCENE_CALLS_MAX < PROMISE_CALLS_MAX;
}

struct promise_call *
promise_new_call(struct world *world, uint32_t caller, uint64_t delay_max_us)
{
    struct promises *promises = world->promises;
    CHECK(promises->next_call < PROMISE_CALLS_MAX);
    const uint32_t number = promises->next_call++;
    struct promise_call *call = &promises->calls[number];
    call->caller = caller;
    call->first = number;
    call->node = (uint32_t)promise_draw(world, world->swarm.node_count);
    const uint64_t delay_us = random_skewed(&promises->random, 1, delay_max_us + 1);
    events_plan(&world->events, world->now_us + delay_us, SIM_PROMISE, 0, number);
    return call;
}

static void send_call(struct world *world, uint32_t number)
{
    struct promises *promises = world->promises;
    struct promise_call *call = &promises->calls[number];
    const struct inbox_item item = {.kind = INBOX_REQUEST,
                                    .index = PROMISE_FIRST_CLIENT + number};
    call->sent_us = world->now_us;
    call->chosen = promises->applied;
    call->mark = kv_compaction_mark(promises->witness);
    call->acked_steps = promises->acked_steps;
    call->is_answered = !node_push(world, &world->nodes[call->node], &item);
    if (!call->is_answered) {
        promise_values_note_sent(world, call);
    } else {
        call->ended_us = world->now_us;
    }
}

void promises_act(struct world *world, uint64_t call)
{
    promise_witness_advance(world);
    if (call != 0) {
        send_call(world, (uint32_t)call);
        return;
    }
    if (!promise_may_call(world)) {
        return;
    }
    if (promise_one_in(world, CLOCK_STEP_TURNS)) {
        step_clocks(world);
    }
    // The promises hold once every member has a release that makes them (K3).
    if (kv_level(world->promises->witness) == LEVEL_OWN) {
        promise_calls_draw(world);
    }
    const uint64_t pause_us = random_skewed(&world->promises->random, MS, PAUSE_MAX_US);
    events_plan(&world->events, world->now_us + pause_us, SIM_PROMISE, 0, 0);
}

bool promises_is_client(uint64_t client)
{
    return client >= PROMISE_FIRST_CLIENT &&
           client < PROMISE_FIRST_CLIENT + PROMISE_CALLS_MAX;
}

void promises_deliver(struct world *world, struct node *node, uint64_t client)
{
    const uint32_t number = (uint32_t)(client - PROMISE_FIRST_CLIENT);
    struct promise_call *call = &world->promises->calls[number];
    const struct token_digests root = promise_tokens_digests(ACTOR_ROOT);
    const struct token_digests own = promise_tokens_digests(call->caller);
    struct request request = call->request;
    const struct operation *op = &request.command.op;
    char address[TEXT_BYTES];
    request.ticket = request.connection = client;
    request.timeout_ms = TIMEOUT_MS;
    if (call->caller != ACTOR_ANONYMOUS) {
        request.caller.kind = CREDENTIAL_HASH;
        request.caller.credential = view_of(own.hash, CREDENTIAL_BYTES);
    }
    if (op_changes_users(op->number)) { // the log has the address, which names the call
        (void)snprintf(address, sizeof address, "#v%04u#", number);
        request.caller.address = view_of_text(address);
    }
    call->applied = replica_applied(node->replica);
    promise_tokens_note_clock(world, node);
    TRACE(world, node, "call %u of %s: %s %.*s ttl=%" PRIu64 " first=%u since=%" PRIu64,
          number, world->promises->secrets[call->caller].name,
          op_row_of(op->number)->word, (int)op->key.bytes,
          op->key.bytes > 0 ? (const char *)op->key.data : "", op->ttl_ms + call->ttl_ms,
          call->first, call->since);
    service_set_roots(node->service, &root, 1);
    service_on_request(node->service, client, &request, clock_own_ms(world, node));
}

void promises_take(struct world *world,
                   struct node *node,
                   uint64_t client,
                   const struct response *response)
{
    const uint32_t number = (uint32_t)(client - PROMISE_FIRST_CLIENT);
    struct promise_call *call = &world->promises->calls[number];
    const enum cs_status status = response->result.status;
    promise_witness_advance(world);
    report_hash(world, client << 8 | status);
    if (call->is_answered) {
        PROMISE_FAIL(world, "answer", node, "call %u gets a second response", number);
    }
    promise_values_judge_response(world, node, call, response);
    if (response->event != WATCH_EVENT_NONE) {
        return;
    }
    TRACE(world, node, "call %u ends: %s, revision %" PRIu64 " %.*s", number,
          status_word(status), response->revision, (int)response->detail.bytes,
          response->detail.bytes > 0 ? (const char *)response->detail.data : "");
    call->is_answered = true;
    call->ended_us = status_applied(status) != CS_APPLIED_UNKNOWN ? world->now_us : 0;
    if (status == CS_MALFORMED) { // the judges would pass if nothing were ever applied
        PROMISE_FAIL(world, "workload", node, "call %u is malformed", number);
    }
    if (call->request.command.op.number == OP_UNDO && status == CS_OK) {
        promise_keys_judge_page(world, node, call, response);
    }
    promise_limits_judge_response(world, node, call, response);
    promise_tokens_judge_response(world, node, call, response);
    if (promise_may_call(world)) {
        promise_calls_follow(world, call, response);
    }
}

bool promises_judge_end(struct world *world)
{
    promise_witness_advance(world);
    return promise_values_judge_disks(world);
}
