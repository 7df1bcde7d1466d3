#include "sim/world.h"

#include "base/check.h"

#include <stdio.h>

enum {
    RETRY_US = 50000,      // nobody was there to connect to
    PATIENCE_US = 500000,  // on top of the timeout, clocks allowed for
    WRONG_PERMILLE = 150,  // of expected revisions, made up
    THIN_TIMEOUT_MS = 200, // once the first phase left too few operations
    PROBE_TIMEOUT_MS = 2000,
    CALM_TIMEOUT_MS = 2000, // of what was asked before faults ended, from then on
    PROBE_AGAIN_US = 100000,
    CANCEL_PERMILLE = 150, // of requests that wait
    LEADER_ASK_EVERY = 50, // operations
    LEADER_ASK_MS = 500,
    LEADER_ASK_LAST_US = 2 * 1000 * 1000, // before the end of the first phase
};

#define LEADER_ASK_CLIENT UINT64_MAX // no operation has that number

void clients_reset(struct world *world)
{
    for (uint32_t i = 0; i < CLIENTS_MAX; i++) {
        world->clients[i] = (struct client){0};
    }
    for (uint32_t i = 0; i < world->swarm.client_count; i++) {
        uint64_t start = random_between(&world->work_random, 1, 500 * MS);
        events_plan(&world->events, start, SIM_CLIENT, i, 0);
    }
}

/*
 * ---- what a client does next
 * ------------------------------------------------------------
 */

static uint32_t draw_key(struct world *world)
{
    struct random *random = &world->work_random;
    if (random_permille(random, world->swarm.hot_permille)) {
        return 0;
    }
    return (uint32_t)random_below(random, world->swarm.key_count);
}

static uint64_t
draw_expected(struct world *world, const struct client *client, uint32_t key)
{
    struct random *random = &world->work_random;
    if (random_permille(random, WRONG_PERMILLE)) {
        return random_between(random, 1, 1 + world->history.acked_revision);
    }
    uint64_t own = client->seen_revision[key];
    uint64_t any = world->history.key_revision[key];
    uint64_t expected = random_permille(random, 300) && own != 0 ? own : any;
    return expected != 0 ? expected : 1;
}

static void
draw_write(struct world *world, const struct client *client, struct sim_operation *out)
{
    uint64_t kind = random_below(&world->work_random, 100);
    out->operation = kind < 82 ? OP_PUT : OP_DELETE;
    out->condition = COMMAND_ALWAYS;
    if ((kind >= 45 && kind < 67) || kind >= 95) {
        out->condition = COMMAND_IF_REVISION;
        out->condition_revision = draw_expected(world, client, out->key);
    } else if (kind >= 67 && kind < 77) {
        out->condition = COMMAND_IF_ABSENT;
    } else if (kind >= 77 && kind < 82) {
        out->condition = COMMAND_IF_EXISTS;
    }
    uint32_t most = world->swarm.value_bytes_max;
    out->value_bytes = (uint32_t)random_skewed(&world->work_random, 8, most);
}

static void
draw_read(struct world *world, const struct client *client, struct sim_operation *out)
{
    uint64_t kind = random_below(&world->work_random, 100);
    out->operation = kind < 92 ? OP_GET : OP_HEAD;
    out->consistency = kind < 70 || kind >= 85 ? REQUEST_LINEARIZABLE : REQUEST_LOCAL;
    if (kind >= 80 && kind < 90) {
        out->min_revision = client->last_revision + (kind % 3 == 0);
    }
}

static uint64_t draw_timeout_ms(struct random *random)
{
    static const uint64_t timeouts_ms[] = {50, 200, 500, 1000, 2000, 5000};
    return timeouts_ms[random_below(random, sizeof timeouts_ms / sizeof timeouts_ms[0])];
}

