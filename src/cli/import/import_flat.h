/*
 * import_flat.h - converts the usual object of an import file to msgpack in one pass, without
 * building a tree. It never rejects: any other text is left to in_json_read_part(), which gives the
 * same bytes for every text that is accepted here.
 *
 * Thread: any.
 */
#ifndef CONSENS_CLI_IMPORT_IMPORT_FLAT_H
#define CONSENS_CLI_IMPORT_IMPORT_FLAT_H

#include "base/bytes.h"

/*
 * Reads an object of 1 to 15 fields, whose values are strings without \u, or unsigned numbers of up
 * to 18 digits. Replaces the contents of `out`. Returns the object's length in `text`, or 0 if the
 * text does not begin with such an object.
 */
size_t import_flat_read(struct cs_view text, struct cs_buffer *out);

#endif
