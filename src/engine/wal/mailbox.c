#include "engine/wal/mailbox.h"

#include "base/alloc.h"
#include "base/check.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <unistd.h>

struct item {
    STAILQ_ENTRY(item) links;
    char message[];
};

struct mailbox {
    pthread_mutex_t lock; // of `items`
    STAILQ_HEAD(item_list, item) items;
    size_t message_bytes;
    int descriptor;
};

struct mailbox *mailbox_open(size_t message_bytes)
{
    int descriptor = eventfd(0, EFD_CLOEXEC);
    if (descriptor < 0) {
        return nullptr;
    }
    struct mailbox *mailbox = alloc_bytes(sizeof *mailbox);
    *mailbox = (struct mailbox){.message_bytes = message_bytes, .descriptor = descriptor};
    CHECK(pthread_mutex_init(&mailbox->lock, nullptr) == 0);
    STAILQ_INIT(&mailbox->items);
    return mailbox;
}

void mailbox_close(struct mailbox **mailbox)
{
    struct mailbox *self = *mailbox;
    *mailbox = nullptr;
    if (self != nullptr) {
        CHECK(STAILQ_EMPTY(&self->items));
        CHECK(pthread_mutex_destroy(&self->lock) == 0);
        (void)close(self->descriptor);
        free(self);
    }
}

int mailbox_descriptor(const struct mailbox *mailbox)
{
    return mailbox->descriptor;
}

void mailbox_send(struct mailbox *mailbox, const void *message)
{
    struct item *item = alloc_bytes(sizeof *item + mailbox->message_bytes);
    memcpy(item->message, message, mailbox->message_bytes);
    CHECK(pthread_mutex_lock(&mailbox->lock) == 0);
    bool was_empty = STAILQ_EMPTY(&mailbox->items);
    STAILQ_INSERT_TAIL(&mailbox->items, item, links);
    CHECK(pthread_mutex_unlock(&mailbox->lock) == 0);
    if (was_empty) { // after the unlock, or the receiver would wake only to wait for it
        CHECK(eventfd_write(mailbox->descriptor, 1) == 0);
    }
}

bool mailbox_take(struct mailbox *mailbox, void *out_message)
{
    CHECK(pthread_mutex_lock(&mailbox->lock) == 0);
    struct item *item = STAILQ_FIRST(&mailbox->items);
    if (item != nullptr) {
        STAILQ_REMOVE_HEAD(&mailbox->items, links);
    }
    CHECK(pthread_mutex_unlock(&mailbox->lock) == 0);
    if (item == nullptr) {
        return false;
    }
    memcpy(out_message, item->message, mailbox->message_bytes);
    free(item);
    return true;
}

void mailbox_await(struct mailbox *mailbox, void *out_message)
{
    while (!mailbox_take(mailbox, out_message)) {
        eventfd_t ignored = 0;
        CHECK(eventfd_read(mailbox->descriptor, &ignored) == 0 || errno == EINTR);
    }
}
