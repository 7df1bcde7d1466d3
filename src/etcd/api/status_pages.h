/*
 * status_pages.h - the calls behind `consens status`, `top` and `brake` on etcd's port.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_ETCD_API_STATUS_PAGES_H
#define CONSENS_ETCD_API_STATUS_PAGES_H

#include "etcd/api/etcd.h"

// The JSON of the native API. These take a PutRequest, whose value is the request's body.
extern const struct etcd_method etcd_status_page;
extern const struct etcd_method etcd_members_page;
extern const struct etcd_method etcd_callers_page;
extern const struct etcd_method etcd_brake_page;

#endif
