/*
 * tsan.h - annotates for ThreadSanitizer that libzmq passes memory between threads. It cannot see
 * this itself, because libzmq is not instrumented.
 *
 * The sender calls TSAN_HAND_OVER() after its last write, the receiver TSAN_TAKE_OVER()
 * before its first read. In other builds both do nothing.
 *
 * TSan also misses that libzmq closes a descriptor and openat() reuses its number. So a thread
 * hands over TSAN_DESCRIPTORS after its last use of a ZMQ_FD, and the caller of openat() takes it.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_TSAN_H
#define CONSENS_BASE_TSAN_H

#include <stdio.h>

#define TSAN_DESCRIPTORS stdin // any address that all files know

#ifdef __SANITIZE_THREAD__
void __tsan_release(void *address); // NOLINT: names of the runtime
void __tsan_acquire(void *address); // NOLINT
#define TSAN_HAND_OVER(address) __tsan_release(address)
#define TSAN_TAKE_OVER(address) __tsan_acquire(address)
#else
#define TSAN_HAND_OVER(address) ((void)(address))
#define TSAN_TAKE_OVER(address) ((void)(address))
#endif

#endif
