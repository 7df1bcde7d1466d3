/*
 * http.h - the HTTP/1.1 server, and its interface to a front.
 *
 * The server owns connections, threads and message framing. It parses each request and passes it
 * to the front's handler, which returns a reply:
 *
 *     head -> plan() -> admission, body -> respond() -> write [-> read_more()] -> finish()
 *
 * Thread: main starts and stops the server. One worker thread makes all calls from plan() to
 * finish(), and the handler may block it. Streams and waits are called on shared threads and must
 * not block. A request that has waited, for admission or as a long poll, begins again at plan().
 */
#ifndef CONSENS_NET_HTTP_H
#define CONSENS_NET_HTTP_H

#include "base/bytes.h"
#include "base/error.h"
#include "base/lanes.h"
#include "base/limits.h"
#include "base/validity.h"
#include "config/settings.h"

#include <stdatomic.h>

enum {
    HTTP_FIELDS_BYTES_MAX = 16384,
    // Those fields, and four of the longest keys in percent-encoding.
    HTTP_HEAD_BYTES_MAX = HTTP_FIELDS_BYTES_MAX + 4 * 3 * LIMIT_KEY_BYTES,
    HTTP_KEPT_BYTES_MAX = 64 * 1024, // a worker frees larger buffers after each request
    HTTP_STRANGER_BODY_BYTES_MAX =
        128 * 1024,              // fits a socket at the default net.core.wmem_max
    HTTP_EXIT_CONFIGURATION = 2, // a certificate or key cannot be used
    HTTP_EXIT_UNAVAILABLE = 69,  // EX_UNAVAILABLE: cannot listen on the address
    HTTP_EXIT_OS_ERROR = 71,     // EX_OSERR: too few threads, files or sockets
};

struct http;
struct http_client;
struct refusal; // refusal.h

struct http_field {
    struct cs_view name;
    struct cs_view value; // trimmed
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
    bool is_tls;
    // The CN of a verified client certificate, or empty unless it has exactly one. Without a
    // certificate, data is NULL.
    struct cs_view client_name;
    bool has_whole_body; // or none; so reading it cannot block
    bool is_stranger;    // the connection has had no reply yet
    bool is_head;        // the server omits the reply's body
    // If set, the server has refused the request, and respond() only formats the error.
    const struct refusal *refusal;
    struct http_client *client;
    struct http_wait *wait; // that the last respond() returned, and is now over; or NULL
    // With `wait`: the client's certificate is no longer valid, so the front must reply with this
    // refusal unless the request may have been applied. Otherwise NULL.
    const struct refusal *distrust;
    const atomic_bool
        *is_stopping; // once true, stop blocking; lives as long as the server
};

// Each pool admits server/http/threads requests. Some workers stay free for health checks.
enum http_pool { HTTP_POOL_NONE, HTTP_POOL_REGULAR, HTTP_POOL_LONG_POLL };

struct http_plan {
    enum http_pool pool;
    const char *body_name; // for error messages; NULL: a body is refused
    uint64_t body_bytes_max;
    // As in the reply. Requires HTTP_POOL_NONE. No worker then waits for the body: it must be small
    // and have a length, and the request begins again at plan() once it has arrived.
    bool is_stranger;
};

struct http_reply {
    int status;
    // Header lines, each ending in CR LF. The server adds Cache-Control, Date and the framing.
    const char *content_fields; // NULL: no body and no Content-Length
    struct cs_view fields;
    struct cs_view body;
    uint64_t more_bytes;        // of the body, to be fetched with read_more()
    struct http_stream *stream; // the server takes ownership, and replies through it
    struct http_wait *wait;     // the server takes ownership, and there is no reply yet
    bool must_close;
    bool is_cacheable; // a cache may keep it, but must revalidate it before each use
    // The caller is not authenticated on a node that demands it. The server hands the reply to the
    // kernel without waiting, and closes the connection. A body above HTTP_STRANGER_BODY_BYTES_MAX
    // may be cut off.
    bool is_stranger;
};

