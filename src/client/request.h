/*
 * request.h - a request that owns its bytes. request.c creates, formats and copies it, options.c
 * sets its options, and txn.c combines requests into a transaction.
 *
 * Thread: any; one at a time.
 */
#ifndef CONSENS_CLIENT_REQUEST_H
#define CONSENS_CLIENT_REQUEST_H

#include "protocol/api/options.h"
#include "protocol/api/txn.h"
#include "protocol/wire/client_request.h"

#include <consens/client.h>

enum request_text { // buffers besides the key and the value
    REQUEST_OWNER,
    REQUEST_FENCE,
    REQUEST_ONCE,
    REQUEST_AFTER,
    REQUEST_END,
    REQUEST_OWNED_BY,
    REQUEST_STATE,
    // The packed elements of a transaction:
    REQUEST_CONDITIONS,
    REQUEST_OPERATIONS,
    REQUEST_OTHERS, // operations, or one txn if other_count is 0
    REQUEST_TEXTS,
};

struct long_key { // one that a request names
    size_t bytes; // 0: there is none
    size_t limit;
    enum consens_code refusal; // unless the request asks for long keys
};

struct consens_request {
    struct request base;    // its views point into the buffers
    struct cs_buffer bytes; // the key, then the value; in a copy the packed transaction
    enum consens_delivery delivery;
    enum consens_code refusal; // CONSENS_OK, or why it cannot be sent
    char *reason;              // the error message of the refusal
    uint64_t limit;            // that it exceeds; 0: none
    uint64_t actual;
    uint64_t cluster;         // whose revisions it names (succession.h); 0: not known
    uint32_t condition_count; // this and the next two: of a transaction
    uint32_t operation_count;
    uint32_t other_count;
    bool has_write;           // in any branch
    bool has_reads;           // likewise: a get, a list or prev_item
    bool compares_revision;   // likewise: a condition on a revision or a version
    struct long_key in_parts; // the first one of a transaction
    bool has_special_option;  // one that keeps it out of batches (batches.c)
    bool fails_if_full;       // without a retry, because the caller can free space
    struct cs_buffer texts[REQUEST_TEXTS];
};

/* True if its caller gets this refusal at once, although it is retryable. */
static inline bool request_ends_at(const struct consens_request *request,
                                   enum cs_status status)
{
    return status == CS_QUOTA_EXCEEDED ||
           (request->fails_if_full &&
            (status == CS_MEMORY_FULL || status == CS_DISK_FULL));
}

/* Creates a request for any operation (enum op). Ignores a key or value that it does not take. */
struct consens_request *request_of(uint32_t operation,
                                   const void *key,
                                   size_t key_bytes,
                                   const void *value,
                                   size_t value_bytes);
/* From now on all new requests of the process ask for long keys. Call it before any thread. */
void requests_ask_for_long_keys(void);
struct long_key request_find_long_key(const struct consens_request *request);
/* True if it asks for long keys, and a node may withhold one without the option `long_keys`. */
bool request_may_get_long_keys(const struct consens_request *request);
/* Marks the request as invalid, and copies the message. Only the first call counts. */
void request_refuse(struct consens_request *request,
                    enum consens_code code,
                    const char *reason);
/* Sets or replaces an option, and copies its text. Refuses the request if that is invalid. */
void request_set_option(struct consens_request *request,
                        enum option_id id,
                        struct option_value value);
/* Adds a condition to a transaction, or refuses the transaction. */
void request_add_condition(struct consens_request *txn,
                           const struct condition *condition);
/* Makes a copy that is ready to be sent. It borrows `storage`, of request_payload_bytes(), for its
 * key and value. */
void request_init_copy(struct consens_request *copy,
                       const struct consens_request *request,
                       uint8_t *storage);
void request_fini(struct consens_request *request);
/* Appends a transaction in the form of the client protocol. */
void request_pack_txn(const struct consens_request *request, struct cs_buffer *out);

static inline uint32_t request_op(const struct consens_request *request)
{
    return request->base.command.op.number;
}

/* Of its key and value; in a copy also of the packed transaction. */
static inline size_t request_payload_bytes(const struct consens_request *request)
{
    const struct command *command = &request->base.command;
    return command->op.key.bytes + command->op.value.bytes + command->branches.bytes;
}

/* Whether it changes state, so that an attempt without a response may have been applied. */
bool request_is_write(const struct consens_request *request);
/* Whether it is a write that gets a sequence number in the client's session. */
bool request_is_in_session(const struct consens_request *request);
/* Whether it is a write for which the client generates an idempotency key. */
bool request_needs_once(const struct consens_request *request);
/* Whether it can be retried even if an earlier attempt may have been applied. */
bool request_is_repeatable(const struct consens_request *request);
/* Whether its effect depends on a revision from the caller, apart from `since` and `unless`. */
bool request_names_revision(const struct consens_request *request);
/* Whether it only asks for a node's own state, which a starting node may serve too. */
bool request_suits_any_cluster(const struct consens_request *request);
/* How long it waits for one node before it tries the next. This is a fraction of the timeout, so
 * that a hung node leaves time for the others. */
uint64_t request_failover_ms(const struct consens_request *request);

struct client_event { // a watch's callback gets the first member of this, except for END
    struct consens_event event;
    bool has_more; // the items are a part of the revision after event.revision
};

#endif
