/* main.c - walks: what is asked for, what was found. */
#include "models/members/members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { EXIT_FOUND = 1, EXIT_USAGE = 2, STEPS_MIN = 300, STEPS_MORE = 1500 };

static const char usage[] =
    "usage: members [--seats 3|4|5] [--walks N] [--seed N] [--roll-backs] [--losses]\n"
    "               [--mutant N] [--walk N]\n"
    "Random walks: who may vote. Exit code 0: no rule is broken; 1: one is. --losses:\n"
    "only lost writes and stale reads count. --walk prints one of them.\n";

struct options {
    uint64_t seats;
    uint64_t walks;
    uint64_t seed;
    uint64_t mutant;
    uint64_t walk;     // 0: all of them
    bool seeks_losses; // whether the cluster comes back is not asked
};

static bool take_number(const char *text, uint64_t *out_number)
{
    char *end = NULL;
    *out_number = text == NULL ? 0 : strtoull(text, &end, 10);
    return text != NULL && end != text && *end == '\0';
}

static bool take_options(int argc, char **argv, struct options *options)
{
    const struct {
        const char *name;
        uint64_t *value;
    } known[] = {{"--seats", &options->seats},
                 {"--walks", &options->walks},
                 {"--seed", &options->seed},
                 {"--mutant", &options->mutant},
                 {"--walk", &options->walk}};
    for (int i = 1; i < argc; i++) {
        bool has_roll_backs = strcmp(argv[i], "--roll-backs") == 0;
        bool seeks_losses = strcmp(argv[i], "--losses") == 0;
        bool is_known = has_roll_backs || seeks_losses;
        world.has_roll_backs = world.has_roll_backs || has_roll_backs;
        options->seeks_losses = options->seeks_losses || seeks_losses;
        for (size_t j = 0; j < sizeof known / sizeof known[0] && !is_known; j++) {
            if (strcmp(argv[i], known[j].name) == 0) {
                is_known = take_number(argv[++i], known[j].value);
            }
        }
        if (!is_known) {
            return false;
        }
    }
    return options->seats >= 3 && options->seats <= SEATS_MAX &&
           options->mutant < MUTANTS;
}

/* NULL: nothing was found. */
static const char *walk(uint64_t seed, bool seeks_losses)
{
    world_begin(seed);
    for (uint32_t i = STEPS_MIN + world_draw(STEPS_MORE); i > 0 && world.found == NULL;
         i--) {
        world_step();
    }
    bool has_majority = world_count_members(SEATS_MAX) >= world.quorum;
    if (world.found != NULL || world_calms_down()) {
        return world.found;
    }
    // Only now somebody may tell a member of a boot that it lost when it was rolled back.
    has_majority = has_majority && (!world.has_roll_backs ||
                                    world_count_members(SEATS_MAX) >= world.quorum);
    totals.waiting += !has_majority;
    if (has_majority && !seeks_losses) {
        world_find("the cluster does not come back");
    }
    return world.found;
}

int main(int argc, char **argv)
{
    struct options options = {.seats = 3, .walks = 20000, .seed = 1};
    if (!take_options(argc, argv, &options)) {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    world.seats = (uint32_t)options.seats;
    world.mutant = (enum mutant)options.mutant;
    world.prints = options.walk != 0;
    const char *found = NULL;
    uint64_t first = options.walk != 0 ? options.walk : 1;
    uint64_t last = options.walk != 0 ? options.walk : options.walks;
    uint64_t number = first;
    for (; number <= last && found == NULL; number++) {
        found = walk((options.seed << 32) + number, options.seeks_losses);
    }
    printf("%" PRIu64 " walks: %" PRIu64 " writes, %" PRIu64 " reads, %" PRIu64
           " remembered better by others, %" PRIu64 " clusters wait for a person\n",
           number - first, totals.writes, totals.reads, totals.amnesia, totals.waiting);
    if (found != NULL) {
        printf("found=%s in walk %" PRIu64 "\n", found, number - 1);
    }
    return found == NULL ? 0 : EXIT_FOUND;
}
