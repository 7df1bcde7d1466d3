/*
 * json_call.h - one call of etcd's API, whose requests and responses are JSON text.
 *
 *   open -> [authenticate] -> read_body -> advance ... -> the output -> close
 *
 * Thread: that of its link.
 */
#ifndef CONSENS_ETCD_GATEWAY_JSON_CALL_H
#define CONSENS_ETCD_GATEWAY_JSON_CALL_H

#include "etcd/api/etcd.h"
#include "net/http/http.h"

struct json_call {         // must not move while it is open
    struct etcd_sink sink; // must come first
    struct etcd *etcd;     // for the metrics; NULL: a page, or its end is counted
    uint64_t began_us;     // 0 until its start is counted
    const struct etcd_method *method;
    struct etcd_link *link;
    struct etcd_call *call;
    struct http_client *client; // of a short call, set by its exchange; or NULL
    ProtobufCMessage *request;  // decoded and not yet passed on; or NULL
    struct arena arena;         // holds it
    struct cs_buffer later;     // the requests behind the first one
    struct cs_view unread;      // of `later`
    uint32_t watch_count;       // requested and not yet cancelled
    // The response, or a line for each one of a stream. An error comes last, without a newline.
    struct cs_buffer output;
    uint64_t
        announced_bytes; // of a response in parts, which its reader takes from `output`
    uint64_t counted_bytes; // of a short call's request or output, in the memory budget
    bool is_full; // its next part waits until the reader empties `output` and clears this
    bool is_noticed; // the engine has responded since its exchange cleared this
    bool has_response;
    bool has_ended;
    bool must_close;     // its client needs another node: this one stops or is cut off
    enum etcd_code code; // once it has ended
};

/* The result points into the request. */
struct etcd_caller json_call_caller_of(const struct http_request *request);
bool json_call_is_from_patroni(const struct http_request *request);

/* The call may end at once. */
void json_call_open(struct json_call *adapter,
                    struct etcd *etcd,
                    struct etcd_link *link,
                    const struct etcd_method *method,
                    const struct etcd_caller *caller);
/* Decodes the first request, and keeps the later ones of a stream. Nothing is sent yet. */
void json_call_read_body(struct json_call *adapter, struct cs_view body);
/* In place of a body: if the sink has a `refusal`, the call refuses one watch and ends. */
void json_call_maybe_refuse_watch(struct json_call *adapter);
/* Passes on a request, or continues the call. False: that has changed nothing. */
bool json_call_step(struct json_call *adapter);
/* The same, or takes a response from its own link. False: it must wait for that link. */
bool json_call_advance(struct json_call *adapter);
/* Counts the output of a short call in the memory budget, until the JSON call closes. */
void json_call_count(struct json_call *adapter);
/* Call it once a part of a large response is sent. */
void json_call_clear_output(struct json_call *adapter);
/* Ends it with an error, unless it has ended. */
void json_call_fail(struct json_call *adapter, enum etcd_code code, const char *text);
/* The head of the reply, once there is output or the call has ended. */
struct http_reply json_call_head(const struct json_call *adapter);
/* The reply of /metrics as Prometheus expects it. The call has ended; the body is its output. */
struct http_reply json_call_metrics_reply(const struct json_call *adapter);
/* Cancels the call if it has not ended. Accepts a zeroed JSON call, and leaves one. */
void json_call_close(struct json_call *adapter);

#endif
