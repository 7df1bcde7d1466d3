/*
 * registrar.h - keeps the member table (engine/kv/store/member_table.h) up to date (Z15). A node
 * that started as etcd writes its own entry. The leader, however it started, makes the table follow
 * Config, and gives each member the vote that its entry asks for.
 *
 * Each step follows from the state and from Config, so a new leader continues where another ended.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_MEMBERS_REGISTRAR_H
#define CONSENS_ENGINE_SERVICE_MEMBERS_REGISTRAR_H

#include "engine/service/keys/write_path.h"

struct registrar_write { // the last one; an equal one waits until retry_ms
    uint64_t digest;
    uint64_t retry_ms;
};

struct registrar {
    struct replica *replica;
    const struct service_settings *settings;
    struct write_path *writes;
    struct registrar_write own;
    struct registrar_write leaders;
    struct paxos_ballot ballot; // in which it last compared the table with Config
    uint64_t look_ms;           // ... and when it does so again
    uint64_t change_ms;         // no change of a member is requested before
    uint64_t change_count;
    bool is_busy;    // the last comparison has found a difference
    bool is_entered; // the table has had this node with its present client URLs
};

/* True while the requests of etcd's API must wait for this node's entry (N3). */
bool registrar_is_awaited(const struct registrar *registrar);
/* End of a turn. `is_current`: see etcd_admission_is_current(). */
void registrar_flush(struct registrar *registrar, bool is_current);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t registrar_next_ms(const struct registrar *registrar);

#endif
