/*
 * apply.c - applies decided slots to the state machine, in order and exactly once (I8).
 *
 * A slot is applied in steps: its expirations, each command, and each slice of a large removal
 * (Q2). A turn takes steps until its work budget is spent (Q1).
 */

#include "base/alloc.h"
#include "base/check.h"
#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/replica/internal.h"
#include "engine/replica/origin.h"

#include <stdlib.h>

enum { BACKLOG_WINDOWS = 4 }; // of the core; a larger backlog ignores the work budget

struct decided_slot {
    STAILQ_ENTRY(decided_slot) links;
    struct paxos_entry entry;
    struct shared *payload;
};

void apply_init(struct replica *replica)
{
    STAILQ_INIT(&replica->backlog.slots);
    replica->backlog.work = replica_turn_work(replica);
}

static void
push(struct backlog *backlog, const struct paxos_entry *entry, struct shared *payload)
{
    struct decided_slot *slot = alloc_bytes(sizeof *slot);
    slot->entry = *entry;
    slot->payload = shared_retain(payload);
    STAILQ_INSERT_TAIL(&backlog->slots, slot, links);
    backlog->count++;
    backlog->bytes += sizeof *slot + shared_view(payload).bytes;
}

static void pop(struct backlog *backlog)
{
    struct decided_slot *slot = STAILQ_FIRST(&backlog->slots);
    STAILQ_REMOVE_HEAD(&backlog->slots, links);
    backlog->count--;
    backlog->bytes -= sizeof *slot + shared_view(slot->payload).bytes;
    shared_release(&slot->payload);
    free(slot);
}

void apply_fini(struct replica *replica)
{
    while (replica->backlog.count > 0) {
        pop(&replica->backlog);
    }
    CHECK(replica->backlog.bytes == 0);
}

/* ---- steps ---- */

static void begin_slot(struct replica *replica)
{
    struct backlog *backlog = &replica->backlog;
    const struct decided_slot *slot = STAILQ_FIRST(&backlog->slots);
    CHECK(slot->entry.slot == replica->applied + 1);
    CHECK(slot->entry.slot <= replica->view.decided);
    backlog->is_begun = true;
    backlog->spans_turns = false;
    backlog->command_index = 0;
    backlog->digest_before = kv_digest(replica->kv);
    backlog->revision_before = kv_revision(replica->kv);
    slot_begin(&backlog->run, replica->kv, &slot->entry, shared_view(slot->payload));
    backlog->work_before = kv_work(replica->kv);
}

static void note_command(struct replica *replica, struct slot_run *run)
{
    const struct paxos_settings *self = &replica->settings.core;
    if (kv_is_applying(replica->kv)) {
        replica->backlog.work = 0; // it has paused (Q4)
        return;
    }
    size_t bytes = run->command->branches.bytes + run->response.results.bytes;
    replica->backlog.work -= WORK_OF_STEP + (int64_t)(bytes / WORK_COPIED_BYTES);
    replica->stats.writes_applied++;
    run->response.work = kv_work(replica->kv) - replica->backlog.work_before;
    replica->backlog.work_before += run->response.work;
    bool is_own = run->origin->member_index == self->member_index &&
                  run->origin->boot == self->boot;
    if (is_own) {
        inflight_note_applied(&replica->inflight, run->origin->request_id);
        replica->liveness.awaited_leader = NO_MEMBER;
    } else {
        renewal_results_maybe_send(replica, run);
    }
    replica->backlog.reported_id = is_own ? run->origin->request_id : 0;
    replica->observer.command_applied(replica->observer.context, run->command,
                                      &run->response, replica->backlog.reported_id);
    replica->backlog.reported_id = 0;
    replica->backlog.command_index++;
}

uint32_t replica_command_index(const struct replica *replica)
{
    return replica->backlog.command_index;
}

