/* `consens recover --newest` names the best log, or none if the figures do not decide (M7). */
#include "cli/admin/recover_newest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>

static struct log_position
log_of(const char *path, uint32_t round, cs_slot length, cs_slot decided)
{
    return (struct log_position){.path = path,
                                 .cluster = {"c"},
                                 .has_ballot = true,
                                 .accepted = {1, round, 0},
                                 .length = length,
                                 .decided = decided};
}

static struct log_position unlabeled(const char *path, cs_slot length, uint64_t chain)
{
    return (struct log_position){.path = path,
                                 .cluster = {"c"},
                                 .is_backup = true,
                                 .length = length,
                                 .head.chain.low = chain};
}

static struct log_position cut(struct log_position log)
{
    log.is_partial = true;
    return log;
}

/* In every rotation of the files. `path` is "none" for a refusal. */
static void
expect(const char *path, const char *words, struct log_position *all, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct error why;
        const struct log_position *best = recover_choose(all, count, &why);
        assert_string_equal(best != nullptr ? best->path : "none", path);
        assert_non_null(strstr(why.text, words));
        struct log_position first = all[0];
        memmove(all, all + 1, (count - 1) * sizeof *all);
        all[count - 1] = first;
    }
}

#define EXPECT(path, words, ...)                                                         \
    expect(path, words, (struct log_position[]){__VA_ARGS__},                            \
           sizeof((struct log_position[]){__VA_ARGS__}) / sizeof(struct log_position))

static void the_ballot_counts_before_the_length(void **state)
{
    (void)state;
    EXPECT("b", "a has accepted a lower", log_of("a", 9, 9, 2), log_of("b", 10, 5, 4));
    EXPECT("b", "shorter log", log_of("a", 2, 5, 4), log_of("b", 2, 6, 3));
}

static void a_decision_beyond_the_best_log_wins(void **state)
{
    (void)state;
    EXPECT("a", "b ends within", log_of("a", 3, 5, 5), log_of("b", 1, 5, 5));
    EXPECT("b", "overtaken", log_of("a", 3, 5, 5), log_of("b", 1, 6, 6),
           log_of("c", 2, 9, 1));
    EXPECT("c", "b ends within", log_of("a", 3, 5, 5), log_of("b", 2, 6, 6),
           log_of("c", 1, 7, 7));
}

static void different_clusters_are_refused(void **state)
{
    (void)state;
    struct log_position foreign = log_of("b", 2, 6, 6);
    struct log_position old = log_of("c", 2, 7, 7);
    foreign.cluster.text[0] = 'd';
    old.cluster.text[0] = '\0';
    EXPECT("none", "different clusters", log_of("a", 2, 5, 5), old, foreign);
    EXPECT("c", "name no cluster", log_of("a", 2, 5, 5), old);
}

static void a_backup_without_a_ballot_must_be_equal_or_decided(void **state)
{
    (void)state;
    EXPECT("a", "equally new", unlabeled("a", 5, 1), unlabeled("a", 5, 1));
    EXPECT("b", "ends within", unlabeled("a", 5, 1), log_of("b", 2, 9, 5));
    EXPECT("none", "only the reports", unlabeled("a", 5, 1), log_of("b", 2, 9, 4));
    EXPECT("none", "only the reports", unlabeled("a", 5, 1), unlabeled("b", 5, 2));
    EXPECT("none", "only the reports", unlabeled("a", 5, 1), unlabeled("b", 9, 2));
}

static void a_damaged_log_does_not_win_by_its_ballot_alone(void **state)
{
    (void)state;
    EXPECT("none", "is longer", cut(log_of("a", 3, 5, 5)), log_of("b", 2, 9, 4));
    EXPECT("a", "ends at damage", cut(log_of("a", 3, 9, 5)), log_of("b", 2, 9, 4));
    EXPECT("c", "a ends at damage", cut(log_of("a", 3, 5, 5)), log_of("b", 2, 7, 7),
           log_of("c", 2, 9, 4));
}

static void a_label_never_overwrites_the_index(void **state)
{
    (void)state;
    struct log_position position = {.head = {.chunk_count = 166, .file_bytes = 1 << 20}};
    assert_int_equal(recover_write_label(-1, &position), EBADF);
    position.head.chunk_count++; // leaves 16 bytes of padding
    assert_int_equal(recover_write_label(-1, &position), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_ballot_counts_before_the_length),
        cmocka_unit_test(a_decision_beyond_the_best_log_wins),
        cmocka_unit_test(different_clusters_are_refused),
        cmocka_unit_test(a_backup_without_a_ballot_must_be_equal_or_decided),
        cmocka_unit_test(a_damaged_log_does_not_win_by_its_ballot_alone),
        cmocka_unit_test(a_label_never_overwrites_the_index),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
