#include "loadtest/command_line.h"

#include "base/duration.h"
#include "base/entropy.h"
#include "base/limits.h"
#include "base/offset.h"
#include "base/size.h"
#include "base/text.h"
#include "config/address.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { VALUE_ID_BYTES = 16, ITEM_BYTES_MAX = 96 };

struct parser {
    struct plan *plan;
    char *error;
    const char *flag; // for error messages
    enum plan_protocol endpoint_protocol;
    bool has_protocol;
};

static bool refuse(const struct parser *parser, const char *value, const char *reason)
{
    (void)snprintf(parser->error, COMMAND_LINE_ERROR_BYTES, "%s %s: %.200s", parser->flag,
                   value, reason);
    return false;
}

static bool read_number(const char *text, uint64_t max, uint64_t *out_number)
{
    return text_parse_u64(view_of_text(text), out_number) && *out_number <= max;
}

/* 250ms, 1.5s, 2m30s; a bare number is seconds. */
static bool read_duration(const char *text, uint64_t *out_ms)
{
    uint64_t seconds = 0;
    if (read_number(text, PLAN_SECONDS_MAX, &seconds)) {
        *out_ms = seconds * 1000;
        return true;
    }
    return duration_parse_ms(view_of_text(text), out_ms);
}

/* Takes the next item of a comma-separated list. Returns false if it is empty or too long. */
static bool next_item(const char **list, char out_item[ITEM_BYTES_MAX])
{
    size_t bytes = strcspn(*list, ",");
    if (bytes == 0 || bytes >= ITEM_BYTES_MAX) {
        return false;
    }
    memcpy(out_item, *list, bytes);
    out_item[bytes] = '\0';
    *list += bytes;
    *list += **list == ',' ? 1 : 0;
    return true;
}

/* tcp://HOST:PORT, http://HOST:PORT or https://HOST:PORT */
static bool read_endpoint(struct parser *parser, const char *text)
{
    struct plan *plan = parser->plan;
    bool is_tcp = strncmp(text, "tcp://", 6) == 0;
    bool is_https = strncmp(text, "https://", 8) == 0;
    bool is_known = is_tcp || is_https || strncmp(text, "http://", 7) == 0;
    const char *host = is_known ? strstr(text, "//") + 2 : text;
    const int host_bytes = address_split(host).host_bytes;
    struct address address = {};
    struct error why = {};
    if (!is_known || host_bytes >= PLAN_ADDRESS_BYTES ||
        !address_read("", host, &address, &why)) {
        error_add(&why,
                  "%sexpected tcp://HOST:PORT or http://HOST:PORT, or https:// for TLS",
                  why.text[0] != '\0' ? "; " : "");
        return refuse(parser, text, why.text);
    }
    if (plan->endpoint_count == PLAN_ENDPOINTS_MAX) {
        return refuse(parser, text, "at most 16 endpoints are allowed");
    }
    enum plan_protocol protocol = is_tcp ? PLAN_ZEROMQ : PLAN_HTTP;
    if (plan->endpoint_count > 0 &&
        (protocol != parser->endpoint_protocol || is_https != plan->is_https)) {
        return refuse(parser, text,
                      "the endpoints must be all tcp:// or all http://, or all https://");
    }
    plan->is_https = is_https;
    struct plan_endpoint *endpoint = &plan->endpoints[plan->endpoint_count++];
    (void)snprintf(endpoint->host, sizeof endpoint->host, "%.*s", host_bytes, host);
    endpoint->port = (uint16_t)address.port;
    // The authority omits a default port, because HAProxy compares the whole field.
    bool is_default_port = address.port == (is_https ? 443 : 80);
    (void)snprintf(endpoint->authority, sizeof endpoint->authority,
                   is_default_port ? "%.*s" : "%.*s:%u", host_bytes, host,
                   (unsigned)endpoint->port);
    parser->endpoint_protocol = protocol;
    return true;
}

static bool read_endpoints(struct parser *parser, const char *value)
{
    char item[ITEM_BYTES_MAX];
    while (next_item(&value, item)) {
        if (!read_endpoint(parser, item)) {
            return false;
        }
    }
    return *value == '\0' || refuse(parser, value, "expected a comma-separated list");
}

