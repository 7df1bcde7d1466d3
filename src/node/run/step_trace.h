/*
 * step_trace.h - records every step of the core in a file, for debugging (CONSENS_TRACE=FILE).
 * `build/release/monitor FILE` checks each step against the protocol rules.
 *
 *   file     record...              append-only; each run of the node starts with BEGIN
 *   record   head, then head.bytes bytes
 *     BEGIN  step_trace_run, settings, recovered, tail entries, view
 *     STEP   step_trace_counts, event, step_trace_rest,
 *            message, its entries                           if counts.has_message
 *            messages now, messages after sync, traces, entries of the persist record
 *            proposed entry                                 if counts.has_proposed
 *            view, config, latest config
 *     END    empty: the size limit is reached, and this run records no further steps
 *
 * Structs are written in their memory layout, so only a monitor of the same build and machine can
 * read the file; the sizes in step_trace_run detect a mismatch. Stored pointers are meaningless.
 *
 * A record is written before the effects of its step are performed, so the file of a killed node
 * contains every step that its peers can have observed. Each step costs one write().
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_STEP_TRACE_H
#define CONSENS_NODE_RUN_STEP_TRACE_H

#include <consens/paxos.h>

enum step_trace_kind : uint32_t { STEP_TRACE_BEGIN = 1, STEP_TRACE_STEP, STEP_TRACE_END };

#define STEP_TRACE_MAGIC ((uint64_t)0x6563617274707473) // "stptrace"

enum { STEP_TRACE_VERSION = 3 };

struct step_trace_head {
    uint64_t magic;
    enum step_trace_kind kind;
    uint32_t bytes;
};

struct step_trace_run {
    uint32_t version;
    uint32_t message_bytes; // sizes of the structs in this file
    uint32_t settings_bytes;
    uint32_t recovered_bytes;
    uint32_t view_bytes;
    uint32_t tail_count;
};

struct step_trace_counts {
    uint32_t has_message;
    uint32_t message_entries;
    uint32_t now;
    uint32_t after_sync;
    uint32_t traces;
    uint32_t persist_entries;
    uint32_t has_proposed;
    uint32_t unused;
};

struct step_trace_rest { // the fixed-size fields of struct paxos_effects
    struct paxos_persist persist;
    struct paxos_serve serve;
    struct paxos_pull pull;
    uint64_t after_sync_token;
    cs_slot decided;
    uint64_t read_id;
    uint64_t read_ready_id;
    cs_slot read_ready_slot;
    cs_slot proposed_slot;
    uint32_t refusal;
    uint32_t halt;
};

struct step_trace;

/* Returns NULL and sets errno on failure. Recording stops at `limit_bytes`, with a warning. */
struct step_trace *step_trace_open(const char *path, uint64_t limit_bytes);
void step_trace_close(struct step_trace **trace);

/* For replica_callbacks.begun and .stepped. */
void step_trace_begin(struct step_trace *trace,
                      const struct paxos_settings *settings,
                      const struct paxos_recovered *recovered,
                      const struct paxos_core *core);
void step_trace_add(struct step_trace *trace,
                    const struct paxos_core *core,
                    const struct paxos_event *event,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view);

#endif
