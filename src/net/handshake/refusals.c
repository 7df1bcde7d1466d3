#include "net/handshake/refusals.h"

#include "base/limits/resources.h"
#include "base/log.h"

#include <stdatomic.h>
#include <stddef.h>

static const struct {
    const char *name;
    const char *of_client;
    const char *of_peer; // NULL: the same
} REASONS[REFUSAL_REASONS] = {
    [REFUSED_PLAIN] = {"plain",
                       "a client without a token connected, but this port requires "
                       "CURVE. Give the client a token (CONSENS_TOKEN), or the "
                       "secret (--secret)",
                       "a node without a secret connected, but this port requires CURVE. "
                       "This is normal while a cluster is being secured; otherwise set "
                       "cluster/secret on all nodes"},
    [REFUSED_SERVER_KEY] = {"wrong_server_key",
                            "the client expects another server key: its token is from "
                            "another cluster, or the secret was rotated. Give the client "
                            "the current ca.pem",
                            "the other node expects another key: it has another secret, "
                            "or takes this address for another node. This is normal "
                            "during a rotation; otherwise compare the secret files"},
    [REFUSED_UNKNOWN_KEY] = {"unknown_key",
                             "the client's token is unknown, revoked or for HTTPS only. "
                             "Compare with `consens token ls`",
                             "the key belongs to no member under this node's secrets. "
                             "Compare the secret files and the node names"},
    [REFUSED_UNDECIDED] = {"undecided",
                           "this node does not know the key, and cannot confirm that its "
                           "state is current. The client will try again",
                           nullptr},
    [REFUSED_MALFORMED] = {"malformed",
                           "the bytes are not a CURVE handshake of ZeroMQ. Check that "
                           "the other side uses the right port",
                           nullptr},
    [REFUSED_CROWDED] = {"crowded",
                         "too many handshakes are unfinished, so an old one was closed. "
                         "If this lasts, block the address in a firewall",
                         nullptr},
};

static struct {
    _Atomic uint64_t count;
    _Atomic uint64_t logged_ms;
} tallies[CURVE_PORTS][REFUSAL_REASONS];

const char *curve_port_name(enum curve_port port)
{
    static const char *const NAMES[CURVE_PORTS] = {"peer", "client", "client-secure"};
    return NAMES[port];
}

void refusals_note(enum curve_port port, enum refusal_reason reason, const char *address)
{
    uint64_t count = atomic_fetch_add(&tallies[port][reason].count, 1) + 1;
    if (!limit_may_log(&tallies[port][reason].logged_ms)) {
        return;
    }
    const char *meaning = port == CURVE_PORT_PEER ? REASONS[reason].of_peer : nullptr;
    log_line(LOG_LEVEL_WARN,
             "event=handshake_refused port=%s reason=%s address=%s total=%llu "
             "meaning=\"%s\"",
             curve_port_name(port), REASONS[reason].name, address,
             (unsigned long long)count,
             meaning != nullptr ? meaning : REASONS[reason].of_client);
}

uint64_t refusals_count(enum curve_port port, enum refusal_reason reason)
{
    return atomic_load(&tallies[port][reason].count);
}

uint64_t refusals_count_all(enum curve_port port)
{
    uint64_t count = 0;
    for (int reason = 0; reason < REFUSAL_REASONS; reason++) {
        count += refusals_count(port, (enum refusal_reason)reason);
    }
    return count;
}
