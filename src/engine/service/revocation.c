#include "engine/service/revocation.h"

#include "base/extremes.h"

// An open watch counts as a use of its token, so a sweep also runs this often.
enum { ROUND_MS = CALLERS_USE_MS / 4 };

/* The node stops repeating the order, but the leader may have it already (U15). */
static void visit_order(struct responder *responder, struct waiter *waiter)
{
    if (callers_has_lost_admin(responder->callers, &waiter->identity)) {
        responder->callers->denials[DENIAL_REVOKED]++;
        responder_finish_text(responder, waiter, CS_UNKNOWN, CALLER_DISMISSED);
    }
}

/* A write in flight may take effect, so it gets its outcome. */
static void visit_waiter(struct responder *responder, struct waiter *waiter)
{
    if (waiter_has_ordered(waiter)) {
        visit_order(responder, waiter);
    } else if (waiter->state != WAITER_FREE &&
               (waiter->item == nullptr || !write_item_is_in_flight(waiter->item))) {
        (void)responder_maybe_end_revoked(responder, waiter);
    }
}

/* The list is rotated, so the sweep needs no pointer to a watcher that may end meanwhile. */
static void visit_watcher(struct watches *watches)
{
    struct watcher *watcher = TAILQ_FIRST(&watches->all);
    if (watcher != nullptr && !watches_maybe_end_revoked(watches, watcher)) {
        struct callers *callers = watches->responder->callers;
        callers_note_use(callers, callers_user_of(callers, &watcher->identity));
        TAILQ_REMOVE(&watches->all, watcher, all_links);
        TAILQ_INSERT_TAIL(&watches->all, watcher, all_links);
    }
}

uint64_t revocation_next_ms(const struct revocation *revocation)
{
    const struct callers *callers = revocation->responder->callers;
    const struct kv *kv = replica_state(callers->replica);
    if (kv_user_count(kv) == 0) {
        return UINT64_MAX;
    }
    const uint64_t wall_ms = callers_wall_ms(callers);
    const uint64_t due_ms = smaller(kv_next_user_expiry_ms(kv, revocation->swept_ms),
                                    revocation->swept_ms + ROUND_MS);
    const bool is_set_back = wall_ms < revocation->swept_ms;
    return replica_now_ms(callers->replica) + (is_set_back ? 0 : minus(due_ms, wall_ms));
}

bool revocation_has_work(const struct revocation *revocation)
{
    const struct replica *replica = revocation->responder->replica;
    return revocation->is_sweeping ||
           revocation_next_ms(revocation) <= replica_now_ms(replica) ||
           revocation->generation != callers_generation(revocation->responder->callers);
}

void revocation_flush(struct revocation *revocation)
{
    struct responder *responder = revocation->responder;
    if (!revocation_has_work(revocation)) {
        return;
    }
    if (!revocation->is_sweeping) {
        revocation->is_sweeping = true;
        revocation->generation = callers_generation(responder->callers);
        revocation->swept_ms = callers_wall_ms(responder->callers);
        revocation->next_waiter = 0;
        revocation->watchers_left = revocation->watches->count;
    }
    for (uint32_t i = 0; i < REVOCATION_TURN_STEPS && revocation->is_sweeping; i++) {
        if (revocation->next_waiter < responder->waiters.used) {
            visit_waiter(responder, &responder->waiters.table[revocation->next_waiter++]);
        } else if (revocation->watchers_left > 0) {
            revocation->watchers_left--;
            visit_watcher(revocation->watches);
        } else {
            revocation->is_sweeping = false;
        }
    }
    if (!revocation->is_sweeping && responder->callbacks.revoked != nullptr) {
        responder->callbacks.revoked(responder->callbacks.context);
    }
}
