/* The simulated room: nodes, turns of their shards, messages, jobs, clocks. */
#include "io/sim/sim_disk.h"
#include "io/sim/sim_limit.h"
#include "io/sim/sim_store.h"

#include "io/base/hash.h"

#include <stdlib.h>

enum {
    TURN_MIN_NS = 300,
    TURN_MAX_NS = 20000,
    MESSAGE_MAX_NS = 30000,
    JOB_MIN_NS = 2000,
    JOB_MAX_NS = 400000,
    HUNG_AGAIN_NS = 200000000,
    WORKERS = 2,
};
static const int64_t default_wall_ms = 1767225600000; /* 2026-01-01 */

void *sim_new(size_t size)
{
    void *block = calloc(1, size);
    ASSERT(block != NULL);
    return block;
}

void *sim_grow(void *old, size_t size)
{
    void *block = realloc(old, size);
    ASSERT(block != NULL);
    return block;
}

/* ---- trace ------------------------------------------------------------------------------------------------------- */

void sim_note(struct sim *sim, uint64_t what, uint64_t a, uint64_t b)
{
    sim->trace = hash_u64(sim->trace ^ hash_u64(what, (uint64_t)sim->now_ns) ^ hash_u64(a, b), what);
}

void sim_note_bytes(struct sim *sim, uint64_t what, const void *data, size_t length)
{
    enum { STEP = 512 };
    static const uint8_t zeros[STEP];
    size_t end = length; /* most of what is written to journals is trailing zeros, which the length accounts for */
    while (end >= STEP && memcmp((const uint8_t *)data + end - STEP, zeros, STEP) == 0)
        end -= STEP;
    sim_note(sim, what, length, hash_bytes(data, end, what));
}

/* ---- turns ---------------------------------------------------------------------------------------------------------
 */

static struct sim *sim_of(struct io *io)
{
    return sim_shard_of(io)->node->sim;
}

struct sim_shard *sim_shard_of(struct io *io)
{
    return (struct sim_shard *)io;
}

static void drop_event(struct sim_event *event)
{
    free(event);
}

static void collect_messages(struct sim_shard *shard, struct io_chain *chain)
{
    struct sim *sim = shard->node->sim;
    int first = (int)prng_below(&sim->machine, (uint64_t)shard->node->shard_count);
    struct io_chain wrapped = {NULL, NULL};
    for (int i = 0; i < shard->sender_count; i++)
        io_chain_join(shard->senders[i] >= first ? chain : &wrapped, &shard->inbox[shard->senders[i]]);
    io_chain_join(chain, &wrapped);
    shard->sender_count = 0;
}

static void tell_completed(struct sim_shard *shard)
{
    struct list done;
    list_take(&done, &shard->completed);
    LIST_POP_EACH (struct io_op, op, &done, _link) {
        shard->io.stats.completions++;
        op->done(op);
    }
}

static void tell_finished(struct sim_shard *shard)
{
    struct list done;
    list_take(&done, &shard->finished);
    LIST_POP_EACH (struct io_job, job, &done, _link)
        io_job_finish(&shard->io, job);
}

static int64_t turn_end(struct sim_shard *shard)
{
    struct sim_node *node = shard->node;
    struct sim *sim = node->sim;
    int64_t high_ns = TURN_MAX_NS;
    if (prng_chance(&sim->machine, node->options.stall_ppm))
        high_ns = MAX((size_t)node->options.stall_max_ns, TURN_MAX_NS);
    return sim_delay(sim, TURN_MIN_NS, high_ns);
}

static bool has_more(const struct sim_shard *shard)
{
    return shard->sender_count > 0 || !list_empty(&shard->completed) || !list_empty(&shard->finished) ||
           !list_empty(&shard->readable) || !list_empty(&shard->accepting);
}

