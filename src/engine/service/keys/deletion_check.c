#include "engine/service/keys/deletion_check.h"

#include "engine/kv/history/history.h"

static void
refuse(struct responder *responder, struct waiter *waiter, uint64_t bytes, uint64_t room)
{
    const double mebibyte = 1024 * 1024;
    struct error why;
    (void)error_set(&why,
                    "nothing was deleted, because it could not be undone: the keys need "
                    "%.1f MiB of the history, which has room for %.1f MiB "
                    "(server/limits/history)",
                    (double)bytes / mebibyte, (double)room / mebibyte);
    responder_finish_text(responder, waiter, CS_NOT_UNDOABLE, why.text);
}

void deletion_check_flush(struct deletion_check *check, struct pacer *pacer)
{
    struct responder *responder = pacer->responder;
    const struct kv *kv = replica_state(responder->replica);
    struct waiter *waiter = nullptr;
    int64_t work = replica_turn_work(responder->replica);
    while (work > 0 && (waiter = check->waiting.first) != nullptr) {
        const struct command command = write_item_command(waiter->item);
        if (waiter->id != check->measured_id) {
            check->size = (struct deletion_size){};
            check->measured_id = waiter->id;
        }
        if (!deletion_size_continue(&check->size, kv, &command, &work)) {
            return;
        }
        check->measured_id = 0; // a blocking write may come back
        waiter_list_remove(waiter);
        const uint64_t room = history_room(kv_history(kv));
        // A retry deletes nothing: it gets the response of the first attempt (K5).
        if (check->size.bytes > room && !kv_has_stored_response(kv, &command)) {
            refuse(responder, waiter, check->size.bytes, room);
        } else if (!responder_maybe_end_revoked(responder, waiter)) {
            pacer_add(pacer, waiter, &command);
        }
    }
}