static bool read_protocol(struct parser *parser, const char *value)
{
    for (uint32_t i = PLAN_ZEROMQ; i <= PLAN_GRPC; i++) {
        if (strcmp(value, plan_protocol_name(i)) == 0) {
            parser->plan->protocol = i;
            parser->has_protocol = true;
            return true;
        }
    }
    return refuse(parser, value, "expected zeromq, http, etcd or grpc");
}

/* put=50,get=50 */
static bool read_mix(struct parser *parser, const char *value)
{
    struct plan *plan = parser->plan;
    char item[ITEM_BYTES_MAX];
    memset(plan->mix, 0, sizeof plan->mix);
    plan->mix_sum = 0;
    while (next_item(&value, item)) {
        char *equals = strchr(item, '=');
        uint64_t share = 1;
        if (equals != nullptr) {
            *equals = '\0';
        }
        uint32_t kind = 0;
        while (kind < OPERATION_KINDS && strcmp(item, operation_kind_name(kind)) != 0) {
            kind++;
        }
        if (kind == OPERATION_KINDS ||
            (equals != nullptr && !read_number(equals + 1, 1000000, &share))) {
            return refuse(
                parser, item,
                "expected shares of put, get, local, delete, cas, list, connect: "
                "put=50,get=50");
        }
        plan->mix_sum += (uint32_t)share - plan->mix[kind];
        plan->mix[kind] = (uint32_t)share;
    }
    return (*value == '\0' && plan->mix_sum > 0) ||
           refuse(parser, value, "expected shares of put, get, local, delete, cas");
}

static bool read_size(const char *text, uint64_t *out_bytes)
{
    return read_number(text, UINT64_MAX, out_bytes) ||
           size_parse_bytes(view_of_text(text), out_bytes);
}

/* 100 or 16..4Ki */
static bool read_sizes(struct parser *parser, const char *value)
{
    char item[ITEM_BYTES_MAX];
    uint64_t min = 0;
    uint64_t max = 0;
    const char *dots = strstr(value, "..");
    size_t bytes = dots == nullptr ? strlen(value) : (size_t)(dots - value);
    if (bytes >= sizeof item) {
        return refuse(parser, value, "too long");
    }
    memcpy(item, value, bytes);
    item[bytes] = '\0';
    if (!read_size(item, &min) || !read_size(dots == nullptr ? item : dots + 2, &max) ||
        min < VALUE_ID_BYTES || max < min || max > LIMIT_VALUE_BYTES) {
        return refuse(parser, value, "expected 16 to 1572864 bytes, or MIN..MAX");
    }
    parser->plan->value_bytes_min = (uint32_t)min;
    parser->plan->value_bytes_max = (uint32_t)max;
    return true;
}

/* uniform, zipf or zipf:EXPONENT */
static bool read_distribution(struct parser *parser, const char *value)
{
    char *end = nullptr;
    parser->plan->zipf_exponent = 0.99;
    if (strcmp(value, "uniform") == 0) {
        parser->plan->zipf_exponent = 0;
    } else if (strncmp(value, "zipf:", 5) == 0) {
        double exponent = strtod(value + 5, &end);
        if (end == value + 5 || *end != '\0' || !(exponent >= 0.01 && exponent <= 10)) {
            return refuse(parser, value, "expected an exponent from 0.01 to 10");
        }
        parser->plan->zipf_exponent = exponent;
    } else if (strcmp(value, "zipf") != 0) {
        return refuse(parser, value, "expected uniform, zipf or zipf:EXPONENT");
    }
    return true;
}

static bool read_faults(struct parser *parser, const char *value)
{
    static const char *const names[] = {"kill", "pause", "partition"};
    char item[ITEM_BYTES_MAX];
    while (next_item(&value, item)) {
        uint32_t i = 0;
        while (i < 3 && strcmp(item, names[i]) != 0) {
            i++;
        }
        if (i == 3) {
            return refuse(parser, item, "expected a list of kill, pause, partition");
        }
        parser->plan->faults |= 1U << i;
    }
    return *value == '\0' ||
           refuse(parser, value, "expected a list of kill, pause, partition");
}

