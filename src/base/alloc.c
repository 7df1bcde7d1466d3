#include "base/alloc.h"

#include "base/check.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum { LINE_BYTES = 512, LIMIT_TEXT_BYTES = 96, LAST_WORDS_S = 2 };

static int failure_code; // 0: abort
static const char *failure_advice = "Give the process more memory";

void alloc_exit_on_failure(int exit_code, const char *advice)
{
    failure_code = exit_code;
    failure_advice = advice;
}

/* Writes nothing if the resource is unlimited. */
static void describe_limit(int resource, const char *name, char out[LIMIT_TEXT_BYTES])
{
    struct rlimit limit;
    if (getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
        (void)snprintf(out, LIMIT_TEXT_BYTES, "; its %s is limited to %llu MiB", name,
                       (unsigned long long)limit.rlim_cur >> 20);
    }
}

static void print_failure(void)
{
    char space[LIMIT_TEXT_BYTES] = "";
    char data[LIMIT_TEXT_BYTES] = "";
    char line[LINE_BYTES];
    describe_limit(RLIMIT_AS, "address space (ulimit -v, LimitAS=)", space);
    describe_limit(RLIMIT_DATA, "data segment (ulimit -d, LimitDATA=)", data);
    (void)snprintf(line, sizeof line,
                   "out of memory: the system refused this process more memory%s%s. %s",
                   space, data, failure_advice);
    check_print(line);
}

/* Nothing here may allocate. */
void alloc_fail(void)
{
    static atomic_flag has_failed = ATOMIC_FLAG_INIT;
    if (atomic_flag_test_and_set(&has_failed)) { // another thread is printing the message
        (void)nanosleep(&(struct timespec){.tv_sec = LAST_WORDS_S}, nullptr);
    } else {
        print_failure();
    }
    if (failure_code == 0) {
        abort();
    }
    _exit(failure_code);
}

static void *require(void *memory)
{
    if (memory == nullptr) {
        alloc_fail();
    }
    return memory;
}

/* For a size of 0, libc may return NULL without having failed. */
static size_t at_least_one(size_t count)
{
    return count > 0 ? count : 1;
}

void *alloc_bytes(size_t bytes)
{
    return require(malloc(at_least_one(bytes)));
}

void *alloc_zeroed(size_t count, size_t bytes)
{
    return require(calloc(at_least_one(count), at_least_one(bytes)));
}

void *alloc_resize(void *memory, size_t bytes)
{
    return require(realloc(memory, at_least_one(bytes)));
}

void *alloc_aligned(size_t alignment, size_t bytes)
{
    void *memory = nullptr;
    bool is_done = posix_memalign(&memory, alignment, at_least_one(bytes)) == 0;
    return require(is_done ? memory : nullptr);
}

char *alloc_text(const char *text)
{
    return require(strdup(text));
}

/* Makes room for one more item. Doubling keeps the average cost of an append constant. */
void *alloc_room(void *items, size_t count, size_t *capacity, size_t item_bytes)
{
    enum { FIRST_CAPACITY = 16 };
    if (count < *capacity) {
        return items;
    }
    *capacity = count == 0 ? FIRST_CAPACITY : 2 * count;
    return alloc_resize(items, *capacity * item_bytes);
}
