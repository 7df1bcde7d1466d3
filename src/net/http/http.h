/*
 * http.h - the HTTP/1.1 server, and its interface to a front.
 *
 * The server owns connections, threads and message framing. It parses each request and passes it
 * to the front's handler, which returns a reply:
 *
 *     begin() -> plan() -> admission, body -> respond() -> write [-> read_more()] -> finish()
 *
 * The handler needs no socket and no particular version of HTTP, so any event loop can drive it.
 * It never blocks. A step that needs the engine returns "later", and the loop repeats that step
 * after http_client.wake(), after a change of the connection, and at least four times a second;
 * that of a long poll once a second.
 *
 * Thread: main starts and stops the server. A session and its exchanges belong to one event loop.
 */
#ifndef CONSENS_NET_HTTP_HTTP_H
#define CONSENS_NET_HTTP_HTTP_H

#include "base/bytes.h"
#include "base/cert_expiry.h"
#include "base/error.h"
#include "base/limits.h"
#include "base/limits/resources.h"
#include "base/stream_mux.h"
#include "config/settings.h"

#include <stdatomic.h>

enum {
    HTTP_FIELDS_BYTES_MAX = 16384,
    // Those fields, and four of the longest keys in percent-encoding.
    HTTP_HEAD_BYTES_MAX = HTTP_FIELDS_BYTES_MAX + 4 * 3 * LIMIT_KEY_BYTES,
    HTTP_HEARTBEAT_MS = 20 * 1000, // the silence of a stream before its heartbeat
    HTTP_TURN_US = 2000, // an event loop does one kind of work for this long at most
    HTTP_STRANGER_BODY_BYTES_MAX =
        128 * 1024,              // fits a socket at the default net.core.wmem_max
    HTTP_EXIT_CONFIGURATION = 2, // a certificate or key cannot be used
    HTTP_EXIT_UNAVAILABLE = 69,  // EX_UNAVAILABLE: cannot listen on the address
    HTTP_EXIT_OS_ERROR = 71, // EX_OSERR: too few threads or files, or an unfit civetweb
};

struct http;
struct refusal; // refusal.h

struct http_field {
    struct cs_view name;
    struct cs_view value; // trimmed
};

enum http_presence {
    HTTP_PRESENT,
    HTTP_UNSURE, // it has stopped sending; a round trip will show whether it still reads
    HTTP_GONE,
};

struct http_client { // the event loop's side of a request
    /* Schedules the step that has returned "later". It must not call the handler itself. */
    void (*wake)(struct http_client *client);
    /* The client of a long poll gets TCP keepalive, and is gone once it stops sending. */
    enum http_presence (*check)(struct http_client *client, bool is_long_poll);
    int descriptor; // of a connection that carries only this request; otherwise -1
    bool is_heavy; // set before wake(): that step has much to convert, so others go first
    struct share login; // see http_begin_login()
    uint64_t
        *memo; // for the front; starts at 0 and lasts as long as the connection; or NULL
};

struct http_request { // valid until finish()
    struct cs_view method;
    struct cs_view host;             // of an absolute target; otherwise data is NULL
    struct cs_view path;             // not decoded; may be "*"
    struct cs_view query;            // not decoded
    const struct http_field *fields; // of a malformed head: those before the error
    size_t field_count;
    struct cs_view body; // available in respond()
    const char *address; // the client's IP address, without port or brackets
    int descriptor;      // of the connection, only to ask for its local address
    bool is_tls;
    bool is_etcd_port;
    bool is_metrics_port; // the port serves only the metrics and the health checks
    // The CN of a verified client certificate, or empty unless it has exactly one. Without a
    // certificate, data is NULL.
    struct cs_view client_name;
    bool has_whole_body; // or none; so nobody must wait for it
    bool is_stranger;    // the connection's last reply, if any, was to a stranger
    bool is_crowded;     // its admission depends on its user, whom the plan must name
    bool is_head;        // the server omits the reply's body
    // If set, the server has refused the request, and respond() only formats the error.
    const struct refusal *refusal;
    struct http_client *client;
    // A long poll must end: its client has lost its certificate, or memory is short. The front
    // replies with this refusal, unless the request may have been applied. Otherwise NULL.
    const struct refusal *cancellation;
    const atomic_bool *is_stopping; // once true, stop waiting; outlives all streams
};

enum http_wait {        // for the cluster; it selects the admission (admission.h)
    HTTP_WAITS_NEVER,   // such as a health check, which needs no admission
    HTTP_WAITS_BRIEFLY, // for its timeout at most
    HTTP_WAITS_LONG,    // a long poll
};

struct http_plan {
    enum http_wait wait;
    const char *body_name; // for error messages; NULL: a body is refused
    uint64_t body_bytes_max;
    // As in the reply. Requires HTTP_WAITS_NEVER. The body must then be small and have a length,
    // and the request begins again once it has arrived.
    bool is_stranger;
    uint64_t user; // as in struct caller_key; known for a long poll, and if `is_crowded`
};

