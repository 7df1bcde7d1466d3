#include "sim/options.h"

#include "sim/world.h"

#include "protocol/wire/client_request.h"
#include "sim/forms.h"
#include "support/kv_next.h"

#include <stdio.h>

#define SEATS "s/"

enum {
    LIFE_PERMILLE = 500, // of puts
    KEEP_PERMILLE = 100,
    TOUCH_PERMILLE = 150, // instead of a write
    TXN_PERMILLE = 250,
    FENCE_PERMILLE = 200,
    ONCE_PERMILLE = 500,
    WAIT_PERMILLE = 600, // of conditions that may hold later, and of reads
    LIST_PERMILLE = 100, // of reads
    FOLDER_PERMILLE = 150,
    AGAIN_PERMILLE = 700, // where the outcome is unknown
    COPY_PERMILLE = 50,   // where it is known
    LIFE_MAX_MS = 3000,
    WAIT_MAX_MS = 2000,
    OWNED_NAMES = 8,
    ONCE_AGAIN_MS = 200 * 1000, // log time: long before the answers are forgotten
};

/* ---- what a client asks -------------------------------------------------------------- */

static void draw_folder_operation(struct world *world, struct sim_operation *out)
{
    static const uint32_t operations[] = {OP_INCR, OP_INCR, OP_ADD,  OP_ADD,
                                          OP_ADD,  OP_LIST, OP_LIST, OP_CLEAR,
                                          OP_PUT,  OP_PUT,  OP_TXN,  OP_TXN};
    struct random *random = &world->option_random;
    uint64_t kind = random_below(random, sizeof operations / sizeof operations[0]);
    uint32_t owner = out->key;
    out->operation = operations[kind];
    out->condition = COMMAND_ALWAYS;
    out->condition_revision = 0;
    out->consistency = REQUEST_LINEARIZABLE;
    out->min_revision = 0;
    out->key = out->operation == OP_INCR  ? KEY_NUMBER
               : out->operation == OP_PUT ? KEY_OWNED
               : out->operation == OP_TXN ? KEY_SEAT
                                          : KEY_FOLDER;
    out->value_bytes = 8;
    if (out->key == KEY_OWNED) {
        out->options.owner_key = owner;
        out->options.name = (uint32_t)random_below(random, OWNED_NAMES);
        out->options.ttl_ms =
            random_permille(random, 300) ? random_skewed(random, 10, LIFE_MAX_MS) : 0;
    }
    if (out->key == KEY_SEAT) {
        out->options.name = out->client;
        out->options.ttl_ms = random_skewed(random, 100, LIFE_MAX_MS);
        out->options.wait_ms = random_skewed(random, 10, WAIT_MAX_MS);
    }
    out->options.limit = UINT32_MAX;
    out->options.is_once = out->operation != OP_LIST && random_permille(random, 500);
}

static void draw_txn(struct world *world, struct sim_operation *out)
{
    struct random *random = &world->option_random;
    uint32_t count = world->swarm.key_count;
    if (count < 2) {
        return;
    }
    out->operation = OP_TXN;
    out->options.other_key =
        (uint32_t)((out->key + random_between(random, 1, count - 1)) % count);
    out->options.other_operation = random_permille(random, 700) ? OP_PUT : OP_DELETE;
}

static void draw_life(struct world *world, struct sim_operation *out)
{
    struct random *random = &world->option_random;
    if (random_permille(random, LIFE_PERMILLE)) {
        out->options.ttl_ms = random_skewed(random, 10, LIFE_MAX_MS);
    } else {
        out->options.keeps = random_permille(random, KEEP_PERMILLE);
    }
}

static void draw_fence(struct world *world, struct sim_operation *out)
{
    struct random *random = &world->option_random;
    uint32_t key = (uint32_t)random_below(random, world->swarm.key_count);
    if (random_permille(random, FENCE_PERMILLE)) {
        out->options.fence_key = key;
        out->options.fence_created = world->history.key_created[key];
    }
}