static void run_turn(struct sim_event *event)
{
    struct sim_shard *shard = CONTAINER_OF(event, struct sim_shard, turn);
    struct sim *sim = shard->node->sim;
    struct io *io = &shard->io;
    sim_note(sim, 't', (uint64_t)shard->node->index, (uint64_t)io->shard);
    io_turn_begin(io);
    tell_completed(shard);
    tell_finished(shard);
    sim_net_turn(shard);
    struct io_chain messages = {NULL, NULL};
    collect_messages(shard, &messages);
    io_run_messages(io, &messages);
    io_run_ready(io);
    io_run_timers(io);
    io_run_hooks(io);
    if (sim->checks_every == 0 || sim->events_run % sim->checks_every == 0)
        io_run_checks(io);
    int64_t end_ns = turn_end(shard);
    if (io->stopping) {
        shard->ended = true;
        sim_event_cancel(sim, &shard->turn);
        return;
    }
    int64_t deadline_ns = has_more(shard) ? 0 : io_next_deadline(io);
    if (deadline_ns != INT64_MAX)
        sim_shard_wake(shard, MAX(deadline_ns, end_ns));
}

void sim_shard_wake(struct sim_shard *shard, int64_t time_ns)
{
    struct sim *sim = shard->node->sim;
    if (time_ns < shard->node->stalled_until_ns)
        time_ns = shard->node->stalled_until_ns;
    if (!shard->ended && (!sim_event_is_planned(&shard->turn) || time_ns < shard->turn.time_ns))
        sim_event_at(sim, &shard->turn, time_ns);
}

void sim_complete(struct sim_shard *shard, struct io_op *op, enum err err, int64_t result)
{
    op->err = err;
    op->result = result;
    list_push_back(&shard->completed, &op->_link);
    sim_shard_wake(shard, shard->node->sim->now_ns);
}

/* ---- what a shard asks for ------------------------------------------------------------------------------------------
 */

static int64_t clock_ns(struct io *io)
{
    return sim_of(io)->now_ns;
}

static int64_t wall_ms(struct io *io)
{
    struct sim *sim = sim_of(io);
    return sim->wall_ms + sim->now_ns / 1000000 + sim_shard_of(io)->node->wall_offset_ms;
}

static uint64_t random_u64(struct io *io)
{
    return prng_next(&sim_shard_of(io)->random);
}

static void post(struct io *io, int target_shard, struct io_msg *msg)
{
    struct sim_shard *target = &sim_shard_of(io)->node->shards[target_shard];
    if (target->inbox[io->shard].first == NULL) {
        int at = target->sender_count++;
        for (; at > 0 && target->senders[at - 1] > io->shard; at--)
            target->senders[at] = target->senders[at - 1];
        target->senders[at] = io->shard;
    }
    io_chain_push(&target->inbox[io->shard], msg);
    sim_shard_wake(target, sim_delay(sim_of(io), 0, MESSAGE_MAX_NS));
}

/* ---- jobs -----------------------------------------------------------------------------------------------------------
 */

struct job_event {
    struct sim_event event;
    struct io_job *job;
    struct sim_thread *thread; /* it is blocked on a hung drive */
};

static void drop_job(struct sim_event *event)
{
    struct job_event *work = CONTAINER_OF(event, struct job_event, event);
    if (work->thread != NULL)
        sim_drive_kill_job(work->thread);
    free(work);
}

static void start_jobs(struct sim_node *node);

static void finish_job(struct sim_event *event)
{
    struct job_event *work = CONTAINER_OF(event, struct job_event, event);
    struct sim_shard *shard = sim_shard_of(work->job->_io);
    list_push_back(&shard->finished, &work->job->_link);
    sim_shard_wake(shard, event->time_ns);
    free(work);
}

