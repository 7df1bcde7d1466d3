/*
 * tokens.h - admins and parents that add, narrow and remove tokens, clients that use them, and what
 * must hold of their responses (I23, I24).
 *
 * These clients change no key, so the history of the others does not depend on them.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_TOKENS_H
#define CONSENS_TESTS_SIM_TOKENS_H

#include "protocol/api/response.h"

enum {
    TOKENS_MAX = 64,
    TOKEN_CALLS_MAX = 512,
    TOKEN_FIRST_CLIENT = 1 << 30, // no operation has such a number
};

struct node;
struct world;

struct
    sim_token { // its times are numbers of calls that had been sent by then; 0: not yet
    uint32_t added_at;    // its token_add was acknowledged
    uint32_t removed_at;  // a token_rm was acknowledged
    bool is_refused;      // its only token_add was refused as not applied
    bool is_threatened;   // a token_rm was sent
    uint32_t narrowed_at; // a token_set, which takes all rights, was acknowledged
    bool may_be_narrowed; // one was sent
    uint64_t ttl_ms;      // 0: none
    uint64_t earliest_us; // of its expiry, in the world's time; 0: none
    uint64_t latest_us;   // likewise; 0: not known yet
};

struct token_call {
    uint32_t operation; // enum op
    uint32_t caller;    // a token; TOKENS_MAX: root
    uint32_t target;    // of a write of USER_OPS
    uint32_t variant;   // random bits
    uint64_t arrived_us;
    bool is_answered;
};

struct sim_tokens {
    struct sim_token tokens[TOKENS_MAX];
    struct token_call calls[TOKEN_CALLS_MAX];
    uint32_t token_count;
    uint32_t call_count;
};

void tokens_reset(struct world *world);
/* Sends a call to some node, and plans the next. */
void tokens_act(struct world *world);

bool tokens_is_client(uint64_t client);
void tokens_deliver(struct world *world, struct node *node, uint64_t client);
void tokens_take_response(struct world *world,
                          struct node *node,
                          uint64_t client,
                          const struct response *response);
/* An event of a watch. Always true. */
bool tokens_take_event(struct world *world,
                       struct node *node,
                       uint64_t client,
                       const struct response *response);

#endif
