/*
 * promise_tokens.c - declares tokens, and judges their lifetimes by the true clock (I34).
 *
 * All declarations of one secret are equal, except that later ones may leave out its TTL and quota.
 * So a token gets another end only by token_set, or by a declaration that takes that change back.
 */
#include "sim/promise_state.h"

#include "base/extremes.h"
#include "engine/kv/auth/users.h"
#include "protocol/wire/user.h"
#include "sim/machines.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    SHORT_TTL_MAX_MS = 3000,
    CROWD_TTL_MS = 200,
    CROWD_TEAMS = 17, // their children would overfill the table of users
    CROWD_FIRST = ACTORS,
    CROWD_END = CROWD_FIRST + 2 * CROWD_TEAMS,
    LAPSED = CROWD_END, // it expires at once, and nobody extends or removes it
    LARGE_GRANTS = 31,
    LARGE_PREFIX_BYTES = 990,
    SLACK_MS = 1000, // clocks that differ by no more are both right
    REPORT_DELAY_MS = 2000,
    REPLAY_DELAY_MS = 10000, // of any frame, where the network replays them
};

#define DAY_MS ((uint64_t)24 * 3600 * 1000)

/* ---- secrets ---- */

static struct token_life *add_secret(struct promises *promises, const char *name)
{
    struct token_life *secret = &promises->secrets[promises->secret_count++];
    (void)snprintf(secret->name, sizeof secret->name, "%s", name);
    secret->ttl_ms = strchr(name, '/') != nullptr ? 90 * DAY_MS : 0;
    return secret;
}

void promise_tokens_reset(struct promises *promises)
{
    static const char *const NAMES[ACTORS] = {
        "anonymous", "root", "reader", "modest", "bound", "bound/main", "free"};
    for (uint32_t i = 0; i < ACTORS; i++) {
        (void)add_secret(promises, NAMES[i]);
    }
    promises->secrets[ACTOR_BOUND].quota_bytes = TEAM_QUOTA_BYTES;
    for (uint32_t i = 0; i < 2 * CROWD_TEAMS; i++) {
        char name[SECRET_NAME_BYTES];
        (void)snprintf(name, sizeof name, i % 2 == 0 ? "crowd%u" : "crowd%u/x", i / 2);
        struct token_life *secret = add_secret(promises, name);
        secret->is_large = i % 2 == 1;
        secret->ttl_ms = secret->is_large ? CROWD_TTL_MS : 0;
    }
    add_secret(promises, "lapsed")->ttl_ms = 1;
    // In half of the seeds, the token that no longer fits is no child.
    if (random_permille(&promises->random, 500)) {
        *strchr(promises->secrets[CROWD_END - 1].name, '/') = '-';
    }
}

struct token_digests promise_tokens_digests(uint32_t secret)
{
    return (struct token_digests){.hash = {'h', (uint8_t)secret},
                                  .key = {'k', (uint8_t)secret}};
}

/* The secret that now has this name; 0: none. */
static uint32_t find_secret(const struct promises *promises, struct cs_view name)
{
    uint32_t i = promises->secret_count - 1;
    while (i > 0 && !(promises->secrets[i].exists &&
                      view_is_text(name, promises->secrets[i].name))) {
        i--;
    }
    return i;
}

/* ---- what is sent ---- */

static void give_rights(struct world *world, uint32_t index, struct user *user)
{
    static const uint8_t PADDING[LARGE_PREFIX_BYTES + LARGE_GRANTS] = {'s', '/'};
    const bool is_child = user_parent_name(user->name).bytes > 0;
    user->may_delegate = !is_child;
    user->grants[user->grant_count++] =
        (struct grant){view_of_text("s/"), index >= ACTOR_BOUND && index < ACTORS};
    if (index >= ACTOR_MODEST && index < ACTORS) {
        const char *team = world->promises->secrets[index - is_child].name;
        user->grants[user->grant_count++] =
            (struct grant){promise_format(world, "%s/", team), true};
    }
    for (uint32_t i = 0; world->promises->secrets[index].is_large && i < LARGE_GRANTS;
         i++) {
        user->grants[user->grant_count++] =
            (struct grant){view_of(PADDING, LARGE_PREFIX_BYTES + i), false};
    }
}

