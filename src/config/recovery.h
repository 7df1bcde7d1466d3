/*
 * recovery.h - the value of server/recover: NODE:CLUSTER_ID, or NODE:CLUSTER_ID:[NAME,...].
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_RECOVERY_H
#define CONSENS_CONFIG_RECOVERY_H

#include "base/error.h"
#include "config/settings.h"

struct recovery_value {
    char node[SETTINGS_NAME_BYTES];
    uint64_t id_high;
    uint64_t id_low;
    const char *given_up; // the names, within the parsed text; NULL for the first form
};

/* False: the text is empty or malformed. */
bool recovery_parse(const char *text, struct recovery_value *out_value);

bool recovery_gives_up(const struct recovery_value *value, const char *name);

/* False, with a message: the text is neither empty nor a value. */
bool recovery_check(const char *text, struct error *out_error);
/* The same for server/bump-revision. Its upper bound depends on the data. */
bool recovery_check_jump(const char *text, struct error *out_error);

#endif
