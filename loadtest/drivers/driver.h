/*
 * driver.h - the interface that each protocol implements. A driver belongs to one worker thread,
 * and sends the messages of that thread's clients.
 *
 *   start()   sends or queues the client's operations as one message
 *   wait()    flushes the queue and waits for input, at most until `until_ns`. It stores the
 *             results, and calls finish() for each message that has completed or failed
 *   expire()  abandons a message that has timed out, without calling finish() for it
 *
 * Thread: the one that opened it.
 */
#ifndef CONSENS_LOADTEST_DRIVERS_DRIVER_H
#define CONSENS_LOADTEST_DRIVERS_DRIVER_H

#include "base/bytes.h"
#include "base/status.h"
#include "config/address.h"
#include "loadtest/plan.h"

#define DRIVER_NO_VALUE UINT64_MAX // a value that this program did not write

/* How an operation ended: enum cs_status, or one of these. */
enum driver_result {
    DRIVER_TIMED_OUT = CS_STATUS_COUNT, // no response in time: may have been applied
    DRIVER_DISCONNECTED,                // the connection broke: it may have been applied
    DRIVER_NOT_SENT,                    // no connection: certainly not applied
    DRIVER_UNAVAILABLE,                 // HTTP 503: certainly not applied
    DRIVER_GARBLED,                     // the response is malformed or unexpected
    DRIVER_RESULTS,
};

struct driver_operation {
    enum operation_kind kind;
    uint32_t value_bytes; // put, cas
    uint64_t key;
    uint64_t value;              // the id of the value written or read
    uint64_t condition_revision; // cas; 0: the key must be absent
    // Set from the response:
    uint32_t result;        // enum driver_result
    uint64_t revision;      // of the store; UINT64_MAX: unknown
    uint64_t item_revision; // of the key
    uint64_t version;       // of the key; UINT64_MAX: unknown
};

struct load_client { // has at most one message in flight, of plan->batch operations
    struct driver_operation *operations;
    uint64_t due_ns;     // open loop: when it should have been sent
    uint64_t started_ns; // when it was sent
    uint64_t idle_until_ns;
    bool is_busy;
    uint32_t endpoint; // set by start(): where the message goes
};

enum { DRIVER_CAUSE_BYTES = 160 };

struct driver_cause { // details of an endpoint's last failure
    char text[DRIVER_CAUSE_BYTES];
};

struct driver_setup {
    const struct plan *plan;
    uint32_t thread;
    struct load_client *clients; // of this thread
    uint32_t client_count;
    struct driver_cause *causes; // by endpoint
    void *context;
    void (*finish)(void *context, uint32_t client);
};

struct driver {
    void *(*open)(const struct driver_setup *setup);
    void (*start)(void *state, uint32_t client);
    void (*wait)(void *state, uint64_t until_ns);
    void (*expire)(void *state, uint32_t client);
    void (*close)(void *state);
};

extern const struct driver driver_zeromq;
extern const struct driver driver_http; // the HTTP API, and etcd's JSON gateway
extern const struct driver driver_grpc;

const char *driver_result_name(uint32_t result);
/* True if the operation was executed. That includes a missing key and a failed condition. */
bool driver_result_is_success(uint32_t result);
/* True if the outcome is unknown: the operation may have been applied, or be applied later. */
bool driver_result_is_unknown(uint32_t result);
/* True if the server responded that it did not execute the operation. */
bool driver_result_is_refusal(uint32_t result);
/* True for a failure that a killed, paused or partitioned node can cause. */
bool driver_result_is_outage(uint32_t result);
/* Describes a failure for the report. */
const char *driver_result_text(uint32_t result);

/* Records why an endpoint failed. Bytes other than printable ASCII become question marks. */
void driver_set_cause(const struct driver_setup *setup,
                      uint32_t endpoint,
                      struct cs_view text);
void driver_set_cause_errno(const struct driver_setup *setup,
                            uint32_t endpoint,
                            int error);

/*
 * A value is its id in 16 hexadecimal digits, padded with dots. The id lets the checker match a
 * read to its write. driver_read_value() returns the id, or DRIVER_NO_VALUE.
 */
void driver_write_value(uint8_t *to, uint64_t value, uint32_t value_bytes);
uint64_t driver_read_value(struct cs_view bytes);

/* May block on a name server. If it returns false, `out_address` keeps the name. */
bool driver_resolve(const struct plan_endpoint *endpoint, struct address *out_address);

#endif
