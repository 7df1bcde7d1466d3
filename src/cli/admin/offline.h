/*
 * offline.h - the settings for a command that works on the directory of a stopped node.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_OFFLINE_H
#define CONSENS_CLI_ADMIN_OFFLINE_H

#include "base/error.h"
#include "config/settings.h"

/*
 * Like settings_load(). With `data_dir`, the node is one that starts as etcd. It is alone, and has
 * the name of --node, or else the one in its directory, or else "default".
 */
int offline_load(const struct settings_source *source,
                 const char *data_dir,
                 struct settings *out_settings,
                 struct error *out_error);

#endif
