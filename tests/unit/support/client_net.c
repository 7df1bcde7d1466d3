#include "unit/support/client_net.h"

#include "base/check.h"
#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"
#include "unit/support/draw.h"

#include <stdlib.h>

enum {
    DELAY_ONE_IN = 4,     // steps in which a connection carries no request
    TOO_LARGE_ONE_IN = 4, // values that do not fit into the response to their batch
};

static struct cs_buffer *push(struct net_queue *queue)
{
    struct net_message *message = calloc(1, sizeof *message);
    CHECK(message != nullptr);
    STAILQ_INSERT_TAIL(queue, message, links);
    return &message->bytes;
}

static struct cs_buffer pop(struct net_queue *queue)
{
    struct net_message *message = STAILQ_FIRST(queue);
    struct cs_buffer bytes = message->bytes;
    STAILQ_REMOVE_HEAD(queue, links);
    free(message);
    return bytes;
}

static void clear(struct net_queue *queue)
{
    while (!STAILQ_EMPTY(queue)) {
        struct cs_buffer bytes = pop(queue);
        buffer_fini(&bytes);
    }
}

static bool talks_to_client(const struct net_node *node)
{
    return node->fault == NET_HEALTHY || node->fault == NET_CUT_OFF;
}

/* ---- answers ---- */

static bool is_connected(const struct client_net *net, const struct net_try *try)
{
    const struct net_node *node = &net->node[try->seat];
    return node->state == NET_OPEN && node->connection == try->connection;
}

static void maybe_send_batch(struct client_net *net, const struct net_try *try)
{
    const struct net_try *first = &net->tries[try->batch_first];
    for (uint32_t i = 0; i < try->batch_count; i++) {
        if (first[i].answer.bytes == 0) {
            return;
        }
    }
    struct cs_buffer *out = push(&net->node[try->seat].answers);
    response_pack_batch(out, try->batch_count);
    for (uint32_t i = 0; i < try->batch_count; i++) {
        buffer_append(out, first[i].answer.data, first[i].answer.bytes);
    }
}

static void
send_reply(struct client_net *net, struct net_try *try, const struct response *reply)
{
    bool has_value = reply->result.status == CS_OK &&
                     op_row_of(try->operation)->has_value && try->operation != OP_WATCH;
    struct response answer = *reply;
    answer.id = try->id;
    answer.leader = view_of(nullptr, 0);
    answer.result.has_value = has_value || reply->result.has_value || reply->is_list;
    if (!is_connected(net, try)) {
        return;
    }
    if (try->batch_count == 0) {
        response_pack(push(&net->node[try->seat].answers), &answer);
        return;
    }
    if (has_value && draw_below(&net->seed, TOO_LARGE_ONE_IN) == 0) {
        answer = (struct response){.id = try->id, .result.status = CS_TOO_LARGE};
    }
    response_pack(&try->answer, &answer);
    maybe_send_batch(net, try);
}

static void take_answers(struct client_net *net)
{
    for (uint32_t i = 0; i < net->nodes->answer_count; i++) {
        struct nodes_answer *answer = &net->nodes->answers[i];
        struct net_try *try = &net->tries[answer->ticket];
        send_reply(net, try, &answer->reply);
        try->is_held = false;
        buffer_fini(&answer->value);
    }
    net->nodes->answer_count = 0;
}

static bool tell(void *context, uint32_t seat, const struct response *reply)
{
    struct client_net *net = context;
    (void)seat;
    send_reply(net, &net->tries[reply->id], reply);
    return true;
}

/* ---- requests ---- */

static void
submit(struct client_net *net, uint32_t seat, uint32_t connection, struct request request)
{
    CHECK(net->try_count < NET_TRIES_MAX);
    uint32_t operation = request.command.op.number;
    net->tries[net->try_count] = (struct net_try){
        .seat = seat,
        .connection = connection,
        .id = request.ticket,
        .operation = operation,
        .is_held = request.wait_ms > 0 || operation == OP_WATCH,
    };
    request.ticket = net->try_count++;
    nodes_request(net->nodes, seat, &request);
}

static void cancel(struct client_net *net, uint32_t ticket)
{
    struct net_try *try = &net->tries[ticket];
    const struct request request = {.ticket = ticket,
                                    .command = {.op.number = OP_CANCEL}};
    nodes_request(net->nodes, try->seat, &request);
}

/* Cancels the request with this id, and all whose connection has ended. */
static void cancel_held(struct client_net *net, uint32_t seat, uint64_t id)
{
    for (uint32_t i = 0; i < net->try_count; i++) {
        const struct net_try *try = &net->tries[i];
        if (try->is_held && try->seat == seat &&
            (try->id == id || !is_connected(net, try))) {
            cancel(net, i);
        }
    }
}

