/*
 * token_uses.h - logs which tokens this node has seen in use, for the list of tokens. callers.h
 * collects those whose last use is an hour old. One write a second carries them all.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_TOKEN_USES_H
#define CONSENS_ENGINE_SERVICE_TOKEN_USES_H

#include "engine/service/keys/write_path.h"

/* End of a turn. */
void token_uses_flush(struct callers *callers, struct write_path *writes);
uint64_t token_uses_next_ms(const struct callers *callers);

#endif
