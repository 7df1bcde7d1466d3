#include "sim/etcd.h"

#include "sim/world.h"

#include "base/check.h"
#include "protocol/wire/branches.h"

#include <stdio.h>

enum {
    PAUSE_STEP_US = 100,
    PAUSE_STEPS_MAX = 1000,
    TIMEOUT_MS = 700,
    WAIT_MS = 300,
    LIFE_MIN_MS = 50,
    QUIET_MS = 1000, // before the first phase ends: its calls must not disturb the next
    PAST_MAX = 100,  // revisions
    STEPS_MAX = 4,   // of a branch
    PAGE_MAX = 6,
    FIRST_KEY = MODEL_OWNER + 1, // that any step may write
};

static const char TEXT[] = "A value that is no number, and so long that a few of them "
                           "push the old values out of a small history.";

static uint64_t draw_below(struct world *world, uint64_t below)
{
    return random_below(&world->etcd.random, below);
}

static bool draw_one_in(struct world *world, uint64_t count)
{
    return draw_below(world, count) == 0;
}

/* ---- arguments ---- */

static struct cs_view draw_key(struct world *world, uint32_t first)
{
    return model_key(first + (uint32_t)draw_below(world, MODEL_KEYS - first));
}

static struct cs_view draw_value(struct world *world)
{
    uint64_t bytes = random_between(&world->etcd.random, 2, sizeof TEXT - 1);
    return draw_one_in(world, 2) ? view_of(&"0123"[bytes % 4], 1) : view_of(TEXT, bytes);
}

/* A prefix, an endless range or a bounded one, which may be empty. */
static void draw_range(struct world *world, uint32_t first, struct operation *out)
{
    uint64_t kind = draw_below(world, 4);
    out->key = draw_key(world, first);
    if (kind == 0) {
        out->end = view_of("", 1);
    } else if (kind == 1) {
        out->end = draw_key(world, first);
    } else if (kind == 2 && out->key.bytes > 3) {
        out->key.bytes = 3;
    }
}

/* Mostly a recent one; now and then one that is still to come. */
static uint64_t draw_revision(struct world *world)
{
    uint64_t next = world->history.acked_revision + 1;
    uint64_t back = random_skewed(&world->etcd.random, 1, PAST_MAX);
    return draw_one_in(world, 12) ? next + back % 4 : next > back ? next - back : 1;
}

static uint64_t draw_life(struct world *world)
{
    return random_between(&world->etcd.random, LIFE_MIN_MS, ETCD_LIFE_MAX_MS);
}

/* ---- steps ---- */

static struct operation draw_read(struct world *world)
{
    if (draw_one_in(world, 3)) {
        return (struct operation){.number = OP_GET, .key = draw_key(world, 0)};
    }
    struct operation list = {.number = OP_LIST};
    draw_range(world, 0, &list);
    list.listing.limit = random_skewed(&world->etcd.random, 1, PAGE_MAX);
    list.listing.counts = draw_one_in(world, 2);
    list.listing.keys_only = draw_one_in(world, 4);
    if (draw_one_in(world, 6)) {
        list.listing.after = draw_key(world, 0);
    }
    if (draw_one_in(world, 6)) {
        list.listing.owner = model_key(MODEL_OWNER);
    }
    return list;
}

static struct operation draw_put(struct world *world)
{
    static const uint16_t FLAGS[] = {OPERATION_KEEPS, OPERATION_KEEPS_VALUE,
                                     OPERATION_MUST_EXIST};
    struct operation put = {.number = OP_PUT, .key = draw_key(world, FIRST_KEY)};
    put.value = draw_value(world);
    uint64_t kind = draw_below(world, 10);
    if (kind < sizeof FLAGS / sizeof *FLAGS) {
        put.flags = FLAGS[kind];
    } else if (kind < 6) {
        put.lease = 1 + draw_below(world, MODEL_LEASES);
    } else if (kind == 6) {
        put.ttl_ms = draw_life(world);
        put.ttl_left_ms = draw_one_in(world, 2) ? put.ttl_ms / 2 : 0;
    }
    return put;
}

static struct operation draw_step(struct world *world)
{
    struct operation step = {.number = OP_CLEAR};
    uint64_t kind = draw_below(world, 12);
    if (kind < 4) {
        return draw_read(world);
    }
    if (kind == 4) {
        draw_range(world, FIRST_KEY, &step);
    } else if (kind == 5) {
        step = (struct operation){.number = OP_DELETE, .key = draw_key(world, FIRST_KEY)};
    } else {
        step = draw_put(world);
    }
    step.flags |= draw_one_in(world, 2) ? OPERATION_PREV_ITEM : 0;
    return step;
}

