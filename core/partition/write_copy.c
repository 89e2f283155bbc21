#include "core/partition/write_copy.h"

static void write_copy_done(struct partition_append *append)
{
}

void write_copy_init(struct write_copy *copy, struct mem *mem, struct partition_append *const *appends,
                     struct log_piece *pieces, int count)
{
    size_t size = (size_t)count * sizeof(*copy->appends);
    for (int i = 0; i < count; i++)
        size += appends[i]->length;
    struct partition_append *copies = mem_alloc(mem, size);
    if (copies == NULL)
        return;
    *copy = (struct write_copy){.appends = copies, .size = size, .count = count};
    uint8_t *records = (uint8_t *)(copies + count);
    for (int i = 0; i < count; i++) {
        copies[i] = *appends[i];
        copies[i].done = write_copy_done;
        copies[i].acks = 0;
        copies[i].run = NULL;
        copies[i].records = pieces[i].data = memcpy(records, appends[i]->records, appends[i]->length);
        pieces[i].header = &copies[i].header;
        records += appends[i]->length;
    }
}

void write_copy_fini(struct write_copy *copy, struct mem *mem)
{
    if (copy->count > 0)
        mem_free(mem, copy->appends, copy->size);
}