static struct promise_call *declare(struct world *world, uint32_t caller, uint32_t index)
{
    const struct token_life *secret = &world->promises->secrets[index];
    struct promise_call *call = promise_new_call(world, caller, 0);
    struct cs_buffer value = {};
    struct user user = {.name = view_of_text(secret->name),
                        .digests = promise_tokens_digests(index),
                        .replaces = !promise_one_in(world, 3)};
    // An actor's token is never removed, so the declaration that omits its terms finds it.
    if (!secret->exists || !promise_one_in(world, 3)) {
        user.ttl_ms = secret->ttl_ms;
        user.quota_bytes = secret->quota_bytes;
    }
    give_rights(world, index, &user);
    user_pack(&value, &user);
    call->secret = index;
    call->ttl_ms = user.ttl_ms;
    call->request.command.op = (struct operation){.number = OP_TOKEN_ADD,
                                                  .key = user.name,
                                                  .value = promise_keep(world, &value)};
    return call;
}

bool promise_tokens_set_up(struct world *world)
{
    const struct promises *promises = world->promises;
    // The reader's leases must not stop the modest team, even if no other one can write.
    const uint32_t end = promises->hog == HOG_LEASES ? ACTOR_BOUND : ACTORS;
    bool is_missing = false;
    for (uint32_t i = ACTOR_READER; i < end; i++) {
        if (!promises->secrets[i].exists && promise_one_in(world, 2)) {
            (void)declare(world, ACTOR_ROOT, i);
        }
        is_missing = is_missing || !promises->secrets[i].exists;
    }
    return is_missing;
}

void promise_tokens_crowd(struct world *world)
{
    struct promises *promises = world->promises;
    uint32_t next = CROWD_FIRST;
    while (next < CROWD_END && promises->secrets[next].last_us != 0) {
        next++;
    }
    // These are large, so only one is under way, and the last waits for the others to expire.
    const struct promise_call *last = &promises->calls[promises->crowd_call];
    const uint64_t pause_us = next == CROWD_END - 1 ? 2 * SECOND
                              : last->is_answered   ? 0
                                                    : SECOND / 2;
    if (next < CROWD_END && world->now_us >= last->sent_us + pause_us) {
        promises->crowd_call = promise_number(world, declare(world, ACTOR_ROOT, next));
    }
}

static uint64_t draw_ttl_ms(struct world *world)
{
    return promise_one_in(world, 3)
               ? 90 * DAY_MS
               : random_between(&world->promises->random, 100, SHORT_TTL_MAX_MS);
}

static void set_ttl(struct world *world, struct promise_call *call)
{
    struct cs_buffer value = {};
    call->ttl_ms = draw_ttl_ms(world);
    user_pack_change(&value, &(struct user){.given = USER_TTL, .ttl_ms = call->ttl_ms});
    call->request.command.op.number = OP_TOKEN_SET;
    call->request.command.op.value = promise_keep(world, &value);
}

/* A read, or a write that needs no right. */
static void use(struct world *world, uint32_t secret)
{
    struct operation *op = &promise_new_call(world, secret, 0)->request.command.op;
    *op = promise_one_in(world, 2)
              ? (struct operation){.number = OP_GET, .key = promise_key(KEY_A)}
              : (struct operation){.number = OP_LEASE_REVOKE, .lease = PROMISE_CALLS_MAX};
}

void promise_tokens_draw(struct world *world)
{
    static const char *const NAMES[] = {"team", "team/0", "team/1", "team/2"};
    struct promises *promises = world->promises;
    const uint32_t parent = find_secret(promises, view_of_text(NAMES[0]));
    const char *name = NAMES[parent == 0 ? 0 : promise_draw(world, 4)];
    const uint32_t present = find_secret(promises, view_of_text(name));
    const uint32_t caller =
        name != NAMES[0] && promise_one_in(world, 2) ? parent : ACTOR_ROOT;
    const uint64_t kind = promise_draw(world, 16);
    if (kind >= 12) {
        if (!promises->secrets[LAPSED].exists || kind == 12) {
            (void)declare(world, ACTOR_ROOT, LAPSED);
        } else {
            use(world, LAPSED);
        }
    } else if (present == 0 || kind == 0) {
        if (promises->secret_count < SECRETS_MAX) {
            add_secret(promises, name)->ttl_ms = draw_ttl_ms(world);
            (void)declare(world, caller, promises->secret_count - 1);
        }
    } else if (kind < 5) {
        (void)declare(world, caller, present);
    } else if (kind == 5 && promises->secrets[ACTOR_BOUND].exists) {
        (void)declare(world, ACTOR_ROOT, ACTOR_BOUND);
    } else if (kind < 8) {
        struct promise_call *call = promise_new_call(world, caller, 0);
        call->request.command.op =
            (struct operation){.number = OP_TOKEN_RM, .key = view_of_text(name)};
        if (!promise_one_in(world, 4)) {
            set_ttl(world, call);
        }
    } else {
        use(world, present);
    }
}

/* ---- the log ---- */

