/*
 * promise_calls.c - what the clients of the world of promises send. They look at the witness only
 * to choose useful arguments, such as a recent revision or the lock's fencing token.
 */
#include "sim/promise_state.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/text.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/txn.h"

enum {
    TTL_MIN_MS = 30,
    TTL_MAX_MS = 1500,
    LEAKED_TTL_MS = 3600 * 1000,
    LARGE_BYTES = LIMIT_ONCE_VALUE_BYTES + 100,
    BALLAST_KEYS = 24, // they fill three quarters of the store
    BALLAST_BYTES = 4000,
    THINK_US = 300 * 1000, // between a response and the call that follows from it
    BACK_MAX = 60,         // revisions
    BURST_CALLS = 4,
};

#define HIDDEN_VALUE "guessed"

/* ---- arguments ---- */

static struct cs_view
new_value(struct world *world, const struct promise_call *call, size_t bytes)
{
    struct cs_buffer value = {};
    text_format(&value, "#v%04u#", promise_number(world, call));
    memset(buffer_extend(&value, bytes - MARK_BYTES), '.', bytes - MARK_BYTES);
    return promise_keep(world, &value);
}

static struct cs_view draw_value(struct world *world, const struct promise_call *call)
{
    const size_t bytes = MARK_BYTES + 1 + promise_draw(world, 30);
    return new_value(world, call, promise_one_in(world, 12) ? LARGE_BYTES : bytes);
}

static void add_idempotency_key(struct world *world, struct promise_call *call)
{
    call->request.command.once = promise_format(world, "%u", promise_number(world, call));
}

static uint64_t draw_ttl_ms(struct world *world)
{
    return random_skewed(&world->promises->random, TTL_MIN_MS, TTL_MAX_MS);
}

static struct cs_view draw_key(struct world *world)
{
    const uint64_t last = promise_one_in(world, 3) ? KEY_MARKER : KEY_OWNER;
    return promise_key((enum shared_key)(KEY_A + promise_draw(world, last)));
}

static uint64_t draw_revision(struct world *world)
{
    const uint64_t back = random_skewed(&world->promises->random, 1, BACK_MAX);
    return larger(minus(world->promises->picture.revision, back), 1);
}

/* A caller that may write s/. Root would count as a second team beside the modest one. */
static uint32_t draw_writer(struct world *world)
{
    static const enum actor WRITERS[] = {ACTOR_ANONYMOUS, ACTOR_ROOT, ACTOR_BOUND,
                                         ACTOR_CHILD,     ACTOR_FREE, ACTOR_FREE};
    const enum actor actor =
        WRITERS[promise_draw(world, sizeof WRITERS / sizeof *WRITERS)];
    return world->promises->hog == HOG_LEASES ? ACTOR_ANONYMOUS : actor;
}

static void set_branches(struct world *world,
                         struct promise_call *call,
                         const struct branches *branches)
{
    struct cs_buffer packed = {};
    branches_pack(&packed, branches);
    call->request.command.op = (struct operation){.number = OP_TXN};
    call->request.command.branches = promise_keep(world, &packed);
}

/* Two steps, after the condition if there is one. */
static void set_txn(struct world *world,
                    struct promise_call *call,
                    const struct condition *condition,
                    const struct operation steps[2])
{
    const struct branch_size size = {condition != nullptr, 2};
    set_branches(world, call,
                 &(struct branches){.count = 1,
                                    .sizes = &size,
                                    .conditions = condition,
                                    .operations = steps});
}

static struct operation put_of(struct cs_view key, struct cs_view value)
{
    return (struct operation){.number = OP_PUT, .key = key, .value = value};
}

/* ---- the lock, as `consens lock` uses it ---- */

static void draw_grant(struct world *world, struct promise_call *call)
{
    const struct cs_view name = promise_key(KEY_LOCK);
    const uint64_t ttl_ms = 100 + draw_ttl_ms(world);
    struct operation steps[] = {put_of(name, new_value(world, call, MARK_BYTES + 1)),
                                put_of(promise_key(KEY_MARKER), (struct cs_view){})};
    steps[0].ttl_ms = ttl_ms;
    steps[0].owner = promise_key(promise_one_in(world, 3) ? KEY_OWNER : KEY_NONE);
    steps[1].owner = name;
    call->purpose = FOR_GRANT;
    set_txn(world, call,
            &(struct condition){.what = CONDITION_VERSION,
                                .relation = RELATION_EQUAL,
                                .key = name},
            steps);
}

