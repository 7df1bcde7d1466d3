#include "service/keys/undo.h"

#include "base/alloc.h"
#include "base/tree.h"
#include "limits/memory.h"

#include <stdlib.h>

#define NO_REVISION ((uint64_t)INT64_MAX) // no key has it

enum { TURN_STEPS = 1024 };

struct undo_write {
    RB_ENTRY(undo_write) links;
    uint64_t request_id; // 0: it is in no tree
    struct undo_entry *entry;
};

struct undo_entry {
    RB_ENTRY(undo_entry) links;
    TAILQ_ENTRY(undo_entry) in_queue;
    uint64_t id;
    uint64_t lease;    // that the call has granted itself, and is revoked instead; or 0
    uint64_t revision; // of the last marked write that has changed the key
    struct undo_write marked;  // the last one
    struct undo_write removal; // the last attempt
    uint64_t removed_revision; // the condition of that attempt
    bool is_queued;
    uint64_t due_ms;
    bool is_awaited;
    struct request_name awaiter;
    size_t key_bytes;
    uint8_t key[];
};

static int compare_entries(const struct undo_entry *left, const struct undo_entry *right)
{
    return (left->id > right->id) - (left->id < right->id);
}

static int compare_writes(const struct undo_write *left, const struct undo_write *right)
{
    return (left->request_id > right->request_id) -
           (left->request_id < right->request_id);
}

TREE_DEFINE(undo_entries, undo_entry, links, compare_entries);
TREE_DEFINE(undo_writes, undo_write, links, compare_writes);

/* ---- the table ---- */

void undo_init(struct undo *undo, struct write_path *writes)
{
    *undo = (struct undo){.replica = writes->replica,
                          .responder = writes->responder,
                          .write_path = writes};
    TAILQ_INIT(&undo->queue);
}

static struct undo_entry *find(struct undo *undo, uint64_t id)
{
    struct undo_entry wanted = {.id = id};
    return RB_FIND(undo_entries, &undo->entries, &wanted);
}

static struct undo_entry *add(struct undo *undo, const struct request *request)
{
    const struct operation *operation = &request->command.op;
    struct undo_entry *entry = alloc_bytes(sizeof *entry + operation->key.bytes);
    *entry = (struct undo_entry){
        .id = request->caller.undo_id,
        .lease = operation->number == OP_LEASE_GRANT ? operation->lease : 0,
        .revision = NO_REVISION,
        .marked.entry = entry,
        .removal.entry = entry,
        .key_bytes = operation->key.bytes};
    store_view(entry->key, view_of(operation->key.data, entry->key_bytes));
    (void)RB_INSERT(undo_entries, &undo->entries, entry);
    undo->count++;
    memory_count(MEMORY_CONNECTIONS, &undo->counted_bytes,
                 undo->counted_bytes + sizeof *entry + entry->key_bytes);
    return entry;
}

static void track(struct undo *undo, struct undo_write *write, uint64_t request_id)
{
    if (write->request_id != 0) {
        (void)RB_REMOVE(undo_writes, &undo->writes, write);
    }
    write->request_id = request_id;
    if (request_id != 0) {
        (void)RB_INSERT(undo_writes, &undo->writes, write);
    }
}

static void dequeue(struct undo *undo, struct undo_entry *entry)
{
    if (entry->is_queued) {
        TAILQ_REMOVE(&undo->queue, entry, in_queue);
        entry->is_queued = false;
    }
}

static void schedule_now(struct undo *undo, struct undo_entry *entry)
{
    dequeue(undo, entry);
    entry->is_queued = true;
    entry->due_ms = 0;
    TAILQ_INSERT_HEAD(&undo->queue, entry, in_queue);
}

static void schedule_later(struct undo *undo, struct undo_entry *entry)
{
    dequeue(undo, entry);
    entry->is_queued = true;
    entry->due_ms = replica_now_ms(undo->replica) + UNDO_RETRY_MS;
    TAILQ_INSERT_TAIL(&undo->queue, entry, in_queue);
}

static void forget(struct undo *undo, struct undo_entry *entry)
{
    track(undo, &entry->marked, 0);
    track(undo, &entry->removal, 0);
    dequeue(undo, entry);
    (void)RB_REMOVE(undo_entries, &undo->entries, entry);
    undo->count--;
    memory_count(MEMORY_CONNECTIONS, &undo->counted_bytes,
                 undo->counted_bytes - sizeof *entry - entry->key_bytes);
    free(entry);
}

void undo_fini(struct undo *undo)
{
    while (undo->count > 0) {
        forget(undo, RB_ROOT(&undo->entries));
    }
}

/* ---- requests of the front ---- */

/* The response reveals nothing, so it needs no identity. */
static void respond(struct undo *undo, struct request_name name, enum cs_status status)
{
    const struct requester stranger = {.client = name.client, .ticket = name.ticket};
    responder_send(undo->responder, &stranger,
                   &(struct response){.result.status = status});
}