void promise_tokens_note_clock(struct world *world, const struct node *node)
{
    struct clock_drift *drift = &world->promises->drifts[node->index];
    const int64_t lead_us = (int64_t)clock_own_us(world, node) - (int64_t)world->now_us;
    const bool is_new = drift->life != node->life;
    drift->life = node->life;
    drift->least_us = is_new || lead_us < drift->least_us ? lead_us : drift->least_us;
    drift->most_us = is_new || lead_us > drift->most_us ? lead_us : drift->most_us;
    drift->widest_us =
        larger(drift->widest_us, (uint64_t)(drift->most_us - drift->least_us));
}

/*
 * A node advances its peers' reports with its monotonic clock. That clock's errors count as soon as
 * a wall clock is wrong too, and on that node so does the delay of the reports.
 */
static uint64_t slack_us(const struct world *world, const struct promise_call *call)
{
    const struct promises *promises = world->promises;
    if (call == nullptr || promises->wrong_clocks == 0) {
        return SLACK_MS * MS;
    }
    const uint64_t delay_ms =
        world->swarm.replay_permille != 0 ? REPLAY_DELAY_MS : REPORT_DELAY_MS;
    const bool is_wrong = (promises->wrong_clocks >> call->node & 1) != 0;
    return (is_wrong ? delay_ms : SLACK_MS) * MS + promises->drifts[call->node].widest_us;
}

static uint64_t end_of(const struct user *user)
{
    return user->expires_ms == 0 ? NEVER : minus(user->expires_ms * MS, WALL_US);
}

static bool
had_expired(const struct world *world, const struct promise_call *call, uint64_t end_us)
{
    return end_us < minus(call->sent_us, slack_us(world, call));
}

static bool may_have_expired(const struct world *world,
                             const struct promise_call *call,
                             const struct token_life *secret)
{
    const uint64_t now_us = world->now_us + slack_us(world, call);
    return secret->end_us <= now_us ||
           (secret->parent != 0 &&
            world->promises->secrets[secret->parent].end_us <= now_us);
}

/* The TTL counts from some moment between the call and now. */
static void begin_life(struct world *world,
                       const struct promise_call *call,
                       const struct user *user,
                       struct token_life *secret)
{
    const uint64_t ttl_ms =
        call->ttl_ms == 0 && secret->parent != 0 ? DAY_MS : call->ttl_ms;
    const uint64_t start_us = user->expires_ms * MS - ttl_ms * MS;
    secret->given_ttl_ms = ttl_ms;
    secret->end_us = end_of(user);
    secret->last_us = larger(secret->last_us, secret->end_us);
    if (ttl_ms == 0 ? user->expires_ms != 0
                    : start_us + slack_us(world, call) < WALL_US + call->sent_us ||
                          start_us > WALL_US + world->now_us + slack_us(world, call)) {
        PROMISE_FAIL(world, "I34-expiry", nullptr,
                     "call %u gives the token %s a TTL of %" PRIu64
                     " ms that starts at %" PRId64 " ms",
                     promise_number(world, call), secret->name, ttl_ms,
                     (int64_t)(start_us - WALL_US) / 1000);
    }
}

/* True if the declaration of this secret names another TTL for a token that may have time left. */
static bool changes_ttl(const struct world *world,
                        const struct promise_step *step,
                        const struct token_life *former)
{
    return step->call->ttl_ms != 0 && step->call->ttl_ms != former->given_ttl_ms &&
           !had_expired(world, step->call, former->end_us);
}

/* True if the command removes or replaces the token or its parent. */
static bool revokes(const struct world *world,
                    const struct promise_step *step,
                    const struct token_life *former,
                    uint32_t index)
{
    const struct token_life *secrets = world->promises->secrets;
    const struct operation *op = step->branches.operations;
    for (uint32_t i = index; step->command != nullptr && i != 0; i = secrets[i].parent) {
        if (view_is_text(op->key, secrets[i].name) &&
            (op->number == OP_TOKEN_RM ||
             (op->number == OP_TOKEN_ADD &&
              (step->call->secret != i || changes_ttl(world, step, former))))) {
            return true;
        }
    }
    return false;
}

static void judge_terms(struct world *world, uint32_t index, const struct user *user)
{
    const struct token_life *secret = &world->promises->secrets[index];
    if (end_of(user) != secret->end_us) {
        PROMISE_FAIL(
            world, "I34-declared", nullptr,
            "a declaration that names no other TTL changes when the token %s expires",
            secret->name);
    } else if (user->quota_bytes != secret->quota_bytes) {
        PROMISE_FAIL(world, "I34-terms", nullptr, "the token %s has lost its quota",
                     secret->name);
    }
}

