#include "base/limits.h"
#include "config/schema.h"
#include "config/settings.h"

#include <string.h>

enum { INDENT_SPACES = 4, VALUE_SHOWN_BYTES = VALUE_TEXT_BYTES + 8 };

static void print_head(const struct settings *settings, FILE *stream)
{
    (void)fprintf(
        stream,
        "# The settings in effect, from defaults, file, environment and flags.\n");
    if (settings->is_file_blank) {
        (void)fprintf(stream, "# The file is empty.\n");
    }
    if (settings->history_bytes_max > settings->limit_history_bytes) {
        (void)fprintf(stream,
                      "# limits/history is not set, so the history grows beyond it "
                      "to hold the retention.\n");
    }
    if (settings->is_from_variables && settings->has_own_node) {
        (void)fprintf(stream, "# The nodes come from the environment; this one is %s.\n",
                      settings->nodes[settings->node_index].name);
    }
    if (settings->is_file_cluster) {
        (void)fprintf(stream, "# Node NAME keeps its data in DATA/NAME.\n");
        return;
    }
    (void)fprintf(stream, "# The nodes come from CLUSTER and PORT; this one is %s.\n",
                  settings->nodes[settings->node_index].name);
    (void)fprintf(
        stream, "# They are named after their addresses, which a file cannot express.\n");
}

// The length of the common section prefix, including its last slash.
static size_t shared_bytes(const char *path, const char *path_before)
{
    size_t shared = 0;
    for (size_t i = 0; path[i] != '\0' && path[i] == path_before[i]; i++) {
        if (path[i] == '/') {
            shared = i + 1;
        }
    }
    return shared;
}

static int depth_of(const char *path, size_t bytes)
{
    int depth = 0;
    for (size_t i = 0; i < bytes; i++) {
        depth += path[i] == '/' ? 1 : 0;
    }
    return depth;
}

// Prints the names of the sections that begin with this key.
static void print_sections(const char *path, const char *path_before, FILE *stream)
{
    size_t at = shared_bytes(path, path_before);
    const char *slash = strchr(path + at, '/');
    while (slash != nullptr) {
        int name_bytes = (int)(slash - path - (ptrdiff_t)at);
        (void)fprintf(stream, "%*s%.*s\n", depth_of(path, at) * INDENT_SPACES, "",
                      name_bytes, path + at);
        at = (size_t)(slash - path) + 1;
        slash = strchr(path + at, '/');
    }
}

static void print_key(const struct settings *settings,
                      const struct schema_key *key,
                      uint32_t node_index,
                      FILE *stream)
{
    char value[VALUE_SHOWN_BYTES] = "";
    const char *name = strrchr(key->path, '/') + 1;
    int depth = depth_of(key->path, strlen(key->path));
    schema_format(key, settings, node_index, value, sizeof value);
    // Written down, this default would stop the growth.
    bool is_comment = strcmp(key->path, "server/limits/history") == 0 &&
                      settings->history_retention_ms > 0;
    (void)fprintf(stream, "%*s%s%s = %s\n", depth * INDENT_SPACES, "",
                  is_comment ? "# " : "", name, value);
}

static void print_nodes(const struct settings *settings, FILE *stream)
{
    const char *mark = settings->is_file_cluster ? "" : "#";
    (void)fprintf(stream, "%s%*snode\n", mark, INDENT_SPACES, "");
    for (uint32_t node = 0; node < settings->node_count; node++) {
        (void)fprintf(stream, "%s%*s%s\n", mark, 2 * INDENT_SPACES, "",
                      settings->nodes[node].name);
        for (size_t i = 0; i < schema_key_count(); i++) {
            if (schema_is_node_key(schema_key(i))) {
                (void)fprintf(stream, "%s", mark);
                print_key(settings, schema_key(i), node, stream);
            }
        }
    }
}

void settings_print(const struct settings *settings, FILE *stream)
{
    const char *path_before = "";
    print_head(settings, stream);
    for (size_t i = 0; i < schema_key_count(); i++) {
        const struct schema_key *key = schema_key(i);
        if (!schema_is_node_key(key)) {
            print_sections(key->path, path_before, stream);
            print_key(settings, key, 0, stream);
            path_before = key->path;
        } else if (!schema_is_node_key(schema_key(i - 1))) {
            print_nodes(settings, stream); // with all their keys
        }
    }
}
