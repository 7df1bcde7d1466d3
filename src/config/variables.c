#include "config/variables.h"

#include "base/check.h"
#include "base/text.h"

#include <string.h>

enum { KEYS_MAX = 128 };

static const char PREFIX[] = "CONSENS_";

// Variables without a key: those of the server, of the commands, and of their jobs.
static const char *const OTHERS[] = {
    "CONFIG",    "NODE",    "NODES",   "ADOPT",      "REPLICA",    "TRACE",
    "ENDPOINTS", "TOKEN",   "CA",      "FENCES",     "DISCOVERY",  "FENCE",
    "REVISION",  "SINCE",   "REASON",  "KEY",        "USER",       "PASSWORD",
    "BACKUP",    "RESTORE", "RECOVER", "SYSCONFDIR", "PROXY_LOGIN"};
enum { OTHER_COUNT = sizeof OTHERS / sizeof OTHERS[0] };

static bool ends(const char *text, const char *end)
{
    size_t bytes = strlen(text);
    return bytes >= strlen(end) && strcmp(text + bytes - strlen(end), end) == 0;
}

void variables_name_of(const struct schema_key *key, char out_name[NAMES_BYTES_MAX])
{
    const char *path = strchr(key->path, schema_is_node_key(key) ? '*' : '/');
    int bytes =
        snprintf(out_name, NAMES_BYTES_MAX, "%s%s", PREFIX, path + strspn(path, "*/"));
    CHECK(bytes < NAMES_BYTES_MAX);
    for (char *at = out_name; *at != '\0'; at++) {
        if (*at == '/' || *at == '-') {
            *at = '_';
        } else if (*at >= 'a' && *at <= 'z') {
            *at = (char)(*at - 'a' + 'A');
        }
    }
}

/*
 * Kubernetes describes each service in variables, and Docker each linked container. Those of one
 * whose name begins with "consens" look like ours. Docker's CONSENS_NAME=/web/consens is one.
 */
bool variables_is_of_service(const char *name, const char *value)
{
    for (const char *at = strstr(name, "_PORT_"); at != nullptr;
         at = strstr(at + 1, "_PORT_")) {
        if (strspn(at + strlen("_PORT_"), "0123456789") > 0) {
            return true;
        }
    }
    return ends(name, "_SERVICE_HOST") || strstr(name, "_SERVICE_PORT") != nullptr ||
           strstr(name, "_ENV_") != nullptr ||
           (ends(name, "_PORT") && strstr(value, "://") != nullptr) ||
           (ends(name, "_NAME") && value[0] == '/');
}

struct variable {
    char name[NAMES_BYTES_MAX];
    const char *value; // NULL: not set
    char text[ENVIRONMENT_TEXT_BYTES];
};

static bool find(const struct settings_source *source,
                 const struct schema_key *key,
                 struct variable *out)
{
    variables_name_of(key, out->name);
    out->value = environment_find(source->variables, out->name, out->text);
    return out->value != nullptr && !variables_is_of_service(out->name, out->value);
}

/*
 * True if a client command may ignore this invalid variable, which a script may have set for its
 * own purposes; the error is kept for a warning. Without the secret or an address, the command
 * would stop encrypting or turn to another node. A path is no address, however: a script may keep
 * the program's path in CONSENS_CLIENT.
 */
static bool may_skip(const struct settings_source *source,
                     const struct variable *variable,
                     const struct error *error)
{
    const char *name = variable->name + strlen(PREFIX);
    bool is_address = strcmp(name, "HTTP") == 0 || strcmp(name, "CLIENT") == 0 ||
                      strcmp(name, "CLIENT_SECURE") == 0;
    if (source->out_skipped == nullptr || strcmp(name, "SECRET") == 0 ||
        (is_address && variable->value[0] != '/')) {
        return false;
    }
    *source->out_skipped = *error;
    return true;
}

static bool take_switch(const struct settings_source *source,
                        const char *name,
                        bool *out_is_on,
                        struct error *out_error)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *given = environment_find(source->variables, name, text);
    const struct value_rule rule = {.type = VALUE_BOOL};
    struct value value = {};
    struct error why = {};
    if (given != nullptr && !value_parse(&rule, given, &value, &why)) {
        return error_set(out_error, "%s: %s", name, why.text);
    }
    *out_is_on = value.number != 0;
    return true;
}