static void end_slot(struct replica *replica)
{
    struct backlog *backlog = &replica->backlog;
    CHECK(backlog->is_begun);
    CHECK(!kv_is_applying(replica->kv));
    // The revision never falls. A snapshot may bring any number, so a wrap must pass.
    CHECK(kv_revision(replica->kv) - backlog->revision_before <= INT64_MAX);
    replica->levels.needed = backlog->run.needed_level;
    if (!slot_end(&backlog->run)) {
        set_halt(replica, PAXOS_HALT_UNREADABLE, replica->settings.core.member_index);
        return;
    }
    replica->stats.batches_applied++;
    replica->applied++;
    replica->applied_time_ms = backlog->run.time_ms;
    replica->applied_at_ms = replica->now_ms;
    backlog->applied_chain = STAILQ_FIRST(&backlog->slots)->entry.chain;
    backlog->is_begun = false;
    if (backlog->spans_turns) {
        backlog->work = 0; // a snapshot can begin only between slots
    }
    pop(backlog);
    reports_note_slot(replica);
}

static void take_step(struct replica *replica)
{
    struct backlog *backlog = &replica->backlog;
    if (kv_needs_sweep(replica->kv)) {
        kv_sweep(replica->kv, (uint64_t)replica_turn_work(replica));
        backlog->work_before = kv_work(replica->kv);
        backlog->work = 0; // even after the last slice, so that watchers are served
        return;
    }
    uint64_t before = kv_work(replica->kv);
    kv_mark_after(replica->kv, (uint64_t)replica_turn_work(replica));
    if (!backlog->is_begun) {
        begin_slot(replica);
    } else if (kv_is_applying(replica->kv)) {
        kv_continue(replica->kv, &backlog->run.response);
        note_command(replica, &backlog->run);
    } else if (slot_prepare(&backlog->run, (uint64_t)replica_turn_work(replica))) {
        backlog->work = 0;
    } else if (slot_next(&backlog->run)) {
        note_command(replica, &backlog->run);
    } else {
        end_slot(replica);
    }
    backlog->work -= (int64_t)(kv_work(replica->kv) - before);
}

/* ---- slots ---- */

bool apply_entry(struct replica *replica,
                 const struct paxos_entry *entry,
                 struct cs_view payload)
{
    CHECK(replica->backlog.count == 0);
    struct shared *copy = shared_copy(payload);
    push(&replica->backlog, entry, copy);
    shared_release(&copy);
    while (replica->backlog.count > 0 && replica->halt == PAXOS_HALT_NONE) {
        take_step(replica);
    }
    return replica->halt == PAXOS_HALT_NONE;
}

void apply_enter_cluster(struct replica *replica)
{
    const struct paxos_config *config = paxos_config_of(replica->core);
    if (!replica->awaits_cluster || config->member_count == 0) {
        return;
    }
    replica->awaits_cluster = false;
    origin_enter_cluster(replica->kv, config->cluster_id);
    saves_want(replica); // peers do not accept the snapshot of a restore
}

void apply_decided(struct replica *replica)
{
    struct backlog *backlog = &replica->backlog;
    apply_enter_cluster(replica);
    cs_slot last = replica->applied + backlog->count;
    while (!replica_is_behind(replica) && last < replica->view.decided) {
        const struct paxos_entry *entry = paxos_entry_at(replica->core, ++last);
        push(backlog, entry, payloads_get(&replica->payloads, entry));
    }
    uint64_t bytes_max = BACKLOG_WINDOWS * replica->settings.core.window_bytes;
    while (backlog->count > 0 && replica->halt == PAXOS_HALT_NONE &&
           ((backlog->work > 0 && !saves_is_congested(replica)) ||
            backlog->bytes > bytes_max)) {
        take_step(replica);
    }
    if (replica->applied == replica->view.decided) {
        inflight_requeue(&replica->inflight, &replica->writes, &replica->observer);
    }
}

void apply_flush(struct replica *replica)
{
    struct backlog *backlog = &replica->backlog;
    backlog->work = replica_turn_work(replica);
    backlog->spans_turns = true;
    if (backlog->count > 0) {
        apply_decided(replica);
        liveness_note_freshness(replica);
    }
}
