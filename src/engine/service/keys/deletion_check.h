/*
 * deletion_check.h - the option `undoable`: refuses a write if this node's history could not hold
 * the keys that it deletes. Writes are measured one after the other, a slice in each turn, and then
 * go to the pacer.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_DELETION_CHECK_H
#define CONSENS_ENGINE_SERVICE_KEYS_DELETION_CHECK_H

#include "engine/kv/history/deletion_size.h"
#include "engine/service/keys/pacer.h"

struct deletion_check {
    struct waiter_list waiting; // their state is WAITER_SUBMITTED
    uint64_t measured_id;       // of the waiter that `size` belongs to
    struct deletion_size size;
};

/* End of a turn, while the revision is complete. The next turn is due at once if a write waits. */
void deletion_check_flush(struct deletion_check *check, struct pacer *pacer);

#endif
