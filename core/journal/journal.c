#include "core/journal/journal.h"

#include "core/journal/internal.h"
#include "io/reactor/diag.h"

#include <stdio.h>

/* ---- the file ------------------------------------------------------------------------------------------------------
 */

static enum err write_head(struct fs *fs, io_file file, uint8_t *page, const struct journal_head *head)
{
    journal_put_head(page, head);
    enum err err = fs_write(fs, file, page, JOURNAL_PAGE, 0);
    return err == ERR_OK ? fs_sync(fs, file) : err;
}

/* Most of what is left on the drive is for records. */
static enum err has_space(const struct journal *journal, struct fs *fs, int64_t bytes)
{
    int64_t total_bytes, free_bytes;
    enum err err = fs_space(fs, journal->options.directory, &total_bytes, &free_bytes);
    return err == ERR_OK && free_bytes / 4 < bytes ? ERR_NO_SPACE : err;
}

/* Bytes that were written before are overwritten in place: no new blocks, no new size, one write. */
static enum err write_ahead(struct journal *journal, struct fs *fs, struct mem *mem, int64_t from, int64_t bytes)
{
    enum err err = ERR_OK;
    if (from >= bytes)
        return ERR_OK;
    from = from / JOURNAL_PAGE * JOURNAL_PAGE;
    const size_t step = size_min(1 << 20, (size_t)(bytes - from));
    uint8_t *zeros = mem_alloc_pages(mem, step);
    if (zeros == NULL)
        return ERR_NO_MEMORY;
    memset(zeros, 0, step);
    for (int64_t pos = from; err == ERR_OK && pos < bytes; pos += (int64_t)step)
        err = fs_write(fs, journal->file, zeros, size_min(step, (size_t)(bytes - pos)), pos);
    mem_free(mem, zeros, step);
    return err == ERR_OK ? fs_sync(fs, journal->file) : err;
}

/* A file that an earlier run has left is used as far as it goes. */
static enum err prepare(struct journal *journal, struct fs *fs, struct mem *mem)
{
    struct fs_info info;
    const struct journal_head head = {journal->life, journal->options.directory_id};
    uint8_t *page = mem_alloc_pages(mem, JOURNAL_PAGE);
    enum err err = page == NULL ? ERR_NO_MEMORY : fs_file_info(fs, journal->file, &info);
    if (err == ERR_OK && info.size > journal->options.bytes)
        err = fs_truncate(fs, journal->file, info.size = journal->options.bytes / JOURNAL_PAGE * JOURNAL_PAGE);
    if (err == ERR_OK && info.size < journal->capacity)
        err = has_space(journal, fs, journal->capacity - info.size);
    if (err == ERR_OK)
        err = write_ahead(journal, fs, mem, info.size, journal->capacity);
    if (err == ERR_OK && info.size > journal->capacity)
        journal->capacity = info.size / JOURNAL_PAGE * JOURNAL_PAGE;
    if (err == ERR_OK)
        err = write_head(fs, journal->file, page, &head);
    mem_free(mem, page, JOURNAL_PAGE);
    return err == ERR_OK ? fs_sync_directory(fs, journal->options.directory) : err;
}

static void open_work(struct io_job *job, struct fs *fs)
{
    struct journal *journal = CONTAINER_OF(job, struct journal, job);
    journal->err = fs_open(fs, journal->path, FS_READ | FS_WRITE | FS_CREATE | FS_DIRECT, &journal->file);
    if (journal->err != ERR_OK)
        return;
    journal->err = prepare(journal, fs, io_job_mem(job));
    if (journal->err != ERR_OK)
        fs_close(fs, journal->file);
}

/* ---- growing: the larger the ring, the more bytes of a log go to the device with one flush. The flushes of a few logs
 * cost little, so for them it grows by written pieces, with pauses: at full speed zeros made every acknowledgement
 * beside them wait. With many logs it doubles, by space that is allocated alone. Until the ring has come around once, a
 * durable write there is a flush of the file; thousands of logs without room in the journal would need one each.
 */

enum {
    PIECE_BYTES = 256 << 10,
    PIECE_NS = 50000000,
    MANY_LOGS = 64,
    LOG_BYTES = 1 << 20, /* for each log: less needs more fsyncs, and more takes longer to replay after a crash */
};

