/* Goal: a follower asks its leader for what it does not have, and does what the answers say.
 * Method: a whole simulated broker, 1, that follows three partitions; their leader, 2, is a script. */
#include "core/shard/internal.h"
#include "io/reactor/backend.h"
#include "net/broker/control.h"
#include "replication/follower/internal.h"
#include "tests/support/handler_test.h"
#include "tests/support/sim_far.h"

enum { MS = 1000000, FAR = 2, NOBODY = 3, PARTITIONS = 3, FETCHES_MAX = 64, SESSION = 77, START = 100 };

static struct sim_far far;
static struct topic topic;

/* What the leader has to say of a partition; once, unless it stays. */
static struct saying {
    bool is_due, stays, advances; /* advances: it goes on with the next record, up to the end */
    int16_t error;
    int64_t record_at; /* -1: none */
    int32_t diverging_epoch;
    int64_t diverging_end;
} sayings[PARTITIONS];

static struct fetch_seen {
    int32_t session_id, session_epoch, named, forgotten, max_wait_ms;
    int64_t offsets[PARTITIONS]; /* -1: not named */
    int32_t last_named;
} fetches[FETCHES_MAX];
static int fetch_count, list_count;
static int empty_count; /* so many fetches are answered although there is nothing to say */
static int64_t far_start, reported_start;
static int64_t far_end; /* -1: it does not say */
static int32_t far_session_id;

static void note_fetch(const struct fetch_request *request)
{
    assert_true(fetch_count < FETCHES_MAX); /* no hot loop */
    struct fetch_seen *seen = &fetches[fetch_count++];
    *seen = (struct fetch_seen){
        .session_id = request->session_id, .session_epoch = request->session_epoch, .offsets = {-1, -1, -1}};
    seen->max_wait_ms = request->max_wait_ms;
    for (int32_t t = 0; t < request->topics.count; t++)
        for (int32_t i = 0; i < request->topics.items[t].partitions.count; i++) {
            const struct fetch_request_fetch_partition *part = &request->topics.items[t].partitions.items[i];
            seen->offsets[part->partition] = part->fetch_offset;
            seen->last_named = part->partition;
            reported_start = part->log_start_offset;
            seen->named++;
        }
    for (int32_t t = 0; t < request->forgotten_topics_data.count; t++)
        seen->forgotten += request->forgotten_topics_data.items[t].partitions.count;
}

static void say(const struct saying *saying, int32_t index, struct fetch_response_partition_data *out)
{
    wire_set_defaults(&fetch_response_partition_data_struct, out);
    out->partition_index = index;
    out->error_code = saying->error;
    out->high_watermark = far_end;
    out->log_start_offset = far_start;
    out->diverging_epoch.epoch = saying->diverging_epoch;
    out->diverging_epoch.end_offset = saying->diverging_end;
    if (saying->record_at < 0)
        return;
    struct slice batch = handler_text("v");
    batch_set_offset((uint8_t *)(uintptr_t)batch.data, saying->record_at, 0);
    out->records.data = batch;
}

static bool far_gives(const struct sim_far_question *asked, struct fetch_response *response)
{
    const struct fetch_request *request = asked->request;
    struct fetch_response_fetchable_topic_response *of =
        ARENA_NEW(asked->arena, struct fetch_response_fetchable_topic_response);
    of->topic_id = topic.id;
    of->partitions.items = ARENA_ARRAY(asked->arena, struct fetch_response_partition_data, PARTITIONS);
    note_fetch(request);
    for (int32_t i = 0; i < PARTITIONS; i++)
        if (sayings[i].is_due) {
            say(&sayings[i], i, &of->partitions.items[of->partitions.count++]);
            sayings[i].is_due = sayings[i].stays || (sayings[i].advances && ++sayings[i].record_at < far_end);
        }
    response->session_id = far_session_id;
    response->responses.items = of;
    response->responses.count = of->partitions.count > 0;
    return of->partitions.count > 0 || (request->session_epoch == 0 && far_session_id != 0) || empty_count-- > 0;
}

