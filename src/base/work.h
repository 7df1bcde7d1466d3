/*
 * work.h - units of work of the engine. A turn ends after an amount of work, not of time, so that a
 * replica needs no clock. One unit takes about 100 ns.
 *
 * Work affects only when something is done, never its result.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_WORK_H
#define CONSENS_BASE_WORK_H

enum {
    WORK_OF_TURN = 50000, // for each of: requests of a port, decided commands, reads
    WORK_OF_MS = 10000,
    WORK_OF_RANGE = 1000, // the least estimate for a range: it may grow until it is read
    WORK_RESULT_BYTES = 32,  // bytes of a result that reach the client per unit
    WORK_OF_VISIT = 1,       // a key visited by a scan
    WORK_OF_STEP = 10,       // a command; a key that is looked up or changed
    WORK_COPIED_BYTES = 512, // bytes copied or hashed per unit
    WORK_SAVED_BYTES = 128,  // bytes written to a snapshot per unit: two copies
};

#endif
