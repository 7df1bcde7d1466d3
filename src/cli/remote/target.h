/*
 * target.h - finds the cluster that a command talks to, and the credential that it uses.
 *
 *   endpoints    --endpoints, --config, CONSENS_ENDPOINTS, CONSENS_CONFIG, the server's variables,
 *                /etc/consens/consens.cfg, the default node
 *   credential   --token-file or --user, CONSENS_TOKEN or CONSENS_USER, root by the secret, none
 *   secret       --secret, CONSENS_SECRET, that of the configuration file
 *
 * The first that is given wins. A token thus wins over the secret, even if only the latter is named
 * by an option: a command must never have more rights than its user believes.
 * A token trusts the server keys of the CA file, or else of a readable secret, or else its own.
 *
 * Functions that return an int return CLI_OK, or an exit code after printing an error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_TARGET_H
#define CONSENS_CLI_REMOTE_TARGET_H

#include "cli/remote/account.h"
#include "cli/remote/etcdctl.h"
#include "client/credential.h"
#include "client/endpoints.h"
#include "net/crypto/secret.h"

struct target_options {
    const char *endpoints;        // --endpoints
    const char *config;           // --config
    const char *secret;           // --secret
    const char *ca;               // --ca
    const char *token_file;       // --token-file
    char token[TOKEN_TEXT_BYTES]; // its contents; see target_read_credential()
    const char *user;             // --user
    const char *password;         // --password
    struct account_text account;  // from these or their variables; likewise
    struct etcdctl_options tls;
    bool may_need_user;    // no node has said whether CONSENS_USER counts
    bool needs_credential; // the command is useless without one
};

struct target {
    const char *command; // for errors
    struct endpoints endpoints;
    struct client_credential credential;
};

/* Reads --token-file or the user. Call it once, after parsing: it may read a pipe or ask. */
int target_read_credential(const char *command, struct target_options *options);
/* Exports the options to the environment, so that child processes use the same cluster with the
 * same rights. Call it before any thread is started. */
void target_export(const struct target_options *options);
/* True if the options may select another cluster than the variables. */
bool target_overrides_cluster(const struct target_options *options);

/* True if target_find() would find endpoints and a credential for them. It prints nothing. */
bool target_is_usable(const struct target_options *options);
int target_find(const char *command,
                const struct target_options *options,
                struct target *out_target);

// A mask: all endpoints, and the members that they report.
#define TARGET_ANY_NODE UINT32_MAX

/* `mask` has a bit for each endpoint that the client may use. NULL: an error was printed. */
consens_client_t *target_connect(const struct target *target, uint32_t mask);
/* The same, but it prints nothing. */
consens_client_t *
target_try_connect(const struct target *target, uint32_t mask, struct error *out_error);

/* Reads the secret file. */
int target_load_secrets(const char *command,
                        const struct target_options *options,
                        struct secrets *out_secrets);

#endif
