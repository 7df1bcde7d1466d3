/*
 * A program with buffers of CONSENS_KEY_BYTES_MAX, for long_keys.sh. It prints what it is given:
 * each code, and the longest key. With ASKS defined, it asks for long keys.
 */
#include <consens/client.h>
#include <semaphore.h>
#include <stdio.h>
#include <string.h>

static consens_client_t *client;
static size_t longest;
static sem_t watched;

static void note(size_t bytes)
{
    longest = bytes > longest ? bytes : longest;
}

static void note_items(const struct consens_item *const *items, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        note(items[i]->key_bytes);
        note(items[i]->owner_bytes);
    }
}

static consens_request_t *prepare(consens_request_t *request)
{
#ifdef ASKS
    consens_request_set_long_keys(request);
#endif
    consens_request_set_timeout(request, CONSENS_TIMEOUT_MAX_MS);
    longest = 0;
    return request;
}

static void run(const char *name, consens_request_t *request)
{
    consens_future_t *future = consens_send(client, prepare(request));
    const struct consens_answer *answer = consens_future_get(future);
    bool is_dropped = answer->is_dropped;
    note(answer->owner_bytes);
    note_items(answer->items, answer->item_count);
    for (uint32_t i = 0; i < answer->result_count; i++) {
        note(answer->results[i]->owner_bytes);
        note_items(answer->results[i]->items, answer->results[i]->item_count);
        is_dropped = is_dropped || answer->results[i]->is_dropped;
    }
    (void)printf("%s:%s:%zu%s ", name, answer->word, longest,
                 is_dropped ? ":dropped" : "");
    consens_future_destroy(&future);
    consens_request_destroy(&request);
}

static void run_txn(const char *name, consens_request_t *read, consens_request_t *write)
{
    consens_request_t *txn = consens_request_txn();
    consens_txn_then(txn, read);
    if (write != NULL) {
        consens_txn_then(txn, write);
    }
    run(name, txn);
    consens_request_destroy(&read);
    consens_request_destroy(&write);
}

static void take_event(const struct consens_event *event, void *context)
{
    const char **word = context;
    note_items(event->items, event->item_count);
    if (*word == NULL && event->kind >= CONSENS_EVENT_SYNC) {
        *word = event->answer != NULL ? consens_code_word(event->answer->code) : "sync";
        (void)sem_post(&watched);
    }
}

static void watch(void)
{
    const char *word = NULL;
    consens_request_t *request = prepare(consens_request_watch("long/", 5));
    consens_request_set_since(request, 0);
    (void)sem_init(&watched, 0, 0);
    consens_future_t *future = consens_watch(client, request, take_event, (void *)&word);
    (void)sem_wait(&watched);
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    (void)printf("watch:%s:%zu ", word, longest);
}

int main(int argc, char **argv)
{
    static char key[2 * CONSENS_KEY_BYTES_MAX];
    char error[256];
    client = consens_client_new(argc > 1 ? argv[1] : NULL, error, sizeof error);
    if (client == NULL) {
        (void)fprintf(stderr, "%s\n", error);
        return 1;
    }
    memset(key, 'c', sizeof key);
    run("put", consens_request_put(key, sizeof key, "", 0));
    run("list", consens_request_list("long/", 5));
    run("get", consens_request_get("owned", 5));
    run_txn("reads", consens_request_list("long/", 5), NULL);
    run_txn("writes", consens_request_get("owned", 5), consens_request_incr("n", 1, 1));
    watch();
    consens_request_t *put = consens_request_put("owned", 5, "", 0);
    consens_request_set_keep(put);
    consens_request_set_prev_item(put);
    run("prev", put);
    consens_client_destroy(&client);
    return 0;
}
