/*
 * logins.h - the requests that need bcrypt or random bytes: `login`, and `auth_change` (U11).
 *
 *   login        BARRIER --> READY: for the budget of guesses --> QUEUED --> CHECKING --> response
 *                              +--> the result is known: response
 *   auth_change  with a password: HASHING, and then a write like any other
 *
 * Other threads run the jobs. After a wrong password, checks pause for as long as the job took, and
 * then run one at a time for a while, so more threads allow no more guesses.
 * Strangers wait here, so they occupy no place of other requests.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_LOGINS_H
#define CONSENS_ENGINE_SERVICE_LOGINS_H

#include "engine/service/keys/write_path.h"
#include "engine/service/pending/login_queue.h"

struct logins {
    struct replica *replica;
    const struct service_settings *settings;
    struct responder *responder;
    struct barrier *barrier;
    struct write_path *writes;
    // Gets the responses for requesters with is_node. With REQUEST_LOCAL, they need no barrier.
    void (*on_own)(void *context, const struct response *response);
    void *own_context;
    struct login_queue *queue; // allocated by the first request
    uint64_t last_number;
    uint64_t check_ms;
    uint64_t key_retry_ms;
    struct login_job jobs[LIMIT_THREADS];
    uint32_t job_count;
    bool is_hashing;      // changes run one at a time, and so keep their order
    bool was_change;      // the last job that started
    struct login *change; // NULL: that request has ended
    uint64_t pause_until_ms;
    uint64_t single_until_ms; // a check starts only if no other job runs
    uint32_t count;           // of all stages
};

/* These take a request that has passed the check of rights. */
void logins_add(struct logins *logins,
                const struct requester *from,
                const struct request *request);
void logins_add_change(struct logins *logins,
                       const struct requester *from,
                       const struct request *request);
/* Responds and frees it. Its job may run on, and then serves others with the same password. */
void logins_refuse(struct logins *logins, struct login *login, enum cs_status status);

/* The result of service_callbacks.start_password. */
void logins_take_job(struct logins *logins, const struct password_job *job);
/* End of a turn. */
void logins_flush(struct logins *logins);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t logins_next_ms(const struct logins *logins);

#endif
