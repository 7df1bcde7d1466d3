/*
 * raft_file.h - writes protobuf messages, and segments of etcd's WAL (etcd/file/raft_log.h).
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_RAFT_FILE_H
#define CONSENS_TESTS_UNIT_SUPPORT_RAFT_FILE_H

#include "etcd/file/raft_log.h"

enum {
    RAFT_FILE_IDS = 1,
    RAFT_FILE_ENTRY,
    RAFT_FILE_STATE,
    RAFT_FILE_CRC,
    RAFT_FILE_SNAPSHOT
};

struct raft_file { // starts zeroed
    struct cs_buffer bytes;
    uint32_t crc;
};

/*
 * Appends the message that a text such as "1=7 2='key' 3{1=0}" describes: a number, bytes, and a
 * nested message.
 */
void raft_file_encode(struct cs_buffer *out, const char *text);

/* Begins a segment of the member 1. The checksum goes on from the one before. */
void raft_file_begin(struct raft_file *file);
void raft_file_add(struct raft_file *file, uint64_t type, struct cs_view data);
/* Likewise, from a text for raft_file_encode(). */
void raft_file_print(struct raft_file *file, uint64_t type, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Appends a .snap file. `members` is a text for raft_file_encode(). */
void raft_file_encode_snap(struct cs_buffer *out,
                           unsigned index,
                           const char *members,
                           struct cs_view store);

bool raft_file_scan(const struct raft_file *file, struct raft_log *log, bool is_last);

#endif
