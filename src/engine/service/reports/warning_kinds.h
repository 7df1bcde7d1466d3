/*
 * warning_kinds.h - words for the kinds of warnings in a node's report, which has no texts (H5).
 * A list of kinds is a string in which each is followed by a space.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_WARNING_KINDS_H
#define CONSENS_ENGINE_SERVICE_REPORTS_WARNING_KINDS_H

#include "base/bytes.h"
#include "base/error.h"

/* Takes the next kind and text from the rest of warnings_collect()'s list. False: there is none. */
bool warning_kinds_next(struct cs_view *rest,
                        const char **out_kind,
                        const char **out_text);
/* Takes the next kind from the rest of a list of kinds. False: there is none. */
bool warning_kinds_take(struct cs_view *rest, struct cs_view *out_kind);
bool warning_kinds_has(const char *kinds, struct cs_view kind);

/*
 * The problem of a node with this warning, to follow "has" or "have": "a slow disk". NULL if the
 * warning is about another member or the whole cluster: every node then has it for the same cause.
 */
const char *warning_kinds_problem(struct cs_view kind);

/* True if another of `kinds` has the same cause, and says more. The status then shows only that. */
bool warning_kinds_is_covered(const char *kinds, struct cs_view kind);

/* The problems of `kinds` that `stated` lacks, as a list in words; "" if there are none. */
struct error warning_kinds_describe(const char *kinds, const char *stated);

#endif
