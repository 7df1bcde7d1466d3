/*
 * serve.h - the state of a request, and the steps that all endpoints share: calling the engine,
 * labelling the reply, and reporting errors. A function that returns false or HTTP_STEP_FAILED has
 * set exchange->refusal.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_FRONT_REST_SERVE_H
#define CONSENS_FRONT_REST_SERVE_H

#include "base/json.h"
#include "base/progress.h"
#include "front/inproc/inproc.h"
#include "front/rest/credential.h"
#include "front/rest/options.h"
#include "front/rest/reply.h"
#include "protocol/api/token.h"

#define SERVE_TIMED_OUT "this node did not respond in time"

struct rest { // shared by all threads
    void *zmq_context;
    const struct settings *settings;
    const char *version;
    const struct progress
        *progress;            // of replaying the log; the engine responds afterwards
    atomic_uint whoami_count; // of auth.c, in progress
    _Atomic uint64_t next_refusal_line_ms;
    // For /-/metrics:
    int64_t started_s; // wall time
    atomic_uint watch_count;
    _Atomic uint64_t refusals[CS_STATUS_COUNT]; // without a response from the engine
};

enum trust {
    TRUST_STRANGER,  // learns only the node's name, and whether it is live and ready
    TRUST_UNCHECKED, // the service has not judged the credential yet
    TRUST_KNOWN,     // the credential is valid, or none is needed
};

struct rest_call {   // an exchange's request to the engine; see rest_session.h
    uint32_t ticket; // while it is pending; otherwise 0
    bool is_open;    // it was sent, and the endpoint has not taken its outcome
    bool is_cancellable;
    bool is_long_poll;
    bool is_cancelled;
    bool has_response;
    uint64_t deadline_ms;
    struct inproc_message *message; // holds the views of the last response
    struct response response;
    struct cs_view packed;   // its bytes
    struct cs_view verbatim; // of the next request; see struct inproc_pending
};

struct exchange { // one request and its reply
    struct rest_session *session;
    struct rest *shared;
    struct exchange *next_spare;
    struct cs_buffer body;   // of the reply, unless that is a stored value
    struct cs_buffer notes;  // scratch space for the endpoint
    struct cs_buffer fields; // the reply's labels as header lines
    // From here on, it is cleared for each request.
    const struct http_request *request;
    struct head head;
    struct credential credential;
    enum trust trust;
    uint64_t user; // as in struct caller_key; known before a long poll or a watch
    struct refusal refusal;
    struct cs_view failed; // the failed conditions of a txn, as JSON
    bool is_refused;       // by its endpoint, or before it
    bool has_response;     // from the engine
    bool is_in_whoami;
    bool is_login; // then it does not count in rest.whoami_count
    bool has_added_prefix;
    bool has_arguments;   // json_form.c has read the body into `notes`
    uint64_t deadline_ms; // see serve_deadline(); or 0
    struct rest_call call;
    struct token token;            // that tokens.c has generated
    bool is_declared;              // the caller has brought its own token instead
    struct disk_usage *disk_usage; // of metrics.c; or NULL
    struct labels labels;
    struct http_reply reply;
    struct {
        bool has_page; // in `notes`
        uint32_t attempts;
    } undo;
    struct backup_download {
        struct share place;
        uint64_t slot;   // of the snapshot
        uint64_t offset; // of the next part
        uint32_t tries;  // of that part
        char file_name[48];
    } backup;
    // Last, so that their keys and texts need not be cleared:
    struct route route;
    struct options options;
};

/* Appends ?prefix= to the route's key, once. False: the result is too long. */
bool serve_add_prefix(struct exchange *exchange);

/* False: the request would store a key above server/limits/key. */
bool serve_check_stored_key(struct exchange *exchange);

/* The request for the engine that route and options describe, without a raw body. */
struct request serve_request_of(const struct exchange *exchange);

/* False: the node is still replaying its log, and the refusal tells a known caller how far. */
bool serve_check_start(struct exchange *exchange);

/*
 * Calls the engine as the exchange's caller. DONE: it responded, possibly with an error. The
 * response's views are valid until the next call.
 *
 * At first it only sends the request, and returns LATER. The endpoint later runs
 * again from its start, and its first call then yields the outcome, without sending anything. So
 * an endpoint keeps in the exchange what it must not do twice.
 */
enum http_step serve_call(struct exchange *exchange,
                          struct request *request,
                          struct response *out_response);

/* The end of the request's timeout, for an endpoint that makes several calls. */
uint64_t serve_deadline(struct exchange *exchange);

/* Calls an operation that describes the node. It fails also if the response is an error. */
enum http_step serve_query_node(struct exchange *exchange,
                                uint32_t operation,
                                struct response *out_response);

/* Copies the leader and the revisions from a response to the response's labels. */
void serve_label(struct exchange *exchange, const struct response *response);

/* Makes the reply a 200. `body` must stay valid until it is sent. */
void serve_put_body(struct exchange *exchange, enum content content, struct cs_view body);
/* The same for a JSON object, which the caller fills between these two. The second returns DONE. */
struct json serve_open_json(struct exchange *exchange);
enum http_step serve_close_json(struct exchange *exchange, struct json *json);

/* Turns the engine's error into the refusal. Returns FAILED, as do the next two. */
enum http_step serve_refuse(struct exchange *exchange, const struct response *response);
/* 412, for a key at this revision; 0: the key does not exist. */
enum http_step serve_refuse_condition(struct exchange *exchange, uint64_t item_revision);
/* Takes the status and the message of refuse(). */
#define SERVE_FAIL(exchange, ...)                                                        \
    ((void)refuse(&(exchange)->refusal, __VA_ARGS__), (enum http_step)HTTP_STEP_FAILED)

#endif
