#include "peers/search.h"

#include "base/check.h"
#include "base/digest.h"

#include <string.h>

enum { NONE = SEARCH_CANDIDATES_MAX, NAMES = SEARCH_NAME | SEARCH_NAME_REST };

static bool is_current(const struct search *search, uint32_t index)
{
    return search->is_dialing && index == search->current;
}

static bool is_used(const struct search *search, uint32_t index)
{
    return search->candidates[index].sources != 0 || is_current(search, index);
}

static bool is_same(const struct in6_addr *left, const struct in6_addr *right)
{
    return memcmp(left->s6_addr, right->s6_addr, sizeof left->s6_addr) == 0;
}

/* The limits of the sources leave an unused element. */
static struct search_candidate *find_or_add(struct search *search, struct in6_addr ip)
{
    uint32_t unused = NONE;
    for (uint32_t i = 0; i < SEARCH_CANDIDATES_MAX; i++) {
        if (!is_used(search, i)) {
            unused = unused == NONE ? i : unused;
        } else if (is_same(&search->candidates[i].ip, &ip)) {
            return &search->candidates[i];
        }
    }
    CHECK(unused != NONE);
    search->candidates[unused] = (struct search_candidate){.ip = ip};
    return &search->candidates[unused];
}

static bool is_listed(const struct address_list *list, const struct in6_addr *ip)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (is_same(&list->ips[i], ip)) {
            return true;
        }
    }
    return false;
}

void search_set(struct search *search,
                enum search_source source,
                const struct address_list *list)
{
    for (uint32_t i = 0; i < SEARCH_CANDIDATES_MAX; i++) {
        if (!is_listed(list, &search->candidates[i].ip)) {
            search->candidates[i].sources &= ~(uint32_t)source;
        }
    }
    for (uint32_t i = 0; i < list->count; i++) {
        struct search_candidate *candidate = find_or_add(search, list->ips[i]);
        if ((candidate->sources & NAMES) == 0) {
            candidate->due_ms = 0;
        }
        candidate->sources |= source;
    }
}

void search_hint(struct search *search, struct in6_addr ip, uint64_t now_ms)
{
    uint32_t other_count = 0;
    for (uint32_t i = 0; i < SEARCH_CANDIDATES_MAX; i++) {
        const struct search_candidate *other = &search->candidates[i];
        other_count += (other->sources & SEARCH_HINT) != 0 && !is_same(&other->ip, &ip);
    }
    if (other_count == SEARCH_HINTS_MAX) {
        return;
    }
    struct search_candidate *candidate = find_or_add(search, ip);
    if ((candidate->sources & SEARCH_HINT) == 0) {
        candidate->due_ms = now_ms + SEARCH_HINT_DELAY_MS;
        candidate->left_ms = 0;
    }
    candidate->sources |= SEARCH_HINT;
    candidate->hint_until_ms = now_ms + SEARCH_HINT_TTL_MS;
}

static void expire_hints(struct search *search, uint64_t now_ms)
{
    for (uint32_t i = 0; i < SEARCH_CANDIDATES_MAX; i++) {
        if (now_ms >= search->candidates[i].hint_until_ms) {
            search->candidates[i].sources &= ~(uint32_t)SEARCH_HINT;
        }
    }
}

static void settle(struct search *search, uint64_t now_ms)
{
    struct search_candidate *current = &search->candidates[search->current];
    for (uint32_t i = 0; i < SEARCH_CANDIDATES_MAX; i++) {
        search->candidates[i].sources &= NAMES;
    }
    current->sources = current->sources != 0 ? current->sources : SEARCH_FOUND;
    search->is_roaming = false;
    current->pause_ms = 0;
    current->stranger = 0;
    search->best_sign = SEARCH_SILENT;
    search->until_ms = now_ms + SEARCH_HOLD_MS;
}

/* Each better sign extends a turn once, so that a stranger that keeps reconnecting cannot. */
static bool is_turn_over(struct search *search, enum search_sign sign, uint64_t now_ms)
{
    if (!search->is_dialing || sign == SEARCH_STRANGER ||
        search->candidates[search->current].sources == 0) {
        return true;
    }
    if (sign > search->best_sign) {
        uint64_t until_ms =
            now_ms + (sign == SEARCH_NAMED ? SEARCH_HOLD_MS : SEARCH_HANDSHAKE_MS);
        search->best_sign = sign;
        search->until_ms = until_ms > search->until_ms ? until_ms : search->until_ms;
    }
    return now_ms >= search->until_ms;
}

/* True if `left` has waited longer. Among new candidates, a hint is the most likely. */
static bool precedes(const struct search_candidate *left,
                     const struct search_candidate *right)
{
    return left->left_ms != right->left_ms
               ? left->left_ms < right->left_ms
               : (left->sources & ~right->sources & SEARCH_HINT) != 0;
}

static uint32_t find_next(const struct search *search, uint64_t now_ms)
{
    uint32_t next = NONE;
    for (uint32_t i = 0; i < SEARCH_CANDIDATES_MAX; i++) {
        const struct search_candidate *candidate = &search->candidates[i];
        if (candidate->sources != 0 && !is_current(search, i) &&
            now_ms >= candidate->due_ms &&
            (next == NONE || precedes(candidate, &search->candidates[next]))) {
            next = i;
        }
    }
    return next;
}

static void
leave(struct search_candidate *candidate, enum search_sign sign, uint64_t now_ms)
{
    uint64_t pause_ms = sign == SEARCH_STRANGER ? SEARCH_STRANGER_MS : 0;
    if (candidate->sources == SEARCH_HINT) {
        pause_ms = 2 * candidate->pause_ms + SEARCH_HOLD_MS;
        pause_ms =
            pause_ms < SEARCH_HINT_PAUSE_MAX_MS ? pause_ms : SEARCH_HINT_PAUSE_MAX_MS;
        candidate->pause_ms = pause_ms;
    }
    candidate->left_ms = now_ms;
    candidate->due_ms = now_ms + pause_ms;
}

bool search_step(struct search *search,
                 enum search_sign sign,
                 uint64_t now_ms,
                 struct in6_addr *out_ip)
{
    if (search->is_dialing && sign == SEARCH_HEARD) {
        settle(search, now_ms);
        return false;
    }
    expire_hints(search, now_ms);
    if (!is_turn_over(search, sign, now_ms)) {
        return false;
    }
    uint32_t next = find_next(search, now_ms);
    if (next == NONE) {
        search->best_sign = sign != SEARCH_STRANGER ? sign : SEARCH_SILENT;
        return false;
    }
    if (search->is_dialing) {
        leave(&search->candidates[search->current], sign, now_ms);
    }
    search->is_roaming = search->is_dialing;
    search->is_dialing = true;
    search->current = next;
    search->best_sign = SEARCH_SILENT;
    search->until_ms = now_ms + SEARCH_CONNECT_MS;
    *out_ip = search->candidates[next].ip;
    return true;
}

bool search_is_guess(const struct search *search)
{
    return (search->candidates[search->current].sources & ~(uint32_t)SEARCH_HINT) == 0;
}

bool search_note_stranger(struct search *search, const char *description)
{
    uint64_t *stranger = &search->candidates[search->current].stranger;
    uint64_t before = *stranger;
    *stranger = digest_64(description, strlen(description), 0) | 1;
    return *stranger != before;
}

bool search_had_stranger(const struct search *search)
{
    return search->candidates[search->current].stranger != 0;
}
