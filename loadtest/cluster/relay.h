/*
 * relay.h - a TCP proxy between the nodes that simulates partitions. It has one listener for each
 * ordered pair of nodes. A partitioned link stays open but forwards nothing, like a network that
 * drops every packet. The bytes in flight arrive when it is healed.
 *
 * Thread: its own; the functions here from main.
 */
#ifndef CONSENS_LOADTEST_CLUSTER_RELAY_H
#define CONSENS_LOADTEST_CLUSTER_RELAY_H

#include <stdint.h>

struct relay;

/* `ports` are the nodes' peer ports on 127.0.0.1. Returns NULL and sets errno on failure. */
struct relay *relay_new(const uint16_t *ports, uint32_t node_count);
void relay_destroy(struct relay **taken);

/* Returns the port to which node `from` must connect to reach node `to`. */
uint16_t relay_port(const struct relay *relay, uint32_t from, uint32_t to);
/* Partitions a node from all others, or heals that partition. */
void relay_isolate(struct relay *relay, uint32_t node, bool is_partitioned);

#endif