/* Suspends a request of HTTP_POOL_LONG_POLL, which then occupies no worker. */
struct http_wait {
    /* Called when `descriptor` becomes readable or the client goes, and four times a second. */
    bool (*is_over)(struct http_wait *wait, bool has_client_gone);
    void (*destroy)(struct http_wait *wait); // after finish(), or when the server stops
    int descriptor;                          // polled edge-triggered
};

enum http_flow { HTTP_FLOW_IDLE, HTTP_FLOW_MORE, HTTP_FLOW_END };

/*
 * A reply of unbounded length, which occupies no worker. It is called when its lane gets a
 * message, and four times a second while it has sent nothing on that lane or has no head.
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
    struct lane
        lane; // to the engine; the server opens it before begin(); destroy() closes it
    size_t bytes;          // the memory that the front holds for it
    const char *heartbeat; // sent after 20 s of silence; NULL: nothing
    /* The next begin() or read() must end the reply with this error, which is valid until then. */
    void (*refuse)(struct http_stream *stream, const struct refusal *refusal);
};

struct http_handler {
    /* The state of one worker thread, which the other functions receive. Not NULL for etcd. */
    void *(*open)(void *context);
    void (*close)(void *worker);
    /* Examines the head. False: skip admission and body; respond() will return an error. */
    bool (*plan)(void *worker, const struct http_request *request, struct http_plan *out);
    /* Valid until finish(). Called again, with a refusal, if the reply's stream cannot start. */
    const struct http_reply *(*respond)(void *worker);
    /* The next part, valid until the next call. False closes the connection. */
    bool (*read_more)(void *worker, struct cs_view *out_part);
    void (*finish)(void *worker);
};

struct channel; // channel.h

struct http_fronts {
    const struct http_handler *handler; // of the HTTP port
    void *context;
    // These are needed only if the node has the etcd port.
    const struct http_handler *etcd_handler;
    void *etcd_context;
    /* Takes a connection of that port that has begun HTTP/2. Any thread; it must not block. */
    void (*take_channel)(void *context, struct channel *channel);
    void *channel_context;
};

/* Checks the ports and the certificates for http_start(), before the node changes its disk. */
bool http_try_port(const struct settings *settings,
                   int *out_exit_code,
                   struct error *out_error);
/* Checks only the certificates. */
bool http_try_certificates(const struct settings *settings,
                           int *out_exit_code,
                           struct error *out_error);
/* The first three arguments must outlive the server. Returns NULL on failure. */
struct http *http_start(const struct settings *settings,
                        const struct http_handler *handler,
                        void *context,
                        int *out_exit_code,
                        struct error *out_error);
/* The same with a front for the etcd port. All channels must be closed before http_stop(). */
struct http *http_start_fronts(const struct settings *settings,
                               const struct http_fronts *fronts,
                               int *out_exit_code,
                               struct error *out_error);
/* Call several times a second. Renews or reloads the certificates, and reports their expiry. */
void http_refresh(struct http *http, struct validity_report out[VALIDITY_SUBJECTS]);
/* The connections that have not yet sent a whole request head. */
uint32_t http_count_strangers(const struct http *http);
/* Gives running requests a second to reply, then closes all connections. Takes up to 2 s. */
void http_stop(struct http **http);
/* The listening port; useful if the settings say port 0. */
uint32_t http_port(const struct http *http);
/* Changes the time allowed for a request body, initially 30 s. Any thread. */
void http_set_body_deadline(struct http *http, uint64_t deadline_ms);

/*
 * Prepares http_client_has_gone(), and returns the descriptor to poll for POLLRDHUP, or -1. The
 * client of a long poll gets TCP keepalive, and counts as disconnected once it stops sending.
 */
int http_client_watch(struct http_client *client, bool is_long_poll);
/* May block for 100 ms to distinguish a closed connection from a half-closed one. */
bool http_client_has_gone(struct http_client *client);

/* The reason phrase of a status code. */
const char *http_reason(int status);

#endif
