/* A note makes a decision of one start known to later starts, so every change is synced. */
#include "node/datadir/notes.h"

#include "base/extremes.h"
#include "base/hex.h"
#include "engine/wal/restored.h"
#include "engine/wal/small_files.h"

#include <errno.h>
#include <string.h>

static const char RECOVERY[] = "recovery";

int note_read(const struct files *files, const char *name, struct error *out)
{
    struct cs_buffer page = {};
    int error = small_file_read(files, name, FILES_ALIGN_BYTES, &page);
    *out = (struct error){};
    (void)store_view(out->text, view_of(page.data, smaller(page.bytes, ERROR_BYTES - 1)));
    buffer_fini(&page);
    return error;
}

int note_write(const struct files *files, const char *name, const char *text)
{
    return small_file_replace(files, name, view_of_text(text));
}

int note_remove(const struct files *files, const char *name)
{
    int error = -files->remove_file(files->context, name);
    if (error == 0) {
        return -files->sync_directory(files->context);
    }
    return error == ENOENT ? 0 : error;
}

int note_read_source(const struct files *files, struct source_note *out)
{
    enum { ID_BYTES = 16, DIGITS = 2 * ID_BYTES };
    struct error note;
    uint8_t id[ID_BYTES];
    int error = note_read(files, SOURCE_NOTE_NAME, &note);
    *out = (struct source_note){};
    if (error != 0 || !hex_decode(view_of(note.text, DIGITS), id, sizeof id)) {
        return error == ENOENT ? 0 : error;
    }
    for (size_t i = 0; i < ID_BYTES / 2; i++) {
        out->predecessor.high = out->predecessor.high << 8 | id[i];
        out->predecessor.low = out->predecessor.low << 8 | id[ID_BYTES / 2 + i];
    }
    const char *rest = note.text + DIGITS + 1;
    out->is_recovery = strcmp(rest, RECOVERY) == 0;
    memcpy(out->backup.text, rest, out->is_recovery ? 0 : DIGITS);
    return 0;
}

int note_write_source(const struct files *files, const struct source_note *source)
{
    struct error note;
    (void)error_set(&note, "%s %s", field_format_id(source->predecessor).text,
                    source->is_recovery ? RECOVERY : source->backup.text);
    return note_write(files, SOURCE_NOTE_NAME, note.text);
}
