/*
 * settings: the configuration file, the environment and the flags made one struct, and the
 * command line. Whatever they hold, it is taken or refused in one printable line; what is
 * taken is within its bounds, and what `config show` prints of it reads back to the same. A file
 * means the same with a byte-order mark and other line ends.
 *
 *   input  flags: 1 a command line, its words separated by NUL;
 *          else a file (2) and texts (by the bits of the next byte, each ended by NUL).
 *          Each input is also read as variables: a byte that selects one, its value, NUL
 *
 * Names of hosts are looked up here, not in the world: those that begin with n are known.
 */
#define _GNU_SOURCE // memfd_create()
#include "fuzz/input.h"

#include "base/error.h"
#include "base/limits.h"
#include "cli/cli.h"
#include "cli/commands.h"
#include "cli/options.h"
#include "config/variables.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { TEXTS = 8, PATH_BYTES = 64, WORDS_MAX = 12, SAVED_BYTES_MAX = 16384 };

/* ---- the world that is not there --------------------------------------------------- */

int getaddrinfo(const char *restrict name,
                const char *restrict service,
                const struct addrinfo *restrict hints,
                struct addrinfo **restrict out_found)
{
    (void)service;
    (void)hints;
    if (name[0] != 'n') {
        return EAI_NONAME;
    }
    struct addrinfo *found = calloc(1, sizeof *found);
    struct sockaddr_in *address = calloc(1, sizeof *address);
    CHECK(found != NULL);
    CHECK(address != NULL);
    address->sin_family = AF_INET;
    address->sin_addr.s_addr = htonl(0x0a000000u + (uint8_t)name[1]);
    found->ai_addr = (struct sockaddr *)address;
    found->ai_addrlen = sizeof *address;
    *out_found = found;
    return 0;
}

void freeaddrinfo(struct addrinfo *found)
{
    free(found->ai_addr);
    free(found);
}

/* A file of these bytes that has a name; close the descriptor. */
static int make_file(struct cs_view bytes, char out_path[PATH_BYTES])
{
    int handle = memfd_create("settings", 0);
    CHECK(handle >= 0);
    CHECK(bytes.bytes == 0 ||
          write(handle, bytes.data, bytes.bytes) == (ssize_t)bytes.bytes);
    (void)snprintf(out_path, PATH_BYTES, "/proc/self/fd/%d", handle);
    return handle;
}

static bool is_one_line(const char *text)
{
    for (size_t i = 0; text[i] != '\0'; i++) {
        if ((uint8_t)text[i] < 0x20 || text[i] == 0x7f) {
            return false;
        }
    }
    return text[0] != '\0';
}

/* ---- settings ---------------------------------------------------------------------- */

static bool is_text(const char *text, size_t bytes)
{
    return memchr(text, '\0', bytes) != NULL && text[0] != '\0';
}

static void check_node(const struct settings *settings, uint32_t index)
{
    const struct settings_node *node = &settings->nodes[index];
    CHECK(is_text(node->name, sizeof node->name));
    CHECK(is_text(node->http, sizeof node->http));
    CHECK(is_text(node->peer, sizeof node->peer));
    CHECK(is_text(node->peer_advertise, sizeof node->peer_advertise));
    CHECK(strncmp(node->peer, "tcp://", 6) == 0);
    bool is_unlisted = settings->is_unlisted && index + 1 == settings->node_count;
    CHECK(index == 0 || is_unlisted ||
          strcmp(settings->nodes[index - 1].name, node->name) < 0);
}

static void check_settings(const struct settings *settings)
{
    CHECK(settings->node_count >= 1);
    CHECK(settings->node_count <= SETTINGS_NODES_MAX);
    CHECK(settings->node_index < settings->node_count);
    for (uint32_t i = 0; i < settings->node_count; i++) {
        check_node(settings, i);
    }
    CHECK(is_text(settings->data, sizeof settings->data));
    CHECK(is_text(settings->data_directory, sizeof settings->data_directory));
    CHECK(settings->http_threads >= 1);
    CHECK(settings->http_threads <= LIMIT_HTTP_THREADS);
    CHECK(settings->log_durability <= SETTINGS_NONE);
    CHECK(settings->limit_value_bytes <= LIMIT_VALUE_BYTES);
    CHECK(settings->log_segment_bytes % 4096 == 0);
    CHECK(settings->heartbeat_ms > 0);
}

