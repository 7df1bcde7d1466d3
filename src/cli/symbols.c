#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): dl_iterate_phdr
#include "cli/symbols.h"

#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

enum { SEGMENTS_MAX = 128 }; // each library has one with code, and a node loads about 30

static struct segment {
    const char *path; // "": the program
    uintptr_t base;   // of the file
    uintptr_t start;
    size_t bytes;
} segments[SEGMENTS_MAX];
static size_t segment_count;
static struct cs_view build_id;
static const ElfW(Sym) * symbols;
static size_t symbol_count;
static const char *names;

static void find_build_id(uintptr_t start, size_t bytes)
{
    for (uintptr_t at = start; at + sizeof(ElfW(Nhdr)) < start + bytes;) {
        const ElfW(Nhdr) *note = (const void *)at; // NOLINT(performance-no-int-to-ptr)
        size_t body = sizeof *note + ((note->n_namesz + 3) & ~3U);
        if (note->n_type == NT_GNU_BUILD_ID && note->n_namesz == sizeof "GNU") {
            build_id = view_of((const uint8_t *)note + body, note->n_descsz);
        }
        at += body + ((note->n_descsz + 3) & ~3U);
    }
}

static int note_file(struct dl_phdr_info *file, size_t bytes, void *context)
{
    (void)bytes;
    (void)context;
    for (size_t i = 0; i < file->dlpi_phnum && segment_count < SEGMENTS_MAX; i++) {
        const ElfW(Phdr) *header = &file->dlpi_phdr[i];
        uintptr_t start = file->dlpi_addr + header->p_vaddr;
        if (header->p_type == PT_LOAD && (header->p_flags & PF_X) != 0) {
            segments[segment_count++] = (struct segment){file->dlpi_name, file->dlpi_addr,
                                                         start, header->p_memsz};
        } else if (header->p_type == PT_NOTE && file->dlpi_name[0] == '\0') {
            find_build_id(start, header->p_memsz);
        }
    }
    return 0;
}

void symbols_init(void)
{
    (void)dl_iterate_phdr(note_file, nullptr);
}

struct cs_view symbols_build_id(void)
{
    return build_id;
}

/* This path leads to the running program even after an upgrade has replaced its file. */
void symbols_load(void)
{
    int file = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    const char *image =
        mmap(nullptr, (size_t)lseek(file, 0, SEEK_END), PROT_READ, MAP_PRIVATE, file, 0);
    (void)close(file);
    if (image == MAP_FAILED) {
        return;
    }
    const ElfW(Ehdr) *header = (const void *)image;
    const ElfW(Shdr) *sections = (const void *)(image + header->e_shoff);
    for (size_t i = 0; i < header->e_shnum; i++) {
        if (sections[i].sh_type == SHT_SYMTAB) {
            names = image + sections[sections[i].sh_link].sh_offset;
            symbols = (const void *)(image + sections[i].sh_offset);
            symbol_count = sections[i].sh_size / sizeof *symbols;
        }
    }
}

static const char *find_function(uintptr_t offset)
{
    for (size_t i = 0; i < symbol_count; i++) {
        if (ELF64_ST_TYPE(symbols[i].st_info) == STT_FUNC &&
            offset - symbols[i].st_value < symbols[i].st_size) {
            return names + symbols[i].st_name;
        }
    }
    return "consens";
}

struct symbol symbols_find(uintptr_t address)
{
    for (const struct segment *at = segments; at < segments + segment_count; at++) {
        if (address - at->start < at->bytes) {
            uintptr_t offset = address - at->base;
            const char *slash = strrchr(at->path, '/');
            const char *file = slash != nullptr ? slash + 1 : at->path;
            return (struct symbol){file[0] != '\0' ? file : find_function(offset),
                                   offset};
        }
    }
    return (struct symbol){};
}
