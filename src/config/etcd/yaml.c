/*
 * yaml.c - etcd's configuration file (raw_settings.h).
 *
 * As in etcd, keys ignore case, the last of equal keys counts, and an unknown key is no error. A
 * list means its items with commas. Aliases share nodes, so only merges (`<<`) can multiply work.
 */
#include "config/etcd/raw_settings.h"

#include "base/alloc.h"
#include "base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <yaml.h>

enum {
    DEPTH_MAX = 16,    // libyaml's time grows with the square of the depth,
    ANCHORS_MAX = 256, // and with that of the anchors
    STEPS_MAX = 4096,  // keys and merges, each time that they are visited
};

struct section {
    const char *key;
    const char *prefix;         // turns its keys into flags
    const char *allowed_prefix; // the same for allowed-cn and allowed-hostname
};

static const struct section TOP = {"", "", ""};
static const struct section SECTIONS[] = {
    {"client-transport-security", "", "client-cert-"},
    {"peer-transport-security", "peer-", "peer-cert-"},
    {"socket-options", "socket-", ""},
    {"discovery-config", "discovery-", ""},
};
static const struct section *const CLIENT = &SECTIONS[0];
static const struct section *const PEER = &SECTIONS[1];

// etcd reads these only in the two sections of TLS.
static const char *const TLS_KEYS[] = {
    "cert-file",        "key-file",        "client-cert-file", "client-key-file",
    "client-cert-auth", "trusted-ca-file", "auto-tls"};

struct reading {
    yaml_document_t document;
    struct as_etcd_raw_settings *raw;
    uint32_t steps;
    struct error *error;
};

static bool refuse(struct reading *reading,
                   const yaml_node_t *node,
                   const char *key,
                   const char *problem)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(key), shown);
    return error_set(reading->error, "%zu: %s%s%.300s", node->start_mark.line + 1, shown,
                     key[0] != '\0' ? ": " : "", problem);
}

/* ---- values ---- */

static struct cs_view view_of_scalar(const yaml_node_t *node)
{
    return view_of(node->data.scalar.value, node->data.scalar.length);
}

