/*
 * pid_cache.h - answers getpid() from memory.
 *
 * To detect a fork(), libzmq calls getpid() whenever it signals or checks a socket's mailbox, and
 * glibc makes a system call each time. That would be a third of a node's system calls. So the
 * program defines getpid(), and the dynamic linker binds libzmq to it. libconsens does not.
 *
 * Thread: main for pid_cache_start(); any for getpid().
 */
#ifndef CONSENS_NODE_PID_CACHE_H
#define CONSENS_NODE_PID_CACHE_H

/* Until this call, and in the child of a later fork(), getpid() asks the kernel. */
void pid_cache_start(void);

#endif