static void run_job(struct sim_event *event)
{
    struct job_event *work = CONTAINER_OF(event, struct job_event, event);
    struct io_job *job = work->job;
    struct sim_node *node = event->node;
    struct sim *sim = node->sim;
    sim_note(sim, 'j', (uint64_t)node->index, (uint64_t)job->_io->shard);
    node->busy_workers -= work->thread == NULL;
    int64_t device_bytes = node->disk->device_bytes;
    bool is_done = sim_drive_run_job(node->disk, job, &work->thread);
    start_jobs(node);
    if (!is_done) {
        sim_event_at(sim, event, sim_delay(sim, 0, HUNG_AGAIN_NS));
        return;
    }
    int64_t served_ns = node->disk->device_bytes > device_bytes ? node->disk->busy_until_ns : 0;
    event->run = finish_job;
    sim_event_at(sim, event, MAX(sim_delay(sim, 0, MESSAGE_MAX_NS), served_ns));
}

static void start_jobs(struct sim_node *node)
{
    int workers = node->options.slow_lane_workers > 0 ? node->options.slow_lane_workers : WORKERS;
    struct sim *sim = node->sim;
    while (node->busy_workers < workers && !list_empty(&node->jobs)) {
        struct job_event *work = sim_new(sizeof(*work));
        work->job = CONTAINER_OF(list_pop_front(&node->jobs), struct io_job, _link);
        work->event = (struct sim_event){.node = node, .run = run_job, .drop = drop_job};
        node->busy_workers++;
        bool flushes = work->job->kind == IO_JOB_FSYNC || work->job->kind == IO_JOB_BACKGROUND;
        int64_t time_ns = sim_disk_delay(node->disk, sim, node->disk->faults.spares_other_jobs && !flushes);
        time_ns += prng_between(&sim->machine, JOB_MIN_NS, JOB_MAX_NS);
        sim_event_at(sim, &work->event, MAX(time_ns, node->stalled_until_ns));
    }
}

static void job_start(struct io *io, struct io_job *job)
{
    struct sim_node *node = sim_shard_of(io)->node;
    list_push_back(&node->jobs, &job->_link);
    start_jobs(node);
}

/* The second that a real shard waits does not pass. */
static bool job_run(struct io *io, struct io_job *job)
{
    struct sim_node *node = sim_shard_of(io)->node;
    struct sim_thread *thread = NULL;
    if (sim_drive_run_job(node->disk, job, &thread))
        return true;
    struct job_event *work = sim_new(sizeof(*work));
    *work = (struct job_event){.event = {.node = node, .run = run_job, .drop = drop_job}, .job = job, .thread = thread};
    job->_started_ns = io->now_ns;
    io->stats.jobs++;
    sim_event_at(node->sim, &work->event, sim_delay(node->sim, 0, HUNG_AGAIN_NS));
    return false;
}

/* ---- files ----------------------------------------------------------------------------------------------------------
 */

static struct sim_disk *disk_of(struct io *io)
{
    return sim_shard_of(io)->node->disk;
}

static enum err write_now(struct io *io, io_file file, const struct slice *pieces, int count, int64_t pos,
                          int64_t *written)
{
    sim_drive_enter_file(disk_of(io), "pwritev2", file);
    for (int i = 0; i < count; i++) {
        size_t part = 0;
        enum err err = sim_disk_write(disk_of(io), file, pieces[i].data, pieces[i].length, pos + *written, &part);
        *written += (int64_t)part;
        if (err != ERR_OK)
            return err;
    }
    return ERR_OK;
}

static enum err read_now(struct io *io, io_file file, void *buffer, size_t length, int64_t pos, size_t *got)
{
    return sim_disk_is_cold(disk_of(io)) ? ERR_AGAIN : sim_disk_read(disk_of(io), file, buffer, length, pos, got);
}

static enum err allocate_now(struct io *io, io_file file, int64_t pos, int64_t length)
{
    return io->fs->backend->allocate(io->fs, file, pos, length);
}

static enum err open_now(struct io *io, const char *path, int flags, io_file *file)
{
    return io->fs->backend->open(io->fs, path, flags, file);
}

static void close_now(struct io *io, io_file file)
{
    io->fs->backend->close(io->fs, file);
}

enum file_call { FILE_READ, FILE_WRITE, FILE_WRITE_DURABLE, FILE_KEEP, FILE_SYNC, FILE_WRITEBACK };

