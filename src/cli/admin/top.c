/*
 * top.c - `consens top` shows which callers load the cluster, and `consens brake` limits the
 * request rate of one of them for a time. Any node serves both for its whole cluster.
 */
#include "base/json.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/admin/top_keys.h"
#include "cli/admin/top_view.h"
#include "cli/console.h"
#include "cli/remote/remote.h"
#include "cli/remote/sources.h"
#include "cli/remote/url.h"
#include "cli/terminal/terminal.h"
#include "client/request.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/top_json.h"

#include <poll.h>

enum { REFRESH_MS = 2000 };

struct brake_options {
    const char *duration;
};

const struct cli_option cli_brake_options[] = {
    {"for", "TIME", REMOTE_OWN(struct brake_options, duration),
     .help = "how long the brake lasts, from 1s to 24h"},
    {},
};

struct link {
    const struct remote *remote;
    consens_client_t *client;
};

/* Unlike other commands, these take etcdctl's endpoints if nothing else names the cluster. */
static int open_link(struct remote *remote, struct link *out)
{
    static char text[ENVIRONMENT_TEXT_BYTES];
    struct sources own = {};
    struct endpoints parsed;
    struct error ignored;
    sources_read(&remote->target, &own);
    const char *list = environment_read("ETCDCTL_ENDPOINTS", text);
    if (own.endpoints == nullptr && own.config == nullptr && list != nullptr &&
        sources_check_filled(&remote->target, &ignored) &&
        endpoints_parse_with(url_read_endpoint, list, &parsed, &ignored)) {
        remote->target.endpoints = list;
    }
    *out = (struct link){.remote = remote};
    return remote_connect(remote, &out->client);
}

/* `order` is the JSON of a brake, or NULL. */
static int ask(struct link *link, const char *order, json_t **out_report)
{
    consens_request_t *request = request_of(order != nullptr ? OP_BRAKE : OP_CALLERS,
                                            nullptr, 0, order, view_of_text(order).bytes);
    consens_future_t *future = consens_send(link->client, request);
    const struct consens_answer *answer = consens_future_get(future);
    int code = remote_check(link->remote, answer);
    *out_report = code == CLI_OK
                      ? in_json_load(view_of(answer->value, answer->value_bytes))
                      : nullptr;
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return code;
}

/* Names the members missing from the report, so that it does not pass for complete. False: none. */
static bool add_unreached(const json_t *report, struct cs_buffer *out)
{
    const json_t *names = json_object_get(report, "unreached");
    if (json_array_size(names) > 0) {
        text_append(out, "not reached: ");
        top_view_add_names(names, out);
        text_append(out, " (down or cut off)\n");
    }
    return json_array_size(names) > 0;
}

