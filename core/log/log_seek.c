/* Look-ups in the offset index. Each step is taken only if the one before has no result:
 *
 *   the segment's last entries -> the log's cached blocks -> the file in the page cache -> the file, by a job
 */
#include "core/log/log_internal.h"

#include <stdio.h>

/* A fetch looks up where it begins and where it must end. */
struct log_index_blocks {
    const struct segment *segments[2]; /* NULL: unused */
    struct index_block blocks[2];
    int newest;
};

static bool log_seek_cached(struct log *log, const struct segment *segment, enum index_key key, int64_t target,
                            struct index_bounds *bounds)
{
    struct log_index_blocks *cache = log->indexes.blocks;
    for (int i = 0; cache != NULL && i < 2; i++) {
        const struct index_block *block = &cache->blocks[i];
        if (cache->segments[i] != segment)
            continue;
        *bounds = segment_bounds(block->entries, block->count, key, target);
        if (bounds->next.pos > 0 && (bounds->below.pos > 0 || block->first == 0)) {
            cache->newest = i;
            return true;
        }
    }
    return false;
}

void log_reserve_index_blocks(struct log *log)
{
    if (log->indexes.blocks == NULL)
        log->indexes.blocks = MEM_NEW(log->mem, struct log_index_blocks);
}

void log_free_index_blocks(struct log *log)
{
    if (log->indexes.blocks != NULL)
        MEM_DELETE(log->mem, log->indexes.blocks);
    log->indexes.blocks = NULL;
}

static void log_seek_keep(struct log *log, const struct segment *segment, const struct index_block *block)
{
    log_reserve_index_blocks(log);
    struct log_index_blocks *cache = log->indexes.blocks;
    if (cache == NULL)
        return;
    cache->newest = 1 - cache->newest;
    cache->segments[cache->newest] = segment;
    cache->blocks[cache->newest] = *block;
}

void log_drop_index_blocks(struct log *log, const struct segment *segment)
{
    struct log_index_blocks *cache = log->indexes.blocks;
    for (int i = 0; cache != NULL && i < 2; i++)
        if (cache->segments[i] == segment)
            cache->segments[i] = NULL;
}

enum err log_seek_now(struct log *log, const struct segment *segment, enum index_key key, int64_t target,
                      struct index_bounds *bounds)
{
    struct index_block block;
    *bounds = (struct index_bounds){0};
    if (!segment->index_loaded || segment->index_is_corrupt)
        return ERR_OK;
    struct index_bounds last = segment_bounds(segment->index, segment->index_count, key, target);
    if (last.below.pos > 0 || segment->index_first == 0) {
        *bounds = last;
        return ERR_OK;
    }
    if (log_seek_cached(log, segment, key, target, bounds))
        return ERR_OK;
    *bounds = (struct index_bounds){.next = last.next};
    if (segment->remove_ms > 0) /* its name may be that of another segment */
        return ERR_AGAIN;
    struct index_file index = index_file_of(log->directory, segment);
    enum err err = index_file_find_now(log, &index, key, target, &block);
    if (err != ERR_OK)
        return err == ERR_CORRUPT ? ERR_AGAIN : err; /* the job confirms it */
    log_seek_keep(log, segment, &block);
    *bounds = segment_bounds(block.entries, block.count, key, target);
    return ERR_OK;
}

struct log_seek {
    struct io_job job;
    struct log_read *read;
    struct index_file index;
    int64_t target;
    struct index_block block;
    enum err err;
    char directory[FS_PATH_MAX]; /* a copy, since the log may be renamed */
};

static void log_seek_work(struct io_job *job, struct fs *fs)
{
    struct log_seek *seek = CONTAINER_OF(job, struct log_seek, job);
    seek->err = index_file_find(fs, &seek->index, INDEX_BY_OFFSET, seek->target, &seek->block);
}

static void log_seek_done(struct io_job *job)
{
    struct log_seek *seek = CONTAINER_OF(job, struct log_seek, job);
    struct log_read *read = seek->read;
    struct log *log = read->_log;
    struct segment *segment = read->_segment;
    enum err err = seek->err;
    struct index_bounds bounds = segment_bounds(seek->block.entries, seek->block.count, INDEX_BY_OFFSET, seek->target);
    bool is_current = read->_cuts == log->truncation.count && segment->remove_ms == 0;
    if (err == ERR_OK && is_current && segment->index_loaded)
        log_seek_keep(log, segment, &seek->block);
    if (err == ERR_CORRUPT && is_current && !log->is_renamed && strcmp(seek->directory, log->directory) == 0)
        log_discard_index(log, segment);
    MEM_DELETE(log->mem, seek);
    log_read_sought(read, err == ERR_CORRUPT ? ERR_OK : err, bounds);
}

bool log_seek(struct log_read *read, int64_t relative_offset)
{
    struct log *log = read->_log;
    struct log_seek *seek = MEM_NEW(log->mem, struct log_seek);
    if (seek == NULL)
        return false;
    seek->read = read;
    snprintf(seek->directory, sizeof(seek->directory), "%s", log->directory);
    seek->index = index_file_of(seek->directory, read->_segment);
    seek->target = relative_offset;
    seek->job = (struct io_job){.work = log_seek_work, .done = log_seek_done};
    io_job_start(log->io, &seek->job);
    return true;
}
