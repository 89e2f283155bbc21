/* After a crash: what the journals of a directory hold goes into the segments again.
 *
 *   each file: heads of blocks, in order of their numbers -> entries (struct ref) -> those that no later entry of their
 *   partition calls flushed -> sorted by partition, so that each segment is opened once -> written, flushed
 */
#include "core/journal/format.h"
#include "core/wire/crc32c.h"

#include <stdio.h>
#include <stdlib.h>

struct blocks {
    struct journal_block *items;
    size_t count, capacity;
};

struct ref {
    struct journal_item item;
    int64_t data_pos; /* in the journal's file */
    size_t order;
};
struct refs {
    struct ref *items;
    size_t count, capacity;
};

enum { WRITTEN_MAX = 4096 };

struct reading {
    struct journal_replay *replay;
    io_file file;
    int64_t size;
    struct journal_head head;
    struct blocks blocks;
    struct refs refs;
    uint8_t *bytes;
    size_t room;                  /* there */
    io_file written[WRITTEN_MAX]; /* segments that are to be flushed together, still open */
    int written_count;
    bool one_by_one; /* flushing everything has failed somewhere */
    uint64_t needed, complete;
};

static bool grow(struct mem *mem, void **items, size_t *capacity, size_t count, size_t size)
{
    if (count < *capacity)
        return true;
    size_t larger = *capacity == 0 ? 256 : *capacity * 2;
    void *moved = mem_resize(mem, *items, *capacity * size, larger * size);
    if (moved == NULL)
        return false;
    *items = moved;
    *capacity = larger;
    return true;
}

static enum err read_exactly(struct reading *reading, size_t length, int64_t pos)
{
    size_t got;
    enum err err = fs_read(reading->replay->fs, reading->file, reading->bytes, length, pos, &got);
    return err == ERR_OK && got < length ? ERR_CORRUPT : err;
}

/* ---- blocks ------------------------------------------------------------------------------------------------------ */

static enum err note_block(struct reading *reading, const struct journal_block *block)
{
    struct blocks *blocks = &reading->blocks;
    if (!grow(reading->replay->mem, (void **)&blocks->items, &blocks->capacity, blocks->count, sizeof(*blocks->items)))
        return ERR_NO_MEMORY;
    blocks->items[blocks->count++] = *block;
    if (block->needed > reading->needed)
        reading->needed = block->needed;
    if (block->complete > reading->complete)
        reading->complete = block->complete;
    return ERR_OK;
}

