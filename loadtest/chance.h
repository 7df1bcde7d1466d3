/*
 * chance.h - seeded pseudorandom numbers, with a uniform or a Zipf distribution.
 *
 * Source: Hörmann & Derflinger, "Rejection-inversion to generate variates from monotone
 * discrete distributions" (1996): exact for any exponent above 0, no table.
 *
 * Thread: any; a generator belongs to its caller.
 */
#ifndef CONSENS_LOADTEST_CHANCE_H
#define CONSENS_LOADTEST_CHANCE_H

#include <stdint.h>

struct chance {
    uint64_t state;
};

struct chance chance_from(uint64_t seed);
uint64_t chance_draw(struct chance *chance);
/* Returns a number from 0 to bound - 1. `bound` must be positive. */
uint64_t chance_below(struct chance *chance, uint64_t bound);
/* Returns a number in the open interval (0, 1). */
double chance_fraction(struct chance *chance);

struct zipf { // rank k of 1..count has probability proportional to k^-exponent
    uint64_t count;
    double exponent;
    double first; // the bounds of the integral: H(x1) - 1 and H(n) in the paper
    double last;
    double shortcut; // s in the paper: a sample this close to its rank is accepted
};

/* Requires count >= 1 and exponent > 0. */
struct zipf zipf_over(uint64_t count, double exponent);
/* Returns a number from 0 to count - 1, of which 0 is the most frequent. */
uint64_t zipf_draw(const struct zipf *zipf, struct chance *chance);

#endif
