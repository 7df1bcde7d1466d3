#include "net/http/admission.h"

#include "base/extremes.h"
#include "base/limits/descriptors.h"
#include "net/http/http.h"

#include <stddef.h>

enum { PLACE_TEXT_BYTES = 4096 }; // of a request, for each further place that it takes

void admission_init_line(struct admission_queue *line,
                         struct admission *admission,
                         uint32_t index)
{
    *line = (struct admission_queue){.admission = admission, .index = index};
    TAILQ_INIT(&line->waiting);
}

static bool take_place(const struct admission_queue *line, uint64_t since_ms)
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

static void publish_oldest(const struct admission_queue *line)
{
    const struct place *first = TAILQ_FIRST(&line->waiting);
    atomic_store(&line->admission->oldest_ms[line->index],
                 first != nullptr ? first->since_ms : 0);
}

bool admission_enter(struct admission_queue *line, struct place *place, uint64_t now_ms)
{
    if (!TAILQ_EMPTY(&line->waiting) || !take_place(line, now_ms)) {
        return false;
    }
    place->line = line;
    line->count++;
    return true;
}

/* Admits a request beyond the full pool if its caller holds few, so one cannot shut out all. */
bool admission_enter_reserve(struct admission_queue *line,
                             struct place *place,
                             struct limit_claim *claim)
{
    struct admission *admission = line->admission;
    claim->capacity = admission->size;
    // The remainder would let the largest holder into the reserve.
    claim->used = atomic_load(&admission->reserve_count) + admission->size % SHARE_LEVELS;
    if (!limit_allows(claim)) {
        return false;
    }
    (void)atomic_fetch_add(&admission->reserve_count, 1);
    *place = (struct place){.line = line, .is_in_reserve = true};
    line->count++;
    return true;
}

void admission_await(struct admission_queue *line, struct place *place, uint64_t now_ms)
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

bool admission_is_due(struct admission_queue *line, uint64_t now_ms)
{
    const struct admission *admission = line->admission;
    if (TAILQ_EMPTY(&line->waiting) ||
        (now_ms < line->due_ms && atomic_load(&admission->count) > admission->size / 2)) {
        return false;
    }
    line->due_ms = now_ms + ADMISSION_GATHER_MS;
    return true;
}

struct place *admission_next(struct admission_queue *line)
{
    struct place *first = TAILQ_FIRST(&line->waiting);
    if (first == nullptr || !take_place(line, first->since_ms)) {
        return nullptr;
    }
    end_wait(first);
    return first;
}

void admission_leave(struct place *place)
{
    if (place->line == nullptr) {
        return;
    }
    if (place->is_waiting) {
        end_wait(place);
    } else {
        struct admission *admission = place->line->admission;
        (void)atomic_fetch_sub(
            place->is_in_reserve ? &admission->reserve_count : &admission->count, 1);
    }
    place->line->count--;
    *place = (struct place){};
}

/*
 * Admits a request that waits for a password check. That is slow, so logins have their own limit
 * instead of a place in a pool. A large request counts as several. It counts no refusal, because
 * a request with a remembered password passes without a place.
 */
bool http_begin_login(const struct http_request *request, struct cs_view user)
{
    size_t bytes = request->path.bytes + request->query.bytes + request->body.bytes;
    for (size_t i = 0; i < request->field_count; i++) {
        bytes += request->fields[i].name.bytes + request->fields[i].value.bytes;
    }
    const struct limit_claim claim = {
        RESOURCE_HTTP_LOGINS,
        {view_of_text(request->address), caller_user_of(user),
         .connection = (uint32_t)request->descriptor},
        .amount = 1 + bytes / PLACE_TEXT_BYTES,
        .capacity = smaller(LIMIT_HTTP_LOGINS, descriptors_pool() / 3)};
    return limit_take(&claim, &request->client->login);
}

/* A front calls this after a password check, so that another login can have the place. */
void http_end_login(const struct http_request *request)
{
    limit_return(&request->client->login);
}