/* Every page may begin a block; what lies inside of one is not looked at. */
static enum err find_blocks(struct reading *reading)
{
    enum { STEP = JOURNAL_BLOCK_MAX };
    struct journal_block block;
    int64_t next = JOURNAL_PAGE;
    for (int64_t from = JOURNAL_PAGE; from < reading->size; from += STEP) {
        size_t length = size_min(STEP, (size_t)(reading->size - from));
        enum err err = next < from + (int64_t)length ? read_exactly(reading, length, from) : ERR_OK;
        while (err == ERR_OK && next + JOURNAL_PAGE <= from + (int64_t)length) {
            bool found = journal_get_block(reading->bytes + (next - from), &block) && block.pos == next &&
                         journal_life_equal(block.life, reading->head.life);
            next += found ? journal_block_pages(block.length) : JOURNAL_PAGE;
            if (found)
                err = note_block(reading, &block);
        }
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

static int by_number(const void *one, const void *other)
{
    const struct journal_block *a = one, *b = other;
    return (a->number > b->number) - (a->number < b->number);
}

static enum err note_items(struct reading *reading, const struct journal_block *block)
{
    struct refs *refs = &reading->refs;
    struct ref ref;
    for (size_t at = 0; at < block->length; at += JOURNAL_ENTRY_BYTES + ref.item.length) {
        if (!journal_get_item(reading->bytes + at, block->length - at, &ref.item))
            return ERR_CORRUPT; /* although the CRC is right */
        ref.data_pos = block->pos + JOURNAL_BLOCK_BYTES + (int64_t)at + JOURNAL_ENTRY_BYTES;
        ref.order = refs->count;
        if (!grow(reading->replay->mem, (void **)&refs->items, &refs->capacity, refs->count, sizeof(*refs->items)))
            return ERR_NO_MEMORY;
        refs->items[refs->count++] = ref;
    }
    return ERR_OK;
}

/* ERR_CORRUPT: it was not written whole, or has changed since. */
static enum err read_block(struct reading *reading, const struct journal_block *block)
{
    enum err err = read_exactly(reading, block->length, block->pos + JOURNAL_BLOCK_BYTES);
    if (err == ERR_OK && crc32c(0, reading->bytes, block->length) != block->crc)
        err = ERR_CORRUPT;
    return err == ERR_OK ? note_items(reading, block) : err;
}

/* From the oldest that is needed to the last that was complete, or is with all before it. */
static enum err read_blocks(struct reading *reading)
{
    const struct blocks *blocks = &reading->blocks;
    size_t at = 0;
    if (blocks->count > 0)
        qsort(blocks->items, blocks->count, sizeof(*blocks->items), by_number);
    while (at < blocks->count && blocks->items[at].number < reading->needed)
        at++;
    for (uint64_t number = reading->needed; at < blocks->count; at++, number++) {
        const struct journal_block *block = &blocks->items[at];
        if (block->number > number && number <= reading->complete) {
            uint64_t end = block->number <= reading->complete ? block->number : reading->complete + 1;
            reading->replay->damaged_blocks += (int64_t)(end - number);
            number = end;
        }
        if (block->number != number)
            break; /* nobody was told of the one that is missing, nor of what lies behind */
        enum err err = read_block(reading, block);
        if (err == ERR_CORRUPT && number > reading->complete)
            break;
        if (err == ERR_CORRUPT)
            reading->replay->damaged_blocks++;
        else if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

/* ---- entries ----------------------------------------------------------------------------------------------------- */

static int compare_places(const struct ref *a, const struct ref *b)
{
    int order = memcmp(a->item.topic_id.bytes, b->item.topic_id.bytes, 16);
    return order != 0 ? order : (a->item.partition > b->item.partition) - (a->item.partition < b->item.partition);
}

static int by_place(const void *one, const void *other)
{
    const struct ref *a = one, *b = other;
    int order = compare_places(a, b);
    return order != 0 ? order : (a->order > b->order) - (a->order < b->order);
}

struct output {
    const char *directory;
    io_file file;
    int64_t segment_offset;
    int64_t lowest;       /* base offset of its segments; INT64_MAX: there are none; -1: not looked for yet */
    int64_t whole_offset; /* up to here all was flushed before, or is written now */
};

static bool visit_segment(void *context, const char *name, bool is_directory)
{
    struct output *output = context;
    long long base;
    int end = 0;
    if (!is_directory && strlen(name) == 24 && sscanf(name, "%20lld.log%n", &base, &end) == 1 && end == 24 &&
        base < output->lowest)
        output->lowest = base;
    return true;
}

/* One flush of the file system for many segments and their names, as thousands of files may have a few batches each. */
static enum err flush_written(struct reading *reading)
{
    struct fs *fs = reading->replay->fs;
    if (reading->written_count == 0)
        return ERR_OK;
    io_file last = reading->written[--reading->written_count]; /* by itself: the flush may need its descriptor */
    enum err err = fs_sync(fs, last);
    fs_close(fs, last);
    if (err == ERR_OK)
        err = fs_sync_all(fs, reading->replay->directory);
    for (int i = 0; i < reading->written_count; i++) {
        enum err checked = fs_check_written(fs, reading->written[i]);
        err = err == ERR_OK ? checked : err;
        fs_close(fs, reading->written[i]);
    }
    reading->written_count = 0;
    return err;
}

static enum err end_segment(struct reading *reading, io_file file)
{
    struct fs *fs = reading->replay->fs;
    if (reading->one_by_one) {
        enum err err = fs_sync(fs, file);
        fs_close(fs, file);
        return err;
    }
    reading->written[reading->written_count++] = file;
    return reading->written_count == WRITTEN_MAX ? flush_written(reading) : ERR_OK;
}

/* What retention took lies before the first segment that is there; any other that is missing had no durable name. */
static enum err open_or_make(struct fs *fs, struct output *output, const char *path)
{
    enum err err = fs_open(fs, path, FS_WRITE, &output->file);
    if (err != ERR_NOT_FOUND)
        return err;
    if (output->lowest < 0) {
        output->lowest = INT64_MAX;
        err = fs_list(fs, output->directory, visit_segment, output);
        if (err != ERR_OK) {
            output->lowest = -1;
            return err;
        }
    }
    bool is_retained = output->segment_offset > output->lowest || output->lowest == INT64_MAX;
    return is_retained ? fs_open(fs, path, FS_WRITE | FS_CREATE, &output->file) : ERR_NOT_FOUND;
}

static enum err open_segment(struct reading *reading, struct output *output, int64_t segment_offset)
{
    struct journal_replay *replay = reading->replay;
    char path[FS_PATH_MAX];
    enum err err = ERR_OK;
    if (output->file != IO_NONE && output->segment_offset == segment_offset)
        return ERR_OK;
    if (output->file != IO_NONE) {
        err = end_segment(reading, output->file);
        output->file = IO_NONE;
    }
    if (err != ERR_OK || segment_offset < 0)
        return err;
    int length = snprintf(path, sizeof(path), "%s/%020lld.log", output->directory, (long long)segment_offset);
    if (length < 0 || length >= (int)sizeof(path))
        return ERR_INVALID;
    output->segment_offset = segment_offset;
    err = open_or_make(replay->fs, output, path);
    if (err != ERR_NO_DESCRIPTOR || reading->written_count == 0)
        return err;
    err = flush_written(reading);
    return err == ERR_OK ? open_or_make(replay->fs, output, path) : err;
}

static enum err write_ref(struct reading *reading, struct output *output, const struct ref *ref)
{
    struct journal_replay *replay = reading->replay;
    enum err err = open_segment(reading, output, ref->item.entry.segment_offset);
    if (err == ERR_NOT_FOUND)
        return ERR_OK;
    if (err == ERR_OK)
        err = read_exactly(reading, ref->item.length, ref->data_pos);
    if (err == ERR_OK)
        err = fs_write(replay->fs, output->file, reading->bytes, ref->item.length, ref->item.entry.pos);
    if (err == ERR_OK) {
        /* A batch begins with its offset. */
        if (ref->item.length >= sizeof(int64_t) && get_i64(reading->bytes) == output->whole_offset)
            output->whole_offset = ref->item.entry.end_offset;
        replay->entries++;
        replay->bytes += ref->item.length;
    }
    return err;
}

/* What a later entry calls flushed is left out: its place may hold other bytes. False: that is all of it. */
static bool leave_out_flushed(struct ref *refs, size_t count)
{
    int64_t flushed = 0;
    bool has_rest = false;
    for (size_t i = count; i-- > 0;) {
        struct journal_item *item = &refs[i].item;
        if (item->entry.end_offset <= flushed)
            item->length = 0;
        if (item->entry.flushed_offset > flushed)
            flushed = item->entry.flushed_offset;
        has_rest |= item->length > 0;
    }
    return has_rest;
}

static enum err write_refs(struct reading *reading, struct output *output, const struct ref *refs, size_t count)
{
    enum err err = ERR_OK;
    for (size_t i = 0; i < count && err == ERR_OK; i++)
        if (refs[i].item.length > 0)
            err = write_ref(reading, output, &refs[i]);
    enum err ended = open_segment(reading, output, -1);
    err = err == ERR_OK ? ended : err;
    /* A segment that is there may be so in the page cache only, if the process was killed. */
    if (err == ERR_OK && reading->one_by_one)
        err = fs_sync_directory(reading->replay->fs, output->directory);
    reading->replay->partitions += err == ERR_OK;
    return err;
}

/* All of one partition, oldest first. */
static enum err write_partition(struct reading *reading, struct ref *refs, size_t count)
{
    struct journal_replay *replay = reading->replay;
    const struct journal_item *last = &refs[count - 1].item;
    int64_t flushed = last->entry.flushed_offset;
    char path[FS_PATH_MAX];
    struct output output = {.directory = path, .file = IO_NONE, .lowest = -1, .whole_offset = flushed};
    enum err err = ERR_OK;
    if (leave_out_flushed(refs, count) && replay->find(replay, last->topic_id, last->partition, path))
        err = write_refs(reading, &output, refs, count);
    if (flushed != JOURNAL_VOID && replay->flushed != NULL)
        replay->flushed(replay, last->topic_id, last->partition, flushed, output.whole_offset);
    return err;
}

static enum err write_all(struct reading *reading)
{
    struct refs *refs = &reading->refs;
    enum err err = ERR_OK;
    if (refs->count > 0)
        qsort(refs->items, refs->count, sizeof(*refs->items), by_place);
    for (size_t from = 0, to; from < refs->count && err == ERR_OK; from = to) {
        for (to = from + 1; to < refs->count && compare_places(&refs->items[from], &refs->items[to]) == 0;)
            to++;
        err = write_partition(reading, refs->items + from, to - from);
    }
    enum err flushed = flush_written(reading);
    return err == ERR_OK ? flushed : err;
}

/* A flush of everything also tells of files that are nobody's here, so these are asked for by themselves then. */
static enum err write_surely(struct reading *reading)
{
    struct journal_replay *replay = reading->replay, before = *replay;
    enum err err = write_all(reading);
    if (err != ERR_IO)
        return err;
    *replay = before;
    reading->one_by_one = true;
    return write_all(reading);
}

/* ---- files ------------------------------------------------------------------------------------------------------- */

/* A page is enough for a journal that was left empty, as most are. */
static enum err take_room(struct reading *reading, size_t size)
{
    struct mem *mem = reading->replay->mem;
    mem_free(mem, reading->bytes, reading->room);
    reading->bytes = mem_alloc_pages(mem, size);
    reading->room = reading->bytes == NULL ? 0 : size;
    return reading->bytes == NULL ? ERR_NO_MEMORY : ERR_OK;
}

static enum err read_file(struct reading *reading)
{
    struct fs_info info;
    enum err err = fs_file_info(reading->replay->fs, reading->file, &info);
    reading->size = info.size / JOURNAL_PAGE * JOURNAL_PAGE;
    if (err != ERR_OK || reading->size == 0)
        return err;
    err = read_exactly(reading, JOURNAL_PAGE, 0);
    if (err != ERR_OK || !journal_get_head(reading->bytes, &reading->head) ||
        journal_life_is_none(reading->head.life) ||
        !uuid_equal(reading->head.directory_id, reading->replay->directory_id))
        return err; /* never used, left empty, or another directory's */
    reading->replay->had_any = true;
    if (reading->replay->forget)
        return ERR_OK;
    err = take_room(reading, JOURNAL_BLOCK_MAX);
    if (err == ERR_OK)
        err = find_blocks(reading);
    if (err == ERR_OK)
        err = read_blocks(reading);
    return err == ERR_OK ? write_surely(reading) : err;
}

static enum err clear(struct reading *reading, const char *path)
{
    struct fs *fs = reading->replay->fs;
    const struct journal_head head = {.directory_id = reading->replay->directory_id};
    io_file file;
    journal_put_head(reading->bytes, &head);
    enum err err = fs_open(fs, path, FS_WRITE, &file);
    if (err != ERR_OK)
        return err;
    err = fs_write(fs, file, reading->bytes, JOURNAL_PAGE, 0);
    if (err == ERR_OK)
        err = fs_sync(fs, file);
    fs_close(fs, file);
    return err;
}

static enum err replay_file(struct journal_replay *replay, const char *path)
{
    struct reading reading = {.replay = replay};
    enum err err = take_room(&reading, JOURNAL_PAGE);
    if (err == ERR_OK)
        err = fs_open(replay->fs, path, FS_READ, &reading.file);
    if (err == ERR_OK) {
        err = read_file(&reading);
        fs_close(replay->fs, reading.file);
    }
    if (err == ERR_OK && !journal_life_is_none(reading.head.life))
        err = clear(&reading, path);
    mem_free(replay->mem, reading.blocks.items, reading.blocks.capacity * sizeof(*reading.blocks.items));
    mem_free(replay->mem, reading.refs.items, reading.refs.capacity * sizeof(*reading.refs.items));
    mem_free(replay->mem, reading.bytes, reading.room);
    return err;
}

/* One for each shard that there was: few, so each is looked for by itself. */
struct names {
    int shards[1025];
    int count;
};

static bool visit_name(void *context, const char *name, bool is_directory)
{
    struct names *names = context;
    int shard, end = 0;
    if (!is_directory && sscanf(name, JOURNAL_NAME "%d%n", &shard, &end) == 1 && name[end] == '\0' && shard >= 0 &&
        names->count < (int)COUNT_OF(names->shards))
        names->shards[names->count++] = shard;
    return true;
}

static int ascending(const void *one, const void *other)
{
    return *(const int *)one - *(const int *)other;
}

enum err journal_replay(struct journal_replay *replay)
{
    struct names names = {.count = 0};
    char path[FS_PATH_MAX];
    enum err err = fs_list(replay->fs, replay->directory, visit_name, &names);
    qsort(names.shards, (size_t)names.count, sizeof(*names.shards), ascending);
    for (int i = 0; i < names.count && err == ERR_OK; i++) {
        int length = snprintf(path, sizeof(path), "%s/%s%d", replay->directory, JOURNAL_NAME, names.shards[i]);
        err = length < 0 || length >= (int)sizeof(path) ? ERR_INVALID : replay_file(replay, path);
        if (err == ERR_OK && replay->remove)
            err = fs_unlink(replay->fs, path);
    }
    return err;
}
