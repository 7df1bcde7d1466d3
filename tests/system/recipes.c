/*
 * recipes LIVE DEAD: uses each function of config/docs/recipes-c.md as recipes.md says, then
 * where it cannot succeed, and at an endpoint without a node. Prints the first check that fails.
 */
#include <consens/client.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { BRIEF_MS = 50 };

static uint32_t timeout_ms = 10 * 1000;
// The next request that sets a TTL loses this key before its response arrives. NULL: none.
static const char *expiring_key;
static bool has_set_ttl;

static consens_future_t *send_in_time(consens_client_t *client,
                                      consens_request_t *request)
{
    consens_request_set_timeout(request, timeout_ms);
    consens_future_t *future = consens_send(client, request);
    if (has_set_ttl && expiring_key != NULL) {
        consens_request_t *removal =
            consens_request_delete(expiring_key, strlen(expiring_key));
        (void)consens_future_get(future);
        consens_future_t *removed = consens_send(client, removal);
        (void)consens_future_get(removed);
        consens_future_destroy(&removed);
        consens_request_destroy(&removal);
        expiring_key = NULL;
    }
    has_set_ttl = false;
    return future;
}

#define consens_request_set_ttl(request, ttl_ms)                                         \
    (has_set_ttl = true, consens_request_set_ttl(request, ttl_ms))
#define consens_send send_in_time
#define consens_request_set_wait(request, wait_ms)                                       \
    consens_request_set_wait(request, (wait_ms) < BRIEF_MS ? (wait_ms) : BRIEF_MS)
#include "recipes.h" // the page's C parts, one behind the other