static void draw_lock(struct world *world)
{
    const struct promises *promises = world->promises;
    struct promise_call *call = promise_new_call(world, draw_writer(world), 0);
    struct command *command = &call->request.command;
    const uint64_t kind = promise_draw(world, 12);
    const struct cs_view name = promise_key(KEY_LOCK);
    if (promises->lock_token == 0 ? promises->picture.keys[KEY_LOCK].created != 0
                                  : kind == 3) {
        // It is in the way, and may be a plain key. Only an administrator may break a lock.
        command->op = (struct operation){.number = OP_DELETE, .key = name};
        command->op.flags = kind % 2 == 1 ? OPERATION_BREAKS_LOCK : 0;
        return;
    }
    if (promises->lock_token == 0 || kind == 0) {
        draw_grant(world, call);
    } else if (kind == 4) {
        command->op = (struct operation){.number = OP_DELETE, .key = name};
    } else if (kind == 1) {
        const struct operation steps[] = {{.number = OP_TOUCH,
                                           .key = promise_key(KEY_MARKER),
                                           .ttl_ms = promises->lock_ttl_ms},
                                          {.number = OP_DELETE, .key = name}};
        set_txn(world, call, nullptr, steps);
    } else if (kind == 2) {
        command->op = put_of(promise_key(KEY_A), draw_value(world, call));
        command->op.owner = name;
    } else if (kind == 5) {
        command->op = put_of(name, new_value(world, call, MARK_BYTES + 1));
    } else {
        command->op = (struct operation){.number = OP_TOUCH,
                                         .key = name,
                                         .ttl_ms = promises->lock_ttl_ms};
    }
    if (call->purpose != FOR_GRANT && promises->lock_token != 0) {
        command->fence = name;
        command->fence_created = promises->lock_token;
    }
}

/* ---- writes to the shared keys, which may be those of the lock ---- */

static struct operation draw_put(struct world *world, const struct promise_call *call)
{
    const struct cs_view key = draw_key(world);
    struct operation put = put_of(key, draw_value(world, call));
    const uint64_t kind = promise_draw(world, 12);
    const enum shared_key found = promise_find_key(key);
    if (kind < (found == KEY_OWNER ? 8 : 2)) {
        put.ttl_ms = draw_ttl_ms(world);
    } else if (kind < 5 && found != KEY_OWNER) {
        put.owner = promise_key(KEY_OWNER);
    } else if (kind == 5 && call->caller <= ACTOR_ROOT) {
        put.owner = promise_key(KEY_HIDDEN);
    } else if (kind == 6) {
        put.lease = world->promises->leases[promise_draw(world, 2)];
    } else if (kind == 7) {
        put.flags = OPERATION_KEEPS;
    }
    return put;
}

static struct operation draw_step(struct world *world, const struct promise_call *call)
{
    const uint64_t kind = promise_draw(world, 16);
    if (kind == 0) {
        const char *prefix = promise_one_in(world, 2) ? "s/" : "s/lock/";
        return (struct operation){.number = OP_CLEAR, .key = view_of_text(prefix)};
    }
    if (kind < 4) {
        struct operation touch = {.number = OP_TOUCH, .key = draw_key(world)};
        touch.ttl_ms = kind == 1 ? 0 : draw_ttl_ms(world);
        return touch;
    }
    struct operation step =
        kind < 8 ? (struct operation){.number = OP_DELETE, .key = draw_key(world)}
                 : draw_put(world, call);
    step.flags |= promise_one_in(world, 2) ? OPERATION_PREV : 0;
    return step;
}

static void draw_lease(struct world *world, struct promise_call *call)
{
    struct operation *op = &call->request.command.op;
    uint64_t *lease = &world->promises->leases[promise_draw(world, 2)];
    call->caller = ACTOR_ANONYMOUS;
    call->request.is_etcd = true;
    if (*lease != 0 && promise_one_in(world, 3)) {
        op->number = promise_one_in(world, 2) ? OP_LEASE_RENEW : OP_LEASE_REVOKE;
    } else {
        *lease = promise_number(world, call);
        op->number = OP_LEASE_GRANT;
        op->amount = TTL_MAX_MS + (int64_t)draw_ttl_ms(world);
    }
    op->lease = *lease;
}