struct http_reply {
    int status;
    // Header lines, each ending in CR LF. The server adds Cache-Control, Date and the framing.
    const char *content_fields; // NULL: no body and no Content-Length
    struct cs_view fields;
    struct cs_view body;
    uint64_t more_bytes;        // of the body, to be fetched with read_more()
    struct http_stream *stream; // the server takes ownership, and replies through it
    bool must_close;
    bool is_read; // the request had no effect, so HTTP/2 may drop it for lack of memory
    // A built-in file. A cache may keep it, but must revalidate it before each use.
    bool is_cacheable;
    // The caller is not authenticated on a node that demands it. The server hands the reply to the
    // kernel without waiting, and closes the connection, except after a built-in file. A body above
    // HTTP_STRANGER_BODY_BYTES_MAX may be cut off.
    bool is_stranger;
};

/*
 * Call it before a request waits for the check of this user's password. Until http_end_login(), it
 * holds back no other request. False: its caller has too many (B5).
 */
bool http_begin_login(const struct http_request *request, struct cs_view user);
void http_end_login(const struct http_request *request);

enum http_flow { HTTP_FLOW_IDLE, HTTP_FLOW_MORE, HTTP_FLOW_END };

/*
 * A reply of unbounded length, which outlives its exchange. It is called when its mux stream gets a
 * message, and four times a second while it has sent nothing on that mux stream or has no head.
 */
struct http_stream {
    /*
     * Returns the head and the start of the body, or NULL to decide later. A reply without `stream`
     * is complete. A reply is required once the server is stopping.
     */
    const struct http_reply *(*begin)(struct http_stream *stream, uint64_t waited_ms);
    /* Appends a bounded part of the body. Not called until the client has taken the last part. */
    enum http_flow (*read)(struct http_stream *stream, struct cs_buffer *out);
    void (*destroy)(struct http_stream *stream);
    struct mux_stream
        // to the engine; the server opens it before begin(); destroy() closes it
        mux_stream;
    size_t bytes;  // the memory that the front holds for it
    uint64_t user; // as in struct caller_key
    // Each stream of HTTP/1.1 has a connection of its own. For their shares, those of a user count
    // as connection 0, and large ones as connection 1.
    bool is_large;
    const char *heartbeat; // NULL: it has none
    uint32_t
        idle_ms; // after this silence, read() is called four times a second; 0: never
    /* The next begin() or read() must end the reply with this error, which is valid until then. */
    void (*refuse)(struct http_stream *stream, const struct refusal *refusal);
};

enum [[nodiscard]] http_step { HTTP_STEP_LATER, HTTP_STEP_DONE, HTTP_STEP_FAILED };

struct http_handler {
    size_t
        exchange_bytes; // the memory of an exchange, without large requests and replies
    /* A session adds its descriptors to the epoll instance `poll` (-1: none), with `event_data`. */
    void *(*open)(void *context, int poll, void *event_data);
    /*
     * Sends the session's requests to the engine, and takes some responses. Call it after such an
     * event, and between any other call and the next wait. True: call it again without waiting.
     */
    bool (*advance)(void *session, bool has_event);
    void (*close)(void *session); // its exchanges must have finished

    /* Returns the exchange, which the following functions receive. */
    void *(*begin)(void *session, const struct http_request *request);
    /* Examines the head. If it fails, skip admission and body; respond() will return an error. */
    enum http_step (*plan)(void *exchange, struct http_plan *out);
    /* Valid until finish(); NULL: later. Called again, with a refusal, if a stream cannot start. */
    const struct http_reply *(*respond)(void *exchange);
    /* The next part, valid until the next call. If it fails, the reply is cut off. */
    enum http_step (*read_more)(void *exchange, struct cs_view *out_part);
    /* At any step. Cancels what is pending. */
    void (*finish)(void *exchange);
};

struct h2_connection; // h2_connection.h

struct http_fronts {
    const struct http_handler *handler; // of the native API
    void *context;
    // These are needed only if the node has the etcd port. sessions.h divides that port's paths.
    const struct http_handler *etcd_handler;
    void *etcd_context;
    /* Takes a connection of that port that has begun HTTP/2. Any thread; it must not block. */
    void (*take_h2)(void *context, struct h2_connection *h2);
    void *h2_context;
};

/* Checks the ports and the certificates for http_start(), before the node changes its disk. */
bool http_try_port(const struct settings *settings,
                   int *out_exit_code,
                   struct error *out_error);
/* Checks only the certificates. */
bool http_try_certificates(const struct settings *settings,
                           int *out_exit_code,
                           struct error *out_error);
/* The settings and the fronts' contexts must outlive the server. Returns NULL on failure. */
struct http *http_start(const struct settings *settings,
                        const struct http_fronts *fronts,
                        int *out_exit_code,
                        struct error *out_error);
/* Call several times a second. Renews or reloads the certificates, and reports their expiry. */
void http_refresh(struct http *http, struct cert_expiry_report out[CERT_EXPIRY_SUBJECTS]);
/* The connections that have not yet sent a whole request head. */
uint32_t http_count_strangers(const struct http *http);
/*
 * Gives running requests a second to reply, then closes all connections. Close those of HTTP/2
 * first.
 */
void http_stop(struct http **http);
/* The first listening port; useful if the settings say port 0. */
uint32_t http_port(const struct http *http);
/* Changes the time allowed for a request body, initially 30 s. Any thread. */
void http_set_body_deadline(struct http *http, uint64_t deadline_ms);

/* The reason phrase of a status code. */
const char *http_reason(int status);

#endif
