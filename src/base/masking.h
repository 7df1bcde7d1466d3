/*
 * masking.h - overwrites credentials in a message with stars. Messages quote wrong input, and the
 * code that refuses it cannot know that it was a misplaced credential.
 *
 * Thread: any, after masking_note_arguments().
 */
#ifndef CONSENS_BASE_MASKING_H
#define CONSENS_BASE_MASKING_H

#include <stddef.h>

/* Finds the passwords in these and in the environment's URLs. Call it before any thread starts. */
void masking_note_arguments(int argc, char *const *argv);

/* `text` has a zero byte after its `bytes`. */
void masking_hide_tokens(char *text, size_t bytes);
/* Cluster secrets, and the passwords of URLs and of the arguments. */
void masking_hide_secrets(char *text, size_t bytes);

#endif
