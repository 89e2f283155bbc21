/* A Java producer with its defaults and a full buffer keeps five requests in flight to each broker. Each request has a
 * batch of 16 KiB for every partition that the broker leads. */
#include "tests/sim/device_writes.h"

#include "io/base/duration.h"
#include "io/reactor/backend.h"
#include "io/sim/sim_disk.h"
#include "tests/support/client_pipeline.h"

enum {
    REQUESTS_IN_FLIGHT = 5,
    ROUNDS = 30,      /* about half of the grown journal, in which each log is fsynced once */
    DRIVE_MS = 10,    /* the drives are the limit, so the batches in flight wait in the journals */
    SYNC_WRITES = 3,  /* the data, the file's metadata and a cache flush */
    BLOCK_WRITES = 3, /* as many until the journal has wrapped, and fewer later */
};

static const struct io_backend *plain_io;
static const struct fs_backend *plain_fs;
static int64_t write_count;

static void device_writes_durable(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length,
                                  int64_t pos)
{
    write_count += BLOCK_WRITES;
    plain_io->write_durable(io, op, file, buffer, length, pos);
}

static void device_writes_writeback(struct io *io, struct io_op *op, io_file file, int64_t pos, int64_t length)
{
    write_count++;
    plain_io->writeback(io, op, file, pos, length);
}

static void device_writes_sync(struct io *io, struct io_op *op, io_file file)
{
    write_count += SYNC_WRITES;
    plain_io->sync(io, op, file);
}

static enum err device_writes_sync_in_job(struct fs *fs, io_file file)
{
    write_count += SYNC_WRITES;
    return plain_fs->sync(fs, file);
}

static void device_writes_intercept(struct sim_node *node)
{
    static struct io_backend io;
    static struct fs_backend fs;
    plain_io = sim_node_io(node, 0)->backend;
    io = *plain_io;
    io.write_durable = device_writes_durable;
    io.writeback = device_writes_writeback;
    io.sync = device_writes_sync;
    for (int shard = 0; shard < sim_node_shards(node); shard++)
        sim_node_io(node, shard)->backend = &io;
    plain_fs = sim_node_disk(node)->counted.fs.backend;
    fs = *plain_fs;
    fs.sync = device_writes_sync_in_job;
    sim_node_disk(node)->counted.fs.backend = &fs;
}

static void device_writes_send(struct costs *costs, int32_t broker)
{
    struct produce_request_partition_produce_data data[COSTS_PARTITIONS];
    struct produce_request_topic_produce_data topic = {
        .name = SLICE_LITERAL("busy"), .topic_id = costs->topic_id, .partition_data = {data, 0}};
    const struct slice batch = costs_batch(costs);
    for (int32_t i = 0; i < COSTS_PARTITIONS; i++)
        if (costs->leaders[i] == broker)
            data[topic.partition_data.count++] =
                (struct produce_request_partition_produce_data){.index = i, .records.data = batch};
    struct produce_request request = {
        .acks = -1, .timeout_ms = COSTS_CALL_MS, .transactional_id = SLICE_NULL, .topic_data = {&topic, 1}};
    costs_require(costs, client_send(&costs->client, broker, API_PRODUCE, &request) == ERR_OK, "a request is not sent");
}

static void device_writes_receive(struct costs *costs, int32_t broker)
{
    struct produce_response response;
    costs_require(costs, client_receive(&costs->client, broker, &response, &costs->arena) == ERR_OK, "no response");
    for (int32_t i = 0; i < response.responses.items[0].partition_responses.count; i++)
        costs_require(costs, response.responses.items[0].partition_responses.items[i].error_code == 0,
                      "a batch is refused");
}

static void device_writes_load(struct costs *costs)
{
    for (int round = 0; round < ROUNDS + REQUESTS_IN_FLIGHT; round++)
        for (int32_t broker = 1; broker <= COSTS_NODES; broker++) {
            if (round >= REQUESTS_IN_FLIGHT)
                device_writes_receive(costs, broker);
            if (round < ROUNDS)
                device_writes_send(costs, broker);
        }
}

void device_writes_count(struct costs *costs)
{
    for (int i = 0; i < COSTS_NODES; i++) {
        sim_drive_slow_down(sim_node_disk(costs->hosts[i].node), "/data0", DRIVE_MS * NS_PER_MS);
        device_writes_intercept(costs->hosts[i].node);
    }
    device_writes_load(costs); /* the journals grow */
    write_count = 0;
    device_writes_load(costs);
    costs_require(costs, write_count > 0, "no write is counted");
    costs_report(costs, "writes to the devices for each batch of a Java producer",
                 (double)write_count / (ROUNDS * COSTS_PARTITIONS), 1);
}

static int64_t device_writes_sum_bytes(const struct costs *costs)
{
    int64_t bytes = 0;
    for (int i = 0; i < COSTS_NODES; i++)
        bytes += sim_disk_device_bytes(sim_node_disk(costs->hosts[i].node));
    return bytes;
}

/* Leaders and followers together. The drives are those of bench/run/drive_model.py. */
void device_writes_count_limited(struct costs *costs)
{
    enum { BYTES_PER_SECOND = 30000000, OPERATIONS_PER_SECOND = 3200, WARMING_LOADS = 5 };
    for (int i = 0; i < COSTS_NODES; i++) {
        struct sim_disk *disk = sim_node_disk(costs->hosts[i].node);
        sim_drive_slow_down(disk, "/data0", 0);
        sim_disk_faults(disk)->bytes_per_second = BYTES_PER_SECOND;
        sim_disk_faults(disk)->operations_per_second = OPERATIONS_PER_SECOND;
    }
    for (int i = 0; i < WARMING_LOADS; i++)
        device_writes_load(costs);
    int64_t before_bytes = device_writes_sum_bytes(costs), before_ns = sim_now_ns(costs->sim);
    device_writes_load(costs);
    double log_bytes = (double)ROUNDS * COSTS_PARTITIONS * COSTS_BATCH_BYTES;
    double seconds = (double)(sim_now_ns(costs->sim) - before_ns) / NS_PER_SECOND;
    costs_report(costs, "bytes written for each byte of log on saturated drives",
                 (double)(device_writes_sum_bytes(costs) - before_bytes) / COSTS_NODES / log_bytes, 1.3);
    costs_report(costs, "times the time of a sequential write on those drives", seconds * BYTES_PER_SECOND / log_bytes,
                 1.6);
}
