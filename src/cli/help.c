/*
 * help.c - the help and the completion words of a command, from its row in commands.c.
 */
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/remote.h"

#include <stdio.h>

void cli_print_help(const struct cli_command *command)
{
    struct cs_buffer out = {};
    (void)printf("consens %s: %s\n\nexample: consens %s %s\n\n%s", command->name,
                 command->about, command->name, command->example, command->usage);
    if (command->run == cli_run_etcd) {
        cli_print_etcd_flags();
    } else if (command->run_client != nullptr) {
        struct cli_option common[OPTIONS_MAX + 1];
        (void)remote_list_options(command, common);
        text_append(&out, "\n");
        cli_append_option_help(&out, common);
    }
    cli_append_option_help(&out, command->options);
    if (command->notes != nullptr) {
        text_format(&out, "\n%s", command->notes);
    }
    if (command->operation == OP_GET) {
        text_append(&out,
                    "A terminal gets control characters as \\xNN, and a final newline.\n"
                    "With --json, revision is the key's, as conditions take it, and\n"
                    "store_revision is that of the whole store.\n");
    }
    if ((remote_takes_of(command) & TAKES_VALUE) != 0) {
        text_append(&out,
                    "VALUE is a word, or - for stdin. --text or --file replaces it.\n");
    }
    if (command->run_client == cli_run_operation) {
        text_append(&out,
                    "\nExit codes: 0 success, 1 no such key, 2 invalid request, 3 a\n"
                    "condition failed, 4 failed and not applied, 5 outcome unknown,\n"
                    "6 access denied, 7 timed out and not applied.\n");
    }
    if (command->run_client != nullptr) {
        text_append(
            &out,
            "\nConnection options, which \"consens help connection\" explains:\n"
            "  --endpoints, --config, --secret, --token-file, --user, --ca, --timeout,\n"
            "  --password, --cacert, --cert, --key, --insecure-skip-tls-verify\n");
    }
    console_print(&out);
}

/* Prints `consens help connection`: the options that all client commands share. */
void cli_print_connection_help(void)
{
    struct cs_buffer out = {};
    struct cli_option options[OPTIONS_MAX + 1];
    (void)remote_list_options(&(struct cli_command){.has_no_output = true}, options);
    text_append(&out,
                "Connection options: how a command finds the cluster and logs in\n\n"
                "example: consens ls --endpoints http://localhost:3000\n\n");
    cli_append_option_help(&out, options);
    text_append(
        &out, "\nThe first of these selects the cluster: --endpoints, --config,\n"
              "CONSENS_ENDPOINTS, CONSENS_CONFIG. Only top and brake read\n"
              "ETCDCTL_ENDPOINTS. Without any of these, a command uses\n"
              "/etc/consens/consens.cfg if that exists, and otherwise the default node.\n"
              "\nAn endpoint may be a client URL of etcd's API. There, ETCDCTL_USER and\n"
              "ETCDCTL_PASSWORD name the user, unless a token or another user is given.\n"
              "\nA TIME is a duration, such as 500ms, 1.5s, 1h30m or 7d.\n");
    console_print(&out);
}

void cli_append_words(struct cs_buffer *out, const struct cli_command *command)
{
    text_append(out, command->subcommands != nullptr ? command->subcommands : "");
    cli_append_option_words(out, command->options);
    if (command->run_client != nullptr) {
        struct cli_option common[OPTIONS_MAX + 1];
        (void)remote_list_options(command, common);
        cli_append_option_words(out, common);
    }
    text_append(out, "--help");
}
