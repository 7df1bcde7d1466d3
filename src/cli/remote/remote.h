/*
 * remote.h - shared code of the commands that send requests to a cluster: options, connecting,
 * printing the response, exit codes.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_REMOTE_H
#define CONSENS_CLI_REMOTE_REMOTE_H

#include "cli/commands.h"
#include "cli/options.h"
#include "cli/remote/target.h"
#include "config/environment.h"
#include "config/value.h"
#include "protocol/api/options.h"

#include <consens/client.h>
#include <jansson.h>

struct token_rights { // the options of `token add` and `token set`
    struct cli_list read;
    struct cli_list write;
    bool is_monitor;
    bool is_admin;
    bool is_https_only;
    const char *from; // the file of a declared token
    bool replaces;
    bool may_delegate;
    bool ends_delegate;
    const char *ttl;
    const char *quota;
};

struct keep_options { // of `member keep`
    bool removes;
    bool promotes;
    const char *wait;
};

struct lock_options {
    const char *period; // --every
    const char *holders;
    const char *value;
};

struct delivery_options { // of `sync` and `env`
    const char *wait;
    bool skips_invalid;
    bool keeps_credentials;
    bool is_once;
    const char *mode;
    const char *reload_timeout;
    const char *check;
    const char *quiet_period;
    bool restarts;
    bool is_upper_case;
    struct cli_list allowed;
    const char *kill_timeout;
    const char *splay;
};

struct rollback_options { // also of `undo` and `apply`
    bool is_confirmed;
    bool shows_values;
};

struct apply_options {
    const char *source; // --from
    bool reports_drift;
    bool may_split;
};

struct import_options {      // each accepts one kind of loss
    struct cli_list dropped; // names of fields
    bool allows_partial;
    bool has_empty_values;
};

struct tls_options { // for a client URL of etcd's API (etcd_url.h)
    const char *authority;
    const char *certificate;
    const char *key;
    bool trusts_any;
};

struct remote {
    const char *command; // argv[0]
    uint32_t operation;  // enum op; 0: the command has none
    struct target_options target;
    const char *text;  // --text: the value
    const char *file;  // --file: holds the value
    bool allows_empty; // --allow-empty
    bool is_json;      // --json
    bool is_quiet;     // --quiet
    bool at_most_once; // --at-most-once
    bool is_forced;    // --force
    // The options of protocol/api/options.h with an argument (NULL: not given), and those without.
    const char *values[OPTION_COUNT];
    bool flags[OPTION_COUNT];
    char fence_variable[ENVIRONMENT_TEXT_BYTES];
    char at_revision[24];      // to which --at was resolved (at.h)
    struct endpoint preferred; // the node that did so; without a name: any
    struct token_rights rights;
    struct keep_options keep;
    struct lock_options lock;
    struct delivery_options delivery;
    struct rollback_options rollback;
    struct apply_options apply;
    struct import_options import;
    struct tls_options tls;
    const char *duration; // brake --for
    const char *node;     // status --node
    bool shows_all;       // status --all, ls -l
    bool shows_sizes;     // ls --sizes
    bool ends_with_zero;  // ls -0
    bool is_prefix;       // history --prefix
    bool shows_users;     // history --users
    const char *since;    // history --since
    bool keeps_leases;    // import --keep-leases
    const char *backup;   // --from
    struct cli_arguments arguments;
    const char *negative; // an amount such as -5, which is not among the arguments
    // The arguments after "--" of a command that takes a job, or NULL.
    char *const *child_argv;
};

/* enum op_takes, which selects the command's options. */
uint32_t remote_takes_of(const struct cli_command *command);
/* Requires NAME -- COMMAND. Returns false after printing an error. */
bool remote_check_lock_arguments(const struct remote *remote);
/* Writes the table of those options, and returns their number. */
size_t remote_list_options(const struct cli_command *command,
                           struct cli_option out[OPTIONS_MAX + 1]);
/* Sets the options that apply to the request. False: one is invalid, and an error was printed. */
bool remote_set_options(const struct remote *remote, consens_request_t *request);
/*
 * Applies protocol/api/prefix.h, with --end, --partial and --all, to a prefix that no node checks.
 * False: it is refused, and an error was printed.
 */
bool remote_check_prefix(const struct remote *remote, const char *prefix);
/* Keeps *number if the option is not given. False: it is invalid, and an error was printed. */
bool remote_read_number(const struct remote *remote,
                        enum option_id id,
                        struct value_rule rule,
                        uint64_t *number);
/* The same for --timeout. */
bool remote_read_timeout(const struct remote *remote, uint64_t *timeout_ms);

/* Creates a client (target.h). Returns CLI_OK, or the exit code of a printed error. */
int remote_connect(const struct remote *remote, consens_client_t **out_client);

/* Creates a request without a value. `key` is NULL if the operation (enum op) takes none. */
consens_request_t *remote_request(uint32_t operation, const char *key);
/* Sends the request as it is, and destroys it. */
consens_future_t *remote_send(consens_client_t *client, consens_request_t *request);
/* The same with this timeout, which is cut to the longest that a node takes. */
consens_future_t *remote_send_timed(consens_client_t *client,
                                    consens_request_t *request,
                                    uint64_t timeout_ms);

/* With --wait: tells a terminal what the request waits for, unless the response comes soon. */
void remote_explain_wait(const struct remote *remote, consens_future_t *future);

/* Sets the options, connects, sends the request, destroys it and waits for the response. Returns
 * the exit code of a printed error, or CLI_OK: then the caller destroys client and future. A caller
 * that has no further use for the client passes NULL as `out_client`. */
int remote_call(const struct remote *remote,
                consens_request_t *request,
                consens_client_t **out_client,
                consens_future_t **out_future);
int remote_exit_code(const struct consens_answer *answer);
/* Prints a failure to stderr or, with --json, to stdout. Returns the exit code. */
int remote_check(const struct remote *remote, const struct consens_answer *answer);

/*
 * Calls and checks an operation that has no arguments and returns JSON. The caller sets *out_body
 * to NULL before, and passes it to json_decref() afterwards. It may remain NULL.
 */
int remote_call_json(const struct remote *remote, uint32_t operation, json_t **out_body);

/* Prints a response to stdout, without flushing. */
typedef void remote_printer(const struct remote *remote,
                            const struct consens_answer *answer);
/* Prints the outcome, such as "created". */
void remote_print_word(const struct remote *remote, const struct consens_answer *answer);
/* Prints the value and a newline. */
void remote_print_line(const struct remote *remote, const struct consens_answer *answer);
/* Prints one JSON object, with the key and the value if there are any. */
void remote_print_json(const struct remote *remote, const struct consens_answer *answer);

/* Runs a command that consists of one request: connects, calls, and prints a successful response
 * unless --quiet is set. Destroys the request. Returns the exit code. */
int remote_run(const struct remote *remote,
               consens_request_t *request,
               remote_printer *print_text,
               remote_printer *print_json);

#endif
