/* Evaluates the two tables of a start, by the rules in rows.h. */
#include "base/check.h"
#include "node/start/decision/rows.h"

#include <string.h>

static bool holds(const struct start_row *row, const bool *facts)
{
    for (size_t i = 0; i < ROW_FACTS_MAX && row->when[i] != NO_FACT; i++) {
        if (row->when[i] > 0 ? !facts[row->when[i]] : facts[-row->when[i]]) {
            return false;
        }
    }
    return true;
}

/* Returns the question's first row that holds, or else its head, which does nothing. */
static const struct start_row *answer(const struct start_row *head, const bool *facts)
{
    for (const struct start_row *row = head + 1; row->phase == 0; row++) {
        if (holds(row, facts)) {
            return row;
        }
    }
    return head;
}

/*
 * True once the row has been the answer for its `wait`. A change to a row with the same effect and
 * no shorter wait keeps the elapsed time, because the stronger evidence covered that time too.
 */
static bool
is_due(struct start_timer *timer, const struct start_row *row, uint64_t now_ms)
{
    const struct start_row *last = timer->row;
    if (last == nullptr || last->action != row->action || last->sets != row->sets ||
        last->wait > row->wait) {
        timer->since_ms = now_ms;
    }
    timer->row = row;
    return now_ms >= timer->since_ms + row->wait;
}

/* Asks the table's questions of the phase. Returns the timer that follows their own. */
static struct start_timer *ask(struct start *start,
                               const struct start_row *table,
                               struct start_timer *timer,
                               enum start_phase phase,
                               struct start_plan *plan)
{
    for (const struct start_row *head = table; head->phase != START_END; head++) {
        if (head->phase != phase) {
            continue;
        }
        const struct start_row *row = answer(head, start->facts);
        if (row->reason != WHY_NONE) {
            plan->warnings[head->warning] = row->reason;
        }
        CHECK(timer < start->timers + START_QUESTIONS_MAX);
        if (is_due(timer++, row, start->step_ms) &&
            (plan->action == DO_NOTHING ||
             (row->action == DO_REFUSE && plan->action != DO_REFUSE))) {
            plan->action = row->action;
            plan->reason = row->reason;
            start->facts[row->sets] = row->sets != NO_FACT;
        }
    }
    return timer;
}

struct start_plan start_step(struct start *start, enum start_phase phase, uint64_t now_ms)
{
    struct start_plan plan = {};
    struct start_timer *timer = start->timers;
    // A process that was frozen has heard nothing.
    bool was_frozen = start->step_ms != 0 && now_ms > start->step_ms + LISTEN;
    if (phase != START_RUNNING || was_frozen) {
        memset(start->timers, 0, sizeof start->timers);
    }
    start->step_ms = phase == START_RUNNING ? now_ms : 0;
    if (start->facts[SET_ETCD]) {
        timer = ask(start, START_ETCD_TABLE, timer, phase, &plan);
    }
    (void)ask(start, START_TABLE, timer, phase, &plan);
    return plan;
}