static bool far_tells_offset(const struct sim_far_question *asked, struct list_offsets_response *response)
{
    const struct list_offsets_request *request = asked->request;
    struct list_offsets_response_list_offsets_topic_response *of =
        ARENA_NEW(asked->arena, struct list_offsets_response_list_offsets_topic_response);
    of->name = request->topics.items[0].name;
    of->partitions.items = ARENA_NEW(asked->arena, struct list_offsets_response_list_offsets_partition_response);
    of->partitions.count = 1;
    of->partitions.items[0].partition_index = request->topics.items[0].partitions.items[0].partition_index;
    of->partitions.items[0].offset = request->topics.items[0].partitions.items[0].timestamp == -1 ? far_end : START;
    response->topics.items = of;
    response->topics.count = 1;
    list_count++;
    return far_end >= 0;
}

static bool far_answer(struct sim_far *of, const struct sim_far_question *asked, void *response)
{
    return asked->api_key == API_FETCH ? far_gives(asked, response) : far_tells_offset(asked, response);
}

/* ---- the follower ------------------------------------------------------------------------------------------------ */

static void pass(int ms)
{
    int64_t until_ns = sim_now_ns(handler.host.sim) + (int64_t)ms * MS;
    while (sim_now_ns(handler.host.sim) < until_ns)
        sim_broker_turn(&handler.host);
}

static void lead(int32_t index, int32_t leader)
{
    static struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = index;
    record.partition_change.leader = leader;
    handler_commit(&record);
}

static const struct partition *follower(int32_t index)
{
    const struct broker *broker = handler.host.broker;
    struct shard_data *data = broker->shards[shard_map_find(broker->shard_map, topic.id, index)].data;
    return shard_data_find(data, topic.id, index);
}

static void due(int32_t index, int16_t error, int64_t record_at)
{
    sayings[index] = (struct saying){.is_due = true, .error = error, .record_at = record_at, .diverging_epoch = -1};
}

static const struct fetch_seen *last_fetch(void)
{
    assert_true(fetch_count > 0);
    return &fetches[fetch_count - 1];
}

static void register_far(int32_t id)
{
    static struct meta_record record;
    struct register_broker_record_broker_endpoint endpoint = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("10.0.0.2"), .port = 9092};
    const struct metadata *metadata = broker_control(handler.host.broker)->control->metadata;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = id;
    record.register_broker.broker_epoch = metadata_latest(metadata)->offset + 1;
    record.register_broker.fenced = false;
    record.register_broker.end_points.items = &endpoint;
    record.register_broker.end_points.count = 1;
    handler_commit(&record);
}

static int open_with(const char *retention)
{
    const char *const settings[] = {"log.retention.check.interval.ms=1000", retention};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    topic = handler_topic("followed", PARTITIONS, NULL); /* before there is another broker that could get it */
    memset(sayings, 0, sizeof sayings);
    fetch_count = list_count = empty_count = 0;
    far_start = far_end = reported_start = 0;
    far_session_id = SESSION;
    far = (struct sim_far){.answer = far_answer};
    sim_far_open(&far, sim_broker_other_io(&handler.host), 9092);
    register_far(FAR);
    return 0;
}

static int open_all(void **state)
{
    return open_with("log.retention.bytes=-1");
}

static int open_with_small_retention(void **state)
{
    return open_with("log.retention.bytes=0");
}

static int close_all(void **state)
{
    int result = handler_close(state);
    sim_far_close(&far);
    return result;
}

/* ---- tests ------------------------------------------------------------------------------------------------------- */

static void records_are_taken_over_and_the_next_question_begins_behind_them(void **state)
{
    far_end = 1;
    due(0, KAFKA_ERROR_NONE, 0);
    lead(0, FAR);
    pass(200);
    assert_int_equal(partition_log_end(follower(0)), 1);
    assert_int_equal(follower(0)->high_watermark, 1);
    assert_int_equal(fetches[0].session_epoch, 0);
    assert_int_equal(fetches[0].offsets[0], 0);
    assert_int_equal(last_fetch()->session_id, SESSION);
    assert_int_equal(last_fetch()->session_epoch, 1);
    assert_int_equal(last_fetch()->offsets[0], 1);
}

