/*
 * snapshot_etcd_info.h - prints what `consens snapshot` has found in a file of etcd.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_SNAPSHOT_ETCD_INFO_H
#define CONSENS_CLI_ADMIN_SNAPSHOT_ETCD_INFO_H

#include "etcd/file/survey.h"

#include <stdio.h>

/* The whole survey, to stdout. */
void etcd_info_print_text(const struct survey *survey);
void etcd_info_print_json(const struct survey *survey);

/* Two of its parts, as lines of text. */
void etcd_info_print_omissions(const struct survey *survey, FILE *stream);
void etcd_info_print_misfits(const struct survey *survey, FILE *stream);

#endif
