/* apply.c - decided slots into the state machine: in order, each once (I8). */
#include "base/check.h"
#include "engine/origin.h"
#include "engine/parts.h"
#include "engine/slot.h"

/* Applies the commands of a slot, and answers this node's clients that wait for them. */
static bool apply_commands(struct replica *replica,
                           const struct paxos_entry *entry,
                           struct cs_view payload)
{
    const struct paxos_settings *self = &replica->settings.core;
    struct slot_run run;
    slot_begin(&run, replica->kv, entry, payload);
    while (slot_next(&run)) {
        waits_note_applied(replica, &run.command);
        replica->stats.writes_applied++;
        if (run.origin.seat == self->seat && run.origin.boot == self->boot) {
            answers_finish_write(replica, run.origin.request_id, &run.result);
        }
    }
    replica->stats.batches_applied++;
    replica->levels.needed = run.needed_level;
    return slot_end(&run);
}

bool apply_entry(struct replica *replica,
                 const struct paxos_entry *entry,
                 struct cs_view payload)
{
    CHECK(entry->slot == replica->applied + 1);
    if (!apply_commands(replica, entry, payload)) {
        set_halt(replica, PAXOS_HALT_UNREADABLE, replica->settings.core.seat);
        return false;
    }
    replica->applied = entry->slot;
    replica->applied_time_ms = entry->time_ms;
    reports_note_slot(replica);
    return true;
}

void apply_enter_cluster(struct replica *replica)
{
    const struct paxos_config *config = paxos_config_of(replica->core);
    if (!replica->awaits_cluster || config->member_count == 0) {
        return;
    }
    replica->awaits_cluster = false;
    origin_enter_cluster(replica->kv, config->cluster_id);
    saves_want(replica); // peers take no snapshot that a restore wrote
}

void apply_decided(struct replica *replica)
{
    apply_enter_cluster(replica);
    while (replica->applied < replica->view.decided && !is_behind(replica)) {
        const struct paxos_entry *entry =
            paxos_entry_at(replica->core, replica->applied + 1);
        if (!apply_entry(replica, entry, bodies_get(&replica->bodies, entry))) {
            return;
        }
    }
    if (!is_behind(replica)) {
        CHECK(replica->applied == replica->view.decided);
        settle_requeue(&replica->settling, &replica->waiters, &replica->writes);
    }
}
