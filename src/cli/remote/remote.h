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

struct remote {
    const char *command; // argv[0]
    enum op operation;   // 0: the command has none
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
    const char *backup;        // --from BACKUP (from.h)
    const void *own;           // the command's own options; see REMOTE_OWN()
    struct cli_arguments arguments;
    const char *negative; // an amount such as -5, which is not among the arguments
    // The arguments after "--" of a command that takes a job, or NULL.
    char *const *child_argv;
};

struct remote_fields { // that the options of a client command fill
    struct remote remote;
    alignas(max_align_t) char own[1024];
};

/*
 * As CLI_FIELD(), for a struct that only its command knows. remote.own points to it, and an option
 * that is not given leaves its field zero.
 */
#define REMOTE_OWN(type, field)                                                          \
    CLI_FIELD_AT(offsetof(struct remote_fields, own) +                                   \
                     0 * sizeof(struct {                                                 \
                         static_assert(sizeof(type) <=                                   \
                                       sizeof((struct remote_fields){}.own));            \
                         char unused;                                                    \
                     }),                                                                 \
                 type, field)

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
