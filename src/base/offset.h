/*
 * offset.h - the offset of a field, for tables that read and write structs through offsets.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_OFFSET_H
#define CONSENS_BASE_OFFSET_H

#include <stddef.h>

extern void *const offset_no_object; // never evaluated, so it needs no definition

// Does not compile unless the field has this type. That of an array is a pointer.
// clang-format off
// NOLINTBEGIN(bugprone-macro-parentheses): types and fields cannot have any
#define OFFSET_OF(owner, field, type) \
    _Generic(((owner *)offset_no_object)->field, type: offsetof(owner, field))
// NOLINTEND(bugprone-macro-parentheses)
// clang-format on

#endif
