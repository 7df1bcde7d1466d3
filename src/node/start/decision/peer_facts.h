/*
 * peer_facts.h - the facts of a start that follow from the settings, the log, the peers and an
 * order of `consens bootstrap`.
 *
 * Thread: that of the replica. No I/O.
 */
#ifndef CONSENS_NODE_START_DECISION_PEER_FACTS_H
#define CONSENS_NODE_START_DECISION_PEER_FACTS_H

#include "engine/replica/inspect.h"
#include "engine/wal/fields.h"
#include "node/start/decision/member_index.h"
#include "node/start/decision/table.h"
#include "node/start/decision/takeover_facts.h"
#include "protocol/wire/bootstrap.h"

struct survivor_log {
    struct paxos_ballot accepted; // round 0: unknown
    bool has_slots;               // the next two are known; otherwise they are 0
    cs_slot length;
    cs_slot decided;
};

struct peer_facts { // begins as zero, and lasts as long as the process
    struct start start;
    const struct settings *settings;
    struct paxos_id cluster_id;
    struct bootstrap_order order;
    uint64_t order_until_ms; // 0: there is none
    uint64_t uploaded_bytes; // of its backup; the caller sets these two
    struct id_text staged;   // the backup that the directory holds
    uint64_t old_leader_until_ms;
    uint64_t serving_until_ms;
    struct survivor_log last_logs[PAXOS_MEMBERS_MAX]; // as last heard in this run
    struct takeover_facts takeover;
    // For messages:
    struct paxos_id other; // the last other cluster that was heard
    uint32_t newer;        // masks of members
    uint32_t unproven;
    uint32_t unwilling;
};

/* Before each run. `settings` must outlive it. */
void peer_facts_take_settings(struct peer_facts *known, const struct settings *settings);
/* Once the log is open. */
void peer_facts_take_config(struct peer_facts *known,
                            const struct paxos_config *config,
                            struct paxos_id origin);
void peer_facts_take_layout(struct peer_facts *known, const struct member_layout *layout);
/* While the node runs: takes the facts of the peers, and then a step. */
struct start_plan peer_facts_step(struct peer_facts *known,
                                  struct replica *replica,
                                  const struct member_layout *layout,
                                  uint64_t now_ms);

/* True while an order lasts that differs from this one. */
bool peer_facts_has_other_order(const struct peer_facts *known,
                                const struct bootstrap_order *order,
                                uint64_t now_ms);
/* Begins or prolongs an order. No other one may last. */
void peer_facts_take_order(struct peer_facts *known,
                           const struct bootstrap_order *order,
                           uint64_t now_ms);
/* When a run begins to serve: replacing the files may have taken longer than an order lasts. */
void peer_facts_resume_order(struct peer_facts *known, uint64_t now_ms);

/* The rule for choosing a survivor (M7), as far as the other one's figures are known. */
bool survivor_is_newer(const struct survivor_log *other, const struct survivor_log *own);

#endif