static bool read_pids(struct parser *parser, const char *value)
{
    struct plan *plan = parser->plan;
    char item[ITEM_BYTES_MAX];
    while (next_item(&value, item)) {
        uint64_t pid = 0;
        if (plan->pid_count == PLAN_PIDS_MAX || !read_number(item, INT32_MAX, &pid) ||
            pid == 0) {
            return refuse(parser, item, "expected at most 16 process ids");
        }
        plan->pids[plan->pid_count++] = (int)pid;
    }
    return *value == '\0' || refuse(parser, value, "expected a comma-separated list");
}

static bool read_prefix(struct parser *parser, const char *value)
{
    size_t bytes = strlen(value);
    if (bytes == 0 || bytes >= PLAN_PREFIX_BYTES ||
        strspn(value, TEXT_ALPHANUMERIC "-_.") != bytes) {
        return refuse(parser, value, "expected 1 to 31 letters, digits, - _ .");
    }
    memcpy(parser->plan->prefix, value, bytes + 1);
    parser->plan->has_prefix = true;
    return true;
}

enum flag_type { FLAG_U32, FLAG_U64, FLAG_DURATION, FLAG_TEXT, FLAG_SWITCH, FLAG_CUSTOM };

struct flag {
    const char *name;
    const char *argument; // NULL: none
    const char *help;
    enum flag_type type;
    size_t offset; // in struct plan; unused for FLAG_CUSTOM
    uint64_t min;
    uint64_t max;
    bool (*read)(struct parser *parser, const char *value);
};

// clang-format off
#define AT(member, type) OFFSET_OF(struct plan, member, type)
#define U32(member)      FLAG_U32, AT(member, uint32_t)
#define U64(member)      FLAG_U64, AT(member, uint64_t)
#define DURATION(member) FLAG_DURATION, AT(member, uint64_t)
#define TEXT(member)     FLAG_TEXT, AT(member, const char *)
#define SWITCH(member)   FLAG_SWITCH, AT(member, bool)

