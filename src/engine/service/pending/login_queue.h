/*
 * login_queue.h - the requests that wait in logins.c, and the order in which they are served (U11).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_LOGIN_QUEUE_H
#define CONSENS_ENGINE_SERVICE_PENDING_LOGIN_QUEUE_H

#include "engine/service/access/password_cache.h"
#include "engine/service/pending/responder.h"

enum {
    LOGINS_MAX = 4096,        // beyond it, login_queue_choose_worst() is refused
    LOGINS_HASHING_MAX = 256, // changes with a password
};

enum login_stage {
    LOGIN_BARRIER,
    LOGIN_READY,
    LOGIN_QUEUED,
    LOGIN_CHECKING,
    LOGIN_HASHING,
    LOGIN_STAGES
};

struct login {
    struct requester from;
    enum login_stage stage;
    uint32_t index; // in that stage
    struct password_sender sender;
    struct share share;
    uint64_t number; // rises with each arrival
    struct wait_entry entry;
    uint64_t barrier_id;
    struct password_attempt attempt; // QUEUED and CHECKING
    uint32_t action;                 // HASHING; so are the next two
    uint32_t generation;
    uint64_t user;
    char password[PASSWORD_BYTES_MAX + 1];
    uint8_t address_bytes;
    uint8_t address[UINT8_MAX];
    size_t name_bytes;
    uint8_t name[];
};

struct login_job { // of bcrypt
    bool is_running;
    bool is_change; // it makes a hash
    bool is_decoy;  // it stands for the check of an account that does not exist
    struct password_attempt attempt;
    uint64_t started_ms;
};

struct login_queue {
    struct password_cache cache;
    struct login *stages[LOGIN_STAGES][LOGINS_MAX];
    uint32_t counts[LOGIN_STAGES];
    uint32_t choices[LOGIN_STAGES];
    uint64_t draws;
};

void login_queue_enter(struct login_queue *queue,
                       struct login *login,
                       enum login_stage stage);
/* The last login of the stage takes its place. */
void login_queue_leave(struct login_queue *queue, const struct login *login);
void login_queue_move(struct login_queue *queue,
                      struct login *login,
                      enum login_stage stage);

/* Moves the queued logins with this guess to LOGIN_CHECKING. */
void login_queue_gather(struct login_queue *queue,
                        const struct password_attempt *attempt);

/*
 * The next of a stage that is not empty: that whose address, connection and name have guessed
 * least. Now and then it is a random one, which lets every login through in the end.
 */
struct login *login_queue_choose(struct login_queue *queue, enum login_stage stage);
/* A login whose caller holds or has guessed much. There must be one; changes do not count. */
struct login *login_queue_choose_worst(struct login_queue *queue);

#endif
