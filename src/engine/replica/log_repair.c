/*
 * log_repair.c - repairs decided slots that the disk has lost and the core no longer has in memory
 * (P4).
 *
 * The node knows the chain before and after the slots, so it keeps voting and acknowledging; only
 * its state machine waits. It asks the other nodes for copies, checks them against the chain, and
 * rewrites them. The state machine then catches up from the log. src/engine/wal/README.md describes
 * how lost slots are detected.
 */
#include "base/check.h"
#include "base/marks.h"
#include "engine/replica/internal.h"

static bool is_searching(const struct replica *replica)
{
    return replica->repair.fault.first != 0;
}

static void trace(const struct replica *replica, uint32_t kind, uint32_t peer)
{
    struct paxos_trace trace = {.kind = kind,
                                .peer = peer,
                                .ballot = replica->view.accepted,
                                .slot = replica->repair.fault.first};
    replica->callbacks.trace(replica->callbacks.context, &trace);
}

/* ---- asking the other nodes ---- */

static void ask(struct replica *replica, uint32_t member)
{
    struct log_repair *repair = &replica->repair;
    struct paxos_message message = {};
    paxos_stamp(replica->core, PAXOS_FETCH, member, &message);
    message.fetch.first = repair->fault.first;
    message.fetch.last = repair->fault.last;
    message.fetch.for_repair = 1;
    repair->search.member_index = member;
    repair->search.asked_ms = replica->now_ms;
    output_send(replica, &message);
}

/* Asks the next node that is not in the mask `skipped`. */
static void ask_next(struct replica *replica, uint32_t skipped)
{
    struct search *search = &replica->repair.search;
    uint32_t peers = replica->view.peers;
    if (search_next(search, peers, search->lacking, skipped, replica->now_ms)) {
        ask(replica, search->member_index);
    }
}

void log_repair_begin(struct replica *replica, const struct wal_fault *fault)
{
    struct log_repair *repair = &replica->repair;
    cs_slot decided = replica->view.decided;
    CHECK(fault->first <= decided);
    if (is_searching(replica)) {
        return; // one range at a time; a later read finds the other one again
    }
    repair->fault = *fault;
    // Undecided slots are left out: they are still in memory, and another leader may replace them.
    // Once they are decided, a later read finds them lost again.
    if (fault->last > decided) {
        repair->fault.last = decided;
        repair->fault.after_chain = paxos_chain_at(replica->core, decided);
        repair->fault.knows_after = true;
    }
    if (replica->applied + replica->backlog.count >= repair->fault.last) {
        // The other nodes may have compacted these slots, and a lagging node needs them from here.
        // After a new snapshot no node needs them.
        saves_hurry(replica);
    }
    search_succeed(&repair->search);
    trace(replica, PAXOS_TRACE_DAMAGED, replica->settings.core.member_index);
    ask_next(replica, 0);
}

void log_repair_note_compacted(struct replica *replica)
{
    struct wal_fault *fault = &replica->repair.fault;
    if (is_searching(replica) && fault->last <= replica->saving.base.slot) {
        *fault = (struct wal_fault){};
    }
}

/* ---- catching up from the log ---- */

/* Reads the log from the next slot to apply, unless that slot is lost. */
static void catch_up(struct replica *replica)
{
    struct log_repair *repair = &replica->repair;
    bool is_lost = is_searching(replica) && repair->fault.first <= replica->applied + 1;
    if (!replica_is_behind(replica) || !replica_has_state(replica) ||
        repair->is_reading || is_lost || replica->halt != PAXOS_HALT_NONE) {
        return;
    }
    repair->is_reading = true;
    replica->callbacks.read_log(replica->callbacks.context, replica->applied + 1,
                                replica->view.base,
                                replica->settings.core.message_entries,
                                replica->settings.core.message_bytes, LOG_REPAIR_COOKIE);
}

void log_repair_take_slice(struct replica *replica, const struct wal_slice *slice)
{
    replica->repair.is_reading = false;
    if (slice == nullptr) {
        return; // the next tick reads again
    }
    for (uint32_t i = 0; i < slice->entry_count; i++) {
        const struct paxos_entry *entry = &slice->entries[i];
        bool is_next =
            entry->slot == replica->applied + 1 && entry->slot <= replica->view.decided;
        if (!is_next || !apply_entry(replica, entry, slice->payloads[i])) {
            break;
        }
    }
    apply_decided(replica);
    if (replica->halt == PAXOS_HALT_NONE) {
        replica->observer.advanced(replica->observer.context, &(struct read_barriers){});
        catch_up(replica);
    }
}

/* ---- taking copies ---- */

/* Counts the message's entries that are lost here and that the sender knows to be decided. */
static uint32_t count_decided(const struct replica *replica,
                              const struct paxos_message *message)
{
    const struct wal_fault *fault = &replica->repair.fault;
    cs_slot from = message->log.from;
    cs_slot last = from + message->entry_count;
    last = last < message->log.decided ? last : message->log.decided;
    last = last < fault->last ? last : fault->last;
    return last > from ? (uint32_t)(last - from) : 0;
}

