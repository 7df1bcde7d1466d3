/*
 * zap.c - the handler is a ROUTER, so that it can reply in any order.
 *
 *   request  route, "", "1.0", id, domain, address, routing id, mechanism, key
 *   reply    route, "", "1.0", id, status, text, user id, metadata
 */
#include "net/handshake/zap.h"

#include "base/alloc.h"
#include "base/socket.h"

#include <stdlib.h>
#include <string.h>

#define ZAP_ENDPOINT "inproc://zeromq.zap.01"

// Without this option, CURVE admits every key while there is no handler. libzmq 4.3 has it, but
// its header shows it only as a draft.
enum { OPTION_ZAP_ENFORCE_DOMAIN = 93 };

enum { ROUTE, DELIMITER, VERSION, ID, DOMAIN, ADDRESS, OWN_ID, MECHANISM, KEY, FRAMES };
enum { FRAME_BYTES = 64 }; // enough for an IPv6 address as text

struct frame {
    size_t bytes;
    char data[FRAME_BYTES + 1]; // ends with a NUL
};

struct handshake {
    struct zap_request request;
    enum curve_port port;
    uint64_t deadline_ms;
    struct frame route;
    struct frame id;
    struct frame address;
};

struct zap {
    struct polled_socket socket;
    struct {
        zap_judge *judge;
        void *context;
    } ports[CURVE_PORTS];
    uint32_t first; // the oldest of the ring
    uint32_t count;
    struct handshake deferred[ZAP_DEFERRED_MAX];
};

struct zap *zap_open(void *zmq_context, struct error *out_error)
{
    struct zap *zap = alloc_zeroed(1, sizeof *zap);
    zap->socket.handle = zmq_socket(zmq_context, ZMQ_ROUTER);
    if (zap->socket.handle == nullptr ||
        zmq_bind(polled_use(&zap->socket), ZAP_ENDPOINT) != 0) {
        (void)error_set(out_error, "cannot open the socket that authenticates keys: %s",
                        zmq_strerror(zmq_errno()));
        CHECK(zap->socket.handle == nullptr || zmq_close(polled_use(&zap->socket)) == 0);
        free(zap);
        return nullptr;
    }
    socket_set(polled_use(&zap->socket), ZMQ_LINGER, 0);
    return zap;
}

void zap_close(struct zap **zap)
{
    if (*zap == nullptr) {
        return;
    }
    // zmq_close() releases the name asynchronously, but an engine that restarts needs it at once.
    (void)zmq_unbind(polled_use(&(*zap)->socket), ZAP_ENDPOINT);
    (void)zmq_close(polled_use(&(*zap)->socket));
    free(*zap);
    *zap = nullptr;
}

void zap_serve(struct zap *zap, enum curve_port port, zap_judge *judge, void *context)
{
    zap->ports[port].judge = judge;
    zap->ports[port].context = context;
}

bool zap_enforce_domain(void *socket)
{
    const int on = 1;
    return zmq_setsockopt(socket, OPTION_ZAP_ENFORCE_DOMAIN, &on, sizeof on) == 0;
}

void zap_require(void *socket,
                 enum curve_port port,
                 const uint8_t secret_key[CURVE_KEY_BYTES])
{
    const char *domain = curve_port_name(port);
    socket_set(socket, ZMQ_CURVE_SERVER, 1);
    CHECK(zmq_setsockopt(socket, ZMQ_CURVE_SECRETKEY, secret_key, CURVE_KEY_BYTES) == 0);
    CHECK(zmq_setsockopt(socket, ZMQ_ZAP_DOMAIN, domain, strlen(domain)) == 0);
    CHECK(zap_enforce_domain(socket));
}

struct polled_socket *zap_socket(struct zap *zap)
{
    return &zap->socket;
}

/* The ROUTER drops the reply if the connection has closed. */
static void reply(struct zap *zap, const struct handshake *handshake, const char *status)
{
    const struct cs_view frames[] = {
        view_of(handshake->route.data, handshake->route.bytes),
        view_of_text(""),
        view_of_text("1.0"),
        view_of(handshake->id.data, handshake->id.bytes),
        view_of_text(status),
        view_of_text(""),
        view_of_text(handshake->request.user_id),
    };
    for (size_t i = 0; i < sizeof frames / sizeof *frames; i++) {
        (void)zmq_send(polled_use(&zap->socket), frames[i].data, frames[i].bytes,
                       ZMQ_SNDMORE | ZMQ_DONTWAIT);
    }
    (void)zmq_send(polled_use(&zap->socket), "", 0, ZMQ_DONTWAIT);
}

