/*
 * Tokens come in threes: an admin's, a parent's, and its child's. No call may extend a token or
 * grant a right, so a token that was lost stays lost. Half of the threes are narrowed and removed.
 * The others are declared again: unchanged, or with a change that replaces the parent.
 * Calls prefer the newest tokens, whose news has not reached all nodes.
 */
#include "sim/tokens.h"

#include "sim/world.h"

#include "base/extremes.h"
#include "base/level.h"
#include "protocol/wire/user.h"
#include "sim/machines.h"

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
    QUOTA_BYTES = 1 << 30,
    JUMP_PERMILLE = 200,    // of the calls to a node whose wall clock jumps
    REPORT_DELAY_MS = 2000, // of the report of a clock, at most
};

enum fate { FATE_REMOVED, FATE_DECLARED, FATE_REPLACED };

#define MISSING_KEY "u/no ne" // no member can have this name, so an order changes nothing
#define NO_BRAKE    "{\"caller\": \"nobody\", \"seconds\": 0}"

/* ---- wall clocks ---- */

static struct world *clocks_world;

/* Follows the node's monotonic clock, by which it advances the clocks of its peers. */
static struct token_clock *watch_clock(struct world *world, const struct node *node)
{
    struct token_clock *clock = &world->tokens.clocks[node->index];
    const int64_t lead_us = (int64_t)clock_own_us(world, node) - (int64_t)world->now_us;
    if (clock->life != node->life || lead_us < clock->least_lead_us) {
        clock->least_lead_us = lead_us;
    }
    if (clock->life != node->life || lead_us > clock->most_lead_us) {
        clock->most_lead_us = lead_us;
    }
    clock->life = node->life;
    return clock;
}

/* By how much the node may misjudge the time. With right clocks, it must not at all. */
static uint64_t find_slack_us(struct world *world, const struct node *node)
{
    const struct token_clock *clock = watch_clock(world, node);
    const uint64_t drift_us = (uint64_t)(clock->most_lead_us - clock->least_lead_us);
    return world->tokens.wrong_mask == 0 && drift_us < MAJORITY_CLOCK_SLACK_MS * MS / 2
               ? 0
               : drift_us + REPORT_DELAY_MS * MS;
}

static uint64_t read_wall_us(uint32_t seat)
{
    return clock_read_wall_us() +
           (uint64_t)watch_clock(clocks_world, &clocks_world->nodes[seat])->error_us;
}

#define SEATS(X) X(0) X(1) X(2) X(3) X(4)
#define X(seat)                                                                          \
    static uint64_t read_wall_us_##seat(void)                                            \
    {                                                                                    \
        return read_wall_us(seat);                                                       \
    }
SEATS(X)
#undef X

tokens_wall_clock *tokens_clock_of(struct world *world, const struct node *node)
{
#define X(seat) read_wall_us_##seat,
    static tokens_wall_clock *const CLOCKS[] = {SEATS(X)};
#undef X
    static_assert(NODES_MAX <= sizeof CLOCKS / sizeof *CLOCKS);
    clocks_world = world;
    return world->swarm.has_tokens ? CLOCKS[node->index] : nullptr;
}

static void maybe_set_clock(struct world *world, const struct node *node)
{
    static const int64_t ERRORS_S[] = {0, 30, -30, -3600, 31536000, -31536000};
    if ((world->tokens.wrong_mask >> node->index & 1) != 0 &&
        random_permille(&world->token_random, JUMP_PERMILLE)) {
        const int64_t error_s = ERRORS_S[random_below(
            &world->token_random, sizeof ERRORS_S / sizeof *ERRORS_S)];
        world->tokens.clocks[node->index].error_us = error_s * (int64_t)SECOND;
        TRACE(world, node, "its wall clock is now off by %lld s", (long long)error_s);
    }
}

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
    world->tokens.wrong_mask = 0;
    memset(world->tokens.clocks, 0, sizeof world->tokens.clocks);
    if (!world->swarm.has_tokens) {
        return;
    }
    const uint32_t count = world->swarm.node_count;
    const bool has_wrong = random_permille(&world->token_random, 600);
    for (uint32_t i = 0; has_wrong && i < (count - 1) / 2; i++) {
        world->tokens.wrong_mask |= 1u << random_below(&world->token_random, count);
    }
    plan(world);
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

