#include "net/feed.h"

#include "base/clock.h"

#include <poll.h>
#include <sched.h>

// A busy client's next request arrives within this time. Waiting for it on the same worker saves
// two thread switches.
enum { LINGER_MS = 100 };
// A worker first yields its processor, but only while several other requests are in progress.
enum { YIELDS = 2, YIELD_SERVING_MIN = 4 };

// If processors are scarce, the request often arrives while other threads run. That is cheaper than
// sleeping: nobody has to wake this worker, and it does not preempt the engine.
static void linger(const struct feed *feed, struct connection *kept)
{
    struct pollfd polled = {.fd = kept->descriptor, .events = POLLIN};
    for (int i = 0; i < YIELDS && atomic_load(feed->serving_count) >= YIELD_SERVING_MIN;
         i++) {
        (void)sched_yield();
        if (!connection_receive_head(kept) || kept->head_bytes > 0) {
            return;
        }
    }
    if (poll(&polled, 1, LINGER_MS) > 0) {
        (void)connection_receive_head(kept);
    }
}

static bool has_next_request(const struct feed *feed, struct connection *kept)
{
    if (atomic_load(&feed->queue->count) > 0 || atomic_load(feed->is_ending)) {
        return false; // others were first
    }
    if (kept->head_bytes == 0 && feed->is_client_busy) {
        linger(feed, kept);
    }
    return kept->head_bytes > 0;
}

static struct connection *await_request(struct feed *feed)
{
    struct connection *kept = feed->kept;
    struct connection *taken = feed->admitted;
    feed->kept = NULL;
    feed->admitted = NULL;
    if (taken == NULL && kept != NULL && has_next_request(feed, kept)) {
        return kept;
    }
    if (kept != NULL) {
        listener_keep(feed->listener, kept);
    }
    if (taken == NULL) {
        taken = queue_take(feed->queue, feed->idle_list);
    }
    feed->is_client_busy =
        taken != NULL && clock_now_ms() < taken->replied_ms + LINGER_MS;
    return taken;
}

size_t feed_read(void *feed_pointer, void *out, size_t bytes)
{
    struct feed *feed = feed_pointer;
    if (feed->serving == NULL && !feed->is_at_end) {
        feed->serving = await_request(feed);
        feed->is_dismissed = feed->serving == NULL;
        feed->buffer = out;
        feed->fed_bytes = 0;
        feed->body_until_ms = 0;
    }
    struct connection *serving = feed->serving;
    if (serving == NULL) {
        return 0;
    }
    size_t left_bytes = serving->head_bytes - feed->fed_bytes;
    if (left_bytes > 0) {
        // parse.c looks beyond a head that ends in LF LF. With the bytes of an earlier request
        // there, a long poll could pass once, and be refused after its write was applied.
        size_t cleared_bytes = left_bytes + strlen("\r\n");
        memset(out, 0, bytes < cleared_bytes ? bytes : cleared_bytes);
        bytes = bytes < left_bytes ? bytes : left_bytes;
        memcpy(out, serving->input.data + feed->fed_bytes, bytes);
        feed->fed_bytes += bytes;
        return bytes;
    }
    if (feed->is_skipping) {
        memset(out, 0, bytes);
        return bytes;
    }
    // Until the worker reads the body, civetweb wants more only if the head is incomplete.
    return feed->body_until_ms == 0
               ? 0
               : connection_read(serving, out, bytes, feed->body_until_ms,
                                 feed->is_ending);
}

bool feed_write(const struct feed *feed, struct cs_view bytes)
{
    return connection_write(feed->serving, bytes, feed->is_ending);
}

bool feed_write_at_once(const struct feed *feed, struct cs_view bytes)
{
    static const atomic_bool is_too_late = true;
    connection_reserve_output(feed->serving, bytes.bytes);
    return connection_write(feed->serving, bytes, &is_too_late);
}

void feed_keep(struct feed *feed)
{
    connection_end_request(feed->serving);
    feed->kept = feed->serving;
    feed->kept->replied_ms = clock_now_ms();
    feed->serving = NULL;
}

struct connection *feed_postpone(struct feed *feed)
{
    struct connection *postponed = feed->serving;
    feed->serving = NULL;
    return postponed;
}

struct connection *feed_release(struct feed *feed)
{
    feed->is_at_end = true;
    return feed_postpone(feed);
}

void feed_restart(struct feed *feed)
{
    if (feed->serving != NULL) {
        listener_drain(feed->listener, feed_release(feed));
    }
    if (feed->kept != NULL) {
        listener_keep(feed->listener, feed->kept);
        feed->kept = NULL;
    }
    if (feed->admitted != NULL) { // this worker may never read again
        queue_put(feed->queue, feed->admitted);
        feed->admitted = NULL;
    }
    feed->is_at_end = false;
}
