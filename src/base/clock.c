#include "base/clock.h"

#include "base/check.h"

#include <time.h>

static uint64_t read_us(clockid_t clock)
{
    struct timespec now = {};
    CHECK(clock_gettime(clock, &now) == 0);
    return (uint64_t)now.tv_sec * 1000000u + (uint64_t)now.tv_nsec / 1000u;
}

uint64_t clock_now_us(void)
{
    return read_us(CLOCK_MONOTONIC);
}

uint64_t clock_now_ms(void)
{
    return clock_now_us() / 1000u;
}

uint64_t clock_boot_ms(void)
{
    return read_us(CLOCK_BOOTTIME) / 1000u;
}

int64_t clock_wall_s(void)
{
    struct timespec now = {};
    CHECK(clock_gettime(CLOCK_REALTIME_COARSE, &now) == 0);
    return now.tv_sec;
}

uint64_t clock_wall_us(void)
{
    return read_us(CLOCK_REALTIME);
}