static void draw_for_write(struct world *world, struct sim_operation *out)
{
    struct random *random = &world->option_random;
    if (random_permille(random, TOUCH_PERMILLE)) {
        out->operation = OP_TOUCH;
        out->condition = COMMAND_ALWAYS;
        out->condition_revision = 0;
    } else if (out->operation == OP_PUT && random_permille(random, TXN_PERMILLE)) {
        draw_txn(world, out);
    }
    if (out->operation == OP_PUT || out->operation == OP_TXN) {
        draw_life(world, out);
    }
    draw_fence(world, out);
    out->options.is_once = random_permille(random, ONCE_PERMILLE);
    bool may_hold_later =
        out->condition == COMMAND_IF_ABSENT || out->condition == COMMAND_IF_EXISTS;
    if (may_hold_later && random_permille(random, WAIT_PERMILLE)) {
        out->options.wait_ms = random_skewed(random, 10, WAIT_MAX_MS);
    }
}

static void draw_for_read(struct world *world, struct sim_operation *out)
{
    struct random *random = &world->option_random;
    if (random_permille(random, LIST_PERMILLE)) {
        out->operation = OP_LIST;
        out->consistency = REQUEST_LINEARIZABLE;
        out->options.limit = (uint32_t)random_skewed(random, 1, 2 * KEYS_MAX);
        out->options.has_after = random_permille(random, 500);
        out->options.other_key = (uint32_t)random_below(random, world->swarm.key_count);
    } else if (random_permille(random, WAIT_PERMILLE)) {
        out->options.wait_ms = random_skewed(random, 10, WAIT_MAX_MS);
    }
}

void options_draw(struct world *world, struct sim_operation *out)
{
    struct random *random = &world->option_random;
    if (!random_permille(random, world->swarm.option_permille)) {
        return;
    }
    if (random_permille(random, FOLDER_PERMILLE)) {
        draw_folder_operation(world, out);
    } else if (op_is_write(out->operation)) {
        draw_for_write(world, out);
    } else {
        draw_for_read(world, out);
    }
}

/* ---- the same once more, through any node -------------------------------------------- */

bool options_draw_again(struct world *world,
                        uint32_t client_index,
                        struct sim_operation *out)
{
    struct random *random = &world->option_random;
    struct client *client = &world->clients[client_index];
    if (!client->has_once) {
        return false;
    }
    const struct sim_operation *first = &world->history.operations[client->once];
    bool is_open = !first->is_told;
    if (!random_permille(random, is_open ? AGAIN_PERMILLE : COPY_PERMILLE)) {
        return false;
    }
    if (times_latest_ms(world) > first->earliest_ms + ONCE_AGAIN_MS) {
        client->has_once = false;
        return false;
    }
    *out = *first;
    out->options = first->options;
    out->is_again = true;
    out->is_answered = out->is_abandoned = out->is_told = false;
    out->first = client->once;
    out->timeout_ms = random_permille(random, 500) ? 200 : 1000;
    return true;
}

void options_note_lost(struct world *world, const struct sim_operation *operation)
{
    if (operation->options.is_once && !operation->is_probe) {
        world->clients[operation->client].has_once = true;
        world->clients[operation->client].once = operation->first;
    }
}

/* ---- what the node gets -------------------------------------------------------------- */

struct cs_view options_key_name(uint32_t key, char name[KEY_NAME_BYTES])
{
    int bytes = key == KEY_NUMBER   ? snprintf(name, KEY_NAME_BYTES, "n")
                : key == KEY_FOLDER ? snprintf(name, KEY_NAME_BYTES, "f/")
                                    : snprintf(name, KEY_NAME_BYTES, "k%u", key);
    return view_of(name, (size_t)bytes);
}

uint32_t options_key_number(struct cs_view name)
{
    uint32_t key = 0;
    for (size_t i = 1; i < name.bytes; i++) {
        key = key * 10 + (uint32_t)(name.data[i] - '0');
    }
    return name.data[0] == 'k' && key < KEYS_MAX ? key : KEYS_ALL;
}

