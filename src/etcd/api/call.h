/*
 * call.h - a call as its handler sees it. The handler turns etcd's messages into native requests,
 * and their responses into etcd's messages.
 *
 * After the end of a call, the functions here do nothing and no callback runs. The handler's
 * `close` runs once the current function of the handler has returned.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_ETCD_API_CALL_H
#define CONSENS_ETCD_API_CALL_H

#include "etcd/api/counters.h"
#include "etcd/api/etcd.h"
#include "etcd/api/failure.h"
#include "net/crypto/credential.h"
#include "protocol/api/request.h"
#include "protocol/api/response.h"

struct etcd {
    void *zmq_context;
    const struct settings *settings;
    const struct progress *progress;
    enum settings_security security;
    _Atomic uint64_t member_id; // follows the engine's responses
    int64_t started_s;          // Unix time
    struct counters *counters;
    _Atomic uint32_t scan_count; // of calls that read large ranges
    _Atomic uint64_t last_scan_id;
    _Atomic uint64_t last_undo_id;
    _Atomic uint64_t foreign_token_ms;  // when the first one was refused; 0: never
    _Atomic uint64_t resuming_until_ms; // of the watch streams that this node has ended
    // The streams with more than their own share of renewals in flight, and those further renewals.
    _Atomic uint32_t renewing_count;
    _Atomic uint32_t renewal_count;
    // The streams of gRPC's health service share the engine's last response.
    _Atomic uint64_t next_health_poll_ms;
    atomic_bool was_ready;
};

struct etcd_handler {
    size_t state_bytes; // of call->state
    // Runs first; the caller's views do not outlast it. May be NULL.
    void (*open)(struct etcd_call *call, const struct etcd_caller *caller);
    // The only request of a method lives as long as the call, one of a stream until this returns.
    void (*receive)(struct etcd_call *call, const ProtobufCMessage *request);
    void (*end_input)(struct etcd_call *call); // of a stream of requests; may be NULL
    // Of a lasting call: the link has no further response at present. May be NULL.
    void (*drain)(struct etcd_call *call);
    // Runs once, however the call ends, even before its first request. May be NULL.
    void (*close)(struct etcd_call *call);
};

struct etcd_call {
    // For the handler:
    struct etcd *etcd;
    const struct etcd_method *method;
    void *state;        // starts zeroed
    struct arena arena; // freed after `close`
    // Follows the engine's responses: it has the node's revision of the one being handled.
    Pb__Header header;
    struct credential credential;
    bool is_tls;
    bool has_native_token; // valid or not
    bool needs_leader;
    bool is_busy;     // set by the handler: see etcd_call_is_busy()
    bool has_written; // set by the handler: any error now says that the write was applied
    bool has_ended;
    bool has_succeeded; // it has ended with ETCD_OK

    // For call.c:
    struct etcd_link *link;
    struct etcd_sink *sink;
    uint64_t deadline_ms;                                  // 0: none
    uint64_t held_bytes;                                   // counted in MEMORY_TRANSFERS
    void (*resume)(struct etcd_call *call, void *context); // of call_pause(); or NULL
    void *resume_context;
    uint64_t user;         // see etcd_call_identify()
    uint32_t first_ticket; // of its pending requests; 0: none
    bool has_request;
    bool has_begun; // its further requests are sequels (struct caller)
    bool is_trusted;
    bool was_admitted; // the engine has accepted its credential, or has needed none
    bool is_released;
    bool has_asked_name;
    bool awaits_name;
};

/* Gets each event of a watch, and then the final response. Its views last until this returns. */
typedef void
call_callback(struct etcd_call *call, void *context, const struct response *response);

/*
 * Sends a native request, of which it sets the ticket, the credential, the option `etcd` and the
 * timeout. Several may be pending; the end of the call cancels them. Returns the ticket, which is
 * valid until the final response. 0: the call has ended, possibly just now.
 */
uint32_t call_ask(struct etcd_call *call,
                  struct request *request,
                  call_callback *callback,
                  void *context);
/* The same without the option `etcd`, so it does not wait for the node to catch up. */
uint32_t call_ask_now(struct etcd_call *call,
                      struct request *request,
                      call_callback *callback,
                      void *context);
/* Cancels a watch or a blocking request. Its callback still runs, up to the final response. */
void call_cancel(struct etcd_call *call, uint32_t ticket);
/* Sends a request that has no response, also from `close`. */
void call_tell(struct etcd_call *call, struct request *request);

/* Makes the next etcd_call_resume() call this function, once. */
void call_pause(struct etcd_call *call,
                void (*resume)(struct etcd_call *call, void *context),
                void *context);

/*
 * Of a lasting call: lets another thread cause etcd_call_resume(). See mux_stream_watch_signal().
 */
bool call_watch_signal(struct etcd_call *call, int signal);

/* Of a lasting call: its thread's cache of encoded events, or NULL. */
struct memo *call_memo(const struct etcd_call *call);

/* Declares that the call holds this much memory in total. */
void call_count(struct etcd_call *call, uint64_t bytes);
/* Likewise, if the budget (base/limits/memory.h) has room for it. */
bool call_try_hold(struct etcd_call *call, uint64_t bytes);
/* Likewise; without room, it ends the call. */
bool call_hold(struct etcd_call *call, uint64_t bytes);
/* The most that a call could hold if the node had no other transfers. */
uint64_t call_hold_max(void);

/* Sends one message of a stream. */
void call_send(struct etcd_call *call, const ProtobufCMessage *message);
/* The buffer for the next part of an announced message. NULL: nobody will read it. */
struct cs_buffer *call_extend(struct etcd_call *call);
/* Sends the only message, and ends the call. */
void call_reply(struct etcd_call *call, const ProtobufCMessage *message);
/* Ends the call, with one of the constants of failure.h such as FAILURE_NONE. */
void call_end(struct etcd_call *call, struct failure failure);
void call_fail(struct etcd_call *call, enum etcd_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* etcd's error for the response's status. Its text may point into `storage`. */
struct failure call_failure_of(const struct etcd_call *call,
                               const struct response *response,
                               struct error *storage);
/* Ends the call with that error. */
void call_refuse(struct etcd_call *call, const struct response *response);
/* True unless response_is_error(); otherwise it calls call_refuse(). not_found is no error. */
bool call_check(struct etcd_call *call, const struct response *response);

/* True if the failure is FAILURE_NONE; otherwise it ends the call. */
bool call_pass(struct etcd_call *call, struct failure failure);
/* A callback that replies with only the header, or refuses. */
void call_reply_header(struct etcd_call *call,
                       void *context,
                       const struct response *response);

/* ---- call_credential.c, for call.c ---- */

struct failure call_read_credential(struct etcd_call *call,
                                    const struct etcd_caller *caller);
/* The reason with which a watch is canceled for this failure. NULL: its stream ends instead. */
const char *call_cancel_reason(const struct etcd_call *call, struct failure failure);
/* Ends the call, or sets the `refusal` of a Watch stream's sink. */
void call_refuse_credential(struct etcd_call *call, struct failure failure);
/* The callback of etcd_call_authenticate(). */
call_callback call_take_verdict;
/* The engine has refused the call's credential. True: its client should repeat the call. */
bool call_awaits_new_login(struct etcd_call *call);

#endif
