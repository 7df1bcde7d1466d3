/*
 * histogram.h - a log-linear histogram. It records values of any size with a relative precision
 * of 2^-(bits - 1), so 11 bits give three significant digits.
 *
 * Values below 2^bits have a counter each; above, each doubling has 2^(bits - 1) of them.
 * Values beyond the range go to the last counter.
 *
 * Source: the layout of G. Tene's HdrHistogram.
 * Thread: one writes; others may read meanwhile and see slightly stale counts.
 */
#ifndef CONSENS_LOADTEST_HISTOGRAM_H
#define CONSENS_LOADTEST_HISTOGRAM_H

#include <stdatomic.h>
#include <stdint.h>

enum {
    HISTOGRAM_FINE_BITS = 11,
    HISTOGRAM_COARSE_BITS = 7, // 1.6 %, for each interval of the timeline
    HISTOGRAM_VALUE_BITS = 37, // in nanoseconds: 137 seconds
};

struct histogram {
    uint32_t bits;
    uint32_t counter_count;
    _Atomic uint64_t total;
    _Atomic uint64_t sum;
    _Atomic uint64_t max;
    _Atomic uint32_t counters[];
};

struct histogram *histogram_new(uint32_t bits);
void histogram_destroy(struct histogram **histogram);

void histogram_add(struct histogram *histogram, uint64_t value, uint32_t count);
/* Both histograms must have the same precision. */
void histogram_merge(struct histogram *into, const struct histogram *from);

uint64_t histogram_total(const struct histogram *histogram);
uint64_t histogram_max(const struct histogram *histogram);
double histogram_mean(const struct histogram *histogram);
/*
 * Returns the smallest value that is greater than or equal to `percent` of the values, or 0 if
 * there are none. It is rounded up within the precision, but never exceeds the maximum.
 */
uint64_t histogram_percentile(const struct histogram *histogram, double percent);

#endif