static void draw_write(struct world *world)
{
    struct promise_call *call = promise_new_call(world, draw_writer(world), 0);
    struct command *command = &call->request.command;
    const uint64_t kind = promise_draw(world, 20);
    if (kind == 0) {
        draw_lease(world, call);
        return;
    }
    if (kind == 1) {
        call->caller = ACTOR_ANONYMOUS;
        command->op = promise_one_in(world, 4)
                          ? (struct operation){.number = OP_DELETE}
                          : put_of((struct cs_view){}, view_of_text(HIDDEN_VALUE));
        command->op.key = promise_key(KEY_HIDDEN);
    } else if (kind < 5) {
        struct operation steps[2] = {{.number = OP_GET, .key = draw_key(world)}};
        steps[1] = draw_step(world, call);
        set_txn(world, call, nullptr, steps);
    } else {
        command->op = draw_step(world, call);
    }
    if (promise_one_in(world, 8)) { // the fencing token of another key
        command->fence = promise_key(KEY_OWNER);
        command->fence_created =
            larger(world->promises->picture.keys[KEY_OWNER].created, 1);
    }
    if (promise_one_in(world, 3)) {
        add_idempotency_key(world, call);
    }
}

/* ---- reads ---- */

static void draw_read(struct world *world)
{
    struct request *request = &promise_new_call(world, ACTOR_ROOT, 0)->request;
    struct operation *op = &request->command.op;
    const uint64_t kind = promise_draw(world, 24);
    request->consistency =
        promise_one_in(world, 4) ? REQUEST_LOCAL : REQUEST_LINEARIZABLE;
    if (kind == 0) {
        op->number = OP_SNAPSHOT;
    } else if (kind == 1) {
        *op = (struct operation){.number = OP_WATCH,
                                 .key = view_of_text("s/"),
                                 .flags = OPERATION_PREV_ITEM};
        request->consistency = REQUEST_LINEARIZABLE;
        request->watching.has_since = true;
        request->watching.since = draw_revision(world);
    } else {
        *op = kind % 2 == 0
                  ? (struct operation){.number = OP_LIST, .key = view_of_text("s/")}
                  : (struct operation){.number = OP_GET, .key = draw_key(world)};
        op->listing.limit = op->number == OP_LIST ? SHARED_KEYS : 0;
        request->past.revision = draw_revision(world);
    }
}

/* ---- undo ---- */

/* A backup of the caller's own making: two keys, and their owners as they might be. */
static struct cs_view pack_twins(struct world *world)
{
    const struct cs_view keys[] = {view_of_text("s/twin1"), view_of_text("s/twin2")};
    const struct cs_view owners[] = {promise_key(KEY_HIDDEN), view_of_text("h/missing")};
    struct cs_buffer changes = {};
    struct cs_buffer page = {};
    for (size_t i = 0; i < 2; i++) {
        struct undo_change change = {.write =
                                         put_of(owners[i], view_of_text(HIDDEN_VALUE))};
        undo_change_pack(&changes, &change);
        change.write.key = keys[i];
        change.write.owner = owners[i];
        undo_change_pack(&changes, &change);
    }
    undo_page_pack(&page, &(struct undo_page){.changes = view_of_buffer(&changes)});
    buffer_fini(&changes);
    return promise_keep(world, &page);
}

static void draw_undo(struct world *world)
{
    struct promise_call *call = promise_new_call(world, draw_writer(world), 0);
    struct request *request = &call->request;
    const uint64_t kind = promise_draw(world, 8);
    request->command.op =
        (struct operation){.number = OP_UNDO, .key = view_of_text("s/")};
    call->since = draw_revision(world);
    if (kind == 0) {
        call->caller = call->caller <= ACTOR_ROOT ? ACTOR_READER : call->caller;
        call->purpose = FOR_TWINS;
        request->undoing.state = pack_twins(world);
    } else if (kind < 3) {
        request->past.revision = call->since + 1;
    } else {
        request->undoing.has_back_to = true;
        request->undoing.back_to = call->since;
    }
}

