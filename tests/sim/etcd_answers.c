#include "sim/etcd.h"

#include "sim/world.h"

#include "protocol/wire/client_response.h"
#include "sim/forms.h"

static const char *text_of(const struct cs_buffer *text)
{
    return text->bytes > 0 ? (const char *)text->data : "";
}

void etcd_fail(struct world *world,
               const struct sim_etcd_call *call,
               const char *rule,
               const char *what)
{
    const struct sim_etcd *etcd = &world->etcd;
    report_fail(world, rule, &world->nodes[call->node], 0, NO_BALLOT,
                "call %u, %s: %s; got [%.*s], the model has [%.*s]",
                (uint32_t)(call - etcd->calls),
                op_row_of(call->request.command.op.number)->word, what,
                (int)etcd->got.bytes, text_of(&etcd->got), (int)etcd->wanted.bytes,
                text_of(&etcd->wanted));
}

/* The size of a small history depends on its format, so there the node's own limit counts. */
bool etcd_may_lack(const struct world *world,
                   const struct node *node,
                   uint64_t revision,
                   bool needs_old_values)
{
    const struct kv *kv = replica_state(node->replica);
    bool has_seen_all =
        node->watched.life == node->life && revision >= node->watched.first_revision;
    return revision < kv_revision(kv) &&
           revision < forms_oldest_revision(kv, needs_old_values) &&
           (world->swarm.history_bytes != 0 || !has_seen_all);
}

/* True if an erasure up to this state has removed the value that the key had at the revision. */
static bool is_erased(const struct ledger *ledger,
                      const struct model *state,
                      uint32_t key,
                      uint64_t revision)
{
    if (state->erased[key] <= revision) {
        return false;
    }
    const struct model *then = ledger_state(ledger, ledger_find(ledger, revision));
    const struct model *later =
        ledger_state(ledger, ledger_find(ledger, state->erased[key]));
    return then->items[key].version > 0 &&
           then->items[key].modified != later->items[key].modified;
}

static const struct model *last_state(const struct ledger *ledger)
{
    return ledger_state(ledger, ledger->states.bytes / sizeof(struct model) - 1);
}

bool etcd_has_erased(struct world *world,
                     const struct operation *range,
                     uint64_t revision)
{
    ledger_advance(world);
    const struct ledger *ledger = &world->etcd.ledger;
    const struct model *state = last_state(ledger);
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        for (uint64_t at = revision;
             at < state->erased[key] && model_covers(range->key, range->end, key); at++) {
            if (is_erased(ledger, state, key, at)) {
                return true;
            }
        }
    }
    return false;
}

/* True if the read's range had a value at the revision that is erased in this state. */
static bool reads_erased(const struct ledger *ledger,
                         const struct model *state,
                         const struct operation *read,
                         uint64_t revision)
{
    for (uint32_t key = 0; key < MODEL_KEYS && !read->listing.keys_only; key++) {
        const bool is_read = read->number == OP_GET
                                 ? key == model_find_key(read->key)
                                 : model_covers(read->key, read->end, key);
        if (is_read && is_erased(ledger, state, key, revision)) {
            return true;
        }
    }
    return false;
}

/* ---- writes ---- */

static void judge_write(struct world *world,
                        const struct node *node,
                        const struct sim_etcd_call *call,
                        const struct response *response)
{
    struct sim_etcd *etcd = &world->etcd;
    const struct ledger_write *write = nullptr;
    uint64_t name = ledger_name(&call->request.command);
    uint32_t operation = call->request.command.op.number;
    enum cs_status status = response->result.status;
    for (size_t i = 0; (write = ledger_write(&etcd->ledger, i)) != nullptr; i++) {
        const struct model *state = ledger_state(&etcd->ledger, write->state);
        if (write->name != name || write->slot <= call->chosen || state == nullptr) {
            continue;
        }
        etcd->wanted.bytes = 0;
        buffer_append(&etcd->wanted, etcd->ledger.texts.data + write->text_at,
                      write->text_bytes);
        // Only a renewal is answered before its node has applied it, with the node's revision (T6).
        uint64_t own = kv_revision(replica_state(node->replica));
        bool is_early = operation == OP_LEASE_RENEW && own < state->revision;
        if ((is_early ? own : state->revision) == response->revision &&
            view_compare(view_of_buffer(&etcd->got), view_of_buffer(&etcd->wanted)) ==
                0) {
            etcd->acked_state =
                write->state > etcd->acked_state ? write->state : etcd->acked_state;
            world->stats->etcd[ETCD_SAW_TXN] += operation == OP_TXN && status == CS_OK;
            world->stats->etcd[ETCD_SAW_REFUSED] += status == CS_NO_KEY;
            world->stats->etcd[ETCD_SAW_RENEWED] +=
                operation == OP_LEASE_RENEW && status == CS_OK;
            return;
        }
    }
    etcd_fail(world, call, "I12", "no chosen write has this result and revision");
}

