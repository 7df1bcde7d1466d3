/*
 * version.h - the number of this release.
 *
 * Thread: any.
 */
#ifndef CONSENS_CLI_VERSION_H
#define CONSENS_CLI_VERSION_H

/* Its middle number is LEVEL_OWN (base/level.h). */
#define CLI_VERSION "0.2.0"

#endif
