/*
 * serve.c - serves a peer's Fetch of log slots: from memory if all are there, otherwise from disk
 * through the log's thread. Only a few reads run at a time. Further Fetches are dropped, and the
 * peers repeat them.
 */
#include "base/check.h"
#include "engine/replica/internal.h"

/* Begins the ENTRIES response to a Fetch from `first` on. */
static struct paxos_message start_message(const struct replica *replica,
                                          uint32_t to,
                                          struct paxos_ballot ballot,
                                          cs_slot first)
{
    struct paxos_message message = {};
    paxos_stamp(replica->core, PAXOS_ENTRIES, to, &message);
    message.ballot = ballot;
    message.log.from = first - 1;
    message.log.decided = replica->view.decided;
    return message;
}

static void serve_from_memory(struct replica *replica, const struct paxos_serve *serve)
{
    const struct paxos_settings *limits = &replica->settings.core;
    uint64_t bytes = 0;
    struct paxos_message message =
        start_message(replica, serve->to, serve->ballot, serve->first);
    message.log.from_chain = paxos_chain_at(replica->core, serve->first - 1);
    for (cs_slot slot = serve->first; slot <= serve->last; slot++) {
        bytes += paxos_entry_at(replica->core, slot)->payload_bytes;
        if (message.entry_count > 0 && (message.entry_count >= limits->message_entries ||
                                        bytes > limits->message_bytes)) {
            break;
        }
        message.entry_count++;
    }
    output_send(replica, &message);
}

/* The read with this cookie, or NULL. Cookie 0 finds a free entry. */
static struct replica_log_read *find_read(struct log_reads *reads, uint64_t cookie)
{
    for (uint32_t i = 0; i < LOG_READS_MAX; i++) {
        if (reads->table[i].cookie == cookie) {
            return &reads->table[i];
        }
    }
    return nullptr;
}

static void serve_from_log(struct replica *replica, const struct paxos_serve *serve)
{
    struct replica_log_read *read = find_read(&replica->log_reads, 0);
    bool is_known = serve->first <= replica->view.length;
    cs_slot last = serve->last;
    last = is_known && last > replica->view.durable ? replica->view.durable : last;
    if (read == nullptr || last < serve->first) {
        return;
    }
    *read = (struct replica_log_read){
        .cookie = ++replica->log_reads.last_cookie,
        .to = serve->to,
        .ballot = serve->ballot,
        .first = serve->first,
        .last = last,
        .decided = replica->view.decided,
        .for_repair = serve->for_repair != 0,
    };
    replica->callbacks.read_log(replica->callbacks.context, serve->first, last,
                                replica->settings.core.message_entries,
                                replica->settings.core.message_bytes, read->cookie);
}

void serve_fetch(struct replica *replica, const struct paxos_serve *serve)
{
    CHECK(serve->first >= 1);
    CHECK(serve->first <= serve->last);
    // Undecided slots go only to the promised ballot, or to a node that verifies them (A8, P5).
    CHECK(serve->last <= replica->view.decided || serve->for_repair != 0 ||
          ballot_is(serve->ballot, replica->view.promised));
    bool is_known = serve->last <= replica->view.length;
    CHECK(is_known || serve->first > replica->view.length);
    if (is_known && serve->first > replica->view.base) {
        serve_from_memory(replica, serve);
    } else {
        serve_from_log(replica, serve);
    }
}

/*
 * The peer asked for decided slots that are lost here, so this serves the slots after them, with
 * the preceding chain. A peer that has the lost slots learns from it that they are decided, and can
 * then return them (log_repair.c). Otherwise each node would wait for the other.
 */
static void serve_after_lost(struct replica *replica,
                             const struct replica_log_read *asked,
                             const struct wal_fault *fault)
{
    const struct paxos_serve serve = {.to = asked->to,
                                      .first = fault->last + 1,
                                      .last = asked->last};
    bool is_decided = asked->ballot.round == 0 && !asked->for_repair;
    if (is_decided && fault->knows_after && fault->last < asked->last) {
        serve_from_log(replica, &serve);
    }
}

void serve_slice(struct replica *replica, uint64_t cookie, const struct wal_slice *slice)
{
    struct replica_log_read *read = find_read(&replica->log_reads, cookie);
    CHECK(cookie != 0 && read != nullptr);
    struct replica_log_read asked = *read;
    *read = (struct replica_log_read){};
    if (slice == nullptr) {
        return; // the peer asks again
    }
    struct paxos_message message =
        start_message(replica, asked.to, asked.ballot, asked.first);
    bool is_served = slice->entry_count > 0 && !slice->is_before_lost;
    if (!is_served && asked.for_repair) {
        output_send(replica, &message); // reports that this node has no copy
    }
    if (slice->entry_count == 0 && slice->fault.first != 0) {
        serve_after_lost(replica, &asked, &slice->fault);
    }
    if (!is_served) {
        return; // lost, or the log has become shorter: the peer asks another node
    }
    CHECK(slice->entry_count <= LIMIT_MESSAGE_ENTRIES);
    CHECK(slice->entries[0].slot == asked.first);
    // Slots that were undecided when they were read may have been replaced since (I7).
    message.log.decided = asked.decided;
    message.entry_count = slice->entry_count;
    message.log.from_chain = slice->before_chain;
    wire_pack_core(&replica->output.frame, &message, slice->entries, slice->payloads);
    output_send_frame(replica, message.to);
}
