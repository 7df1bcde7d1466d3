/*
 * queries.c - GET, HEAD and the start of a backup. All linearizable reads of a turn share one
 * question to the core; local ones are answered at once, unless they wait for a minimum revision.
 */
#include "base/marks.h"
#include "engine/parts.h"

void queries_add(struct replica *replica, uint64_t client, const struct request *request)
{
    bool is_local = request->consistency == REQUEST_LOCAL;
    if (is_local && kv_revision(replica->kv) >= request->min_revision) {
        answers_item(replica, client, request);
        return;
    }
    struct waiter *waiter = answers_await(replica, client, request);
    if (waiter == NULL) {
        return;
    }
    struct cs_view key = request->command.key;
    struct cs_view after = request->listing.after;
    buffer_append(&waiter->key, key.data, key.bytes);
    buffer_append(&waiter->key, after.data, after.bytes);
    waiter->key_bytes = key.bytes;
    waiter->listing = request->listing;
    if (is_local) {
        waiters_await_revision(&replica->waiters, waiter);
    } else {
        waiter->state = WAITER_NEW;
        waiter_list_push(&replica->queries.new, waiter);
    }
}

static void refuse_all(struct replica *replica, struct waiter_list *list)
{
    while (list->first != NULL) {
        answers_finish_error(replica, list->first, CS_NO_QUORUM);
    }
}

bool queries_flush(struct replica *replica)
{
    struct queries *queries = &replica->queries;
    if (answers_lack_quorum(replica)) {
        refuse_all(replica, &queries->new);
        refuse_all(replica, &queries->asked);
        refuse_all(replica, &queries->confirmed);
        return false;
    }
    uint32_t role = replica->view.role;
    bool may_ask = role != PAXOS_FORMING && role != PAXOS_GATED;
    if (queries->new.first == NULL || !may_ask) {
        return false;
    }
    while (queries->new.first != NULL) {
        struct waiter *waiter = queries->new.first;
        waiter_list_remove(waiter);
        waiter->state = WAITER_ASKED;
        waiter->read_id = UINT64_MAX; // until queries_note_id()
        waiter_list_push(&queries->asked, waiter);
    }
    return true;
}

void queries_note_id(struct replica *replica, uint64_t read_id)
{
    struct waiter *waiter = replica->queries.asked.last;
    while (waiter != NULL && waiter->read_id == UINT64_MAX) {
        waiter->read_id = read_id;
        waiter = waiter->list_previous;
    }
}

void queries_confirm(struct replica *replica, uint64_t read_id, cs_slot slot)
{
    struct queries *queries = &replica->queries;
    const struct waiter *last = queries->confirmed.last;
    // A later slot is as good, and keeps the list in order.
    slot = last != NULL && last->slot > slot ? last->slot : slot;
    struct waiter *waiter = queries->asked.first;
    while (waiter != NULL && waiter->read_id <= read_id) {
        struct waiter *next = waiter->list_next;
        waiter_list_remove(waiter);
        waiter->state = WAITER_CONFIRMED;
        waiter->slot = slot;
        waiter_list_push(&queries->confirmed, waiter);
        waiter = next;
    }
}

static void finish_or_await(struct replica *replica, struct waiter *waiter)
{
    if (op_is_write(waiter->operation)) {
        waits_conclude(replica, waiter);
        return;
    }
    if (waiter->operation == OP_SNAPSHOT) {
        backups_confirm(replica, waiter);
        return;
    }
    if (kv_revision(replica->kv) >= waiter->min_revision) {
        if (!waits_hold_read(replica, waiter)) {
            answers_finish_item(replica, waiter);
        }
        return;
    }
    MARK(R4);
    waiter_list_remove(waiter);
    waiters_await_revision(&replica->waiters, waiter);
}

void queries_answer(struct replica *replica)
{
    struct waiter *waiter = replica->queries.confirmed.first;
    while (waiter != NULL && waiter->slot <= replica->applied) {
        struct waiter *next = waiter->list_next;
        finish_or_await(replica, waiter);
        waiter = next;
    }
    uint64_t revision = kv_revision(replica->kv);
    waiter = waiters_first_reached(&replica->waiters, revision);
    while (waiter != NULL) {
        answers_finish_item(replica, waiter);
        waiter = waiters_first_reached(&replica->waiters, revision);
    }
}
