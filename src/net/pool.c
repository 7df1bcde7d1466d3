#include "net/pool.h"

#include "base/check.h"
#include "base/clock.h"

void pool_init(struct pool *pool, uint32_t size, struct queue *queue)
{
    *pool =
        (struct pool){.size = size, .queue = queue, .lock = PTHREAD_MUTEX_INITIALIZER};
    TAILQ_INIT(&pool->waiting);
}

static bool take_place(struct pool *pool)
{
    bool has_place = atomic_load(&pool->count) < pool->size;
    if (has_place) {
        (void)atomic_fetch_add(&pool->count, 1);
    }
    return has_place;
}

bool pool_enter(struct pool *pool)
{
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    bool is_admitted = take_place(pool);
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
    return is_admitted;
}

static void count_waiting(struct pool *pool, uint32_t count)
{
    pool->waiting_count = count;
    atomic_store(&pool->is_congested, count >= pool->size);
}

static void end_wait(struct pool *pool, struct connection *connection)
{
    TAILQ_REMOVE(&pool->waiting, connection, links);
    count_waiting(pool, pool->waiting_count - 1);
}

// The place passes directly to a waiting request, so that no later one can overtake it.
struct connection *pool_leave(struct pool *pool)
{
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    struct connection *next = TAILQ_FIRST(&pool->waiting);
    if (next != NULL) {
        end_wait(pool, next);
        next->pool = pool;
    } else {
        CHECK(atomic_fetch_sub(&pool->count, 1) > 0);
    }
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
    return next;
}

void pool_await(struct pool *pool, struct connection *connection)
{
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    bool is_admitted = take_place(pool);
    if (!is_admitted) {
        connection->since_ms = clock_now_ms();
        TAILQ_INSERT_TAIL(&pool->waiting, connection, links);
        count_waiting(pool, pool->waiting_count + 1);
    }
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
    if (is_admitted) {
        connection->pool = pool;
        queue_put(pool->queue, connection);
    }
}

void pool_expire(struct pool *pool, uint64_t patience_ms)
{
    struct connection *oldest = NULL;
    CHECK(pthread_mutex_lock(&pool->lock) == 0);
    uint64_t now_ms = clock_now_ms();
    while ((oldest = TAILQ_FIRST(&pool->waiting)) != NULL &&
           now_ms - oldest->since_ms >= patience_ms) {
        end_wait(pool, oldest);
        oldest->is_overdue = true;
        queue_put(pool->queue, oldest);
    }
    CHECK(pthread_mutex_unlock(&pool->lock) == 0);
}
