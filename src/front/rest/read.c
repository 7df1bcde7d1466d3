// read.c - GET and HEAD of a key, or of all keys with a prefix (a path that ends in '/').
#include "base/clock.h"
#include "base/text.h"
#include "front/rest/endpoints.h"
#include "front/rest/paths.h"
#include "protocol/wire/response_json.h"

enum http_step read_serve_key(struct exchange *exchange)
{
    struct request request = serve_request_of(exchange);
    struct response response;
    const struct tags *if_match = &exchange->options.if_match;
    const struct tags *if_none_match = &exchange->options.if_none_match;
    if (request.wait_ms > 0 && if_none_match->count > 0) {
        request.has_unless_revision = true;
        request.unless_revision = if_none_match->revisions[0];
    }
    if (if_match->count > 0) {
        request.wait_ms = 0; // a key never returns to an old revision
    }
    const enum http_step step = serve_call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_label(exchange, &response);
    if (response_is_result(response.result.status) && if_match->are_given &&
        !tags_match(if_match, response.result.item_revision)) {
        return serve_refuse_condition(exchange, response.result.item_revision);
    }
    if (response.result.status != CS_OK && response.result.status != CS_NOT_MODIFIED) {
        return serve_refuse(exchange, &response);
    }
    if (tags_match(if_none_match, response.result.item_revision)) {
        exchange->reply.status = status_http(CS_NOT_MODIFIED);
    } else {
        serve_put_body(exchange, CONTENT_VALUE, response.result.value);
    }
    return HTTP_STEP_DONE;
}

enum http_step read_serve_waiters(struct exchange *exchange)
{
    struct request request = serve_request_of(exchange);
    struct response response;
    const enum http_step step = serve_call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    if (response.result.status != CS_OK) {
        return serve_refuse(exchange, &response);
    }
    serve_put_body(exchange, CONTENT_JSON, response.result.value);
    return HTTP_STEP_DONE;
}

