/*
 * out_of_memory.h - makes every failed allocation of the program end with the message of
 * base/alloc.h and with CLI_OS_ERROR, also one inside a library. For a library that aborts
 * instead, cli/crash.h does so.
 *
 * Thread: main, before any other starts.
 */
#ifndef CONSENS_CLI_OUT_OF_MEMORY_H
#define CONSENS_CLI_OUT_OF_MEMORY_H

/* Only a command that runs nodes advises to lower limits/memory. */
void out_of_memory_install(bool runs_nodes);

#endif