static const struct flag flags[] = {
    {"endpoints", "LIST", "tcp://HOST:PORT,... (ZeroMQ) or http[s]://HOST:PORT,...",
     FLAG_CUSTOM, 0, 0, 0, read_endpoints},
    {"protocol", "NAME", "zeromq, http, or etcd's API: etcd (JSON), grpc [by endpoint]",
     FLAG_CUSTOM, 0, 0, 0, read_protocol},
    {"token-file", "FILE", "a file with the token for a secure cluster [CONSENS_TOKEN]",
     TEXT(token_file), 0, 0, nullptr},
    {"ca", "FILE", "the cluster's ca.pem [CONSENS_CA]",
     TEXT(ca_file), 0, 0, nullptr},
    {"cert", "FILE", "a client certificate for https:// endpoints",
     TEXT(certificate_file), 0, 0, nullptr},
    {"key", "FILE", "its private key", TEXT(key_file), 0, 0, nullptr},
    {"clients", "N", "concurrent clients, one message in flight each [1]",
     U32(clients), 1, PLAN_CLIENTS_MAX, nullptr},
    {"batch", "N", "operations per message, ZeroMQ only [1]",
     U32(batch), 1, PLAN_BATCH_MAX, nullptr},
    {"threads", "N", "load generator threads [1]",
     U32(threads), 1, PLAN_THREADS_MAX, nullptr},
    {"connections", "N", "ZeroMQ, gRPC: shared by the clients [one per endpoint]",
     U32(connections), 1, PLAN_CLIENTS_MAX, nullptr},
    {"watchers", "N", "gRPC: watch streams that must receive each put [0]",
     U32(watchers), 0, PLAN_CLIENTS_MAX, nullptr},
    {"rate", "N", "open loop: operations per second, timed from when each is due",
     U64(rate), 1, UINT64_C(100000000), nullptr},
    {"duration", "TIME", "length of the measurement: 500ms, 1.5s, 2m30s [10s]",
     DURATION(duration_ms), 100, PLAN_SECONDS_MAX * UINT64_C(1000), nullptr},
    {"warmup", "TIME", "unmeasured load before the measurement [1s]",
     DURATION(warmup_ms), 0, PLAN_SECONDS_MAX * UINT64_C(1000), nullptr},
    {"timeout", "TIME", "fail an operation that gets no response in this time [5s]",
     DURATION(timeout_ms), 10, 60 * UINT64_C(1000), nullptr},
    {"mix", "LIST", "shares of put, get, local, delete, cas, list, connect [put]",
     FLAG_CUSTOM, 0, 0, 0, read_mix},
    {"value-size", "N", "value size, such as 100 or 4Ki, or MIN..MAX [100]",
     FLAG_CUSTOM, 0, 0, 0, read_sizes},
    {"keys", "N", "number of keys [1000]",
     U64(key_count), 1, PLAN_KEYS_MAX, nullptr},
    {"distribution", "NAME", "key distribution: uniform, zipf or zipf:EXPONENT [uniform]",
     FLAG_CUSTOM, 0, 0, 0, read_distribution},
    {"prefix", "TEXT", "key prefix [bench-; a unique one with --check]",
     FLAG_CUSTOM, 0, 0, 0, read_prefix},
    {"preload", nullptr, "write every key once before the start",
     SWITCH(must_preload), 0, 0, nullptr},
    {"idempotency-keys", nullptr, "send each write with a new Idempotency-Key, HTTP only",
     SWITCH(has_idempotency_keys), 0, 0, nullptr},
    {"seed", "N", "seed for keys, values, mix and faults [random, printed]",
     U64(seed), 0, UINT64_MAX, nullptr},
    {"check", nullptr, "record the history; exit 1 unless it is linearizable",
     SWITCH(must_check), 0, 0, nullptr},
    {"history", "FILE", "save the history of --check to this file",
     TEXT(history_path), 0, 0, nullptr},
    {"local", "N", "start a local cluster of N nodes for the run",
     U32(local_nodes), 1, PLAN_NODES_MAX, nullptr},
    {"secure", nullptr, "give the local cluster a secret: HTTPS and CURVE",
     SWITCH(is_secure), 0, 0, nullptr},
    {"program", "FILE", "the consens binary for --local [build/consens]",
     TEXT(program), 0, 0, nullptr},
    {"nemesis", "LIST", "faults to inject in turn, with --local: kill, pause, partition",
     FLAG_CUSTOM, 0, 0, 0, read_faults},
    {"fault-every", "TIME", "pause from the end of one fault to the next [2s]",
     DURATION(fault_every_ms), 100, 3600 * UINT64_C(1000), nullptr},
    {"fault-hold", "TIME", "how long a fault lasts [1s]",
     DURATION(fault_hold_ms), 10, 3600 * UINT64_C(1000), nullptr},
    {"pids", "LIST", "server process ids: report their CPU and memory use",
     FLAG_CUSTOM, 0, 0, 0, read_pids},
    {"json", "FILE", "write the report as JSON (- is standard output)",
     TEXT(json_path), 0, 0, nullptr},
    {"html", "FILE", "write the report as an HTML page with plots",
     TEXT(html_path), 0, 0, nullptr},
    {"label", "TEXT", "title of the report", TEXT(label), 0, 0, nullptr},
    {"quiet", nullptr, "do not print progress", SWITCH(is_quiet), 0, 0, nullptr},
};
// clang-format on

enum { FLAG_COUNT = sizeof flags / sizeof *flags };

void command_line_print_usage(FILE *out)
{
    (void)fputs(
        "usage: loadtest --endpoints LIST [--FLAG VALUE]...\n"
        "       loadtest --local N [--FLAG VALUE]...\n"
        "Benchmarks consens over ZeroMQ or HTTP, or any server of etcd's API, and\n"
        "reports throughput and latency. In a closed loop, each client waits for its\n"
        "response. In an open loop (--rate), requests follow a fixed schedule.\n",
        out);
    for (size_t i = 0; i < FLAG_COUNT; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "%s%s%s", flags[i].name,
                       flags[i].argument == nullptr ? "" : " ",
                       flags[i].argument == nullptr ? "" : flags[i].argument);
        (void)fprintf(out, "  --%-18s %s\n", name, flags[i].help);
    }
    (void)fputs("Exit status: 0 success, 1 not linearizable or undecided, 2 usage error, "
                "3 no responses.\n",
                out);
}