struct file_event {
    struct sim_event event;
    struct sim_shard *shard;
    struct io_op *op;
    enum file_call call;
    io_file file;
    void *buffer;
    size_t length;
    int64_t pos;
};

static enum err take_effect(const struct file_event *io, size_t *done)
{
    struct sim_disk *disk = io->shard->node->disk;
    switch (io->call) {
    case FILE_READ:
        return sim_disk_read(disk, io->file, io->buffer, io->length, io->pos, done);
    case FILE_WRITE:
    case FILE_WRITE_DURABLE:
        return sim_disk_write(disk, io->file, io->buffer, io->length, io->pos, done);
    case FILE_KEEP:
        *done = io->length;
        return sim_disk_sync_range(disk, io->file, io->length, io->pos);
    case FILE_SYNC:
        return sim_disk_sync(disk, io->file);
    case FILE_WRITEBACK:
        return ERR_OK;
    }
    UNREACHABLE();
}

static void start_file(struct io *io, struct io_op *op, enum file_call call, io_file file, void *buffer, size_t length,
                       int64_t pos);

static void run_file(struct sim_event *event)
{
    struct file_event *file = CONTAINER_OF(event, struct file_event, event);
    size_t done = 0;
    if (sim_drive_holds_up(event->node->disk, file->file)) {
        sim_event_at(event->node->sim, event, sim_delay(event->node->sim, 0, HUNG_AGAIN_NS));
        return;
    }
    enum err err = take_effect(file, &done);
    if (file->call == FILE_WRITE_DURABLE && err == ERR_OK) { /* between the two a power cut leaves any of its sectors */
        start_file(&file->shard->io, file->op, FILE_KEEP, file->file, file->buffer, file->length, file->pos);
        free(file);
        return;
    }
    if (file->call == FILE_KEEP && err == ERR_OK)
        file->op->is_durable = true;
    sim_complete(file->shard, file->op, err, (int64_t)done);
    free(file);
}

static void start_file(struct io *io, struct io_op *op, enum file_call call, io_file file, void *buffer, size_t length,
                       int64_t pos)
{
    struct sim_shard *shard = sim_shard_of(io);
    struct file_event *event = sim_new(sizeof(*event));
    *event = (struct file_event){.event = {.node = shard->node, .run = run_file, .drop = drop_event},
                                 .shard = shard,
                                 .op = op,
                                 .call = call,
                                 .file = file,
                                 .buffer = buffer,
                                 .length = length,
                                 .pos = pos};
    int64_t time_ns = sim_disk_delay(shard->node->disk, shard->node->sim, call == FILE_WRITE);
    if (call == FILE_KEEP || call == FILE_SYNC)
        time_ns += sim_drive_sync_delay_ns(shard->node->disk, file);
    if (call == FILE_KEEP || call == FILE_WRITEBACK || call == FILE_SYNC) {
        struct sim_disk *disk = shard->node->disk;
        int64_t served_ns =
            call == FILE_SYNC ? sim_limit_sync(disk, file) : sim_limit_write(disk, file, (int64_t)length);
        if (call != FILE_WRITEBACK) /* it only submits the pages */
            time_ns = MAX(time_ns, served_ns);
    }
    op->write_ns = time_ns - shard->node->sim->now_ns;
    sim_event_at(shard->node->sim, &event->event, time_ns);
}

static void read_later(struct io *io, struct io_op *op, io_file file, void *buffer, size_t length, int64_t pos)
{
    start_file(io, op, FILE_READ, file, buffer, length, pos);
}

static void write_later(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos)
{
    start_file(io, op, FILE_WRITE, file, (void *)(uintptr_t)buffer, length, pos);
}

static void write_durable(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos)
{
    start_file(io, op, FILE_WRITE_DURABLE, file, (void *)(uintptr_t)buffer, length, pos);
}

static void sync_later(struct io *io, struct io_op *op, io_file file)
{
    start_file(io, op, FILE_SYNC, file, NULL, 0, 0);
}

