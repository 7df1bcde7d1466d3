#include "engine/service/keys/lock_undo.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/limits/memory.h"
#include "base/tree.h"

#include <stdlib.h>

#define NO_REVISION ((uint64_t)INT64_MAX) // no key has it

enum { TURN_STEPS = 1024 };

struct undo_id { // one of the numbers by which an entry is found
    RB_ENTRY(undo_id) links;
    uint64_t id; // 0: it is in no tree
    struct undo_entry *entry;
};

struct undo_entry {
    TAILQ_ENTRY(undo_entry) in_queue;
    struct undo_id mark;
    uint64_t lease;    // that the call has granted itself, and is revoked instead; or 0
    uint64_t revision; // of the last marked write that has changed the key
    struct undo_id marked;     // the last one
    struct undo_id removal;    // the last attempt
    uint64_t removed_revision; // the condition of that attempt
    bool is_queued;
    uint64_t due_ms;
    struct awaiter awaiter;
    size_t key_bytes;
    uint8_t key[];
};

static int compare(const struct undo_id *left, const struct undo_id *right)
{
    return compare_numbers(left->id, right->id);
}

TREE_DEFINE(undo_index, undo_id, links, compare);

/* ---- the table ---- */

void lock_undo_init(struct lock_undo *undo, struct write_path *writes)
{
    *undo = (struct lock_undo){.replica = writes->replica,
                               .responder = writes->responder,
                               .write_path = writes};
    TAILQ_INIT(&undo->queue);
}

static struct undo_entry *find(struct lock_undo *undo, uint64_t id)
{
    const struct undo_id *mark =
        RB_FIND(undo_index, &undo->entries, &(struct undo_id){.id = id});
    return mark != nullptr ? mark->entry : nullptr;
}

static struct undo_entry *add(struct lock_undo *undo, const struct request *request)
{
    const struct operation *operation = &request->command.op;
    struct undo_entry *entry = alloc_bytes(sizeof *entry + operation->key.bytes);
    *entry = (struct undo_entry){
        .mark = {.id = request->caller.undo_id, .entry = entry},
        .lease = operation->number == OP_LEASE_GRANT ? operation->lease : 0,
        .revision = NO_REVISION,
        .marked.entry = entry,
        .removal.entry = entry,
        .key_bytes = operation->key.bytes};
    store_view(entry->key, view_of(operation->key.data, entry->key_bytes));
    (void)RB_INSERT(undo_index, &undo->entries, &entry->mark);
    undo->count++;
    memory_count(MEMORY_CONNECTIONS, &undo->counted_bytes,
                 undo->counted_bytes + sizeof *entry + entry->key_bytes);
    return entry;
}

static void track(struct lock_undo *undo, struct undo_id *write, uint64_t request_id)
{
    if (write->id != 0) {
        (void)RB_REMOVE(undo_index, &undo->writes, write);
    }
    write->id = request_id;
    if (request_id != 0) {
        (void)RB_INSERT(undo_index, &undo->writes, write);
    }
}

static void dequeue(struct lock_undo *undo, struct undo_entry *entry)
{
    if (entry->is_queued) {
        TAILQ_REMOVE(&undo->queue, entry, in_queue);
        entry->is_queued = false;
    }
}

/* `due_ms` is 0 or the latest of all, so the queue stays sorted. */
static void schedule(struct lock_undo *undo, struct undo_entry *entry, uint64_t due_ms)
{
    dequeue(undo, entry);
    entry->is_queued = true;
    entry->due_ms = due_ms;
    if (due_ms == 0) {
        TAILQ_INSERT_HEAD(&undo->queue, entry, in_queue);
    } else {
        TAILQ_INSERT_TAIL(&undo->queue, entry, in_queue);
    }
}

static void forget(struct lock_undo *undo, struct undo_entry *entry)
{
    track(undo, &entry->marked, 0);
    track(undo, &entry->removal, 0);
    dequeue(undo, entry);
    (void)RB_REMOVE(undo_index, &undo->entries, &entry->mark);
    undo->count--;
    memory_count(MEMORY_CONNECTIONS, &undo->counted_bytes,
                 undo->counted_bytes - sizeof *entry - entry->key_bytes);
    free(entry);
}

void lock_undo_fini(struct lock_undo *undo)
{
    while (undo->count > 0) {
        forget(undo, RB_ROOT(&undo->entries)->entry);
    }
}

/* ---- requests of the front ---- */

void lock_undo_add_write(struct lock_undo *undo,
                         const struct requester *from,
                         const struct request *request)
{
    struct undo_entry *entry = find(undo, request->caller.undo_id);
    if (entry == nullptr && memory_room(MEMORY_CONNECTIONS) == 0) {
        responder_refuse(undo->responder, from, CS_OVERLOADED);
        return;
    }
    entry = entry != nullptr ? entry : add(undo, request);
    track(undo, &entry->marked, write_path_add(undo->write_path, from, request));
}

