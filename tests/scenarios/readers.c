#include "scenarios/verbs.h"

#include "base/extremes.h"

/*
 * What clients see: the latency of a series of reads, and a history for tests/lincheck. In that
 * history all proposals write one key, and the chain of a slot stands for its value.
 */

enum { STEPS_MAX = 100 * 1000, DRAIN_MS = 2000 };

static uint64_t value_at(const struct process *process, cs_slot slot)
{
    return paxos_chain_at(process->core, slot).low;
}

static void record(struct world *world, struct lincheck_operation operation, cs_slot slot)
{
    struct client_history *history = &world->history;
    CHECK(history->count < OPERATIONS_MAX);
    operation.id = history->count + 1;
    operation.revision = operation.version = LINCHECK_NOT_TOLD;
    history->slots[history->count] = slot;
    history->operations[history->count++] = operation;
}

void readers_note_proposal(struct world *world, int at, cs_slot slot)
{
    if (world->history.is_on) {
        const struct lincheck_operation put = {
            .kind = LINCHECK_PUT,
            .client = (uint32_t)(world->origin != nullptr ? *world->origin : at),
            .invoked = world->now_ms,
            .value = value_at(&world->processes[at], slot),
        };
        record(world, put, slot);
    }
}

void readers_note_decided(struct world *world, int at)
{
    const struct process *process = &world->processes[at];
    for (uint32_t i = 0; i < world->history.count; i++) {
        struct lincheck_operation *put = &world->history.operations[i];
        cs_slot slot = world->history.slots[i];
        if (put->outcome == LINCHECK_UNKNOWN && put->client == (uint32_t)at &&
            slot >= process->view.base && slot <= process->view.decided &&
            value_at(process, slot) == put->value) {
            put->outcome = LINCHECK_DONE;
            put->returned = world->now_ms;
        }
    }
}

void readers_note_answer(struct world *world, int at, const struct read *read)
{
    const struct process *process = &world->processes[at];
    if (world->history.is_on) {
        cs_slot slot = process->view.decided;
        const struct lincheck_operation get = {
            .kind = LINCHECK_GET,
            .client = (uint32_t)at,
            .invoked = read->began_ms,
            .returned = world->now_ms,
            .outcome = slot > 0 ? LINCHECK_FOUND : LINCHECK_ABSENT,
            .value = value_at(process, slot),
        };
        record(world, get, slot);
    }
    struct series *series = &world->series;
    if (!series->is_on) {
        print(world, "%llums %s read %llu answered at slot %llu\n",
              (unsigned long long)world->now_ms, process->name,
              (unsigned long long)read->number, (unsigned long long)read->slot);
        return;
    }
    series->count++;
    series->longest_ms = larger(series->longest_ms, world->now_ms - read->began_ms);
}

bool readers_record(struct world *world, const struct words *words)
{
    (void)words;
    world->history.is_on = true;
    return true;
}

bool readers_check(struct world *world, const struct words *words)
{
    (void)words;
    struct lincheck *checker = lincheck_new();
    for (uint32_t i = 0; i < world->history.count; i++) {
        lincheck_add(checker, &world->history.operations[i]);
    }
    struct lincheck_result result;
    print(world, "linearizability of %u operations: %s\n", world->history.count,
          lincheck_verdict_name(lincheck_run(checker, STEPS_MAX, &result)));
    lincheck_destroy(&checker);
    return true;
}

bool readers_mark(struct world *world, const struct words *words)
{
    uint64_t mark = 0;
    if (!words_number(words->word[1], &mark)) {
        return words_fail(world, "not a number", words->word[1]);
    }
    for (uint32_t i = 0; i < world->envelope_count; i++) {
        struct envelope *envelope = &world->envelopes[i];
        if (envelope->message.type == PAXOS_READ) {
            envelope->message.read.slot = mark;
        }
    }
    return true;
}

bool readers_run_series(struct world *world, const struct words *words)
{
    int at = 0;
    uint64_t count = 0;
    uint64_t gap_ms = 0;
    if (!words_running(world, words, 1, &at)) {
        return false;
    }
    if (!words_number(words->word[2], &count) || !words_number(words->word[4], &gap_ms)) {
        return words_fail(world, "not a count and a time", words->word[2]);
    }
    struct series *series = &world->series;
    *series = (struct series){.is_on = true};
    for (uint64_t i = 0; i < count; i++) {
        process_read(world, at);
        world_run(world, gap_ms);
    }
    const uint64_t until_ms = world->now_ms + DRAIN_MS;
    while (series->count < count && world_advance(world, until_ms)) {
    }
    print(world, "%s answered %u reads within %llums each, with %u messages\n",
          world->processes[at].name, series->count,
          (unsigned long long)series->longest_ms, series->message_count);
    series->is_on = false;
    return true;
}