static void writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length)
{
    start_file(io, op, FILE_WRITEBACK, file, NULL, (size_t)length, pos);
}

/* ---- sockets that need nothing
 * ---------------------------------------------------------------------------------------- */

static enum err resolve(struct io *io, const char *host, uint16_t port, struct io_address *address)
{
    struct io_addresses found;
    if (sim_names_query(sim_shard_of(io)->node, host, &found) != ERR_OK)
        return ERR_NOT_FOUND;
    *address = found.items[0];
    address->port = port;
    return ERR_OK;
}

static enum err socket_buffers(struct io *io, io_socket socket, int send_bytes, int receive_bytes)
{
    return ERR_OK; /* the network's window bounds both */
}

static void print(struct io *io, const char *line, size_t length)
{
    const struct sim_node *node = CONTAINER_OF(io, struct sim_shard, io)->node;
    node->sim->print(node->sim, node->index + 1, line, length > 0 && line[length - 1] == '\n' ? length - 1 : length);
}

static const struct io_backend sim_backend = {
    .clock_ns = clock_ns,
    .wall_ms = wall_ms,
    .random = random_u64,
    .post = post,
    .job_start = job_start,
    .job_run = job_run,
    .write_in_job = write_now,
    .write_now = write_now,
    .read_now = read_now,
    .allocate_now = allocate_now,
    .open_now = open_now,
    .close_now = close_now,
    .read = read_later,
    .write = write_later,
    .write_durable = write_durable,
    .sync = sync_later,
    .writeback = writeback,
    .resolve = resolve,
    .lookup = sim_lookup,
    .http_start = sim_http_start,
    .http_cancel = sim_http_cancel,
    .http_set_rate = sim_http_set_rate,
    .reserve_port = sim_reserve_port,
    .listen = sim_listen,
    .listen_resume = sim_listen_resume,
    .listen_stop = sim_listen_stop,
    .connect = sim_connect,
    .connect_stop = sim_connect_stop,
    .no_linger = sim_no_linger,
    .keep_alive = sim_keep_alive,
    .socket_health = sim_socket_health,
    .peer_has_closed = sim_peer_has_closed,
    .socket_buffers = socket_buffers,
    .receive_start = sim_receive_start,
    .receive_stop = sim_receive_stop,
    .receive_into = sim_receive_into,
    .send = sim_send,
    .shutdown = sim_shutdown,
    .close_socket = sim_close_socket,
    .adopt_socket = sim_adopt_socket,
};

/* ---- nodes
 * ----------------------------------------------------------------------------------------------------------- */

static struct fs *node_fs(struct sim_node *node)
{
    return sim_disk_counted_fs(node->disk);
}

static struct sim_disk *new_disk(const struct sim_node *node)
{
    return sim_disk_new(node->options.disk_bytes == 0 ? (int64_t)1 << 40 : node->options.disk_bytes);
}

struct sim_node *sim_node_open(struct sim *sim, const struct sim_node_options *options)
{
    ASSERT(sim->node_count < SIM_NODES_MAX);
    struct sim_node *node = sim_new(sizeof(*node));
    node->sim = sim;
    node->options = *options;
    if (node->options.memory_bytes == 0)
        node->options.memory_bytes = (size_t)1 << 30;
    node->index = sim->node_count;
    node->disk = new_disk(node);
    node->wall_offset_ms = options->wall_offset_ms;
    list_init(&node->jobs);
    sim->nodes[sim->node_count++] = node;
    return node;
}

