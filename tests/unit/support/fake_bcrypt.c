#include "unit/support/fake_bcrypt.h"

#include "base/check.h"
#include "engine/service/state.h"

#include <stdio.h>

uint32_t fake_bcrypt_job_count;
static const struct nodes *attached;
static uint64_t took_ms;
static uint64_t drawn;
static struct password_job jobs[NODES_MAX * LIMIT_THREADS];
static uint64_t job_ends_ms[NODES_MAX * LIMIT_THREADS]; // 0: none is running

static uint64_t draw(void)
{
    return ++drawn * UINT64_C(0x9e3779b97f4a7c15);
}

static uint64_t wall_us(void)
{
    return attached->now_ms * 1000;
}

static bool start_password(void *context, const struct password_job *given)
{
    uint32_t at =
        ((const struct nodes_node *)context)->seat * LIMIT_THREADS + given->index;
    struct password_job *job = &jobs[at];
    char hash[PASSWORD_HASH_BYTES + 1];
    CHECK(job_ends_ms[at] == 0);
    *job = *given;
    (void)snprintf(
        hash, sizeof hash, "$2a$10$%053llx",
        (unsigned long long)digest_64(job->password, strlen(job->password), 0));
    job->has_succeeded = job->hash[0] == '\0' || strcmp(job->hash, hash) == 0;
    memcpy(job->hash, hash, sizeof hash);
    job_ends_ms[at] = attached->now_ms + took_ms;
    fake_bcrypt_job_count++;
    return true;
}

void fake_bcrypt_run(struct nodes *nodes, uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) {
        nodes_run(nodes, 1);
        for (uint32_t at = 0; at < nodes->count * LIMIT_THREADS; at++) {
            if (job_ends_ms[at] != 0 && nodes->now_ms >= job_ends_ms[at]) {
                job_ends_ms[at] = 0;
                service_on_password(nodes->node[at / LIMIT_THREADS].service, &jobs[at],
                                    nodes->now_ms);
            }
        }
    }
}

void fake_bcrypt_attach(struct nodes *nodes, uint64_t job_ms)
{
    attached = nodes;
    took_ms = job_ms;
    memset(job_ends_ms, 0, sizeof job_ends_ms);
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        struct service_callbacks *callbacks =
            &nodes->node[seat].service->responder.callbacks;
        callbacks->start_password = start_password;
        callbacks->draw = draw;
        callbacks->wall_us = wall_us;
        nodes->node[seat].service->peer_reports.wall_us = wall_us;
        nodes->node[seat].service->peer_reports.told = 0; // the peers lack that clock
    }
}
