/*
 * tokens.h - admins and parents that add, declare, narrow and remove tokens, clients that use them,
 * wrong wall clocks, and what must hold of the responses (I23, I24, U21 to U23).
 *
 * These clients change no key, so the history of the others does not depend on them.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_TOKENS_H
#define CONSENS_TESTS_SIM_TOKENS_H

#include "consens/paxos_message.h"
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
    bool has_terms;       // its token_add was acknowledged, and has stored this:
    uint64_t expires_ms;
};

struct token_call {
    uint32_t operation; // enum op
    uint32_t caller;    // a token; TOKENS_MAX: root
    uint32_t target;    // of a write of USER_OPS
    uint32_t variant;   // random bits
    bool is_repeated;   // a token_add for a name that has been added
    uint64_t arrived_us;
    bool is_answered;
};

struct token_clock {  // of a node
    int64_t error_us; // of its wall clock
    uint64_t life;    // of the node, in which its monotonic clock has had these leads:
    int64_t least_lead_us;
    int64_t most_lead_us;
};

struct sim_tokens {
    struct token_clock clocks[PAXOS_MEMBERS_MAX];
    uint32_t wrong_mask; // the minority of nodes whose wall clocks jump
    struct sim_token tokens[TOKENS_MAX];
    struct token_call calls[TOKEN_CALLS_MAX];
    uint32_t token_count;
    uint32_t call_count;
};

void tokens_reset(struct world *world);
typedef uint64_t tokens_wall_clock(void);
/* The node's wall clock, which may be wrong. NULL in a world without tokens. */
tokens_wall_clock *tokens_clock_of(struct world *world, const struct node *node);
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
