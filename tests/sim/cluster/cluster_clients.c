/* Clients of the simulated cluster: each has one question on its way, and asks whom it believes to lead. */
#include "tests/sim/cluster/cluster_world.h"

#include "core/meta/image.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { ANSWER_BYTES = 64 << 20, PORT = 9092, CONNECT_MS = 1000, WRITER_SHIFT = 40 };

/* ---- questions -------------------------------------------------------------------------------------------------- */

void asker_turn(struct asker *asker)
{
    const struct cluster *cluster = asker->cluster;
    if (asker->step != NULL && !asker->is_busy && !cluster->is_closing && sim_now_ns(cluster->sim) >= asker->next_ns)
        asker->step(asker);
}

static void told(struct node_call *call)
{
    struct asker *asker = CONTAINER_OF(call, struct asker, call);
    asker->is_busy = false;
    if (asker->cluster->is_closing)
        return;
    if (asker->answered != NULL)
        asker->answered(asker);
    asker_turn(asker);
}

void asker_open(struct asker *asker, struct cluster *cluster, void (*step_of)(struct asker *asker),
                void (*answered)(struct asker *asker))
{
    struct io *io = sim_node_io(cluster->client_node, 0);
    asker->cluster = cluster;
    asker->patience_ms = CALL_MS;
    asker->step = step_of;
    asker->answered = answered;
    arena_init(&asker->arena, io_mem(io), ANSWER_BYTES);
    for (int i = 0; i < cluster->count; i++) {
        char host[32];
        snprintf(host, sizeof host, "10.0.0.%d", i + 1);
        node_link_init(&asker->links[i], io);
        asker->links[i].drops_unsent = asker->links[i].detects_stalls = false; /* as Kafka's clients */
        asker->links[i].client_id = SLICE_LITERAL("sim");
        asker->links[i].connect_timeout_ms = CONNECT_MS;
        node_link_aim(&asker->links[i], slice_from_string(host), PORT);
    }
}

void asker_close(struct asker *asker)
{
    if (asker->cluster == NULL)
        return;
    for (int i = 0; i < asker->cluster->count; i++)
        node_link_fini(&asker->links[i]);
    arena_fini(&asker->arena);
}

void asker_ask(struct asker *asker, int32_t node, int16_t api_key, const void *request)
{
    ASSERT(!asker->is_busy && node >= 1 && node <= asker->cluster->count);
    arena_reset(&asker->arena);
    asker->is_busy = true;
    asker->call = (struct node_call){
        .done = told, .api_key = api_key, .timeout_ms = asker->patience_ms, .request = request, .arena = &asker->arena};
    node_link_request(&asker->links[node - 1], &asker->call);
    sim_node_wake(asker->cluster->client_node);
}

bool asker_read(const struct asker *asker, void *response)
{
    if (asker->call.err != ERR_OK)
        return false;
    if (peer_decode(&asker->call.got, response) != ERR_OK)
        cluster_broke(asker->cluster, "K7: an answer that cannot be read, API %d", asker->call.api_key);
    return true;
}

int cluster_think_ms(struct cluster *cluster, int most_ms)
{
    enum { RUSH_MS = 4 };
    int ms = cluster_between(cluster, 0, most_ms);
    int rush_ms = (int)((cluster->next_trouble_ns - sim_now_ns(cluster->sim)) / MS) - RUSH_MS;
    return !cluster->is_stormy || ms < rush_ms ? ms : rush_ms > 0 ? rush_ms : 0;
}

void asker_pause(struct asker *asker, int most_ms)
{
    asker->next_ns = sim_now_ns(asker->cluster->sim) + cluster_think_ms(asker->cluster, most_ms) * MS;
}

bool cluster_ask(struct cluster *cluster, int32_t node, int16_t api_key, const void *request, void *response)
{
    asker_ask(&cluster->own, node, api_key, request);
    while (cluster->own.is_busy)
        cluster_pass(cluster);
    return asker_read(&cluster->own, response);
}

/* ---- what is known ---------------------------------------------------------------------------------------------- */

