/*
 * mailbox.h - a queue of structs from one thread to another, with an eventfd that wakes the
 * receiver. A message costs at most one system call, where ZeroMQ's sockets need several.
 *
 * The lock covers only the links of the queue, so a thread that hangs on a disk never holds it.
 * Only a message that finds the queue empty signals the eventfd: take all messages before you wait.
 *
 * Thread: one sender and one receiver.
 */
#ifndef CONSENS_ENGINE_WAL_MAILBOX_H
#define CONSENS_ENGINE_WAL_MAILBOX_H

#include <stddef.h>

struct mailbox;

/* All its messages have this size. Returns NULL if out of descriptors. */
struct mailbox *mailbox_open(size_t message_bytes);
/* It must be empty. Accepts NULL. */
void mailbox_close(struct mailbox **mailbox);
/* For poll_set_add_signal(). */
int mailbox_descriptor(const struct mailbox *mailbox);

/* Copies the message. Never blocks or fails, so the sender must limit the length of the queue. */
void mailbox_send(struct mailbox *mailbox, const void *message);
/* Takes the oldest message. Returns false if there is none. */
bool mailbox_take(struct mailbox *mailbox, void *out_message);
/* Waits for a message, and takes it. */
void mailbox_await(struct mailbox *mailbox, void *out_message);

#endif