static void take_request(struct client_net *net, uint32_t seat)
{
    struct cs_buffer bytes = pop(&net->node[seat].requests);
    struct client_message message;
    struct request request;
    const char *reason = "";
    CHECK(client_message_open(view_of_buffer(&bytes), nullptr, &message, &reason));
    uint32_t first = net->try_count;
    while (message.taken_count < message.request_count) {
        request = *client_message_take(&message);
        if (request.command.op.number == OP_CANCEL) {
            cancel_held(net, seat, request.ticket);
        } else {
            submit(net, seat, net->node[seat].connection, request);
        }
    }
    for (uint32_t i = first; message.is_batch && i < net->try_count; i++) {
        net->tries[i].batch_first = first;
        net->tries[i].batch_count = message.request_count;
        net->merged_count++;
    }
    buffer_fini(&bytes);
}

static void serve(struct client_net *net, uint32_t seat)
{
    struct net_node *node = &net->node[seat];
    if (node->fault == NET_DOWN && node->state != NET_CLOSED) {
        node->state = NET_BROKEN;
    }
    if (!talks_to_client(node) || draw_below(&net->seed, DELAY_ONE_IN) == 0) {
        return;
    }
    if (node->state == NET_CONNECTING) {
        node->state = NET_OPEN;
    }
    cancel_held(net, seat, 0);
    while (node->state == NET_OPEN && !STAILQ_EMPTY(&node->requests)) {
        take_request(net, seat);
    }
}

/* ---- the cluster ---- */

static bool passes(void *context, const struct nodes_frame *frame)
{
    const struct client_net *net = context;
    return net->node[frame->from].fault != NET_CUT_OFF &&
           net->node[frame->to].fault != NET_CUT_OFF;
}

struct client_net *net_new(uint32_t count, uint64_t seed)
{
    struct client_net *net = calloc(1, sizeof *net);
    CHECK(net != nullptr);
    net->seed = seed;
    net->nodes = nodes_new(count);
    net->nodes->context = net;
    net->nodes->filter = passes;
    net->nodes->tell = tell;
    for (uint32_t seat = 0; seat < count; seat++) {
        struct net_node *node = &net->node[seat];
        node->replica = net->nodes->node[seat].replica;
        STAILQ_INIT(&node->requests);
        STAILQ_INIT(&node->answers);
    }
    (void)nodes_run_until_led(net->nodes);
    return net;
}

void net_destroy(struct client_net **net)
{
    for (uint32_t seat = 0; seat < (*net)->nodes->count; seat++) {
        net_set_fault(*net, seat, NET_HEALTHY);
        net_close(*net, seat);
    }
    for (uint32_t i = 0; i < (*net)->try_count; i++) {
        buffer_fini(&(*net)->tries[i].answer);
    }
    nodes_free(&(*net)->nodes);
    free(*net);
    *net = nullptr;
}

void net_step(struct client_net *net)
{
    for (uint32_t seat = 0; seat < net->nodes->count; seat++) {
        serve(net, seat);
    }
    net->nodes->now_ms += NET_STEP_MS - 1;
    nodes_run(net->nodes, 1);
    take_answers(net);
}

void net_set_fault(struct client_net *net, uint32_t seat, enum net_fault fault)
{
    struct net_node *node = &net->node[seat];
    if (fault == node->fault) {
        return;
    }
    node->fault = fault;
    node->fault_ms = net->nodes->now_ms;
    net->nodes->node[seat].replica =
        fault == NET_HUNG || fault == NET_DOWN ? nullptr : node->replica;
}

void net_create(struct client_net *net, uint32_t seat, const char *key, const char *value)
{
    const struct request request = {.command = {.op.number = OP_PUT,
                                                .condition = COMMAND_IF_ABSENT,
                                                .op.key = view_of_text(key),
                                                .op.value = view_of_text(value)},
                                    .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    submit(net, seat, 0, request);
}

const struct kv *net_state(const struct client_net *net)
{
    const struct replica *best = net->node[0].replica;
    for (uint32_t seat = 1; seat < net->nodes->count; seat++) {
        const struct replica *replica = net->node[seat].replica;
        best = replica_applied(replica) > replica_applied(best) ? replica : best;
    }
    return replica_state(best);
}

/* ---- the client's end ---- */

void net_connect(struct client_net *net, uint32_t seat)
{
    net->node[seat].state = NET_CONNECTING;
    net->node[seat].connection++;
}

void net_close(struct client_net *net, uint32_t seat)
{
    net->node[seat].state = NET_CLOSED;
    clear(&net->node[seat].requests);
    clear(&net->node[seat].answers);
}

void net_send(struct client_net *net, uint32_t seat, struct cs_view bytes)
{
    buffer_append(push(&net->node[seat].requests), bytes.data, bytes.bytes);
}

bool net_has_answer(const struct client_net *net, uint32_t seat)
{
    return talks_to_client(&net->node[seat]) && !STAILQ_EMPTY(&net->node[seat].answers);
}

struct cs_buffer net_take_answer(struct client_net *net, uint32_t seat)
{
    return pop(&net->node[seat].answers);
}
