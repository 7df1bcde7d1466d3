/*
 * watch_progress.c - answers `progress`: the node's revision, at a moment when all watches of the
 * same connection have been sent every change up to it (K10).
 *
 * Such a request is an entry of the table of watchers, so it is admitted, cancelled and ended like
 * a watch. The response follows the events on the same socket.
 */
#include "engine/service/watch/watches.h"

enum standing { STANDING_CURRENT, STANDING_BEHIND, STANDING_AHEAD };

static enum standing standing_of(const struct watcher *watcher, uint64_t revision)
{
    if (watcher->sent_revision > revision) {
        return STANDING_AHEAD;
    }
    bool is_current =
        watcher->has_begun && !watcher->is_resyncing && !watcher_has_unsent(watcher);
    return is_current ? STANDING_CURRENT : STANDING_BEHIND;
}

/*
 * True if a watch of this connection still waits before dispatch. Its client would apply the
 * reported revision to that watch too, and miss events when it resumes from there.
 */
static bool has_postponed_watch(struct watches *watches, uint64_t connection)
{
    const struct postponed_request *copy = postponed_next(watches->postponed, nullptr);
    while (copy != nullptr && (copy->request.connection != connection ||
                               copy->request.command.op.number != OP_WATCH)) {
        copy = postponed_next(watches->postponed, copy);
        watches->work--;
    }
    return copy != nullptr;
}

/* Current watchers move to the end, so the next check begins with the one that is not. */
static enum standing
find_standing(struct watches *watches, uint64_t connection, uint64_t revision)
{
    struct subscription_list *list = subscriptions_of(
        &watches->connections, view_of(&connection, sizeof connection), false);
    const struct subscription *last =
        list == nullptr ? nullptr : TAILQ_LAST(list, subscription_list);
    for (bool is_done = last == nullptr; !is_done;) {
        struct subscription *member = TAILQ_FIRST(list);
        enum standing standing = standing_of(member->owner, revision);
        watches->work--;
        if (standing != STANDING_CURRENT) {
            return standing;
        }
        is_done = member == last;
        TAILQ_REMOVE(list, member, links);
        TAILQ_INSERT_TAIL(list, member, links);
    }
    return has_postponed_watch(watches, connection) ? STANDING_BEHIND : STANDING_CURRENT;
}

static void check(struct watches *watches, struct watcher *request)
{
    uint64_t revision = kv_revision(replica_state(watches->replica));
    enum standing standing = find_standing(watches, request->connection, revision);
    if (standing == STANDING_CURRENT) {
        request->sent_revision = revision;
        watches->work -= WATCH_MESSAGE_WORK;
        watches_end(watches, request, CS_OK, "");
    } else if (standing == STANDING_AHEAD) {
        watches_end(watches, request, CS_FUTURE_REVISION,
                    "a watch of this client starts after the node's revision. Ask again "
                    "later");
    } else {
        watches_move(watches, request, &watches->asking);
    }
}

void watch_progress_flush(struct watches *watches)
{
    const struct watcher *last = TAILQ_LAST(&watches->asking.list, watcher_list);
    bool is_done = last == nullptr;
    while (!is_done && watches->work > 0) {
        struct watcher *request = watcher_queue_first(&watches->asking);
        is_done = request == last;
        watches->work--;
        if (!watches_maybe_end_revoked(watches, request)) {
            check(watches, request);
        }
    }
}
