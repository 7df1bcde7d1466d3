/*
 * pid_cache.h - answers getpid() from memory.
 *
 * To detect a fork(), libzmq calls getpid() whenever it signals or checks a socket's mailbox, and
 * glibc makes a system call each time. That would be a third of a node's system calls. So the
 * program defines getpid(), and the dynamic linker binds libzmq to it. libconsens does not.
 *
 * Thread: main for pid_cache_start(); any for pid_cache_get().
 */
#ifndef CONSENS_NET_OVERRIDES_PID_CACHE_H
#define CONSENS_NET_OVERRIDES_PID_CACHE_H

#include <sys/types.h>

void pid_cache_start(void);
/* Before that call, and in the child of a later fork(), it asks the kernel. */
pid_t pid_cache_get(void);

#endif