enum http_step read_call(struct exchange *exchange,
                         struct request *request,
                         struct response *out_response)
{
    const enum http_step step = serve_call(exchange, request, out_response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    enum cs_status status = out_response->result.status;
    serve_label(exchange, out_response);
    return status == CS_OK || (status == CS_NOT_MODIFIED && request->has_unless_revision)
               ? HTTP_STEP_DONE
               : serve_refuse(exchange, out_response);
}

static struct cs_view find_last_key(struct cs_view items)
{
    struct response_item item;
    struct cs_view last = {};
    while (response_item_take(&items, &item)) {
        last = item.key;
    }
    return last;
}

// Counts the items of a list. Groups of keys take a call for each page.
static enum http_step count_items(struct exchange *exchange, struct request *request)
{
    struct options *options = &exchange->options;
    uint64_t deadline_ms = serve_deadline(exchange);
    struct cs_buffer *last = &exchange->notes;
    struct response response;
    struct listing *listing = &request->command.op.listing;
    listing->counts = listing->delimiter == 0 && !options->has_limit;
    listing->limit = listing->counts ? 1 : listing->limit;
    do {
        const enum http_step step = read_call(exchange, request, &response);
        if (step != HTTP_STEP_DONE) {
            return step;
        }
        exchange->labels.count +=
            listing->counts ? response.result.count : response.list_count;
        struct cs_view key = find_last_key(response.result.value);
        last->bytes = 0;
        buffer_append(last, key.data, key.bytes);
        listing->after = view_of_buffer(last);
        request->past = (struct past){.revision = response.revision};
        request->wait_ms = 0;
        uint64_t now_ms = clock_now_ms();
        options->request.timeout_ms = now_ms < deadline_ms ? deadline_ms - now_ms : 1;
    } while (response.has_more && !options->has_limit && !listing->counts);
    exchange->labels.has_count = true;
    serve_put_body(exchange, CONTENT_NONE, view_of(nullptr, 0));
    return HTTP_STEP_DONE;
}

static enum http_step count_keys(struct exchange *exchange, struct request *request)
{
    struct cs_buffer *body = &exchange->body;
    struct response response;
    request->command.op.listing.keys_only = true;
    request->command.op.listing.limit = 1;
    const enum http_step step = read_call(exchange, request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    exchange->labels.has_count = true;
    exchange->labels.count = response.result.count;
    body->bytes = 0;
    text_append_u64(body, response.result.count);
    text_append(body, "\n");
    serve_put_body(exchange, CONTENT_TEXT, view_of_buffer(body));
    return HTTP_STEP_DONE;
}

static bool is_for_one_page(struct cs_view option)
{
    return text_has_option(option, "after") || text_has_option(option, "after-hex") ||
           text_has_option(option, "wait") || text_has_option(option, "revision") ||
           text_has_option(option, "min-revision") ||
           text_has_option(option, "prefer-revision") || text_has_option(option, "at");
}

// Links to the same request, continued after the last key at the same revision. The path is
// rebuilt: the client's own could terminate the link, or begin with two slashes and so name another
// host.
static void link_next_page(struct exchange *exchange, const struct response *page)
{
    struct cs_buffer *next = &exchange->notes;
    const struct route *route = &exchange->route;
    struct cs_view path =
        view_of(route->key, route->key_bytes - exchange->options.prefix.bytes);
    struct cs_view query = exchange->request->query;
    struct cs_view part = {};
    bool is_plain = paths_is_plain_prefix(path);
    next->bytes = 0;
    paths_put_prefix(next, is_plain ? path : view_of(route->key, route->key_bytes));
    text_append(next, is_plain ? "?" : "&");
    while (text_take_part(&query, '&', &part)) {
        bool is_prefix =
            text_has_option(part, "prefix") || text_has_option(part, "prefix-hex");
        if (part.bytes > 0 && !is_for_one_page(part) && (is_plain || !is_prefix)) {
            paths_put_option(next, part);
            text_append(next, "&");
        }
    }
    if (exchange->options.request.consistency == REQUEST_LOCAL) {
        // Behind a load balancer the next page may come from a node that lags.
        text_format(next, "min-revision=%llu&", (unsigned long long)page->revision);
    }
    text_format(next, "revision=%llu&", (unsigned long long)page->revision);
    text_append(next, "after=");
    paths_put_value(next, find_last_key(page->result.value));
    exchange->labels.next = view_of_buffer(next);
}

static void
put_items(struct exchange *exchange, enum accept_type type, struct cs_view items)
{
    struct cs_buffer *body = &exchange->body;
    bool is_array = type == ACCEPT_JSON;
    struct response_item item;
    const char *separator = "";
    body->bytes = 0;
    text_append(body, is_array ? "[" : "");
    while (response_item_take(&items, &item)) {
        text_append(body, separator);
        if (type != ACCEPT_TEXT) {
            response_json_put_item(body, &item);
        } else if (item.is_prefix) {
            paths_put_prefix(body, item.key);
        } else {
            paths_put_key(body, item.key);
        }
        text_append(body, is_array ? "" : "\n");
        separator = is_array ? ",\n" : "";
    }
    text_append(body, is_array ? "]\n" : "");
    serve_put_body(exchange,
                   is_array              ? CONTENT_JSON
                   : type == ACCEPT_TEXT ? CONTENT_TEXT
                                         : CONTENT_LINES,
                   view_of_buffer(body));
}

// `after` takes a line of the list, too: its path cannot be a key of a prefix without that slash.
// As a key it would precede the whole list, and a client that steps through it would never advance.
static bool read_after(struct exchange *exchange, struct operation *list)
{
    const struct key_range range = {list->key, list->end};
    const struct cs_view after = list->listing.after;
    if (!view_begins_with(after, view_of_text("/")) || range_has(range, after)) {
        return true;
    }
    size_t skipped =
        view_begins_with(after, view_of_text("/-/kv/")) ? strlen("/-/kv/") : 1;
    const struct cs_view key = view_of(after.data + skipped, after.bytes - skipped);
    if (range_has(range, key)) {
        list->listing.after = key;
        return true;
    }
    return view_begins_with(range.key, view_of_text("/")) ||
           refuse(&exchange->refusal, CS_MALFORMED,
                  "the option after is a path outside this list: give a key, or a listed "
                  "path without encoding it again");
}

enum http_step read_serve_list(struct exchange *exchange)
{
    enum accept_type type = accept_choose_list(&exchange->head.accept);
    struct response response;
    if (!serve_add_prefix(exchange)) {
        return HTTP_STEP_FAILED;
    }
    struct request request = serve_request_of(exchange);
    if (!read_after(exchange, &request.command.op)) {
        return HTTP_STEP_FAILED;
    }
    request.command.op.listing.keys_only =
        type == ACCEPT_TEXT || exchange->request->is_head;
    request.wants_leases = !request.command.op.listing.keys_only; // an import needs them
    request.wants_users = request.wants_leases;
    if (request.command.op.listing.counts) {
        return count_keys(exchange, &request);
    }
    if (exchange->request->is_head) {
        return count_items(exchange, &request);
    }
    const enum http_step step = read_call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    if (response.has_more) {
        link_next_page(exchange, &response);
    }
    put_items(exchange, type, response.result.value);
    return HTTP_STEP_DONE;
}