/* False: the judge defers, and nothing was sent. */
static bool try_to_decide(struct zap *zap, struct handshake *handshake)
{
    enum curve_port port = handshake->port;
    enum zap_verdict verdict =
        zap->ports[port].judge(zap->ports[port].context, &handshake->request);
    if (verdict == ZAP_ADMIT) {
        CHECK(handshake->request.user_id[0] != '\0');
        reply(zap, handshake, "200");
    } else if (verdict == ZAP_REFUSE) {
        refusals_note(port, REFUSED_UNKNOWN_KEY, handshake->address.data);
        reply(zap, handshake, "400");
    }
    return verdict != ZAP_DEFER;
}

static void give_up(struct zap *zap, const struct handshake *handshake)
{
    refusals_note(handshake->port, REFUSED_UNDECIDED, handshake->address.data);
    reply(zap, handshake, "300");
}

static void drop_oldest(struct zap *zap)
{
    zap->first = (zap->first + 1) % ZAP_DEFERRED_MAX;
    zap->count--;
}

static void defer(struct zap *zap, const struct handshake *handshake)
{
    if (zap->count == ZAP_DEFERRED_MAX) {
        give_up(zap, &zap->deferred[zap->first]);
        drop_oldest(zap);
    }
    zap->deferred[(zap->first + zap->count++) % ZAP_DEFERRED_MAX] = *handshake;
}

/* Returns the number of frames, or 0 if there is no message. Long frames are truncated. */
static size_t receive_frames(struct zap *zap, struct frame out_frames[FRAMES])
{
    size_t count = 0;
    int has_more = 1;
    while (has_more) {
        struct frame frame = {};
        size_t option_bytes = sizeof has_more;
        int bytes =
            zmq_recv(polled_use(&zap->socket), frame.data, FRAME_BYTES, ZMQ_DONTWAIT);
        if (bytes < 0) {
            return 0;
        }
        frame.bytes = bytes < FRAME_BYTES ? (size_t)bytes : FRAME_BYTES;
        if (count < FRAMES) {
            out_frames[count] = frame;
        }
        count++;
        CHECK(zmq_getsockopt(polled_use(&zap->socket), ZMQ_RCVMORE, &has_more,
                             &option_bytes) == 0);
    }
    return count;
}

/* CURVE_PORTS: no judge serves this domain. */
static enum curve_port find_port(const struct zap *zap, const char *domain)
{
    int port = 0;
    while (port < CURVE_PORTS &&
           (zap->ports[port].judge == nullptr ||
            strcmp(domain, curve_port_name((enum curve_port)port)) != 0)) {
        port++;
    }
    return (enum curve_port)port;
}

void zap_receive(struct zap *zap, uint64_t now_ms)
{
    for (int i = 0; i < ZAP_TURN_REQUESTS; i++) {
        struct frame frames[FRAMES] = {};
        size_t count = receive_frames(zap, frames);
        if (count == 0) {
            return;
        }
        struct handshake handshake = {.port = find_port(zap, frames[DOMAIN].data),
                                      .deadline_ms = now_ms + ZAP_DEFER_MS,
                                      .route = frames[ROUTE],
                                      .id = frames[ID],
                                      .address = frames[ADDRESS]};
        memcpy(handshake.request.key, frames[KEY].data, CURVE_KEY_BYTES);
        bool is_curve = count == FRAMES && strcmp(frames[MECHANISM].data, "CURVE") == 0 &&
                        frames[KEY].bytes == CURVE_KEY_BYTES;
        if (!is_curve || handshake.port == CURVE_PORTS) {
            reply(zap, &handshake, "400");
        } else if (!try_to_decide(zap, &handshake)) {
            defer(zap, &handshake);
        }
    }
}

void zap_retry(struct zap *zap, uint64_t now_ms)
{
    while (zap->count > 0) {
        struct handshake *oldest = &zap->deferred[zap->first];
        if (!try_to_decide(zap, oldest)) {
            if (now_ms < oldest->deadline_ms) {
                break;
            }
            give_up(zap, oldest);
        }
        drop_oldest(zap);
    }
}
