// openapi.json against the router, the option parser and the tables, in both directions.
// tests/system/http/openapi.py checks its schemas against real responses.
#include "base/level.h"
#include "base/text.h"
#include "front/rest/json_request.h"
#include "protocol/api/options.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define DOCUMENT "src/front/rest/openapi.json" // tests run at the top of the repository

enum { TEXT_BYTES = 128 };

struct text {
    char text[TEXT_BYTES];
};

static const char *const METHODS[][2] = {{"get", "GET"},       {"head", "HEAD"},
                                         {"put", "PUT"},       {"post", "POST"},
                                         {"delete", "DELETE"}, {"patch", "PATCH"}};

static const bool HAS_HTTP[OP_NUMBERS] = {
#define COLUMN_HTTP(method, targets, selector) true
#define COLUMN_NO_HTTP                         false
#define X(NAME, name, number, level, kind, right, takes, returns, state, http, ...)      \
    [OP_##NAME] = COLUMN_##http,
    OPS(X)
#undef X
#undef COLUMN_HTTP
#undef COLUMN_NO_HTTP
};

static const char *const QUERY_NAMES[OPTION_COUNT] = {
#define COLUMN_HTTP(name, header, takes) name
#define COLUMN_NO_HTTP                   nullptr
#define X(NAME, word, takes, form, min, max, storage, http, cli)                         \
    [OPTION_##NAME] = COLUMN_##http,
    REQUEST_OPTIONS(X)
#undef X
};

static json_t *document;
static struct route route;
static struct head head;
static struct options options;
static struct refusal refusal;

/* ---- the document ---- */

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != nullptr ? text : "";
}

static json_t *components(const char *kind)
{
    return json_object_get(json_object_get(document, "components"), kind);
}

static json_t *properties(const char *schema)
{
    return json_object_get(json_object_get(components("schemas"), schema), "properties");
}

static bool is_in(const json_t *parameter, const char *place)
{
    return strcmp(text_of(parameter, "in"), place) == 0;
}

// Its name in the query, or "".
static const char *query_name(const json_t *parameter)
{
    return text_of(parameter, is_in(parameter, "query") ? "name" : "x-query");
}

static struct text example_of(const json_t *parameter)
{
    struct text out = {""};
    const json_t *value = json_object_get(parameter, "x-example");
    value = value != nullptr ? value : json_object_get(parameter, "example");
    if (json_is_integer(value)) {
        (void)snprintf(out.text, TEXT_BYTES, "%lld", json_integer_value(value));
    } else if (json_is_string(value)) {
        (void)snprintf(out.text, TEXT_BYTES, "%s", json_string_value(value));
    }
    return out;
}

// Whether a path or an operation refers to that member of components/parameters.
static bool lists(const json_t *owner, const char *component)
{
    const json_t *parameters = json_object_get(owner, "parameters");
    for (size_t i = 0; i < json_array_size(parameters); i++) {
        const char *last = strrchr(text_of(json_array_get(parameters, i), "$ref"), '/');
        if (last != nullptr && strcmp(last + 1, component) == 0) {
            return true;
        }
    }
    return false;
}

static void expect_query_option(const char *name)
{
    const char *component = nullptr;
    json_t *parameter = nullptr;
    json_object_foreach(components("parameters"), component, parameter)
    {
        if (strcmp(query_name(parameter), name) == 0) {
            return;
        }
    }
    fail_msg("%s lacks the option %s", DOCUMENT, name);
}

/* ---- the code ---- */

// The braces of a path's template stay in the key, unless that must be hexadecimal.
static bool find_route(const char *method, const char *path, const char *query)
{
    path = strcmp(path, "/-/hex/{hex}") == 0 ? "/-/hex/6b" : path;
    memset(&refusal, 0, sizeof refusal);
    return route_find(view_of_text(method), view_of_text(path), view_of_text(query),
                      &route, &refusal);
}

static void read_header(const char *name, const char *value)
{
    const struct http_field field = {view_of_text(name), view_of_text(value)};
    const struct http_request request = {.fields = &field,
                                         .field_count = name != nullptr ? 1 : 0};
    memset(&head, 0, sizeof head);
    assert_true(head_read(&request, &head, &refusal));
}

// The shortest query that selects the route's operation.
static struct text least_query(void)
{
    struct text out = {""};
    const char *selector = route_selector(route.operation);
    if (route.kind == ROUTE_JSON) {
        return out;
    }
    (void)snprintf(out.text, TEXT_BYTES, "%s%s%s", selector != nullptr ? selector : "",
                   op_takes(route.operation, TAKES_AMOUNT) ? "=1" : "",
                   route.kind == ROUTE_LEADER ? "to=n1" : "");
    return out;
}

// Whether the route's operation takes the parameter, with its example as the value.
static bool route_takes(const json_t *parameter)
{
    const char *name = text_of(parameter, "name");
    const struct text value = example_of(parameter);
    const struct text least = least_query();
    char query[3 * TEXT_BYTES];
    if (text_has_option(view_of_text(least.text), name)) {
        return true;
    }
    read_header(is_in(parameter, "header") ? name : nullptr, value.text);
    (void)snprintf(query, sizeof query, is_in(parameter, "header") ? "%s" : "%s&%s=%s",
                   least.text, name, value.text);
    // Other operations than a watch ignore Last-Event-ID.
    return options_read(&route, &head, view_of_text(query), &options, &refusal) &&
           (head.fields[HEAD_LAST_EVENT_ID].data == nullptr ||
            options.request.watching.has_since);
}

// Whether any operation of this method and path takes the parameter. NULL: whether there is one.
static bool is_served(const char *method, const char *path, const json_t *parameter)
{
    for (uint32_t operation = 0; operation < OP_NUMBERS; operation++) {
        if (find_route(method, path, route_selector(operation)) &&
            (parameter == nullptr || route_takes(parameter))) {
            return true;
        }
    }
    return false;
}

// Calls `expect` with each name of the list that ends the message of the refusal.
static void expect_each_named(const char *after, void (*expect)(const char *))
{
    const struct refusal copy = refusal;
    const char *rest = strstr(copy.detail, after);
    struct text name;
    int bytes = 0;
    int count = 0;
    assert_non_null(rest);
    assert_true(strlen(copy.detail) + 1 < sizeof copy.detail); // it is not truncated
    for (rest += strlen(after); sscanf(rest, "%*[, ]%99[^,]%n", name.text, &bytes) == 1;
         rest += bytes) {
        expect(name.text);
        count++;
    }
    assert_true(count > 5);
}

/* ---- paths and operations ---- */

// The router writes a variable part in capitals, and the document in braces or with each value.
static void expect_page(const char *page)
{
    size_t bytes = strcspn(page, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    const char *path = nullptr;
    json_t *item = nullptr;
    json_object_foreach(json_object_get(document, "paths"), path, item)
    {
        if (strncmp(path, page, bytes) == 0 &&
            (path[bytes] != '\0') == (page[bytes] != '\0')) {
            return;
        }
    }
    fail_msg("%s lacks the path %s", DOCUMENT, page);
}

static void every_page_is_described(void **state)
{
    (void)state;
    assert_false(find_route("GET", "/-/none", ""));
    expect_each_named("it has", expect_page);
}

static void expect_parameters(const char *path,
                              const json_t *item,
                              const char *method,
                              const json_t *operation)
{
    const char *component = nullptr;
    json_t *parameter = nullptr;
    json_object_foreach(components("parameters"), component, parameter)
    {
        bool is_listed = lists(item, component) || lists(operation, component);
        // Generated clients cannot have two arguments with one name.
        bool is_shadowed = strcmp(component, "prefix") == 0 && lists(item, "path-prefix");
        if (!is_in(parameter, "path") && !is_shadowed &&
            is_listed != is_served(method, path, parameter)) {
            fail_msg("%s %s: %s %s", method, path, component,
                     is_listed ? "is described, but refused" : "is not described");
        }
    }
}

static void expect_known_statuses(const json_t *operation)
{
    const char *code = nullptr;
    json_t *response = nullptr;
    json_object_foreach(json_object_get(operation, "responses"), code, response)
    {
        uint64_t http = 0;
        // Only the redirect to the web page has no row.
        bool is_known = text_parse_u64(view_of_text(code), &http)
                            ? http == 302
                            : strcmp(code, "default") == 0;
        for (enum cs_status status = 0; status < CS_STATUS_COUNT; status++) {
            is_known = is_known || (uint64_t)status_http(status) == http;
        }
        if (!is_known) {
            fail_msg("%s never returns %s", text_of(operation, "operationId"), code);
        }
    }
}

static void expect_methods(const char *path, const json_t *item)
{
    for (size_t i = 0; i < sizeof METHODS / sizeof *METHODS; i++) {
        const json_t *operation = json_object_get(item, METHODS[i][0]);
        const char *method = METHODS[i][1];
        // The introduction says this once for all pages.
        bool is_implied = strcmp(method, "HEAD") == 0 &&
                          route_is_server(view_of_text(path)) &&
                          json_object_get(item, "get") != nullptr;
        if ((operation != nullptr || is_implied) != is_served(method, path, nullptr)) {
            fail_msg("%s %s is either served or described, not both", method, path);
        }
        if (operation != nullptr) {
            expect_parameters(path, item, method, operation);
            expect_known_statuses(operation);
        }
    }
}

static void each_path_has_the_methods_and_options_that_it_takes(void **state)
{
    (void)state;
    const char *path = nullptr;
    json_t *item = nullptr;
    json_object_foreach(json_object_get(document, "paths"), path, item)
    {
        assert_true(find_route("OPTIONS", path, ""));
        expect_methods(path, item);
    }
}

static bool is_reached(uint32_t operation)
{
    const char *path = nullptr;
    json_t *item = nullptr;
    json_object_foreach(json_object_get(document, "paths"), path, item)
    {
        for (size_t i = 0; i < sizeof METHODS / sizeof *METHODS; i++) {
            if (json_object_get(item, METHODS[i][0]) != nullptr &&
                find_route(METHODS[i][1], path, route_selector(operation)) &&
                route.operation == operation) {
                return true;
            }
        }
    }
    return false;
}

static void every_operation_with_an_http_column_is_described(void **state)
{
    (void)state;
    const json_t *steps = json_object_get(components("schemas"), "Operation");
    for (uint32_t operation = 0; operation < OP_NUMBERS; operation++) {
        const struct op_row *row = op_row_of(operation);
        struct text step;
        if (!op_exists(operation)) {
            continue;
        }
        if (HAS_HTTP[operation] != is_reached(operation)) {
            fail_msg("%s is either served or described, not both", row->word);
        }
        (void)snprintf(step.text, TEXT_BYTES, "[\"%s\",", row->word);
        if (op_is_step(operation) !=
            (strstr(text_of(steps, "description"), step.text) != nullptr)) {
            fail_msg("the schema Operation is wrong about %s", row->word);
        }
    }
}

/* ---- options ---- */

static void every_query_option_is_described(void **state)
{
    (void)state;
    for (size_t id = 0; id < OPTION_COUNT; id++) {
        if (QUERY_NAMES[id] != nullptr) {
            expect_query_option(QUERY_NAMES[id]);
        }
    }
    // The message names the selectors, and the options that only HTTP has.
    read_header(nullptr, nullptr);
    assert_true(find_route("GET", "/k", ""));
    assert_false(options_read(&route, &head, view_of_text("none"), &options, &refusal));
    expect_each_named("the options are", expect_query_option);
}

// With the tests above, this finds a parameter that the code does not have.
static void every_parameter_is_used(void **state)
{
    (void)state;
    char *paths = json_dumps(json_object_get(document, "paths"), JSON_COMPACT);
    const char *component = nullptr;
    json_t *parameter = nullptr;
    assert_non_null(paths);
    json_object_foreach(components("parameters"), component, parameter)
    {
        struct text reference;
        (void)snprintf(reference.text, TEXT_BYTES, "/parameters/%s\"", component);
        if (strstr(paths, reference.text) == nullptr) {
            fail_msg("no operation takes %s", component);
        }
    }
    free(paths);
}

static void every_header_is_described_with_its_query_form(void **state)
{
    (void)state;
    // These are no options: HTTP, browsers and proxies define them.
    bool is_described[HEAD_FIELDS] = {
        [HEAD_HOST] = true,           [HEAD_ACCEPT] = true,
        [HEAD_CONTENT_RANGE] = true,  [HEAD_IF_UNMODIFIED_SINCE] = true,
        [HEAD_SEC_FETCH_MODE] = true, [HEAD_X_FORWARDED_PREFIX] = true,
        [HEAD_AUTHORIZATION] = true,  [HEAD_COOKIE] = true};
    const char *component = nullptr;
    json_t *parameter = nullptr;
    assert_true(find_route("GET", "/k", ""));
    json_object_foreach(components("parameters"), component, parameter)
    {
        if (!is_in(parameter, "header")) {
            continue;
        }
        size_t field = 0;
        read_header(text_of(parameter, "name"), "1");
        while (field < HEAD_FIELDS && head.fields[field].data == nullptr) {
            field++;
        }
        assert_in_range(field, 0, HEAD_FIELDS - 1);
        is_described[field % HEAD_FIELDS] = true;
        struct cs_view query = view_of_text(query_name(parameter));
        if (query.bytes > 0) {
            assert_false(options_read(&route, &head, query, &options, &refusal));
            assert_non_null(strstr(refusal.detail, "is given twice"));
        }
    }
    for (size_t field = 0; field < HEAD_FIELDS; field++) {
        assert_true(is_described[field]);
    }
}

static void the_options_of_a_step_are_described(void **state)
{
    (void)state;
    const json_t *described = properties("OperationOptions");
    size_t count = 0;
    for (enum option_id id = 0; id < OPTION_COUNT; id++) {
        const char *word = option_row_of(id)->word;
        bool applies = false;
        for (uint32_t operation = 0; operation < OP_NUMBERS; operation++) {
            applies = applies ||
                      (op_is_step(operation) && option_applies_to_step(id, operation));
        }
        if (applies && json_object_get(described, word) == nullptr) {
            fail_msg("the schema OperationOptions lacks %s", word);
        }
        count += applies ? 1 : 0;
    }
    assert_int_equal(json_object_size(described), count);
}

/* ---- the JSON form ---- */

static const char *request_schema_of(const json_t *item)
{
    const json_t *body = json_object_get(json_object_get(item, "post"), "requestBody");
    const json_t *type =
        json_object_get(json_object_get(body, "content"), "application/json");
    return strrchr(text_of(json_object_get(type, "schema"), "$ref"), '/') + 1;
}

// The refusal of an unknown field lists all that the verb has.
static void expect_fields(const char *path, const json_t *described)
{
    struct cs_buffer storage = {};
    struct cs_view name = {};
    size_t count = 0;
    assert_false(json_request_read(view_of_text("{\"none\":1}"), &storage, &route,
                                   &options, &refusal));
    buffer_fini(&storage);
    struct cs_view names = view_of_text(strstr(refusal.detail, " are ") + strlen(" are"));
    for (; text_take_part(&names, ',', &name); count++) {
        struct text field;
        (void)snprintf(field.text, TEXT_BYTES, "%.*s", (int)name.bytes - 1,
                       (const char *)name.data + 1);
        if (json_object_get(described, field.text) == nullptr) {
            fail_msg("the schema of %s lacks %s", path, field.text);
        }
    }
    assert_int_equal(json_object_size(described), count);
}

static void each_verb_has_the_fields_that_it_takes(void **state)
{
    (void)state;
    const char *path = nullptr;
    json_t *item = nullptr;
    json_object_foreach(json_object_get(document, "paths"), path, item)
    {
        if (find_route("POST", path, "") && route.kind == ROUTE_JSON) {
            expect_fields(path, properties(request_schema_of(item)));
        }
    }
}

// README.md gives the reasons.
static void generators_are_led_to_the_json_form(void **state)
{
    (void)state;
    const char *path = nullptr;
    json_t *item = nullptr;
    json_object_foreach(json_object_get(document, "paths"), path, item)
    {
        const char *method = nullptr;
        json_t *operation = nullptr;
        json_object_foreach(item, method, operation)
        {
            const json_t *tag = json_array_get(json_object_get(operation, "tags"), 0);
            assert_true(tag == nullptr || route_is_server(view_of_text(path)) ||
                        strcmp(json_string_value(tag), "raw") == 0);
        }
    }
    assert_null(json_object_get(document, "servers"));
    assert_int_equal(json_object_size(components("securitySchemes")), 1);
}

/* ---- errors and the version ---- */

static bool has_text(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (strcmp(json_string_value(json_array_get(array, i)), text) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_explained(enum cs_status status)
{
    struct text phrase;
    const char *component = nullptr;
    json_t *response = nullptr;
    (void)snprintf(phrase.text, TEXT_BYTES, "%d `%s`", status_http(status),
                   status_word(status));
    json_object_foreach(components("responses"), component, response)
    {
        if (strstr(text_of(response, "description"), phrase.text) != nullptr) {
            return true;
        }
    }
    return false;
}

static void every_error_code_is_described_with_its_http_status(void **state)
{
    (void)state;
    const json_t *codes =
        json_object_get(json_object_get(properties("Problem"), "code"), "enum");
    size_t count = 0;
    for (enum cs_status status = 0; status < CS_STATUS_COUNT; status++) {
        // HTTP has no sessions.
        bool is_sent = status_http(status) >= 400 && status != CS_SESSION_EXPIRED &&
                       status != CS_SESSION_STALE;
        if (is_sent != has_text(codes, status_word(status)) ||
            is_sent != is_explained(status)) {
            fail_msg("the schema Problem or the responses are wrong about %d `%s`",
                     status_http(status), status_word(status));
        }
        count += is_sent ? 1 : 0;
    }
    assert_int_equal(json_array_size(codes), count);
}

static void the_version_is_the_release(void **state)
{
    (void)state;
    assert_string_equal(text_of(json_object_get(document, "info"), "version"),
                        RELEASE_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_page_is_described),
        cmocka_unit_test(each_path_has_the_methods_and_options_that_it_takes),
        cmocka_unit_test(every_operation_with_an_http_column_is_described),
        cmocka_unit_test(every_query_option_is_described),
        cmocka_unit_test(every_parameter_is_used),
        cmocka_unit_test(every_header_is_described_with_its_query_form),
        cmocka_unit_test(the_options_of_a_step_are_described),
        cmocka_unit_test(each_verb_has_the_fields_that_it_takes),
        cmocka_unit_test(generators_are_led_to_the_json_form),
        cmocka_unit_test(every_error_code_is_described_with_its_http_status),
        cmocka_unit_test(the_version_is_the_release),
    };
    json_error_t error;
    document = json_load_file(DOCUMENT, JSON_REJECT_DUPLICATES, &error);
    if (document == nullptr) {
        (void)fprintf(stderr, "%s:%d: %s\n", DOCUMENT, error.line, error.text);
        return 1;
    }
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    json_decref(document);
    return failed;
}
