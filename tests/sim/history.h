/*
 * history.h - what clients of the simulator have asked, and what they were answered.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_HISTORY_H
#define CONSENS_TESTS_SIM_HISTORY_H

#include "lincheck/lincheck.h"
#include "protocol/api/request.h"
#include "sim/options.h"
#include "sim/sessions.h"

#include <consens/paxos.h>

enum {
    KEYS_MAX = 50,
    KEY_NUMBER = KEYS_MAX, // counted by INCR
    KEY_FOLDER,            // with the keys that ADD makes
    KEY_OWNED,             // keys that go with others
    KEY_SEAT,              // of a table with one seat, for whoever comes first
    KEYS_ALL,
};

struct node;
struct world;

struct sim_operation {
    uint32_t client;
    uint32_t node;
    uint32_t operation; // enum op
    uint32_t key;
    uint32_t condition; // enum command_condition
    uint32_t consistency;
    uint32_t value_bytes;
    bool must_be_undoable;
    uint64_t condition_revision;
    uint64_t min_revision;
    uint64_t timeout_ms;
    uint64_t life;    // of the node when it was sent
    uint64_t invoked; // points of the world's order
    uint64_t returned;
    uint64_t invoked_us;
    uint64_t leaders;        // leaderships there had been when it was invoked
    uint64_t floor_revision; // highest revision acknowledged before it was invoked (I13)
    uint64_t session;        // 0: none; then what follows up to is_again says nothing
    uint64_t sequence;
    uint64_t acknowledged;
    uint64_t earliest_ms;   // log time: it is applied then or later
    uint64_t opens;         // sessions that were open for certain when it was sent
    uint32_t first;         // attempt of this write; its own number if there is one only
    uint32_t open_attempts; // of a first attempt: that may be applied, as far as is known
    bool is_again;          // not the first attempt
    bool is_told;           // of a first attempt: some attempt had the answer ...
    struct told_result told; // ... this one ...
    uint64_t told_at;        // ... at this point
    uint64_t made_revision;  // of a put, as anybody was told of it (I14)
    bool is_answered;
    bool is_abandoned; // its client has gone on
    bool is_probe;     // of the liveness phase; its client is the node
    bool was_seen;     // a put whose value somebody read
    // The answer:
    enum cs_status status;
    uint64_t revision;
    uint64_t lag_ms;
    uint64_t item_revision;
    uint64_t version;
    uint64_t created_revision;
    uint64_t value; // FOUND: number of the put that wrote it
    struct request_options options;
    struct request_parts parts;
};

struct client {
    bool is_waiting;
    uint32_t operation;               // the current one
    uint64_t seen_revision[KEYS_ALL]; // of each key, as this client last saw it
    uint64_t last_revision;
    bool has_once; // this write had an idempotency key, and may be sent again
    uint32_t once;
};

struct key_fact { // a revision of a key, as answers tell it
    uint64_t revision;
    uint64_t version;
    uint32_t key;
    uint32_t operation; // the put; UINT32_MAX: a delete
    bool is_delete;
};

struct seen_item { // of a list
    uint32_t key;
    uint32_t put; // that wrote it
    uint64_t revision;
    uint64_t version;
};

struct request_names { // of a request that a node is given
    char key[KEY_NAME_BYTES];
    char other[KEY_NAME_BYTES];
    char fence[KEY_NAME_BYTES];
    char once[KEY_NAME_BYTES];
    struct cs_buffer branches;
};

struct acknowledgement { // the first answer with such a high revision
    uint64_t revision;
    uint64_t own_ms[PAXOS_MEMBERS_MAX]; // by each node's clock; 0: before that began
};

struct history {
    struct sim_operation *operations;
    uint32_t count;
    uint32_t capacity;
    uint64_t order;               // the last point given out
    uint64_t acked_revision;      // highest of any linearizable answer (I13)
    struct acknowledgement *acks; // oldest first (I26)
    size_t ack_count;
    size_t ack_capacity;
    struct key_fact *facts; // [revision][key]; those of revision 0 are unused
    size_t fact_capacity;   // in revisions
    size_t fact_count;
    struct seen_item *seen; // by lists
    uint32_t seen_count;
    uint32_t seen_capacity;
    struct lincheck_operation *linear; // the history as lincheck knows it
    size_t linear_count;
    size_t linear_capacity;
    struct lincheck *lincheck;
    uint64_t key_revision[KEYS_ALL]; // of each key, as anybody last saw it
    uint64_t key_created[KEYS_ALL];
};

/* ---- history.c ---- */
void history_reset(struct history *history);
void history_release(struct history *history);
uint32_t history_add(struct history *history, const struct sim_operation *operation);
/* Judges one answer as it comes (I13, I15, dirty reads). */
void history_judge_answer(struct world *world,
                          struct node *node,
                          struct sim_operation *operation,
                          struct cs_view value);
/* Notes what a list shows. */
void history_take_list(struct world *world,
                       struct node *node,
                       struct sim_operation *operation,
                       const struct response *reply);
/* What a revision made of a key, if any answer told it; NULL: none did. */
const struct key_fact *
history_fact(const struct history *history, uint64_t revision, uint32_t key);
/* The answer comes from the state. */
bool history_is_executed(const struct sim_operation *operation);
/* It has made a revision. */
bool history_has_changed(const struct sim_operation *operation);
/* It was refused for certain, whenever it was sent. */
bool history_is_void(const struct world *world, const struct sim_operation *operation);

/* ---- folders.c ---- */
void folders_judge(struct world *world);

/* ---- verdict.c ---- */
/* The whole history: I12 by search, by revisions, and the final state. */
void history_judge(struct world *world);
/* The number of the put that wrote this value; UINT32_MAX: nobody did. */
uint32_t
history_put_of(const struct history *history, uint32_t key, struct cs_view value);
void history_make_value(struct cs_buffer *out, uint32_t operation, uint32_t bytes);

#endif
