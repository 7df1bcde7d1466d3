/*
 * own_urls.h - the addresses that this node announces through the log
 * (protocol/wire/announcement.h).
 *
 * Thread: any.
 */
#ifndef CONSENS_NODE_RUN_OWN_URLS_H
#define CONSENS_NODE_RUN_OWN_URLS_H

#include "config/settings.h"

struct own_urls { // "": none
    char etcd[SETTINGS_TEXT_BYTES];
    char inner_etcd[SETTINGS_TEXT_BYTES];
    char inner_client[SETTINGS_TEXT_BYTES];
};

struct own_urls own_urls_of(const struct settings *settings);

#endif
