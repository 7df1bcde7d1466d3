/*
 * Each token is added by one call only, so a token that was removed stays removed. Tokens come in
 * threes: an admin's, a parent's, and its child's. No call extends a token or grants a right.
 * Calls prefer the newest tokens, whose news has not reached all nodes.
 */
#include "sim/tokens.h"

#include "sim/world.h"

#include "protocol/wire/user.h"

#include <stdio.h>

enum {
    ROOT = TOKENS_MAX,
    RECENT_TOKENS = 4,
    PAUSE_MAX_MS = 500,
    TIMEOUT_MS = 500,
    WAIT_MS = 300,
    QUIET_US = 2 * 1000 *
               1000, // before the first phase ends: its calls must not disturb the next
    NAME_BYTES = 32,
    TTL_MAX_MS = 3000,
};

#define MISSING_KEY "u/no ne" // no member can have this name, so an order changes nothing
#define NO_BRAKE    "{\"caller\": \"nobody\", \"seconds\": 0}"

/* ---- what is sent ---- */

static void plan(struct world *world)
{
    uint64_t at_us =
        world->now_us + random_skewed(&world->token_random, 1, PAUSE_MAX_MS) * MS;
    if (at_us + QUIET_US < world->safety_us &&
        world->tokens.call_count < TOKEN_CALLS_MAX) {
        events_plan(&world->events, at_us, SIM_TOKEN, 0, 0);
    }
}

void tokens_reset(struct world *world)
{
    clock_set_wall(world);
    world->tokens.token_count = 0;
    world->tokens.call_count = 0;
    if (world->swarm.has_tokens) {
        plan(world);
    }
}

static bool is_admin(uint32_t token)
{
    return token % 3 == 0;
}

static bool is_child(uint32_t token)
{
    return token % 3 == 2;
}

/* The child's parent, or else the token itself. */
static uint32_t head_of(uint32_t token)
{
    return is_child(token) ? token - 1 : token;
}

static bool may_manage(uint32_t caller, uint32_t target)
{
    return caller != target && (is_admin(caller) || caller == head_of(target));
}

static uint32_t draw_recent(struct world *world)
{
    uint32_t count = world->tokens.token_count;
    uint64_t back =
        random_below(&world->token_random, count < RECENT_TOKENS ? count : RECENT_TOKENS);
    return count - 1 - (uint32_t)back;
}

/* Half of an admin's reads become requests that pass neither the log nor the read path. */
static void maybe_administer(struct token_call *call)
{
    static const uint32_t OPERATIONS[] = {
        OP_MEMBER_REMOVE, OP_MEMBER_PROMOTE, OP_MEMBER_DEMOTE, OP_LEADER,
        OP_BRAKE,         OP_CALLERS,        OP_TOKENS,        OP_STATUS};
    if (call->operation == OP_GET && is_admin(call->caller) && (call->variant & 4) != 0) {
        call->operation =
            OPERATIONS[(call->variant >> 8) % (sizeof OPERATIONS / sizeof *OPERATIONS)];
    }
}

static struct token_call draw_call(struct world *world)
{
    static const uint32_t OPERATIONS[] = {
        OP_TOKEN_ADD, OP_TOKEN_RM, OP_DELETE, OP_DELETE,    OP_DELETE,   OP_GET,
        OP_GET,       OP_GET,      OP_WATCH,  OP_TOKEN_ADD, OP_TOKEN_SET};
    struct sim_tokens *tokens = &world->tokens;
    struct token_call call = {.operation = OP_TOKEN_ADD, .caller = ROOT};
    call.variant = (uint32_t)random_draw(&world->token_random);
    if (tokens->token_count > 0) {
        call.operation = OPERATIONS[random_below(&world->token_random,
                                                 sizeof OPERATIONS / sizeof *OPERATIONS)];
        call.caller = draw_recent(world);
        call.target = draw_recent(world);
        maybe_administer(&call);
    }
    if (call.operation == OP_TOKEN_ADD && tokens->token_count == TOKENS_MAX) {
        call.operation = OP_GET;
    }
    if (call.operation == OP_TOKEN_ADD) {
        call.target = tokens->token_count++;
        tokens->tokens[call.target] = (struct sim_token){
            .ttl_ms =
                (call.variant & 96) == 0 ? 1 + (call.variant >> 8) % TTL_MAX_MS : 0};
    } else if (call.operation == OP_TOKEN_RM) {
        tokens->tokens[call.target].is_threatened = true;
    } else if (call.operation == OP_TOKEN_SET) {
        tokens->tokens[call.target].may_be_narrowed = true;
    }
    if (op_changes_users(call.operation) && !may_manage(call.caller, call.target)) {
        call.caller = ROOT;
    }
    return call;
}

