/*
 * cli.c - dispatches to a command; `consens help` and `consens version`.
 */
#include "cli/cli.h"

#include "base/check.h"
#include "base/json.h"
#include "base/log.h"
#include "base/masking.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/crash.h"
#include "cli/options.h"
#include "cli/out_of_memory.h"
#include "cli/pid_one.h"
#include "cli/remote/hints.h"
#include "cli/terminal/terminal.h"
#include "client/request.h"
#include "config/names.h"
#include "config/shell_command.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// Commands of other stores, and common guesses.
static const struct {
    const char *name;
    const char *command; // NULL: no equivalent; suggest nothing
} OTHER_NAMES[] = {
    {"set", "put"},         {"write", "put"},        {"read", "get"},
    {"cat", "get"},         {"rm", "del"},           {"delete", "del"},
    {"remove", "del"},      {"info", "status"},      {"health", "status"},
    {"members", "member"},  {"nodes", "member"},     {"endpoint", "status"},
    {"backup", "snapshot"}, {"restore", "snapshot"}, {"start", "server"},
    {"run", "server"},      {"list", "ls"},          {"keys", "ls"},
    {"scan", "ls"},         {"decr", "incr"},        {"subscribe", "watch"},
    {"dump", "export"},     {"load", "import"},      {"flock", "lock"},
    {"append", "add"},      {"push", "add"},         {"refresh", "touch"},
    {"move", nullptr},      {"compact", nullptr},    {"lease", nullptr},
    {"user", nullptr},      {"auth", nullptr},       {"compaction", nullptr},
};

enum {
    COMMANDS_MAX = 64,
    OTHER_NAME_COUNT = sizeof OTHER_NAMES / sizeof OTHER_NAMES[0],
};

/* Returns the command that was probably meant, or NULL. */
static const char *suggest_command(const char *name)
{
    const char *names[COMMANDS_MAX + OTHER_NAME_COUNT];
    size_t count = cli_command_count();
    char lower[NAMES_BYTES_MAX] = "";
    CHECK(count <= COMMANDS_MAX);
    for (size_t i = 0; i < count; i++) {
        names[i] = cli_command_at(i)->name;
    }
    for (size_t i = 0; i < OTHER_NAME_COUNT; i++) {
        names[count + i] = OTHER_NAMES[i].name;
    }
    for (size_t i = 0; i + 1 < sizeof lower && name[i] != '\0'; i++) {
        bool is_upper = name[i] >= 'A' && name[i] <= 'Z';
        lower[i] = is_upper ? (char)(name[i] + ('a' - 'A')) : name[i];
    }
    const char *nearest = name_find_nearest(lower, names, count + OTHER_NAME_COUNT);
    for (size_t i = 0; i < OTHER_NAME_COUNT; i++) {
        if (nearest == OTHER_NAMES[i].name) {
            return OTHER_NAMES[i].command;
        }
    }
    return nearest;
}

static int reject_option(const char *name)
{
    static const char *const OPTIONS[] = {"help", "version"};
    const char *nearest = cli_suggest_option(name, OPTIONS, 2);
    if (nearest != nullptr) {
        log_message("consens: unknown option \"%s\"; did you mean \"--%s\"?", name,
                    nearest);
    } else {
        log_message("consens: no command follows that takes these options; put the "
                    "command first, to see which word is wrong");
    }
    return CLI_USAGE;
}

static int reject_command(const char *prefix, const char *name)
{
    const char *nearest = suggest_command(name);
    if (nearest != nullptr) {
        log_message("%s: unknown command \"%s\"; did you mean \"%s\"?", prefix, name,
                    nearest);
    } else {
        log_message("%s: unknown command \"%s\"; see \"consens help\"", prefix, name);
    }
    return CLI_USAGE;
}

#define MANUALS_IN_SOURCE "config/docs/README.md in the source tree"

// Each group of the overview begins at this row of the table of commands.
static const char *const GROUPS[][2] = {
    {"server", "Run nodes"},
    {"get", "Read and write keys"},
    {"watch", "Follow and coordinate changes"},
    {"history", "Copy keys, or go back in time"},
    {"status", "Operate a cluster"},
    {"config", "Settings and help"},
    {"", nullptr},
};

static void print_overview(FILE *stream)
{
    // The manuals are installed under the program's own prefix.
    char program[PATH_MAX] = "";
    char manuals[PATH_MAX + 32];
    bool is_known = readlink("/proc/self/exe", program, sizeof program - 1) > 0;
    // No other thread exists. NOLINTBEGIN(concurrency-mt-unsafe)
    (void)snprintf(manuals, sizeof manuals, "%s/share/doc/consens/README.md",
                   dirname(dirname(program)));
    // NOLINTEND(concurrency-mt-unsafe)
    (void)fprintf(stream, "consens %s: a replicated key-value store\n\n",
                  RELEASE_VERSION);
    (void)fprintf(stream, "usage: consens COMMAND [OPTIONS]\n");
    for (size_t i = 0, group = 0; i < cli_command_count(); i++) {
        const struct cli_command *command = cli_command_at(i);
        if (strcmp(command->name, GROUPS[group][0]) == 0) {
            (void)fprintf(stream, "\n%s:\n", GROUPS[group++][1]);
        }
        (void)fprintf(stream, "  %-10s %s\n", command->name, command->about);
    }
    (void)fprintf(stream,
                  "\nQuick start, in two terminals:\n"
                  "  consens server\n"
                  "  curl -XPUT localhost:3000/mykey -d mydata\n"
                  "  curl -XGET localhost:3000/mykey\n"
                  "\nRun \"consens help COMMAND\" for details, and\n"
                  "\"consens help connection\" for endpoints and tokens.\n"
                  "Manuals: %s\n",
                  is_known && access(manuals, R_OK) == 0 ? manuals : MANUALS_IN_SOURCE);
}

