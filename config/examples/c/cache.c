/*
 * cache.c - keeps a copy of the keys with a prefix, and prints it from an event loop.
 *
 *     cc cache.c -o cache -pthread $(pkg-config --cflags --libs consens)
 *     ./cache tcp://127.0.0.1:23000,tcp://127.0.0.1:24000 app/
 *
 * The watch's callback runs on the library's thread and must not block. So it only updates the
 * copy and wakes the loop through an eventfd; with libuv, call uv_async_send() instead. A slow loop
 * skips states, and no queue grows. Keys and values are treated as text.
 */
#include "common.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>

enum { SILENCE_MS = 20 * 1000 }; // a working watch has an event at least every 15 s

struct entry { // of a list that is sorted by key; use a map for many keys
    struct entry *next;
    char *key;
    char *value;
};

struct cache {
    int wake_fd;
    pthread_mutex_t mutex; // guards the fields below
    struct entry *entries;
    bool is_complete; // the entries equal the store at one revision
    bool has_changed;
    bool has_ended;
};

static void *allocated(void *memory)
{
    if (memory == NULL) {
        perror("cache");
        abort();
    }
    return memory;
}

static void remove_entry(struct entry **link)
{
    struct entry *entry = *link;
    *link = entry->next;
    free(entry->key);
    free(entry->value);
    free(entry);
}

static void clear(struct cache *cache)
{
    while (cache->entries != NULL) {
        remove_entry(&cache->entries);
    }
    cache->has_changed = true;
}

static void apply(struct cache *cache, const struct consens_item *item)
{
    struct entry **link = &cache->entries;
    while (*link != NULL && strcmp((*link)->key, item->key) < 0) {
        link = &(*link)->next;
    }
    if (*link != NULL && strcmp((*link)->key, item->key) == 0) {
        remove_entry(link);
    }
    if (item->reason == CONSENS_IS_THERE) { // copy it: the event ends with the callback
        struct entry *entry = allocated(malloc(sizeof *entry));
        entry->key = allocated(strdup(item->key));
        entry->value = allocated(strdup(item->value));
        entry->next = *link;
        *link = entry;
    }
    cache->has_changed = true;
}

static void on_event(const struct consens_event *event, void *context)
{
    struct cache *cache = context;
    pthread_mutex_lock(&cache->mutex);
    switch (event->kind) {
    case CONSENS_EVENT_RESET: // deletions may have been missed: all keys follow
        clear(cache);
        cache->is_complete = false;
        break;
    case CONSENS_EVENT_SKIPPED: // the changed keys follow, in key order
        cache->is_complete = false;
        break;
    case CONSENS_EVENT_CHANGES:
        for (uint32_t i = 0; i < event->item_count; i++) {
            apply(cache, event->items[i]);
        }
        break;
    case CONSENS_EVENT_SYNC:
        cache->is_complete = true;
        break;
    case CONSENS_EVENT_END: // final, because the library itself resumes after an outage
        cache->has_ended = true;
        break;
    }
    pthread_mutex_unlock(&cache->mutex);
    eventfd_write(cache->wake_fd, 1);
}

/* Replace this with your own: it builds what the loop needs, such as a routing table. The loop
 * keeps using the previous result while the copy is incomplete. */
static char *render(const struct entry *entries)
{
    char *text = NULL;
    size_t bytes = 0;
    FILE *stream = allocated(open_memstream(&text, &bytes));
    for (const struct entry *entry = entries; entry != NULL; entry = entry->next) {
        (void)fprintf(stream, " %s=%s", entry->key, entry->value);
    }
    return allocated(fclose(stream) == 0 ? text : NULL);
}

/* Runs in the loop. Returns false once the watch has ended. */
static bool on_wake(struct cache *cache)
{
    eventfd_t count = 0;
    eventfd_read(cache->wake_fd, &count);
    char *text = NULL;
    pthread_mutex_lock(&cache->mutex);
    if (cache->is_complete && cache->has_changed) {
        text = render(cache->entries);
        cache->has_changed = false;
    }
    bool has_ended = cache->has_ended;
    pthread_mutex_unlock(&cache->mutex);
    if (text != NULL) {
        printf("keys:%s\n", text); // may block, so the mutex is released first
        free(text);
    }
    return !has_ended;
}

/* Returns true after a signal, and false after an error. */
static bool
follow(consens_client_t *client, const char *prefix, int wake_fd, int signal_fd)
{
    // A watch waits silently for a node, even at a wrong port. A read reports such a mistake.
    consens_request_t *probe = consens_request_list(prefix, strlen(prefix));
    consens_request_set_limit(probe, 1);
    if (call(client, probe) == FAILED) {
        return false;
    }
    struct cache cache = {.wake_fd = wake_fd,
                          .mutex = PTHREAD_MUTEX_INITIALIZER,
                          .has_changed = true};
    consens_request_t *request = consens_request_watch(prefix, strlen(prefix));
    consens_request_set_since(request, 0); // begins with all current keys
    consens_future_t *watch = consens_watch(client, request, on_event, &cache);
    consens_request_destroy(&request);

    struct pollfd fds[] = {{wake_fd, POLLIN, 0},
                           {signal_fd, POLLIN, 0}}; // add your sockets
    while (fds[1].revents == 0) {
        if (poll(fds, 2, SILENCE_MS) == 0) {
            (void)fputs("no node with a quorum responds: the copy may be stale\n",
                        stderr);
        }
        if (fds[0].revents != 0 && !on_wake(&cache)) {
            (void)outcome_of(consens_future_get(watch));
            break;
        }
    }
    consens_future_destroy(&watch); // after this, the callback no longer runs
    clear(&cache);
    return fds[1].revents != 0;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        (void)fputs("usage: cache ENDPOINTS PREFIX\n", stderr);
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    int signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
    int wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (signal_fd < 0 || wake_fd < 0) {
        perror("cache");
        return 1;
    }
    consens_client_t *client = open_client(argv[1]);
    bool is_ok = client != NULL && follow(client, argv[2], wake_fd, signal_fd);
    consens_client_destroy(&client);
    return !is_ok;
}