static struct cs_view name_owned(const struct sim_operation *operation,
                                 char name[KEY_NAME_BYTES])
{
    int bytes =
        snprintf(name, KEY_NAME_BYTES, operation->key == KEY_SEAT ? "s/%u" : "o%u",
                 operation->options.name);
    return view_of(name, (size_t)bytes);
}

static void add_list(struct world *world,
                     const struct sim_operation *operation,
                     struct request *request)
{
    const struct request_options *options = &operation->options;
    request->command.op.listing.limit = options->limit < CLIENT_LIST_DEFAULT_KEYS
                                            ? options->limit
                                            : CLIENT_LIST_DEFAULT_KEYS;
    if (operation->key != KEY_FOLDER) {
        request->command.op.key = view_of_text("k");
    }
    if (options->has_after) {
        request->command.op.listing.after =
            options_key_name(options->other_key, world->names.other);
    }
}

static void add_guards(struct world *world,
                       const struct sim_operation *operation,
                       struct command *command)
{
    const struct request_options *options = &operation->options;
    if (options->fence_created != 0) {
        command->fence = options_key_name(options->fence_key, world->names.fence);
        command->fence_created = options->fence_created;
    }
    if (options->is_once) {
        int bytes = snprintf(world->names.once, KEY_NAME_BYTES, "#%u", operation->first);
        command->once = view_of(world->names.once, (size_t)bytes);
    }
}

static void add_txn(struct world *world,
                    const struct sim_operation *operation,
                    struct command *command)
{
    const struct request_options *options = &operation->options;
    struct cs_view other = options_key_name(options->other_key, world->names.other);
    world->names.branches.bytes = 0;
    if (operation->key == KEY_SEAT) {
        command->op.key = name_owned(operation, world->names.key);
        forms_pack_seat(&world->names.branches, command, view_of_text(SEATS));
    } else {
        forms_pack_txn(&world->names.branches, command, other,
                       options->other_operation == OP_DELETE);
    }
    *command = (struct command){.op.number = OP_TXN,
                                .branches = view_of_buffer(&world->names.branches),
                                .once = command->once};
}

void options_add_to_request(struct world *world,
                            const struct sim_operation *operation,
                            struct request *request)
{
    const struct request_options *options = &operation->options;
    struct command *command = &request->command;
    request->wait_ms = options->wait_ms;
    if (operation->operation == OP_LIST) {
        add_list(world, operation, request);
        return;
    }
    if (operation->key == KEY_OWNED) {
        command->op.key = name_owned(operation, world->names.key);
        command->op.owner = options_key_name(options->owner_key, world->names.other);
    }
    command->op.ttl_ms = options->ttl_ms;
    command->op.flags = forms_flags(options->keeps);
    command->op.amount = operation->operation == OP_INCR ? 1 : 0;
    add_guards(world, operation, command);
    if (operation->operation == OP_TXN) {
        add_txn(world, operation, command);
    }
}

void options_cancel(struct world *world, uint32_t index)
{
    const struct sim_operation *operation = &world->history.operations[index];
    struct node *node = &world->nodes[operation->node];
    const struct inbox_item item = {.kind = INBOX_CANCEL, .index = index};
    if (!operation->is_answered && operation->life == node->life) {
        (void)node_push(world, node, &item);
    }
}

/* ---- what it answers ----------------------------------------------------------------- */

static uint64_t read_number(struct cs_view text)
{
    uint64_t number = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        number = number * 10 + (text.data[i] - '0');
    }
    return number;
}

static void take_txn(struct sim_operation *operation, const struct response *reply)
{
    struct cs_view rest = reply->results;
    struct response first = {0};
    struct response other = {0};
    if (forms_take_result(&rest, &first)) {
        operation->item_revision = first.result.item_revision;
        operation->version = first.result.version;
    }
    if (operation->status != CS_OK) {
        return;
    }
    bool has_all = (operation->key == KEY_SEAT || forms_take_result(&rest, &other)) &&
                   rest.bytes == 0;
    operation->status = has_all ? first.result.status : CS_MALFORMED;
    operation->parts.other_status = other.result.status;
    operation->parts.other_version = other.result.version;
}