static bool push_call(struct world *world, struct node *node)
{
    const struct inbox_item item = {.kind = INBOX_REQUEST,
                                    .index =
                                        TOKEN_FIRST_CLIENT + world->tokens.call_count};
    return world->tokens.call_count < TOKEN_CALLS_MAX && node_push(world, node, &item);
}

void tokens_act(struct world *world)
{
    struct sim_tokens *tokens = &world->tokens;
    struct node *node =
        &world->nodes[random_below(&world->token_random, world->swarm.node_count)];
    if (push_call(world, node)) {
        tokens->calls[tokens->call_count++] = draw_call(world);
    }
    plan(world);
}

/* Uses a token on the other nodes as soon as its loss is acknowledged: they may not know yet. */
static void chase_removal(struct world *world, const struct node *origin, uint32_t token)
{
    struct sim_tokens *tokens = &world->tokens;
    for (uint32_t seat = 0;
         seat < world->swarm.node_count && world->now_us + QUIET_US < world->safety_us;
         seat++) {
        struct token_call call = {.operation = OP_GET,
                                  .caller = token,
                                  .variant = (uint32_t)random_draw(&world->token_random)};
        maybe_administer(&call);
        if (&world->nodes[seat] != origin && push_call(world, &world->nodes[seat])) {
            tokens->calls[tokens->call_count++] = call;
        }
    }
}

bool tokens_is_client(uint64_t client)
{
    return client >= TOKEN_FIRST_CLIENT && client < TOKEN_FIRST_CLIENT + TOKEN_CALLS_MAX;
}

static struct cs_view name_of(uint32_t token, char out[NAME_BYTES])
{
    (void)snprintf(out, NAME_BYTES, is_child(token) ? "t%u/child" : "t%u",
                   head_of(token));
    return view_of_text(out);
}

static struct token_digests digests_of(uint32_t token)
{
    return (struct token_digests){.hash = {'h', (uint8_t)token},
                                  .key = {'k', (uint8_t)token}};
}

static struct cs_view pack_user(struct world *world, uint32_t token)
{
    const struct user user = {
        .digests = digests_of(token),
        .is_admin = is_admin(token),
        .may_delegate = is_child(token + 1),
        .ttl_ms = world->tokens.tokens[token].ttl_ms,
        .grant_count = 2,
        .grants = {{view_of_text("k"), false}, {view_of_text("u/"), true}}};
    world->scratch.bytes = 0;
    user_pack(&world->scratch, &user);
    return view_of_buffer(&world->scratch);
}

static bool is_local_read(const struct token_call *call)
{
    return call->operation == OP_GET && (call->variant & 24) == 0;
}

