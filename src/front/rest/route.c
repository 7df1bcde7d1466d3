#include "front/rest/route.h"

#include "base/error.h"
#include "base/hex.h"
#include "base/text.h"

#define KEY_METHODS    "GET, HEAD, PUT, POST, DELETE, OPTIONS"
#define PREFIX_METHODS "GET, HEAD, POST, DELETE, OPTIONS"
#define ROOT_METHODS   "GET, HEAD, DELETE, OPTIONS"
#define SERVER_METHODS "GET, HEAD, OPTIONS"
#define POST_METHODS   "POST, OPTIONS"
#define TOKEN_METHODS  "PUT, POST, PATCH, DELETE, OPTIONS"
#define MEMBER_METHODS "DELETE, OPTIONS"
#define MEMBERS_PREFIX "/-/members/"
#define SERVER_PREFIX  "/-/"
#define KEY_PREFIX     "/-/kv/"
#define HEX_PREFIX     "/-/hex/"
#define JSON_PREFIX    "/-/json/"
#define TOKENS_PREFIX  "/-/tokens/"
#define UI_PREFIX      "/-/ui/"

static const struct rule {
    const char *method;   // NULL: the operation is not offered
    uint32_t targets;     // enum op_target
    const char *selector; // a query parameter that must be present; NULL: none
} RULES[OP_NUMBERS] = {
#define COLUMN_HTTP(method, targets, selector) method, targets, selector
#define COLUMN_NO_HTTP                         nullptr, 0, nullptr
#define X(NAME, name, number, level, kind, right, takes, returns, state, http, ...)      \
    [OP_##NAME] = {COLUMN_##http},
    OPS(X)
#undef X
};

static const struct {
    const char *path;
    enum route_kind kind;
    enum op operation;
} PAGES[] = {
    {"/-/status", ROUTE_STATUS, OP_STATUS},
    {"/-/live", ROUTE_LIVE, OP_READY},
    {"/-/ready", ROUTE_READY, OP_READY},
    {"/-/version", ROUTE_VERSION, OP_STATUS},
    {"/-/metrics", ROUTE_METRICS, OP_METRICS},
    {"/-/limits", ROUTE_LIMITS, OP_STATUS},
    {"/-/members", ROUTE_REPORT, OP_MEMBERS},
    {"/-/activity", ROUTE_REPORT, OP_ACTIVITY},
    {"/-/leader", ROUTE_LEADER, OP_LEADER},
    {"/-/snapshot", ROUTE_SNAPSHOT, OP_SNAPSHOT},
    {"/-/txn", ROUTE_TXN, OP_TXN},
    {"/-/undo", ROUTE_UNDO, OP_UNDO},
    {"/-/tokens", ROUTE_REPORT, OP_TOKENS},
    {"/-/whoami", ROUTE_REPORT, OP_WHOAMI},
    {"/-/callers", ROUTE_REPORT, OP_CALLERS},
    {"/-/brake", ROUTE_REPORT, OP_BRAKE},
    {"/-/call", ROUTE_CALL, OP_STATUS},
    {"/-/ui", ROUTE_REDIRECT, OP_STATUS},
};

static const struct {
    const char *word;
    enum op operation;
    enum route_lock lock;
} VERBS[] = {
    {"get", OP_GET, ROUTE_NO_LOCK},          {"put", OP_PUT, ROUTE_NO_LOCK},
    {"delete", OP_DELETE, ROUTE_NO_LOCK},    {"touch", OP_TOUCH, ROUTE_NO_LOCK},
    {"incr", OP_INCR, ROUTE_NO_LOCK},        {"list", OP_LIST, ROUTE_NO_LOCK},
    {"add", OP_ADD, ROUTE_NO_LOCK},          {"clear", OP_CLEAR, ROUTE_NO_LOCK},
    {"lock", OP_PUT, ROUTE_TAKES_LOCK},      {"renew", OP_TOUCH, ROUTE_HOLDS_LOCK},
    {"unlock", OP_DELETE, ROUTE_HOLDS_LOCK},
};

enum {
    VERB_COUNT = sizeof VERBS / sizeof VERBS[0],
    PAGE_COUNT = sizeof PAGES / sizeof PAGES[0],
};

const char *route_selector(uint32_t operation)
{
    return RULES[operation].selector;
}

static bool has_prefix(struct cs_view path, const char *prefix)
{
    return view_begins_with(path, view_of_text(prefix));
}

// The path must have that prefix.
static struct cs_view after(struct cs_view path, const char *prefix)
{
    return view_of(path.data + strlen(prefix), path.bytes - strlen(prefix));
}

/* ---- paths ---- */

static bool refuse_page(struct cs_view path, struct refusal *refusal)
{
    char shown[TEXT_SHOWN_BYTES];
    struct error pages = {};
    text_show(path, shown);
    for (size_t i = 0; i < PAGE_COUNT; i++) {
        error_add(&pages, ", %s", PAGES[i].path);
    }
    return refuse(refusal, CS_NOT_FOUND,
                  "this release has no %s: it has /-/kv/KEY%s, " TOKENS_PREFIX
                  "NAME, " MEMBERS_PREFIX "NAME, " HEX_PREFIX "KEY, " JSON_PREFIX
                  "VERB, /-/openapi.json",
                  shown, pages.text);
}

static bool find_asset(struct cs_view path, struct route *route)
{
    path = view_is_text(path, UI_PREFIX) ? view_of_text(UI_PREFIX "index.html") : path;
    for (const struct asset *asset = assets; asset->path != nullptr; asset++) {
        if (view_is_text(path, asset->path)) {
            route->kind = ROUTE_ASSET;
            route->allow = SERVER_METHODS;
            route->asset = asset;
            return true;
        }
    }
    return false;
}

static bool find_page(struct cs_view path, struct route *route, struct refusal *refusal)
{
    for (size_t i = 0; i < PAGE_COUNT; i++) {
        if (view_is_text(path, PAGES[i].path)) {
            route->kind = PAGES[i].kind;
            route->operation = PAGES[i].operation;
            bool is_post = route->kind == ROUTE_CALL ||
                           strcmp(RULES[route->operation].method, "POST") == 0;
            route->allow = is_post ? POST_METHODS : SERVER_METHODS;
            return true;
        }
    }
    return find_asset(path, route) || refuse_page(path, refusal);
}

static bool check_key(const struct route *route, struct refusal *refusal)
{
    if (route->key_bytes == 0 && route->kind == ROUTE_KEY) {
        return refuse(refusal, CS_MALFORMED, "the key is empty: a key has 1 to %d bytes",
                      LIMIT_KEY_BYTES);
    }
    if (route->key_bytes > LIMIT_KEY_BYTES) {
        refusal->limit = LIMIT_KEY_BYTES;
        refusal->actual = route->key_bytes;
        return refuse(refusal, CS_KEY_TOO_LONG,
                      "the key has %zu bytes, more than the limit of %d",
                      route->key_bytes, LIMIT_KEY_BYTES);
    }
    return true;
}

static bool
decode_key(struct cs_view encoded, struct route *route, struct refusal *refusal)
{
    if (!text_decode_percent(encoded, route->key, sizeof(route->key),
                             &route->key_bytes)) {
        return refuse(refusal, CS_MALFORMED,
                      "the path has a '%%' without two hexadecimal digits after it");
    }
    return check_key(route, refusal);
}

static bool
find_hex_key(struct cs_view path, struct route *route, struct refusal *refusal)
{
    struct cs_view digits = after(path, HEX_PREFIX);
    route->kind = ROUTE_KEY;
    route->allow = KEY_METHODS;
    route->key_bytes = (digits.bytes + 1) / 2;
    return check_key(route, refusal) &&
           (hex_decode(digits, route->key, route->key_bytes) ||
            refuse(refusal, CS_MALFORMED,
                   "after " HEX_PREFIX
                   ", each byte of the key is two hexadecimal digits"));
}

static bool find_verb(struct cs_view path, struct route *route, struct refusal *refusal)
{
    struct error words = {};
    for (size_t i = 0; i < VERB_COUNT; i++) {
        if (view_is_text(after(path, JSON_PREFIX), VERBS[i].word)) {
            route->kind = ROUTE_JSON;
            route->allow = POST_METHODS;
            route->operation = VERBS[i].operation;
            route->lock = VERBS[i].lock;
            return true;
        }
    }
    for (size_t i = 0; i < VERB_COUNT; i++) {
        error_add(&words, ", %s", VERBS[i].word);
    }
    // Not 404, which a client would take for a missing key.
    return refuse(refusal, CS_MALFORMED,
                  "send the key in the body of POST " JSON_PREFIX "VERB: the verbs are%s",
                  words.text + 1);
}

static bool find_token(struct cs_view path, struct route *route, struct refusal *refusal)
{
    struct cs_view name = after(path, TOKENS_PREFIX);
    const size_t verb_bytes = strlen("/confirm"); // a child's name has a slash too
    size_t name_bytes = name.bytes >= verb_bytes ? name.bytes - verb_bytes : name.bytes;
    route->kind = ROUTE_TOKEN;
    route->allow = TOKEN_METHODS;
    if (view_is_text(view_of(name.data + name_bytes, name.bytes - name_bytes),
                     "/confirm")) {
        route->operation = OP_TOKEN_CONFIRM;
        route->allow = POST_METHODS;
        name.bytes = name_bytes;
    }
    return decode_key(name, route, refusal);
}

static bool find_member(struct cs_view path, struct route *route, struct refusal *refusal)
{
    const struct cs_view rest = after(path, MEMBERS_PREFIX);
    const uint8_t *slash = memchr(rest.data, '/', rest.bytes);
    struct cs_view name =
        view_of(rest.data, slash != nullptr ? (size_t)(slash - rest.data) : rest.bytes);
    struct cs_view verb = view_of(rest.data + name.bytes, rest.bytes - name.bytes);
    route->kind = ROUTE_MEMBER;
    route->allow = verb.bytes == 0 ? MEMBER_METHODS : POST_METHODS;
    route->operation = view_is_text(verb, "/promote")  ? OP_MEMBER_PROMOTE
                       : view_is_text(verb, "/demote") ? OP_MEMBER_DEMOTE
                                                       : OP_MEMBER_REMOVE;
    // Not 404, which a script would take for a member that is already removed.
    if (name.bytes == 0 || (verb.bytes > 0 && route->operation == OP_MEMBER_REMOVE)) {
        return refuse(refusal, CS_MALFORMED,
                      "use DELETE " MEMBERS_PREFIX "NAME, POST " MEMBERS_PREFIX
                      "NAME/promote or POST " MEMBERS_PREFIX "NAME/demote");
    }
    return decode_key(name, route, refusal);
}

// Sets kind, allow and key, and the operation of a page.
static bool find_path(struct cs_view path, struct route *route, struct refusal *refusal)
{
    bool is_any_key = has_prefix(path, KEY_PREFIX);
    if (has_prefix(path, HEX_PREFIX)) {
        return find_hex_key(path, route, refusal);
    }
    if (has_prefix(path, JSON_PREFIX)) {
        return find_verb(path, route, refusal);
    }
    if (has_prefix(path, TOKENS_PREFIX)) {
        return find_token(path, route, refusal);
    }
    if (has_prefix(path, MEMBERS_PREFIX)) {
        return find_member(path, route, refusal);
    }
    if (has_prefix(path, SERVER_PREFIX) && !is_any_key) {
        return find_page(path, route, refusal);
    }
    route->allow = KEY_METHODS;
    route->kind = ROUTE_METHODS;
    if (view_is_text(path, "*")) {
        return true;
    }
    if (path.bytes == 0 || path.data[0] != '/') {
        return refuse(refusal, CS_MALFORMED, "the path does not begin with '/'");
    }
    route->kind = ROUTE_KEY;
    if (!is_any_key && path.data[path.bytes - 1] == '/') {
        route->kind = ROUTE_PREFIX;
        route->allow = path.bytes == 1 ? ROOT_METHODS : PREFIX_METHODS;
    }
    if (!decode_key(after(path, is_any_key ? KEY_PREFIX : "/"), route, refusal)) {
        return false;
    }
    // A proxy may decode %2D, and the path would then name a page of the server.
    if (!is_any_key && route->key_bytes >= 2 && memcmp(route->key, "-/", 2) == 0) {
        return refuse(refusal, CS_MALFORMED,
                      "keys that begin with \"-/\" are reached through /-/kv/");
    }
    return true;
}

/* ---- methods ---- */

static bool
refuse_method(const struct route *route, struct cs_view method, struct refusal *refusal)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(method, shown);
    refusal->allow = route->allow;
    return refuse(refusal, CS_METHOD, "%s is not allowed on this path: use %s", shown,
                  route->allow);
}

