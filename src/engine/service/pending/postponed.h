/*
 * postponed.h - copies of the requests that must wait before they are dispatched. Each reason has
 * its own limits, so strangers can displace neither other callers nor pending requests.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_POSTPONED_H
#define CONSENS_ENGINE_SERVICE_PENDING_POSTPONED_H

#include "base/limits/resources.h"
#include "engine/service/pending/wait_index.h"
#include "engine/service/service.h"
#include "protocol/api/login.h"

#include <bsd/sys/queue.h>

enum postponed_reason {       // in the order in which a request may meet them
    POSTPONED_FOR_ETCD,       // the node cannot serve etcd's API yet (etcd_admission.h)
    POSTPONED_FOR_PASSWORD,   // the node is checking that (password_callers.h)
    POSTPONED_FOR_CREDENTIAL, // it can neither accept nor refuse that yet (authorizer.h)
    // Its verdict depends on accounts, which this node may not have yet (U9): for a caller whom
    // the node does not know, and for an account.
    POSTPONED_FOR_LOGIN,
    POSTPONED_FOR_RIGHTS,
    POSTPONED_FOR_ORDER, // the node is recording it (orders.h)
    POSTPONED_REASONS,
};

enum {
    POSTPONED_ETCD_MAX = 4096, // each turn looks at all of them
    POSTPONED_ETCD_BYTES_MAX = 16 * 1024 * 1024 + LIMIT_COMMAND_BYTES,
    POSTPONED_CREDENTIAL_MAX = 32,
    POSTPONED_ACCOUNTS_MAX = 1024, // for each of those two reasons
    POSTPONED_PASSWORDS_MAX = 4096,
    POSTPONED_ORDERS_MAX = 1024,
    POSTPONED_CREDENTIAL_BYTES_MAX = 4 * LIMIT_COMMAND_BYTES,
};

struct postponed_request {
    TAILQ_ENTRY(postponed_request) links;
    enum postponed_reason reason;
    struct share share;
    uint64_t client;
    uint64_t barrier_id; // of all but POSTPONED_FOR_ETCD
    struct {             // of POSTPONED_FOR_PASSWORD
        bool is_over;
        enum cs_status status;
        uint8_t token[LOGIN_BYTES];
    } login;
    struct {                 // of POSTPONED_FOR_ORDER
        uint64_t entry_id;   // of the request that logs it
        uint64_t line_count; // or it waits until so many audit lines are written
        bool is_logged;      // its entry is applied, which serves as a barrier
    } order;
    uint64_t arrival_ms;
    struct wait_entry entry;
    struct request request; // its views point into `data`
    size_t bytes;
    uint8_t data[];
};

TAILQ_HEAD(postponed_queue, postponed_request);

struct postponed {
    struct wait_index *index;
    struct callers *callers;
    struct postponed_list {
        struct postponed_queue requests; // oldest first
        uint32_t count;
        size_t bytes;
    } lists[POSTPONED_REASONS];
    uint64_t counted_bytes; // in the memory budget
};

void postponed_init(struct postponed *postponed, struct wait_index *index);

/* Copies the request. NULL: the limits of that reason or the memory budget leave no room. */
struct postponed_request *postponed_add(struct postponed *postponed,
                                        enum postponed_reason reason,
                                        uint64_t client,
                                        const struct request *request);
/* Frees the copy. */
void postponed_remove(struct postponed *postponed, struct postponed_request *copy);

/* Walks all requests, by reason and then by age. NULL comes before the first and after the last. */
struct postponed_request *postponed_next(const struct postponed *postponed,
                                         const struct postponed_request *copy);

#endif
