/*
 * port_calls_names.h - front/zmq/calls.h under the name that test_port_calls.c uses. That test is
 * listed in tools/unlinted.txt, so it does not follow renames.
 */
#ifndef CONSENS_TESTS_PORT_CALLS_NAMES_H
#define CONSENS_TESTS_PORT_CALLS_NAMES_H

#include "front/zmq/calls.h"

#define calls router_calls

#endif
