/*
 * rows.h - how table.c and etcd_table.c are written, and how step.c reads them.
 *
 * A table is a list of questions, each of which is asked in one phase of a start (table.h).
 *
 * - The first row whose facts (facts.h) all hold answers its question. A minus sign means "not".
 * - A row has an action (table.h), a message (reasons.c), both or neither. With neither, it only
 *   keeps the rows below it from answering.
 * - A row acts once it has been the answer for `wait` ms. Meanwhile its message is a warning.
 *   When it acts, it also `sets` a fact: for this run, or with WAS_* for the whole process.
 * - Of several questions of a phase, the first refusal decides, or else the first action. The last
 *   with a message gives the warning of its kind.
 *
 * Thread: any.
 */
#ifndef CONSENS_NODE_START_DECISION_ROWS_H
#define CONSENS_NODE_START_DECISION_ROWS_H

#include "node/start/decision/table.h"

enum {
    ROW_FACTS_MAX = 6,
    LISTEN = START_LISTEN_MS,
};

struct start_row {
    int16_t when[ROW_FACTS_MAX];
    enum start_action action;
    enum start_reason reason;
    uint32_t wait;
    int16_t sets;
    enum start_phase phase; // only in the head of a question; START_END ends the table
    enum start_warning warning; // only in the head of a question
};

#define IF(...)     .when = {__VA_ARGS__}
#define ELSE        IF(NO_FACT)
#define REFUSE(why) DO_REFUSE, WHY_##why
#define WARN(why)   DO_NOTHING, WHY_##why

extern const struct start_row START_TABLE[];
extern const struct start_row
    START_ETCD_TABLE[]; // is asked first, if the node runs as etcd

#endif
