/*
 * agent.h - the I/O thread of a client, with its connections and calls. agent.c waits for events
 * and moves bytes; calls.c decides which calls are sent, sent again, or over.
 *
 * Thread: the client's I/O thread, once that has started.
 */
#ifndef CONSENS_CLIENT_AGENT_H
#define CONSENS_CLIENT_AGENT_H

#include "client/future.h"
#include "client/links.h"
#include "client/session.h"

enum { AGENT_SLOTS = CONSENS_IN_FLIGHT_MAX + 1 }; // one is for opening a session

struct agent {
    struct consens_client *client;
    struct links links;
    struct consens_future *slots[AGENT_SLOTS];
    uint32_t free_slots[AGENT_SLOTS];
    uint32_t free_count;
    struct future_queue active; // by call.links
    uint64_t last_number;       // given to a call
    uint64_t once_name[2];      // random: names the client in its idempotency keys
    uint64_t call_count;
    struct session session;
    uint64_t opener_patience_ms; // of the most impatient write that waits for a session;
                                 // 0: the last scan found none
    struct consens_future *opener;  // the call that opens a session; NULL: none
    struct outcome session_refusal; // why the last opener failed
    bool must_scan;                 // a call may be able to go on
    uint64_t scan_at_ms;            // the next deadline or retry of any call
    struct cs_buffer packed;        // scratch
    zmq_msg_t message;              // scratch
};

/* NULL: too many files are open. */
struct agent *agent_new(const struct endpoints *endpoints);
void agent_destroy(struct agent **agent);
/* The thread's function, for pthread_create(); `context` is a struct consens_client. */
void *agent_run(void *context);

/* The steps of its loop, which a simulation takes with a clock of its own. */

/* Takes the submitted requests over. False: the client is closing. */
bool agent_take_submitted(struct agent *agent);
/* Reads the links, scans the calls and runs callbacks. True: one has run and may have sent a
 * request, so the next turn follows at once. */
bool agent_serve(struct agent *agent, uint64_t now_ms);
/* When the next turn is due if no message, connection event or request comes. */
uint64_t agent_next_ms(const struct agent *agent);

/* Adds a new call. */
void calls_take(struct agent *agent, struct consens_future *future);
/* Sends the calls that can be sent and ends those past their deadline; sets scan_at_ms. */
void calls_scan(struct agent *agent, uint64_t now_ms);
/* Handles an answer from a link. */
void calls_answer(struct agent *agent,
                  uint32_t link,
                  const struct client_reply *reply,
                  uint64_t now_ms);
/* A scan is needed at this time, if not earlier. */
void calls_note_time(struct agent *agent, uint64_t time_ms);
/* The link has failed: calls sent over it get no answer. */
void calls_lose_link(struct agent *agent, uint32_t link, uint64_t now_ms);
/* Ends all calls, as the client is closing. */
void calls_end_all(struct agent *agent);

#endif
