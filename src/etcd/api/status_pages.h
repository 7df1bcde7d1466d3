/*
 * status_pages.h - the calls behind /-/status and /-/members, for `consens status`.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_ETCD_API_STATUS_PAGES_H
#define CONSENS_ETCD_API_STATUS_PAGES_H

#include "etcd/api/etcd.h"

// Like etcd_callers_page, they respond with the JSON of the native API.
extern const struct etcd_method etcd_status_page;
extern const struct etcd_method etcd_members_page;

#endif