/* The model knows the rules of owners only for a branch with one step. */
static struct operation draw_owner_step(struct world *world)
{
    struct operation step = {.number = OP_PUT, .key = model_key(MODEL_OWNER)};
    uint64_t kind = draw_below(world, 10);
    if (kind == 0) {
        step.number = OP_DELETE;
        step.flags = draw_one_in(world, 3) ? OPERATION_NO_CASCADE : 0;
        return step;
    }
    step.value = draw_value(world);
    if (kind < 3) {
        step.ttl_ms = kind == 1 ? draw_life(world) : 0;
    } else {
        step.owner = step.key;
        step.key = draw_key(world, FIRST_KEY);
    }
    return step;
}

/* ---- transactions ---- */

static struct condition draw_condition(struct world *world)
{
    static const uint32_t WHATS[] = {
        CONDITION_VERSION, CONDITION_REVISION, CONDITION_CREATED, CONDITION_COUNT,
        CONDITION_VALUE,   CONDITION_NUMBER,   CONDITION_LEASE};
    struct operation range = {};
    draw_range(world, FIRST_KEY, &range);
    struct condition condition = {.key = range.key, .end = range.end};
    condition.what = WHATS[draw_below(world, sizeof WHATS / sizeof *WHATS)];
    condition.relation = RELATION_EQUAL + (uint32_t)draw_below(world, RELATIONS - 1);
    if (condition.what == CONDITION_VALUE) {
        condition.relation = RELATION_EQUAL + condition.relation % 2;
        condition.text = draw_value(world);
    } else if (condition.what == CONDITION_REVISION ||
               condition.what == CONDITION_CREATED) {
        condition.number = draw_revision(world);
    } else {
        condition.number = draw_below(world, 4);
    }
    return condition;
}

/* Its first condition always holds. It makes the command unique, and needs cluster level 4. */
static void draw_txn(struct world *world, struct sim_etcd_call *call, bool only_reads)
{
    char name[KEY_NAME_BYTES];
    (void)snprintf(name, sizeof name, "call/%u", world->etcd.call_count);
    struct condition conditions[3] = {
        {.what = CONDITION_LEASE, .relation = RELATION_EQUAL, .key = view_of_text(name)}};
    struct operation steps[2 * STEPS_MAX];
    struct branch_size sizes[2] = {{.condition_count = 1}};
    struct branches branches = {.count = 1,
                                .sizes = sizes,
                                .conditions = conditions,
                                .operations = steps};
    if (draw_one_in(world, 2)) {
        conditions[sizes[0].condition_count++] = draw_condition(world);
        branches.count += draw_one_in(world, 4) ? 0 : 1;
    }
    struct guard guards[2] = {{}, {.branch = 1}};
    bool may_both_run = false;
    if (draw_one_in(world, 2)) {
        uint64_t kind = draw_below(world, 4);
        branches.guards = guards;
        may_both_run = kind < 2;
        guards[1] = (struct guard){kind == 0 ? 0 : 1, kind == 1};
        if (branches.count == 2 && draw_one_in(world, 2)) {
            sizes[1].condition_count = 1;
            conditions[2] = draw_condition(world);
        }
    }
    struct operation *step = steps;
    for (uint32_t i = 0; i < branches.count; i++) {
        bool is_of_owner = draw_one_in(world, 5) && !may_both_run;
        sizes[i].operation_count =
            is_of_owner ? 1 : 1 + (uint32_t)draw_below(world, STEPS_MAX);
        struct operation (*draw_write)(struct world *) =
            is_of_owner ? draw_owner_step : draw_step;
        struct operation (*draw)(struct world *) = only_reads ? draw_read : draw_write;
        for (uint32_t j = 0; j < sizes[i].operation_count; j++) {
            *step = draw(world);
            call->is_logged = op_is_write(step++->number) || call->is_logged;
        }
    }
    static struct cs_buffer all_packed[ETCD_CALLS_MAX]; // reused by the next seed
    struct cs_buffer *packed = &all_packed[call - world->etcd.calls];
    packed->bytes = 0;
    branches_pack(packed, &branches);
    call->request.command =
        (struct command){.op.number = OP_TXN, .branches = view_of_buffer(packed)};
}

