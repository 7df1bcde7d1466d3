/*
 * fake_bcrypt.h - gives nodes (nodes.h) random bits, and a cheap stand-in for the thread of bcrypt.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_FAKE_BCRYPT_H
#define CONSENS_TESTS_UNIT_FAKE_BCRYPT_H

#include "unit/support/nodes.h"

extern uint32_t fake_bcrypt_job_count;

/* A job takes `job_ms` of the nodes' time. */
void fake_bcrypt_attach(struct nodes *nodes, uint64_t job_ms);
/* As nodes_run(), but it also ends the jobs. */
void fake_bcrypt_run(struct nodes *nodes, uint64_t ms);

#endif
