/* Replays the journals of a log directory into the segments after a crash. For each file:
 *
 *   block headers, by number -> entries (struct ref), sorted by partition so that each segment is opened once
 *   -> skip those below a later entry's flushed offset -> find the partition -> check -> write -> fsync
 *
 * If the entries do not fit into memory, this is done for one range of the sorted entries after the other. */
#include "core/journal/replay.h"

#include "core/files/file_name.h"
#include "core/journal/files.h"
#include "core/wire/crc32c.h"
#include "io/base/array.h"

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

/* The entries that are in memory, in the order of by_place. */
struct range {
    struct ref from, end; /* `end` is the first that is not */
    bool has_end;
    /* Of the entries of end's partition, from `end` on: */
    struct ref last;
    int64_t flushed_offset; /* the highest */
};

/* The partition that is being written. */
struct output {
    bool is_begun, is_searched; /* it may have begun in an earlier range */
    enum journal_target target;
    char directory[FS_PATH_MAX];
    io_file file;
    int64_t segment_offset;
    int64_t lowest;       /* the lowest base offset of its segments; INT64_MAX: none; -1: not listed yet */
    bool one_by_one;      /* also in another log directory, which the syncfs may not reach */
    int64_t whole_offset; /* records below it were fsynced before the crash or have been replayed */
};

enum { WRITTEN_MAX = 4096 };