void cluster_know(struct cluster *cluster, int32_t partition, int64_t offset, uint64_t id, const char *how)
{
    enum { FIRST = 1024, MOST = 1 << 24 };
    struct part *part = &cluster->parts[partition];
    if (offset < 0 || offset >= MOST)
        cluster_broke(cluster, "K2: partition %d has offset %" PRId64 " of so few records", partition, offset);
    if (offset >= part->capacity) {
        int64_t capacity = part->capacity == 0 ? FIRST : part->capacity;
        while (capacity <= offset)
            capacity *= 2;
        part->ids = realloc(part->ids, (size_t)capacity * sizeof *part->ids);
        memset(part->ids + part->capacity, 0, (size_t)(capacity - part->capacity) * sizeof *part->ids);
        part->capacity = capacity;
    }
    if (part->ids[offset] != 0 && part->ids[offset] != id && !cluster->may_lose)
        cluster_broke(cluster, "K2: partition %d offset %" PRId64 " was record %#" PRIx64 ", now %#" PRIx64 " is %s",
                      partition, offset, part->ids[offset], id, how);
    part->ids[offset] = id;
    if (offset >= part->end)
        part->end = offset + 1;
}

int64_t cluster_read(const struct cluster *cluster, struct slice records, int64_t next, struct record_visit *visit)
{
    struct batch_header header;
    while (records.length > 0 && batch_read_header(records.data, records.length, &header) == ERR_OK &&
           header.size <= records.length) {
        struct batch_records list;
        struct batch_record record;
        if (!batch_crc_matches(records.data, &header))
            cluster_broke(cluster, "K7: a damaged batch at offset %" PRId64, header.base_offset);
        batch_records_init(&list, slice_of(records.data + BATCH_HEADER_BYTES, header.size - BATCH_HEADER_BYTES),
                           header.record_count);
        while (!(header.attributes & BATCH_CONTROL) && batch_records_next(&list, &record) == ERR_OK) {
            if (record.value.length != sizeof(uint64_t))
                cluster_broke(cluster, "K7: nobody wrote what is at offset %" PRId64, header.base_offset);
            visit->record(visit, header.base_offset + record.offset_delta, get_u64(record.value.data));
        }
        next = batch_last_offset(&header) + 1;
        records = slice_of(records.data + header.size, records.length - header.size);
    }
    return next;
}

/* ---- writers ---------------------------------------------------------------------------------------------------- */

static void make_batch(struct writer *writer)
{
    struct cluster *cluster = writer->asker.cluster;
    struct batch_builder builder;
    writer->count = cluster_between(cluster, 1, BATCH_RECORDS_MAX);
    batch_builder_init(&builder, writer->bytes, sizeof writer->bytes);
    for (int i = 0; i < writer->count; i++) {
        uint8_t value[sizeof(uint64_t)];
        put_u64(value, writer->next_id + (uint64_t)i);
        bool added = batch_builder_add(&builder, io_wall_ms(sim_node_io(cluster->client_node, 0)), SLICE_NULL,
                                       slice_of(value, sizeof value), SLICE_NULL, 0);
        ASSERT(added);
    }
    writer->data.records.data = batch_builder_finish(&builder, writer->is_idempotent ? &writer->producer : NULL);
}

static void ask_producer_id(struct writer *writer)
{
    struct cluster *cluster = writer->asker.cluster;
    WIRE_DEFAULTS(init_producer_id_request_schema, &writer->id_request);
    writer->id_request.transactional_id = SLICE_NULL;
    writer->id_request.transaction_timeout_ms = CALL_MS;
    asker_ask(&writer->asker, cluster_between(cluster, 1, cluster->count), API_INIT_PRODUCER_ID, &writer->id_request);
}

static void write_step(struct asker *asker)
{
    struct writer *writer = CONTAINER_OF(asker, struct writer, asker);
    struct cluster *cluster = asker->cluster;
    int32_t leader = cluster->parts[writer->partition].leader;
    if (writer->count == 0 && cluster->is_quiet)
        return;
    if (leader < 1 || leader > cluster->count) {
        asker_pause(asker, 20);
        return;
    }
    if (writer->is_idempotent && writer->producer.producer_id < 0) {
        ask_producer_id(writer);
        return;
    }
    if (writer->count == 0)
        make_batch(writer);
    writer->data.index = writer->partition;
    writer->topic = (struct produce_request_topic_produce_data){
        .name = SLICE_LITERAL(TOPIC), .topic_id = cluster->topic_id, .partition_data = {&writer->data, 1}};
    writer->request = (struct produce_request){.acks = writer->acks,
                                               .timeout_ms = CALL_MS / 2,
                                               .transactional_id = SLICE_NULL,
                                               .topic_data = {&writer->topic, 1}};
    writer->node = leader;
    asker_ask(asker, leader, API_PRODUCE, &writer->request);
}