static bool is_plain_word(const yaml_node_t *node, const char *words)
{
    struct cs_view rest = view_of_text(words);
    struct cs_view word;
    bool is_plain = node->type == YAML_SCALAR_NODE &&
                    node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    while (is_plain && text_take_part(&rest, ' ', &word)) {
        if (view_compare(view_of_scalar(node), word) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_null(const yaml_node_t *node)
{
    return (node->type == YAML_SCALAR_NODE && node->data.scalar.length == 0) ||
           is_plain_word(node, "~ null Null NULL");
}

static bool append_scalar(const yaml_node_t *node, struct cs_buffer *out)
{
    if (is_null(node)) {
        return true;
    }
    if (node->type != YAML_SCALAR_NODE || out->bytes > AS_ETCD_VALUES_BYTES ||
        memchr(node->data.scalar.value, '\0', node->data.scalar.length) != nullptr) {
        return false;
    }
    text_append(out, out->bytes > 0 ? "," : "");
    buffer_append(out, node->data.scalar.value, node->data.scalar.length);
    return true;
}

static bool append_value(struct reading *reading,
                         const struct as_etcd_row *row,
                         const yaml_node_t *node,
                         struct cs_buffer *out)
{
    bool is_yes = is_plain_word(node, "y Y yes Yes YES on On ON"); // YAML 1.1
    if (row->type == AS_ETCD_BOOL &&
        (is_yes || is_plain_word(node, "n N no No NO off Off OFF"))) {
        text_append(out, is_yes ? "true" : "false");
        return true;
    }
    if (node->type != YAML_SEQUENCE_NODE) {
        return append_scalar(node, out);
    }
    for (const yaml_node_item_t *item = node->data.sequence.items.start;
         item < node->data.sequence.items.top; item++) {
        if (++reading->steps > STEPS_MAX ||
            !append_scalar(yaml_document_get_node(&reading->document, *item), out)) {
            return false;
        }
    }
    return true;
}

static bool read_value(struct reading *reading,
                       const char *key,
                       const struct as_etcd_row *row,
                       const yaml_node_t *node)
{
    struct cs_buffer text = {};
    struct error why = {};
    bool is_good = append_value(reading, row, node, &text) ||
                   error_set(&why, "expected a value, or a short list of values");
    if (is_good && text.bytes == 0) {
        reading->raw->values[as_etcd_row_index(row)].origin = AS_ETCD_UNSET;
    } else if (is_good) {
        buffer_append(&text, "", 1);
        is_good =
            as_etcd_give(reading->raw, row, AS_ETCD_FILE, (const char *)text.data, &why);
    }
    buffer_fini(&text);
    return is_good || refuse(reading, node, key, why.text);
}

/* ---- keys ---- */

static bool is_tls_key(const char *key)
{
    for (size_t i = 0; i < sizeof TLS_KEYS / sizeof TLS_KEYS[0]; i++) {
        if (strcmp(key, TLS_KEYS[i]) == 0) {
            return true;
        }
    }
    return false;
}

static const struct as_etcd_row *find_row(const struct section *section, const char *key)
{
    char flag[2 * NAMES_BYTES_MAX];
    bool is_allowed = text_begins(key, "allowed-");
    if (section == CLIENT && strcmp(key, "crl-file") == 0) {
        return as_etcd_find_row("client-crl-file");
    }
    (void)snprintf(flag, sizeof flag, "%s%s",
                   is_allowed ? section->allowed_prefix : section->prefix, key);
    bool is_peer = text_begins(key, PEER->prefix);
    // etcd has ignored a misplaced key, so honoring it could lock out its clients.
    bool is_misplaced = section == &TOP
                            ? is_tls_key(key + (is_peer ? strlen(PEER->prefix) : 0))
                            : section == CLIENT && !is_allowed && !is_tls_key(key);
    return is_misplaced ? nullptr : as_etcd_find_row(flag);
}

static void
note_unknown(struct reading *reading, const struct section *section, const char *key)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(key), shown);
    const char *const names[] = {CLIENT->key, PEER->key};
    const char *meant = name_find_nearest(key, names, 2);
    struct error *list = &reading->raw->misspelt;
    if (section == CLIENT || section == PEER) {
        as_etcd_list_add(list, section->key);
        error_add(list, "/%s", shown);
    } else if (meant != nullptr || as_etcd_find_row(key) != nullptr) {
        as_etcd_list_add(list, shown);
        error_add(list, " (%s?)", meant != nullptr ? meant : "outside its section");
    } else {
        as_etcd_note_unknown(reading->raw, key, key);
    }
}

static bool read_mapping(struct reading *reading,
                         const struct section *section,
                         const yaml_node_t *node,
                         uint32_t depth);

// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it
static bool read_pair(struct reading *reading,
                      const struct section *section,
                      const yaml_node_pair_t *pair,
                      uint32_t depth)
{
    const yaml_node_t *name = yaml_document_get_node(&reading->document, pair->key);
    const yaml_node_t *value = yaml_document_get_node(&reading->document, pair->value);
    if (name->type != YAML_SCALAR_NODE || ++reading->steps > STEPS_MAX) {
        return refuse(reading, name, "",
                      name->type != YAML_SCALAR_NODE ? "a key must be a word"
                                                     : "the file has too many keys");
    }
    char key[NAMES_BYTES_MAX] = "";
    for (size_t i = 0; i < name->data.scalar.length && i + 1 < sizeof key; i++) {
        key[i] = (char)tolower(name->data.scalar.value[i]);
    }
    for (size_t i = 0; section == &TOP && i < sizeof SECTIONS / sizeof SECTIONS[0]; i++) {
        if (strcmp(key, SECTIONS[i].key) == 0) {
            return read_mapping(reading, &SECTIONS[i], value, depth + 1);
        }
    }
    const struct as_etcd_row *row = find_row(section, key);
    if (row != nullptr) {
        return read_value(reading, key, row, value);
    }
    if (!is_null(value)) {
        note_unknown(reading, section, key);
    }
    return true;
}

// The first mapping of a list has priority, so it is read last.
// NOLINTNEXTLINE(misc-no-recursion): likewise
static bool read_merge(struct reading *reading,
                       const struct section *section,
                       const yaml_node_t *node,
                       uint32_t depth)
{
    if (node->type != YAML_SEQUENCE_NODE) {
        return read_mapping(reading, section, node, depth);
    }
    for (const yaml_node_item_t *item = node->data.sequence.items.top;
         item > node->data.sequence.items.start; item--) {
        if (!read_mapping(reading, section,
                          yaml_document_get_node(&reading->document, item[-1]), depth)) {
            return false;
        }
    }
    return true;
}

// NOLINTNEXTLINE(misc-no-recursion): likewise
static bool read_mapping(struct reading *reading,
                         const struct section *section,
                         const yaml_node_t *node,
                         uint32_t depth)
{
    if (depth > DEPTH_MAX || ++reading->steps > STEPS_MAX) {
        return refuse(reading, node, "", "the file has too many merges (<<)");
    }
    if (node->type != YAML_MAPPING_NODE) {
        return is_null(node) || refuse(reading, node, section->key,
                                       "expected lines of the form \"key: value\"");
    }
    for (int round = 0; round < 2;
         round++) { // the mapping's own keys override merged ones
        for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
             pair < node->data.mapping.pairs.top; pair++) {
            bool is_merge = is_plain_word(
                yaml_document_get_node(&reading->document, pair->key), "<<");
            const yaml_node_t *value =
                yaml_document_get_node(&reading->document, pair->value);
            if (is_merge ? round == 0 && !read_merge(reading, section, value, depth + 1)
                         : round == 1 && !read_pair(reading, section, pair, depth)) {
                return false;
            }
        }
    }
    return true;
}