void lock_undo_decide(struct lock_undo *undo,
                      uint64_t client,
                      const struct request *request)
{
    struct awaiter awaiter = {client, request->ticket,
                              request->command.op.number != OP_CANCEL};
    struct undo_entry *entry = find(undo, request->caller.undo_id);
    if (entry == nullptr) {
        responder_notify(undo->responder, &awaiter, CS_OK);
        return;
    }
    responder_notify(undo->responder, &entry->awaiter, CS_UNKNOWN);
    entry->awaiter = awaiter;
    if (request->caller.undo_step == UNDO_KEEP) {
        forget(undo, entry);
    } else if (!entry->is_queued) {
        schedule(undo, entry, 0);
    }
}

/* ---- undoing ---- */

void lock_undo_note_applied(struct lock_undo *undo,
                            uint64_t request_id,
                            const struct key_result *result)
{
    struct undo_id wanted = {.id = request_id};
    struct undo_id *write = RB_FIND(undo_index, &undo->writes, &wanted);
    if (write == nullptr) {
        return;
    }
    struct undo_entry *entry = write->entry;
    track(undo, write, 0);
    if (write == &entry->marked && status_applied(result->status) == CS_APPLIED_YES) {
        entry->revision = result->item_revision;
    }
    if (write == &entry->removal && entry->removed_revision == entry->revision) {
        responder_notify(undo->responder, &entry->awaiter, CS_OK);
        forget(undo, entry);
    } else if (entry->is_queued) {
        schedule(undo, entry, 0);
    }
}

static bool is_pending(const struct lock_undo *undo, const struct undo_id *write)
{
    return write->id != 0 &&
           waiters_find(&undo->responder->waiters, write->id) != nullptr;
}

/*
 * True if this node has applied all marked writes, and the key has changed since: it needs no
 * delete. A node that knows the revision only from the leader cannot tell (T6).
 */
static bool is_superseded(const struct lock_undo *undo, const struct undo_entry *entry)
{
    const struct kv *kv = replica_state(undo->replica);
    struct kv_item item = {};
    (void)kv_get(kv, view_of(entry->key, entry->key_bytes), &item);
    return entry->lease == 0 && entry->marked.id == 0 &&
           (entry->revision == NO_REVISION || entry->revision <= kv_revision(kv)) &&
           item.modified_revision != entry->revision;
}

/* The node deletes in its own name: the caller's token may have been revoked. */
static void submit_removal(struct lock_undo *undo, struct undo_entry *entry)
{
    const struct command revocation = {
        .op = {.number = OP_LEASE_REVOKE, .lease = entry->lease}};
    const struct command deletion = {
        .op = {.number = OP_DELETE, .key = view_of(entry->key, entry->key_bytes)},
        .condition = COMMAND_IF_REVISION,
        .condition_revision = entry->revision};
    const struct request request = {.command = entry->lease != 0 ? revocation : deletion,
                                    .caller.undo_step = UNDO_NOW,
                                    .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    entry->removed_revision = entry->revision;
    track(undo, &entry->removal,
          write_path_add(undo->write_path, REQUESTER_NODE, &request));
}

void lock_undo_flush(struct lock_undo *undo)
{
    uint64_t now_ms = replica_now_ms(undo->replica);
    struct undo_entry *entry = nullptr;
    for (uint32_t i = 0;
         i < TURN_STEPS && (entry = TAILQ_FIRST(&undo->queue)) != nullptr &&
         entry->due_ms <= now_ms;
         i++) {
        bool is_retry = entry->due_ms != 0;
        schedule(undo, entry, now_ms + UNDO_RETRY_MS);
        // A marked write whose request is pending may be submitted again, after the removal.
        if (is_pending(undo, &entry->marked) || is_pending(undo, &entry->removal)) {
            continue;
        }
        if (is_superseded(undo, entry)) {
            responder_notify(undo->responder, &entry->awaiter, CS_OK);
            forget(undo, entry);
            continue;
        }
        if (is_retry) {
            responder_notify(undo->responder, &entry->awaiter, CS_UNKNOWN);
        }
        submit_removal(undo, entry);
    }
}

uint64_t lock_undo_next_ms(const struct lock_undo *undo)
{
    const struct undo_entry *first = TAILQ_FIRST(&undo->queue);
    uint64_t now_ms = replica_now_ms(undo->replica);
    if (first == nullptr) {
        return UINT64_MAX;
    }
    return larger(first->due_ms, now_ms);
}
