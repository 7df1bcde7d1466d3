/*
 * extremes.h - compares and subtracts two sizes, times or ids.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_EXTREMES_H
#define CONSENS_BASE_EXTREMES_H

#include <stdint.h>

static inline uint64_t smaller(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

static inline uint64_t larger(uint64_t left, uint64_t right)
{
    return left > right ? left : right;
}

/* Saturates at 0. */
static inline uint64_t minus(uint64_t left, uint64_t right)
{
    return left > right ? left - right : 0;
}

/* Returns -1, 0 or 1, for sorting. */
static inline int compare_numbers(uint64_t left, uint64_t right)
{
    return (left > right) - (left < right);
}

#endif