static void took_producer_id(struct writer *writer)
{
    struct cluster *cluster = writer->asker.cluster;
    struct init_producer_id_response response;
    if (!asker_read(&writer->asker, &response) || response.error_code != KAFKA_ERROR_NONE) {
        asker_pause(&writer->asker, 50);
        return;
    }
    for (int i = 0; i < cluster->writer_count; i++)
        if (cluster->writers[i].producer.producer_id == response.producer_id)
            cluster_broke(cluster, "K4: producer id %" PRId64 " is given a second time", response.producer_id);
    writer->producer =
        (struct batch_header){.producer_id = response.producer_id, .producer_epoch = response.producer_epoch};
}

static void confirmed(struct writer *writer, int64_t base_offset)
{
    struct cluster *cluster = writer->asker.cluster;
    for (int i = 0; i < writer->count && writer->acks == -1; i++)
        cluster_know(cluster, writer->partition, base_offset + i, writer->next_id + (uint64_t)i, "acknowledged");
    writer->acked++;
    cluster->acked += writer->count;
    writer->producer.base_sequence += writer->count;
    writer->next_id += (uint64_t)writer->count;
    writer->count = 0;
    asker_pause(&writer->asker, cluster->think_ms);
}

/* A repetition is the same batch; without a producer id nobody would know it as one, so that something else is sent. */
static void refused(struct writer *writer, int16_t error)
{
    struct cluster *cluster = writer->asker.cluster;
    cluster->unknown++;
    if (!kafka_error_retriable(error) && !cluster->may_lose)
        cluster_broke(cluster, "K4: writer %d, partition %d, sequence %d: %s", writer->number, writer->partition,
                      writer->producer.base_sequence, kafka_error_name(error));
    if (!kafka_error_retriable(error))
        writer->producer = (struct batch_header){.producer_id = -1};
    if (!kafka_error_retriable(error) || !writer->is_idempotent) {
        writer->next_id += (uint64_t)writer->count;
        writer->count = 0;
    }
    asker_pause(&writer->asker, 50 + cluster->think_ms / 2);
}

static void written(struct asker *asker)
{
    struct writer *writer = CONTAINER_OF(asker, struct writer, asker);
    struct produce_response response;
    if (asker->call.api_key == API_INIT_PRODUCER_ID) {
        took_producer_id(writer);
        return;
    }
    bool is_answer = asker_read(asker, &response) && response.responses.count == 1 &&
                     response.responses.items[0].partition_responses.count == 1;
    const struct produce_response_partition_produce_response *answer =
        is_answer ? &response.responses.items[0].partition_responses.items[0] : NULL;
    if (answer != NULL && answer->error_code == KAFKA_ERROR_NONE)
        confirmed(writer, answer->base_offset);
    else
        refused(writer, answer == NULL ? KAFKA_ERROR_NETWORK_EXCEPTION : answer->error_code);
}

bool cluster_writes_are_over(const struct cluster *cluster)
{
    for (int i = 0; i < cluster->writer_count; i++)
        if (cluster->writers[i].asker.is_busy || cluster->writers[i].count > 0)
            return false;
    return true;
}

/* ---- a reader --------------------------------------------------------------------------------------------------- */

void fetching_init(struct fetching *fetching, const struct cluster *cluster, int32_t partition, int64_t offset)
{
    WIRE_DEFAULTS(fetch_request_schema, &fetching->request);
    wire_set_defaults(&fetch_request_fetch_topic_struct, &fetching->topic);
    wire_set_defaults(&fetch_request_fetch_partition_struct, &fetching->part);
    fetching->part.partition = partition;
    fetching->part.fetch_offset = offset;
    fetching->part.partition_max_bytes = 1 << 20;
    fetching->topic.topic = SLICE_LITERAL(TOPIC);
    fetching->topic.topic_id = cluster->topic_id;
    fetching->topic.partitions.items = &fetching->part;
    fetching->topic.partitions.count = 1;
    fetching->request.topics.items = &fetching->topic;
    fetching->request.topics.count = 1;
    fetching->request.max_wait_ms = 10;
}

/* Mostly from the leader; with its epoch, so that nobody answers who is not. */
static void read_step(struct asker *asker)
{
    struct reader *reader = CONTAINER_OF(asker, struct reader, asker);
    struct cluster *cluster = asker->cluster;
    reader->partition = cluster_between(cluster, 0, PARTITIONS - 1);
    const struct part *part = &cluster->parts[reader->partition];
    int64_t *position = &reader->positions[reader->partition];
    bool follows = part->replica_count > 0 && cluster_between(cluster, 0, 3) == 0;
    reader->node = follows ? part->replicas[cluster_between(cluster, 0, part->replica_count - 1)] : part->leader;
    if (cluster->is_quiet)
        return;
    if (reader->node < 1 || reader->node > cluster->count) {
        asker_pause(asker, 20);
        return;
    }
    if (*position < part->start_most || cluster_between(cluster, 0, 30) == 0)
        *position = part->start_most;
    fetching_init(&reader->fetching, cluster, reader->partition, *position);
    reader->fetching.part.partition_max_bytes = cluster_between(cluster, 1, 20000);
    reader->fetching.part.current_leader_epoch = part->leader_epoch;
    asker_ask(asker, reader->node, API_FETCH, &reader->fetching.request);
}