/* ---- other calls ---- */

static void draw_past_read(struct world *world, struct request *request)
{
    uint64_t kind = draw_below(world, 8);
    request->command.op = draw_read(world);
    if (kind < 4) {
        request->past.revision = draw_revision(world);
    } else if (kind == 4) {
        request->past.preferred = draw_revision(world);
    } else if (kind == 5 && request->command.op.number == OP_LIST) {
        request->wait_ms = WAIT_MS;
    }
}

static void draw_lease_call(struct world *world, struct sim_etcd_call *call)
{
    static const uint32_t OPERATIONS[] = {
        OP_LEASE_GRANT,  OP_LEASE_GRANT, OP_LEASE_GRANT, OP_LEASE_RENEW, OP_LEASE_RENEW,
        OP_LEASE_REVOKE, OP_LEASE,       OP_LEASE,       OP_LEASES,      OP_COMPACT};
    struct operation *op = &call->request.command.op;
    op->number = OPERATIONS[draw_below(world, sizeof OPERATIONS / sizeof *OPERATIONS)];
    op->lease = draw_below(world, MODEL_LEASES) + (op->number != OP_LEASES);
    if (op->number == OP_LEASE_GRANT) {
        op->amount = (int64_t)draw_life(world);
    } else if (op->number == OP_LEASE && world->etcd.call_count % 2 == 0) {
        const uint32_t key = (uint32_t)draw_below(world, MODEL_KEYS);
        *op = (struct operation){.number = OP_ERASE, .key = model_key(key)};
    } else if (op->number == OP_LEASE) {
        op->listing.limit = 1 + draw_below(world, PAGE_MAX);
    } else if (op->number == OP_COMPACT) {
        op->lease = 0;
        op->amount = (int64_t)draw_revision(world);
    }
    call->is_logged = op_is_write(op->number);
    call->request.is_etcd = true;
}

/* It replaces an earlier watch, and often resumes that one on its own node. */
static void draw_watch(struct world *world, struct sim_etcd_call *call)
{
    struct sim_etcd *etcd = &world->etcd;
    struct request *request = &call->request;
    uint32_t *place = &etcd->watches[draw_below(world, ETCD_WATCHES)];
    const struct sim_etcd_call *old = *place == 0 ? nullptr : &etcd->calls[*place - 1];
    if (old != nullptr && !old->is_answered &&
        world->nodes[old->node].life == old->life) {
        const struct inbox_item cancel = {.kind = INBOX_REQUEST,
                                          .index = (uint32_t)old->request.ticket};
        (void)node_push(world, &world->nodes[old->node], &cancel);
    }
    *place = etcd->call_count + 1;
    request->command.op.number = OP_WATCH;
    draw_range(world, 0, &request->command.op);
    request->command.op.flags = draw_one_in(world, 2) ? OPERATION_PREV_ITEM : 0;
    request->watching.is_every = true;
    request->watching.has_since = !draw_one_in(world, 6);
    uint64_t since = draw_revision(world);
    if (draw_one_in(world, 4)) {
        since = kv_compaction_mark(replica_state(world->nodes[call->node].replica));
        since = since > 1 ? since - 1 : 1;
    } else if (old != nullptr && old->known > 0 && draw_one_in(world, 2)) {
        request->command.op = old->request.command.op;
        since = old->known;
    }
    // A native watch takes a revision that is still to come for that of another cluster.
    request->is_etcd = request->is_etcd || since > world->history.acked_revision;
    request->watching.since = request->watching.has_since ? since : 0;
    call->has_start = request->watching.has_since;
    call->known = request->watching.since;
}

static void draw_call(struct world *world, struct sim_etcd_call *call)
{
    struct request *request = &call->request;
    uint64_t kind = draw_below(world, 20);
    request->is_etcd = draw_one_in(world, 2);
    if (world->etcd.next_page.command.op.number != 0 && kind % 2 == 0) {
        *request = world->etcd.next_page;
        world->etcd.next_page.command.op.number = 0;
        call->is_later_page = true;
    } else if (kind < 8) {
        draw_txn(world, call, kind < 2);
    } else if (kind < 14) {
        draw_past_read(world, request);
    } else if (kind < 17) {
        draw_lease_call(world, call);
    } else if (kind < 19) {
        draw_watch(world, call);
    } else {
        request->command.op.number = OP_PROGRESS;
    }
    if (!call->is_logged && op_takes(request->command.op.number, TAKES_REVISION) &&
        request->wait_ms == 0) {
        request->consistency =
            draw_one_in(world, 4) ? REQUEST_LOCAL : REQUEST_LINEARIZABLE;
    }
    request->ticket = ETCD_FIRST_CLIENT + world->etcd.call_count;
    request->connection = 1 + request->is_etcd;
    request->timeout_ms = TIMEOUT_MS;
}