int cli_run_help(int argc, char **argv)
{
    struct cli_arguments arguments = {};
    int code = cli_parse(argc, argv, nullptr, nullptr, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    if (arguments.count == 0) {
        print_overview(stdout);
        return CLI_OK;
    }
    if (strcmp(arguments.values[0], "connection") == 0) {
        cli_print_connection_help();
        return CLI_OK;
    }
    const struct cli_command *command = cli_find_command(arguments.values[0]);
    if (command == nullptr) {
        return reject_command("consens help", arguments.values[0]);
    }
    cli_print_help(command);
    return CLI_OK;
}

const struct cli_option cli_version_options[] = {{"json", .kind = CLI_FLAG}, {}};

int cli_run_version(int argc, char **argv)
{
    struct cli_arguments arguments = {};
    bool is_json = false;
    int code = cli_parse(argc, argv, cli_version_options, &is_json, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    if (!cli_allow_arguments(argv[0], &arguments, 0, "it takes only options")) {
        return CLI_USAGE;
    }
    if (is_json) {
        struct cs_buffer line = {};
        struct json json = json_open_line(&line);
        json_put_text(&json, "version", RELEASE_VERSION);
        (void)json_print_line(&json);
    } else {
        (void)printf("consens %s\n", RELEASE_VERSION);
    }
    return CLI_OK;
}

/*
 * If a standard stream is closed, the next file opened would get its descriptor and receive our
 * messages. Opens /dev/null there in the wrong direction, so that I/O still fails. Child processes
 * see the stream closed.
 */
static void occupy_closed_streams(void)
{
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++) {
        if (fcntl(stream, F_GETFD) < 0) {
            (void)open("/dev/null",
                       (stream == STDIN_FILENO ? O_WRONLY : O_RDONLY) | O_CLOEXEC);
        }
    }
}

static int run_command(const struct cli_command *command, int argc, char **argv)
{
    bool runs_nodes = command->run == cli_run_server || command->run == cli_run_dev ||
                      command->run == cli_run_etcd;
    out_of_memory_install(runs_nodes);
    crash_install();
    if (command->run == nullptr || command->run == cli_run_snapshot) {
        // A TLS client uses neither table, and they are a fifth of the work of its first request.
        (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ADD_ALL_CIPHERS |
                                      OPENSSL_INIT_NO_LOAD_CRYPTO_STRINGS,
                                  nullptr);
    }
    int code = command->run != nullptr ? command->run(argc, argv)
                                       : cli_run_client(command, argc, argv);
    if (code == CLI_SHOW_HELP) {
        cli_print_help(command);
        return console_flush(CLI_OK);
    }
    // The output of a command that runs nodes is no result.
    return code == CLI_OK && !runs_nodes ? console_flush(code) : code;
}

/*
 * True if only long options of this command and their values precede argv[index]. After an option
 * that the command does not know, its name may be the value, so only --NAME=VALUE is let through.
 */
static bool follows_options(const struct cli_command *command, char **argv, int index)
{
    struct cs_buffer words = {};
    cli_append_words(&words, command);
    buffer_append(&words, " ", 2);
    int at = 1;
    while (at < index && strncmp(argv[at], "--", 2) == 0) {
        char word[NAMES_BYTES_MAX];
        (void)snprintf(word, sizeof word, "%s= ", argv[at]);
        bool takes_value = strstr((const char *)words.data, word) != nullptr;
        (void)snprintf(word, sizeof word, "%s ", argv[at]);
        if (!takes_value && strchr(argv[at], '=') == nullptr &&
            strstr((const char *)words.data, word) == nullptr) {
            break;
        }
        at += takes_value ? 2 : 1;
    }
    buffer_fini(&words);
    return at == index;
}

/*
 * Moves the command and its subcommand before the options that precede them. False: there is no
 * command. `etcd` does not count: it has its own parser, and is a common value of its flags.
 */
static bool move_command_first(int argc, char **argv)
{
    for (int i = 2; i < argc; i++) {
        const struct cli_command *command = cli_find_command(argv[i]);
        if (command != nullptr && command->run != cli_run_etcd &&
            follows_options(command, argv, i)) {
            char *const names[] = {argv[i], argv[i + 1]};
            size_t count = command->run == cli_run_snapshot && i + 1 < argc ? 2 : 1;
            memmove(argv + 1 + count, argv + 1, (size_t)(i - 1) * sizeof *argv);
            memcpy(argv + 1, names, count * sizeof *argv);
            return true;
        }
    }
    return false;
}

int cli_main(int argc, char **argv)
{
    static char help[] = "help";
    static char version[] = "version";
    masking_note_arguments(argc, argv);
    pid_one_leave();
    occupy_closed_streams();
    requests_ask_for_long_keys();
    terminal_wrap_messages(nullptr);
    hints_note_program(argc > 0 ? argv[0] : "consens", argc > 1 ? argv[1] : "");
    if (argc > 0 && shell_command_is_etcd(argv[0])) {
        if (argc < 2 || strcmp(argv[1], "consens") != 0) {
            return run_command(cli_find_command("etcd"), argc, argv);
        }
        argc--;
        argv++;
    }
    if (argc < 2) {
        print_overview(stderr);
        return CLI_USAGE;
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0) {
        argv[1] = help;
    } else if (strcmp(argv[1], "--version") == 0) {
        argv[1] = version;
    } else if (argv[1][0] == '-' && !move_command_first(argc, argv)) {
        return reject_option(argv[1]);
    }
    const struct cli_command *command = cli_find_command(argv[1]);
    if (command == nullptr) {
        return reject_command("consens", argv[1]);
    }
    return run_command(command, argc - 1, argv + 1);
}
