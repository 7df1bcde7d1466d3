/*
 * remote.h - shared code of the commands that send requests to a cluster: options, connecting,
 * printing the response, exit codes.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_REMOTE_H
#define CONSENS_CLI_REMOTE_REMOTE_H

#include "api/options.h"
#include "cli/commands.h"
#include "cli/options.h"
#include "cli/remote/target.h"
#include "config/environment.h"

#include <consens/client.h>

struct remote {
    const char *command; // argv[0]
    uint32_t operation;  // enum op, set by remote_parse()
    struct target_options target;
    const char *text;  // --text: the value
    bool is_json;      // --json
    bool is_quiet;     // --quiet
    bool at_most_once; // --at-most-once
    // The options of api/options.h with an argument (NULL: not given), and those without.
    const char *values[OPTION_COUNT];
    bool flags[OPTION_COUNT];
    char fence_variable[ENVIRONMENT_TEXT_BYTES];
    struct cli_arguments arguments;
};

/* Parses the options and arguments of an operation (enum op). False: the command must return
 * *out_code, which is CLI_SHOW_HELP or the exit code of a printed error. */
bool remote_parse(struct remote *remote,
                  uint32_t operation,
                  int argc,
                  char **argv,
                  int *out_code);
/* Parses the options selected by `takes` (enum op_takes). Returns as cli_parse() does. */
int remote_parse_options(struct remote *remote, uint32_t takes, int argc, char **argv);
/* The same with further options, whose fields are in a struct that begins with *remote. */
int remote_parse_more(struct remote *remote,
                      uint32_t takes,
                      const struct cli_option *own,
                      int argc,
                      char **argv);
/* Writes the table of the options that `takes` selects, and returns their number. */
size_t remote_list_options(uint32_t takes, struct cli_option out[OPTIONS_MAX + 1]);
/* Sets the options that apply to the request. False: one is invalid, and an error was printed. */
bool remote_set_options(const struct remote *remote, consens_request_t *request);
/* False: the text is not a duration in this range, and an error was printed. */
bool remote_parse_duration(const struct remote *remote,
                           const char *option,
                           const char *text,
                           uint64_t min_ms,
                           uint64_t max_ms,
                           uint64_t *out_ms);

/* Creates a client (target.h). Returns CLI_OK, or the exit code of a printed error. */
int remote_connect(const struct remote *remote, consens_client_t **out_client);

/* Sets the options, sends the request, destroys it and waits for the response. The caller destroys
 * the future. NULL: an option is invalid, and an error was printed. */
consens_future_t *remote_call(const struct remote *remote,
                              consens_client_t *client,
                              consens_request_t *request);
int remote_exit_code(const struct consens_answer *answer);
/* Prints a failure to stderr or, with --json, to stdout. Returns the exit code. */
int remote_check(const struct remote *remote, const struct consens_answer *answer);

/* Prints a response to stdout, without flushing. */
typedef void remote_printer(const struct remote *remote,
                            const struct consens_answer *answer);
/* Prints one JSON object, with the key and the value if there are any. */
void remote_print_json(const struct remote *remote, const struct consens_answer *answer);

/* Runs a command that consists of one request: connects, calls, and prints a successful response
 * unless --quiet is set. Destroys the request. Returns the exit code. */
int remote_run(const struct remote *remote,
               consens_request_t *request,
               remote_printer *print_text,
               remote_printer *print_json);

#endif