static void a_follower_that_had_no_memory_starts_to_fetch_later(void **state)
{
    struct mem *mem = io_mem(partition_io(follower(0)));
    size_t limit = mem->limit;
    mem->limit = mem->used + sizeof(struct partition); /* too little for the connection to a leader */
    lead(0, FAR);
    pass(100);
    assert_int_equal(fetch_count, 0);
    mem->limit = limit;
    pass(6000); /* the shard retries every 5 s */
    assert_true(fetch_count > 0);
}

/* The leader epoch rises while the answer is under way: what it brings may not be what the partition has now. */
static void an_answer_of_an_earlier_epoch_is_dropped(void **state)
{
    far_end = 1;
    due(0, KAFKA_ERROR_NONE, 0);
    far.holds = true;
    lead(0, FAR);
    pass(20);
    sim_far_release(&far); /* its versions */
    far.holds = true;
    pass(20);
    assert_int_equal(fetch_count, 1);
    lead(0, FAR);
    sim_far_release(&far);
    far.holds = true;
    pass(20);
    assert_int_equal(partition_log_end(follower(0)), 0);
    assert_int_equal(fetch_count, 2);
    assert_int_equal(fetches[1].offsets[0], 0); /* asked for again */
}

static void after_errors_a_partition_pauses_longer_and_longer(void **state)
{
    due(0, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    sayings[0].stays = true;
    lead(0, FAR);
    pass(50);
    assert_in_range(fetch_count, 3, 5);
    assert_int_equal(fetches[1].offsets[0], 0);
    pass(3000);
    int before = fetch_count;
    pass(5000); /* five times replica.fetch.backoff.ms */
    assert_in_range(fetch_count - before, 4, 5);
}

/* The leader's session would answer with its error for ever. */
static void a_session_with_a_partition_of_another_leader_begins_anew(void **state)
{
    const struct shard_map *map = handler.host.broker->shard_map; /* two of three are on one of two */
    int32_t shard = shard_map_find(map, topic.id, 0), first = 0, second = 1;
    if (shard_map_find(map, topic.id, 1) != shard)
        second = 2;
    if (shard_map_find(map, topic.id, second) != shard)
        first = 1;
    far.holds = true;
    lead(first, FAR);
    pass(20);
    sim_far_release(&far); /* its versions */
    far.holds = true;
    pass(20);
    assert_int_equal(fetch_count, 1);
    due(second, KAFKA_ERROR_FENCED_LEADER_EPOCH, -1);
    lead(second, FAR);
    sim_far_release(&far);
    far.holds = true;
    pass(20);
    assert_int_equal(fetch_count, 2);
    assert_int_equal(last_fetch()->session_epoch, 1);
    assert_int_equal(last_fetch()->offsets[second], 0);
    lead(second, NOBODY);
    sim_far_release(&far);
    pass(20);
    assert_int_equal(fetches[2].session_epoch, 0);
    assert_int_equal(fetches[2].offsets[first], 0);
    assert_int_equal(fetches[2].offsets[second], -1);
    assert_int_equal(fetch_count, 4); /* and waits there */
    assert_int_equal(last_fetch()->session_epoch, 1);
}

/* The leader fills its response in the order of the request, so the same partitions would get all of it. */
static void without_a_session_a_partition_that_got_records_is_named_last(void **state)
{
    const struct shard_map *map = handler.host.broker->shard_map; /* two of three are on one of two */
    int32_t shard = shard_map_find(map, topic.id, 0), second = shard_map_find(map, topic.id, 1) == shard ? 1 : 2;
    int32_t first = shard_map_find(map, topic.id, second) == shard ? 0 : 1;
    handler_configure(&topic, "ringmain.durability", "os");
    far_session_id = 0;
    lead(first, FAR);
    lead(second, FAR);
    pass(100);
    due(first, KAFKA_ERROR_NONE, 0);
    due(second, KAFKA_ERROR_NONE, -1);
    sim_far_cut(&far); /* the script responds only to new requests */
    pass(300);
    assert_int_equal(last_fetch()->named, 2);
    assert_int_equal(last_fetch()->offsets[first], 1);
    assert_int_equal(last_fetch()->last_named, first);
}

static struct slice batches_at_0[PARTITIONS];

/* Without sessions. A fetch that may wait and finds no records gets no response. */
static bool far_gives_batches(struct sim_far *of, const struct sim_far_question *asked, void *out)
{
    const struct fetch_request *request = asked->request;
    struct fetch_response *response = out;
    struct fetch_response_fetchable_topic_response *given =
        ARENA_NEW(asked->arena, struct fetch_response_fetchable_topic_response);
    given->topic_id = topic.id;
    given->partitions.items = ARENA_ARRAY(asked->arena, struct fetch_response_partition_data, PARTITIONS);
    note_fetch(request);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        if (last_fetch()->offsets[i] != 0)
            continue;
        struct fetch_response_partition_data *data = &given->partitions.items[given->partitions.count++];
        say(&(struct saying){.record_at = -1, .diverging_epoch = -1}, i, data);
        data->records.data = batches_at_0[i];
    }
    response->responses.items = given;
    response->responses.count = 1;
    return given->partitions.count > 0 || request->max_wait_ms <= 2 || empty_count-- > 0;
}