void sim_node_start(struct sim_node *node, int data_shards)
{
    ASSERT(node->shard_count == 0);
    struct sim *sim = node->sim;
    if (data_shards >= 0)
        node->options.data_shards = data_shards;
    int count = node->options.data_shards + 1;
    node->life++;
    node->silent = false;
    node->busy_workers = 0;
    node->allocations = 0;
    sim_disk_attach(node->disk, sim);
    node->shards = sim_new((size_t)count * sizeof(*node->shards));
    node->shard_count = count;
    budget_init(&node->memory, (int64_t)node->options.memory_bytes, count);
    for (int i = 0; i < count; i++) {
        struct sim_shard *shard = &node->shards[i];
        shard->node = node;
        shard->mem = sim_mem_open(node, 0);
        mem_join_node(shard->mem, &node->memory, i, count);
        shard->turn.run = run_turn;
        shard->inbox = sim_new((size_t)count * sizeof(*shard->inbox));
        shard->senders = sim_new((size_t)count * sizeof(*shard->senders));
        prng_seed(&shard->random, prng_next(&sim->machine));
        list_init(&shard->completed);
        list_init(&shard->finished);
        list_init(&shard->readable);
        list_init(&shard->accepting);
        io_init(&shard->io, &node->sim->backend, shard->mem, node_fs(node), i, count);
    }
    sim_node_wake(node);
}

/* The same for an end in peace and for one without. */
static size_t take_shards(struct sim_node *node)
{
    size_t left = 0;
    node->life++;
    sim_drive_hang(node->disk, NULL);
    sim_net_node_gone(node);
    sim_lookups_free(node);
    list_init(&node->jobs);
    for (int i = 0; i < node->shard_count; i++) {
        struct sim_shard *shard = &node->shards[i];
        sim_event_cancel(node->sim, &shard->turn);
        io_fini(&shard->io);
        left += sim_mem_close(shard->mem);
        free(shard->inbox);
        free(shard->senders);
    }
    free(node->shards);
    node->shards = NULL;
    node->shard_count = 0;
    return left;
}

struct sim_leaks sim_node_off(struct sim_node *node)
{
    ASSERT(sim_node_ended(node));
    struct sim_leaks leaks = {.files = sim_disk_open_files(node->disk), .sockets = sim_node_open_sockets(node)};
    leaks.memory_bytes = take_shards(node);
    sim_disk_close_all(node->disk);
    sim_disk_attach(node->disk, NULL);
    return leaks;
}

/* What the kernel had been asked to write when the process died may be written all the same. */
static void finish_some_writes(struct sim_node *node)
{
    struct sim *sim = node->sim;
    for (size_t i = 0; i < sim->heap_count; i++) {
        struct sim_event *event = sim->heap[i].event;
        if (event->node != node || event->life != node->life || event->run != run_file)
            continue;
        struct file_event *file = CONTAINER_OF(event, struct file_event, event);
        size_t done, length = (size_t)prng_below(&sim->machine, file->length + 1);
        if (file->call != FILE_WRITE || length == 0 || prng_chance(&sim->machine, 500000))
            continue;
        enum err err = sim_disk_write(node->disk, file->file, file->buffer, length, file->pos, &done);
        MAYBE(err != ERR_OK);
    }
}

void sim_node_crash(struct sim_node *node, enum sim_crash how)
{
    ASSERT(node->shard_count > 0);
    struct sim *sim = node->sim;
    sim_note(sim, 'x', (uint64_t)node->index, (uint64_t)how);
    finish_some_writes(node);
    node->silent = how == SIM_POWER_CUT;
    take_shards(node);
    sim_disk_close_all(node->disk);
    sim_disk_attach(node->disk, NULL);
    if (how == SIM_POWER_CUT)
        sim_node_set_disk(node, sim_disk_after_cut(node->disk, &sim->machine));
}

void sim_node_set_disk(struct sim_node *node, struct sim_disk *disk)
{
    ASSERT(node->shard_count == 0);
    sim_disk_free(node->disk);
    node->disk = disk;
}

void sim_node_empty_disk(struct sim_node *node)
{
    sim_node_set_disk(node, new_disk(node));
}

void sim_node_wake(struct sim_node *node)
{
    for (int i = 0; i < node->shard_count; i++)
        sim_shard_wake(&node->shards[i], node->sim->now_ns);
}