#define MUST(condition)                                                                  \
    do {                                                                                 \
        if (!(condition)) {                                                              \
            printf("%d: %s\n", __LINE__, #condition);                                    \
            exit(1);                                                                     \
        }                                                                                \
    } while (0)

static struct result get(consens_client_t *client, const char *key)
{
    return call(client, consens_request_get(key, strlen(key)));
}

static struct result delete (consens_client_t *client, const char *key)
{
    return call(client, consens_request_delete(key, strlen(key)));
}

static void lock_and_lead(consens_client_t *client)
{
    uint64_t fence = take_lock(client, "locks/c");
    MUST(fence != 0);
    MUST(fenced_write(client, "locks/c", fence, consens_request_touch("locks/c", 7)));
    MUST(fenced_write(client, "locks/c", fence, consens_request_delete("locks/c", 7)));
    MUST(!fenced_write(client, "locks/c", fence, consens_request_put("x", 1, "late", 4)));
    MUST(get(client, "x").code == CONSENS_NOT_FOUND);
    delete (client, "leader");
    MUST(become_leader(client, "10.0.0.9:80") != 0);
    MUST(strcmp(get(client, "leader").text, "10.0.0.9:80") == 0);
}

static void register_and_cache(consens_client_t *client)
{
    register_service(client, "hosts/c", "mail/c", "10.0.0.9:25");
    MUST(strcmp(get(client, "mail/c").text, "10.0.0.9:25") == 0);
    delete (client, "hosts/c");
    MUST(get(client, "mail/c").code == CONSENS_NOT_FOUND);
    call(client, consens_request_put("articles/c", 10, "text", 4));
    cache_page(client, "pages/c", "articles/c", "<p>text</p>");
    MUST(get(client, "pages/c").code == CONSENS_OK);
    delete (client, "articles/c");
    MUST(get(client, "pages/c").code == CONSENS_NOT_FOUND);
}

static void take_slots_and_jobs(consens_client_t *client)
{
    char job[1100];
    uint64_t fence = 0;
    MUST(take_slot(client, "slots/1", 0));
    MUST(take_slot(client, "slots/2", 0));
    MUST(take_slot(client, "slots/3", 0));
    MUST(!take_slot(client, "slots/4", 0));
    delete (client, "slots/2");
    MUST(take_slot(client, "slots/4", 1000));
    call(client, consens_request_add("tasks/", 6, "one", 3));
    call(client, consens_request_add("tasks/", 6, "two", 3));
    MUST(take_job(client, job) != 0);
    MUST(strcmp(get(client, job).text, "one") == 0);
    MUST((fence = take_job(client, job)) != 0);
    MUST(strcmp(get(client, job).text, "two") == 0);
    char claim[1110];
    snprintf(claim, sizeof claim, "claims/%s", job);
    MUST(fenced_write(client, claim, fence, consens_request_delete(job, strlen(job))));
    MUST(get(client, claim).code == CONSENS_NOT_FOUND);
    MUST(take_job(client, job) == 0);
}

static struct result ask_txn_of_the_header(consens_client_t *client)
{
    consens_request_t *txn = NULL;
    consens_request_t *put_a = consens_request_put("a", 1, "new", 3);
    consens_request_t *delete_b = consens_request_delete("b", 1);
#include "txn_example.h" // the lines of client.h
    consens_request_destroy(&put_a);
    consens_request_destroy(&delete_b);
    return call(client, txn);
}

static void write_two_keys(consens_client_t *client)
{
    MUST(call(client, consens_request_put("b", 1, "old", 3)).code == CONSENS_CREATED);
    MUST(ask_txn_of_the_header(client).code == CONSENS_OK);
    MUST(strcmp(get(client, "a").text, "new") == 0);
    MUST(get(client, "b").code == CONSENS_NOT_FOUND);
    MUST(ask_txn_of_the_header(client).code == CONSENS_PRECONDITION_FAILED);
}

static void count_items(const struct consens_event *event, void *count)
{
    (void)atomic_fetch_add((atomic_uint *)count, event->item_count);
}

static void follow_the_leader(consens_client_t *client)
{
    atomic_uint count = 0;
    consens_future_t *watch = follow(client, "leader", count_items, &count);
    MUST(watch != NULL);
    for (uint32_t waited_ms = 0; count == 0; waited_ms += BRIEF_MS) {
        MUST(waited_ms < timeout_ms && !consens_future_wait(watch, BRIEF_MS));
    }
    consens_future_destroy(&watch);
}

/* ---- where they cannot succeed ---- */

static consens_request_t *put(const char *key)
{
    return consens_request_put(key, strlen(key), "text", 4);
}

static bool is_there(consens_client_t *client, const char *key)
{
    return get(client, key).code == CONSENS_OK;
}

static void lose_lock_and_election(consens_client_t *client)
{
    uint64_t fence = take_lock(client, "lock");
    MUST(fence != 0);
    uint64_t none = take_lock(client, "lock");
    MUST(none == 0);
    MUST(!fenced_write(client, "lock", none, put("guarded")));
    MUST(!fenced_write(client, "lock", none, consens_request_delete("lock", 4)));
    MUST(fenced_write(client, "lock", fence, consens_request_delete("lock", 4)));
    MUST(!fenced_write(client, "lock", none, put("guarded"))); // nobody has the lock now
    MUST(!fenced_write(client, "lock", fence, put("guarded")));
    MUST(!is_there(client, "guarded"));
    MUST(succeeded(call(client, put("leader"))));
    MUST(become_leader(client, "10.0.0.9:80") == 0);
}

static void lose_owners(consens_client_t *client)
{
    MUST(register_service(client, "host", "service", "10.0.0.9:25"));
    MUST(!register_service(client, "other", "host", "an owner cannot be owned"));
    MUST(!cache_page(client, "page", "no article", "text"));
    MUST(!is_there(client, "page"));
}

static void lose_slots_and_jobs(consens_client_t *client)
{
    char job[1100];
    char claim[1110];
    (void)call(client, consens_request_clear("slots/", 6));
    MUST(take_slot(client, "slots/1", 0) && take_slot(client, "slots/2", 0));
    MUST(take_slot(client, "slots/3", 0) && !take_slot(client, "slots/4", BRIEF_MS));
    (void)call(client, consens_request_clear("tasks/", 6));
    MUST(take_job(client, job) == 0);
    MUST(succeeded(call(client, consens_request_add("tasks/", 6, "one", 3))));
    uint64_t fence = take_job(client, job);
    MUST(fence != 0 && take_job(client, job) == 0);
    (void)snprintf(claim, sizeof claim, "claims/%s", job);
    delete (client, claim); // as if it had expired
    MUST(take_job(client, job) > fence);
    MUST(!fenced_write(client, claim, fence, consens_request_delete(job, strlen(job))));
    MUST(is_there(client, job));
}

static void get_responses_too_late(consens_client_t *client)
{
    char job[1100];
    char claim[1110];
    expiring_key = "late";
    MUST(take_lock(client, "late") == 0 && expiring_key == NULL);
    delete (client, "leader");
    expiring_key = "leader";
    MUST(become_leader(client, "10.0.0.9:80") == 0 && !is_there(client, "leader"));
    expiring_key = "late host";
    MUST(!register_service(client, "late host", "late service", "10.0.0.9:25"));
    (void)call(client, consens_request_clear("slots/", 6));
    expiring_key = "slots/1";
    MUST(!take_slot(client, "slots/1", 0));
    (void)call(client, consens_request_clear("tasks/", 6));
    (void)snprintf(claim, sizeof claim, "claims/%s",
                   call(client, consens_request_add("tasks/", 6, "one", 3)).text);
    expiring_key = claim;
    MUST(take_job(client, job) == 0 && expiring_key == NULL);
}

static void exceed_limits(consens_client_t *client)
{
    MUST(may_call(client, "calls", 1) && !may_call(client, "calls", 1));
    MUST(succeeded(call(client, put("no number"))));
    MUST(!may_call(client, "no number", 100));
    MUST(!take_from_stock(client, "no number") && !take_from_stock(client, "bolts"));
    MUST(succeeded(call(client, consens_request_incr("bolts", 5, 1))));
    MUST(take_from_stock(client, "bolts") && !take_from_stock(client, "bolts"));
}

static void reach_no_node(consens_client_t *client)
{
    char job[1100];
    timeout_ms = BRIEF_MS;
    MUST(follow(client, "leader", count_items, NULL) == NULL);
    MUST(take_lock(client, "lock") == 0);
    MUST(!fenced_write(client, "lock", 1, consens_request_touch("lock", 4)));
    MUST(become_leader(client, "10.0.0.9:80") == 0);
    MUST(!register_service(client, "host", "service", "10.0.0.9:25"));
    MUST(!take_slot(client, "slots/1", 0));
    MUST(take_job(client, job) == 0);
    MUST(!cache_page(client, "page", "article", "text"));
    MUST(!may_call(client, "calls", 100));
    MUST(!take_from_stock(client, "bolts"));
}

int main(int argc, char **argv)
{
    char error[256];
    consens_client_t *client =
        consens_client_new(argc > 1 ? argv[1] : NULL, error, sizeof error);
    MUST(client != NULL);
    lock_and_lead(client);
    follow_the_leader(client);
    register_and_cache(client);
    take_slots_and_jobs(client);
    write_two_keys(client);
    MUST(may_call(client, "calls/c", 2));
    MUST(may_call(client, "calls/c", 2));
    MUST(!may_call(client, "calls/c", 2));
    lose_lock_and_election(client);
    lose_owners(client);
    lose_slots_and_jobs(client);
    get_responses_too_late(client);
    exceed_limits(client);
    consens_client_destroy(&client);
    MUST(argc == 3);
    MUST((client = consens_client_new(argv[2], error, sizeof error)) != NULL);
    reach_no_node(client);
    consens_client_destroy(&client);
    puts("all work");
}
