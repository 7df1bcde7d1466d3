#include "service/keys/queue_positions.h"

#include "base/alloc.h"
#include "base/digest.h"

#include <stdlib.h>

struct kept_place {
    struct subscription write;
    TAILQ_ENTRY(kept_place) links;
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

static void forget(struct queue_positions *places, struct kept_place *kept)
{
    subscriptions_remove(&places->writes, &kept->write);
    TAILQ_REMOVE(&places->kept, kept, links);
    free(kept);
}

static void forget_old(struct queue_positions *places, uint64_t now_ms)
{
    struct kept_place *kept = TAILQ_FIRST(&places->kept);
    while (kept != NULL &&
           (kept->until_ms <= now_ms || places->writes.count > QUEUE_POSITIONS_MAX)) {
        struct kept_place *next = TAILQ_NEXT(kept, links);
        forget(places, kept);
        kept = next;
    }
}

void queue_positions_init(struct queue_positions *places)
{
    *places = (struct queue_positions){0};
    subscriptions_init(&places->writes);
    TAILQ_INIT(&places->kept);
}

void queue_positions_fini(struct queue_positions *places)
{
    forget_old(places, UINT64_MAX);
    subscriptions_fini(&places->writes);
}

void queue_positions_keep(struct queue_positions *places,
                          const struct command *command,
                          uint64_t place,
                          uint64_t now_ms)
{
    uint64_t digest = digest_write(command);
    struct kept_place *kept = alloc_bytes(sizeof *kept);
    // Clients with equal writes retry in the order in which they got their responses.
    *kept = (struct kept_place){.write = {.owner = kept},
                                .place = place,
                                .until_ms = now_ms + PLACE_KEPT_MS};
    subscriptions_add(&places->writes, &kept->write, view_of(&digest, sizeof digest),
                      false);
    TAILQ_INSERT_TAIL(&places->kept, kept, links);
    forget_old(places, now_ms);
}

bool queue_positions_take(struct queue_positions *places,
                          const struct command *command,
                          uint64_t now_ms,
                          uint64_t *out_place)
{
    forget_old(places, now_ms);
    uint64_t digest = digest_write(command);
    struct kept_place *kept =
        subscriptions_oldest(&places->writes, view_of(&digest, sizeof digest), false);
    if (kept == NULL) {
        return false;
    }
    *out_place = kept->place;
    forget(places, kept);
    return true;
}
