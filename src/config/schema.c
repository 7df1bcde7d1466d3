#include "config/schema.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/offset.h"
#include "base/text.h"
#include "config/names.h"

#include <string.h>
#include <unistd.h>

enum {
    PATH_BYTES = 640, // enough for known paths; others are truncated
    CHILDREN_MAX = 32,
    NODE_DEPTH = 2, // cluster/node/NAME
};

#define KIB (UINT64_C(1) << 10)
#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static const char NODE_PREFIX[] = "cluster/node/*/";
static const char NODE_SHOWN[] = "cluster/node/NAME";

// clang-format off
// Each macro gives a field's offset and its rule. store() copies bytes, so the types must agree.
#define AT(field, type)   OFFSET_OF(struct settings, field, type)
#define CAPACITY(field)   (sizeof(((struct settings *)nullptr)->field) - 1)
#define TEXT(field)       AT(field, char *), {VALUE_TEXT, 0, CAPACITY(field), 0}
#define FLAG(field)       AT(field, bool), {VALUE_BOOL, 0, 1, 0}
#define COUNT(field, min, max)  AT(field, uint32_t), {VALUE_COUNT, min, max, 0}
#define BYTES(field, min, max)  BLOCKS(field, min, max, 0)
#define BLOCKS(field, min, max, block) AT(field, uint64_t), {VALUE_BYTES, min, max, block}
#define MEMORY(field, min)      AT(field, uint64_t), {VALUE_MEMORY, min, UINT64_MAX, 0}
#define MILLIS(field, min, max) AT(field, uint64_t), {VALUE_DURATION, min, max, 0}
#define LEVEL(field)      AT(field, uint32_t), {.type = VALUE_LEVEL}
#define JOIN              AT(is_join, bool), {VALUE_JOIN, 0, CAPACITY(join_url), 0}
#define DURABILITY(min, max) AT(log_durability, uint32_t), {VALUE_DURABILITY, min, max, 0}
#define OF_NODE(field, TYPE) \
    OFFSET_OF(struct settings_node, field, char *), {.type = VALUE_##TYPE}

// Sorted by section, so that `consens config show` prints each section once. config/consens.cfg
// documents the keys.
static const struct schema_key KEYS[] = {
    {"cluster/name", TEXT(cluster_name), "consens"},
    {"cluster/realm", TEXT(realm), ""},
    {"cluster/secret", TEXT(secret), ""},
    {"cluster/insecure", FLAG(is_insecure), "0"},
    {"cluster/node/*/http", OF_NODE(http, ADDRESS), "127.0.0.1:3000"},
    {"cluster/node/*/http-advertise", OF_NODE(http_advertise, ADVERTISED_URL), ""},
    {"cluster/node/*/peer", OF_NODE(peer, ENDPOINT), nullptr},
    {"cluster/node/*/peer-advertise", OF_NODE(peer_advertise, ENDPOINT), nullptr},
    {"cluster/node/*/client", OF_NODE(client, ENDPOINT), nullptr},
    {"cluster/node/*/client-advertise",
     OF_NODE(client_advertise, ADVERTISED_ENDPOINT), ""},
    {"cluster/node/*/client-secure", OF_NODE(client_secure, ENDPOINT), ""},
    {"cluster/node/*/etcd", OF_NODE(etcd, ADDRESS), ""},
    {"cluster/node/*/etcd-advertise", OF_NODE(etcd_advertise, ADVERTISED_URL), ""},
    {"server/data", TEXT(data), SETTINGS_DATA_DEFAULT},
    {"server/join", JOIN, "0"},
    {"server/trial", FLAG(is_trial), "0"},
    {"server/bump-revision", TEXT(jump), ""},
    {"server/rejoin", FLAG(is_rejoin), "0"},
    {"server/heartbeat", MILLIS(heartbeat_ms, 10, 5000), "50ms"},
    {"server/watch-progress-notify-interval",
     MILLIS(progress_interval_ms, 100, 3600000), ""},
    {"server/threads", COUNT(threads, 1, LIMIT_THREADS), ""},
    {"server/http/threads", COUNT(http_threads, 4, LIMIT_HTTP_THREADS), "256"},
    {"server/http/names", TEXT(http_names), "localhost"},
    {"server/tls/certificate", TEXT(tls_certificate), ""},
    {"server/tls/key", TEXT(tls_key), ""},
    {"server/tls/client-ca", TEXT(tls_client_ca), ""},
    {"server/log/segment",
     BLOCKS(log_segment_bytes, LIMIT_SEGMENT_BYTES_MIN, GIB, 4 * KIB), "64M"},
    {"server/log/durability", DURABILITY(1, 10000), "sync"},
    {"server/log/level", LEVEL(log_level), "info"},
    {"server/log/audit", FLAG(audits_writes), "0"},
    {"server/limits/key",
     BYTES(limit_key_bytes, LIMIT_SHORT_KEY_BYTES, LIMIT_KEY_BYTES), "1K"},
    {"server/limits/value", BYTES(limit_value_bytes, 1, LIMIT_VALUE_BYTES), "1M"},
    // The largest change, with the item that it replaces, fits at least twice.
    {"server/limits/history", BYTES(limit_history_bytes, 8 * MIB, 64 * GIB), "16M"},
    {"server/limits/retention", MILLIS(retention_ms, 1000, LIMIT_RETENTION_MS), ""},
    {"server/limits/memory", MEMORY(limit_memory, MIB), "60%"},
};
// clang-format on

enum { KEY_COUNT = sizeof KEYS / sizeof KEYS[0] };

struct place { // an item of a file
    const char *file;
    const struct zpl *zpl;
    const struct zpl_item *item;
    char pattern[PATH_BYTES]; // as in KEYS
    char shown[PATH_BYTES];   // with the node's name in place of "*"
};

size_t schema_key_count(void)
{
    return KEY_COUNT;
}

const struct schema_key *schema_key(size_t index)
{
    CHECK(index < KEY_COUNT);
    return &KEYS[index];
}

bool schema_is_node_key(const struct schema_key *key)
{
    return strncmp(key->path, NODE_PREFIX, sizeof NODE_PREFIX - 1) == 0;
}

void schema_apply_defaults(struct settings *settings)
{
    for (size_t i = 0; i < KEY_COUNT; i++) {
        struct error error = {};
        bool is_good =
            schema_is_node_key(&KEYS[i]) ||
            schema_apply_text(KEYS[i].path, KEYS[i].preset, "", settings, &error);
        CHECK(is_good);
    }
}

static void
join_path(const struct zpl *zpl, uint32_t index, bool is_pattern, char *out_path)
{
    const struct zpl_item *chain[ZPL_DEPTH_MAX] = {};
    uint32_t depth = zpl_item(zpl, index)->depth;
    for (uint32_t at = index; at != ZPL_NO_PARENT; at = zpl_item(zpl, at)->parent) {
        chain[zpl_item(zpl, at)->depth] = zpl_item(zpl, at);
    }
    size_t used = 0;
    for (uint32_t i = 0; i <= depth && used < PATH_BYTES; i++) {
        bool is_node =
            is_pattern && i == NODE_DEPTH && strcmp(out_path, "cluster/node") == 0;
        const char *name = is_node ? "*" : chain[i]->name;
        int count =
            snprintf(out_path + used, PATH_BYTES - used, "%s%s", i > 0 ? "/" : "", name);
        used += (size_t)count;
    }
}

static void
find_place(const char *file, const struct zpl *zpl, size_t index, struct place *out_place)
{
    *out_place = (struct place){.file = file, .zpl = zpl, .item = zpl_item(zpl, index)};
    join_path(zpl, (uint32_t)index, true, out_place->pattern);
    join_path(zpl, (uint32_t)index, false, out_place->shown);
}

static bool is_below(const char *path, const char *section)
{
    size_t bytes = strlen(section);
    return bytes == 0 || (strncmp(path, section, bytes) == 0 && path[bytes] == '/');
}

static bool is_section(const char *path)
{
    for (size_t i = 0; i < KEY_COUNT; i++) {
        if (is_below(KEYS[i].path, path)) {
            return true;
        }
    }
    return false;
}

// Copies bytes: the compiler does not know the type and alignment of a field in the table.
static void store(const struct schema_key *key,
                  const struct value *value,
                  struct settings *settings,
                  struct settings_node *node)
{
    void *base = settings;
    if (node != nullptr) {
        base = node;
    }
    CHECK(base != nullptr);
    char *field = (char *)base + key->offset;
    uint32_t number = (uint32_t)value->number;
    bool is_true = value->number != 0;

    switch (key->rule.type) {
    case VALUE_TEXT:
    case VALUE_ADDRESS:
    case VALUE_ENDPOINT:
    case VALUE_ADVERTISED_URL:
    case VALUE_ADVERTISED_ENDPOINT:
        memcpy(field, value->text, strlen(value->text) + 1);
        break;
    case VALUE_BOOL:
        memcpy(field, &is_true, sizeof is_true);
        break;
    case VALUE_JOIN:
        CHECK(settings != nullptr);
        settings->is_join = is_true;
        memcpy(settings->join_url, value->text, strlen(value->text) + 1);
        break;
    case VALUE_BYTES:
    case VALUE_MEMORY:
    case VALUE_DURATION:
        memcpy(field, &value->number, sizeof value->number);
        break;
    case VALUE_DURABILITY:
        CHECK(settings != nullptr);
        settings->log_durability = number;
        settings->log_interval_ms = (uint32_t)value->interval_ms;
        break;
    case VALUE_COUNT:
    case VALUE_LEVEL:
        memcpy(field, &number, sizeof number);
        break;
    }
}

// No shell has expanded such a path. A later part may begin with "$" if it really has that name.
static bool is_unexpanded_path(const struct schema_key *key, const char *text)
{
    bool is_path = key->offset == AT(secret, char *) || key->offset == AT(data, char *) ||
                   text_begins(key->path, "server/tls/");
    return is_path && key->rule.type == VALUE_TEXT &&
           (text[0] == '~' || text[0] == '$' ||
            (strstr(text, "/$") != nullptr && access(text, F_OK) != 0));
}

// Leaves the zeroed value as it is if the text unsets an optional key.
static bool parse_value(const struct schema_key *key,
                        const char *text,
                        struct value *value,
                        struct error *out_error)
{
    bool is_unset = text[0] == '\0' && key->preset != nullptr && key->preset[0] == '\0';
    return is_unset ||
           (value_parse(&key->rule, text, value, out_error) &&
            (!is_unexpanded_path(key, text) ||
             error_set(
                 out_error,
                 "\"%s\" is invalid: ~ and $ are not expanded here; write the absolute "
                 "path. If the node has run with this one, its files are in a "
                 "directory of that very name",
                 text)));
}

static void preset_node(struct settings_node *node)
{
    for (size_t i = 0; i < KEY_COUNT; i++) {
        struct value value = {};
        struct error error = {};
        if (!schema_is_node_key(&KEYS[i]) || KEYS[i].preset == nullptr) {
            continue;
        }
        CHECK(parse_value(&KEYS[i], KEYS[i].preset, &value, &error));
        store(&KEYS[i], &value, nullptr, node);
    }
}

static bool
add_node(const struct place *place, struct settings *settings, struct error *out_error)
{
    const char *name = place->item->name;
    if (!name_is_of_node(name)) {
        return error_set(out_error, "%s:%u: \"%s\" " NAME_NOT_OF_NODE, place->file,
                         place->item->line, name);
    }
    if (settings->node_count == SETTINGS_NODES_MAX) {
        return error_set(out_error,
                         "%s:%u: node %s is one too many: a cluster has at most %d nodes",
                         place->file, place->item->line, name, SETTINGS_NODES_MAX);
    }
    struct settings_node *node = &settings->nodes[settings->node_count++];
    memcpy(node->name, name, strlen(name) + 1);
    node->line = place->item->line;
    preset_node(node);
    return true;
}

static bool apply_section(const struct place *place,
                          struct settings *settings,
                          struct error *out_error)
{
    if (place->item->has_value) {
        return error_set(
            out_error,
            "%s:%u: %s is a section: indent its keys below it; it has no value of its "
            "own",
            place->file, place->item->line, place->shown);
    }
    if (strcmp(place->pattern, "cluster/node/*") == 0) {
        return add_node(place, settings, out_error);
    }
    return true;
}

static const struct schema_key *find_key(const char *path)
{
    for (size_t i = 0; i < KEY_COUNT; i++) {
        if (strcmp(KEYS[i].path, path) == 0) {
            return &KEYS[i];
        }
    }
    return nullptr;
}

// The names directly below the section, each once.
static size_t list_children(const char *section, char (*out_names)[NAMES_BYTES_MAX])
{
    size_t count = 0;
    size_t skip_bytes = section[0] == '\0' ? 0 : strlen(section) + 1;
    for (size_t i = 0; i < KEY_COUNT; i++) {
        if (!is_below(KEYS[i].path, section)) {
            continue;
        }
        const char *name = KEYS[i].path + skip_bytes;
        size_t name_bytes = strcspn(name, "/");
        CHECK(count < CHILDREN_MAX && name_bytes < NAMES_BYTES_MAX);
        (void)snprintf(out_names[count], NAMES_BYTES_MAX, "%.*s", (int)name_bytes, name);
        // The table is sorted by section, so equal names are adjacent.
        bool is_same = count > 0 && strcmp(out_names[count - 1], out_names[count]) == 0;
        count += is_same ? 0 : 1;
    }
    return count;
}

// The section that has a key of this name, or NULL.
static const char *find_section_of(const char *name, char *out_section)
{
    for (size_t i = 0; i < KEY_COUNT; i++) {
        const char *slash = strrchr(KEYS[i].path, '/');
        if (strcmp(slash + 1, name) == 0) {
            const char *section =
                schema_is_node_key(&KEYS[i]) ? NODE_SHOWN : KEYS[i].path;
            size_t bytes =
                section == NODE_SHOWN ? sizeof NODE_SHOWN - 1 : (size_t)(slash - section);
            (void)snprintf(out_section, PATH_BYTES, "%.*s", (int)bytes, section);
            return out_section;
        }
    }
    return nullptr;
}

// Reports the key's proper section, or a similar name, or the valid names of this section.
static bool refuse_unknown(const struct place *place, struct error *out_error)
{
    const char *name = place->item->name;
    const char *section = "";
    const char *shown = "";
    struct place above;
    if (place->item->parent != ZPL_NO_PARENT) {
        find_place(place->file, place->zpl, place->item->parent, &above);
        section = above.pattern;
        shown = above.shown;
    }
    if (find_key(section) != nullptr) {
        return error_set(out_error, "%s:%u: %s is a single value and cannot contain keys",
                         place->file, place->item->line, shown);
    }
    (void)error_set(out_error, "%s:%u: unknown key \"%s\" %s%s", place->file,
                    place->item->line, name,
                    section[0] != '\0' ? "in " : "at the top level", shown);

    char names[CHILDREN_MAX][NAMES_BYTES_MAX];
    const char *pointers[CHILDREN_MAX];
    size_t count = list_children(section, names);
    for (size_t i = 0; i < count; i++) {
        pointers[i] = names[i];
    }
    char owner_section[PATH_BYTES] = "";
    const char *nearest = name_find_nearest(name, pointers, count);
    if (find_section_of(name, owner_section) != nullptr) {
        error_add(out_error, "; it belongs in %s", owner_section);
        return false;
    }
    if (nearest != nullptr) {
        error_add(out_error, "; did you mean \"%s\"?", nearest);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        error_add(out_error, "%s%s", i == 0 ? "; valid keys: " : ", ", names[i]);
    }
    return false;
}

static bool
apply_item(const struct place *place, struct settings *settings, struct error *out_error)
{
    const struct zpl_item *item = place->item;
    // The package's file had this line up to release 0.10.0, and an edited one outlives upgrades.
    if (strcmp(place->pattern, "cluster/max-level") == 0 && item->value[0] == '\0') {
        return true;
    }
    if (is_section(place->pattern)) {
        return apply_section(place, settings, out_error);
    }
    const struct schema_key *key = find_key(place->pattern);
    if (key == nullptr) {
        return refuse_unknown(place, out_error);
    }
    if (!item->has_value) {
        return error_set(out_error, "%s:%u: %s has no value; write \"%s = ...\"",
                         place->file, item->line, place->shown, item->name);
    }
    struct value value = {};
    struct error why = {};
    if (!parse_value(key, item->value, &value, &why)) {
        return error_set(out_error, "%s:%u: %s: %s", place->file, item->line,
                         place->shown, why.text);
    }
    struct settings_node *node = nullptr;
    if (schema_is_node_key(key)) {
        node = &settings->nodes[settings->node_count - 1]; // the file is read in order
    }
    store(key, &value, settings, node);
    return true;
}

bool schema_apply_file(const char *file,
                       const struct zpl *zpl,
                       struct settings *settings,
                       struct error *out_error)
{
    for (size_t i = 0; i < zpl_item_count(zpl); i++) {
        struct place place;
        find_place(file, zpl, i, &place);
        if (!apply_item(&place, settings, out_error)) {
            return false;
        }
    }
    return true;
}

// No message may repeat such a text, as that about a missing file would.
static bool is_secret_itself(const char *text)
{
    enum { DIGITS = 32 }; // half a secret
    size_t bytes = strlen(text);
    bool is_odd =
        strchr(text, '\n') != nullptr ||
        (bytes >= DIGITS && (strpbrk(text, "/.") == nullptr || text[bytes - 1] == '='));
    return is_odd && access(text, F_OK) != 0;
}

bool schema_apply_text(const char *path,
                       const char *text,
                       const char *label,
                       struct settings *settings,
                       struct error *out_error)
{
    const struct schema_key *key = find_key(path);
    CHECK(key != nullptr && !schema_is_node_key(key));
    if (key->offset == AT(secret, char *) && is_secret_itself(text)) {
        return error_set(out_error,
                         "%s takes the path of a file, but seems to hold a secret "
                         "itself; write that to a file, and give the file's path",
                         label);
    }
    struct value value = {};
    struct error why = {};
    if (!parse_value(key, text, &value, &why)) {
        return error_set(out_error, "%s: %s", label, why.text);
    }
    store(key, &value, settings, nullptr);
    return true;
}

bool schema_apply_to_node(const char *path,
                          const char *text,
                          const char *label,
                          struct settings_node *node,
                          struct error *out_error)
{
    const struct schema_key *key = find_key(path);
    CHECK(key != nullptr && schema_is_node_key(key));
    struct value value = {};
    struct error why = {};
    if (!value_parse(&key->rule, text, &value, &why)) {
        return error_set(out_error, "%s: %s", label, why.text);
    }
    store(key, &value, nullptr, node);
    return true;
}

void schema_format(const struct schema_key *key,
                   const struct settings *settings,
                   uint32_t node_index,
                   char *out_text,
                   size_t text_bytes)
{
    CHECK(!schema_is_node_key(key) || node_index < settings->node_count);
    const void *base = settings;
    if (schema_is_node_key(key)) {
        base = &settings->nodes[node_index];
    }
    const char *field = (const char *)base + key->offset;
    struct value value = {};
    uint32_t number = 0;
    bool is_true = false;

    switch (key->rule.type) {
    case VALUE_TEXT:
    case VALUE_ADDRESS:
    case VALUE_ENDPOINT:
    case VALUE_ADVERTISED_URL:
    case VALUE_ADVERTISED_ENDPOINT:
        memcpy(value.text, field, strlen(field) + 1);
        break;
    case VALUE_BOOL:
        memcpy(&is_true, field, sizeof is_true);
        value.number = is_true ? 1 : 0;
        break;
    case VALUE_JOIN:
        value.number = settings->is_join ? 1 : 0;
        (void)snprintf(value.text, sizeof value.text, "%s", settings->join_url);
        break;
    case VALUE_BYTES:
    case VALUE_MEMORY:
    case VALUE_DURATION:
        memcpy(&value.number, field, sizeof value.number);
        break;
    case VALUE_COUNT:
    case VALUE_DURABILITY:
    case VALUE_LEVEL:
        memcpy(&number, field, sizeof number);
        value.number = number;
        value.interval_ms = settings->log_interval_ms;
        break;
    }
    value_format(&key->rule, &value, out_text, text_bytes);
}