/* A new secret that names no TTL keeps the end of the former one, unless a child's name is free. */
static void judge_new_secret(struct world *world,
                             const struct promise_call *call,
                             const struct user *user,
                             const struct token_life *former,
                             struct token_life *secret)
{
    const bool is_free = !former->exists ||
                         (former->parent != 0 && may_have_expired(world, call, former) &&
                          end_of(user) != former->end_us);
    secret->parent = find_secret(world->promises, user_parent_name(user->name));
    if (call->ttl_ms != 0 || is_free) {
        begin_life(world, call, user, secret);
        return;
    }
    secret->end_us = former->end_us;
    secret->last_us = larger(secret->last_us, former->end_us);
    secret->given_ttl_ms = former->given_ttl_ms;
}

/* `former` had the name that the command names. */
static void judge_secret(struct world *world,
                         const struct promise_step *step,
                         const struct token_life *former,
                         uint32_t index)
{
    struct promises *promises = world->promises;
    struct token_life *secret = &promises->secrets[index];
    const struct token_digests digests = promise_tokens_digests(index);
    const struct user *user = kv_user_by_hash(promises->witness, digests.hash);
    if (user == nullptr && secret->exists && !revokes(world, step, former, index)) {
        if (!may_have_expired(world, step->call, secret)) {
            PROMISE_FAIL(world, "I34-deleted", nullptr,
                         "the token %s is deleted, although it has time left",
                         secret->name);
        }
        world->stats->promises[PROMISE_SAW_CROWDED] += secret->is_large;
    }
    if (user != nullptr && !secret->exists) {
        judge_new_secret(world, step->call, user, former, secret);
    } else if (user != nullptr && step->command != nullptr && step->call != nullptr &&
               view_is_text(step->command->op.key, secret->name)) {
        if (step->response->result.status == CS_UPDATED &&
            (step->command->op.number == OP_TOKEN_SET ||
             changes_ttl(world, step, former))) {
            begin_life(world, step->call, user, secret);
        }
        world->stats->promises[PROMISE_SAW_REDECLARED] +=
            step->call->secret == index && had_expired(world, step->call, secret->end_us);
    }
    secret->exists = user != nullptr;
    if (user != nullptr) {
        judge_terms(world, index, user);
    }
}

/* A token is refused for lack of room only if those that still have time leave none. */
static void judge_full_table(struct world *world, const struct promise_call *call)
{
    const struct promises *promises = world->promises;
    uint64_t bytes = call->request.command.op.value.bytes;
    for (const struct user *user = kv_user_after(promises->witness, (struct cs_view){});
         user != nullptr; user = kv_user_after(promises->witness, user->name)) {
        const struct token_life *secret =
            &promises->secrets[find_secret(promises, user->name)];
        const bool is_dead =
            secret->parent != 0 && had_expired(world, call, secret->end_us);
        bytes += is_dead ? 0 : users_count_text_bytes(user);
    }
    if (bytes + 1024 < LIMIT_USERS_TEXT_BYTES) {
        PROMISE_FAIL(world, "I33-children", nullptr,
                     "the token %s is refused for the expired children of other teams",
                     promises->secrets[call->secret].name);
    }
}

void promise_tokens_judge_step(struct world *world, const struct promise_step *step)
{
    struct promises *promises = world->promises;
    const uint32_t operation = step->command != nullptr ? step->command->op.number : 0;
    if (!op_changes_users(operation) &&
        kv_user_removals(promises->witness) == promises->user_removals) {
        return;
    }
    promises->user_removals = kv_user_removals(promises->witness);
    const struct token_life former =
        promises
            ->secrets[operation != 0 ? find_secret(promises, step->command->op.key) : 0];
    for (uint32_t i = ACTOR_READER; i < promises->secret_count; i++) {
        judge_secret(world, step, &former, i);
    }
    if (operation == OP_TOKEN_ADD && step->response->result.status == CS_TOO_MANY) {
        judge_full_table(world, step->call);
    }
}

/* ---- responses ---- */

void promise_tokens_judge_response(struct world *world,
                                   const struct node *node,
                                   const struct promise_call *call,
                                   const struct response *response)
{
    const struct promises *promises = world->promises;
    const struct token_life *secret = &promises->secrets[call->caller];
    world->stats->promises[PROMISE_SAW_WRONG_CLOCK] +=
        op_changes_users(call->request.command.op.number) &&
        promises->clock_errors_us[node->index] != 0;
    if (call->caller < ACTORS ||
        (!had_expired(world, call, secret->last_us) &&
         (secret->parent == 0 ||
          !had_expired(world, call, promises->secrets[secret->parent].last_us)))) {
        return;
    }
    if (response_is_result(response->result.status)) {
        PROMISE_FAIL(world, "I34-served", node,
                     "call %u is served, although the token %s had expired",
                     promise_number(world, call), secret->name);
    }
    PROMISE_SAW(world, LAPSED);
}
