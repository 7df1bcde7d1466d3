#include "engine/service/reports/memory_report.h"

#include "base/limits/memory.h"
#include "protocol/wire/exposition.h"

enum {
    WARNING_PART = 10, // warn when a tenth is left
    MEBIBYTE = 1048576,
};

static const struct {
    const char *label;
    const char *field;
} PARTS[MEMORY_PARTS] = {
    [MEMORY_DATA] = {"data", "data_bytes"},
    [MEMORY_HISTORY] = {"history", "history_bytes"},
    [MEMORY_TRANSFERS] = {"transfers", "transfer_bytes"},
    [MEMORY_WATCHES] = {"watches", "watch_bytes"},
    [MEMORY_CONNECTIONS] = {"connections", "connection_bytes"},
};

void memory_report_write_status(struct json *json)
{
    if (memory_budget() == 0) {
        return;
    }
    json_open_object(json, "memory");
    json_put_u64(json, "budget_bytes", memory_budget());
    for (enum memory_part part = MEMORY_DATA; part < MEMORY_PARTS; part++) {
        json_put_u64(json, PARTS[part].field, memory_used(part));
    }
    json_put_u64(json, "room_bytes", memory_room_for_watches());
    json_close_object(json);
}

void memory_report_write_metrics(struct cs_buffer *out)
{
    if (memory_budget() == 0) {
        return;
    }
    struct metric used = metric_of(out, "gauge", "consens_memory_bytes",
                                   "Memory that counts against the budget, by its use.");
    for (enum memory_part part = MEMORY_DATA; part < MEMORY_PARTS; part++) {
        const struct metric_label use[] = {{"use", PARTS[part].label}, {}};
        metric_add(&used, use, memory_used(part));
    }
    metric_write_gauge(out, "consens_memory_budget_bytes",
                       "Memory that the process may use.", memory_budget());
    metric_write_gauge(out, "consens_memory_room_bytes",
                       "Memory that is left for further watches and connections.",
                       memory_room_for_watches());
}

bool memory_report_add_warning(const struct caller_usage *usage, struct error *out)
{
    uint64_t used_bytes = memory_used(MEMORY_WATCHES) + memory_used(MEMORY_CONNECTIONS);
    uint64_t room_bytes = memory_room_for_watches();
    if (room_bytes > used_bytes / (WARNING_PART - 1)) {
        return false;
    }
    error_add(
        out,
        "watches and connections take %llu MiB, and this node's memory budget of "
        "%llu MiB has only %llu MiB left for them. Beyond that, new ones are refused. ",
        (unsigned long long)used_bytes / MEBIBYTE,
        (unsigned long long)memory_budget() / MEBIBYTE,
        (unsigned long long)room_bytes / MEBIBYTE);
    // The status is for monitors too, who may not see callers. The log adds the name.
    const struct usage_row *most = usage_find_most(usage, usage_by_watches);
    if (most->watch_bytes > used_bytes / 4) {
        error_add(
            out, "One caller holds %u watches, and may leak them: `consens top` names it",
            most->watches);
    } else {
        error_add(
            out,
            "Look for a leak with `consens top`. Spread the clients over more nodes, "
            "or give the node more memory (and raise server/limits/memory if it is set)");
    }
    return true;
}