static void a_batch_that_does_not_fit_into_memory_holds_up_only_its_partition(void **state)
{
    enum { LARGE_BYTES = 600000 };
    const struct shard_map *map = handler.host.broker->shard_map; /* two of three are on one of two */
    int32_t shard = shard_map_find(map, topic.id, 0), small = shard_map_find(map, topic.id, 1) == shard ? 1 : 2;
    int32_t large = shard_map_find(map, topic.id, small) == shard ? 0 : 1;
    struct slice value = slice_of(ARENA_ARRAY(&handler.arena, uint8_t, LARGE_BYTES), LARGE_BYTES);
    batches_at_0[large] = handler_batch(SLICE_NULL, value, NULL);
    batches_at_0[small] = handler_text("v");
    batch_set_offset((uint8_t *)(uintptr_t)batches_at_0[large].data, 0, 0);
    batch_set_offset((uint8_t *)(uintptr_t)batches_at_0[small].data, 0, 0);
    far.answer = far_gives_batches;
    struct mem *mem = io_mem(partition_io(follower(large)));
    size_t limit = mem->limit;
    mem->limit = mem->used + LARGE_BYTES;
    far.holds = true;
    lead(large, FAR);
    lead(small, FAR);
    sim_far_release(&far);
    pass(3000);
    mem->limit = limit;
    assert_int_equal(partition_log_end(follower(small)), 1);
    assert_int_equal(partition_log_end(follower(large)), 0);
    sim_far_cut(&far); /* the script responds only to new requests */
    far.holds = true;
    empty_count = 3;
    pass(1100); /* its backoff ends */
    sim_far_release(&far);
    pass(500);
    assert_int_equal(partition_log_end(follower(large)), 1);
}

static void an_offset_that_the_leader_has_passed_is_begun_anew_at_its_start(void **state)
{
    far_end = 500;
    due(0, KAFKA_ERROR_OFFSET_OUT_OF_RANGE, -1);
    lead(0, FAR);
    pass(300);
    assert_int_equal(list_count, 2);
    assert_int_equal(partition_log_start(follower(0)), START);
    assert_int_equal(last_fetch()->offsets[0], START);
}

static void what_the_leader_does_not_have_is_given_up(void **state)
{
    handler_produce(&topic, 0, handler_text("mine"), 1);
    assert_int_equal(partition_log_end(follower(0)), 1);
    due(0, KAFKA_ERROR_NONE, -1);
    sayings[0].diverging_epoch = 0;
    lead(0, FAR);
    pass(300);
    assert_int_equal(fetches[0].offsets[0], 1);
    assert_int_equal(partition_log_end(follower(0)), 0);
    assert_int_equal(fetches[1].offsets[0], 0);
    assert_int_equal(fetches[1].session_epoch, 0); /* the old one would not tell the high watermark again */
}

