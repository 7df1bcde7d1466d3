/*
 * handshakes.c - TLS handshakes cost milliseconds of CPU time, so their number is limited. Those of
 * an address beyond its share ("excess", a crowd) begin last, and cannot take all places.
 */
#include "net/http/handshakes.h"

#include "base/clock.h"
#include "base/extremes.h"

#include <sys/epoll.h>
#include <unistd.h>

enum { RESERVED_PART = 4 }; // of the places, for addresses within their share
// An overload begins when the oldest has waited this many times `grace_ms`. A shorter backlog is
// served in order, since a handshake that is overtaken may wait until the overload ends.
enum { OVERLOAD_GRACES = 12 };
enum {
    PATIENT_GRACES = 12, // for a crowd that finishes no handshake
    CALM_GRACES = 40,    // without a stalled one, which restores that patience
    SHARE_MIN = 16,
};

enum { BEGINNING_PER_THREAD = 2 };

// The costly step. It may run on a thread of the pool, so it touches only its connection.
static void compute(void *data)
{
    struct connection *connection = data;
    connection->handshake.result = tls_shake_hands(connection->tls);
    connection->handshake.has_result = true;
}

bool handshakes_init(struct handshakes *all)
{
    for (int phase = 0; phase < PHASES; phase++) {
        TAILQ_INIT(&all->lists[phase]);
    }
    all->poll = all->certificates != nullptr ? epoll_create1(EPOLL_CLOEXEC) : -1;
    if (all->poll >= 0 && all->thread_count > 1) {
        all->pool = pool_new("tls", all->thread_count, compute);
        return all->pool != nullptr &&
               epoll_ctl(all->poll, EPOLL_CTL_ADD, pool_descriptor(all->pool),
                         &(struct epoll_event){.events = EPOLLIN}) == 0;
    }
    return all->certificates == nullptr || all->poll >= 0;
}

void handshakes_fini(struct handshakes *all)
{
    pool_destroy(&all->pool);
    if (all->poll >= 0) {
        (void)close(all->poll);
    }
}

static void
enter(struct handshakes *all, struct connection *connection, enum handshake_phase phase)
{
    connection->handshake.phase = phase;
    connection->handshake.since_ms = clock_now_ms();
    TAILQ_INSERT_TAIL(&all->lists[phase], connection, handshake.links);
    all->count += phase == PHASE_BEGUN ? 1 : 0;
}

// The number of unauthenticated connections beyond which an address counts as a crowd.
uint32_t handshakes_share(const struct handshakes *all)
{
    return (uint32_t)larger(all->count_max / RESERVED_PART, SHARE_MIN);
}

void handshakes_add(struct handshakes *all, struct connection *connection, bool is_excess)
{
    connection->handshake.is_excess = is_excess;
    enter(all, connection, is_excess ? PHASE_WAITING_EXCESS : PHASE_WAITING);
}

void handshakes_remove(struct handshakes *all, struct connection *connection)
{
    TAILQ_REMOVE(&all->lists[connection->handshake.phase], connection, handshake.links);
    if (connection->handshake.phase == PHASE_BEGUN) {
        (void)epoll_ctl(all->poll, EPOLL_CTL_DEL, connection->descriptor, nullptr);
        all->count--;
        all->beginning_count -= connection->handshake.is_polled ? 0 : 1;
    }
    if (connection->handshake.job.data != nullptr) {
        pool_recall(all->pool, &connection->handshake.job);
    }
}

// In an overload the newest goes first. Otherwise each would begin just before its deadline.
static struct connection *find_waiting(const struct handshakes *all,
                                       enum handshake_phase phase)
{
    struct connection *oldest = TAILQ_FIRST(&all->lists[phase]);
    uint64_t overload_ms = (uint64_t)OVERLOAD_GRACES * all->grace_ms;
    if (oldest == nullptr || clock_now_ms() - oldest->handshake.since_ms < overload_ms) {
        return oldest;
    }
    return TAILQ_LAST(&all->lists[phase], connection_list);
}

struct connection *handshakes_find_next(const struct handshakes *all)
{
    if (!TAILQ_EMPTY(&all->lists[PHASE_WAITING])) {
        return all->count < all->count_max ? find_waiting(all, PHASE_WAITING) : nullptr;
    }
    return all->count < all->count_max - all->count_max / RESERVED_PART
               ? find_waiting(all, PHASE_WAITING_EXCESS)
               : nullptr;
}

// Begins none while the threads have enough to do, so that a later client can still pass a crowd.
struct connection *handshakes_find_due(const struct handshakes *all)
{
    return all->beginning_count <= BEGINNING_PER_THREAD * all->thread_count
               ? handshakes_find_next(all)
               : nullptr;
}

