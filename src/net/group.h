/*
 * group.h - one instance of civetweb, whose threads are workers (worker.h).
 *
 * Thread: one thread starts and stops a group.
 */
#ifndef CONSENS_NET_GROUP_H
#define CONSENS_NET_GROUP_H

#include "net/worker.h"

struct group;

/*
 * Starts `size` workers and civetweb's master thread. False: not all of them run. The caller must
 * stop *out_group unless it is NULL.
 */
bool group_start(struct http *http,
                 struct idle_list *idle_list,
                 uint32_t size,
                 struct group **out_group);

/*
 * Joins the threads; their idle list must have ended. False: civetweb has no master thread, without
 * which it cannot stop. The workers then stay idle until exit, and `http` must stay, too.
 */
bool group_stop(struct group **group);

#endif
