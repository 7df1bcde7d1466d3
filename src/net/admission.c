#include "net/admission.h"

#include <stddef.h>

void admission_init_line(struct line *line, struct admission *admission, uint32_t index)
{
    *line = (struct line){.admission = admission, .index = index};
    TAILQ_INIT(&line->waiting);
}

static bool take_place(const struct line *line, uint64_t since_ms)
{
    struct admission *admission = line->admission;
    for (uint32_t i = 0; i < admission->line_count; i++) {
        uint64_t oldest_ms = atomic_load(&admission->oldest_ms[i]);
        if (oldest_ms != 0 && oldest_ms + ADMISSION_LEAD_MS < since_ms) {
            return false;
        }
    }
    unsigned count = atomic_load(&admission->count);
    while (count < admission->size) {
        if (atomic_compare_exchange_weak(&admission->count, &count, count + 1)) {
            return true;
        }
    }
    return false;
}

static void publish_oldest(const struct line *line)
{
    const struct place *first = TAILQ_FIRST(&line->waiting);
    atomic_store(&line->admission->oldest_ms[line->index],
                 first != NULL ? first->since_ms : 0);
}

bool admission_enter(struct line *line, struct place *place, uint64_t now_ms)
{
    if (!TAILQ_EMPTY(&line->waiting) || !take_place(line, now_ms)) {
        return false;
    }
    place->line = line;
    line->count++;
    return true;
}

void admission_await(struct line *line, struct place *place, uint64_t now_ms)
{
    *place = (struct place){.line = line, .is_waiting = true, .since_ms = now_ms};
    TAILQ_INSERT_TAIL(&line->waiting, place, links);
    line->count++;
    publish_oldest(line);
}

static void end_wait(struct place *place)
{
    place->is_waiting = false;
    TAILQ_REMOVE(&place->line->waiting, place, links);
    publish_oldest(place->line);
}

bool admission_is_due(struct line *line, uint64_t now_ms)
{
    const struct admission *admission = line->admission;
    if (TAILQ_EMPTY(&line->waiting) ||
        (now_ms < line->due_ms && atomic_load(&admission->count) > admission->size / 2)) {
        return false;
    }
    line->due_ms = now_ms + ADMISSION_GATHER_MS;
    return true;
}

struct place *admission_next(struct line *line)
{
    struct place *first = TAILQ_FIRST(&line->waiting);
    if (first == NULL || !take_place(line, first->since_ms)) {
        return NULL;
    }
    end_wait(first);
    return first;
}

void admission_leave(struct place *place)
{
    if (place->line == NULL) {
        return;
    }
    if (place->is_waiting) {
        end_wait(place);
    } else {
        (void)atomic_fetch_sub(&place->line->admission->count, 1);
    }
    place->line->count--;
    place->line = NULL;
}
