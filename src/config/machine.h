/*
 * machine.h - the names of this machine, and the node of a file that it stands for.
 *
 * Thread: any. machine_find_node() may block on a name server.
 */
#ifndef CONSENS_CONFIG_MACHINE_H
#define CONSENS_CONFIG_MACHINE_H

#include "config/address.h"
#include "config/settings.h"

/* The host name, or "" if the system has none. */
void machine_read_name(char out_name[SETTINGS_TEXT_BYTES]);

/* The cores that this process may use, by its affinity and its CPU limit. */
uint64_t machine_count_cores(void);

/* "a" fits "a.example", but "a.east" does not fit "a.west". */
bool machine_is_same_host(const char *left, const char *right);

/* True if a socket can be bound to this numeric address. */
bool machine_has_address(struct address address);

/*
 * Reserves a free port until the process exits, with a socket that never listens. The kernel then
 * chooses that port for no other socket, while listeners can bind it with SO_REUSEADDR.
 * Returns 0 with errno set if no port is free.
 */
uint32_t machine_reserve_port(void);

/*
 * Sets node_index to the node whose peer host, or else whose name, is the machine's name, or else
 * whose peer host is one of the machine's addresses, or else whose host does not resolve and whose
 * data directory exists. False if none fits, or several. If a host that does not resolve might have
 * fitted, it then sets is_name_unknown.
 */
bool machine_find_node(struct settings *settings, const char *machine_name);

/* The same by names alone, without a name server. */
bool machine_find_named_node(struct settings *settings, const char *machine_name);

/* Adds the node's hosts, http_names, the machine's name and loopback to own_hosts, each once. */
void machine_add_hosts(struct settings *settings, const struct settings_node *own);

/* Adds one more host to own_hosts. */
void machine_add_host(struct settings *settings, const struct address *address);
/* Adds the first ADDRESS_LIST_MAX addresses of the machine's interfaces. */
void machine_add_interfaces(struct settings *settings);

#endif
