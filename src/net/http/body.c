#include "net/http/body.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits/memory.h"

#include <errno.h>

enum {
    UNRESERVED_BYTES = 64 * 1024, // admission.h limits the number of such bodies
    COPIES = 3, // the body, the front's request, and the message to the engine
};

// The connection's input holds a second copy.
uint64_t body_count_unreserved(const struct body *body)
{
    return 2 * (body->framing.is_chunked
                    ? UNRESERVED_BYTES
                    : smaller(body->framing.content_bytes, UNRESERVED_BYTES));
}

bool body_begin(struct body *body,
                const struct http_plan *plan,
                uint64_t deadline_ms,
                struct refusal *refusal)
{
    body->name = plan->body_name;
    body->bytes_max = plan->body_bytes_max;
    body->deadline_ms = deadline_ms;
    if (body->framing.content_bytes > plan->body_bytes_max) {
        refusal->limit = plan->body_bytes_max;
        refusal->actual = body->framing.content_bytes;
        return refuse_and_close(refusal, CS_TOO_LARGE,
                                "the %s has %llu bytes, more than the limit of %llu",
                                plan->body_name, (unsigned long long)refusal->actual,
                                (unsigned long long)refusal->limit);
    }
    return true;
}

// A body reserves its whole size at once, so that partial ones cannot block each other. One
// caller's slow uploads leave half of the memory to the others.
static bool reserve(struct body *body)
{
    uint64_t bytes = COPIES * (body->framing.is_chunked ? body->bytes_max
                                                        : body->framing.content_bytes);
    const uint64_t others_bytes = limit_count_held(RESOURCE_TRANSFERS);
    const struct limit_claim claim = {
        RESOURCE_TRANSFERS, body->caller, .amount = bytes, .used = others_bytes + bytes,
        .capacity = others_bytes + memory_room(MEMORY_TRANSFERS)};
    if (others_bytes > 0 && others_bytes + bytes > MEMORY_OWN_BYTES &&
        !limit_allows(&claim)) {
        return false;
    }
    body->reservation = limit_hold(&claim);
    memory_count(MEMORY_TRANSFERS, &body->reserved_bytes, bytes);
    return true;
}

void body_fini(struct body *body)
{
    buffer_fini(&body->data);
    limit_return(&body->reservation);
    memory_count(MEMORY_TRANSFERS, &body->reserved_bytes, 0);
}

static void take_input(struct body *body, struct connection *connection)
{
    struct cs_view input = connection_unread(connection);
    body->has_progress = body->has_progress || input.bytes > 0;
    if (body->framing.is_chunked) {
        connection->taken_bytes += chunks_decode(&body->chunks, input, &body->data);
        body->is_whole = body->chunks.state == CHUNKS_DONE;
        return;
    }
    size_t left_bytes = (size_t)body->framing.content_bytes - body->data.bytes;
    size_t bytes = input.bytes < left_bytes ? input.bytes : left_bytes;
    buffer_append(&body->data, input.data, bytes);
    connection->taken_bytes += bytes;
    body->is_whole = bytes == left_bytes;
}

static bool refuse_incomplete(const struct body *body, struct refusal *refusal)
{
    return body->framing.is_chunked
               ? refuse_and_close(
                     refusal, CS_MALFORMED,
                     "the chunked body is malformed, or stopped before its end")
               : refuse_and_close(refusal, CS_MALFORMED,
                                  "the body stopped after %zu of %llu bytes: it ended, "
                                  "or paused for %d ms",
                                  body->data.bytes,
                                  (unsigned long long)body->framing.content_bytes,
                                  CONNECTION_READ_PAUSE_MS);
}

static bool check_data(struct body *body, struct refusal *refusal)
{
    if (body->data.bytes > body->bytes_max) {
        refusal->limit = refusal->actual = body->bytes_max;
        refusal->is_more_than_actual = true;
        return refuse_and_close(refusal, CS_TOO_LARGE,
                                "the %s is larger than the limit of %llu bytes",
                                body->name, (unsigned long long)refusal->limit);
    }
    if (body->data.bytes > UNRESERVED_BYTES && body->reserved_bytes == 0 &&
        !reserve(body)) {
        return refuse_and_close(refusal, CS_OVERLOADED, "%s",
                                limit_count_refusal(RESOURCE_TRANSFERS));
    }
    return body->chunks.state != CHUNKS_MALFORMED || refuse_incomplete(body, refusal);
}

// False: the body has not ended, and never will.
static bool
receive_more(struct body *body, struct connection *connection, struct refusal *refusal)
{
    uint64_t now_ms = clock_now_ms();
    if (body->began_ms == 0 || body->has_progress) {
        body->began_ms = body->began_ms != 0 ? body->began_ms : now_ms;
        body->active_ms = now_ms;
        body->has_progress = false;
    }
    if (now_ms - body->began_ms >= body->deadline_ms) {
        return refuse_and_close(refusal, CS_MALFORMED,
                                "the body did not arrive within %llu ms",
                                (unsigned long long)body->deadline_ms);
    }
    size_t wanted_bytes = body->framing.is_chunked
                              ? UNRESERVED_BYTES
                              : (size_t)body->framing.content_bytes - body->data.bytes;
    ssize_t got = connection_receive_body(connection, wanted_bytes);
    if (got > 0) {
        take_input(body, connection);
        return true;
    }
    return (got < 0 && errno == EAGAIN &&
            now_ms - body->active_ms < CONNECTION_READ_PAUSE_MS) ||
           refuse_incomplete(body, refusal);
}

enum http_step
body_receive(struct body *body, struct connection *connection, struct refusal *refusal)
{
    take_input(body, connection);
    bool is_good = check_data(body, refusal) &&
                   (body->is_whole || (receive_more(body, connection, refusal) &&
                                       check_data(body, refusal)));
    body->is_whole = body->is_whole && is_good;
    return !is_good         ? HTTP_STEP_FAILED
           : body->is_whole ? HTTP_STEP_DONE
                            : HTTP_STEP_LATER;
}
