/*
 * password_cache.h - the results of recent password checks, and who has caused such checks (U11).
 *
 * A guess is a name, a password and the hash that it is compared with. Only a salted digest of
 * them is kept. A known result spares bcrypt, but it would also let a caller test passwords as
 * fast as it can send them. So each new guess uses up a part of a budget.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_PASSWORD_CACHE_H
#define CONSENS_ENGINE_SERVICE_ACCESS_PASSWORD_CACHE_H

#include "protocol/api/access.h"

enum {
    PASSWORD_ATTEMPT_BYTES = 32,
    PASSWORD_CACHE_KEPT = 8192, // right ones; wrong ones have as many places of their own
    PASSWORD_CACHE_BURST = 128, // new ones without a pause
    PASSWORD_ATTEMPT_INTERVAL_MS = 10, // between further ones
    PASSWORD_ATTEMPT_COUNTERS = 4096,
    PASSWORD_ATTEMPT_HALF_LIFE_MS = 10 * 1000, // of those counters
};

struct password_attempt {
    uint8_t digest[PASSWORD_ATTEMPT_BYTES];
};

static inline bool password_attempt_is_same(const struct password_attempt *one,
                                            const struct password_attempt *other)
{
    return memcmp(one, other, sizeof *one) == 0;
}

enum password_attempt_result {
    PASSWORD_ATTEMPT_OPEN = 0,
    PASSWORD_ATTEMPT_RIGHT,
    PASSWORD_ATTEMPT_WRONG
};

struct password_sender { // the counters of a login's address, connection and name
    uint16_t counters[3];
};

struct password_cache { // all zero but the salt: empty
    uint64_t salt[4];
    uint64_t spent_until_ms; // the budget is whole again at this time
    uint64_t halved_ms;
    uint32_t counters[PASSWORD_ATTEMPT_COUNTERS];
    struct password_attempt right[PASSWORD_CACHE_KEPT];
    struct password_attempt others[PASSWORD_CACHE_KEPT];
    bool is_wrong[PASSWORD_CACHE_KEPT]; // otherwise that one is being checked
};

struct password_sender password_sender_of(const struct password_cache *cache,
                                          const struct caller *caller,
                                          struct cs_view name);
/* The recent new guesses of that address, that connection and that name, added up. */
uint64_t password_cache_count(const struct password_cache *cache,
                              struct password_sender sender);

struct password_attempt password_attempt_of(const struct password_cache *cache,
                                            struct cs_view name,
                                            const char *password,
                                            struct cs_view hash);
/* The time from which password_cache_try() may be called for a guess that has not been tried. */
uint64_t password_cache_next_ms(const struct password_cache *cache);
enum password_attempt_result password_cache_try(struct password_cache *cache,
                                                const struct password_attempt *attempt,
                                                struct password_sender sender,
                                                uint64_t now_ms);
void password_cache_store(struct password_cache *cache,
                          const struct password_attempt *attempt,
                          bool is_right);

#endif