static bool refuse_post(struct refusal *refusal)
{
    struct error selectors = {};
    for (const struct rule *rule = RULES; rule < RULES + OP_NUMBERS; rule++) {
        if ((rule->targets & ON_KEY) != 0 && strcmp(rule->method, "POST") == 0 &&
            rule != &RULES[OP_ERASE]) { // advice must not destroy data
            error_add(&selectors, "%s?%s", selectors.text[0] != '\0' ? " or " : "",
                      rule->selector);
        }
    }
    return refuse(refusal, CS_METHOD, "POST to a key needs %s: use PUT to set its value",
                  selectors.text);
}

static bool refuse_operation(const struct route *route,
                             struct cs_view method,
                             struct refusal *refusal)
{
    refusal->allow = route->allow;
    if (route->kind == ROUTE_KEY && view_is_text(method, "POST")) {
        return refuse_post(refusal);
    }
    if (route->kind == ROUTE_PREFIX && view_is_text(method, "PUT")) {
        return refuse(refusal, CS_METHOD,
                      "a path that ends in '/' is a key prefix (a key that "
                      "ends in '/' is reached through /-/kv/)");
    }
    if (view_is_text(method, "DELETE")) {
        refusal->allow = nullptr;
        return refuse(
            refusal, CS_MALFORMED,
            "this path is a key prefix: add ?recurse to delete all keys with it (a key "
            "that ends in '/' is reached through /-/kv/)");
    }
    return refuse_method(route, method, refusal);
}