/* ---- sending ---- */

static void plan(struct world *world)
{
    uint64_t at_us =
        world->now_us +
        random_skewed(&world->etcd.random, 1, PAUSE_STEPS_MAX) * PAUSE_STEP_US;
    if (at_us + QUIET_MS * MS < world->safety_us &&
        world->etcd.call_count < ETCD_CALLS_MAX) {
        events_plan(&world->events, at_us, SIM_ETCD, 0, 0);
    }
}

void etcd_reset(struct world *world, uint64_t seed)
{
    struct sim_etcd *etcd = &world->etcd;
    if (!world->swarm.has_etcd) {
        return;
    }
    random_init(&etcd->random, seed, 17);
    // A small history would have no room for a long key.
    bool has_long_key = world->swarm.history_bytes == 0 && seed % 3 != 0;
    model_lengthen_key(!has_long_key   ? 0
                       : seed % 3 == 1 ? LIMIT_SHORT_KEY_BYTES + 1
                                       : LIMIT_KEY_BYTES);
    ledger_reset(&etcd->ledger);
    etcd->call_count = 0;
    etcd->acked_state = 0;
    etcd->next_page = (struct request){};
    memset(etcd->watches, 0, sizeof etcd->watches);
    memset(world->terms, 0, sizeof world->terms);
    plan(world);
}

void etcd_fini(struct sim_etcd *etcd)
{
    ledger_fini(&etcd->ledger);
    buffer_fini(&etcd->got);
    buffer_fini(&etcd->wanted);
}

void etcd_act(struct world *world)
{
    struct sim_etcd *etcd = &world->etcd;
    struct node *node = &world->nodes[draw_below(world, world->swarm.node_count)];
    const struct inbox_item item = {.kind = INBOX_REQUEST,
                                    .index = ETCD_FIRST_CLIENT + etcd->call_count};
    if (node_push(world, node, &item)) {
        struct sim_etcd_call *call = &etcd->calls[etcd->call_count];
        *call = (struct sim_etcd_call){.node = node->index,
                                       .life = node->life,
                                       .chosen = world->judge.chosen.length,
                                       .acked_revision = world->history.acked_revision,
                                       .acked_state = etcd->acked_state};
        draw_call(world, call);
        etcd->call_count++;
    }
    plan(world);
}

bool etcd_is_client(uint64_t client)
{
    return client >= ETCD_FIRST_CLIENT && client < ETCD_FIRST_CLIENT + ETCD_CALLS_MAX;
}

/* A second delivery cancels the call. */
void etcd_deliver(struct world *world, struct node *node, uint64_t client)
{
    struct sim_etcd_call *call = &world->etcd.calls[client - ETCD_FIRST_CLIENT];
    const struct request cancel = {.ticket = client, .command.op.number = OP_CANCEL};
    struct request request = call->is_delivered ? cancel : call->request;
    const struct operation *op = &request.command.op;
    call->is_delivered = true;
    call->delivered_ms = clock_own_ms(world, node);
    TRACE(world, node, "call %llu: %s %.*s..%.*s etcd=%d local=%u revision=%llu",
          (unsigned long long)(client - ETCD_FIRST_CLIENT), op_row_of(op->number)->word,
          (int)op->key.bytes, op->key.bytes > 0 ? (const char *)op->key.data : "",
          (int)op->end.bytes, op->end.bytes > 0 ? (const char *)op->end.data : "",
          request.is_etcd, request.consistency,
          (unsigned long long)(request.past.revision + request.past.preferred +
                               request.watching.since));
    static const struct token_digests ROOT = {.hash = "root", .key = "root"};
    if (client % 2 == 0) { // the others are anonymous, and their changes have no author
        service_set_roots(node->service, &ROOT, 1);
        request.caller =
            (struct caller){.kind = CREDENTIAL_HASH,
                            .credential = view_of(ROOT.hash, CREDENTIAL_BYTES)};
    }
    request.wants_users = !request.is_etcd && op_takes(op->number, TAKES_KEYS);
    service_on_request(node->service, client, &request, call->delivered_ms);
}
