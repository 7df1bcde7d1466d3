#include "net/peers/address_choice.h"

#include "base/check.h"
#include "base/digest.h"
#include "base/extremes.h"

#include <string.h>

enum {
    NONE = ADDRESS_CHOICE_CANDIDATES_MAX,
    NAMES = ADDRESS_CHOICE_NAME | ADDRESS_CHOICE_NAME_REST
};

static bool is_current(const struct address_choice *choice, uint32_t index)
{
    return choice->is_dialing && index == choice->current;
}

static bool is_used(const struct address_choice *choice, uint32_t index)
{
    return choice->candidates[index].sources != 0 || is_current(choice, index);
}

static bool is_same(const struct in6_addr *left, const struct in6_addr *right)
{
    return memcmp(left->s6_addr, right->s6_addr, sizeof left->s6_addr) == 0;
}

/* The limits of the sources leave an unused element. */
static struct address_choice_candidate *find_or_add(struct address_choice *choice,
                                                    struct in6_addr ip)
{
    uint32_t unused = NONE;
    for (uint32_t i = 0; i < ADDRESS_CHOICE_CANDIDATES_MAX; i++) {
        if (!is_used(choice, i)) {
            unused = unused == NONE ? i : unused;
        } else if (is_same(&choice->candidates[i].ip, &ip)) {
            return &choice->candidates[i];
        }
    }
    CHECK(unused != NONE);
    choice->candidates[unused] = (struct address_choice_candidate){.ip = ip};
    return &choice->candidates[unused];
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

void address_choice_set(struct address_choice *choice,
                        enum address_choice_source source,
                        const struct address_list *list)
{
    for (uint32_t i = 0; i < ADDRESS_CHOICE_CANDIDATES_MAX; i++) {
        if (!is_listed(list, &choice->candidates[i].ip)) {
            choice->candidates[i].sources &= ~(uint32_t)source;
        }
    }
    for (uint32_t i = 0; i < list->count; i++) {
        struct address_choice_candidate *candidate = find_or_add(choice, list->ips[i]);
        if ((candidate->sources & NAMES) == 0) {
            candidate->due_ms = 0;
        }
        candidate->sources |= source;
    }
}

void address_choice_hint(struct address_choice *choice,
                         struct in6_addr ip,
                         uint64_t now_ms)
{
    uint32_t other_count = 0;
    for (uint32_t i = 0; i < ADDRESS_CHOICE_CANDIDATES_MAX; i++) {
        const struct address_choice_candidate *other = &choice->candidates[i];
        other_count +=
            (other->sources & ADDRESS_CHOICE_HINT) != 0 && !is_same(&other->ip, &ip);
    }
    if (other_count == ADDRESS_CHOICE_HINTS_MAX) {
        return;
    }
    struct address_choice_candidate *candidate = find_or_add(choice, ip);
    if ((candidate->sources & ADDRESS_CHOICE_HINT) == 0) {
        candidate->due_ms = now_ms + ADDRESS_CHOICE_HINT_DELAY_MS;
        candidate->left_ms = 0;
    }
    candidate->sources |= ADDRESS_CHOICE_HINT;
    candidate->hint_until_ms = now_ms + ADDRESS_CHOICE_HINT_TTL_MS;
}

static void expire_hints(struct address_choice *choice, uint64_t now_ms)
{
    for (uint32_t i = 0; i < ADDRESS_CHOICE_CANDIDATES_MAX; i++) {
        if (now_ms >= choice->candidates[i].hint_until_ms) {
            choice->candidates[i].sources &= ~(uint32_t)ADDRESS_CHOICE_HINT;
        }
    }
}

static void settle(struct address_choice *choice, uint64_t now_ms)
{
    struct address_choice_candidate *current = &choice->candidates[choice->current];
    for (uint32_t i = 0; i < ADDRESS_CHOICE_CANDIDATES_MAX; i++) {
        choice->candidates[i].sources &= NAMES;
    }
    current->sources = current->sources != 0 ? current->sources : ADDRESS_CHOICE_FOUND;
    choice->is_roaming = false;
    current->pause_ms = 0;
    current->stranger = 0;
    choice->best_sign = ADDRESS_CHOICE_SILENT;
    choice->until_ms = now_ms + ADDRESS_CHOICE_HOLD_MS;
}

/* Each better sign extends a turn once, so that a stranger that keeps reconnecting cannot. */
static bool is_turn_over(struct address_choice *choice,
                         enum address_choice_sign sign,
                         uint64_t now_ms)
{
    if (!choice->is_dialing || sign == ADDRESS_CHOICE_STRANGER ||
        choice->candidates[choice->current].sources == 0) {
        return true;
    }
    if (sign > choice->best_sign) {
        uint64_t until_ms =
            now_ms + (sign == ADDRESS_CHOICE_NAMED ? ADDRESS_CHOICE_HOLD_MS
                                                   : ADDRESS_CHOICE_HANDSHAKE_MS);
        choice->best_sign = sign;
        choice->until_ms = larger(until_ms, choice->until_ms);
    }
    return now_ms >= choice->until_ms;
}

/* True if `left` has waited longer. Among new candidates, a hint is the most likely. */
static bool precedes(const struct address_choice_candidate *left,
                     const struct address_choice_candidate *right)
{
    return left->left_ms != right->left_ms
               ? left->left_ms < right->left_ms
               : (left->sources & ~right->sources & ADDRESS_CHOICE_HINT) != 0;
}

static uint32_t find_next(const struct address_choice *choice, uint64_t now_ms)
{
    uint32_t next = NONE;
    for (uint32_t i = 0; i < ADDRESS_CHOICE_CANDIDATES_MAX; i++) {
        const struct address_choice_candidate *candidate = &choice->candidates[i];
        if (candidate->sources != 0 && !is_current(choice, i) &&
            now_ms >= candidate->due_ms &&
            (next == NONE || precedes(candidate, &choice->candidates[next]))) {
            next = i;
        }
    }
    return next;
}

static void leave(struct address_choice_candidate *candidate,
                  enum address_choice_sign sign,
                  uint64_t now_ms)
{
    uint64_t pause_ms = sign == ADDRESS_CHOICE_STRANGER ? ADDRESS_CHOICE_STRANGER_MS : 0;
    if (candidate->sources == ADDRESS_CHOICE_HINT) {
        pause_ms = 2 * candidate->pause_ms + ADDRESS_CHOICE_HOLD_MS;
        pause_ms = smaller(pause_ms, ADDRESS_CHOICE_HINT_PAUSE_MAX_MS);
        candidate->pause_ms = pause_ms;
    }
    candidate->left_ms = now_ms;
    candidate->due_ms = now_ms + pause_ms;
}

bool address_choice_step(struct address_choice *choice,
                         enum address_choice_sign sign,
                         uint64_t now_ms,
                         struct in6_addr *out_ip)
{
    if (choice->is_dialing && sign == ADDRESS_CHOICE_HEARD) {
        settle(choice, now_ms);
        return false;
    }
    expire_hints(choice, now_ms);
    if (!is_turn_over(choice, sign, now_ms)) {
        return false;
    }
    uint32_t next = find_next(choice, now_ms);
    if (next == NONE) {
        choice->best_sign =
            sign != ADDRESS_CHOICE_STRANGER ? sign : ADDRESS_CHOICE_SILENT;
        return false;
    }
    if (choice->is_dialing) {
        leave(&choice->candidates[choice->current], sign, now_ms);
    }
    choice->is_roaming = choice->is_dialing;
    choice->is_dialing = true;
    choice->current = next;
    choice->best_sign = ADDRESS_CHOICE_SILENT;
    choice->until_ms = now_ms + ADDRESS_CHOICE_CONNECT_MS;
    *out_ip = choice->candidates[next].ip;
    return true;
}

bool address_choice_is_guess(const struct address_choice *choice)
{
    return (choice->candidates[choice->current].sources &
            ~(uint32_t)ADDRESS_CHOICE_HINT) == 0;
}

bool address_choice_note_stranger(struct address_choice *choice, const char *description)
{
    uint64_t *stranger = &choice->candidates[choice->current].stranger;
    uint64_t before = *stranger;
    *stranger = digest_64(description, strlen(description), 0) | 1;
    return *stranger != before;
}

bool address_choice_had_stranger(const struct address_choice *choice)
{
    return choice->candidates[choice->current].stranger != 0;
}