// HEAD is served as a GET without the body, unless the GET has a selector.
static bool has_method(const struct rule *rule, struct cs_view method)
{
    return view_is_text(method, rule->method) ||
           (view_is_text(method, "HEAD") && rule->selector == nullptr &&
            strcmp(rule->method, "GET") == 0);
}

// Returns 0 if no rule matches. A rule with a selector takes precedence.
static uint32_t
find_operation(enum op_target target, struct cs_view method, struct cs_view query)
{
    uint32_t found = 0;
    for (uint32_t operation = 0; operation < OP_NUMBERS; operation++) {
        const struct rule *rule = &RULES[operation];
        if ((rule->targets & target) == 0 || !has_method(rule, method)) {
            continue;
        }
        if (rule->selector == nullptr) {
            found = operation;
        } else if (text_has_option(query, rule->selector)) {
            return operation;
        }
    }
    return found;
}

// A generated key must fit the limit, too.
static bool check_suffix(const struct route *route, struct refusal *refusal)
{
    size_t key_bytes = route->key_bytes + op_suffix_bytes(route->operation);
    if (key_bytes <= LIMIT_KEY_BYTES) {
        return true;
    }
    refusal->limit = LIMIT_KEY_BYTES;
    refusal->actual = key_bytes;
    return refuse(refusal, CS_KEY_TOO_LONG,
                  "the new key would have %zu bytes, more than the limit of %d",
                  key_bytes, LIMIT_KEY_BYTES);
}

