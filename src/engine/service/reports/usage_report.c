/*
 * usage_report.c - writes this node's heaviest callers and its brakes (rate limits) as one line of
 * JSON. The lines of all nodes are merged for /-/callers and `consens top`.
 */
#include "engine/service/reports/usage_report.h"

#include "base/alloc.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "engine/replica/inspect.h"

#include <stdlib.h>

struct ranked {
    uint64_t load;
    const struct usage_row *row;
};

static int compare_loads(const void *left, const void *right)
{
    const struct ranked *one = left;
    const struct ranked *other = right;
    return (one->load < other->load) - (one->load > other->load);
}

/* Names this node in an array, to which the merge adds the other nodes with the same entry. */
static void put_node(const struct replica *replica, struct json *json)
{
    json_open_array(json, "nodes");
    json_put_text(json, nullptr, replica_own_name(replica));
    json_close_array(json);
}

/* A caller's costliest recent request. Keys may hold any bytes, so the key is escaped. */
static void put_costliest(const struct usage_sample *sample, struct json *json)
{
    struct cs_buffer key = {};
    escape_append(&key, view_of(sample->key, sample->key_bytes));
    json_open_object(json, "costliest");
    json_put_string(json, "operation", view_of_text(op_row_of(sample->operation)->word));
    json_put_string(json, "key", view_of_buffer(&key));
    json_put_u64(json, "work_us", usage_work_us(sample->work));
    json_close_object(json);
    buffer_fini(&key);
}

static void
put_caller(const struct replica *replica, const struct usage_row *row, struct json *json)
{
    const struct usage_period rates = usage_rates_of(row, replica_now_ms(replica));
    const struct usage_holding holding = usage_holding_of(row);
    json_open_object(json, nullptr);
    json_put_text(json, "caller", usage_caller_of(row).text);
    json_put_string(json, "user", view_of(row->name, row->name_bytes));
    json_put_string(json, "address", view_of(row->address, row->address_bytes));
    json_put_u64(json, "requests", rates.requests);
    json_put_u64(json, "refusals", rates.refusals);
    json_put_u64(json, "work_us", usage_work_us(rates.work));
    json_put_u64(json, "bytes", rates.bytes);
    json_put_u64(json, "waiting", row->waiting);
    json_put_u64(json, "watches", row->watches);
    json_put_u64(json, "watch_bytes", row->watch_bytes);
    json_put_u64(json, "connections", holding.connections);
    json_put_u64(json, "address_bytes", holding.bytes);
    put_costliest(&rates.costliest, json);
    put_node(replica, json);
    json_close_object(json);
}

/*
 * Lists only the heaviest callers, in falling order, which bounds the report that a peer is sent.
 */
static void put_callers(const struct brakes *brakes, struct json *json)
{
    const struct caller_usage *usage = brakes->usage;
    struct ranked *ranked = alloc_zeroed(usage->end, sizeof *ranked);
    for (uint32_t i = USAGE_OTHERS; i < usage->end; i++) {
        const struct usage_row *row = &usage->rows[i];
        uint64_t work = usage_rates_of(row, replica_now_ms(brakes->replica)).work;
        ranked[i].row = row;
        ranked[i].load =
            top_json_load_of(usage_work_us(work), usage_by_watches(row), row->waiting);
        ranked[i].load = larger(ranked[i].load, row->watches > 0);
    }
    qsort(ranked, usage->end, sizeof *ranked, compare_loads);
    json_open_array(json, "callers");
    // The row USAGE_UNCOUNTED has no load, so it ends the loop.
    for (uint32_t i = 0; i < TOP_JSON_CALLERS_MAX && ranked[i].load > 0; i++) {
        put_caller(brakes->replica, ranked[i].row, json);
    }
    json_close_array(json);
    free(ranked);
}

/* `matches` counts the recent callers that the brake applies to; 0 reveals a mistyped name. */
static void
put_brake(const struct brakes *brakes, const struct brake *brake, struct json *json)
{
    const uint64_t now_ms = smaller(replica_now_ms(brakes->replica), brake->until_ms);
    uint32_t count = 0;
    for (uint32_t i = 0; i < brakes->usage->end; i++) {
        const struct usage_row *row = &brakes->usage->rows[i];
        count += row->is_used && brake_matches(brake, view_of(row->name, row->name_bytes),
                                               view_of(row->address, row->address_bytes));
    }
    json_open_object(json, nullptr);
    json_put_text(json, "caller", brake->order.caller);
    json_put_u64(json, "rate", brake->order.rate);
    json_put_u64(json, "seconds", (brake->until_ms - now_ms + 999) / 1000);
    json_put_u64(json, "matches", count);
    json_put_u64(json, "refused", brake->refused_count);
    put_node(brakes->replica, json);
    json_close_object(json);
}

void usage_report_write(const struct brakes *brakes, struct cs_buffer *out)
{
    struct json json = json_over(out);
    json_open_object(&json, nullptr);
    put_node(brakes->replica, &json);
    json_open_array(&json, "brakes");
    for (uint32_t i = 0; i < brakes->count; i++) {
        put_brake(brakes, &brakes->items[i], &json);
    }
    json_close_array(&json);
    put_callers(brakes, &json);
    json_close_line(&json);
}
