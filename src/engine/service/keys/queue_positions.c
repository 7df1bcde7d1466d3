#include "engine/service/keys/queue_positions.h"

#include "base/alloc.h"
#include "base/digest.h"

#include <stdlib.h>

struct kept_position {
    struct subscription write;
    TAILQ_ENTRY(kept_position) links;
    uint64_t place;
    uint64_t until_ms;
};

static uint64_t digest_write(const struct command *command)
{
    const uint64_t words[] = {command->op.number, command->condition, command->user};
    uint64_t digest = digest_64(words, sizeof words, 0);
    digest = digest_64(command->op.key.data, command->op.key.bytes, digest);
    digest = digest_64(command->op.value.data, command->op.value.bytes, digest);
    return digest_64(command->branches.data, command->branches.bytes, digest);
}

static void forget(struct queue_positions *positions, struct kept_position *kept)
{
    subscriptions_remove(&positions->writes, &kept->write);
    TAILQ_REMOVE(&positions->kept, kept, links);
    free(kept);
}

static void forget_old(struct queue_positions *positions, uint64_t now_ms)
{
    struct kept_position *kept = TAILQ_FIRST(&positions->kept);
    while (kept != nullptr &&
           (kept->until_ms <= now_ms || positions->writes.count > QUEUE_POSITIONS_MAX)) {
        struct kept_position *next = TAILQ_NEXT(kept, links);
        forget(positions, kept);
        kept = next;
    }
}

void queue_positions_init(struct queue_positions *positions)
{
    *positions = (struct queue_positions){};
    subscriptions_init(&positions->writes);
    TAILQ_INIT(&positions->kept);
}

void queue_positions_fini(struct queue_positions *positions)
{
    forget_old(positions, UINT64_MAX);
    subscriptions_fini(&positions->writes);
}

void queue_positions_keep(struct queue_positions *positions,
                          const struct command *command,
                          uint64_t place,
                          uint64_t now_ms)
{
    uint64_t digest = digest_write(command);
    struct kept_position *kept = alloc_bytes(sizeof *kept);
    // Clients with equal writes retry in the order in which they got their responses.
    *kept = (struct kept_position){.write = {.owner = kept},
                                   .place = place,
                                   .until_ms = now_ms + PLACE_KEPT_MS};
    subscriptions_add(&positions->writes, &kept->write, view_of(&digest, sizeof digest),
                      false);
    TAILQ_INSERT_TAIL(&positions->kept, kept, links);
    forget_old(positions, now_ms);
}

bool queue_positions_take(struct queue_positions *positions,
                          const struct command *command,
                          uint64_t now_ms,
                          uint64_t *out_place)
{
    forget_old(positions, now_ms);
    uint64_t digest = digest_write(command);
    struct kept_position *kept =
        subscriptions_oldest(&positions->writes, view_of(&digest, sizeof digest), false);
    if (kept == nullptr) {
        return false;
    }
    *out_place = kept->place;
    forget(positions, kept);
    return true;
}