static bool choose_operation(struct cs_view method,
                             struct cs_view query,
                             struct route *route,
                             struct refusal *refusal)
{
    bool is_prefix = route->kind == ROUTE_PREFIX;
    route->operation = find_operation(is_prefix ? ON_PREFIX : ON_KEY, method, query);
    if (route->operation == 0 || (route->operation == OP_ADD && route->key_bytes == 0)) {
        return refuse_operation(route, method, refusal);
    }
    return check_suffix(route, refusal);
}

// curl -d sends POST, which proxies, unlike PUT, never repeat.
static bool choose_token_operation(struct cs_view method,
                                   struct route *route,
                                   struct refusal *refusal)
{
    route->operation = has_method(&RULES[OP_TOKEN_RM], method)    ? OP_TOKEN_RM
                       : has_method(&RULES[OP_TOKEN_SET], method) ? OP_TOKEN_SET
                                                                  : OP_TOKEN_ADD;
    return route->operation != OP_TOKEN_ADD || has_method(&RULES[OP_TOKEN_ADD], method) ||
           view_is_text(method, "POST") || refuse_method(route, method, refusal);
}

bool route_find(struct cs_view method,
                struct cs_view path,
                struct cs_view query,
                struct route *out_route,
                struct refusal *refusal)
{
    out_route->operation = OP_STATUS;
    out_route->lock = ROUTE_NO_LOCK;
    out_route->key_bytes = 0;
    if (!find_path(path, out_route, refusal)) {
        return false;
    }
    if (view_is_text(method, "OPTIONS")) {
        out_route->kind = ROUTE_METHODS;
        out_route->operation = OP_STATUS;
        return true;
    }
    if (out_route->kind == ROUTE_METHODS) {
        return refuse(refusal, CS_MALFORMED, "only OPTIONS has the target *");
    }
    if (out_route->kind == ROUTE_KEY || out_route->kind == ROUTE_PREFIX) {
        return choose_operation(method, query, out_route, refusal);
    }
    if (out_route->kind == ROUTE_TOKEN && out_route->operation != OP_TOKEN_CONFIRM) {
        return choose_token_operation(method, out_route, refusal);
    }
    if (out_route->kind == ROUTE_JSON || out_route->kind == ROUTE_CALL) {
        return view_is_text(method, "POST") || refuse_method(out_route, method, refusal);
    }
    return has_method(&RULES[out_route->operation], method) ||
           refuse_method(out_route, method, refusal);
}

bool route_set_key(struct route *route, struct cs_view key, struct refusal *refusal)
{
    route->key_bytes = key.bytes;
    if (!check_key(route, refusal) || !check_suffix(route, refusal)) {
        route->key_bytes = 0;
        return false;
    }
    store_view(route->key, key);
    return true;
}

bool route_is_data(const struct route *route)
{
    return route->kind == ROUTE_KEY || route->kind == ROUTE_PREFIX ||
           route->kind == ROUTE_TXN || route->kind == ROUTE_UNDO ||
           route->kind == ROUTE_JSON;
}

bool route_is_static(const struct route *route)
{
    return route->kind == ROUTE_ASSET || route->kind == ROUTE_REDIRECT;
}

bool route_is_ui(struct cs_view path)
{
    return has_prefix(path, UI_PREFIX) || view_is_text(path, "/-/ui");
}

bool route_refuse_method(struct cs_view method, struct refusal *refusal)
{
    const struct route key = {.allow = KEY_METHODS};
    return refuse_method(&key, method, refusal);
}

bool route_is_server(struct cs_view path)
{
    return has_prefix(path, SERVER_PREFIX) && !has_prefix(path, KEY_PREFIX) &&
           !has_prefix(path, HEX_PREFIX);
}
