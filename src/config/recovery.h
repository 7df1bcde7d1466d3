/*
 * recovery.h - the value of server/recover: NODE:CLUSTER_ID.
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
};

/* False: the text is empty or malformed. */
bool recovery_parse(const char *text, struct recovery_value *out_value);

/* False, with a message: the text is neither empty nor a value. */
bool recovery_check(const char *text, struct error *out_error);

#endif
