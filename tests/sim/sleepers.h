/*
 * sleepers.h - finds writes that a node holds although they could be done (K4). Answers do not
 * show these: such a write is proposed when its time is over, and succeeds late.
 *
 * Thread: the simulator's.
 */
#ifndef CONSENS_TESTS_SIM_SLEEPERS_H
#define CONSENS_TESTS_SIM_SLEEPERS_H

#include "engine/service/service.h"

/* True if the conditions of a held write hold, and nothing under way will wake it. */
bool sleepers_has_any(const struct service *service);

#endif
