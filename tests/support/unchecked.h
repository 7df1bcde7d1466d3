/*
 * unchecked.h - takes the place of base/check.h in the mutants that one judge must find alone. An
 * assertion would otherwise abort the simulator before that judge has seen the mistake.
 */
#ifndef CONSENS_SUPPORT_UNCHECKED_H
#define CONSENS_SUPPORT_UNCHECKED_H

#include "base/check.h"

#undef CHECK
#define CHECK(condition) ((void)(condition)) // some conditions have effects

#endif