/* After the preview, the client asks for the page that it is going to write, and writes it. */
static void follow_undo(struct world *world,
                        const struct promise_call *call,
                        const struct undo_page *page)
{
    struct promise_call *next = nullptr;
    if (!call->request.undoing.is_confirmed) {
        next = promise_new_call(world, call->caller, THINK_US);
        next->since = call->since;
        next->request = call->request;
        next->request.undoing.is_confirmed = next->request.undoing.has_as_of = true;
        next->request.undoing.as_of = page->as_of;
        return;
    }
    struct cs_buffer conditions = {};
    struct cs_buffer operations = {};
    struct cs_buffer txn = {};
    const uint32_t count = undo_page_to_txn(page, &conditions, &operations);
    txn_pack(&txn,
             &(struct txn_form){.conditions = {count, view_of_buffer(&conditions)},
                                .operations = {count, view_of_buffer(&operations)}});
    if (count > 0) {
        char reason[TXN_REASON_BYTES];
        struct branches branches;
        CHECK(txn_unpack(view_of_buffer(&txn), &world->promises->storage, &branches,
                         reason));
        next = promise_new_call(world, call->caller, THINK_US);
        next->since = call->since;
        next->purpose = FOR_PAGE;
        set_branches(world, next, &branches);
        add_idempotency_key(world, next);
    }
    buffer_fini(&conditions);
    buffer_fini(&operations);
    buffer_fini(&txn);
}

/* ---- limits ---- */

static struct promise_call *
put_key(struct world *world, uint32_t caller, struct cs_view key, size_t bytes)
{
    struct promise_call *call = promise_new_call(world, caller, 0);
    call->request.command.op = put_of(key, new_value(world, call, bytes));
    return call;
}

/* One client moves a key while another overwrites it. Alone, neither would add anything. */
static void draw_race(struct world *world, uint32_t team, size_t bytes)
{
    const char *name = world->promises->secrets[team].name;
    const struct cs_view latest = promise_format(world, "%s/last", name);
    const bool has_child = team == ACTOR_BOUND && promise_one_in(world, 2);
    struct promise_call *move =
        promise_new_call(world, has_child ? ACTOR_CHILD : team, 0);
    const struct operation steps[] = {
        {.number = OP_DELETE, .key = latest},
        put_of(promise_format(world, "%s/%04u", name, promise_number(world, move)),
               new_value(world, move, bytes))};
    set_txn(world, move, nullptr, steps);
    put_key(world, team, latest, bytes)->node = move->node;
}

static void draw_quota(struct world *world)
{
    if (promise_one_in(world, 40)) {
        promise_new_call(world, ACTOR_BOUND, 0)->request.command.op =
            (struct operation){.number = OP_CLEAR, .key = view_of_text("bound/")};
    } else {
        draw_race(world, ACTOR_BOUND, 400);
    }
}

/* One call at a time, so that the team never asks for more than one key. */
static void draw_modest(struct world *world)
{
    struct promises *promises = world->promises;
    const struct promise_call *last = &promises->calls[promises->modest_call];
    const struct cs_view key = view_of_text("modest/k");
    if (promises->modest_call != 0 && last->ended_us == 0 &&
        (last->sent_us == 0 || world->now_us < last->sent_us + 2 * SECOND)) {
        return;
    }
    struct promise_call *call = put_key(world, ACTOR_MODEST, key, MARK_BYTES);
    if (last->request.command.op.number == OP_PUT) {
        call->request.command.op = (struct operation){.number = OP_DELETE, .key = key};
    }
    promises->modest_call = promise_number(world, call);
}

static void leak_lease(struct world *world)
{
    struct promise_call *call = promise_new_call(world, ACTOR_READER, 10 * MS);
    call->request.is_etcd = true;
    call->request.command.op = (struct operation){.number = OP_LEASE_GRANT,
                                                  .lease = promise_number(world, call),
                                                  .amount = LEAKED_TTL_MS};
}