static bool read_ranged(struct parser *parser, const struct flag *flag, const char *value)
{
    uint64_t number = 0;
    bool is_read = flag->type == FLAG_DURATION ? read_duration(value, &number)
                                               : read_number(value, flag->max, &number);
    if (!is_read || number < flag->min || number > flag->max) {
        char reason[96];
        const char *unit = flag->type == FLAG_DURATION ? " ms" : "";
        (void)snprintf(reason, sizeof reason,
                       "must be from %" PRIu64 "%s to %" PRIu64 "%s", flag->min, unit,
                       flag->max, unit);
        return refuse(parser, value, reason);
    }
    char *field = (char *)parser->plan + flag->offset;
    if (flag->type == FLAG_U32) {
        uint32_t narrow = (uint32_t)number;
        memcpy(field, &narrow, sizeof narrow);
    } else {
        memcpy(field, &number, sizeof number);
    }
    return true;
}

static bool read_flag(struct parser *parser, const struct flag *flag, char *value)
{
    char *field = (char *)parser->plan + flag->offset;
    switch (flag->type) {
    case FLAG_U32:
    case FLAG_U64:
    case FLAG_DURATION:
        return read_ranged(parser, flag, value);
    case FLAG_TEXT:
        memcpy(field, &value, sizeof value);
        return true;
    case FLAG_SWITCH:
        *(bool *)field = true;
        return true;
    case FLAG_CUSTOM:
        return flag->read(parser, value);
    }
    return false;
}

static const struct flag *find_flag(const char *argument)
{
    for (size_t i = 0; i < FLAG_COUNT && strncmp(argument, "--", 2) == 0; i++) {
        if (strcmp(argument + 2, flags[i].name) == 0) {
            return &flags[i];
        }
    }
    return nullptr;
}

static struct plan default_plan(void)
{
    struct plan plan = {.program = "build/consens",
                        .fault_every_ms = 2000,
                        .fault_hold_ms = 1000,
                        .clients = 1,
                        .batch = 1,
                        .threads = 1,
                        .warmup_ms = 1000,
                        .duration_ms = 10000,
                        .timeout_ms = 5000,
                        .mix = {[OPERATION_PUT] = 1},
                        .mix_sum = 1,
                        .value_bytes_min = 100,
                        .value_bytes_max = 100,
                        .key_count = 1000,
                        .prefix = "bench-",
                        .seed = entropy_draw_u64() >> 40,
                        .label = ""};
    return plan;
}

static const char *find_security_conflict(const struct plan *plan)
{
    if (plan->is_secure && plan->local_nodes == 0) {
        return "--secure requires --local; pass other clusters' tokens with --token-file";
    }
    if ((plan->certificate_file != nullptr) != (plan->key_file != nullptr) ||
        (plan->key_file != nullptr && !plan->is_https)) {
        return "--cert and --key require each other, and https:// endpoints";
    }
    return plan->local_nodes > 0 &&
                   (plan->token_file != nullptr || plan->ca_file != nullptr)
               ? "--token-file and --ca require --endpoints; with --local, use --secure"
               : nullptr;
}

static const char *find_batch_conflict(const struct plan *plan)
{
    bool has_values = plan->mix[OPERATION_PUT] + plan->mix[OPERATION_CAS] > 0;
    if (has_values && plan->batch > 1 &&
        (uint64_t)plan->batch * plan->value_bytes_min > LIMIT_CLIENT_MESSAGE_BYTES) {
        return "--batch times --value-size exceeds the 4 MiB of a message";
    }
    return plan->rate > 0 && plan->rate < plan->batch ? "--rate must be at least --batch"
                                                      : nullptr;
}

static const char *find_grpc_conflict(const struct plan *plan)
{
    if (plan->protocol != PLAN_GRPC &&
        plan->watchers + plan->mix[OPERATION_LIST] + plan->mix[OPERATION_CONNECT] > 0) {
        return "--watchers, list and connect require --protocol grpc";
    }
    if (plan->watchers > 0 &&
        (plan->threads > 1 || plan->mix[OPERATION_PUT] != plan->mix_sum)) {
        return "--watchers requires one thread and --mix put";
    }
    return plan->mix[OPERATION_CONNECT] > 0 && plan->connections != plan->clients
               ? "connect requires as many --connections as --clients"
               : nullptr;
}