struct reader {
    struct journal_replay *replay;
    int number;
    char path[FS_PATH_MAX];
    io_file file;
    int64_t size;
    struct journal_head head;
    struct blocks blocks;
    struct refs refs;
    uint8_t *bytes;               /* JOURNAL_BLOCK_MAX */
    io_file written[WRITTEN_MAX]; /* segments that are to be flushed together, still open */
    int written_count;
    bool one_by_one; /* syncfs has failed, so each file is fsynced */
    bool compares;   /* the disk is full, and on a copy-on-write file system an overwrite needs space too */
    uint64_t needed, complete;
    int64_t corrupt_blocks;
    size_t entry_count; /* read so far, in this range or not */
    struct range range;
    struct output output;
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

static enum err read_exactly(struct reader *reader, size_t length, int64_t pos)
{
    size_t got;
    enum err err = fs_read(reader->replay->fs, reader->file, reader->bytes, length, pos, &got);
    return err == ERR_OK && got < length ? ERR_CORRUPT : err;
}

static void note_fault(struct reader *reader, struct journal_fault fault)
{
    struct journal_replay *replay = reader->replay;
    fault.path = reader->path;
    replay->faults |= 1u << fault.kind;
    replay->_is_faulty[reader->number] = true;
    if (replay->report != NULL)
        replay->report(replay, &fault);
}

/* ---- blocks ------------------------------------------------------------------------------------------------------ */

/* Most blocks of a large file are no longer needed. The array grows only if more than half of it is. */
static bool make_room_for_block(struct reader *reader)
{
    struct blocks *blocks = &reader->blocks;
    size_t kept = 0;
    for (size_t i = 0; i < blocks->count; i++)
        if (blocks->items[i].number >= reader->needed)
            blocks->items[kept++] = blocks->items[i];
    blocks->count = kept;
    return grow(reader->replay->mem, (void **)&blocks->items, &blocks->capacity, 2 * kept, sizeof(*blocks->items)) ||
           kept < blocks->capacity;
}

static enum err note_block(struct reader *reader, const struct journal_block *block)
{
    struct blocks *blocks = &reader->blocks;
    if (blocks->count == blocks->capacity && !make_room_for_block(reader))
        return ERR_NO_MEMORY;
    blocks->items[blocks->count++] = *block;
    if (block->needed > reader->needed)
        reader->needed = block->needed;
    if (block->complete > reader->complete)
        reader->complete = block->complete;
    return ERR_OK;
}

/* Any page may begin a block, except the pages inside a block that was found. Without a header, any block counts. */
static enum err find_blocks(struct reader *reader)
{
    enum { STEP = JOURNAL_BLOCK_MAX };
    struct journal_block block;
    int64_t next = JOURNAL_PAGE;
    for (int64_t from = JOURNAL_PAGE; from < reader->size; from += STEP) {
        size_t length = MIN(STEP, (size_t)(reader->size - from));
        enum err err = next < from + (int64_t)length ? read_exactly(reader, length, from) : ERR_OK;
        while (err == ERR_OK && next + JOURNAL_PAGE <= from + (int64_t)length) {
            bool found = journal_get_block(reader->bytes + (next - from), &block) && block.pos == next &&
                         (journal_incarnation_is_none(reader->head.incarnation) ||
                          journal_incarnation_equal(block.incarnation, reader->head.incarnation));
            next += found ? journal_block_pages(block.length) : JOURNAL_PAGE;
            if (found)
                err = note_block(reader, &block);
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

static bool range_ends_before(const struct range *range, const struct ref *ref)
{
    return range->has_end && by_place(ref, &range->end) >= 0;
}

static bool range_ends_in_partition(const struct range *range, const struct ref *ref)
{
    return range->has_end && compare_places(ref, &range->end) == 0;
}

static void range_note_later(struct range *range, const struct ref *ref)
{
    if (!range_ends_in_partition(range, ref))
        return;
    if (ref->order > range->last.order)
        range->last = *ref;
    if (ref->item.entry.flushed_offset > range->flushed_offset)
        range->flushed_offset = ref->item.entry.flushed_offset;
}

static void range_halve(struct range *range, struct refs *refs)
{
    size_t kept = refs->count / 2;
    qsort(refs->items, refs->count, sizeof(*refs->items), by_place);
    if (!range_ends_in_partition(range, &refs->items[kept]))
        *range = (struct range){.from = range->from, .has_end = true, .last = refs->items[kept]};
    range->end = refs->items[kept];
    while (refs->count > kept)
        range_note_later(range, &refs->items[--refs->count]);
}

static enum err note_ref(struct reader *reader, const struct ref *ref)
{
    struct refs *refs = &reader->refs;
    struct range *range = &reader->range;
    if (by_place(ref, &range->from) < 0)
        return ERR_OK;
    if (!range_ends_before(range, ref) &&
        !grow(reader->replay->mem, (void **)&refs->items, &refs->capacity, refs->count, sizeof(*refs->items))) {
        if (refs->count < 2)
            return ERR_NO_MEMORY;
        range_halve(range, refs);
    }
    if (range_ends_before(range, ref))
        range_note_later(range, ref);
    else
        refs->items[refs->count++] = *ref;
    return ERR_OK;
}

static enum err note_items(struct reader *reader, const struct journal_block *block)
{
    struct ref ref;
    enum err err = ERR_OK;
    for (size_t at = 0; at < block->length && err == ERR_OK; at += JOURNAL_ENTRY_BYTES + ref.item.length) {
        if (!journal_get_item(reader->bytes + at, block->length - at, &ref.item))
            return ERR_CORRUPT; /* although the CRC is right */
        ref.data_pos = block->pos + JOURNAL_BLOCK_BYTES + (int64_t)at + JOURNAL_ENTRY_BYTES;
        ref.order = reader->entry_count++;
        err = note_ref(reader, &ref);
    }
    return err;
}

/* ERR_CORRUPT: the write was torn, or the block was corrupted later. */
static enum err read_block(struct reader *reader, const struct journal_block *block)
{
    enum err err = read_exactly(reader, block->length, block->pos + JOURNAL_BLOCK_BYTES);
    if (err == ERR_OK && crc32c(0, reader->bytes, block->length) != block->crc)
        err = ERR_CORRUPT;
    return err == ERR_OK ? note_items(reader, block) : err;
}

/* Reads from the oldest needed block to the last one known to be complete, and on to the first missing or torn one. */
static enum err read_blocks(struct reader *reader)
{
    const struct blocks *blocks = &reader->blocks;
    size_t at = 0;
    ARRAY_SORT(blocks->items, blocks->count, by_number);
    while (at < blocks->count && blocks->items[at].number < reader->needed)
        at++;
    for (uint64_t number = reader->needed; at < blocks->count; at++, number++) {
        const struct journal_block *block = &blocks->items[at];
        if (block->number > number && number <= reader->complete) {
            uint64_t end = block->number <= reader->complete ? block->number : reader->complete + 1;
            reader->corrupt_blocks += (int64_t)(end - number);
            number = end;
        }
        if (block->number != number)
            break; /* neither the missing block nor any later one was acknowledged */
        enum err err = read_block(reader, block);
        if (err == ERR_CORRUPT && number > reader->complete)
            break;
        if (err == ERR_CORRUPT)
            reader->corrupt_blocks++;
        else if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

/* ---- entries ----------------------------------------------------------------------------------------------------- */

static bool visit_segment(void *context, const char *name, bool is_directory)
{
    struct output *output = context;
    struct file_name file = file_name_parse(name, is_directory);
    if (file.kind == FILE_SEGMENT)
        output->lowest = MIN(output->lowest, file.offset);
    return true;
}

/* One flush of the file system for many segments and their names, as thousands of files may have a few batches each. */
static enum err flush_written(struct reader *reader)
{
    struct fs *fs = reader->replay->fs;
    if (reader->written_count == 0)
        return ERR_OK;
    io_file last = reader->written[--reader->written_count]; /* closed first: syncfs may need its descriptor */
    enum err err = fs_sync(fs, last);
    fs_close(fs, last);
    if (err == ERR_OK)
        err = fs_sync_all(fs, reader->replay->directory);
    for (int i = 0; i < reader->written_count; i++) {
        enum err checked = fs_check_written(fs, reader->written[i]);
        err = err == ERR_OK ? checked : err;
        fs_close(fs, reader->written[i]);
    }
    reader->written_count = 0;
    return err;
}

static enum err end_segment(struct reader *reader, const struct output *output)
{
    struct fs *fs = reader->replay->fs;
    io_file file = output->file;
    if (output->one_by_one) {
        enum err err = fs_sync(fs, file);
        fs_close(fs, file);
        return err;
    }
    reader->written[reader->written_count++] = file;
    return reader->written_count == WRITTEN_MAX ? flush_written(reader) : ERR_OK;
}

/* A missing segment before the first existing one was deleted by retention. Any other is recreated: its name was not
 * durable yet. */
static enum err open_or_create(struct fs *fs, struct output *output, const char *path)
{
    enum err err = fs_open(fs, path, FS_READ | FS_WRITE, &output->file);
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
    return is_retained ? fs_open(fs, path, FS_READ | FS_WRITE | FS_CREATE, &output->file) : ERR_NOT_FOUND;
}

static enum err open_segment(struct reader *reader, struct output *output, int64_t segment_offset)
{
    struct journal_replay *replay = reader->replay;
    char path[FS_PATH_MAX];
    enum err err = ERR_OK;
    if (output->file != IO_NONE && output->segment_offset == segment_offset)
        return ERR_OK;
    if (output->file != IO_NONE) {
        err = end_segment(reader, output);
        output->file = IO_NONE;
    }
    if (err != ERR_OK || segment_offset < 0)
        return err;
    int length = snprintf(path, sizeof(path), "%s/%020lld.log", output->directory, (long long)segment_offset);
    if (length < 0 || length >= (int)sizeof(path))
        return ERR_INVALID;
    output->segment_offset = segment_offset;
    err = open_or_create(replay->fs, output, path);
    if (err == ERR_NO_DESCRIPTOR && reader->written_count > 0) {
        err = flush_written(reader);
        err = err == ERR_OK ? open_or_create(replay->fs, output, path) : err;
    }
    if (err != ERR_OK || !reader->compares)
        return err;
    /* After a failed fsync the page cache shows what the device lacks. */
    err = fs_sync(replay->fs, output->file);
    return err == ERR_OK ? fs_drop_cache(replay->fs, output->file, 0) : err;
}

static bool segment_has_item(const struct reader *reader, io_file file, const struct journal_item *item)
{
    uint8_t stored[4 * JOURNAL_PAGE];
    for (size_t at = 0, got; at < item->length; at += got) {
        size_t length = MIN(sizeof stored, item->length - at);
        if (fs_read(reader->replay->fs, file, stored, length, item->entry.pos + (int64_t)at, &got) != ERR_OK ||
            got < length || memcmp(stored, reader->bytes + at, length) != 0)
            return false;
    }
    return true;
}

static enum err check_ref(struct reader *reader, const struct output *output, const struct ref *ref, bool *is_obsolete)
{
    struct journal_replay *replay = reader->replay;
    const struct slice batches = slice_of(reader->bytes, ref->item.length);
    enum err err = replay->check(replay, output->directory, &ref->item.entry, batches, is_obsolete);
    if (err != ERR_NO_DESCRIPTOR || reader->written_count == 0)
        return err;
    err = flush_written(reader);
    return err == ERR_OK ? replay->check(replay, output->directory, &ref->item.entry, batches, is_obsolete) : err;
}

static enum err write_ref(struct reader *reader, struct output *output, const struct ref *ref)
{
    struct journal_replay *replay = reader->replay;
    bool is_obsolete = false;
    enum err err = read_exactly(reader, ref->item.length, ref->data_pos);
    if (err == ERR_OK && replay->check != NULL)
        err = check_ref(reader, output, ref, &is_obsolete);
    replay->obsolete_entries += is_obsolete;
    if (err != ERR_OK || is_obsolete)
        return err;
    err = open_segment(reader, output, ref->item.entry.segment_offset);
    if (err == ERR_NOT_FOUND)
        return ERR_OK;
    if (err == ERR_OK && !(reader->compares && segment_has_item(reader, output->file, &ref->item)))
        err = fs_write(replay->fs, output->file, reader->bytes, ref->item.length, ref->item.entry.pos);
    if (err == ERR_OK) {
        /* A batch begins with its offset. */
        if (ref->item.length >= sizeof(int64_t) && get_i64(reader->bytes) == output->whole_offset)
            output->whole_offset = ref->item.entry.end_offset;
        replay->entries++;
        replay->bytes += ref->item.length;
    }
    return err;
}

/* Skips entries below a later entry's flushed offset, because their position may hold other bytes by now. False: none
 * is left. */
static bool skip_flushed(struct ref *refs, size_t count, int64_t flushed)
{
    bool has_unflushed = false;
    for (size_t i = count; i-- > 0;) {
        struct journal_item *item = &refs[i].item;
        if (item->entry.end_offset <= flushed)
            item->length = 0;
        if (item->entry.flushed_offset > flushed)
            flushed = item->entry.flushed_offset;
        has_unflushed |= item->length > 0;
    }
    return has_unflushed;
}

static enum err write_refs(struct reader *reader, struct output *output, const struct ref *refs, size_t count)
{
    size_t length = strlen(reader->replay->directory);
    enum err err = ERR_OK;
    output->one_by_one = reader->one_by_one || strncmp(output->directory, reader->replay->directory, length) != 0 ||
                         strrchr(output->directory, '/') > output->directory + length;
    for (size_t i = 0; i < count && err == ERR_OK; i++)
        if (refs[i].item.length > 0)
            err = write_ref(reader, output, &refs[i]);
    enum err ended = open_segment(reader, output, -1);
    err = err == ERR_OK ? ended : err;
    /* If the process was killed, the name of an existing segment may not be durable yet. */
    if (err == ERR_OK && output->one_by_one)
        err = fs_sync_directory(reader->replay->fs, output->directory);
    return err;
}

/* The entries of one partition that are in the range, oldest first. */
static enum err write_partition(struct reader *reader, struct ref *refs, size_t count)
{
    struct journal_replay *replay = reader->replay;
    struct output *output = &reader->output;
    bool continues = range_ends_in_partition(&reader->range, refs);
    const struct journal_item *last = continues ? &reader->range.last.item : &refs[count - 1].item;
    int64_t flushed = last->entry.flushed_offset;
    enum err err = ERR_OK;
    if (!output->is_begun)
        *output =
            (struct output){.target = JOURNAL_TARGET_REMOVED, .file = IO_NONE, .lowest = -1, .whole_offset = flushed};
    output->is_begun = continues;
    if (skip_flushed(refs, count, continues ? reader->range.flushed_offset : 0) && !output->is_searched) {
        output->is_searched = true;
        output->target = replay->find(replay, last->topic_id, last->partition, output->directory);
    }
    if (output->target == JOURNAL_TARGET_FOUND)
        err = write_refs(reader, output, refs, count);
    if (continues)
        return err;
    replay->partitions += output->target == JOURNAL_TARGET_FOUND && err == ERR_OK;
    if (output->target == JOURNAL_TARGET_UNKNOWN)
        note_fault(reader, (struct journal_fault){
                               .kind = JOURNAL_FAULT_UNPLACED, .id = last->topic_id, .partition = last->partition});
    if (flushed != JOURNAL_INVALIDATE && replay->flushed != NULL)
        replay->flushed(replay, last->topic_id, last->partition, flushed, output->whole_offset);
    return err;
}

static enum err write_all(struct reader *reader)
{
    struct refs *refs = &reader->refs;
    enum err err = ERR_OK;
    ARRAY_SORT(refs->items, refs->count, by_place);
    for (size_t from = 0, to; from < refs->count && err == ERR_OK; from = to) {
        for (to = from + 1; to < refs->count && compare_places(&refs->items[from], &refs->items[to]) == 0;)
            to++;
        err = write_partition(reader, refs->items + from, to - from);
    }
    enum err flushed = flush_written(reader);
    return err == ERR_OK ? flushed : err;
}

/* The blocks are read again for each range. */
static enum err write_ranges(struct reader *reader)
{
    struct range *range = &reader->range;
    enum err err;
    range->end = (struct ref){.item.partition = INT32_MIN};
    reader->output.is_begun = false;
    do {
        *range = (struct range){.from = range->end};
        reader->refs.count = reader->entry_count = 0;
        reader->corrupt_blocks = 0;
        err = read_blocks(reader);
        if (err == ERR_OK)
            err = write_all(reader);
    } while (err == ERR_OK && range->has_end);
    return err;
}

/* syncfs also reports the errors of unrelated files, so after a failure the replay is repeated with one fsync per file.
 * Without space it is repeated for what the segments lack. */
static enum err write_with_fallback(struct reader *reader)
{
    struct journal_replay *replay = reader->replay, before = *replay;
    for (reader->compares = replay->shrink;; *replay = before) {
        enum err err = write_ranges(reader);
        if (err == ERR_IO && !reader->one_by_one)
            reader->one_by_one = true;
        else if (err == ERR_NO_SPACE && !reader->compares)
            reader->compares = true;
        else
            return err;
    }
}

/* ---- files ------------------------------------------------------------------------------------------------------- */

static enum err replay_blocks(struct reader *reader)
{
    reader->replay->is_strict = reader->head.size_bytes > 0; /* no release does one without the other */
    enum err err = write_with_fallback(reader);
    reader->replay->corrupt_blocks += reader->corrupt_blocks;
    if (reader->size < reader->head.size_bytes)
        note_fault(reader, (struct journal_fault){.kind = JOURNAL_FAULT_TRUNCATED});
    else if (reader->corrupt_blocks > 0)
        note_fault(reader, (struct journal_fault){.kind = JOURNAL_FAULT_BLOCKS});
    return err;
}

/* A file whose header is blank has never been used, unless it has blocks. */
static enum err read_file(struct reader *reader, enum journal_file_state state)
{
    struct journal_replay *replay = reader->replay;
    struct fs_info info = {0};
    enum err err = fs_open(replay->fs, reader->path, FS_READ, &reader->file);
    if (err != ERR_OK)
        return err;
    reader->bytes = mem_alloc_pages(replay->mem, JOURNAL_BLOCK_MAX);
    err = reader->bytes == NULL ? ERR_NO_MEMORY : fs_file_info(replay->fs, reader->file, &info);
    reader->size = info.size / JOURNAL_PAGE * JOURNAL_PAGE;
    if (err == ERR_OK)
        err = find_blocks(reader);
    if (err == ERR_OK && state == JOURNAL_FILE_IN_USE)
        err = replay_blocks(reader);
    else if (err == ERR_OK && reader->blocks.count > 0)
        note_fault(reader, (struct journal_fault){.kind = JOURNAL_FAULT_HEADER});
    fs_close(replay->fs, reader->file);
    mem_free(replay->mem, reader->blocks.items, reader->blocks.capacity * sizeof(*reader->blocks.items));
    mem_free(replay->mem, reader->refs.items, reader->refs.capacity * sizeof(*reader->refs.items));
    mem_free(replay->mem, reader->bytes, JOURNAL_BLOCK_MAX);
    return err;
}

static enum err replay_file(struct journal_replay *replay, int number)
{
    struct reader reader = {.replay = replay, .number = number};
    enum journal_file_state state;
    enum err err = journal_file_path(replay->directory, number, reader.path);
    if (err == ERR_OK)
        err = journal_read_head(replay->fs, reader.path, &state, &reader.head);
    if (err == ERR_NOT_FOUND) {
        note_fault(&reader, (struct journal_fault){.kind = JOURNAL_FAULT_MISSING});
        return ERR_OK;
    }
    if (err != ERR_OK || state == JOURNAL_FILE_CLEARED)
        return err;
    if (state == JOURNAL_FILE_IN_USE && !uuid_equal(reader.head.directory_id, replay->directory_id)) {
        note_fault(&reader, (struct journal_fault){.kind = JOURNAL_FAULT_FOREIGN, .id = reader.head.directory_id});
        return ERR_OK;
    }
    replay->had_any |= state != JOURNAL_FILE_BLANK;
    if (replay->forget)
        return ERR_OK;
    if (state == JOURNAL_FILE_CORRUPT || (state == JOURNAL_FILE_BLANK && number < replay->file_count)) {
        note_fault(&reader, (struct journal_fault){.kind = JOURNAL_FAULT_HEADER});
        return ERR_OK;
    }
    return read_file(&reader, state);
}

enum err journal_replay(struct journal_replay *replay)
{
    bool exists[JOURNAL_FILES_MAX];
    enum err err = journal_list_files(replay->fs, replay->directory, exists);
    for (int number = 0; number < JOURNAL_FILES_MAX && err == ERR_OK; number++)
        if (exists[number] || number < replay->file_count)
            err = replay_file(replay, number);
    /* After a kill, the page cache may now be the only copy of what an unreadable file had. */
    if (err == ERR_OK && (replay->faults & ~(1u << JOURNAL_FAULT_UNPLACED)) != 0) {
        enum err ignored = fs_sync_all(replay->fs, replay->directory);
        MAYBE(ignored != ERR_OK); /* the fault is reported, and recovery reads from the device */
    }
    if (err != ERR_OK || replay->faults != 0)
        return err;
    return journal_clear_files(replay);
}
