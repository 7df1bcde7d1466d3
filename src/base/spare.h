/*
 * spare.h - probes whether this process can open more files and start more threads, because libzmq
 * aborts the process when it cannot. The result is only a momentary one.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_SPARE_H
#define CONSENS_BASE_SPARE_H

#include <stddef.h>
#include <stdint.h>

enum { SPARE_FILES_MAX = 64 }; // the largest `count` of spare_files()

/* Opens `count` descriptors and closes them again. Returns false if any could not be opened. */
bool spare_files(uint32_t count);

/*
 * Starts `count` threads and joins them. Returns 0 or the error of pthread_create(); *out_count is
 * the number started. A stack_bytes of 0 means the default size.
 */
int spare_threads(uint32_t count, size_t stack_bytes, uint32_t *out_count);

/* Explains an error of pthread_create(). `what` names the thread ("the engine's thread"). */
void thread_error_format(const char *what, int error, char *out_text, size_t text_bytes);
/*
 * Names the calling thread, in up to 15 bytes, and prepares it to report a crash. Every thread of a
 * node calls it first. On the main thread, it renames the process.
 */
void thread_set_name(const char *name);

#endif
