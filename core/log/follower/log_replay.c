/* Replays the batches of an open log. Jobs read the headers in parts, and the shard passes them to the observer. */
#include "core/log/follower/log_follow.h"
#include "core/log/log_internal.h"
#include "core/log/walk.h"

enum { PART_BATCHES = 256, MARKER_BYTES = 160 };

struct log_replay_part {
    struct segment *segment;
    struct walk walk;
    int64_t end_offset;    /* of the segment */
    enum err err;          /* its file could not be opened */
    struct io_timer timer; /* while the log directory is stalled */
    struct log_replay *replay;
    int count;
    struct batch_header headers[PART_BATCHES];
    uint8_t markers[PART_BATCHES][MARKER_BYTES]; /* of control batches */
    size_t marker_bytes[PART_BATCHES];
};

static void replay_finish(struct log_replay *replay, enum err err)
{
    struct log *log = replay->_log;
    if (replay->_part->segment != NULL)
        log_ref_release(&replay->_part->segment->ref);
    MEM_DELETE(log->mem, replay->_part);
    replay->_part = NULL;
    replay->err = err;
    log->surveys--;
    replay->done(replay);
}

static enum err note_marker(struct log_replay_part *part, int64_t pos)
{
    const struct batch_header *header = &part->headers[part->count];
    struct slice bytes;
    part->marker_bytes[part->count] = 0;
    if (!(header->attributes & BATCH_CONTROL))
        return ERR_OK;
    enum err err = walk_bytes(&part->walk, pos, MIN(header->size, MARKER_BYTES), &bytes);
    if (err != ERR_OK)
        return err;
    memcpy(part->markers[part->count], bytes.data, bytes.length);
    part->marker_bytes[part->count] = bytes.length;
    return ERR_OK;
}

static void replay_work(struct io_job *job, struct fs *fs)
{
    struct log_replay *replay = CONTAINER_OF(job, struct log_replay, _job);
    struct log_replay_part *part = replay->_part;
    struct mem *mem = io_job_mem(job);
    int64_t pos;
    part->count = 0;
    part->walk.fs = fs;
    part->walk._length = 0;
    part->walk.bytes = mem_alloc(mem, WALK_BYTES);
    replay->err = part->err == ERR_OK && part->walk.bytes == NULL ? ERR_NO_MEMORY : part->err;
    while (replay->err == ERR_OK && part->count < PART_BATCHES) {
        replay->err = walk_next(&part->walk, &part->headers[part->count], &pos);
        if (replay->err == ERR_CORRUPT) { /* unreadable batches were never observed, so they are skipped */
            replay->err = walk_resync(&part->walk, part->end_offset);
            continue;
        }
        if (replay->err == ERR_OK)
            replay->err = note_marker(part, pos);
        part->count += replay->err == ERR_OK;
    }
    mem_free(mem, part->walk.bytes, WALK_BYTES);
}

static void replay_segment(struct log_replay *replay, struct segment *segment);

static void replay_done(struct io_job *job)
{
    struct log_replay *replay = CONTAINER_OF(job, struct log_replay, _job);
    struct log_replay_part *part = replay->_part;
    struct log_aborted ignored;
    for (int i = 0; i < part->count; i++)
        if (batch_last_offset(&part->headers[i]) >= replay->from)
            (void)replay->observer->batch(replay->observer, &part->headers[i],
                                          slice_of(part->markers[i], part->marker_bytes[i]), &ignored);
    if (part->walk.next_offset > replay->from)
        replay->from = part->walk.next_offset;
    /* If compaction or retention has removed the segment meanwhile, look up the next offset again. */
    struct list *next =
        part->segment->remove_ms != 0 ? &log_segment_of(replay->_log, replay->from)->link : part->segment->link.next;
    if (replay->err == ERR_OK)
        io_job_start(replay->_log->io, &replay->_job);
    else if (replay->err != ERR_NOT_FOUND)
        replay_finish(replay, replay->err);
    else if (next == &replay->_log->segments)
        replay_finish(replay, ERR_OK);
    else
        replay_segment(replay, SEGMENT_OF(next));
}

static void replay_retry(struct io_timer *timer)
{
    struct log_replay_part *part = CONTAINER_OF(timer, struct log_replay_part, timer);
    replay_segment(part->replay, part->segment);
}

static void replay_segment(struct log_replay *replay, struct segment *segment)
{
    enum { STALLED_AGAIN_NS = 100000000 };
    struct log_replay_part *part = replay->_part;
    struct log *log = replay->_log;
    log_hold(segment);
    if (part->segment != NULL) {
        log_ref_release(&part->segment->ref);
        log_close_passed(log, part->segment);
    }
    part->segment = segment;
    part->err = log_segment_file(log, segment);
    part->replay = replay;
    part->timer.fire = replay_retry;
    if (part->err == ERR_AGAIN && !log->retired &&
        io_timer_start(log->io, &part->timer, io_now_ns(log->io) + STALLED_AGAIN_NS) == ERR_OK)
        return;
    part->end_offset = segment->end_offset;
    struct index_bounds bounds = {0};
    int64_t target = replay->from - segment->base_offset;
    enum err err = target > 0 ? log_seek_now(log, segment, INDEX_BY_OFFSET, target, &bounds) : ERR_OK;
    MAYBE(err != ERR_OK); /* the job then reads the segment from its start */
    part->walk = (struct walk){.file = segment->file,
                               .size = segment->size,
                               .pos = segment_bounds_floor(bounds, target),
                               .next_offset = segment->base_offset,
                               .crc = true, /* a flipped attribute could open a transaction that never ends */
                               .capacity = WALK_BYTES};
    replay->_job = (struct io_job){.work = replay_work, .done = replay_done};
    io_job_start(log->io, &replay->_job);
}

static void replay_empty_done(struct io_job *job)
{
    struct log_replay *replay = CONTAINER_OF(job, struct log_replay, _job);
    replay->_log->surveys--;
    replay->done(replay);
}

static void replay_empty_work(struct io_job *job, struct fs *fs)
{
}

void log_replay(struct log *log, struct log_replay *replay)
{
    replay->_log = log;
    replay->_part = replay->from < log->end_offset ? MEM_NEW(log->mem, struct log_replay_part) : NULL;
    log->surveys++;
    if (replay->_part != NULL) {
        replay_segment(replay, log_segment_of(log, replay->from));
        return;
    }
    replay->err = replay->from < log->end_offset ? ERR_NO_MEMORY : ERR_OK;
    replay->_job = (struct io_job){.work = replay_empty_work, .done = replay_empty_done};
    io_job_start(log->io, &replay->_job);
}