static enum fate fate_of(uint32_t token)
{
    return token / 3 % 2 == 1   ? FATE_REMOVED
           : token / 3 % 4 == 0 ? FATE_REPLACED
                                : FATE_DECLARED;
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

/* It has the name of a child that never expires, and another secret. */
static bool is_usurper(const struct sim_tokens *tokens, const struct token_call *call)
{
    return call->is_repeated && is_child(call->target) && (call->variant & 2) != 0 &&
           tokens->tokens[call->target].ttl_ms == 0 &&
           tokens->tokens[head_of(call->target)].ttl_ms == 0;
}

/* Turns a call that would narrow or remove a token into a declaration of it. */
static void declare_again(struct sim_tokens *tokens, struct token_call *call)
{
    const bool is_replaced = fate_of(call->target) == FATE_REPLACED;
    call->target = is_replaced ? head_of(call->target) : call->target;
    struct sim_token *token = &tokens->tokens[call->target];
    call->is_repeated = token->has_terms;
    call->operation = call->is_repeated ? OP_TOKEN_ADD : OP_GET;
    token->is_threatened = token->is_threatened || (call->is_repeated && is_replaced);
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
                (call.variant & 32) == 0 ? 1 + (call.variant >> 8) % TTL_MAX_MS : 0};
    } else if (op_changes_users(call.operation) && fate_of(call.target) != FATE_REMOVED) {
        declare_again(tokens, &call);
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

/* The newest tokens have hardly expired, so a node with a wrong clock also gets the older ones. */
static void tempt_wrong_clocks(struct world *world)
{
    struct sim_tokens *tokens = &world->tokens;
    for (uint32_t seat = 0; seat < world->swarm.node_count; seat++) {
        if (tokens->clocks[seat].error_us != 0 && tokens->token_count > 0 &&
            push_call(world, &world->nodes[seat])) {
            tokens->calls[tokens->call_count++] =
                (struct token_call){.operation = OP_GET,
                                    .caller = (uint32_t)random_below(
                                        &world->token_random, tokens->token_count)};
        }
    }
}

void tokens_act(struct world *world)
{
    struct sim_tokens *tokens = &world->tokens;
    struct node *node =
        &world->nodes[random_below(&world->token_random, world->swarm.node_count)];
    maybe_set_clock(world, node);
    if (push_call(world, node)) {
        tokens->calls[tokens->call_count++] = draw_call(world);
    }
    tempt_wrong_clocks(world);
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

static uint64_t quota_of(uint32_t token)
{
    return is_child(token) ? 0 : QUOTA_BYTES;
}

/* A declaration names no quota, and may name the TTL. */
static struct cs_view pack_user(struct world *world, const struct token_call *call)
{
    const uint32_t token = call->target;
    const bool usurps = is_usurper(&world->tokens, call);
    const bool names_ttl = !call->is_repeated || (call->variant & 4) != 0;
    struct user user = {
        .digests = digests_of(token),
        .is_admin = is_admin(token),
        .is_monitor = call->is_repeated && fate_of(token) == FATE_REPLACED &&
                      (call->variant & 8) != 0,
        .may_delegate = is_child(token + 1),
        .ttl_ms = names_ttl ? world->tokens.tokens[token].ttl_ms : 0,
        .quota_bytes = call->is_repeated ? 0 : quota_of(token),
        .replaces = call->is_repeated && !usurps,
        .grant_count = 2,
        .grants = {{view_of_text("k"), false}, {view_of_text("u/"), true}}};
    user.digests.hash[2] = user.digests.key[2] = usurps;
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
        command->op.key = view_of(nullptr, 0);
    }
    if (call->operation == OP_TOKEN_ADD) {
        struct sim_token *token = &world->tokens.tokens[call->target];
        command->op.value = pack_user(world, call);
        if (!call->is_repeated && token->ttl_ms != 0) {
            token->earliest_us = larger(minus(world->now_us + (token->ttl_ms - 1) * MS,
                                              find_slack_us(world, node)),
                                        1);
        }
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

static const struct user *find_stored(const struct node *node, uint32_t token)
{
    char name[NAME_BYTES];
    return kv_user_by_name(replica_state(node->replica), name_of(token, name));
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
find_loss(struct world *world, const struct node *node, uint32_t index, uint32_t of)
{
    const struct token_call *call = &world->tokens.calls[index];
    const struct sim_token *token = &world->tokens.tokens[of];
    const struct user *user = find_stored(node, of);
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
    if (user == nullptr) {
        return "it is served from a state that lacks its user";
    }
    if (needs_rights && !may_lag && is_before(token->narrowed_at, index)) {
        return "it is served after the loss of its rights was acknowledged";
    }
    if (needs_rights && user->grant_count == 0) {
        return "it is served from a state in which it has no rights";
    }
    used_us = minus(used_us, find_slack_us(world, node));
    return is_past(token->latest_us, used_us) ? "it is served after its expiry" : nullptr;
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
    loss = loss != nullptr ? loss : find_loss(world, node, index, head_of(call->caller));
    if (loss != nullptr) {
        fail(world, node, "I23", index, loss);
    } else if (token->is_refused) {
        fail(world, node, "I15", index, "it is served, but its token_add was refused");
    }
    world->stats->token_calls_served++;
    world->stats->token_calls_of_children += is_child(call->caller);
}

static void judge_unauthorized(struct world *world,
                               const struct node *node,
                               uint32_t index,
                               bool has_begun)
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
    const uint64_t latest_us = world->now_us + find_slack_us(world, node);
    // A node that cannot tell which of the clocks are wrong ends the waits of tokens that expire.
    const bool may_doubt = has_begun && world->tokens.wrong_mask != 0 &&
                           (is_child(call->caller) || token->ttl_ms != 0);
    if (token->is_threatened || head->is_threatened) {
        world->stats->token_calls_revoked++;
        world->stats->token_calls_overtaken += !is_before(token->removed_at, index);
    } else if (is_past(token->earliest_us, latest_us) ||
               is_past(head->earliest_us, latest_us) || may_doubt) {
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

/* The node has just applied the token's first token_add. */
static void judge_stamp(struct world *world, const struct node *node, uint32_t index)
{
    const struct token_call *call = &world->tokens.calls[index];
    struct sim_token *token = &world->tokens.tokens[call->target];
    const struct user *user = find_stored(node, call->target);
    const uint64_t slack_us = find_slack_us(world, node) + MS;
    const uint64_t stamp_us = user->created_ms * MS;
    const bool is_right = stamp_us + slack_us >= WALL_US + call->arrived_us &&
                          stamp_us <= WALL_US + world->now_us + slack_us;
    if (!is_right && (stamp_us != 0 || user->expires_ms != 0)) {
        fail(world, node, "U21", index, "it is stamped with a wrong clock");
    }
    token->has_terms = kv_level(replica_state(node->replica)) >= LEVEL_LASTING_TERMS;
    token->expires_ms = user->expires_ms;
    token->latest_us = token->ttl_ms != 0 ? minus(user->expires_ms * MS, WALL_US) + 1 : 0;
}

/* The node has just applied a later one. */
static void judge_declaration(struct world *world,
                              const struct node *node,
                              uint32_t index,
                              enum cs_status status)
{
    struct sim_tokens *tokens = &world->tokens;
    const struct token_call *call = &tokens->calls[index];
    const struct user *user = find_stored(node, call->target);
    if (is_usurper(tokens, call)) {
        fail(world, node, "U21", index,
             "it takes the name of a child that has not expired");
    } else if (user->expires_ms != tokens->tokens[call->target].expires_ms ||
               user->quota_bytes != quota_of(call->target)) {
        fail(world, node, "U23", index, "it changes the expiry or the quota");
    } else if (status != CS_OK && fate_of(call->target) == FATE_DECLARED) {
        fail(world, node, "U23", index, "an equal declaration changes the token");
    } else if (status != CS_OK && !is_admin(call->target) &&
               find_stored(node, call->target + 1) != nullptr) {
        fail(world, node, "U22", index, "a child outlives the replacement of its parent");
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
    if (call->is_repeated) {
        if (status == CS_OK || status == CS_CREATED || status == CS_UPDATED) {
            judge_declaration(world, node, index, status);
        }
    } else if (call->operation == OP_TOKEN_ADD) {
        token->added_at = status == CS_CREATED ? tokens->call_count : 0;
        token->is_refused = status_applied(status) == CS_APPLIED_NO;
        if (status == CS_CREATED) {
            judge_stamp(world, node, index);
        }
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
           (call->is_repeated && status == CS_PRECONDITION) ||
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
        judge_unauthorized(world, node, index,
                           view_is_text(response->detail, CALLER_REVOKED));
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
