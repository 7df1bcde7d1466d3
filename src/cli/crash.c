/*
 * crash.c - the crashed thread may hold any lock, so the report uses neither malloc() nor stdio.
 *
 * A step may still fault, as the unwinder does on a smashed stack, or block, as a write to a full
 * pipe does. A timer therefore repeats the signal, and any further signal in the reporting thread
 * abandons the current step for the next.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): gettid, REG_RIP
#include "cli/crash.h"

#include "base/alloc.h"
#include "base/fatal_signals.h"
#include "base/level.h"
#include "base/log.h"
#include "cli/symbols.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <unwind.h>

enum {
    FRAMES_MAX = 40,
    NAME_BYTES_MAX = 72, // C++ has longer ones; all frames must fit into one line
    STEP_S = 2,          // longer than alloc_fail() waits for stderr (LOG_FLUSH_MS)
};

// Every sanitizer's runtime defines it.
void __sanitizer_print_stack_trace(void) __attribute__((weak)); // NOLINT

static _Atomic pid_t reporter; // the thread that owns everything below
static sigjmp_buf next_step;
static const siginfo_t *cause;
static mcontext_t *registers;
static bool is_out_of_memory;
static uintptr_t frames[FRAMES_MAX];
static volatile size_t frame_count;
static char text[LOG_LINE_BYTES];
static volatile size_t text_bytes;

static void add(const char *words)
{
    for (const char *at = words; *at != '\0' && at - words < NAME_BYTES_MAX; at++) {
        text[text_bytes] = *at;
        text_bytes += text_bytes + 1 < sizeof text;
    }
}

static void add_number(uintptr_t number, unsigned base, int digits_min)
{
    char digits[24] = "";
    char *at = digits + sizeof digits - 1;
    for (; number != 0 || digits_min > 0; number /= base, digits_min--) {
        *--at = "0123456789abcdef"[number % base];
    }
    add(at);
}

static void add_head(void)
{
    char thread[16] = "";
    const struct fatal_signal *fatal = FATAL_SIGNALS;
    const struct cs_view build = symbols_build_id();
    while (fatal->number != cause->si_signo) {
        fatal++;
    }
    add("event=crash signal=");
    add(fatal->name);
    if (cause->si_code <= SI_USER && cause->si_pid != getpid()) {
        add(" sent_by_pid=");
        add_number((uintptr_t)cause->si_pid, 10, 1);
    }
    (void)prctl(PR_GET_NAME, thread);
    add(" thread=");
    add(thread);
    add(" version=" RELEASE_VERSION " build=");
    for (size_t i = 0; i < build.bytes; i++) {
        add_number(build.data[i], 16, 2);
    }
    add(" stack=\"");
}

/* ---- the steps --------------------------------------------------------------------- */

/*
 * libzmq and libstdc++ abort when an allocation fails, and so does a CHECK of a library's result.
 * That is no bug, and has a message and an exit code of its own.
 */
static void maybe_exit_for_memory(void)
{
    if (is_out_of_memory) {
        alloc_fail();
    }
}

/* The unwinder cannot start where no code is, as after a call of NULL. It starts at the caller. */
static void maybe_undo_call(void)
{
    bool is_fault = cause->si_signo == SIGSEGV && cause->si_code > SI_USER;
#if defined(__x86_64__)
    if (is_fault && (greg_t)cause->si_addr == registers->gregs[REG_RIP]) {
        frame_count = 1;
        // NOLINTNEXTLINE(performance-no-int-to-ptr)
        registers->gregs[REG_RIP] = *(greg_t *)registers->gregs[REG_RSP] - 1;
        registers->gregs[REG_RSP] += (greg_t)sizeof(greg_t);
    }
#elif defined(__aarch64__)
    if (is_fault && (uintptr_t)cause->si_addr == registers->pc) {
        frame_count = 1;
        registers->pc = registers->regs[30] - 4;
    }
#else
    (void)is_fault;
#endif
}

