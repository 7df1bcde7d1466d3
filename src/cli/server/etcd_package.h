/*
 * etcd_package.h - warns a node that depends on Debian's package etcd-server.
 *
 * Thread: main.
 */
#ifndef CONSENS_CLI_SERVER_ETCD_PACKAGE_H
#define CONSENS_CLI_SERVER_ETCD_PACKAGE_H

/* Logs a warning if a purge would delete this data directory, or the node's user. */
void etcd_package_warn(const char *directory);

#endif
