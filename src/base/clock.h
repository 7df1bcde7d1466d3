/*
 * clock.h - monotonic time, and wall time, on which no safety rule depends.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_CLOCK_H
#define CONSENS_BASE_CLOCK_H

#include <stdint.h>

uint64_t clock_now_ms(void);
uint64_t clock_now_us(void);
/* Goes on while the machine is suspended. */
uint64_t clock_boot_ms(void);

/* Seconds since 1970, as the system's clock has them. */
int64_t clock_wall_s(void);
uint64_t clock_wall_us(void);

#endif