/* Its machine has lost power, so that nothing has ended the connection. */
static void a_fetch_at_an_earlier_life_of_the_leader_is_given_up(void **state)
{
    lead(0, FAR);
    pass(100);
    int before = fetch_count;
    register_far(FAR);
    lead(0, FAR);
    pass(100);
    assert_true(fetch_count > before);
    assert_int_equal(fetches[before].session_epoch, 0);
}

static void a_leader_that_lost_a_partition_while_asked_for_its_end_is_asked_again(void **state)
{
    enum { SLOW_MS = 20 };
    struct sim_network *network = sim_network(handler.host.sim), quick = *network;
    network->delay_min_ns = network->delay_max_ns = (int64_t)SLOW_MS * MS;
    far_end = START + 50;
    due(0, KAFKA_ERROR_OFFSET_OUT_OF_RANGE, -1);
    lead(0, FAR);
    for (int turns = 0; list_count == 0 && turns < 1000; turns++)
        pass(1);
    assert_int_equal(list_count, 1);
    lead(0, NOBODY);
    *network = quick;
    pass(600);
    assert_int_equal(partition_log_start(follower(0)), 0);
    due(1, KAFKA_ERROR_OFFSET_OUT_OF_RANGE, -1);
    lead(1, FAR);
    pass(1200);
    assert_int_equal(partition_log_start(follower(1)), START);
}

static void a_new_leader_is_asked_while_the_old_one_owes_its_end(void **state)
{
    enum { NEXT = 4 };
    far_end = -1;
    register_far(NEXT);
    due(0, KAFKA_ERROR_OFFSET_OUT_OF_RANGE, -1);
    lead(0, FAR);
    pass(100);
    assert_int_equal(list_count, 1);
    far_end = 1;
    due(0, KAFKA_ERROR_NONE, 0);
    lead(0, NEXT);
    pass(200);
    assert_int_equal(partition_log_end(follower(0)), 1);
}

/* Or its leader would send consumers of that rack to records that are gone here. */
static void what_retention_has_taken_is_told(void **state)
{
    struct meta_record record;
    meta_record_init(&record, META_CONFIG);
    record.config.resource_type = 2; /* a topic */
    record.config.resource_name = topic.name;
    record.config.name = SLICE_LITERAL("retention.bytes");
    record.config.value = SLICE_LITERAL("0");
    handler_commit(&record);
    far_end = 1;
    due(0, KAFKA_ERROR_NONE, 0);
    lead(0, FAR);
    pass(1500);
    assert_int_equal(partition_durable_start(follower(0)), 1); /* fetchers_check sees that a fetch names it */
}

/* The script responds only to new requests, so the connection is cut whenever it has news. */
static void a_log_start_is_reported_once_a_full_disk_has_room_for_the_checkpoint(void **state)
{
    struct sim_disk *disk = sim_node_disk(handler.host.node);
    far_end = 3;
    due(0, KAFKA_ERROR_NONE, 0);
    sayings[0].advances = true;
    lead(0, FAR);
    pass(200);
    sim_disk_faults(disk)->full_ppm = 1000000;
    far_start = 1;
    due(0, KAFKA_ERROR_NONE, -1);
    sim_far_cut(&far);
    pass(1000);
    assert_int_equal(partition_log_start(follower(0)), 1);
    assert_int_equal(partition_durable_start(follower(0)), 0);
    sim_disk_faults(disk)->full_ppm = 0;
    pass(2100);
    sim_far_cut(&far);
    pass(1100);
    assert_int_equal(reported_start, 1);
}

static void the_fetcher_of_an_unregistered_broker_is_freed(void **state)
{
    struct broker *broker = handler.host.broker;
    const struct fetchers *fetchers = broker->shards[shard_map_find(broker->shard_map, topic.id, 0)].fetchers;
    struct meta_record record;
    lead(0, FAR);
    pass(200);
    lead(0, 1);
    meta_record_init(&record, META_UNREGISTER_BROKER);
    record.unregister_broker.broker_id = FAR;
    record.unregister_broker.broker_epoch =
        image_broker_by_id(metadata_latest(broker_control(broker)->control->metadata), FAR)->epoch;
    handler_commit(&record);
    sim_far_cut(&far);
    pass(2000);
    lead(0, NOBODY);
    assert_int_equal(CONTAINER_OF(fetchers->leaders.next, struct leader, link)->id, NOBODY);
    assert_ptr_equal(fetchers->leaders.next, fetchers->leaders.prev);
}

