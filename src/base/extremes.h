/*
 * extremes.h - the smaller and the larger of two sizes or times.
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

#endif
