/*
 * number.h - integers in JSON, which may have a fraction or an exponent: 60, 60.0 or 6e1.
 *
 * The last two forms come from encoders that hold numbers as doubles, and these round. lua-cjson
 * keeps 14 digits, so it writes the revision 100000000000003 as 1e+14, and a watch from there would
 * get the wrong events. Such a form is therefore accepted only below 10^14, or below 2^53 if it has
 * all its digits.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_PROTO_NUMBER_H
#define CONSENS_ETCD_PROTO_NUMBER_H

#include "base/bytes.h"

enum number_form {
    NUMBER_EXACT,
    NUMBER_ROUNDED, // possibly
    NUMBER_INVALID, // no integer, or its magnitude exceeds 64 bits
};

struct number {
    bool is_negative;
    uint64_t magnitude;
};

enum number_form number_parse(struct cs_view text, struct number *out);
/* True for a valid JSON number with a fraction, an exponent, or more than 18 digits. */
bool number_is_unusual(struct cs_view text);

#endif