static struct sim_operation draw_operation(struct world *world, uint32_t client_index)
{
    const struct client *client = &world->clients[client_index];
    struct sim_operation operation = {.client = client_index, .key = draw_key(world)};
    operation.timeout_ms = draw_timeout_ms(&world->work_random);
    if (world->phase != PHASE_SAFETY && world->history.count < world->operations_min) {
        operation.timeout_ms = THIN_TIMEOUT_MS;
    }
    // What was lost before the calm must not fill a node's small queue long into it.
    uint64_t left_ms = THIN_US / MS;
    if (world->phase == PHASE_SAFETY && world->now_us <= world->safety_us) {
        left_ms = (world->safety_us - world->now_us) / MS + CALM_TIMEOUT_MS;
    }
    operation.timeout_ms =
        operation.timeout_ms < left_ms ? operation.timeout_ms : left_ms;
    if (random_permille(&world->work_random, 600)) {
        draw_write(world, client, &operation);
    } else {
        draw_read(world, client, &operation);
    }
    options_draw(world, &operation);
    return operation;
}

/* A node that takes connections; NULL: there is none. */
static struct node *draw_node(struct world *world)
{
    uint32_t first = (uint32_t)random_below(&world->work_random, world->swarm.node_count);
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        struct node *node = &world->nodes[(first + i) % world->swarm.node_count];
        bool is_served = world->phase == PHASE_SAFETY ||
                         (world->liveness.core_mask >> node->seat & 1) != 0;
        if (node->is_up && !node->is_stopping && is_served) {
            return node;
        }
    }
    return NULL;
}

static void think(struct world *world, uint32_t client)
{
    const struct swarm *swarm = &world->swarm;
    uint64_t every_us = swarm->safety_us * swarm->client_count / swarm->operation_target;
    if (world->phase != PHASE_SAFETY && world->history.count < world->operations_min) {
        every_us = 10 * MS;
    }
    uint64_t pause = random_between(&world->work_random, 0, 2 * every_us);
    events_plan(&world->events, world->now_us + pause, SIM_CLIENT, client, 0);
}

/* Some clients wait for less time than they said. */
static void
plan_cancel(struct world *world, const struct sim_operation *operation, uint32_t index)
{
    uint64_t wait_ms = operation->options.wait_ms;
    if (wait_ms > 0 && random_permille(&world->option_random, CANCEL_PERMILLE)) {
        uint64_t after_us = random_below(&world->option_random, wait_ms * MS);
        events_plan(&world->events, world->now_us + after_us, SIM_CANCEL, 0, index);
    }
}

static void
send(struct world *world, struct node *node, const struct sim_operation *drawn)
{
    struct history *history = &world->history;
    uint32_t index = history_add(history, drawn);
    struct sim_operation *operation = &history->operations[index];
    operation->node = node->seat;
    operation->life = node->life;
    operation->invoked = ++history->order;
    operation->invoked_us = world->now_us;
    operation->earliest_ms = times_earliest_ms(world);
    operation->first = operation->is_again ? operation->first : index;
    operation->floor_revision = operation->is_again
                                    ? history->operations[operation->first].floor_revision
                                    : history->acked_revision;
    operation->status = CS_STATUS_COUNT;
    struct inbox_item item = {.kind = INBOX_REQUEST, .index = index};
    (void)node_push(world, node, &item);
    uint64_t patience_ms = operation->timeout_ms + operation->options.wait_ms;
    uint64_t patience = patience_ms * MS * 5 / 4 + PATIENCE_US;
    events_plan(&world->events, world->now_us + patience, SIM_GIVE_UP, node->seat, index);
    plan_cancel(world, operation, index);
    world->stats->operations++;
    workload_note_invoked(world, operation);
    sessions_note_sent(world, index);
    if (operation->is_probe) {
        return;
    }
    world->clients[operation->client].operation = index;
    world->clients[operation->client].is_waiting = !sessions_goes_on(world, operation);
    if (!world->clients[operation->client].is_waiting) {
        think(world, operation->client);
    }
}

