#include "cli/deliver/variables.h"

#include "base/alloc.h"
#include "base/text.h"

#include <stdlib.h>

// These make the loader, a shell or an interpreter run other code, or redirect consens itself. A
// trailing "*" stands for any rest.
// clang-format off
static const char *const PROTECTED[] = {
    "PATH", "HOME", "SHELL", "LD_*", "GCONV_PATH", "GLIBC_TUNABLES", "LOCPATH",
    "OPENSSL_CONF", "OPENSSL_ENGINES", "OPENSSL_MODULES",
    "BASH_*", "BASHOPTS", "SHELLOPTS", "IFS", "PS4", "PROMPT_COMMAND", "ZDOTDIR",
    "PYTHONPATH", "PYTHONHOME", "PYTHONSTARTUP", "PYTHONUSERBASE", "PYTHONWARNINGS",
    "PERL5*", "PERLLIB", "RUBYOPT", "RUBYLIB", "NODE_OPTIONS", "NODE_PATH",
    "CLASSPATH", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS",
    "DOTNET_STARTUP_HOOKS", "CONSENS_*",
};
// clang-format on

struct variable {
    struct key_set_pair pair;
    char *name;
    const char *fault; // NULL: it is passed on
};

static char *name_of(struct cs_view key, bool is_upper_case)
{
    char *name = alloc_zeroed(key.bytes + 1, 1);
    for (size_t i = 0; i < key.bytes; i++) {
        uint8_t byte = key.data[i];
        if (byte == '/' || byte == '-' || byte == '.') {
            byte = '_';
        } else if (is_upper_case && byte >= 'a' && byte <= 'z') {
            byte = (uint8_t)(byte - 'a' + 'A');
        }
        name[i] = (char)byte;
    }
    return name;
}

static bool is_protected(const char *name, const struct variable_rules *rules)
{
    for (size_t i = 0; i < rules->allowed_count; i++) {
        if (strcmp(name, rules->allowed[i]) == 0) {
            return false;
        }
    }
    for (size_t i = 0; i < sizeof PROTECTED / sizeof PROTECTED[0]; i++) {
        size_t bytes = strcspn(PROTECTED[i], "*");
        if (strncmp(name, PROTECTED[i], bytes) == 0 &&
            (PROTECTED[i][bytes] == '*' || name[bytes] == '\0')) {
            return true;
        }
    }
    return false;
}

static size_t bytes_of(const struct variable *variable)
{
    return variable->pair.name.bytes + sizeof "=" + variable->pair.value.bytes;
}

static const char *find_fault(const struct variable *variable,
                              const struct variable_rules *rules)
{
    static const char LETTERS[] = TEXT_ALPHANUMERIC "_";
    const char *name = variable->name;
    struct cs_view value = variable->pair.value;
    if (name[0] == '\0' || (name[0] >= '0' && name[0] <= '9') ||
        strspn(name, LETTERS) != variable->pair.name.bytes) {
        return "the name of a variable consists of letters, digits and _, and does not "
               "begin with a digit";
    }
    if (is_protected(name, rules)) {
        return "that variable can make a program run other code; permit it with --allow";
    }
    if (memchr(value.data, '\0', value.bytes) != nullptr) {
        return "a variable cannot hold a zero byte; deliver it with \"consens sync\"";
    }
    if (bytes_of(variable) > VARIABLE_BYTES_MAX) {
        return "a variable holds at most 128 KiB; deliver it with \"consens sync\"";
    }
    return nullptr;
}

static int compare_ages(const void *left, const void *right)
{
    const struct key_set_pair *one = &((const struct variable *)left)->pair;
    const struct key_set_pair *other = &((const struct variable *)right)->pair;
    if (one->created_revision != other->created_revision) {
        return one->created_revision < other->created_revision ? -1 : 1;
    }
    return view_compare(one->name, other->name);
}

static int compare_names(const void *left, const void *right)
{
    int order = strcmp(((const struct variable *)left)->name,
                       ((const struct variable *)right)->name);
    return order != 0 ? order : compare_ages(left, right);
}

static void mark_collisions(struct variable *all, size_t count)
{
    const char *taken = "";
    qsort(all, count, sizeof *all, compare_names);
    for (size_t i = 0; i < count; i++) {
        if (all[i].fault == nullptr && strcmp(all[i].name, taken) == 0) {
            all[i].fault = "an older key sets the same variable; delete one of them";
        } else if (all[i].fault == nullptr) {
            taken = all[i].name;
        }
    }
}

static void mark_excess(struct variable *all, size_t count, size_t space_bytes)
{
    qsort(all, count, sizeof *all, compare_ages);
    for (size_t i = 0; i < count; i++) {
        size_t bytes = bytes_of(&all[i]) + sizeof(char *);
        if (all[i].fault == nullptr && bytes > space_bytes) {
            all[i].fault = "the environment is full; deliver large values with "
                           "\"consens sync\"";
        } else if (all[i].fault == nullptr) {
            space_bytes -= bytes;
        }
    }
}

/* Editors end a file of one line with a newline, which is no part of a host name or a password. */
static struct cs_view without_line_end(struct cs_view value)
{
    if (value.bytes > 0 &&
        memchr(value.data, '\n', value.bytes) == value.data + value.bytes - 1) {
        value.bytes -= value.bytes > 1 && value.data[value.bytes - 2] == '\r' ? 2 : 1;
    }
    return value;
}

void variables_build(const struct key_set *keys,
                     const struct variable_rules *rules,
                     struct skipped *skipped,
                     struct cs_buffer *out)
{
    struct variable *all = alloc_zeroed(keys->count + 1, sizeof *all);
    size_t count = 0;
    struct key_set_pair pair;
    for (struct cs_view rest = view_of_buffer(&keys->pairs);
         key_set_take(&rest, &pair);) {
        if (pair.value.bytes > 0 || !key_set_names_folder(pair.name)) {
            struct variable *variable = &all[count++];
            pair.value = without_line_end(pair.value);
            variable->pair = pair;
            variable->name = name_of(pair.name, rules->is_upper_case);
            variable->fault = find_fault(variable, rules);
        }
    }
    mark_collisions(all, count);
    mark_excess(all, count, rules->space_bytes);
    qsort(all, count, sizeof *all, compare_names);
    skipped_begin(skipped);
    out->bytes = 0;
    for (size_t i = 0; i < count; i++) {
        if (all[i].fault != nullptr) {
            skipped_add(skipped, all[i].pair.name, all[i].fault);
        } else {
            buffer_append(out, all[i].name, all[i].pair.name.bytes);
            buffer_append(out, "=", 1);
            buffer_append(out, all[i].pair.value.data, all[i].pair.value.bytes);
            buffer_append(out, "", 1);
        }
        free(all[i].name);
    }
    free(all);
}

const char **variables_list(const struct cs_buffer *variables)
{
    struct cs_buffer list = {};
    const char *text = nullptr;
    for (size_t at = 0; at < variables->bytes; at += strlen(text) + 1) {
        text = (const char *)variables->data + at;
        buffer_append(&list, &text, sizeof text);
    }
    text = nullptr;
    buffer_append(&list, &text, sizeof text);
    return (void *)list.data;
}