static void print(const struct remote *remote, const json_t *report, struct cs_view text)
{
    if (remote->is_json) {
        (void)json_dumpf(report, stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
        text = view_of_text("\n");
    }
    console_write(text.data, text.bytes);
}

/* ---- top ---- */

/* True if the view refreshes until the user ends it. A script gets a single report instead. */
static bool is_live(const struct remote *remote)
{
    return !remote->is_json && terminal_is(stdout);
}

static int show_callers(struct link *link, const char *hint)
{
    json_t *report = nullptr;
    int code = ask(link, nullptr, &report);
    if (code != CLI_OK) {
        return code;
    }
    struct cs_buffer text = {};
    text_append(&text, "callers of ");
    top_view_add_names(json_object_get(report, "nodes"), &text);
    text_append(&text, is_live(link->remote) ? hint : "\n");
    (void)add_unreached(report, &text);
    top_view_add_brakes(report, &text);
    text_append(&text, "\n");
    if (is_live(link->remote)) {
        top_view_add_table(report, &text);
        top_view_draw(view_of_buffer(&text));
    } else {
        top_view_add_callers(report, &text);
        print(link->remote, report, view_of_buffer(&text));
    }
    buffer_fini(&text);
    json_decref(report);
    return console_flush(CLI_OK);
}

int cli_run_top(struct remote *remote)
{
    struct link link;
    int code = open_link(remote, &link);
    bool has_keys = code == CLI_OK && is_live(remote) && top_keys_open();
    const char *hint = has_keys ? "; q ends\n" : "; Ctrl-C ends\n";
    code = code == CLI_OK ? show_callers(&link, hint) : code;
    // Once it runs, it outlasts the restart of a node.
    for (bool goes_on = code == CLI_OK && is_live(remote); goes_on;) {
        (void)poll(nullptr, 0, REFRESH_MS);
        code = show_callers(&link, hint);
        goes_on = code != CLI_DENIED && code != CLI_IO_ERROR;
    }
    if (has_keys) {
        top_keys_close();
    }
    consens_client_destroy(&link.client);
    return code;
}

/* ---- brake ---- */

/*
 * Turns the arguments into the JSON of a brake request, with a final NUL. It applies the node's own
 * parser, so that a mistake is a usage error before anything is sent.
 */
static bool
write_order(const struct remote *remote, struct cs_buffer *out, struct error *why)
{
    const struct brake_options *options = remote->own;
    const struct cli_arguments given = remote->arguments;
    const struct value_rule rates = {VALUE_COUNT, .max = BRAKE_RATE_MAX};
    const struct value_rule times = {VALUE_DURATION, 1000,
                                     .max = BRAKE_SECONDS_MAX * 1000ull};
    struct value rate = {};
    struct value duration = {};
    if (given.count != 2 ||
        (strcmp(given.values[1], "off") == 0) != (options->duration == nullptr)) {
        return error_set(why,
                         "expected CALLER RATE --for TIME, such as ci 10 --for 15m; or "
                         "CALLER off. \"consens top\" lists callers and brakes");
    }
    if (options->duration != nullptr &&
        (!value_parse(&rates, given.values[1], &rate, why) ||
         !value_parse(&times, options->duration, &duration, why))) {
        return false;
    }
    struct json json = json_open_line(out);
    json_put_text(&json, "caller", given.values[0]);
    json_put_u64(&json, "rate", rate.number);
    json_put_u64(&json, "seconds", (duration.number + 999) / 1000);
    json_close_object(&json);
    struct brake_order order;
    bool is_valid = brake_order_read(view_of_buffer(out), &order, why);
    buffer_append(out, "", 1);
    return is_valid || error_set(why, "the caller must be USER, ADDRESS or USER@ADDRESS, "
                                      "without a port or a netmask");
}

/* Returns CLI_UNKNOWN if a member was not reached, because it may not have got the change. */
static int show_brakes(const struct remote *remote, const json_t *report)
{
    struct cs_buffer text = {};
    top_view_add_brakes(report, &text);
    if (text.bytes == 0) {
        text_append(&text, "no brake is set on ");
        top_view_add_names(json_object_get(report, "nodes"), &text);
        text_append(&text, "\n");
    }
    bool is_partial = add_unreached(report, &text);
    print(remote, report, view_of_buffer(&text));
    buffer_fini(&text);
    return console_flush(is_partial ? CLI_UNKNOWN : CLI_OK);
}

int cli_run_brake(struct remote *remote)
{
    struct cs_buffer order = {};
    struct link link = {};
    struct error why = {};
    json_t *report = nullptr;
    int code = CLI_USAGE;
    if (write_order(remote, &order, &why)) {
        remote->arguments.count = 0; // they must not be printed as a key
        code = open_link(remote, &link);
    } else {
        log_message("consens brake: %s", why.text);
    }
    code = code == CLI_OK ? ask(&link, (const char *)order.data, &report) : code;
    code = code == CLI_OK ? show_brakes(remote, report) : code;
    consens_client_destroy(&link.client);
    json_decref(report);
    buffer_fini(&order);
    return code;
}
