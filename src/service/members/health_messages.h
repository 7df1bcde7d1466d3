/*
 * health_messages.h - the words for a member that cannot be relied on to store writes (Z12).
 *
 * Thread: any.
 */
#ifndef CONSENS_SERVICE_MEMBERS_HEALTH_MESSAGES_H
#define CONSENS_SERVICE_MEMBERS_HEALTH_MESSAGES_H

#include <stdint.h>

struct health_message {
    const char *state;  // follows the member's name
    const char *remedy; // a sentence without its period
};

/* For enum paxos_trouble. NONE stands for a reason that the leader did not give. */
const struct health_message *health_message_of(uint32_t trouble);

#endif
