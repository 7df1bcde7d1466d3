/*
 * work.h - the measure of the engine's effort. A turn ends after an amount of work, not of time, so
 * that a replica needs no clock. A unit takes about 100 ns.
 *
 * Work decides only when something is done, never its result.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_WORK_H
#define CONSENS_BASE_WORK_H

enum {
    WORK_OF_TURN = 50000,    // for each of: requests of a port, decided commands, reads
    WORK_OF_VISIT = 1,       // a key that a walk passes
    WORK_OF_STEP = 10,       // a command; a key that is looked up or changed
    WORK_COPIED_BYTES = 512, // so many bytes are copied or hashed for one unit
    WORK_SAVED_BYTES = 128,  // ... or put into a snapshot: two copies into fresh pages
};

#endif
