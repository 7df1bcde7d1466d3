/*
 * snapshot_survey.h - prints what `consens snapshot` has found in a file of etcd.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_SNAPSHOT_SURVEY_H
#define CONSENS_CLI_ADMIN_SNAPSHOT_SURVEY_H

#include "etcd/file/survey.h"

#include <stdio.h>

/* The whole survey, to stdout. */
void survey_print_text(const struct survey *survey);
void survey_print_json(const struct survey *survey);

/* Two of its parts, as lines of text. */
void survey_print_omissions(const struct survey *survey, FILE *stream);
void survey_print_misfits(const struct survey *survey, FILE *stream);

#endif