static void check_printed(const struct settings *first,
                          const struct settings_source *first_source)
{
    char *text = NULL;
    size_t bytes = 0;
    FILE *stream = open_memstream(&text, &bytes);
    CHECK(stream != NULL);
    settings_print(first, stream);
    CHECK(fclose(stream) == 0);
    char path[PATH_BYTES];
    int handle = make_file(view_of(text, bytes), path);
    struct settings_source source = {
        .file = path,
        .node = first_source->node,
        .cluster = first->is_file_cluster ? NULL : first_source->cluster,
        .port = first->is_file_cluster ? NULL : first_source->port,
        .join = first_source->join,
        .is_any_node = first_source->is_any_node,
    };
    char error[ERROR_BYTES] = "";
    struct settings again;
    int code = settings_load(&source, &again, error, sizeof error);
    if (code != 0) {
        (void)fprintf(stderr, "%s\n%s", error, text);
    }
    CHECK(code == 0);
    struct settings expected = *first;
    expected.is_file_blank = false;
    // As the file spells this node: the printed one has resolved and completed addresses.
    expected.own_written = again.own_written;
    memcpy(expected.own_hosts, again.own_hosts, sizeof again.own_hosts);
    for (uint32_t i = 0; i < expected.node_count; i++) {
        expected.nodes[i].line = again.nodes[i].line;
    }
    if (first->data[0] != '/') { // once it is in a file, it is relative to that
        size_t directory_bytes = (size_t)(strrchr(path, '/') - path) + 1;
        CHECK(strcmp(again.data_directory + directory_bytes, first->data_directory) == 0);
        memcpy(expected.data, again.data, sizeof again.data);
        memcpy(expected.data_directory, again.data_directory,
               sizeof again.data_directory);
    }
    CHECK(memcmp(&expected, &again, sizeof again) == 0);
    CHECK(close(handle) == 0);
    free(text);
}

/* The text with a byte-order mark and with this line end. */
static void save_as(struct cs_view text, const char *line_end, struct cs_buffer *out)
{
    buffer_append(out, "\xef\xbb\xbf", 3);
    for (size_t i = 0; i < text.bytes; i++) {
        if (text.data[i] == '\n') {
            buffer_append(out, line_end, strlen(line_end));
        } else {
            buffer_append(out, &text.data[i], 1);
        }
    }
}

static bool has_byte(struct cs_view text, char byte)
{
    return text.bytes > 0 && memchr(text.data, byte, text.bytes) != NULL;
}

/* `first`: what the text has given, with this exit code. */
static void check_saved_otherwise(struct cs_view text,
                                  struct settings_source source,
                                  const struct settings *first,
                                  int code)
{
    static const char *const LINE_ENDS[] = {"\r\n", "\r"};
    bool has_mark = text.bytes > 0 && text.data[0] == 0xef;
    if (has_mark || has_byte(text, '\r') || has_byte(text, '\0') ||
        text.bytes > SAVED_BYTES_MAX) {
        return; // it is saved otherwise already, may be UTF-16, or would be too large
    }
    for (size_t i = 0; i < sizeof LINE_ENDS / sizeof LINE_ENDS[0]; i++) {
        struct cs_buffer saved = {0};
        save_as(text, LINE_ENDS[i], &saved);
        char path[PATH_BYTES];
        int handle = make_file(view_of_buffer(&saved), path);
        source.file = path;
        char error[ERROR_BYTES] = "";
        struct settings again;
        CHECK(settings_load(&source, &again, error, sizeof error) == code);
        CHECK(code != 0 || memcmp(first, &again, sizeof again) == 0);
        CHECK(close(handle) == 0);
        buffer_fini(&saved);
    }
}

static const char *take_text(struct input *input, struct cs_buffer *texts)
{
    const uint8_t *end =
        input->left_bytes == 0 ? NULL : memchr(input->at, '\0', input->left_bytes);
    size_t bytes = end == NULL ? input->left_bytes : (size_t)(end - input->at) + 1;
    struct cs_view view = input_take(input, bytes);
    char *text = malloc(view.bytes + 1);
    CHECK(text != NULL);
    if (view.bytes > 0) {
        memcpy(text, view.data, view.bytes);
    }
    text[view.bytes] = '\0';
    buffer_append(texts, &text, sizeof text);
    return text;
}

static void free_texts(struct cs_buffer *texts)
{
    for (size_t at = 0; at < texts->bytes; at += sizeof(char *)) {
        char *text = NULL;
        memcpy(&text, texts->data + at, sizeof text);
        free(text);
    }
    buffer_fini(texts);
}

static void take_settings(struct input *input, bool has_file)
{
    struct cs_buffer texts = {0};
    struct settings_source source = {0};
    const char **const targets[TEXTS] = {
        &source.node, &source.cluster,    &source.port,      &source.join,
        &source.data, &source.durability, &source.log_level, NULL};
    uint8_t given = input_take_byte(input);
    for (int i = 0; i < TEXTS; i++) {
        if ((given >> i & 1) != 0 && targets[i] != NULL) {
            *targets[i] = take_text(input, &texts);
        }
    }
    source.is_any_node = (given & 128) != 0;
    char path[PATH_BYTES] = "";
    struct cs_view text = has_file ? input_rest(input) : view_of("", 0);
    int handle = has_file ? make_file(text, path) : -1;
    source.file = has_file ? path : NULL;
    char error[ERROR_BYTES] = "";
    struct settings settings;
    int code = settings_load(&source, &settings, error, sizeof error);
    if (code == 0) {
        CHECK(error[0] == '\0');
        check_settings(&settings);
        check_printed(&settings, &source);
    } else {
        CHECK(code == 2 || code == 69);
        CHECK(is_one_line(error));
    }
    if (has_file) {
        check_saved_otherwise(text, source, &settings, code);
        CHECK(close(handle) == 0);
    }
    free_texts(&texts);
}