void etcd_judge(struct world *world)
{
    struct sim_etcd *etcd = &world->etcd;
    uint64_t names[ETCD_CALLS_MAX];
    const struct ledger_write *write = nullptr;
    ledger_advance(world);
    etcd->got.bytes = etcd->wanted.bytes = 0;
    for (uint32_t i = 0; i < etcd->call_count; i++) {
        names[i] = ledger_name(&etcd->calls[i].request.command);
    }
    for (size_t i = 0; (write = ledger_write(&etcd->ledger, i)) != nullptr; i++) {
        struct sim_etcd_call *blamed = nullptr;
        struct sim_etcd_call *call = etcd->calls;
        for (; call < etcd->calls + etcd->call_count; call++) {
            blamed = names[call - etcd->calls] == write->name ? call : blamed;
            if (blamed == call && call->is_logged && !call->is_refused) {
                call->is_refused = true; // it explains only one write
                blamed = nullptr;
                break;
            }
        }
        if (blamed != nullptr) {
            etcd_fail(world, blamed, "I15", "it is in the log too often");
        }
    }
}

/* ---- reads ---- */

static bool is_local(const struct sim_etcd_call *call)
{
    return call->request.consistency == REQUEST_LOCAL;
}

static bool may_refuse(const struct world *world,
                       const struct node *node,
                       const struct sim_etcd_call *call,
                       uint64_t revision)
{
    uint64_t current = kv_revision(replica_state(node->replica));
    const struct ledger *ledger = &world->etcd.ledger;
    return etcd_may_lack(world, node, revision, true) ||
           reads_erased(ledger, last_state(ledger), &call->request.command.op,
                        revision) ||
           (call->request.is_etcd &&
            revision < ledger_mark(&world->etcd.ledger, current));
}

/* False: the read was refused. */
static bool judge_revision(struct world *world,
                           const struct node *node,
                           const struct sim_etcd_call *call,
                           const struct response *response)
{
    const struct past past = call->request.past;
    const struct model *acked = ledger_state(&world->etcd.ledger, call->acked_state);
    uint64_t wanted = past.revision + past.preferred;
    uint64_t floor = is_local(call) ? 0 : call->acked_revision;
    const bool is_judged = !is_local(call) && acked != nullptr;
    uint64_t mark = call->request.is_etcd && is_judged ? acked->mark : 0;
    uint64_t *sights = world->stats->etcd;
    enum cs_status status = response->result.status;
    bool is_refused = status == CS_CHANGES_LOST || status == CS_FUTURE_REVISION;
    bool is_right = wanted >= mark;
    if (is_refused || response->revision != wanted || wanted == 0) {
        bool is_future = wanted > response->revision && status != CS_CHANGES_LOST;
        bool is_lost = wanted != 0 && status != CS_FUTURE_REVISION &&
                       may_refuse(world, node, call, wanted);
        is_right = is_refused == (past.revision != 0) && response->revision >= floor &&
                   (wanted == 0 || is_future || is_lost);
        sights[ETCD_SAW_FUTURE] += is_future;
        const size_t refusal = wanted < mark ? ETCD_SAW_COMPACTED : ETCD_SAW_LOST;
        sights[is_refused ? refusal : ETCD_SAW_FALLBACK] += is_lost;
    } else if (wanted < response->current_revision) {
        sights[ETCD_SAW_PAGE] += call->is_later_page;
        sights[ETCD_SAW_PAST] += !call->is_later_page;
        const struct operation *read = &call->request.command.op;
        if (read->number == OP_GET && is_judged &&
            reads_erased(&world->etcd.ledger, acked, read, wanted)) {
            etcd_fail(world, call, "V8", "it shows an erased value");
        }
    }
    if (!is_right) {
        etcd_fail(world, call, "I13", "it shows or refuses the wrong revision");
    }
    return !is_refused;
}

/* A read of the past has no time left. */
static void drop_time_left(struct cs_buffer *text)
{
    static const char tail[] = " expires1 ok";
    size_t bytes = sizeof tail - 1;
    if (text->bytes >= bytes &&
        memcmp(text->data + text->bytes - bytes, tail, bytes) == 0) {
        text->bytes -= bytes;
        buffer_append(text, " ok", strlen(" ok"));
    }
}

/* States of one revision differ in their leases. A linearizable read sees no outdated one. */
static void judge_state(struct world *world,
                        const struct sim_etcd_call *call,
                        const struct response *response)
{
    struct sim_etcd *etcd = &world->etcd;
    const struct request *request = &call->request;
    uint32_t operation = request->command.op.number;
    size_t index = ledger_find(&etcd->ledger, response->revision);
    if ((operation == OP_LEASE || operation == OP_LEASES) && index < call->acked_state) {
        index = call->acked_state;
    }
    const struct model *state = nullptr;
    while ((state = ledger_state(&etcd->ledger, index++)) != nullptr &&
           state->revision == response->revision) {
        struct model copy = *state;
        etcd->wanted.bytes = 0;
        model_run(&copy, &request->command, request->is_etcd, 0, &etcd->wanted);
        if (operation == OP_GET && response->revision < response->current_revision) {
            drop_time_left(&etcd->wanted);
        }
        if (view_compare(view_of_buffer(&etcd->got), view_of_buffer(&etcd->wanted)) ==
            0) {
            return;
        }
    }
    etcd_fail(world, call, "I12", "it is not the state of its revision");
}