/*
 * Copies the entries to repair.entries and computes their chains. Returns false if they reach the
 * end of the lost range with a chain that differs from the log's.
 */
static bool chain_entries(struct replica *replica,
                          const struct paxos_message *message,
                          uint32_t count)
{
    struct log_repair *repair = &replica->repair;
    const struct wal_fault *fault = &repair->fault;
    struct paxos_digest chain = fault->before_chain;
    for (uint32_t i = 0; i < count; i++) {
        struct paxos_entry *entry = &repair->entries[i];
        *entry = message->entries[i];
        entry->chain = chain = paxos_chain_next(chain, entry);
    }
    bool is_end = message->log.from + count == fault->last && fault->knows_after;
    return !is_end || digest_equal(chain, fault->after_chain);
}

/*
 * Returns the number of lost slots if the message holds them all with the right chain, else 0. The
 * chain proves them even if the sender does not know that they are decided: it may be a proposer
 * that waits for this very log.
 */
static uint32_t count_proven(struct replica *replica, const struct paxos_message *message)
{
    const struct wal_fault *fault = &replica->repair.fault;
    uint64_t count = fault->last - message->log.from;
    bool is_whole = fault->knows_after && message->entry_count >= count;
    bool is_proven = is_whole && chain_entries(replica, message, (uint32_t)count);
    return is_proven ? (uint32_t)count : 0;
}

static void
rewrite(struct replica *replica, const struct cs_view *payloads, uint32_t count)
{
    struct log_repair *repair = &replica->repair;
    // Only lost slots that are decided are rewritten (P4).
    CHECK(count > 0);
    CHECK(repair->fault.first + count - 1 <= repair->fault.last);
    CHECK(repair->fault.last <= replica->view.decided);
    const struct paxos_persist record = {.kind = PAXOS_PERSIST_REPAIR,
                                         .first_slot = repair->fault.first,
                                         .entry_count = count};
    output_append_slots(replica, &record, repair->entries, payloads);
    repair->fault.first += count;
    repair->fault.before_chain = repair->entries[count - 1].chain;
    replica->stats.slots_repaired += count;
}

void log_repair_receive(struct replica *replica,
                        const struct paxos_message *message,
                        const struct cs_view *payloads)
{
    struct log_repair *repair = &replica->repair;
    struct wal_fault *fault = &repair->fault;
    if (!is_searching(replica) || message->log.from + 1 != fault->first) {
        return;
    }
    if (message->entry_count == 0) {
        repair->search.lacking |= 1u << message->from;
        ask_next(replica, repair->search.lacking);
        return;
    }
    bool is_same = digest_equal(message->log.from_chain, fault->before_chain);
    uint32_t count = is_same ? count_proven(replica, message) : 0;
    if (count == 0) {
        count = count_decided(replica, message);
        if (count == 0) {
            return;
        }
        if (!is_same || !chain_entries(replica, message, count)) {
            // Decided entries must never differ between nodes (I7).
            set_halt(replica, PAXOS_HALT_DIVERGED, message->from);
            return;
        }
    }
    rewrite(replica, payloads, count);
    search_succeed(&repair->search);
    trace(replica, PAXOS_TRACE_REPAIRED, message->from);
    if (fault->first <= fault->last) {
        ask(replica, message->from);
        return;
    }
    MARK(P4);
    *fault = (struct wal_fault){};
    catch_up(replica);
}

/* ---- time ---- */

void log_repair_notify_core(struct replica *replica)
{
    struct log_repair *repair = &replica->repair;
    const struct paxos_event event = {.type = PAXOS_EVENT_BEHIND,
                                      .now_ms = replica->now_ms,
                                      .is_behind = replica_is_behind(replica),
                                      .is_too_small = reports_is_too_small(replica)};
    if (event.is_behind != repair->was_behind ||
        event.is_too_small != repair->was_too_small) {
        repair->was_behind = event.is_behind;
        repair->was_too_small = event.is_too_small;
        effects_step(replica, &event, nullptr);
    }
}

void log_repair_tick(struct replica *replica)
{
    struct log_repair *repair = &replica->repair;
    log_repair_notify_core(replica);
    // A node that has applied the slots, or has them in its backlog, does not need them.
    bool is_needed = is_searching(replica) &&
                     replica->applied + replica->backlog.count < repair->fault.first;
    if (is_needed && search_has_failed(&repair->search, replica->now_ms) &&
        replica->halt == PAXOS_HALT_NONE) {
        set_halt(replica, PAXOS_HALT_LOST, replica->settings.core.member_index);
    }
    if (is_searching(replica) && replica->halt == PAXOS_HALT_NONE &&
        output_is_overdue(replica, repair->search.member_index,
                          repair->search.asked_ms + replica->settings.core.resend_ms)) {
        // Ask the nodes that lacked the slots again, too: they may have a copy by now, and a silent
        // node may never respond.
        ask_next(replica, 0);
    }
    catch_up(replica);
}
