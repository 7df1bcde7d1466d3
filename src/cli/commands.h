/*
 * commands.h - the table of commands: for the dispatcher, `help` and `completion`.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_COMMANDS_H
#define CONSENS_CLI_COMMANDS_H

#include "cli/options.h"
#include "protocol/api/ops.h"

/* Exit codes. config/docs/settings.md explains those of the server. */
enum {
    CLI_OK = 0,
    CLI_NOT_FOUND = 1,
    CLI_USAGE = 2,        // also: invalid input or configuration
    CLI_CONFLICT = 3,     // a condition failed, or a lock is held or lost
    CLI_NOT_APPLIED = 4,  // the request failed and was definitely not applied
    CLI_UNKNOWN = 5,      // the request may or may not have been applied
    CLI_DENIED = 6,       // no valid token, or it lacks the right
    CLI_TIMED_OUT = 7,    // a wait timed out, and nothing was applied
    CLI_DAMAGED = 65,     // a backup or a data directory
    CLI_UNAVAILABLE = 69, // a port is in use
    CLI_OS_ERROR = 71,    // out of memory, files, sockets, threads or processes
    CLI_UNUSABLE = 73,    // the data directory
    CLI_IO_ERROR = 74,    // stdout or a file cannot be written
    CLI_AGAIN = 75,       // the server must be restarted
    CLI_SIGNALED = 128,   // plus the signal's number
    // These two never leave the process:
    CLI_CONTINUE = -1,  // the command has not finished
    CLI_SHOW_HELP = -2, // cli_main() prints the command's help and exits with CLI_OK
};

struct remote;

struct cli_command {
    const char *name;
    const char *about;       // one line, without an apostrophe
    const char *example;     // the arguments of a typical call; a system test runs it
    const char *usage;       // the help before the options
    const char *notes;       // the help after them, or NULL
    const char *subcommands; // for completion, each followed by a space; or NULL
    const struct cli_option *options; // besides those of remote.h; or NULL
    // A command has one of these. argv[0] is its name.
    int (*run)(int argc, char **argv);
    int (*run_client)(struct remote *remote); // called by cli_run_client()
    enum op operation;  // determines a client's options and arguments
    uint32_t takes;     // enum op_takes, if it has no operation
    int key_argument;   // the argument that is a key or a prefix, from 1; 0: none
    bool takes_job;     // the arguments after "--" are a command to run
    bool has_no_output; // and therefore no --json
    bool takes_command; // its argument is the name of a command
};

size_t cli_command_count(void);
const struct cli_command *cli_command_at(size_t index);
/* NULL: there is none. */
const struct cli_command *cli_find_command(const char *name);
/* Print to stdout. */
void cli_print_help(const struct cli_command *command);
void cli_print_connection_help(void);
void cli_print_etcd_flags(void);
/* Appends the completion words, separated by spaces. An option with a value ends with "=". */
void cli_append_words(struct cs_buffer *out, const struct cli_command *command);

extern const struct cli_option cli_export_options[], cli_history_options[],
    cli_import_options[], cli_list_options[];
extern const struct cli_option cli_member_options[], cli_env_options[],
    cli_sync_options[];
extern const struct cli_option cli_status_options[];
extern const struct cli_option cli_apply_options[], cli_rollback_options[],
    cli_undo_options[];
extern const struct cli_option cli_edit_options[];
extern const struct cli_option cli_bootstrap_options[], cli_brake_options[];
extern const struct cli_option cli_ca_options[], cli_config_options[], cli_dev_options[],
    cli_init_options[], cli_lock_options[], cli_ready_options[], cli_recover_options[],
    cli_server_options[], cli_snapshot_options[], cli_token_options[],
    cli_whoami_options[], cli_version_options[];

int cli_run_bootstrap(int argc, char **argv);
int cli_run_ca(int argc, char **argv);
int cli_run_completion(int argc, char **argv);
int cli_run_config(int argc, char **argv);
int cli_run_dev(int argc, char **argv);
int cli_run_etcd(int argc, char **argv);
int cli_run_help(int argc, char **argv);
int cli_run_init(int argc, char **argv);
int cli_run_ready(int argc, char **argv);
int cli_run_recover(int argc, char **argv);
int cli_run_server(int argc, char **argv);
int cli_run_snapshot(int argc, char **argv);
int cli_run_version(int argc, char **argv);

/* Parses the options and arguments of a client command, and runs it. */
int cli_run_client(const struct cli_command *command, int argc, char **argv);
int cli_run_apply(struct remote *remote);
int cli_run_edit(struct remote *remote);
int cli_run_env(struct remote *remote);
int cli_run_erase(struct remote *remote);
int cli_run_history(struct remote *remote);
int cli_run_export(struct remote *remote);
int cli_run_import(struct remote *remote);
int cli_run_leader(struct remote *remote);
int cli_run_list(struct remote *remote);
int cli_run_lock(struct remote *remote);
int cli_run_member(struct remote *remote);
int cli_run_operation(struct remote *remote);
int cli_run_rollback(struct remote *remote);
int cli_run_status(struct remote *remote);
int cli_run_top(struct remote *remote);
int cli_run_brake(struct remote *remote);
int cli_run_sync(struct remote *remote);
int cli_run_token(struct remote *remote);
int cli_run_txn(struct remote *remote);
int cli_run_undo(struct remote *remote);
int cli_run_watch(struct remote *remote);
int cli_run_whoami(struct remote *remote);
int cli_keep_members(const struct remote *remote, struct cli_arguments names);
bool cli_has_keep_options(const struct remote *remote);
int cli_convert_snapshot(const char *backup, const char *target);
/* `init` without hosts. `ca` and `first_data` may be NULL. */
int cli_init_secret(const char *secret, const char *ca, const char *first_data);

#endif
