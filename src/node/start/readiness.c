/*
 * An operator stops the next member once `systemctl start` has returned. A copied directory has
 * lost its vote (M1), and a joining node has none yet. Their READY waits until they serve.
 */
#include "node/start/readiness.h"

#include "base/clock.h"
#include "base/log.h"
#include "engine/service/reports/health.h"
#include "node/notify.h"
#include "node/start/boot.h"
#include "node/takeover/takeover.h"

// The other members may be started only after this one. NOTIFY_NO_VOTE asks for twice this time.
enum { VOTE_WAIT_MS = 30 * 1000 };

static uint64_t give_up_ms; // 0: READY does not wait for a vote
static bool owes_line;

/*
 * Tells systemd that the node is ready, or that it still waits for its peers or its vote. It waits
 * for peers during a takeover, or if a caller on its peer port suggests that a cluster exists.
 */
void readiness_begin(const struct engine *engine)
{
    bool waits = takeover_is_pending(engine->settings) ||
                 starting_has(engine->starting, PORT_DIALED);
    owes_line = engine->settings->as_etcd.is_on;
    // With a plain --join, an empty node may be a founder, whose peers are started after it.
    bool joins =
        !starting_has(engine->starting, DISK_CONFIG) &&
        (starting_has(engine->starting, SET_URL) ||
         (engine->settings->as_etcd.is_on && starting_has(engine->starting, SET_JOIN)));
    if (give_up_ms == 0 && !waits &&
        (joins || engine->recovery.core.config.is_joining != 0)) {
        give_up_ms = clock_now_ms() + VOTE_WAIT_MS;
    }
    (void)notify_send(give_up_ms != 0 ? NOTIFY_NO_VOTE
                      : waits         ? NOTIFY_WAITING
                                      : NOTIFY_READY);
}

/*
 * Sends a postponed READY once the node serves or the wait is over, and prints etcd's ready line.
 */
void readiness_watch(const struct engine *engine)
{
    if (engine->exit_code != ENGINE_EXIT_OK) {
        return;
    }
    if (owes_line && service_serves_etcd(engine->service)) {
        // Programs wait for these words.
        log_text(LOG_LEVEL_INFO, "ready to serve client requests");
        owes_line = false;
    }
    if (give_up_ms == 0 || replica_is_stopping(engine->replica)) {
        return;
    }
    bool serves = !owes_line && health_is_ready(engine->replica);
    if (serves || clock_now_ms() >= give_up_ms) {
        give_up_ms = 0;
        (void)notify_send(serves ? NOTIFY_READY : NOTIFY_GAVE_UP);
    }
}
