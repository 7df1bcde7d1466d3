/*
 * body.c - civetweb's mg_read() returns when all requested bytes have arrived, or when the feed
 * ends the body at its deadline. It returns -1 for a malformed chunk.
 */
#include "net/body.h"

#include "base/clock.h"
#include "base/memory.h"

enum {
    FIRST_PIECE_BYTES = 1024,
    UNCOUNTED_BYTES = 64 * 1024, // a worker keeps a buffer of this size anyway
    COPIES = 3, // the body, the front's request, and the message to the engine
};

static _Atomic uint64_t all_counted_bytes;

// A body reserves its whole size at once, so that partial ones cannot block each other.
static bool reserve(struct body *body, size_t bytes_max)
{
    uint64_t bytes = COPIES * (uint64_t)bytes_max;
    uint64_t others_bytes = atomic_load(&all_counted_bytes);
    if (others_bytes > 0 && !memory_allows(others_bytes, bytes)) {
        return false;
    }
    atomic_fetch_add(&all_counted_bytes, bytes);
    memory_count(MEMORY_TRANSFERS, &body->counted_bytes, bytes);
    return true;
}

void body_release(struct body *body)
{
    if (body->counted_bytes > 0) {
        atomic_fetch_sub(&all_counted_bytes, body->counted_bytes);
        memory_count(MEMORY_TRANSFERS, &body->counted_bytes, 0);
    }
}

// Fills `out` up to `bytes_max` or the end of the body. Each read at most doubles the buffer, so
// memory grows only with the bytes actually sent. CS_MALFORMED: mg_read() failed.
static enum cs_status
read_up_to(struct body *body, size_t bytes_max, struct cs_buffer *out)
{
    out->bytes = 0;
    while (out->bytes < bytes_max) {
        size_t before = out->bytes;
        if (before > UNCOUNTED_BYTES && body->counted_bytes == 0 &&
            !reserve(body, bytes_max)) {
            return CS_OVERLOADED;
        }
        size_t piece_bytes = before < FIRST_PIECE_BYTES ? FIRST_PIECE_BYTES : before;
        piece_bytes = piece_bytes < bytes_max - before ? piece_bytes : bytes_max - before;
        int got = mg_read(body->conn, buffer_extend(out, piece_bytes), piece_bytes);
        out->bytes = before + (got > 0 ? (size_t)got : 0);
        if (got < (int)piece_bytes) {
            return got >= 0 ? CS_OK : CS_MALFORMED;
        }
    }
    return CS_OK;
}

static bool read_in_time(struct body *body,
                         const struct http_plan *plan,
                         uint64_t deadline_ms,
                         struct cs_buffer *out,
                         struct refusal *refusal)
{
    bool is_chunked = body->framing.is_chunked;
    // One byte beyond the limit shows that a chunked body is too large.
    size_t wanted =
        (size_t)(is_chunked ? plan->body_bytes_max + 1 : body->framing.content_bytes);
    body->feed->body_until_ms = clock_now_ms() + deadline_ms;
    enum cs_status status = read_up_to(body, wanted, out);
    if (status == CS_OVERLOADED) {
        return refuse_and_close(
            refusal, status,
            "this node has no memory for another large request: retry "
            "later, or raise its memory and server/limits/memory");
    }
    if (out->bytes > plan->body_bytes_max) {
        refusal->limit = refusal->actual = plan->body_bytes_max;
        refusal->is_more_than_actual = true;
        return refuse_and_close(refusal, CS_TOO_LARGE,
                                "the %s is larger than the limit of %llu bytes",
                                plan->body_name, (unsigned long long)refusal->limit);
    }
    if (is_chunked ? status == CS_OK : out->bytes == wanted) {
        return true;
    }
    if (atomic_load(body->feed->is_ending)) {
        return refuse_and_close(refusal, CS_STOPPING,
                                "this node is shutting down; use another node");
    }
    if (clock_now_ms() >= body->feed->body_until_ms) {
        return refuse_and_close(refusal, CS_MALFORMED,
                                "the body did not arrive within %llu ms",
                                (unsigned long long)deadline_ms);
    }
    return is_chunked
               ? refuse_and_close(
                     refusal, CS_MALFORMED,
                     "the chunked body is malformed, or stopped before its end")
               : refuse_and_close(refusal, CS_MALFORMED,
                                  "the body stopped after %zu of %zu bytes: it ended, "
                                  "or paused for %d ms",
                                  out->bytes, wanted, CONNECTION_READ_PAUSE_MS);
}

bool body_read(struct body *body,
               const struct http_plan *plan,
               uint64_t deadline_ms,
               struct cs_buffer *out,
               struct refusal *refusal)
{
    if (body->framing.content_bytes > plan->body_bytes_max) {
        refusal->limit = plan->body_bytes_max;
        refusal->actual = body->framing.content_bytes;
        return refuse_and_close(refusal, CS_TOO_LARGE,
                                "the %s has %llu bytes, more than the limit of %llu",
                                plan->body_name, (unsigned long long)refusal->actual,
                                (unsigned long long)refusal->limit);
    }
    if (body->framing.expects_continue) {
        (void)feed_write(body->feed, view_of_text("HTTP/1.1 100 Continue\r\n\r\n"));
    }
    body->is_pending = false;
    return read_in_time(body, plan, deadline_ms, out, refusal);
}

bool body_discard(struct body *body, uint32_t deadline_ms)
{
    static const struct http_plan plan = {.body_name = "body",
                                          .body_bytes_max = BODY_DISCARD_BYTES_MAX};
    const struct framing *framing = &body->framing;
    if (!framing->is_chunked && framing->content_bytes == 0) {
        body->is_pending = false;
        return true;
    }
    // A client that waits for "100 Continue" may never send its body.
    if (framing->expects_continue || framing->content_bytes > BODY_DISCARD_BYTES_MAX) {
        return false;
    }
    struct cs_buffer discarded = {0};
    struct refusal ignored = {0};
    body->is_pending = !read_in_time(body, &plan, deadline_ms, &discarded, &ignored);
    bool is_empty = !body->is_pending && discarded.bytes == 0;
    buffer_fini(&discarded);
    return is_empty;
}

bool body_skip(struct body *body)
{
    if (body->framing.is_chunked) {
        return false;
    }
    body->feed->is_skipping = true;
    (void)body_discard(body, 0);
    body->feed->is_skipping = false;
    return !body->is_pending;
}