static void
maybe_respond(struct undo *undo, struct undo_entry *entry, enum cs_status status)
{
    if (entry->is_awaited) {
        entry->is_awaited = false;
        respond(undo, entry->awaiter, status);
    }
}

void undo_add_write(struct undo *undo,
                    const struct requester *from,
                    const struct request *request)
{
    struct undo_entry *entry = find(undo, request->caller.undo_id);
    if (entry == NULL && memory_room(MEMORY_CONNECTIONS) == 0) {
        responder_refuse(undo->responder, from, CS_OVERLOADED);
        return;
    }
    entry = entry != NULL ? entry : add(undo, request);
    track(undo, &entry->marked, write_path_add(undo->write_path, from, request));
}

void undo_decide(struct undo *undo, uint64_t client, const struct request *request)
{
    const struct request_name name = {client, request->ticket};
    struct undo_entry *entry = find(undo, request->caller.undo_id);
    bool wants_response = request->command.op.number != OP_CANCEL;
    if (entry == NULL) {
        if (wants_response) {
            respond(undo, name, CS_OK);
        }
        return;
    }
    maybe_respond(undo, entry, CS_UNKNOWN);
    entry->is_awaited = wants_response;
    entry->awaiter = name;
    if (request->caller.undo_step == UNDO_KEEP) {
        forget(undo, entry);
    } else if (!entry->is_queued) {
        schedule_now(undo, entry);
    }
}

/* ---- undoing ---- */

void undo_note_applied(struct undo *undo,
                       uint64_t request_id,
                       const struct key_result *result)
{
    struct undo_write wanted = {.request_id = request_id};
    struct undo_write *write = RB_FIND(undo_writes, &undo->writes, &wanted);
    if (write == NULL) {
        return;
    }
    struct undo_entry *entry = write->entry;
    track(undo, write, 0);
    if (write == &entry->marked && status_applied(result->status) == CS_APPLIED_YES) {
        entry->revision = result->item_revision;
    }
    if (write == &entry->removal && entry->removed_revision == entry->revision) {
        maybe_respond(undo, entry, CS_OK);
        forget(undo, entry);
    } else if (entry->is_queued) {
        schedule_now(undo, entry);
    }
}

static bool is_pending(const struct undo *undo, const struct undo_write *write)
{
    return write->request_id != 0 &&
           waiters_find(&undo->responder->waiters, write->request_id) != NULL;
}

/* This node has applied all marked writes, so a key that has changed since needs no delete. */
static bool is_superseded(const struct undo *undo, const struct undo_entry *entry)
{
    struct kv_item item = {0};
    (void)kv_get(replica_state(undo->replica), view_of(entry->key, entry->key_bytes),
                 &item);
    return entry->lease == 0 && entry->marked.request_id == 0 &&
           item.modified_revision != entry->revision;
}

/* The node deletes in its own name: the caller's token may have been revoked. */
static void submit_removal(struct undo *undo, struct undo_entry *entry)
{
    const struct command revocation = {
        .op = {.number = OP_LEASE_REVOKE, .lease = entry->lease}};
    const struct command deletion = {
        .op = {.number = OP_DELETE, .key = view_of(entry->key, entry->key_bytes)},
        .condition = COMMAND_IF_REVISION,
        .condition_revision = entry->revision};
    const struct request request = {.command = entry->lease != 0 ? revocation : deletion,
                                    .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    entry->removed_revision = entry->revision;
    track(undo, &entry->removal,
          write_path_add(undo->write_path, REQUESTER_NODE, &request));
}

void undo_flush(struct undo *undo)
{
    uint64_t now_ms = replica_now_ms(undo->replica);
    struct undo_entry *entry = NULL;
    for (uint32_t i = 0; i < TURN_STEPS && (entry = TAILQ_FIRST(&undo->queue)) != NULL &&
                         entry->due_ms <= now_ms;
         i++) {
        bool is_retry = entry->due_ms != 0;
        schedule_later(undo, entry);
        // A marked write whose request is pending may be submitted again, after the removal.
        if (is_pending(undo, &entry->marked) || is_pending(undo, &entry->removal)) {
            continue;
        }
        if (is_superseded(undo, entry)) {
            maybe_respond(undo, entry, CS_OK);
            forget(undo, entry);
            continue;
        }
        if (is_retry) {
            maybe_respond(undo, entry, CS_UNKNOWN);
        }
        submit_removal(undo, entry);
    }
}

uint64_t undo_next_ms(const struct undo *undo)
{
    const struct undo_entry *first = TAILQ_FIRST(&undo->queue);
    uint64_t now_ms = replica_now_ms(undo->replica);
    if (first == NULL) {
        return UINT64_MAX;
    }
    return first->due_ms > now_ms ? first->due_ms : now_ms;
}