static void extend_work(struct io_job *job, struct fs *fs)
{
    struct journal *journal = CONTAINER_OF(job, struct journal, job);
    int64_t from = journal->ready_bytes, bytes = journal->larger_bytes;
    journal->err = has_space(journal, fs, bytes - from);
    /* Blocks first: a size without them would be taken for room by the next start. */
    if (journal->err == ERR_OK)
        journal->err = fs_allocate(fs, journal->file, from, bytes - from);
    /* File systems that cannot allocate ahead find room with each write; one that finds none ends the journal, which
     * loses nothing. */
    if (journal->err == ERR_OK || journal->err == ERR_UNSUPPORTED)
        journal->err = fs_truncate(fs, journal->file, bytes);
    if (journal->err == ERR_OK)
        journal->err = fs_sync(fs, journal->file);
}

static void write_ahead_work(struct io_job *job, struct fs *fs)
{
    struct journal *journal = CONTAINER_OF(job, struct journal, job);
    journal->err = has_space(journal, fs, journal->larger_bytes - journal->ready_bytes);
    if (journal->err == ERR_OK)
        journal->err = write_ahead(journal, fs, io_job_mem(job), journal->ready_bytes, journal->larger_bytes);
}

static void grow_done(struct io_job *job)
{
    struct journal *journal = CONTAINER_OF(job, struct journal, job);
    journal->grows = false;
    journal->grown_ns = io_now_ns(journal->io);
    if (journal->err == ERR_OK)
        journal->ready_bytes = journal->larger_bytes;
    else
        journal->options.bytes = journal->ready_bytes; /* it stays as it is */
}

int64_t journal_aim_bytes(const struct journal *journal)
{
    int64_t aim = journal->source_count < MANY_LOGS ? 0 : (int64_t)journal->source_count * LOG_BYTES;
    aim = aim < journal->options.bytes ? aim : journal->options.bytes;
    return aim > journal->capacity ? aim : journal->capacity;
}

void journal_grow(struct journal *journal)
{
    int64_t most = journal->options.bytes / JOURNAL_PAGE * JOURNAL_PAGE, ready = journal->ready_bytes;
    bool has_many = journal->source_count >= MANY_LOGS;
    int64_t larger = ready + (has_many ? ready : PIECE_BYTES);
    if (journal->grows || ready >= most || ready / LOG_BYTES >= journal->source_count ||
        (!has_many && io_now_ns(journal->io) - journal->grown_ns < PIECE_NS))
        return;
    journal->grows = true;
    journal->larger_bytes = larger < most ? larger : most;
    journal->job = (struct io_job){.work = has_many ? extend_work : write_ahead_work, .done = grow_done};
    io_job_start(journal->io, &journal->job);
}

/* ---- open and close ---------------------------------------------------------------------------------------------- */

static void free_writes(struct journal *journal)
{
    for (int i = 0; i < JOURNAL_WRITES; i++) {
        mem_free(journal->mem, journal->writes[i].data, journal->block_bytes);
        mem_free(journal->mem, journal->writes[i].marks, JOURNAL_MARKS * sizeof(*journal->writes[i].marks));
        journal->writes[i].data = NULL;
        journal->writes[i].marks = NULL;
    }
}

static void open_done(struct io_job *job)
{
    struct journal *journal = CONTAINER_OF(job, struct journal, job);
    journal->state = journal->err == ERR_OK ? JOURNAL_READY : JOURNAL_NONE;
    journal->ready_bytes = journal->capacity;
    if (journal->err == ERR_OK)
        return;
    journal->file = IO_NONE;
    DIAG(journal->io, DIAG_WARN,
         "cannot use a journal in this log directory; each partition is fsynced separately, which is slower",
         "file=\"%s\" error=\"%s\"", journal->path, err_text(journal->err));
}

static void open_begin(struct io_timer *timer)
{
    struct journal *journal = CONTAINER_OF(timer, struct journal, begin);
    journal->state = JOURNAL_OPENS;
    journal->job = (struct io_job){.work = open_work, .done = open_done};
    io_job_start(journal->io, &journal->job);
}

static int64_t first_bytes(int64_t most)
{
    enum { FIRST_MIN = 1 << 20, FIRST_MAX = 16 << 20 };
    int64_t first = most / 8 > FIRST_MIN ? most / 8 : FIRST_MIN;
    first = first < FIRST_MAX ? first : FIRST_MAX;
    return first < most ? first : most;
}