static const struct io_backend *real_backend;
static struct held_write {
    struct io_op *op;
    io_file file;
    struct slice bytes;
    int64_t pos;
} held;

static void hold_write(struct io *io, struct io_op *op, io_file file, const void *buffer, size_t length, int64_t pos)
{
    held = (struct held_write){op, file, slice_of(buffer, length), pos};
    io->backend = real_backend;
}

static void records_stay_in_memory_while_they_are_written_and_the_leader_changes(void **state)
{
    static struct io_backend holding;
    uint8_t records[256];
    const struct shard_map *map = handler.host.broker->shard_map; /* two of three are on one of two */
    int32_t shard = shard_map_find(map, topic.id, 0), second = shard_map_find(map, topic.id, 1) == shard ? 1 : 2;
    int32_t first = shard_map_find(map, topic.id, second) == shard ? 0 : 1;
    struct shard_data *data = CONTAINER_OF(follower(first)->_context, struct shard_data, context);
    real_backend = data->io->backend;
    holding = *real_backend;
    holding.write = hold_write;
    data->io->backend = &holding;
    data->budget.dirty_bytes += INT64_C(1) << 40;
    register_far(NOBODY);
    due(first, KAFKA_ERROR_NONE, 0);
    lead(first, FAR);
    pass(200);
    data->budget.dirty_bytes -= INT64_C(1) << 40;
    assert_non_null(held.op);
    assert_true(held.bytes.length <= sizeof records);
    memcpy(records, held.bytes.data, held.bytes.length);
    due(second, KAFKA_ERROR_NONE, 5);
    lead(second, FAR);
    lead(first, NOBODY);
    pass(200);
    assert_int_equal(partition_log_end(follower(second)), 6);
    assert_memory_equal(held.bytes.data, records, held.bytes.length);
    real_backend->write(data->io, held.op, held.file, held.bytes.data, held.bytes.length, held.pos);
    pass(50);
    assert_int_equal(partition_log_end(follower(first)), 1);
}

/* Two partitions of one shard follow FAR. The first has got a record, and its write does not complete. */
static int32_t follow_beside_held_write(size_t available_bytes)
{
    static struct io_backend holding;
    const struct shard_map *map = handler.host.broker->shard_map; /* two of three are on one of two */
    int32_t shard = shard_map_find(map, topic.id, 0), second = shard_map_find(map, topic.id, 1) == shard ? 1 : 2;
    int32_t first = shard_map_find(map, topic.id, second) == shard ? 0 : 1;
    struct shard_data *data = CONTAINER_OF(follower(first)->_context, struct shard_data, context);
    lead(first, FAR);
    lead(second, FAR);
    pass(100);
    sim_far_cut(&far); /* the script responds only to new requests */
    held.op = NULL;
    real_backend = data->io->backend;
    holding = *real_backend;
    holding.write = hold_write;
    data->io->backend = &holding;
    data->budget.dirty_bytes += INT64_C(1) << 40;
    if (available_bytes > 0)
        io_mem(data->io)->limit = io_mem(data->io)->used + available_bytes;
    due(first, KAFKA_ERROR_NONE, 0);
    for (int ms = 0; held.op == NULL; ms++) {
        assert_true(ms < 1000);
        pass(1);
    }
    data->budget.dirty_bytes -= INT64_C(1) << 40;
    return first;
}

static void release_held_write(int32_t index)
{
    real_backend->write(partition_io(follower(index)), held.op, held.file, held.bytes.data, held.bytes.length,
                        held.pos);
}

/* Apache Kafka does not end a wait when another request arrives. */
static void a_slow_partition_is_left_out_of_short_fetches(void **state)
{
    far.is_apache = true;
    int32_t slow = follow_beside_held_write(0);
    pass(10);
    assert_int_equal(last_fetch()->session_id, SESSION);
    assert_int_equal(last_fetch()->named, 0);
    assert_int_equal(last_fetch()->forgotten, 1);
    assert_int_equal(last_fetch()->max_wait_ms, 2);
    release_held_write(slow);
    pass(10);
}

