#include "lincheck/judge.h"

#include "base/check.h"
#include "lincheck/fast.h"
#include "lincheck/implied.h"
#include "lincheck/lines.h"
#include "lincheck/witness.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { CONTEXT_LINES = 25 };

/* Of the processor: the machine may have other work. */
static double seconds_now(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void print_operation(FILE *out,
                            const struct lines *lines,
                            const struct lincheck_operation *operation,
                            const char *mark)
{
    (void)fprintf(out, "%s line %-7" PRIu64 " ", mark, operation->id);
    lines_print(out, operation, &lines->keys[operation->key]);
}

static enum judge_verdict judge_fast(FILE *out, const struct lines *lines)
{
    struct fast_result result;
    double begun = seconds_now();
    bool is_good = fast_check(lines->operations, lines->count, &result);
    (void)fprintf(out, "fast: %s in %.2f s\n", is_good ? "passed" : "VIOLATED",
                  seconds_now() - begun);
    if (is_good) {
        return JUDGE_GOOD;
    }
    (void)fprintf(out, "  %s (revision %" PRIu64 ")\n", result.sentence, result.revision);
    for (size_t i = 0; i < result.operation_count; i++) {
        print_operation(out, lines, &lines->operations[result.operations[i]], " ");
    }
    return JUDGE_VIOLATED;
}

/* What led there: the operations of the key up to the first return that fits no order. */
static void
print_witness(FILE *out, const struct lines *lines, uint64_t key, uint64_t steps)
{
    struct lincheck_operation *all =
        calloc(lines->count == 0 ? 1 : lines->count, sizeof *all);
    CHECK(all != NULL);
    size_t count = 0;
    for (size_t i = 0; i < lines->count; i++) {
        if (lines->operations[i].key == key) {
            all[count++] = lines->operations[i];
        }
    }
    size_t last = 0;
    count = witness_cut(all, count, steps, &last);
    (void)fprintf(out,
                  "  no order explains the key up to the return of line %" PRIu64
                  ", of %zu operations the last:\n",
                  all[last].id, count);
    for (size_t i = 0; i < count; i++) {
        if (i + CONTEXT_LINES >= count || i == last) {
            print_operation(out, lines, &all[i], i == last ? "*" : " ");
        }
    }
    free(all);
}

static enum judge_verdict
judge_search(FILE *out, const struct lines *lines, uint64_t steps)
{
    struct lincheck_result result;
    struct lincheck *lincheck = lincheck_new();
    double begun = seconds_now();
    for (size_t i = 0; i < lines->count; i++) {
        lincheck_add(lincheck, &lines->operations[i]);
    }
    enum lincheck_verdict verdict = lincheck_run(lincheck, steps, &result);
    lincheck_destroy(&lincheck);
    (void)fprintf(out, "search: %s after %" PRIu64 " steps in %.2f s\n",
                  verdict == LINCHECK_PASSED     ? "passed"
                  : verdict == LINCHECK_VIOLATED ? "VIOLATED"
                                                 : "UNDECIDED",
                  result.step_count, seconds_now() - begun);
    if (verdict == LINCHECK_PASSED) {
        return JUDGE_GOOD;
    }
    const struct lines_key *key = &lines->keys[result.key];
    (void)fprintf(out,
                  "  key %.*s: %" PRIu32 " of %" PRIu32
                  " operations in order, then stuck at line %" PRIu64 "\n",
                  (int)key->bytes, key->name, result.explained, result.operation_count,
                  result.stuck_id);
    if (verdict == LINCHECK_UNDECIDED) {
        return JUDGE_UNDECIDED;
    }
    print_witness(out, lines, result.key, steps);
    return JUDGE_VIOLATED;
}

static void complete(struct lines *lines)
{
    lines->operations =
        realloc(lines->operations, (2 * lines->count + 1) * sizeof *lines->operations);
    CHECK(lines->operations != NULL);
    lines->count = implied_add(lines->operations, lines->count);
}

enum judge_verdict judge_file(FILE *out, const char *path, const struct judge_ways *ways)
{
    struct lines lines;
    double begun = seconds_now();
    enum judge_verdict verdict = JUDGE_UNREAD;
    if (!lines_read(&lines, path)) {
        (void)fprintf(stderr, "%s: %s\n", path, lines.error);
    } else {
        (void)fprintf(
            out,
            "%zu operations on %zu keys, %zu of them writes without an answer; "
            "left out: %zu never executed, %zu reads without an answer (read in "
            "%.2f s)\n",
            lines.count, lines.key_count, lines.unknown_count, lines.failed_count,
            lines.unread_count, seconds_now() - begun);
        complete(&lines);
        verdict = ways->fast ? judge_fast(out, &lines) : JUDGE_GOOD;
        if (ways->search) {
            enum judge_verdict searched = judge_search(out, &lines, ways->steps);
            verdict = verdict == JUDGE_GOOD ? searched : verdict;
        }
    }
    lines_fini(&lines);
    return verdict;
}