struct reading {
    struct record_visit visit;
    struct reader *reader;
    int64_t high_watermark;
};

static void saw_record(struct record_visit *visit, int64_t offset, uint64_t id)
{
    const struct reading *reading = CONTAINER_OF(visit, struct reading, visit);
    const struct reader *reader = reading->reader;
    struct cluster *cluster = reader->asker.cluster;
    if (offset >= reading->high_watermark)
        cluster_broke(cluster, "K2: node %d shows partition %d offset %" PRId64 " above its high watermark %" PRId64,
                      reader->node, reader->partition, offset, reading->high_watermark);
    cluster_know(cluster, reader->partition, offset, id, "read");
    cluster->read++;
}

static void was_read(struct asker *asker)
{
    struct reader *reader = CONTAINER_OF(asker, struct reader, asker);
    struct cluster *cluster = asker->cluster;
    const struct part *part = &cluster->parts[reader->partition];
    struct fetch_response response;
    int64_t *position = &reader->positions[reader->partition];
    asker_pause(asker, cluster->think_ms);
    if (!asker_read(asker, &response) || response.responses.count != 1)
        return;
    const struct fetch_response_partition_data *data = &response.responses.items[0].partitions.items[0];
    bool leads = reader->node == part->leader && reader->fetching.part.current_leader_epoch == part->leader_epoch &&
                 part->leader_epoch >= cluster->inside.leader_epochs[reader->partition];
    if (data->error_code == KAFKA_ERROR_OFFSET_OUT_OF_RANGE && leads && *position >= part->start_most &&
        !cluster->may_lose)
        cluster_broke(cluster, "K1: leader %d of partition %d, epoch %d, does not have offset %" PRId64 " any more",
                      reader->node, reader->partition, part->leader_epoch, *position);
    if (data->error_code == KAFKA_ERROR_OFFSET_OUT_OF_RANGE && cluster->may_lose)
        *position = part->start_most;
    if (data->error_code != KAFKA_ERROR_NONE)
        return;
    struct reading reading = {
        .visit = {.record = saw_record}, .reader = reader, .high_watermark = data->high_watermark};
    *position = cluster_read(cluster, data->records.data, *position, &reading.visit);
}

/* ---- all of them ------------------------------------------------------------------------------------------------ */

static void open_writer(struct cluster *cluster, int number)
{
    struct writer *writer = &cluster->writers[number];
    writer->number = number;
    writer->partition = cluster_between(cluster, 0, PARTITIONS - 1);
    writer->is_idempotent = cluster_between(cluster, 0, 2) > 0;
    writer->acks = writer->is_idempotent || cluster_between(cluster, 0, 1) == 0 ? -1 : 1;
    writer->producer.producer_id = -1;
    writer->next_id = ((uint64_t)(number + 1) << WRITER_SHIFT) + 1;
    asker_open(&writer->asker, cluster, write_step, written);
}

void cluster_open_clients(struct cluster *cluster)
{
    cluster->writer_count = cluster_between(cluster, 1, WRITERS_MAX);
    for (int i = 0; i < cluster->writer_count; i++)
        open_writer(cluster, i);
    asker_open(&cluster->reader.asker, cluster, read_step, was_read);
}

void cluster_turn_clients(struct cluster *cluster)
{
    for (int i = 0; i < cluster->writer_count; i++)
        asker_turn(&cluster->writers[i].asker);
    if (cluster->reader.asker.cluster != NULL)
        asker_turn(&cluster->reader.asker);
    if (cluster->watcher.asker.cluster != NULL)
        asker_turn(&cluster->watcher.asker);
    if (cluster->admin.asker.cluster != NULL)
        asker_turn(&cluster->admin.asker);
    cluster_turn_group(cluster);
}

void cluster_close_clients(struct cluster *cluster)
{
    cluster->is_closing = true;
    for (int i = 0; i < cluster->writer_count; i++)
        asker_close(&cluster->writers[i].asker);
    asker_close(&cluster->reader.asker);
    asker_close(&cluster->watcher.asker);
    asker_close(&cluster->admin.asker);
    asker_close(&cluster->own);
    cluster_close_group(cluster);
}