static void no_fetch_is_sent_beside_an_unwritten_response_while_memory_is_short(void **state)
{
    int32_t slow = follow_beside_held_write(128 << 10), before = fetch_count;
    pass(100);
    assert_int_equal(fetch_count, before);
    io_mem(partition_io(follower(slow)))->limit = 512 << 20;
    release_held_write(slow);
    pass(50);
    assert_int_equal(last_fetch()->offsets[slow], 1);
    assert_int_equal(last_fetch()->max_wait_ms, 500);
}

static void give_far_a_replica(void)
{
    static int32_t replicas[] = {1, FAR};
    static struct uuid directories[2];
    static struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 0;
    record.partition_change.replicas.items = record.partition_change.isr.items = replicas;
    record.partition_change.replicas.count = record.partition_change.isr.count = 2;
    record.partition_change.directories.items = directories;
    record.partition_change.directories.count = 2;
    handler_commit(&record);
}

static void the_retention_of_a_followers_file_waits_for_the_leader(void **state)
{
    give_far_a_replica();
    far_end = 2;
    due(0, KAFKA_ERROR_NONE, 0);
    lead(0, FAR);
    pass(3000);
    assert_int_equal(partition_log_end(follower(0)), 1);
    assert_int_equal(partition_log_start(follower(0)), 0);
    far_start = 1;
    due(0, KAFKA_ERROR_NONE, 1);
    sim_far_cut(&far);
    pass(4000);
    assert_int_equal(partition_log_end(follower(0)), 2);
    assert_int_equal(partition_log_start(follower(0)), 1); /* the rest of that segment stays */
}

static void set_no_retention_bytes(const char *broker_name)
{
    struct meta_record record;
    meta_record_init(&record, META_CONFIG);
    record.config.resource_type = CONFIG_RESOURCE_BROKER;
    record.config.resource_name = slice_from_string(broker_name);
    record.config.name = SLICE_LITERAL("log.retention.bytes");
    record.config.value = SLICE_LITERAL("0");
    handler_commit(&record);
}

static void a_follower_deletes_by_the_retention_of(const char *broker_name, int64_t start)
{
    give_far_a_replica();
    far_end = 1;
    due(0, KAFKA_ERROR_NONE, 0);
    lead(0, FAR);
    set_no_retention_bytes(broker_name);
    pass(3000);
    assert_int_equal(partition_log_end(follower(0)), 1);
    assert_int_equal(partition_log_start(follower(0)), start);
}

static void the_dynamic_retention_of_one_follower_waits_for_the_leader(void **state)
{
    a_follower_deletes_by_the_retention_of("1", 0);
}

static void a_follower_applies_the_retention_of_the_cluster(void **state)
{
    a_follower_deletes_by_the_retention_of("", 1);
}

static int32_t wait_after_empty_responses(void)
{
    give_far_a_replica();
    empty_count = 8;
    due(0, KAFKA_ERROR_NONE, 0);
    lead(0, FAR);
    pass(200);
    assert_true(empty_count <= 0);
    return last_fetch()->max_wait_ms;
}

static void fetches_wait_longer_while_nothing_changes(void **state)
{
    far_end = 1;
    assert_int_equal(wait_after_empty_responses(), 2000);
    for (int i = 1; i < fetch_count; i++)
        assert_true(fetches[i].max_wait_ms <= (fetches[i].named > 0 ? 500 : 2 * fetches[i - 1].max_wait_ms));
}

static void a_change_of_a_followed_partition_interrupts_an_idle_fetch(void **state)
{
    far_end = 1;
    assert_int_equal(wait_after_empty_responses(), 2000);
    const struct shard *shard = &handler.host.broker->shards[io_shard(partition_io(follower(0)))];
    const struct leader *leader = following_find(shard->fetchers, topic.id, 0)->leader;
    assert_false(leader->is_interrupting);
    static int32_t isr[] = {FAR};
    static struct meta_record record;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 0;
    record.partition_change.isr.items = isr;
    record.partition_change.isr.count = 1;
    int64_t before_ns = leader->interrupt_ns;
    handler_commit(&record);
    pass(10);
    assert_true(leader->interrupt_ns > before_ns);
}

