/*
 * import_file.h - reads the JSON objects of an import file one at a time, so that the file may be
 * larger than memory. A file is any sequence of the following, with any whitespace:
 *
 *   {...}                               an object
 *   [{...}, ...]                        an array of objects
 *   {"header": ..., "kvs": [{...}]}     the output of `etcdctl get -w json`
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_FILE_H
#define CONSENS_CLI_IMPORT_IMPORT_FILE_H

#include "base/error.h"
#include "cli/remote/input.h"

/*
 * The ends of the first and the last line of an export with several keys, by which missing lines
 * show. The last mark has the number of keys between its two parts. Every line remains a key, for
 * other readers. A filter may remove lines on purpose, so the marks count only in this spelling,
 * whose space no JSON tool keeps.
 */
#define IMPORT_MARK       ", \"export\":\""
#define IMPORT_FIRST_MARK IMPORT_MARK "start\"}"
#define IMPORT_COUNT_END  " keys\"}"

enum import_mark { IMPORT_UNMARKED, IMPORT_FIRST, IMPORT_LAST };

struct import_export {      // between its two marks, which may come in either order
    enum import_mark begun; // the mark that has come
    uint64_t objects;       // since then, with that line
    uint64_t declared;      // by the last mark; 0: it does not say
};

enum import_place { IMPORT_ALONE, IMPORT_IN_LIST, IMPORT_IN_ETCD_LIST };

struct import_file { // initially zero, except for `input`
    struct input *input;
    enum import_place place;     // of the last object
    bool is_after_element;       // a comma or ] must follow
    bool is_partial;             // etcd has left keys out of its export
    struct import_export export; // the one that is being read
    struct import_export flawed; // the first that lacked a mark, or had a wrong count
    uint64_t objects;            // so far
    uint64_t arrays;             // likewise; an export of etcd is one, also without keys
    struct cs_buffer packed;     // the last object; the caller frees it
    uint64_t line;    // where the object begins, or of the error; at the end, the last
    uint64_t on_line; // the object's number among those of its line; 0: no object
};

enum import_found { IMPORT_OBJECT, IMPORT_END, IMPORT_MALFORMED, IMPORT_UNREADABLE };

/* IMPORT_OBJECT: file->packed holds the object as msgpack. IMPORT_MALFORMED: see out_error.
 * IMPORT_UNREADABLE: see input->error. */
enum import_found import_file_take(struct import_file *file, struct error *out_error);

/* At the end of the file. False: an export of consens in it is not whole; see out_error. */
bool import_file_check_exports(const struct import_file *file, struct error *out_error);

#endif