/* Skips the handler's frames. A return address is moved back into its call. */
static _Unwind_Reason_Code note_frame(struct _Unwind_Context *frame, void *context)
{
    bool *has_begun = context;
    int is_interrupted = 0;
    uintptr_t address = _Unwind_GetIPInfo(frame, &is_interrupted);
    *has_begun = *has_begun || is_interrupted != 0;
    if (*has_begun && address != 0) {
        frames[frame_count++] = is_interrupted != 0 ? address : address - 1;
    }
    return frame_count < FRAMES_MAX ? _URC_NO_REASON : _URC_END_OF_STACK;
}

static void unwind(void)
{
    (void)_Unwind_Backtrace(note_frame, &(bool){false});
}

static void add_frames(void)
{
    for (size_t i = 0; i < frame_count; i++) {
        const struct symbol symbol = symbols_find(frames[i]);
        add(i > 0 ? " " : "");
        add(symbol.name != nullptr ? symbol.name : "?");
        if (symbol.name != nullptr) {
            add("@0x");
            add_number(symbol.offset, 16, 1);
        }
    }
}

static void write_line(void)
{
    add("\"");
    log_error_in_handler(text);
}

/* ---- the handler ------------------------------------------------------------------- */

/* Unlike alarm(), it reaches this very thread. glibc's wrappers may allocate. */
static bool start_timer(void)
{
    int timer = 0;
    const struct itimerspec period = {{.tv_sec = STEP_S}, {.tv_sec = STEP_S}};
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID,
                             .sigev_signo = cause->si_signo};
    event._sigev_un._tid = reporter;
    return syscall(SYS_timer_create, CLOCK_MONOTONIC, &event, &timer) == 0 &&
           syscall(SYS_timer_settime, timer, 0, &period, nullptr) == 0;
}

/* All signals are blocked before and after it. */
static void run_steps(void)
{
    static void (*const STEPS[])(void) = {
        maybe_exit_for_memory, maybe_undo_call, unwind,
        symbols_load,          add_frames,      write_line};
    static volatile size_t begun;
    if (sigsetjmp(next_step, 1) == 0 || begun < sizeof STEPS / sizeof *STEPS) {
        fatal_signals_unblock();
        while (begun < sizeof STEPS / sizeof *STEPS) {
            STEPS[begun++]();
        }
        siglongjmp(next_step, 1); // restores the mask
    }
}

static void handle(int number, siginfo_t *info, void *context)
{
    pid_t first = 0;
    if (!atomic_compare_exchange_strong(&reporter, &first, gettid())) {
        if (first == gettid()) {
            siglongjmp(next_step, 1);
        }
        for (;;) {
            (void)pause(); // the first thread ends the process
        }
    }
    is_out_of_memory = number == SIGABRT && errno == ENOMEM;
    cause = info;
    registers = &((ucontext_t *)context)->uc_mcontext;
    const mcontext_t original = *registers;
    add_head();
    if (start_timer()) { // a hung node would be worse than a lost line
        run_steps();
    }
    *registers = original;
    // The signal stays pending until the handler returns. raise() alone would lose the details.
    (void)signal(number, SIG_DFL);
    (void)syscall(SYS_rt_tgsigqueueinfo, getpid(), gettid(), number, info);
    (void)raise(number);
}

void crash_install(void)
{
    struct sigaction action = {.sa_sigaction = handle,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK};
    (void)sigfillset(&action.sa_mask); // also SIGPIPE, which a broken stderr raises
    symbols_init();
    if (__sanitizer_print_stack_trace != nullptr) {
        (void)sigaction(SIGABRT, &action, nullptr);
        return;
    }
    for (const struct fatal_signal *at = FATAL_SIGNALS; at->number != 0; at++) {
        (void)sigaction(at->number, &action, nullptr);
    }
    fatal_signals_enable();
}
