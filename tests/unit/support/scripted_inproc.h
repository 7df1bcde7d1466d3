/*
 * scripted_inproc.h - drives the REST API without a server, and replaces front/inproc by the test's
 * script. So only one file of a program may include it.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_SCRIPTED_INPROC_H
#define CONSENS_TESTS_UNIT_SUPPORT_SCRIPTED_INPROC_H

#include "base/check.h"
#include "front/inproc/inproc.h"
#include "front/rest/rest.h"

#include <stdlib.h>

/* The test defines these. False: no socket is left; there is no (further) response. */
static bool script_open(void);
static void script_ask(const struct request *sent);
static bool script_respond(struct response *out_response);

struct inproc { // has one request at a time
    struct inproc_pending pending;
    bool is_pending;
};

struct inproc *inproc_open(void *zmq_context, int poll, void *event_data)
{
    (void)zmq_context, (void)poll, (void)event_data;
    return script_open() ? calloc(1, sizeof(struct inproc)) : nullptr;
}

struct inproc *inproc_open_stream(void *zmq_context, struct mux_stream *mux_stream)
{
    (void)zmq_context, (void)mux_stream;
    return calloc(1, sizeof(struct inproc));
}

void inproc_close(struct inproc **inproc)
{
    free(*inproc);
    *inproc = nullptr;
}

uint32_t inproc_ask(struct inproc *inproc,
                    struct request *request,
                    const struct inproc_pending *pending)
{
    CHECK(!inproc->is_pending);
    *inproc = (struct inproc){*pending, true};
    request->ticket = 1;
    if (pending->tickets != nullptr) {
        *pending->tickets = 1;
    }
    script_ask(request);
    return 1;
}

void inproc_cancel(struct inproc *inproc, uint32_t ticket)
{
    CHECK(inproc->is_pending && ticket == 1);
}

bool inproc_flush(struct inproc *inproc)
{
    return inproc != nullptr;
}

void inproc_abandon(struct inproc *inproc, uint32_t ticket)
{
    CHECK(inproc->is_pending && ticket == 1);
    inproc->is_pending = false;
    if (inproc->pending.tickets != nullptr) {
        *inproc->pending.tickets = 0;
    }
}

uint32_t inproc_count_abandoned(const struct inproc *inproc)
{
    (void)inproc;
    return 0;
}

bool inproc_take(struct inproc *inproc,
                 struct response *out_response,
                 struct inproc_pending *out_pending)
{
    if (!inproc->is_pending || !script_respond(out_response)) {
        return false;
    }
    *out_pending = inproc->pending;
    if (out_response->event == WATCH_EVENT_NONE) {
        inproc_abandon(inproc, 1);
    }
    return true;
}

struct cs_view inproc_packed(const struct inproc *)
{
    return view_of(nullptr, 0);
}

struct inproc_message *inproc_keep(struct inproc *inproc)
{
    (void)inproc;
    return nullptr;
}

void inproc_free(struct inproc_message **message)
{
    *message = nullptr;
}

/* ---- the event loop ---------------------------------------------------------------- */

static struct script_driver {
    struct http_client client;
    void *session;
    void *exchange;
    bool is_woken;
    atomic_bool is_stopping; // ends the wait for a silent engine
} driver;

static inline void driver_wake(struct http_client *client)
{
    ((struct script_driver *)client)->is_woken = true;
}

static inline enum http_presence driver_check(struct http_client *client,
                                              bool is_long_poll)
{
    (void)client, (void)is_long_poll;
    return HTTP_PRESENT;
}

static inline void driver_finish(void)
{
    if (driver.exchange != nullptr) {
        rest_handler.finish(driver.exchange);
        driver.exchange = nullptr;
    }
}

static inline void driver_wait(void)
{
    CHECK(!driver.is_stopping);
    driver.is_woken = false;
    (void)rest_handler.advance(driver.session, true);
    driver.is_stopping = !driver.is_woken;
}

/* Finishes the last exchange, and plans the next. */
static inline bool driver_plan(struct http_request *request, struct http_plan *out)
{
    driver_finish();
    driver.client = (struct http_client){driver_wake, driver_check, .descriptor = -1};
    driver.is_stopping = false;
    request->client = &driver.client;
    request->is_stopping = &driver.is_stopping;
    driver.exchange = rest_handler.begin(driver.session, request);
    *out = (struct http_plan){};
    enum http_step step = HTTP_STEP_LATER;
    while ((step = rest_handler.plan(driver.exchange, out)) == HTTP_STEP_LATER) {
        driver_wait();
    }
    return step == HTTP_STEP_DONE;
}

static inline const struct http_reply *driver_respond(void)
{
    const struct http_reply *reply = nullptr;
    while ((reply = rest_handler.respond(driver.exchange)) == nullptr) {
        driver_wait();
    }
    return reply;
}

#endif
