/*
 * changed.h - a rig whose cluster has changed its members.
 *
 * Thread: any.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_CHANGED_H
#define CONSENS_TESTS_UNIT_SUPPORT_CHANGED_H

#include "engine/paxos/core.h"
#include "unit/support/guests.h"

enum { GENERATION = 5, FOUNDERS = 77, FIRST_ROUND = 4, SILENT_MS = 3000 };

/*
 * A Config from one letter a seat: `v` voter, `l` learner, `r` replica, `-` vacant, and `V` or `L`
 * for the directory guest_id(seat).
 */
static inline struct paxos_config changed_config(const char *seats, uint32_t generation)
{
    struct paxos_config config = {.cluster_id = {.high = 9, .low = 9},
                                  .epoch = 1,
                                  .started = 1,
                                  .generation = generation,
                                  .founders = FOUNDERS};
    for (uint32_t seat = 0; seats[seat] != '\0'; seat++) {
        char kind = seats[seat];
        bool is_other = kind == 'V' || kind == 'L';
        config.member_count++;
        config.vacant |= (uint32_t)(kind == '-') << seat;
        config.learners |= (uint32_t)(kind == 'l' || kind == 'L') << seat;
        config.replicas |= (uint32_t)(kind == 'r') << seat;
        if (kind != '-') {
            config.incarnation[seat] =
                is_other ? guest_id(seat) : paxos_rig_incarnation(seat);
            config.node[seat] = is_other ? config_node_of(guest_id(seat)) : seat + 1;
            config.name[seat] = paxos_rig_name(seat);
        }
    }
    return config;
}

/* Seat 0 has accepted FIRST_ROUND of seat 1 with these members. The rig is not started. */
static inline void changed_init(struct paxos_rig *rig, const char *seats)
{
    const struct paxos_config config = changed_config(seats, GENERATION);
    paxos_rig_init(rig, 0, config.member_count);
    rig->recovered.config = config;
    rig->recovered.promised = rig->recovered.accepted = paxos_rig_ballot(FIRST_ROUND, 1);
}

static inline void changed_make(struct paxos_rig *rig, const char *seats)
{
    changed_init(rig, seats);
    paxos_rig_start(rig);
    paxos_rig_open_gate(rig);
}

/* The ROSTER of a member that has accepted this round of seat 1. */
static inline struct paxos_message changed_roster(struct paxos_rig *rig,
                                                  uint32_t from,
                                                  uint32_t round,
                                                  struct paxos_config config)
{
    struct paxos_message message = paxos_rig_message(PAXOS_CONFIG, from, rig);
    message.from_incarnation = config.incarnation[from];
    message.ballot = paxos_rig_ballot(round, 1);
    message.config_message.config = config;
    message.config_message.name = config.name[from];
    return message;
}

/* The seat promises the core's ballot, with the log of this round of seat 1. */
static inline void changed_promise(struct paxos_rig *rig,
                                   uint32_t from,
                                   uint32_t round,
                                   struct paxos_config config)
{
    struct paxos_message message = paxos_rig_promise_from(rig, from);
    message.promise.accepted = paxos_rig_ballot(round, 1);
    message.promise.config = config;
    paxos_rig_receive(rig, &message);
}

#endif