/* ---- the text ---- */

static void open_parser(yaml_parser_t *parser, struct cs_view text)
{
    if (yaml_parser_initialize(parser) == 0) {
        alloc_fail();
    }
    yaml_parser_set_input_string(parser, text.bytes > 0 ? text.data : (const uint8_t *)"",
                                 text.bytes);
}

static bool
refuse_syntax(const yaml_parser_t *parser, struct cs_view text, struct error *out_error)
{
    size_t line = parser->problem_mark.line + 1;
    bool is_encoding = parser->error == YAML_READER_ERROR; // it has only an offset
    for (size_t i = 0; is_encoding && i < parser->problem_offset && i < text.bytes; i++) {
        line += text.data[i] == '\n' ? 1 : 0;
    }
    return error_set(out_error, "%zu: this is not YAML: %s%s", line,
                     parser->problem != nullptr ? parser->problem : "out of memory",
                     is_encoding ? "; save the file as UTF-8"
                                 : "; check quotes, and indent with spaces");
}

struct shape {
    uint32_t depth;
    uint32_t anchors;
    uint32_t documents;
};

// Returns the problem, or NULL.
static const char *count_event(const yaml_event_t *event, struct shape *shape)
{
    bool has_content = false;
    if (event->type == YAML_DOCUMENT_START_EVENT) {
        shape->documents++;
    } else if (event->type == YAML_SCALAR_EVENT) {
        shape->anchors += event->data.scalar.anchor != nullptr;
        has_content = event->data.scalar.length > 0;
    } else if (event->type == YAML_SEQUENCE_START_EVENT) {
        shape->anchors += event->data.sequence_start.anchor != nullptr;
        shape->depth++;
    } else if (event->type == YAML_MAPPING_START_EVENT) {
        shape->anchors += event->data.mapping_start.anchor != nullptr;
        shape->depth++;
    } else if (event->type == YAML_SEQUENCE_END_EVENT ||
               event->type == YAML_MAPPING_END_EVENT) {
        shape->depth--;
    }
    if (has_content && shape->documents > 1) {
        return "settings after a second --- would be ignored; remove that line, or them";
    }
    return shape->depth > DEPTH_MAX       ? "the values are nested too deeply"
           : shape->anchors > ANCHORS_MAX ? "the file has too many anchors"
                                          : nullptr;
}

static bool check_shape(struct cs_view text, struct error *out_error)
{
    yaml_parser_t parser;
    struct shape shape = {};
    open_parser(&parser, text);
    bool is_good = true;
    for (bool is_over = false; is_good && !is_over;) {
        yaml_event_t event;
        if (yaml_parser_parse(&parser, &event) == 0) {
            is_good = refuse_syntax(&parser, text, out_error);
            break;
        }
        const char *problem = count_event(&event, &shape);
        is_good = problem == nullptr ||
                  error_set(out_error, "%zu: %s", event.start_mark.line + 1, problem);
        is_over = event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    return is_good;
}

bool as_etcd_read_yaml(struct cs_view text,
                       struct as_etcd_raw_settings *raw,
                       struct error *out_error)
{
    if (!check_shape(text, out_error)) {
        return false;
    }
    yaml_parser_t parser;
    struct reading reading = {.raw = raw, .error = out_error};
    open_parser(&parser, text);
    bool is_good = yaml_parser_load(&parser, &reading.document) != 0 ||
                   refuse_syntax(&parser, text, out_error);
    if (is_good) {
        const yaml_node_t *root = yaml_document_get_root_node(&reading.document);
        is_good = root == nullptr || read_mapping(&reading, &TOP, root, 0);
        yaml_document_delete(&reading.document);
    }
    yaml_parser_delete(&parser);
    return is_good;
}
