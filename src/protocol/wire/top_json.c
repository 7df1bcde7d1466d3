/*
 * `consens top` shows the callers that load the cluster most, so the reports of all nodes are
 * merged here. A brake is an operator's temporary limit on the request rate of one caller.
 */
#include "protocol/wire/top_json.h"

#include "base/alloc.h"
#include "base/text.h"
#include "protocol/wire/in_json.h"

#include <arpa/inet.h>
#include <jansson.h>

/* ---- brakes ---- */

static bool read_count(const json_t *value, uint64_t max, uint64_t *out)
{
    *out = (uint64_t)json_integer_value(value);
    return json_is_integer(value) && *out <= max;
}

/*
 * Rewrites an IPv6 address as the ports spell it, because brakes match callers by text. False: it
 * is a network or has a port, and would never match.
 */
static bool respell_address(char caller[BRAKE_CALLER_BYTES])
{
    char *at = strrchr(caller, '@');
    char *address = at != nullptr ? at + 1 : caller;
    char bare[BRAKE_CALLER_BYTES] = "";
    struct in6_addr parsed;
    const char *start = address + (address[0] == '[');
    const char *rest = start + strcspn(start, "]/");
    memcpy(bare, start, (size_t)(rest - start));
    bool is_bare = rest[rest[0] == ']'] == '\0';
    if (inet_pton(AF_INET6, bare, &parsed) == 1) {
        bool is_ipv4 = IN6_IS_ADDR_V4MAPPED(&parsed);
        (void)inet_ntop(is_ipv4 ? AF_INET : AF_INET6, parsed.s6_addr + (is_ipv4 ? 12 : 0),
                        address, (socklen_t)(caller + BRAKE_CALLER_BYTES - address));
        return is_bare;
    }
    bare[strcspn(bare, ":")] = '\0';
    return inet_pton(AF_INET, bare, &parsed) != 1 || strcmp(bare, address) == 0;
}

/* Parses the request of `consens brake`. Zero seconds remove a brake, so they need no rate. */
bool brake_order_read(struct cs_view json,
                      struct brake_order *out,
                      struct error *out_error)
{
    json_t *order = json.bytes <= TOP_JSON_BYTES_MAX ? in_json_load(json) : nullptr;
    const struct cs_view caller = in_json_view(json_object_get(order, "caller"));
    *out = (struct brake_order){};
    bool is_valid =
        caller.bytes > 0 && caller.bytes < sizeof out->caller && caller.data[0] != '\0' &&
        read_count(json_object_get(order, "seconds"), BRAKE_SECONDS_MAX, &out->seconds) &&
        (out->seconds == 0 ||
         read_count(json_object_get(order, "rate"), BRAKE_RATE_MAX, &out->rate));
    if (is_valid) {
        memcpy(out->caller, caller.data, caller.bytes);
        is_valid = respell_address(out->caller);
    }
    json_decref(order);
    return is_valid ||
           error_set(
               out_error,
               "a brake needs JSON with caller (USER, ADDRESS or USER@ADDRESS), rate "
               "(0 to %d) and seconds (up to %d; 0 removes it)",
               BRAKE_RATE_MAX, BRAKE_SECONDS_MAX);
}

/* ---- reports ---- */

static uint64_t number_of(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

/* Counts add up, lists of nodes are joined, and the costlier request stays. */
static void add_row(json_t *sum, json_t *row)
{
    const char *name = nullptr;
    json_t *value = nullptr;
    json_object_foreach(row, name, value)
    {
        json_t *own = json_object_get(sum, name);
        if (json_is_array(value)) {
            (void)json_array_extend(own, value);
        } else if (number_of(value, "work_us") > number_of(own, "work_us")) {
            (void)json_object_set(sum, name, value);
        } else if (strcmp(name, "rate") != 0 && strcmp(name, "seconds") != 0) {
            uint64_t total = number_of(sum, name) + number_of(row, name);
            (void)json_integer_set(own, (json_int_t)total);
        }
    }
}

/* One figure for a caller's work, memory and waiting requests, by which the rows are sorted. */
static uint64_t load_of(const json_t *row)
{
    return top_json_load_of(number_of(row, "work_us"), number_of(row, "address_bytes"),
                            number_of(row, "waiting"));
}

/* Joins the rows of one caller, or of one brake, and keeps the heaviest, in order. */
static void condense(json_t *rows)
{
    json_t *sums = json_object();
    json_t *row = nullptr;
    size_t index = 0;
    json_array_foreach(rows, index, row)
    {
        struct error id = {};
        const char *caller = json_string_value(json_object_get(row, "caller"));
        (void)error_set(&id, "%u %s", (unsigned)number_of(row, "rate"),
                        caller != nullptr ? caller : "");
        if (json_object_get(sums, id.text) != nullptr) {
            add_row(json_object_get(sums, id.text), row);
        } else {
            (void)json_object_set_nocheck(sums, id.text, row);
        }
    }
    (void)json_array_clear(rows);
    const char *id = nullptr;
    json_object_foreach(sums, id, row)
    {
        const uint64_t load = load_of(row);
        index = json_array_size(rows);
        while (index > 0 && load_of(json_array_get(rows, index - 1)) < load) {
            index--;
        }
        (void)json_array_insert(rows, index, row);
        (void)json_array_remove(rows, TOP_JSON_CALLERS_MAX);
    }
    json_decref(sums);
}

static int append_part(const char *part, size_t bytes, void *out)
{
    buffer_append(out, part, bytes);
    return 0;
}

void top_json_merge(struct cs_view reports, struct cs_buffer *out)
{
    json_t *sum = json_pack("{s[]s[]s[]s[]}", "nodes", "unreached", "brakes", "callers");
    struct cs_view line;
    while (text_take_part(&reports, '\n', &line)) {
        json_t *report = in_json_load(line);
        add_row(sum, report);
        json_decref(report);
    }
    condense(json_object_get(sum, "callers"));
    condense(json_object_get(sum, "brakes"));
    if (json_dump_callback(sum, append_part, out, JSON_COMPACT | JSON_ENSURE_ASCII) !=
        0) {
        alloc_fail();
    }
    json_decref(sum);
}