/* Returns an error message if two options conflict, otherwise NULL. */
static const char *find_protocol_conflict(const struct plan *plan)
{
    if (plan->has_idempotency_keys && plan->protocol != PLAN_HTTP) {
        return "--idempotency-keys requires --protocol http";
    }
    if (plan->local_nodes > 0 && plan->protocol >= PLAN_ETCD) {
        return "--local starts nodes without etcd's API";
    }
    if (plan->protocol != PLAN_ZEROMQ && plan->batch > 1) {
        return "--batch requires ZeroMQ";
    }
    if (plan->protocol >= PLAN_ETCD && (plan->must_check || plan->mix[OPERATION_CAS])) {
        return "--check and cas are not supported for etcd";
    }
    return nullptr;
}

static const char *find_conflict(const struct parser *parser)
{
    const struct plan *plan = parser->plan;
    bool uses_http = plan->protocol != PLAN_ZEROMQ;
    if ((plan->endpoint_count > 0) == (plan->local_nodes > 0)) {
        return "give either --endpoints or --local";
    }
    if (plan->endpoint_count > 0 &&
        uses_http != (parser->endpoint_protocol == PLAN_HTTP)) {
        return "the endpoints do not speak that --protocol";
    }
    const char *conflict = find_protocol_conflict(plan);
    if (conflict != nullptr) {
        return conflict;
    }
    if (plan->faults != 0 && plan->local_nodes == 0) {
        return "--nemesis requires --local";
    }
    if (plan->history_path != nullptr && !plan->must_check) {
        return "--history requires --check";
    }
    if (plan->protocol == PLAN_ZEROMQ &&
        plan->connections > PLAN_SOCKETS_MAX * plan->threads) {
        return "at most 7 --connections per thread are allowed";
    }
    if (plan->threads > plan->clients) {
        return "--threads must not exceed --clients";
    }
    conflict = find_batch_conflict(plan);
    conflict = conflict != nullptr ? conflict : find_grpc_conflict(plan);
    return conflict != nullptr ? conflict : find_security_conflict(plan);
}

static bool finish_parsing(struct parser *parser)
{
    struct plan *plan = parser->plan;
    if (plan->endpoint_count > 0 && !parser->has_protocol) {
        plan->protocol = parser->endpoint_protocol;
    }
    if (plan->connections == 0) {
        uint32_t endpoints =
            plan->local_nodes > 0 ? plan->local_nodes : plan->endpoint_count;
        uint32_t limit = PLAN_SOCKETS_MAX * plan->threads;
        plan->connections = plan->threads > endpoints ? plan->threads : endpoints;
        plan->connections = plan->connections > limit ? limit : plan->connections;
    }
    // The checker assumes that no key exists at the start, so the prefix must be new.
    if (plan->must_check && !plan->has_prefix) {
        (void)snprintf(plan->prefix, sizeof plan->prefix, "check-%016" PRIx64 "-",
                       entropy_draw_u64());
    }
    const char *conflict = find_conflict(parser);
    if (conflict != nullptr) {
        (void)snprintf(parser->error, COMMAND_LINE_ERROR_BYTES, "%s", conflict);
    }
    return conflict == nullptr;
}

bool command_line_read(int argument_count,
                       char **arguments,
                       struct plan *out_plan,
                       char error[COMMAND_LINE_ERROR_BYTES])
{
    struct parser parser = {.plan = out_plan, .error = error};
    *out_plan = default_plan();
    error[0] = '\0';
    for (int i = 1; i < argument_count; i++) {
        const struct flag *flag = find_flag(arguments[i]);
        parser.flag = arguments[i];
        if (strcmp(arguments[i], "--help") == 0) {
            return false;
        }
        if (flag == nullptr) {
            return refuse(&parser, "", "unknown option; --help lists them");
        }
        if (flag->argument != nullptr && i + 1 == argument_count) {
            return refuse(&parser, "", "its value is missing");
        }
        static char none[] = "";
        char *value = flag->argument == nullptr ? none : arguments[++i];
        if (!read_flag(&parser, flag, value)) {
            return false;
        }
    }
    return finish_parsing(&parser);
}

const char *operation_kind_name(enum operation_kind kind)
{
    static const char *const names[] = {"put", "get",  "local",  "delete",
                                        "cas", "list", "connect"};
    return kind < OPERATION_KINDS ? names[kind] : "unknown";
}

const char *plan_protocol_name(enum plan_protocol protocol)
{
    static const char *const names[] = {"zeromq", "http", "etcd", "grpc"};
    return protocol <= PLAN_GRPC ? names[protocol] : "unknown";
}