/* Clients stop once the core has served. Tight sizes may not bear their load, and need not. */
static bool is_quiet(const struct world *world)
{
    const struct liveness *liveness = &world->liveness;
    bool has_served = world->phase == PHASE_LIVENESS &&
                      world->now_us >= world->network.calm_since_us + 2 * SETTLED_US;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        has_served =
            has_served && (liveness->probe_done[i] || !(liveness->core_mask >> i & 1));
    }
    return world->phase == PHASE_SETTLED || liveness->is_pending || has_served;
}

void clients_act(struct world *world, uint32_t client)
{
    uint32_t count = world->history.count;
    uint32_t most = world->variant.operation_count;
    bool is_over = (is_quiet(world) && count >= world->operations_min) ||
                   count >= (most == 0 ? OPERATIONS_MAX : most);
    if (world->clients[client].is_waiting || is_over) {
        return;
    }
    struct node *node = draw_node(world);
    if (node == NULL) {
        events_plan(&world->events, world->now_us + RETRY_US, SIM_CLIENT, client, 0);
        return;
    }
    uint64_t pause_us = sessions_pause_us(world, client);
    if (pause_us > 0) {
        events_plan(&world->events, world->now_us + pause_us, SIM_CLIENT, client, 0);
        return;
    }
    struct sim_operation operation;
    if (!sessions_draw(world, client, &operation) &&
        !options_draw_again(world, client, &operation)) {
        operation = draw_operation(world, client);
        sessions_number(world, client, &operation);
    }
    send(world, node, &operation);
}

void clients_probe(struct world *world, struct node *node)
{
    if (world->liveness.probe_done[node->seat] || world->phase != PHASE_LIVENESS) {
        return;
    }
    if (!node->is_up) {
        events_plan(&world->events, world->now_us + PROBE_AGAIN_US, SIM_PROBE, node->seat,
                    0);
        return;
    }
    const struct sim_operation probe = {
        .client = CLIENTS_MAX,
        .is_probe = true,
        .operation = OP_PUT,
        .value_bytes = 8,
        .key = world->swarm.key_count - 1,
        .timeout_ms = PROBE_TIMEOUT_MS,
    };
    world->liveness.probe[node->seat] = world->history.count;
    send(world, node, &probe);
}

/*
 * ---- at the node
 * ------------------------------------------------------------------------
 */

/* Now and then somebody wants another leader; not soon before the phase in which none may end. */
static void maybe_ask_for_leader(struct world *world, struct node *node, uint32_t index)
{
    bool is_over = world->phase != PHASE_SAFETY ||
                   world->now_us + LEADER_ASK_LAST_US > world->safety_us;
    if (index % LEADER_ASK_EVERY != 0 || is_over) {
        return;
    }
    char name[8];
    uint32_t heir = index / LEADER_ASK_EVERY % world->swarm.node_count;
    int bytes = snprintf(name, sizeof name, "n%u", heir);
    struct request request = {
        .command = {.op.number = OP_LEADER, .op.key = view_of(name, (size_t)bytes)},
        .timeout_ms = LEADER_ASK_MS};
    TRACE(world, node, "n%u is asked for as the leader", heir);
    service_on_request(node->service, LEADER_ASK_CLIENT, &request,
                       clock_own_ms(world, node));
}

