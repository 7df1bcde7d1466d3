/*
 * diff.h - the lines in which two values differ, for the preview of `rollback`, `undo` and `apply`:
 *
 *      11: pool:                 the line before a change
 *     -12:   size: 0             of the current value
 *     +12:   size: 20            of the wanted one
 *     +13: ..."port":5432,...    a piece of a long line, which is split after commas
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_DIFF_H
#define CONSENS_CLI_ROLLBACK_DIFF_H

#include "base/bytes.h"

enum {
    DIFF_RUN_BYTES =
        1024, // of output, after which adjacent removed or added lines are cut
    DIFF_VALUE_BYTES = 3072, // after which no further change of a value begins
};

/* Appends whole lines that are safe for a terminal, and says where it omits any. */
void diff_append(struct cs_buffer *out, struct cs_view current, struct cs_view wanted);

#endif
