#include "net/peers/dialing.h"

#include "base/log.h"
#include "base/socket.h"

#include <string.h>

static void choose(struct dialing *dialing, uint32_t method)
{
    dialing->method = method;
    if (method != DIALING_PLAIN) {
        CHECK(dialing->keys != nullptr);
        memcpy(dialing->server_key,
               dialing->keys->public_keys[method][dialing->member_index],
               CURVE_KEY_BYTES);
    }
}

void dialing_init(struct dialing *dialing,
                  const struct peer_keys *keys,
                  uint32_t member,
                  bool is_mixed)
{
    *dialing = (struct dialing){.keys = keys,
                                .member_index = member,
                                .allows_plain = keys == nullptr || is_mixed};
    choose(dialing, dialing->allows_plain ? DIALING_PLAIN : 0);
}

static void set_key(void *dealer, int option, const uint8_t key[CURVE_KEY_BYTES])
{
    CHECK(zmq_setsockopt(dealer, option, key, CURVE_KEY_BYTES) == 0);
}

void dialing_prepare(const struct dialing *dialing, void *dealer)
{
    if (dialing->method == DIALING_PLAIN) {
        socket_set(dealer, ZMQ_CURVE_SERVER, 0); // selects the NULL mechanism
        return;
    }
    const struct curve_pair *own = &dialing->keys->common[dialing->method];
    set_key(dealer, ZMQ_CURVE_PUBLICKEY, own->public_key);
    set_key(dealer, ZMQ_CURVE_SECRETKEY, own->secret_key);
    set_key(dealer, ZMQ_CURVE_SERVERKEY, dialing->server_key);
}

bool dialing_follow_keys(struct dialing *dialing)
{
    if (dialing->method == DIALING_PLAIN) {
        return true;
    }
    for (uint32_t line = 0; line < dialing->keys->secrets.count; line++) {
        if (memcmp(dialing->keys->public_keys[line][dialing->member_index],
                   dialing->server_key, CURVE_KEY_BYTES) == 0) {
            dialing->method = line;
            return true;
        }
    }
    choose(dialing, 0);
    return false;
}

void dialing_succeed(struct dialing *dialing)
{
    dialing->streak = (struct dialing_streak){};
}

static uint32_t count_lines(const struct dialing *dialing)
{
    return dialing->keys == nullptr ? 0 : dialing->keys->secrets.count;
}

static uint32_t count_methods(const struct dialing *dialing)
{
    uint32_t count = count_lines(dialing) + (dialing->allows_plain ? 1 : 0);
    CHECK(count > 0);
    return count;
}

static uint32_t next_method(const struct dialing *dialing)
{
    uint32_t line = dialing->method == DIALING_PLAIN ? 0 : dialing->method + 1;
    if (line < count_lines(dialing)) {
        return line;
    }
    return dialing->allows_plain ? DIALING_PLAIN : 0;
}

uint64_t
dialing_fail(struct dialing *dialing, enum dialing_failure failure, uint64_t now_ms)
{
    struct dialing_streak *streak = &dialing->streak;
    if (streak->count == 0 || now_ms >= streak->last_ms + DIALING_MEMORY_MS) {
        *streak = (struct dialing_streak){.first_ms = now_ms};
    }
    // A node that tries both mechanisms always meets a mismatch.
    bool tries_both = dialing->keys != nullptr && dialing->allows_plain;
    if (failure == DIALING_MISMATCH && tries_both) {
        failure = DIALING_CLOSED;
    }
    streak->count++;
    streak->last_ms = now_ms;
    streak->forget_at_ms[failure] = now_ms + DIALING_MEMORY_MS;
    choose(dialing, next_method(dialing));
    if (streak->count % count_methods(dialing) != 0) {
        return now_ms;
    }
    // The pause doubles with each round. It is never 0, which would make a busy loop.
    uint64_t pause_ms = now_ms - streak->first_ms + 1;
    return now_ms + (pause_ms < DIALING_PAUSE_MAX_MS ? pause_ms : DIALING_PAUSE_MAX_MS);
}

/* Returns DIALING_FAILURES if there is nothing to report. */
static uint32_t find_failure(const struct dialing *dialing, uint64_t now_ms)
{
    const struct dialing_streak *streak = &dialing->streak;
    uint32_t found = DIALING_FAILURES;
    if (streak->count <= count_methods(dialing) ||
        streak->last_ms < streak->first_ms + DIALING_QUIET_MS) {
        return found;
    }
    for (uint32_t failure = 0; failure < DIALING_FAILURES; failure++) {
        found = now_ms < streak->forget_at_ms[failure] ? failure : found;
    }
    return found;
}

static void explain_without_secret(uint32_t failure, const char *name, struct error *out)
{
    if (failure == DIALING_MISMATCH) {
        error_add(out,
                  "%s accepts only encrypted connections, but this node has no secret. ",
                  name);
    } else {
        error_add(out,
                  "%s closes the connection during the handshake: either another program "
                  "has its port, or it accepts only encrypted connections and this node "
                  "has no secret. ",
                  name);
    }
    error_add(out, "If the cluster has a secret file, copy it to this node, set "
                   "cluster/secret and restart the node");
}

bool dialing_explain(const struct dialing *dialing,
                     const char *name,
                     uint64_t now_ms,
                     struct error *out)
{
    uint32_t failure = find_failure(dialing, now_ms);
    if (failure == DIALING_FAILURES) {
        return false;
    }
    if (dialing->keys == nullptr) {
        explain_without_secret(failure, name, out);
    } else if (failure == DIALING_DENIED) {
        error_add(out,
                  "%s has the same secret, but denies this node's key: it runs a release "
                  "before 0.5.0, which cannot work beside this one. Upgrade it",
                  name);
    } else if (failure == DIALING_MISMATCH) {
        error_add(
            out,
            "%s does not encrypt its peer port: it has no secret, or it has another "
            "secret and insecure = 1. Copy this node's secret file to %s and set "
            "cluster/secret there",
            name, name);
    } else {
        error_add(
            out,
            "%s refuses the handshake: it has another secret or no secret, or the "
            "node at its address has another name. Compare the secrets' fingerprints "
            "in the logs or in /-/status of both nodes, and copy the right secret "
            "file; then check the node names and --node",
            name);
    }
    return true;
}

void dialing_maybe_log(struct dialing *dialing,
                       const char *name,
                       const char *address,
                       uint64_t now_ms)
{
    uint32_t failure = find_failure(dialing, now_ms);
    if (failure == DIALING_FAILURES || now_ms < dialing->streak.log_at_ms[failure]) {
        return;
    }
    dialing->streak.log_at_ms[failure] = now_ms + DIALING_LOG_INTERVAL_MS;
    struct error why = {};
    (void)dialing_explain(dialing, name, now_ms, &why);
    log_line(LOG_LEVEL_WARN, "event=peer_refuses peer=%s address=%s meaning=\"%s\"", name,
             address, why.text);
}