void tokens_deliver(struct world *world, struct node *node, uint64_t client)
{
    struct token_call *call = &world->tokens.calls[client - TOKEN_FIRST_CLIENT];
    const struct token_digests root = digests_of(ROOT);
    const struct token_digests own = digests_of(call->caller);
    bool uses_key = (call->variant & 1) != 0;
    bool is_varied = (call->variant & 2) != 0;
    char name[NAME_BYTES];
    struct request request = {
        .ticket = client,
        .command.op = {.number = call->operation, .key = view_of_text(MISSING_KEY)},
        .caller = {.kind = uses_key ? CREDENTIAL_KEY : CREDENTIAL_HASH,
                   .credential =
                       view_of(uses_key ? own.key : own.hash, CREDENTIAL_BYTES)},
        .consistency = is_local_read(call) ? REQUEST_LOCAL : REQUEST_LINEARIZABLE,
        .timeout_ms = TIMEOUT_MS,
    };
    struct command *command = &request.command;
    call->arrived_us = world->now_us;
    if (op_changes_users(call->operation)) {
        command->op.key = name_of(call->target, name);
    } else if (!op_takes(call->operation, TAKES_KEY)) {
        command->op.key = view_of(NULL, 0);
    }
    if (call->operation == OP_TOKEN_ADD) {
        struct sim_token *token = &world->tokens.tokens[call->target];
        command->op.value = pack_user(world, call->target);
        token->earliest_us =
            token->ttl_ms != 0 ? world->now_us + (token->ttl_ms - 1) * MS : 0;
    } else if (call->operation == OP_TOKEN_SET) {
        world->scratch.bytes = 0;
        user_pack_change(&world->scratch, &(struct user){.given = USER_RIGHTS});
        command->op.value = view_of_buffer(&world->scratch);
    } else if (call->operation == OP_DELETE && is_varied) {
        command->once = view_of_text("shared"); // all but the first are replays
    } else if (call->operation == OP_GET && is_varied) {
        request.wait_ms = WAIT_MS;
    } else if (call->operation == OP_WATCH) {
        command->op.key = view_of_text("k");
    } else if (call->operation == OP_BRAKE) {
        command->op.value = view_of_text(NO_BRAKE);
    }
    TRACE(world, node, "call %llu of t%u: %s %.*s",
          (unsigned long long)(client - TOKEN_FIRST_CLIENT), call->caller,
          op_row_of(call->operation)->word, (int)command->op.key.bytes,
          (const char *)command->op.key.data);
    if (call->caller == ROOT) {
        service_set_roots(node->service, &root, 1);
    }
    service_on_request(node->service, client, &request, clock_own_ms(world, node));
}

/* ---- what must hold ---- */

static void fail(struct world *world,
                 const struct node *node,
                 const char *rule,
                 uint32_t index,
                 const char *what)
{
    const struct token_call *call = &world->tokens.calls[index];
    report_fail(world, rule, node, 0, NO_BALLOT, "call %u, %s with token t%u: %s", index,
                op_row_of(call->operation)->word, call->caller, what);
}

/* True if that had happened when the call was sent. */
static bool is_before(uint32_t at, uint32_t index)
{
    return at != 0 && at <= index;
}

static bool is_past(uint64_t at_us, uint64_t now_us)
{
    return at_us != 0 && at_us <= now_us;
}

/* Why the caller's token, or that of its parent, must not have let the call pass; or NULL. */
static const char *
find_loss(const struct world *world, const struct node *node, uint32_t index, uint32_t of)
{
    const struct token_call *call = &world->tokens.calls[index];
    const struct sim_token *token = &world->tokens.tokens[of];
    char name[NAME_BYTES];
    const struct user *user =
        kv_user_by_name(replica_state(node->replica), name_of(of, name));
    // A node that lags may show its status, and a state from before the revocation.
    bool may_lag = call->operation == OP_WATCH || call->operation == OP_STATUS ||
                   is_local_read(call);
    // A parent that has lost its rights may still delegate.
    bool needs_rights = is_admin(call->caller) || !op_changes_users(call->operation);
    // A write that has arrived in time gets its outcome.
    uint64_t used_us = op_is_write(call->operation) ? call->arrived_us : world->now_us;
    if (!may_lag && is_before(token->removed_at, index)) {
        return "it is served after its revocation was acknowledged";
    }
    if (user == NULL) {
        return "it is served from a state that lacks its user";
    }
    if (needs_rights && !may_lag && is_before(token->narrowed_at, index)) {
        return "it is served after the loss of its rights was acknowledged";
    }
    if (needs_rights && user->grant_count == 0) {
        return "it is served from a state in which it has no rights";
    }
    return is_past(token->latest_us, used_us) ? "it is served after its expiry" : NULL;
}

/* The node has executed the call, or sent an event for it. */
static void judge_served(struct world *world, const struct node *node, uint32_t index)
{
    const struct token_call *call = &world->tokens.calls[index];
    if (call->caller == ROOT) {
        return;
    }
    const struct sim_token *token = &world->tokens.tokens[call->caller];
    const char *loss = find_loss(world, node, index, call->caller);
    loss = loss != NULL ? loss : find_loss(world, node, index, head_of(call->caller));
    if (loss != NULL) {
        fail(world, node, "I23", index, loss);
    } else if (token->is_refused) {
        fail(world, node, "I15", index, "it is served, but its token_add was refused");
    }
    world->stats->token_calls_served++;
    world->stats->token_calls_of_children += is_child(call->caller);
}

