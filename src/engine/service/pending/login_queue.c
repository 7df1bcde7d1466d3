#include "engine/service/pending/login_queue.h"

enum {
    RANDOM_EVERY = 4,   // of the choices
    EVICTION_DRAWS = 8, // the candidates for a refusal
};

/* A random login of a stage that is not empty. The salt keeps callers from predicting it. */
static struct login *draw(struct login_queue *queue, uint32_t stage)
{
    queue->draws++;
    uint64_t number = digest_64(&queue->draws, sizeof queue->draws, queue->cache.salt[0]);
    return queue->stages[stage][number % queue->counts[stage]];
}

void login_queue_enter(struct login_queue *queue,
                       struct login *login,
                       enum login_stage stage)
{
    login->stage = stage;
    login->index = queue->counts[stage]++;
    queue->stages[stage][login->index] = login;
}

void login_queue_leave(struct login_queue *queue, const struct login *login)
{
    struct login *last = queue->stages[login->stage][--queue->counts[login->stage]];
    queue->stages[login->stage][login->index] = last;
    last->index = login->index;
}

void login_queue_move(struct login_queue *queue,
                      struct login *login,
                      enum login_stage stage)
{
    login_queue_leave(queue, login);
    login_queue_enter(queue, login, stage);
}

/* One job of bcrypt answers all queued logins with the same name and password, so they join it. */
void login_queue_gather(struct login_queue *queue, const struct password_attempt *attempt)
{
    for (uint32_t i = queue->counts[LOGIN_QUEUED]; i-- > 0;) {
        if (password_attempt_is_same(&queue->stages[LOGIN_QUEUED][i]->attempt, attempt)) {
            login_queue_move(queue, queue->stages[LOGIN_QUEUED][i], LOGIN_CHECKING);
        }
    }
}

struct login *login_queue_choose(struct login_queue *queue, enum login_stage stage)
{
    if (stage != LOGIN_HASHING && ++queue->choices[stage] % RANDOM_EVERY == 0) {
        return draw(queue, stage);
    }
    struct login *best = queue->stages[stage][0];
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; i < queue->counts[stage]; i++) {
        struct login *login = queue->stages[stage][i];
        uint64_t count = stage == LOGIN_HASHING
                             ? 0
                             : password_cache_count(&queue->cache, login->sender);
        if (count < least || (count == least && login->number < best->number)) {
            best = login;
            least = count;
        }
    }
    return best;
}

/* A full queue drops a heavy login, so callers that guess or queue much displace themselves. */
static uint64_t weigh(const struct login_queue *queue, const struct login *login)
{
    return password_cache_count(&queue->cache, login->sender) +
           share_weight(&login->share);
}

struct login *login_queue_choose_worst(struct login_queue *queue)
{
    uint32_t fullest = LOGIN_BARRIER;
    for (uint32_t stage = LOGIN_READY; stage < LOGIN_HASHING; stage++) {
        fullest = queue->counts[stage] > queue->counts[fullest] ? stage : fullest;
    }
    struct login *worst = draw(queue, fullest);
    for (uint32_t i = 1; i < EVICTION_DRAWS; i++) {
        struct login *login = draw(queue, fullest);
        if (weigh(queue, login) > weigh(queue, worst)) {
            worst = login;
        }
    }
    return worst;
}
