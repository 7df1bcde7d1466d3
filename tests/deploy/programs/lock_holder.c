/* lock-holder ENDPOINTS USER PASSWORD: holds a lock, watches and writes with libconsens, and
 * leaves all retries to the library. README.md explains its output. */
#include <consens/client.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define LOCK    "libconsens/lock"
#define SETTING "libconsens/setting"
#define WRITTEN "libconsens/written"

enum { TTL_MS = 30 * 1000, ROUNDS_PER_RENEWAL = 10, ROUNDS_MAX = 3600 };

static void on_event(const struct consens_event *event, void *context)
{
    (void)context;
    for (uint32_t i = 0; i < event->item_count; i++) {
        printf("saw %s\n", (const char *)event->items[i]->value);
    }
    if (event->kind == CONSENS_EVENT_END) {
        printf("the watch has ended: %s\n", event->answer->detail);
    }
}

/* Destroys the request, and returns the created revision of its key. */
static uint64_t call(consens_client_t *client, consens_request_t *request)
{
    consens_future_t *future = consens_send(client, request);
    const struct consens_answer *answer = consens_future_get(future);
    if (answer->code <= CONSENS_UPDATED) {
        printf("wrote at %s\n", answer->endpoint);
    } else {
        printf("failed: %s: %s\n", answer->word, answer->detail);
    }
    uint64_t created = answer->created_revision;
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return created;
}

int main(int argc, char **argv)
{
    char error[256] = "usage: lock-holder ENDPOINTS USER PASSWORD";
    consens_client_t *client =
        argc == 4
            ? consens_client_new_user(argv[1], argv[2], argv[3], error, sizeof error)
            : NULL;
    if (client == NULL) {
        (void)fprintf(stderr, "%s\n", error);
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    consens_request_t *request = consens_request_watch(SETTING, strlen(SETTING));
    consens_request_set_since(request, 0);
    consens_future_t *watch = consens_watch(client, request, on_event, NULL);
    consens_request_destroy(&request);

    request = consens_request_put(LOCK, strlen(LOCK), "me", 2);
    consens_request_set_condition(request, CONSENS_IF_ABSENT, 0);
    consens_request_set_ttl(request, TTL_MS);
    uint64_t token = call(client, request);
    printf("ready\n");
    for (int round = 1; token != 0 && round <= ROUNDS_MAX; round++) {
        request = round % ROUNDS_PER_RENEWAL == 0
                      ? consens_request_touch(LOCK, strlen(LOCK))
                      : consens_request_put(WRITTEN, strlen(WRITTEN), "x", 1);
        consens_request_set_fence(request, LOCK, strlen(LOCK), token);
        (void)call(client, request);
        (void)poll(NULL, 0, 1000);
    }
    consens_future_destroy(&watch);
    consens_client_destroy(&client);
    return 1;
}
