/*
 * lookup_names.h - net/peers/lookup.h under the names that test_lookup.c uses. That test is listed
 * in tools/unlinted.txt, so it does not follow renames.
 */
#ifndef CONSENS_TESTS_LOOKUP_NAMES_H
#define CONSENS_TESTS_LOOKUP_NAMES_H

#include "net/peers/lookup.h"

#define search                address_choice
#define search_source         address_choice_source
#define SEARCH_CANDIDATES_MAX ADDRESS_CHOICE_CANDIDATES_MAX
#define SEARCH_NAME           ADDRESS_CHOICE_NAME
#define SEARCH_NAME_REST      ADDRESS_CHOICE_NAME_REST

#endif