static void
judge_unauthorized(struct world *world, const struct node *node, uint32_t index)
{
    const struct token_call *call = &world->tokens.calls[index];
    if (call->caller == ROOT) {
        fail(world, node, "I24", index, "root gets 401");
        return;
    }
    const struct sim_token *token = &world->tokens.tokens[call->caller];
    const struct sim_token *head = &world->tokens.tokens[head_of(call->caller)];
    if (!is_before(token->added_at, index)) {
        return;
    }
    if (token->is_threatened || head->is_threatened) {
        world->stats->token_calls_revoked++;
        world->stats->token_calls_overtaken += !is_before(token->removed_at, index);
    } else if (is_past(token->earliest_us, world->now_us) ||
               is_past(head->earliest_us, world->now_us)) {
        world->stats->token_calls_expired++;
    } else {
        fail(world, node, "I24", index, "a valid token gets 401");
    }
}

static void judge_forbidden(struct world *world, const struct node *node, uint32_t index)
{
    const struct token_call *call = &world->tokens.calls[index];
    const struct sim_token *tokens = world->tokens.tokens;
    bool exceeds_parent = call->operation == OP_TOKEN_ADD && is_child(call->target) &&
                          tokens[head_of(call->target)].may_be_narrowed;
    if (call->caller != ROOT && (tokens[call->caller].may_be_narrowed ||
                                 tokens[head_of(call->caller)].may_be_narrowed)) {
        world->stats->token_calls_narrowed++;
    } else if (!exceeds_parent) {
        fail(world, node, "I24", index, "a token that has the right gets 403");
    }
}

static void note_change(struct world *world,
                        const struct node *node,
                        uint32_t index,
                        enum cs_status status)
{
    struct sim_tokens *tokens = &world->tokens;
    const struct token_call *call = &tokens->calls[index];
    struct sim_token *token = &tokens->tokens[call->target];
    if (call->operation == OP_TOKEN_ADD) {
        token->added_at = status == CS_CREATED ? tokens->call_count : 0;
        token->is_refused = status_applied(status) == CS_APPLIED_NO;
        token->latest_us = token->ttl_ms != 0 && status == CS_CREATED
                               ? world->now_us + token->ttl_ms * MS
                               : 0;
    } else if (status == CS_UPDATED) {
        token->narrowed_at = tokens->call_count;
        chase_removal(world, node, call->target);
    } else if (status == CS_DELETED && token->removed_at != 0) {
        fail(world, node, "I23", index, "it removes a token that was removed before");
    } else if (status == CS_DELETED) {
        token->removed_at = tokens->call_count;
        chase_removal(world, node, call->target);
    }
}

/* An order names no member. Only a request that has passed the check of its caller is told that. */
static bool is_served(const struct token_call *call, enum cs_status status)
{
    return status == CS_OK || status == CS_CREATED || status == CS_DELETED ||
           status == CS_UPDATED || status == CS_NOT_FOUND ||
           (call->operation == OP_LEADER && status == CS_MALFORMED);
}

void tokens_take_response(struct world *world,
                          struct node *node,
                          uint64_t client,
                          const struct response *response)
{
    uint32_t index = (uint32_t)(client - TOKEN_FIRST_CLIENT);
    struct token_call *call = &world->tokens.calls[index];
    enum cs_status status = response->result.status;
    TRACE(world, node, "call %u ends: %s", index, status_word(status));
    report_hash(world, client << 8 | status);
    if (call->is_answered) {
        fail(world, node, "answer", index, "it gets a second response");
    }
    call->is_answered = true;
    const bool lacks_parent = status == CS_NO_OWNER && is_child(call->target);
    if (is_served(call, status) || lacks_parent) {
        judge_served(world, node, index);
    } else if (status == CS_UNAUTHORIZED) {
        judge_unauthorized(world, node, index);
    } else if (status == CS_FORBIDDEN) {
        judge_forbidden(world, node, index);
    } else if (!status_is_retryable(status)) {
        fail(world, node, "I24", index, status_word(status));
    }
    if (op_changes_users(call->operation)) {
        note_change(world, node, index, status);
    }
}

bool tokens_take_event(struct world *world,
                       struct node *node,
                       uint64_t client,
                       const struct response *response)
{
    report_hash(world, response->revision << 8 | response->event);
    judge_served(world, node, (uint32_t)(client - TOKEN_FIRST_CLIENT));
    return true;
}