void clients_deliver(struct world *world, struct node *node, uint32_t index)
{
    if (promises_is_client(index)) {
        promises_deliver(world, node, index);
        return;
    }
    if (etcd_is_client(index)) {
        etcd_deliver(world, node, index);
        return;
    }
    if (tokens_is_client(index)) {
        tokens_deliver(world, node, index);
        return;
    }
    maybe_ask_for_leader(world, node, index);
    struct sim_operation *operation = &world->history.operations[index];
    operation->must_be_undoable =
        index % 4 == 0 && op_takes(operation->operation, TAKES_UNDOABLE);
    struct cs_buffer *value = &world->scratch;
    value->bytes = 0;
    if (op_takes(operation->operation, TAKES_VALUE) || operation->operation == OP_TXN) {
        history_make_value(value, operation->first, operation->value_bytes);
    }
    struct request request = {
        .ticket = index,
        .command = {.op.number = operation->operation},
        .consistency = operation->consistency,
        .min_revision = operation->min_revision,
        .timeout_ms = operation->timeout_ms,
        .must_be_undoable = operation->must_be_undoable,
    };
    if (operation->operation != OP_SESSION) {
        request.command.op.key = options_key_name(operation->key, world->names.key);
        request.command.op.value = view_of_buffer(value);
        request.command.condition = operation->condition;
        request.command.condition_revision = operation->condition_revision;
        request.command.session = operation->session;
        request.command.sequence = operation->sequence;
        request.command.acknowledged = operation->acknowledged;
        options_add_to_request(world, operation, &request);
    }
    const struct request_options *options = &operation->options;
    TRACE(world, node,
          "request #%u %s%s k%u condition=%u/%llu session=%llu/%llu timeout=%llu ms",
          index, op_row_of(operation->operation)->word,
          operation->consistency == REQUEST_LOCAL ? " local" : "", operation->key,
          operation->condition, (unsigned long long)operation->condition_revision,
          (unsigned long long)operation->session, (unsigned long long)operation->sequence,
          (unsigned long long)operation->timeout_ms);
    TRACE(world, node, "  ttl=%llu wait=%llu fence=k%u/%llu other=%u/k%u once=%u keep=%d",
          (unsigned long long)options->ttl_ms, (unsigned long long)options->wait_ms,
          options->fence_key, (unsigned long long)options->fence_created,
          options->other_operation, options->other_key,
          options->is_once ? operation->first : 0, options->keeps);
    service_on_request(node->service, index, &request, clock_own_ms(world, node));
}

void clients_cancel(struct world *world, struct node *node, uint32_t index)
{
    struct request request = {.ticket = index, .command = {.op.number = OP_CANCEL}};
    TRACE(world, node, "cancel #%u", index);
    world->stats->workload.asks[ASK_CANCELLED] +=
        !world->history.operations[index].is_answered;
    service_on_request(node->service, index, &request, clock_own_ms(world, node));
}

/*
 * ---- the end of an operation
 * -------------------------------------------------------------
 */

static void
go_on(struct world *world, const struct sim_operation *operation, uint32_t index)
{
    if (operation->is_probe) {
        return;
    }
    struct client *client = &world->clients[operation->client];
    if (client->is_waiting && client->operation == index) {
        client->is_waiting = false;
        think(world, operation->client);
    }
}

static void learn(struct world *world, const struct sim_operation *operation)
{
    if (operation->is_probe || operation->operation == OP_SESSION ||
        status_applied(operation->status) == CS_APPLIED_UNKNOWN) {
        return;
    }
    struct client *client = &world->clients[operation->client];
    client->seen_revision[operation->key] = operation->item_revision;
    if (operation->revision > client->last_revision) {
        client->last_revision = operation->revision;
    }
    if (operation->item_revision > world->history.key_revision[operation->key]) {
        world->history.key_revision[operation->key] = operation->item_revision;
    }
}

static void finish_probe(struct world *world,
                         struct node *node,
                         const struct sim_operation *operation)
{
    struct liveness *liveness = &world->liveness;
    liveness->probe_answered[node->seat] = true;
    bool is_full = liveness->burden == BURDEN_FULL_DISK &&
                   liveness->burdened == node->seat && operation->status == CS_DISK_FULL;
    is_full =
        is_full || operation->status == CS_MEMORY_FULL; // history.c asks for a limit
    if (operation->status == CS_CREATED || operation->status == CS_UPDATED || is_full) {
        liveness->probe_done[node->seat] = true;
    } else if (!liveness->probe_done[node->seat]) {
        events_plan(&world->events, world->now_us + PROBE_AGAIN_US, SIM_PROBE, node->seat,
                    0);
    }
}

