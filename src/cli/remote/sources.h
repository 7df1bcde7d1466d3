/*
 * sources.h - the options, variables and settings that name a command's cluster and credential.
 *
 * Thread: main.
 */
#ifndef CONSENS_CLI_SOURCES_H
#define CONSENS_CLI_SOURCES_H

#include "cli/remote/target.h"
#include "config/environment.h"
#include "config/settings.h"

struct sources { // NULL: not given
    const char *endpoints;
    const char *config;
    const char *secret; // the option or its variable
    bool is_secret_option;
    const char *token;
    const struct account_text *account;
    const char *ca;
    char variables[5][ENVIRONMENT_TEXT_BYTES];
    char system_file[ENVIRONMENT_TEXT_BYTES + 16];
};

/* An option takes precedence over its variable. */
void sources_read(const struct target_options *options, struct sources *out);

/* False: an empty CONSENS_ENDPOINTS or CONSENS_CONFIG was meant to name the cluster. */
bool sources_check_filled(const struct target_options *options, struct error *out_error);

/*
 * If nothing names the nodes, sets `config` to /etc/consens/consens.cfg, provided that it exists.
 * CONSENS_SYSCONFDIR replaces that directory. False: the file is unreadable, or a mistaken variable
 * was meant to name another cluster.
 */
bool sources_add_system_file(struct sources *sources, struct error *out_error);
static inline bool sources_has_system_file(const struct sources *sources)
{
    return sources->config == sources->system_file;
}

/*
 * For a command that needs no variable to find its nodes, and so can do without them all.
 * CONSENS_SECRET always counts, so that a mistake never turns encryption off.
 */
bool sources_load_settings(const struct sources *sources,
                           struct settings *out,
                           struct error *out_error);
/*
 * For a command without a file or endpoints. Fails if a variable that may name its nodes is
 * invalid, because the default node may belong to another cluster.
 */
bool sources_load_variables(const struct sources *sources,
                            struct settings *out,
                            struct error *out_error);

#endif