/* Of those that wait for one key at a node the others wait behind the oldest. */
static bool is_behind(const struct world *world, const struct sim_operation *operation)
{
    const struct history *history = &world->history;
    for (uint32_t i = 0; i < history->count; i++) {
        const struct sim_operation *other = &history->operations[i];
        if (other != operation && other->options.wait_ms > 0 && !other->is_answered &&
            other->key == operation->key && other->node == operation->node &&
            other->life == operation->life) {
            return true;
        }
    }
    return false;
}

static uint32_t count_seats(const struct node *node)
{
    const struct kv *kv = replica_state(node->replica);
    struct cs_view after = view_of_text(SEATS);
    struct kv_item item = {0};
    uint32_t count = 0;
    while (kv_next(kv, after, &item) == CS_OK && item.key.bytes > 2 &&
           memcmp(item.key.data, SEATS, 2) == 0) {
        after = item.key;
        count++;
    }
    return count;
}

/* Whoever waits for a condition is not sent away while it holds (K4), unless it came to hold only
 * in the turn that ends the wait. */
static void judge_refusal(struct world *world,
                          struct node *node,
                          const struct sim_operation *operation)
{
    const struct request_options *options = &operation->options;
    char name[KEY_NAME_BYTES];
    struct kv_item item = {0};
    bool is_there = kv_get(replica_state(node->replica),
                           options_key_name(operation->key, name), &item) == CS_OK;
    bool wants_there = operation->condition == COMMAND_IF_EXISTS;
    if (operation->key == KEY_SEAT) {
        is_there = count_seats(node) > 0;
    }
    bool is_new = kv_revision(replica_state(node->replica)) != node->turn_revision;
    if (options->wait_ms > 0 && options->fence_created == 0 && !is_new &&
        is_there == wants_there && !is_behind(world, operation)) {
        report_fail(world, "K4", node, 0, NO_BALLOT,
                    "#%u has waited for its condition, which holds, and is refused",
                    (uint32_t)(operation - world->history.operations));
    }
}

void options_take_answer(struct world *world,
                         struct node *node,
                         struct sim_operation *operation,
                         const struct response *reply)
{
    if (reply->result.status == CS_PRECONDITION) {
        judge_refusal(world, node, operation);
    }
    if (operation->key == KEY_SEAT && count_seats(node) > 1) {
        report_fail(world, "I12", node, 0, NO_BALLOT, "%u clients have the only seat",
                    count_seats(node));
    }
    if (operation->operation == OP_TXN) {
        take_txn(operation, reply);
    } else if (operation->operation == OP_LIST && reply->result.status == CS_OK) {
        history_take_list(world, node, operation, reply);
    } else if (reply->result.has_value) {
        operation->parts.number = read_number(reply->result.value);
    }
}

/* ---- what sort of operation it is ---------------------------------------------------- */

bool options_is_write(const struct sim_operation *operation)
{
    return operation->operation == OP_PUT || operation->operation == OP_DELETE ||
           operation->operation == OP_TXN;
}

bool options_fit_session(const struct sim_operation *operation)
{
    const struct request_options *options = &operation->options;
    bool is_plain = operation->operation == OP_PUT || operation->operation == OP_DELETE;
    return is_plain && operation->key < KEYS_MAX && options->ttl_ms == 0 &&
           options->wait_ms == 0 && options->fence_created == 0 && !options->is_once &&
           !options->keeps;
}

bool options_is_put_of(const struct sim_operation *operation, uint32_t key)
{
    if (operation->operation == OP_TXN) {
        return operation->key == key || (operation->options.other_operation == OP_PUT &&
                                         operation->options.other_key == key);
    }
    return (operation->operation == OP_PUT || operation->operation == OP_ADD) &&
           operation->key == key;
}

bool options_is_vague(const struct sim_operation *operation)
{
    const struct request_options *options = &operation->options;
    return operation->status == CS_PRECONDITION &&
           (options->wait_ms != 0 || options->fence_created != 0 || options->is_once);
}
