/*
 * guesses.h - the results of recent password checks, and who has caused such checks (U11).
 *
 * A guess is a name, a password and the hash that it is compared with. Only a salted digest of
 * them is kept. A known result spares bcrypt, but it would also let a caller test passwords as
 * fast as it can send them. So each new guess uses up a part of a budget.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_GUESSES_H
#define CONSENS_SERVICE_GUESSES_H

#include "api/access.h"

enum {
    GUESS_BYTES = 32,
    GUESSES_KEPT = 8192,    // right ones; wrong ones have as many places of their own
    GUESSES_BURST = 128,    // new ones without a pause
    GUESS_INTERVAL_MS = 10, // between further ones
    GUESS_COUNTERS = 4096,
    GUESS_HALF_LIFE_MS = 10 * 1000, // of those counters
};

struct guess {
    uint8_t digest[GUESS_BYTES];
};

static inline bool guess_is_same(const struct guess *one, const struct guess *other)
{
    return memcmp(one, other, sizeof *one) == 0;
}

enum guess_result { GUESS_OPEN = 0, GUESS_RIGHT, GUESS_WRONG };

struct guesser { // the counters of a login's address, connection and name
    uint16_t counters[3];
};

struct guesses { // all zero but the salt: empty
    uint64_t salt[4];
    uint64_t spent_until_ms; // the budget is whole again at this time
    uint64_t halved_ms;
    uint32_t counters[GUESS_COUNTERS];
    struct guess right[GUESSES_KEPT];
    struct guess others[GUESSES_KEPT];
    bool is_wrong[GUESSES_KEPT]; // otherwise that one is being checked
};

struct guesser guesser_of(const struct guesses *guesses,
                          const struct caller *caller,
                          struct cs_view name);
/* The recent new guesses of that address, that connection and that name, added up. */
uint64_t guesses_count(const struct guesses *guesses, struct guesser guesser);

struct guess guess_of(const struct guesses *guesses,
                      struct cs_view name,
                      const char *password,
                      struct cs_view hash);
/* The time from which guesses_try() may be called for a guess that has not been tried. */
uint64_t guesses_next_ms(const struct guesses *guesses);
enum guess_result guesses_try(struct guesses *guesses,
                              const struct guess *guess,
                              struct guesser guesser,
                              uint64_t now_ms);
void guesses_store(struct guesses *guesses, const struct guess *guess, bool is_right);

#endif
