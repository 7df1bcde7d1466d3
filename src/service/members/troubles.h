/*
 * troubles.h - the words for a member that cannot be relied on to store writes (Z12).
 *
 * Thread: any.
 */
#ifndef CONSENS_SERVICE_TROUBLES_H
#define CONSENS_SERVICE_TROUBLES_H

#include <stdint.h>

struct trouble_words {
    const char *state;  // follows the member's name
    const char *remedy; // a sentence without its period
};

/* For enum paxos_trouble. NONE stands for a reason that the leader did not give. */
const struct trouble_words *troubles_words_of(uint32_t trouble);

#endif