static void take_variables(struct input input)
{
    static char entries[WORDS_MAX][NAMES_BYTES_MAX + 2 * ENVIRONMENT_TEXT_BYTES];
    char *variables[WORDS_MAX + 1] = {0};
    struct cs_buffer texts = {0};
    struct error error = {0};
    uint8_t flags = input_take_byte(&input);
    struct settings_source source = {.node = "n1",
                                     .variables = variables,
                                     .is_any_node = (flags & 4) != 0,
                                     .is_client = (flags & 8) != 0};
    for (size_t i = 0; i < WORDS_MAX && input.left_bytes > 0; i++) {
        uint8_t choice = input_take_byte(&input);
        const char *text = take_text(&input, &texts);
        char name[NAMES_BYTES_MAX];
        variables_name_of(schema_key(choice % schema_key_count()), name);
        if (choice >= 192) {
            source.nodes = text;
        } else if (choice >= 176) {
            source.join = text[0] != '\0' ? text : NULL;
        }
        (void)snprintf(entries[i], sizeof entries[i], choice >= 160 ? "%.8s%s" : "%s=%s",
                       name, text);
        variables[i] = entries[i];
        CHECK(!variables_is_unknown(entries[i], &error) || is_one_line(error.text));
    }
    struct settings settings;
    if (settings_load(&source, &settings, error.text, sizeof error.text) == 0) {
        check_settings(&settings);
        CHECK(!settings.is_unlisted || settings.node_index > 0);
    } else {
        CHECK(is_one_line(error.text));
    }
    free_texts(&texts);
}

/* ---- the command line -------------------------------------------------------------- */

struct told { // on stdout and stderr
    FILE *kept_out;
    char *out;
    size_t out_bytes;
    int kept_error;
    int error; // a file: sentences go to the descriptor, past the stream
    off_t error_bytes;
};

/* Reports of a sanitizer shall be seen all the same; other builds have none. */
void __sanitizer_set_report_fd(void *descriptor) __attribute__((weak));

static void report_to(int descriptor)
{
    if (__sanitizer_set_report_fd != NULL) {
        __sanitizer_set_report_fd((void *)(intptr_t)descriptor);
    }
}

static void begin_telling(struct told *told)
{
    *told = (struct told){.kept_out = stdout, .kept_error = dup(STDERR_FILENO)};
    stdout = open_memstream(&told->out, &told->out_bytes);
    CHECK(stdout != NULL);
    told->error = memfd_create("stderr", 0);
    CHECK(told->kept_error >= 0 && told->error >= 0);
    report_to(told->kept_error);
    CHECK(dup2(told->error, STDERR_FILENO) >= 0);
}

static void end_telling(struct told *told)
{
    (void)fclose(stdout);
    stdout = told->kept_out;
    told->error_bytes = lseek(told->error, 0, SEEK_END);
    CHECK(dup2(told->kept_error, STDERR_FILENO) >= 0);
    report_to(STDERR_FILENO);
    (void)close(told->kept_error);
    (void)close(told->error);
}

static void take_options(int count, char **words)
{
    struct settings_source source = {0};
    const struct cli_option options[] = {
        {"config", CLI_FIELD(struct settings_source, file)},
        {"node", CLI_FIELD(struct settings_source, node)},
        {"data", CLI_FIELD(struct settings_source, data)},
        {0}};
    struct cli_arguments arguments = {0};
    struct told told;
    begin_telling(&told);
    int code = cli_parse(count, words, options, &source, NULL, &arguments);
    end_telling(&told);
    CHECK((code == CLI_USAGE) == (told.error_bytes > 0));
    CHECK(told.out_bytes == 0);
    CHECK(code != CLI_CONTINUE || (arguments.count >= 0 && arguments.count < count));
    free(told.out);
}

/* Only commands that write no file, start no node and ask none are run whole. */
static bool is_harmless(const char *command)
{
    static const char *const harmless[] = {"config", "version", "completion", "help"};
    for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++) {
        if (strcmp(command, harmless[i]) == 0) {
            return true;
        }
    }
    return cli_find_command(command) == NULL;
}

static void take_command(int count, char **words)
{
    struct told told;
    if (count > 1 && !is_harmless(words[1])) {
        take_options(count - 1, words + 1);
        return;
    }
    begin_telling(&told);
    int code = cli_main(count, words);
    end_telling(&told);
    CHECK(code == 0 || code == 2);
    CHECK((code == 0) == (told.error_bytes == 0));
    free(told.out);
}

static void take_command_line(struct input *input)
{
    static char program[] = "consens";
    struct cs_buffer texts = {0};
    char *words[WORDS_MAX + 2] = {program};
    int count = 1;
    while (count <= WORDS_MAX && input->left_bytes > 0) {
        const char *text = take_text(input, &texts);
        memcpy(&words[count++], &text, sizeof text);
    }
    take_command(count, words);
    free_texts(&texts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    take_variables(input);
    uint8_t flags = input_take_byte(&input);
    if ((flags & 1) != 0) {
        take_command_line(&input);
    } else {
        take_settings(&input, (flags & 2) != 0);
    }
    return 0;
}
