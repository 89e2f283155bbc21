#include "io/real/build_info.h"

#include <link.h>
#include <stdio.h>
#include <string.h>

enum { BUILD_ID_MAX_BYTES = 32 };

static const char *build_info_revision_text = "unknown";
static char build_info_id_text[2 * BUILD_ID_MAX_BYTES + 1] = "unknown";

static size_t build_info_align(size_t size, size_t alignment)
{
    return (size + alignment - 1) & ~(alignment - 1);
}

/* A note is a header, a name and a value; elf(5). */
static void build_info_read_notes(const unsigned char *notes, size_t size, size_t alignment)
{
    for (size_t pos = 0; pos + sizeof(ElfW(Nhdr)) <= size;) {
        const ElfW(Nhdr) *note = (const void *)(notes + pos);
        size_t value_pos = build_info_align(pos + sizeof *note + note->n_namesz, alignment);
        if (note->n_type == NT_GNU_BUILD_ID && note->n_namesz == 4 && memcmp(note + 1, "GNU", 4) == 0)
            for (size_t i = 0; i < note->n_descsz && i < BUILD_ID_MAX_BYTES; i++)
                snprintf(build_info_id_text + 2 * i, 3, "%02x", notes[value_pos + i]);
        pos = build_info_align(value_pos + note->n_descsz, alignment);
    }
}

static int build_info_read_object(struct dl_phdr_info *object, size_t size, void *unused)
{
    for (int i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        if (segment->p_type == PT_NOTE)
            build_info_read_notes((const unsigned char *)(object->dlpi_addr + segment->p_vaddr), segment->p_memsz,
                                  segment->p_align == 8 ? 8 : 4);
    }
    return 1; /* the first object is the program */
}

void build_info_init(const char *revision)
{
    build_info_revision_text = revision;
    dl_iterate_phdr(build_info_read_object, NULL);
}

const char *build_info_revision(void)
{
    return build_info_revision_text;
}

const char *build_info_id(void)
{
    return build_info_id_text;
}