static void draw_hog(struct world *world)
{
    const enum hog hog = world->promises->hog;
    if (hog == HOG_CHILDREN) {
        promise_tokens_crowd(world);
        return;
    }
    draw_modest(world);
    if (hog == HOG_KEYS) {
        draw_race(world, ACTOR_FREE, 1000);
    }
    for (uint32_t i = 0; hog == HOG_LEASES && i < BURST_CALLS; i++) {
        leak_lease(world);
    }
    for (uint32_t i = 0; hog == HOG_RESPONSES && i < BURST_CALLS / 2; i++) {
        struct promise_call *call =
            put_key(world, ACTOR_FREE, view_of_text("free/k"), 200);
        call->request.command.op.flags = OPERATION_PREV;
        add_idempotency_key(world, call);
    }
}

/* Writes some of the keys that fill the store. False: it has them all. */
static bool add_ballast(struct world *world)
{
    // Stored responses need more room to show their limit.
    const uint32_t count = promises_state_limit(world) == 0        ? 0
                           : world->promises->hog == HOG_RESPONSES ? BALLAST_KEYS - 3
                                                                   : BALLAST_KEYS;
    uint32_t missing_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const char name[] = {'z', '/', (char)('a' + i), '\0'};
        struct kv_item item;
        if (kv_get(world->promises->witness, view_of_text(name), &item) != CS_OK &&
            ++missing_count <= BURST_CALLS && promise_one_in(world, 2)) {
            (void)put_key(world, ACTOR_ANONYMOUS, promise_format(world, "%s", name),
                          BALLAST_BYTES);
        }
    }
    return missing_count > 0;
}

/* ---- scenes ---- */

static void draw_erase(struct world *world)
{
    struct promise_call *call = promise_new_call(world, ACTOR_ROOT, 0);
    struct operation *op = &call->request.command.op;
    if (!promise_one_in(world, 4)) {
        *op = (struct operation){.number = OP_ERASE, .key = draw_key(world)};
        return;
    }
    *op =
        (struct operation){.number = OP_COMPACT, .amount = (int64_t)draw_revision(world)};
    struct promise_call *next = promise_new_call(world, ACTOR_ROOT, THINK_US);
    next->request.command.op.number = OP_DEFRAGMENT;
    call->request.is_etcd = next->request.is_etcd = true;
}

/* While a call of the setup may be under way, the same one is not sent again and again. */
static bool is_set_up(struct world *world)
{
    struct promises *promises = world->promises;
    const struct promise_call *last = &promises->calls[promises->next_call - 1];
    if (!promises->is_set_up &&
        (last->is_answered || world->now_us > last->sent_us + THINK_US)) {
        promises->is_set_up = !promise_tokens_set_up(world) && !add_ballast(world);
    }
    return promises->is_set_up;
}

void promise_calls_draw(struct world *world)
{
    static void (*const DRAW[SCENES])(struct world *) = {
        [SCENE_LOCK] = draw_lock,   [SCENE_WRITE] = draw_write,
        [SCENE_READ] = draw_read,   [SCENE_UNDO] = draw_undo,
        [SCENE_ERASE] = draw_erase, [SCENE_QUOTA] = draw_quota,
        [SCENE_HOG] = draw_hog,     [SCENE_TOKEN] = promise_tokens_draw};
    const uint32_t *weights = world->promises->weights;
    uint64_t sum = 0;
    if (!is_set_up(world)) {
        return;
    }
    for (uint32_t scene = 0; scene < SCENES; scene++) {
        sum += weights[scene];
    }
    uint32_t scene = 0;
    for (uint64_t rest = promise_draw(world, sum); rest >= weights[scene]; scene++) {
        rest -= weights[scene];
    }
    DRAW[scene](world);
}

void promise_calls_follow(struct world *world,
                          const struct promise_call *call,
                          const struct response *response)
{
    struct undo_page page;
    if (call->request.command.once.bytes > 0 && promise_one_in(world, 3)) {
        struct promise_call *retry =
            promise_new_call(world, call->caller, (uint64_t)3 * THINK_US);
        retry->request = call->request;
        retry->first = call->first;
    } else if (call->request.command.op.number == OP_UNDO && call->purpose != FOR_TWINS &&
               response->result.status == CS_OK &&
               undo_page_unpack(response->result.value, &page)) {
        follow_undo(world, call, &page);
    }
}
