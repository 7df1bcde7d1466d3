/*
 * learner_admission.h - a learner that starts as etcd is admitted only through its entry in the
 * member table (Z15). This file marks its Config messages, judges them on the leader, and carries a
 * refusal back.
 *
 * Thread: engine only. No I/O.
 */
#ifndef CONSENS_ENGINE_REPLICA_LEARNER_ADMISSION_H
#define CONSENS_ENGINE_REPLICA_LEARNER_ADMISSION_H

#include "engine/replica/inspect.h"

enum {
    LEARNER_ADMISSION_PATIENCE_MS = 3000
}; // a learner may start just before its MemberAdd

struct ticket_claim { // a reservation that is to get a name
    uint64_t id;      // 0: none
    char name[MEMBER_NAME_BYTES];
};

struct ticket_verdict { // on the last applicant for an index
    struct paxos_id incarnation;
    uint32_t ticket;
    uint64_t until_ms;
};

struct learner_admission {
    // On the leader:
    struct ticket_verdict verdicts[PAXOS_MEMBERS_MAX];
    uint32_t reply; // for the sender of the frame that is being handled
    struct ticket_claim claim;
    // On the learner: the refusals since the last break.
    uint32_t refusal;
    uint64_t first_refused_ms;
    uint64_t last_refused_ms;
};

/* May change a Config message. False: the core must not get the message. */
bool learner_admission_admit(struct replica *replica, struct paxos_message *message);
/* The ticket for a Config message that the core sends. */
uint32_t learner_admission_choose(const struct replica *replica,
                                  const struct paxos_message *message);

/* True if this node leads, and neither its Config nor its table can be out of date. */
bool learner_admission_can_judge(const struct replica *replica);
/* The index of the member with this name, even if its info is unknown; or NO_MEMBER. */
uint32_t learner_admission_find_index(const struct replica *replica, struct cs_view name);
/* Returns the claim that the last applicant needs, and forgets it. */
struct ticket_claim learner_admission_take_claim(struct replica *replica);

/*
 * Why leaders have refused this node for LEARNER_ADMISSION_PATIENCE_MS; otherwise
 * PAXOS_TICKET_NONE.
 */
uint32_t learner_admission_refusal(const struct replica *replica);
/*
 * The first address that MemberUpdate has given in place of the member's own. False: there is none.
 */
bool learner_admission_find_update(const struct replica *replica,
                                   const struct member_info *info,
                                   char out_address[static MEMBER_ADDRESS_BYTES]);
/* Writes a peer URL as tcp://host:port. */
void learner_admission_write_address(struct cs_view url,
                                     char out_address[static MEMBER_ADDRESS_BYTES]);
/* Makes this node's member info state another peer address. */
void learner_admission_set_address(struct replica *replica, const char *address);

#endif