bool sim_node_ended(const struct sim_node *node)
{
    for (int i = 0; i < node->shard_count; i++)
        if (!node->shards[i].ended)
            return false;
    return node->shard_count > 0;
}

void sim_node_stall(struct sim_node *node, int64_t duration_ns)
{
    node->stalled_until_ns = node->sim->now_ns + duration_ns;
    for (int i = 0; i < node->shard_count; i++) {
        struct sim_shard *shard = &node->shards[i];
        if (sim_event_is_planned(&shard->turn) && shard->turn.time_ns < node->stalled_until_ns)
            sim_event_at(node->sim, &shard->turn, node->stalled_until_ns);
    }
}

void sim_node_fail_allocation(struct sim_node *node, uint64_t n, bool again)
{
    node->allocations = 0;
    node->allocation_fails_at = n;
    node->allocation_fails_on = again;
}

void sim_node_set_memory_watch(struct sim_node *node, struct sim_memory_watch *watch)
{
    node->memory_watch = watch;
}

size_t sim_node_memory_used(const struct sim_node *node)
{
    size_t used = 0;
    for (int i = 0; i < node->shard_count; i++)
        used += node->shards[i].mem->used;
    return used;
}

void sim_node_address(const struct sim_node *node, uint16_t port, struct io_address *address)
{
    *address = (struct io_address){.port = port, .bytes = {10, 0, 0, (uint8_t)(node->index + 1)}};
}

struct io *sim_node_io(struct sim_node *node, int shard)
{
    ASSERT(shard >= 0 && shard < node->shard_count);
    return &node->shards[shard].io;
}

bool sim_node_is_on(const struct sim_node *node)
{
    return node->shard_count > 0;
}
int sim_node_shards(const struct sim_node *node)
{
    return node->shard_count;
}
struct sim_disk *sim_node_disk(struct sim_node *node)
{
    return node->disk;
}
void sim_node_jump_clock(struct sim_node *node, int64_t by_ms)
{
    node->wall_offset_ms += by_ms;
}
uint64_t sim_node_allocations(const struct sim_node *node)
{
    return node->allocations;
}
int sim_node_open_files(const struct sim_node *node)
{
    return sim_disk_open_files(node->disk);
}

/* ---- the room
 * --------------------------------------------------------------------------------------------------------- */

struct sim *sim_open(const struct sim_options *options)
{
    struct sim *sim = sim_new(sizeof(*sim));
    prng_seed(&sim->scenario, options->seed);
    prng_seed(&sim->machine, hash_u64(options->seed, 1));
    sim->now_ns = 1000000000; /* like a machine that has been up for a moment: nothing divides by or waits for 0 */
    sim->wall_ms = options->wall_ms == 0 ? default_wall_ms : options->wall_ms;
    sim->network = options->network;
    sim->backend = sim_backend;
    sim->backend.print = options->print == NULL ? NULL : print;
    sim->print = options->print;
    sim->checks_every = options->checks_every;
    if (sim->network.window_bytes == 0)
        sim->network = (struct sim_network){.delay_min_ns = 20000, .delay_max_ns = 200000, .window_bytes = 256 << 10};
    list_init(&sim->listeners);
    return sim;
}

void sim_close(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = sim->nodes[i];
        if (node->shard_count > 0)
            take_shards(node);
        sim_disk_free(node->disk);
    }
    sim_events_drop(sim);
    sim_net_free(sim);
    sim_store_free(sim);
    for (int i = 0; i < sim->node_count; i++)
        free(sim->nodes[i]);
    free(sim->heap);
    free(sim);
}

int64_t sim_now_ns(const struct sim *sim)
{
    return sim->now_ns;
}
struct prng *sim_prng(struct sim *sim)
{
    return &sim->scenario;
}
uint64_t sim_trace_hash(const struct sim *sim)
{
    return sim->trace;
}
uint64_t sim_event_count(const struct sim *sim)
{
    return sim->events_run;
}
struct sim_network *sim_network(struct sim *sim)
{
    return &sim->network;
}