// The oldest begun handshake if it has taken `age_ms`, for the listener's timeout; or NULL.
struct connection *handshakes_find_older(const struct handshakes *all, uint64_t age_ms)
{
    struct connection *oldest = TAILQ_FIRST(&all->lists[PHASE_BEGUN]);
    return oldest != nullptr && clock_now_ms() - oldest->handshake.since_ms >= age_ms
               ? oldest
               : nullptr;
}

// The handshakes closed as stalled since the last calm period. Many end the patience with crowds.
static uint32_t count_stalled(const struct handshakes *all)
{
    bool is_calm =
        clock_now_ms() - all->stalled_ms >= (uint64_t)CALM_GRACES * all->grace_ms;
    return is_calm ? 0 : all->stalled_count;
}

struct connection *handshakes_find_stalled(const struct handshakes *all)
{
    bool has_small = !TAILQ_EMPTY(&all->lists[PHASE_WAITING]);
    if ((!has_small && TAILQ_EMPTY(&all->lists[PHASE_WAITING_EXCESS])) ||
        handshakes_find_next(all) != nullptr) {
        return nullptr;
    }
    struct connection *victim = TAILQ_FIRST(&all->lists[PHASE_BEGUN]);
    struct connection *excess = victim;
    uint32_t older_small_count = 0;
    while (excess != nullptr && !excess->handshake.is_excess) {
        excess = TAILQ_NEXT(excess, handshake.links);
        older_small_count++;
    }
    uint64_t now_ms = clock_now_ms();
    uint64_t patient_ms = (uint64_t)PATIENT_GRACES * all->grace_ms;
    // A crowd's progress excuses slow handshakes, unless small addresses stall in half of the
    // places: they would keep the crowd out until their timeout.
    bool do_many_stall = count_stalled(all) >= handshakes_share(all);
    bool is_crowd_kept_out = do_many_stall && older_small_count >= all->count_max / 2;
    bool is_excused = !is_crowd_kept_out && now_ms - all->finished_ms < patient_ms;
    if (victim == nullptr ||
        (!is_excused && now_ms - victim->handshake.since_ms >= patient_ms)) {
        return victim;
    }
    victim = excess != nullptr ? excess : victim;
    bool is_patient = !has_small && !do_many_stall;
    return !is_patient && now_ms - victim->handshake.since_ms >= all->grace_ms ? victim
                                                                               : nullptr;
}

// The listener has closed a stalled handshake. After many, it closes further ones sooner.
void handshakes_note_stalled(struct handshakes *all)
{
    all->stalled_count = count_stalled(all) + 1;
    all->stalled_ms = clock_now_ms();
}

struct connection *handshakes_take_ready(const struct handshakes *all)
{
    struct connection *done = all->pool != nullptr ? pool_take(all->pool) : nullptr;
    if (done != nullptr) {
        done->handshake.job.data = nullptr;
        return done;
    }
    struct epoll_event event;
    return all->count > 0 && epoll_wait(all->poll, &event, 1, 0) == 1 ? event.data.ptr
                                                                      : nullptr;
}

enum tls_step handshakes_step(struct handshakes *all, struct connection *connection)
{
    if (connection->handshake.phase != PHASE_BEGUN) {
        handshakes_remove(all, connection);
        enter(all, connection, PHASE_BEGUN);
        connection->is_new = false;
        connection->wants_tls = false;
        connection->tls = tls_new(all->certificates, connection->descriptor);
        if (connection->role.is_etcd && !connection->role.is_metrics) {
            tls_offer_http2(connection->tls);
        }
        all->beginning_count++;
    }
    if (!connection->handshake.has_result) {
        connection->handshake.job.data = connection;
        if (all->pool != nullptr && pool_give(all->pool, &connection->handshake.job)) {
            return TLS_WANTS_INPUT;
        }
        connection->handshake.job.data = nullptr;
        compute(connection);
    }
    enum tls_step step = connection->handshake.result;
    int operation = connection->handshake.is_polled ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
    all->beginning_count -= connection->handshake.is_polled ? 0 : 1;
    connection->handshake.is_polled = true;
    connection->handshake.has_result = false;
    if (step == TLS_ESTABLISHED && connection->handshake.is_excess) {
        all->finished_ms = clock_now_ms();
    }
    if (step == TLS_ESTABLISHED || step == TLS_FAILED) {
        return step;
    }
    struct epoll_event event = {.events = EPOLLONESHOT |
                                          (step == TLS_WANTS_INPUT ? EPOLLIN : EPOLLOUT),
                                .data.ptr = connection};
    return epoll_ctl(all->poll, operation, connection->descriptor, &event) == 0
               ? step
               : TLS_FAILED;
}