static void judge_wait(struct world *world,
                       const struct node *node,
                       const struct sim_etcd_call *call,
                       const struct response *response)
{
    uint64_t waited_ms = clock_own_ms(world, node) - call->delivered_ms;
    if (response->list_count == 0 && waited_ms < call->request.wait_ms &&
        !node->is_stopping && !replica_is_stopping(node->replica)) {
        etcd_fail(world, call, "K4", "an empty list has not waited");
    }
    world->stats->etcd[ETCD_SAW_WOKEN] += response->list_count > 0 &&
                                          waited_ms > call->request.wait_ms / 3 &&
                                          response->revision > node->turn_revision;
}

static void plan_next_page(struct sim_etcd *etcd,
                           const struct sim_etcd_call *call,
                           const struct response *response)
{
    struct response_item item;
    etcd->next_page = call->request;
    etcd->next_page.wait_ms = 0;
    etcd->next_page.past = (struct past){.revision = response->revision};
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        etcd->next_page.command.op.listing.after =
            model_key(model_find_key(item.key) % MODEL_KEYS);
    }
}

static void judge_read(struct world *world,
                       const struct node *node,
                       const struct sim_etcd_call *call,
                       const struct response *response)
{
    uint32_t operation = call->request.command.op.number;
    if (!judge_revision(world, node, call, response)) {
        return;
    }
    judge_state(world, call, response);
    uint64_t ttl_ms = response->result.ttl_ms; // 0 for a key that ends with another's TTL
    if (response->result.ttl_left_ms > (ttl_ms != 0 ? ttl_ms : ETCD_LIFE_MAX_MS)) {
        etcd_fail(world, call, "K1", "more time is left than its TTL has");
    }
    if (call->request.wait_ms > 0) {
        judge_wait(world, node, call, response);
    }
    if (operation == OP_LIST && response->has_more) {
        plan_next_page(&world->etcd, call, response);
    }
    world->stats->etcd[ETCD_SAW_READ_TXN] += operation == OP_TXN;
}

/* ---- every response ---- */

/* Within one life of the node: a crash may take back a ballot that was not yet durable. */
static void judge_header(struct world *world,
                         const struct node *node,
                         const struct sim_etcd_call *call,
                         const struct response *response)
{
    const struct ledger *ledger = &world->etcd.ledger;
    struct etcd_term *last = &world->terms[node->index];
    uint64_t revision = kv_revision(replica_state(node->replica));
    const struct model *state =
        ledger_state(ledger, ledger_find(ledger, revision + 1) - 1);
    if (state == nullptr || (state->announced >> node->seat & 1) == 0) {
        etcd_fail(world, call, "N3", "it is served before the node's URL is there");
    }
    if (response->cluster_id == 0 || response->term == 0 ||
        (last->life == node->life && response->term < last->term)) {
        etcd_fail(world, call, "answer", "its term has fallen, or it has no header");
    }
    if (revision < last->revision) {
        etcd_fail(world, call, "N4",
                  "it is served from an older state than an earlier one");
    }
    *last = (struct etcd_term){.life = node->life,
                               .term = response->term,
                               .revision = revision};
}

static bool is_unserved(enum cs_status status)
{
    return status == CS_OVERLOADED || status == CS_NO_QUORUM || status == CS_NO_LEADER ||
           status == CS_STARTING || status == CS_STOPPING || status == CS_TIMED_OUT ||
           status == CS_UNKNOWN || status == CS_DISK_FULL || status == CS_OLD_RELEASE;
}

void etcd_take_response(struct world *world,
                        struct node *node,
                        uint64_t client,
                        const struct response *response)
{
    struct sim_etcd *etcd = &world->etcd;
    struct sim_etcd_call *call = &etcd->calls[client - ETCD_FIRST_CLIENT];
    uint32_t operation = call->request.command.op.number;
    enum cs_status status = response->result.status;
    TRACE(world, node, "call %u ends: %s, revision %llu", (uint32_t)(call - etcd->calls),
          status_word(status), (unsigned long long)response->revision);
    report_hash(world, response->revision << 8 | status);
    etcd->got.bytes = etcd->wanted.bytes = 0;
    if (call->is_answered) {
        etcd_fail(world, call, "answer", "it gets a second response");
    }
    call->is_answered = true;
    if (is_unserved(status)) {
        call->is_refused = status_applied(status) == CS_APPLIED_NO;
        return;
    }
    ledger_advance(world);
    if (call->request.is_etcd) {
        judge_header(world, node, call, response);
    }
    if (operation == OP_WATCH) {
        etcd_judge_watch_end(world, node, call, response);
        return;
    }
    if (operation == OP_PROGRESS) {
        etcd_judge_progress(world, call, response);
        return;
    }
    model_describe(&call->request.command, response, &etcd->got);
    if (call->is_logged) {
        judge_write(world, node, call, response);
    } else {
        judge_read(world, node, call, response);
    }
    if (!is_local(call)) {
        lag_note_acked(world, response->revision);
    }
}
