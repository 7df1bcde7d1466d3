#include "config/shell_command.h"

#include "base/text.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool shell_command_is_etcd(const char *path)
{
    const char *slash = strrchr(path, '/');
    return strcmp(slash != nullptr ? slash + 1 : path, "etcd") == 0;
}

void shell_command_add_command(struct error *out)
{
    char path[PATH_MAX] = "";
    if (readlink("/proc/self/exe", path, sizeof path - 1) <= 0) {
        error_add(out, "etcd consens");
        return;
    }
    shell_command_add_path(out, path);
    error_add(out, "%s", shell_command_is_etcd(path) ? " consens" : "");
}

void shell_command_add_path(struct error *out, const char *path)
{
    static const char PLAIN[] = TEXT_ALPHANUMERIC "/._-+:@";
    char directory[PATH_MAX] = "";
    char whole[2 * PATH_MAX];
    bool is_joined = path[0] != '/' && getcwd(directory, sizeof directory) != nullptr;
    (void)snprintf(whole, sizeof whole, "%s%s%s", is_joined ? directory : "",
                   is_joined ? "/" : "", path);
    shell_command_add_word(out, whole, PLAIN);
}

/* Quotes a word with characters outside `plain`, so that a suggested command can be pasted. */
void shell_command_add_word(struct error *out, const char *word, const char *plain)
{
    const char *quote = word[strspn(word, plain)] == '\0' ? "" : "'";
    error_add(out, "%s", quote);
    for (const char *at = word; *at != '\0'; at++) {
        error_add(out, "%s%c", *at == '\'' ? "'\\'" : "", *at);
    }
    error_add(out, "%s", quote);
}
