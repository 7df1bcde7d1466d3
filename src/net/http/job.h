/*
 * job.h - one request, from its parsed head to the end of its reply. A job never blocks: it runs
 * until it must wait for the client or the engine, and its worker continues it later.
 *
 *     plan -> admission -> [100 Continue] -> body -> respond -> [discard] -> send [-> more]
 *
 * Thread: its worker.
 */
#ifndef CONSENS_NET_HTTP_JOB_H
#define CONSENS_NET_HTTP_JOB_H

#include "net/http/admission.h"
#include "net/http/body.h"
#include "net/http/sessions.h"

enum [[nodiscard]] job_outcome {
    JOB_GOES_ON,      // within job.c
    JOB_WAITS,        // for a wake-up or a tick
    JOB_WANTS_INPUT,  // or for the socket
    JOB_WANTS_OUTPUT, // likewise
    // It has ended, and its connection:
    JOB_KEEPS,       // can carry the next request
    JOB_CLOSES,      // must be drained and closed
    JOB_AWAITS_BODY, // has a stranger's request, whose body the listener must await
    JOB_STREAMS,     // has passed to a stream
};

struct job_host { // the state that the jobs of one worker share
    struct http *http;
    struct http_sessions sessions;
    uint32_t admitted_count;
    uint32_t login_count; // of the other jobs that wait for the check of a password
    struct cs_buffer out; // scratch space for a reply
};

struct job_head { // the outcome of parsing
    struct http_request request;
    struct framing framing;
    struct refusal refusal; // applies if request.refusal is set
};

struct job {
    struct http_client client; // must come first; the worker sets `wake`
    struct job_host *host;
    struct connection *connection;
    struct admission admission;
    bool is_admitted;
    bool is_login;   // it counts in login_count
    bool is_watched; // the handler wants to know when the client goes
    // For the worker:
    TAILQ_ENTRY(job) links;
    TAILQ_ENTRY(job) run_links;
    struct job_list *run_list; // that it is in; or NULL
    bool is_muted;             // its socket has input that it does not want
    // For job.c:
    enum job_outcome (*step)(struct job *job);
    const struct http_session *session;
    void *exchange;
    struct http_request request;
    struct http_plan plan;
    struct body body;
    const struct http_reply *reply;
    struct cs_buffer out;     // backs `unsent` while the job waits
    struct cs_view unsent;    // being sent
    struct cs_view following; // a large body, which is not copied behind the head
    uint64_t more_bytes;
    uint64_t sent_ms;       // of the last progress while the socket was full; or 0
    uint64_t probed_ms;     // when the first byte of the reply was sent as a probe; or 0
    uint64_t counted_bytes; // in the memory budget
    bool is_replying;
    bool is_keep_alive;
    struct refusal refusal;     // the server's own
    struct http_field fields[]; // followed by the texts of the request
};

TAILQ_HEAD(job_list, job);

/* Copies the head. */
struct job *job_new(struct job_host *host,
                    struct connection *connection,
                    const struct job_head *head);
/* True for a long poll that only waits for the engine, and so needs few ticks. */
bool job_is_dormant(const struct job *job);
/* Does a bounded amount of work. Once the server is ending, it does not wait for a body. */
enum job_outcome job_advance(struct job *job);
/* At any step. The connection stays. */
void job_destroy(struct job *job);

#endif