void clients_answer(struct world *world,
                    struct node *node,
                    uint64_t id,
                    const struct response *reply)
{
    struct history *history = &world->history;
    if (id == LEADER_ASK_CLIENT) {
        return;
    }
    if (watchers_is_one(id)) {
        watchers_take_end(world, node, id, reply);
        return;
    }
    if (promises_is_client(id)) {
        promises_take(world, node, id, reply);
        return;
    }
    if (etcd_is_client(id)) {
        etcd_take_response(world, node, id, reply);
        return;
    }
    if (tokens_is_client(id)) {
        tokens_take_response(world, node, id, reply);
        return;
    }
    if (id >= history->count || reply->id != id || history->operations[id].is_answered ||
        history->operations[id].node != node->seat ||
        history->operations[id].life != node->life) {
        report_fail(world, "answer", node, 0, NO_BALLOT,
                    "answer to #%llu, which was not asked here or had its answer",
                    (unsigned long long)id);
        return;
    }
    uint32_t index = (uint32_t)id;
    struct sim_operation *operation = &history->operations[index];
    operation->is_answered = true;
    operation->returned = ++history->order;
    operation->status = reply->result.status;
    operation->revision = reply->revision;
    operation->lag_ms = reply->lag_ms;
    operation->item_revision = reply->result.item_revision;
    operation->version = reply->result.version;
    operation->created_revision = reply->result.created_revision;
    options_take_answer(world, node, operation, reply);
    workload_note_asked(world, operation, reply->is_replay);
    world->stats->statuses[reply->result.status]++;
    workload_note_answered(world, operation);
    TRACE(world, node, "answer #%u %s revision=%llu item=%llu version=%llu", index,
          status_word(reply->result.status), (unsigned long long)reply->revision,
          (unsigned long long)reply->result.item_revision,
          (unsigned long long)reply->result.version);
    report_hash(world, id << 32 | reply->result.status);
    report_hash(world, reply->revision << 32 ^ reply->result.item_revision);
    sessions_judge_answer(world, node, operation, reply);
    history_judge_answer(world, node, operation, reply->result.value);
    readiness_judge_answer(world, node, operation);
    if (operation->status == CS_UNKNOWN) {
        options_note_lost(world, operation);
    }
    if (operation->is_abandoned) {
        return;
    }
    learn(world, operation);
    if (operation->is_probe) {
        finish_probe(world, node, operation);
    }
    go_on(world, operation, index);
}

void clients_give_up(struct world *world, uint32_t index)
{
    struct sim_operation *operation = &world->history.operations[index];
    if (operation->is_answered || operation->is_abandoned) {
        return;
    }
    // With whole clocks and no faults the node itself must answer at the deadline.
    const struct node *node = &world->nodes[operation->node];
    bool has_lived = operation->life == node->life;
    if (world->phase != PHASE_SAFETY && operation->invoked_us > world->safety_us &&
        has_lived) {
        report_fail(
            world, "L1", &world->nodes[operation->node], 0, NO_BALLOT,
            "#%u has no answer after its timeout of %llu ms", index,
            (unsigned long long)(operation->timeout_ms + operation->options.wait_ms));
    }
    operation->is_abandoned = true;
    sessions_note_lost(world, operation);
    options_note_lost(world, operation);
    go_on(world, operation, index);
}

void clients_lose_node(struct world *world, const struct node *node)
{
    if (node->index == DOUBLE) {
        return; // nobody knows its address
    }
    watchers_lose_node(world, node);
    // A probe on its way is lost with its node: a late crash of the first phase.
    events_plan(&world->events, world->now_us + PROBE_AGAIN_US, SIM_PROBE, node->seat, 0);
    for (uint32_t i = 0; i < world->swarm.client_count; i++) {
        struct client *client = &world->clients[i];
        if (!client->is_waiting) {
            continue;
        }
        struct sim_operation *operation = &world->history.operations[client->operation];
        if (operation->node == node->seat) {
            operation->is_abandoned = true;
            sessions_note_lost(world, operation);
            options_note_lost(world, operation);
            go_on(world, operation, client->operation);
        }
    }
}
