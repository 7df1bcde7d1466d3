/*
 * watch.h - calls that go on: the events of a watch, and where it goes on after a try has ended.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_WATCH_H
#define CONSENS_CLIENT_WATCH_H

#include "client/agent.h"

/* Gives the event to the callback. */
void watch_take_event(struct consens_future *future, const struct client_reply *reply);
/* Counts a `changes_lost`. True if another node may still have those changes. */
bool watch_may_move(const struct agent *agent,
                    struct call *call,
                    const struct client_reply *reply);

#endif