static void fetches_do_not_wait_longer_while_a_high_watermark_is_outstanding(void **state)
{
    assert_int_equal(wait_after_empty_responses(), 500);
}

static void fetches_do_not_wait_longer_at_apache_kafka(void **state)
{
    far_end = 1;
    far.is_apache = true;
    assert_int_equal(wait_after_empty_responses(), 500);
}

static void a_replica_outside_the_isr_has_its_own_connection_until_it_has_caught_up(void **state)
{
    static struct meta_record record;
    static int32_t isr[] = {FAR};
    lead(0, FAR);
    pass(100);
    int first = fetch_count;
    far_end = 2;
    due(1, KAFKA_ERROR_NONE, 0);
    sayings[1].advances = true;
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 1;
    record.partition_change.leader = FAR;
    record.partition_change.isr = (typeof(record.partition_change.isr)){isr, 1};
    handler_commit(&record);
    pass(1000);
    for (int offset = 0; offset < far_end; offset++) {
        assert_int_equal(fetches[first + offset].session_epoch, -1);
        assert_int_equal(fetches[first + offset].named, 1);
        assert_int_equal(fetches[first + offset].offsets[1], offset);
    }
    assert_int_equal(fetches[first].max_wait_ms, 0);
    assert_true(fetches[first + 2].session_epoch >= 0);
    assert_int_equal(fetches[first + 2].offsets[1], 2);
    struct fetchers *fetchers = handler.host.broker->shards[0].fetchers;
    assert_true(node_link_is_up(&leader_of(fetchers, FAR, false)->node));
    assert_true(leader_is_idle(leader_of(fetchers, FAR, true)));
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)
    const struct CMUnitTest tests[] = {
        TEST(records_are_taken_over_and_the_next_question_begins_behind_them),
        TEST(a_follower_that_had_no_memory_starts_to_fetch_later),
        TEST(an_answer_of_an_earlier_epoch_is_dropped),
        TEST(after_errors_a_partition_pauses_longer_and_longer),
        TEST(a_session_with_a_partition_of_another_leader_begins_anew),
        TEST(without_a_session_a_partition_that_got_records_is_named_last),
        TEST(a_batch_that_does_not_fit_into_memory_holds_up_only_its_partition),
        TEST(an_offset_that_the_leader_has_passed_is_begun_anew_at_its_start),
        TEST(what_the_leader_does_not_have_is_given_up),
        TEST(a_fetch_at_an_earlier_life_of_the_leader_is_given_up),
        TEST(a_leader_that_lost_a_partition_while_asked_for_its_end_is_asked_again),
        TEST(a_new_leader_is_asked_while_the_old_one_owes_its_end),
        TEST(what_retention_has_taken_is_told),
        TEST(a_log_start_is_reported_once_a_full_disk_has_room_for_the_checkpoint),
        TEST(the_dynamic_retention_of_one_follower_waits_for_the_leader),
        TEST(a_follower_applies_the_retention_of_the_cluster),
        cmocka_unit_test_setup_teardown(the_retention_of_a_followers_file_waits_for_the_leader,
                                        open_with_small_retention, close_all),
        TEST(records_stay_in_memory_while_they_are_written_and_the_leader_changes),
        TEST(a_slow_partition_is_left_out_of_short_fetches),
        TEST(no_fetch_is_sent_beside_an_unwritten_response_while_memory_is_short),
        TEST(fetches_wait_longer_while_nothing_changes),
        TEST(a_change_of_a_followed_partition_interrupts_an_idle_fetch),
        TEST(fetches_do_not_wait_longer_while_a_high_watermark_is_outstanding),
        TEST(fetches_do_not_wait_longer_at_apache_kafka),
        TEST(a_replica_outside_the_isr_has_its_own_connection_until_it_has_caught_up),
        TEST(the_fetcher_of_an_unregistered_broker_is_freed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
