#include "net/peers/lookup.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/spare.h"
#include "base/task.h"

#include <stdlib.h>

struct lookup {
    const char *peer;
    struct task *preferred;
    struct task *rest;
    bool has_started;
    bool is_failure_logged;
};

struct query {
    struct address named;
    bool is_found;
    struct address_list list;
    struct error why;
};

static void look_up(void *data)
{
    struct query *query = data;
    query->is_found = address_look_up_all(&query->named, &query->list, &query->why);
}

static void look_up_rest(void *data)
{
    struct query *query = data;
    address_look_up_rest(&query->named, &query->list);
}

static struct task *new_query(task_run *run, const struct address *named)
{
    struct task *task = task_new(run, sizeof(struct query));
    struct query *query = task_data(task);
    query->named = *named;
    return task;
}

struct lookup *lookup_new(const struct address *named, const char *peer)
{
    struct lookup *lookup = alloc_zeroed(1, sizeof *lookup);
    lookup->peer = peer;
    lookup->preferred = new_query(look_up, named);
    lookup->rest = new_query(look_up_rest, named);
    return lookup;
}

void lookup_destroy(struct lookup **lookup_slot)
{
    struct lookup *lookup = *lookup_slot;
    *lookup_slot = nullptr;
    if (lookup != nullptr) {
        task_destroy(&lookup->preferred);
        task_destroy(&lookup->rest);
        free(lookup);
    }
}

void lookup_start(struct lookup *lookup)
{
    task_start(lookup->preferred);
    if (lookup->has_started) {
        task_start(lookup->rest);
    }
    lookup->has_started = true;
}

static void
take_preferred(struct lookup *lookup, int error, struct address_choice *choice)
{
    struct query *query = task_data(lookup->preferred);
    if (error != 0) {
        query->is_found = false;
        thread_error_format("the DNS lookup thread", error, query->why.text,
                            sizeof query->why.text);
    }
    if (query->is_found) {
        address_choice_set(choice, ADDRESS_CHOICE_NAME, &query->list);
    } else if (!lookup->is_failure_logged) {
        log_line(LOG_LEVEL_WARN, "event=peer_unknown peer=%s reason=\"%s\"", lookup->peer,
                 query->why.text);
    }
    lookup->is_failure_logged = !query->is_found;
}

bool lookup_take(struct lookup *lookup, struct address_choice *choice)
{
    int error = 0;
    bool has_preferred = task_take(lookup->preferred, &error);
    if (has_preferred) {
        take_preferred(lookup, error, choice);
    }
    bool has_rest = task_take(lookup->rest, &error);
    if (has_rest && error == 0) {
        const struct query *query = task_data(lookup->rest);
        address_choice_set(choice, ADDRESS_CHOICE_NAME_REST, &query->list);
    }
    return has_preferred || has_rest;
}