enum err journal_open(struct io *io, const struct journal_options *options, struct journal **opened)
{
    struct journal *journal = MEM_NEW(io_mem(io), struct journal);
    if (journal == NULL)
        return ERR_NO_MEMORY;
    journal->io = io;
    journal->mem = io_mem(io);
    journal->options = *options;
    journal->linger.max_ns = options->linger_ns;
    journal->file = IO_NONE;
    journal->capacity = first_bytes(options->bytes) / JOURNAL_PAGE * JOURNAL_PAGE;
    journal->block_bytes =
        size_min(JOURNAL_BLOCK_MAX / 2, (size_t)(journal->capacity / JOURNAL_BLOCKS_MIN / JOURNAL_PAGE * JOURNAL_PAGE));
    journal->life = (struct journal_life){{io_random(io) | 1, io_random(io)}};
    journal->next_number = journal->first_going = 1;
    journal->next_pos = JOURNAL_PAGE;
    journal->tail = (struct journal_place){1, JOURNAL_PAGE};
    for (int i = 0; i < JOURNAL_WRITES; i++)
        journal->writes[i].journal = journal;
    journal->hook.run = journal_send_due;
    journal->lazy.fire = journal_send_lazy;
    journal->tend.fire = journal_tend;
    list_init(&journal->sources);
    int length =
        snprintf(journal->path, sizeof(journal->path), "%s/%s%d", options->directory, JOURNAL_NAME, io_shard(io));
    journal->begin.fire = open_begin;
    if (journal->block_bytes == 0 || length < 0 || length >= (int)sizeof(journal->path))
        journal->state = JOURNAL_NONE;
    else if (options->delay_ns == 0 || io_timer_start(io, &journal->begin, io_now_ns(io) + options->delay_ns) != ERR_OK)
        open_begin(&journal->begin);
    *opened = journal;
    return ERR_OK;
}

void journal_close(struct journal *journal)
{
    ASSERT(!journal_is_busy(journal) && list_empty(&journal->sources));
    io_hook_stop(&journal->hook);
    io_timer_stop(journal->io, &journal->begin);
    io_timer_stop(journal->io, &journal->lazy);
    io_timer_stop(journal->io, &journal->tend);
    if (journal->file != IO_NONE)
        io_close_now(journal->io, journal->file);
    free_writes(journal);
    MEM_DELETE(journal->mem, journal);
}

enum err journal_clear(struct journal *journal, struct fs *fs)
{
    if (journal->file == IO_NONE)
        return ERR_OK;
    ASSERT(!journal_is_busy(journal));
    uint8_t *page = mem_alloc_pages(journal->mem, JOURNAL_PAGE);
    if (page == NULL)
        return ERR_NO_MEMORY;
    const struct journal_head head = {.directory_id = journal->options.directory_id};
    enum err err = write_head(fs, journal->file, page, &head);
    mem_free(journal->mem, page, JOURNAL_PAGE);
    if (journal->state == JOURNAL_READY)
        journal->state = JOURNAL_OVER;
    journal->is_void |= err == ERR_OK;
    return err;
}

/* ---- after its end ---------------------------------------------------------------------------------------------- */

static void void_work(struct io_job *job, struct fs *fs)
{
    struct journal *journal = CONTAINER_OF(job, struct journal, job);
    const struct journal_head head = {.directory_id = journal->options.directory_id};
    uint8_t *page = mem_alloc_pages(io_job_mem(job), JOURNAL_PAGE);
    journal->err = page == NULL ? ERR_NO_MEMORY : write_head(fs, journal->file, page, &head);
    mem_free(io_job_mem(job), page, JOURNAL_PAGE);
}

static void void_done(struct io_job *job)
{
    struct journal *journal = CONTAINER_OF(job, struct journal, job);
    journal->voids = false;
    journal->is_void = journal->err == ERR_OK;
    if (err_is_shortage(journal->err))
        journal_tend_soon(journal);
}

void journal_void(struct journal *journal)
{
    if (journal->voids || journal->is_void || journal->grows || journal->going > 0)
        return;
    journal->voids = true;
    journal->job = (struct io_job){.work = void_work, .done = void_done};
    io_job_start(journal->io, &journal->job);
}

bool journal_is_void(const struct journal *journal)
{
    return journal->is_void;
}

/* ---- what it is ----------------------------------------------------------------------------------------------------
 */

bool journal_is_ready(const struct journal *journal)
{
    return journal->state == JOURNAL_READY;
}

bool journal_is_coming(const struct journal *journal)
{
    return journal->state == JOURNAL_WAITS || journal->state == JOURNAL_OPENS;
}

void journal_forgo(struct journal *journal)
{
    io_timer_stop(journal->io, &journal->begin);
    if (journal->state == JOURNAL_WAITS)
        journal->state = JOURNAL_NONE;
}

bool journal_is_busy(const struct journal *journal)
{
    return journal->state == JOURNAL_OPENS || journal->grows || journal->voids ||
           journal->first_going != journal->next_number;
}

void journal_read_stats(const struct journal *journal, struct journal_stats *stats)
{
    *stats = journal->stats;
    stats->size_bytes = journal->state == JOURNAL_READY ? journal->capacity : 0;
    stats->used_bytes = journal->state == JOURNAL_READY ? journal_used_bytes(journal) : 0;
}