bool variables_apply(const struct settings_source *source,
                     struct settings *settings,
                     struct error *out_error)
{
    for (size_t i = 0; i < schema_key_count(); i++) {
        const struct schema_key *key = schema_key(i);
        struct variable variable;
        // source->join has that variable, because it combines with the file's URL.
        bool applies = !schema_is_node_key(key) && key->rule.type != VALUE_JOIN &&
                       (!source->is_client || text_begins(key->path, "cluster/") ||
                        strcmp(key->path, "server/data") == 0);
        if (applies && find(source, key, &variable) &&
            !schema_apply_text(key->path, variable.value, variable.name, settings,
                               out_error) &&
            !may_skip(source, &variable, out_error)) {
            return false;
        }
    }
    return source->is_client ||
           (take_switch(source, "CONSENS_ADOPT", &settings->is_adopt, out_error) &&
            take_switch(source, "CONSENS_REPLICA", &settings->is_replica, out_error));
}

bool variables_apply_to_node(const struct settings_source *source,
                             struct settings_node *node,
                             struct error *out_error)
{
    for (size_t i = 0; i < schema_key_count(); i++) {
        const struct schema_key *key = schema_key(i);
        struct variable variable;
        if (schema_is_node_key(key) && find(source, key, &variable) &&
            !schema_apply_to_node(key->path, variable.value, variable.name, node,
                                  out_error) &&
            !may_skip(source, &variable, out_error)) {
            return false;
        }
    }
    return (source->http == nullptr ||
            schema_apply_to_node("cluster/node/*/http", source->http, "--http", node,
                                 out_error)) &&
           (source->etcd == nullptr ||
            schema_apply_to_node("cluster/node/*/etcd", source->etcd, "--etcd", node,
                                 out_error));
}

bool variables_list_of_node(const struct settings_source *source, struct error *out)
{
    bool has_any = false;
    for (size_t i = 0; i < schema_key_count(); i++) {
        struct variable variable;
        if (schema_is_node_key(schema_key(i)) && find(source, schema_key(i), &variable)) {
            error_add(out, "%s%s", has_any ? ", " : "", variable.name);
            has_any = true;
        }
    }
    return has_any;
}

/* ---- unknown variables ---- */

struct known { // without the prefix, which would make all names look alike
    size_t count;
    const char *names[KEYS_MAX + OTHER_COUNT];
    char texts[KEYS_MAX][NAMES_BYTES_MAX];
};

static void list_known(struct known *out)
{
    CHECK(schema_key_count() <= KEYS_MAX);
    out->count = 0;
    for (size_t i = 0; i < schema_key_count(); i++) {
        variables_name_of(schema_key(i), out->texts[i]);
        out->names[out->count++] = out->texts[i] + strlen(PREFIX);
    }
    for (size_t i = 0; i < OTHER_COUNT; i++) {
        out->names[out->count++] = OTHERS[i];
    }
}

// Besides typing errors, people write too much or too little of the path.
static const char *suggest(const char *name, const struct known *known)
{
    static const char *const SECTIONS[] = {"CLUSTER_", "SERVER_", "NODE_"};
    for (size_t i = 0; i < sizeof SECTIONS / sizeof SECTIONS[0]; i++) {
        name += text_begins(name, SECTIONS[i]) ? strlen(SECTIONS[i]) : 0;
    }
    const char *nearest = strcmp(name, "PORT") == 0
                              ? "HTTP"
                              : name_find_nearest(name, known->names, known->count);
    for (size_t i = 0; i < known->count && nearest == nullptr; i++) {
        const char *last = strrchr(known->names[i], '_');
        const char *rest = strrchr(name, '_');
        bool is_longer = rest != nullptr && text_begins(name, known->names[i]) &&
                         name + strlen(known->names[i]) == rest;
        if (is_longer || (last != nullptr && strcmp(last + 1, name) == 0)) {
            nearest = known->names[i];
        }
    }
    return nearest;
}

// *out_nearest lacks the prefix, and is NULL if no name is similar.
static bool is_unknown(const char *entry,
                       const struct known *known,
                       const char **out_nearest,
                       char out_shown[TEXT_SHOWN_BYTES])
{
    char name[ENVIRONMENT_TEXT_BYTES];
    size_t bytes = strcspn(entry, "=");
    if (!text_starts_any_case(view_of(entry, bytes), PREFIX) || entry[bytes] == '\0') {
        return false;
    }
    (void)snprintf(name, sizeof name, "%.*s", (int)bytes, entry);
    if (variables_is_of_service(name, entry + bytes + 1) ||
        text_begins(name, "CONSENS_TEST")) {
        return false;
    }
    *out_nearest = suggest(name + strlen(PREFIX), known);
    text_show(view_of_text(name), out_shown);
    return *out_nearest == nullptr || !text_begins(name, PREFIX) ||
           strcmp(*out_nearest, name + strlen(PREFIX)) != 0;
}

