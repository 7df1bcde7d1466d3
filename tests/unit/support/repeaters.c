#include "unit/support/repeaters.h"

#include "client/future.h"

static void begin(struct repeater *repeater);

static uint32_t calls_max(const struct repeaters *all)
{
    return all->client->is_closing ? CHAIN_LENGTH_MAX : 1;
}

static void repeat(consens_future_t *future, void *context)
{
    struct repeater *repeater = context;
    if (++repeater->call_count > calls_max(repeater->all)) {
        return;
    }
    if (repeater->kind == REPEATER_SAME_FUTURE) {
        consens_future_then(future, repeat, repeater);
    } else if (consens_future_get(future)->applied == CONSENS_APPLIED_YES) {
        repeater->all->applied_count++;
    } else {
        begin(repeater);
    }
}

static void restart_at_end(const struct consens_event *event, void *context)
{
    struct repeater *repeater = context;
    if (event->kind == CONSENS_EVENT_END) {
        repeat(repeater->future, repeater);
    }
}

static void begin(struct repeater *repeater)
{
    consens_client_t *client = repeater->all->client;
    enum repeater_kind kind = repeater->kind;
    consens_request_t *request =
        kind == REPEATER_WATCH
            ? consens_request_watch("", 0)
            : consens_request_put("repeated", kind == REPEATER_PUT ? 8 : 0, "v", 1);
    consens_future_destroy(&repeater->future);
    if (kind == REPEATER_WATCH || kind == REPEATER_INVALID_WATCH) {
        repeater->future = consens_watch(client, request, restart_at_end, repeater);
    } else {
        repeater->future = consens_send(client, request);
        repeater->future->deadline_ms = INT64_MAX; // the test has its own clock
        consens_future_then(repeater->future, repeat, repeater);
    }
    consens_request_destroy(&request);
}

static void add(struct repeaters *all, enum repeater_kind kind)
{
    all->items[all->count] = (struct repeater){.all = all, .kind = kind};
    begin(&all->items[all->count++]);
}

void repeaters_start(struct repeaters *all, consens_client_t *client, uint32_t kind_count)
{
    repeaters_stop(all);
    all->client = client;
    for (uint32_t kind = 0; kind < kind_count; kind++) {
        add(all, (enum repeater_kind)kind);
    }
}

void repeaters_start_puts(struct repeaters *all, consens_client_t *client)
{
    all->client = client;
    while (all->count < REPEATERS_MAX) {
        add(all, REPEATER_PUT);
    }
}

bool repeaters_end_turn(struct repeaters *all)
{
    bool is_bounded = true;
    for (uint32_t i = 0; i < all->count; i++) {
        is_bounded = is_bounded && all->items[i].call_count <= calls_max(all);
        all->items[i].call_count = 0;
    }
    return is_bounded;
}

void repeaters_stop(struct repeaters *all)
{
    while (all->count > 0) {
        consens_future_destroy(&all->items[--all->count].future);
    }
}
