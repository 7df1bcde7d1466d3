/*
 * bell.c - the bells of a row share a futex. Each has one bit of its wake mask.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall
#include "base/bell.h"

#include "base/clock.h"

#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { NAME_MARK = 'b', BELLS = BELL_ROWS * BELL_ROW_BELLS }; // libzmq's ids begin with 0
enum { YIELDS = 4 }; // one often returns before most of the woken threads have run

static struct row {
    _Atomic uint32_t futex; // changes after any of the counts
    _Atomic uint32_t ring_counts[BELL_ROW_BELLS];
} rows[BELL_ROWS];

void bell_init(struct bell *bell)
{
    static _Atomic uint64_t next_serial;
    uint64_t serial = atomic_fetch_add(&next_serial, 1);
    _Static_assert(BELL_NAME_BYTES == 1 + sizeof serial, "the mark and the serial");
    bell->name[0] = NAME_MARK;
    memcpy(bell->name + 1, &serial, sizeof serial);
    bell->number = (uint32_t)(serial % BELLS);
    const struct row *row = &rows[bell->number / BELL_ROW_BELLS];
    bell->heard_count = atomic_load(&row->ring_counts[bell->number % BELL_ROW_BELLS]);
}

void bell_wait(struct bell *bell, uint32_t timeout_ms)
{
    struct row *row = &rows[bell->number / BELL_ROW_BELLS];
    uint32_t column = bell->number % BELL_ROW_BELLS;
    uint64_t until_ms = clock_now_ms() + timeout_ms;
    const struct timespec until = {.tv_sec = (time_t)(until_ms / 1000),
                                   .tv_nsec = (long)(until_ms % 1000) * 1000000L};
    for (bool is_over = false;;) {
        uint32_t expected = atomic_load(&row->futex);
        uint32_t ring_count = atomic_load(&row->ring_counts[column]);
        if (is_over || ring_count != bell->heard_count) {
            bell->heard_count = ring_count;
            return;
        }
        is_over = syscall(SYS_futex, &row->futex, FUTEX_WAIT_BITSET_PRIVATE, expected,
                          &until, NULL, 1u << column) != 0 &&
                  errno != EAGAIN && errno != EINTR;
    }
}

void bell_set_add(struct bell_set *set, struct cs_view name)
{
    uint64_t serial = 0;
    if (name.bytes == BELL_NAME_BYTES && name.data[0] == NAME_MARK) {
        memcpy(&serial, name.data + 1, sizeof serial);
        set->rows[serial % BELLS / BELL_ROW_BELLS] |= 1u << (serial % BELL_ROW_BELLS);
        set->count++;
    }
}

static void ring_row(struct row *row, uint32_t mask)
{
    for (uint32_t rest = mask; rest != 0; rest &= rest - 1) {
        (void)atomic_fetch_add(&row->ring_counts[__builtin_ctz(rest)], 1);
    }
    (void)atomic_fetch_add(&row->futex, 1);
    (void)syscall(SYS_futex, &row->futex, FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, NULL, NULL,
                  mask);
}

void bell_set_ring(struct bell_set *set)
{
    if (set->count == 0) {
        return;
    }
    for (uint32_t i = 0; i < BELL_ROWS; i++) {
        if (set->rows[i] != 0) {
            ring_row(&rows[i], set->rows[i]);
        }
    }
    for (uint32_t i = 0; set->count > 1 && i < YIELDS; i++) {
        (void)sched_yield();
    }
    *set = (struct bell_set){0};
}