bool variables_is_unknown(const char *entry, struct error *out)
{
    struct known known;
    const char *nearest = nullptr;
    char shown[TEXT_SHOWN_BYTES];
    list_known(&known);
    if (!is_unknown(entry, &known, &nearest, shown)) {
        return false;
    }
    (void)error_set(out, "%s is not a setting, and is ignored", shown);
    if (nearest != nullptr) {
        error_add(out, "; did you mean %s%s?", PREFIX, nearest);
    }
    return true;
}

/* ---- variables that were meant to count ---- */

bool variables_check_filled(const struct settings_source *source,
                            const struct settings *settings,
                            struct error *out_error)
{
    bool is_native = source->as_etcd == nullptr;
    bool is_alone = is_native && settings->node_count == 0 && source->nodes == nullptr;
    const struct {
        bool takes_default;
        const char *name;
        const char *otherwise;
    } rows[] = {
        {source->file == nullptr, "CONSENS_CONFIG", "do without a file"},
        {is_alone, "CONSENS_NODES", "list no other nodes"},
        {is_alone && source->node == nullptr, "CONSENS_NODE", "use the default name"},
        {is_alone && source->http == nullptr && source->port == nullptr, "CONSENS_HTTP",
         "use the default address"},
        {is_native && source->data == nullptr && settings->data[0] == '\0',
         "CONSENS_DATA", "use " SETTINGS_DATA_DEFAULT},
        {source->join == nullptr && !settings->is_join && !source->is_offline,
         "CONSENS_JOIN", "let an empty node start a new cluster"},
        {source->secret == nullptr && settings->secret[0] == '\0' &&
             !settings->is_insecure,
         "CONSENS_SECRET", "do without encryption and authentication"},
        {settings->realm[0] == '\0', "CONSENS_REALM", "do without a realm"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].takes_default &&
            !environment_check_filled(source->variables, rows[i].name, rows[i].otherwise,
                                      out_error)) {
            return false;
        }
    }
    return true;
}

/* False: the variable is empty, or one that is set looks like a misspelling of it. */
static bool check_meant(char *const *variables,
                        const char *name,
                        const char *otherwise,
                        struct error *out_error)
{
    struct known known;
    list_known(&known);
    for (char *const *at = variables; *at != nullptr; at++) {
        const char *nearest = nullptr;
        char shown[TEXT_SHOWN_BYTES];
        if (is_unknown(*at, &known, &nearest, shown) && nearest != nullptr &&
            strcmp(nearest, name + strlen(PREFIX)) == 0) {
            return error_set(out_error,
                             "%s is not a setting; did you mean %s? Unset it to %s",
                             shown, name, otherwise);
        }
    }
    return environment_check_filled(variables, name, otherwise, out_error);
}

bool variables_check_root(char *const *variables, struct error *out_error)
{
    return check_meant(variables, "CONSENS_TOKEN", "act as root", out_error) &&
           environment_check_filled(variables, "CONSENS_USER", "act as root", out_error);
}

bool variables_check_default_node(char *const *variables, struct error *out_error)
{
    static const char *const NAMING[] = {"CONSENS_ENDPOINTS", "CONSENS_CONFIG",
                                         "CONSENS_NODES", "CONSENS_HTTP",
                                         "CONSENS_CLIENT"};
    for (size_t i = 0; i < sizeof NAMING / sizeof NAMING[0]; i++) {
        if (!check_meant(variables, NAMING[i], "use the default node", out_error)) {
            return false;
        }
    }
    for (char *const *at = variables; *at != nullptr; at++) {
        if (text_begins(*at, "ETCDCTL_ENDPOINTS=")) {
            return error_set(
                out_error,
                "this command does not read ETCDCTL_ENDPOINTS, and the default "
                "node may belong to another cluster; set CONSENS_ENDPOINTS or "
                "pass --endpoints, such as http://localhost:3000");
        }
    }
    return true;
}
