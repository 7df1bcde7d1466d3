#include "base/curve.h"

#include "base/check.h"

#include <string.h>
#include <zmq.h>

enum { Z85_BYTES = CURVE_KEY_BYTES * 5 / 4 + 1 };

struct curve_pair curve_pair_of(const uint8_t secret_key[CURVE_KEY_BYTES])
{
    struct curve_pair pair = {};
    char secret_text[Z85_BYTES] = "";
    char public_text[Z85_BYTES] = "";
    memcpy(pair.secret_key, secret_key, CURVE_KEY_BYTES);
    CHECK(zmq_z85_encode(secret_text, secret_key, CURVE_KEY_BYTES) != nullptr);
    CHECK(zmq_curve_public(public_text, secret_text) == 0); // fails if libzmq lacks CURVE
    CHECK(zmq_z85_decode(pair.public_key, public_text) != nullptr);
    return pair;
}
