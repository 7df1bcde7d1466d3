/*
 * fault_switch.h - faults that `consens dev` injects into its running nodes.
 *
 * The struct is in memory that `consens dev` shares with the nodes it forks. No flag, variable,
 * file or socket sets it, so faults cannot be injected into other nodes.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_FAULT_SWITCH_H
#define CONSENS_BASE_FAULT_SWITCH_H

#include <stdatomic.h>
#include <stdint.h>

struct fault_switch {
    atomic_bool is_isolated;        // drops all frames to and from the other nodes
    _Atomic uint32_t sync_delay_ms; // added to every sync of the log
};

#endif
