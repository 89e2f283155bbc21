/* Goal:   with the default retention and expiration times, a broker's memory, descriptors, files and writes level off
 *         while producers, transactional ids, groups and topics come and go for a year.
 * Method: one simulated broker that is never restarted. Each day has a burst of work and a minute for the timers; the
 *         node is paused for the rest of it. The last two months are compared with the third and fourth. */
#include "tests/support/handler_test.h"

#include <stdio.h>

enum {
    DAYS = 365,
    WINDOW_DAYS = 60,
    TOPIC_LIFE_DAYS = 10,
    PARTITIONS = 4,
    PRODUCERS_PER_DAY = 12,
    GROUPS_PER_DAY = 4,
    TRANSACTIONAL_IDS_PER_DAY = 4,
    KEYS = 20,
    DAY_MS = 86400000,
    AWAKE_MS = 65000,
};

enum measure { MEMORY_BYTES, OPEN_FILES, FILES, STORED_BYTES, WRITTEN_BYTES, MEASURES };
static const char *const measure_names[] = {"memory", "open files", "files", "stored bytes", "written bytes"};
static int64_t measured[DAYS][MEASURES];
static struct topic events, table;

static struct slice name_of(const char *kind, int number)
{
    return slice_from_string(arena_printf(&handler.arena, "%s-%d", kind, number));
}

static int16_t commit_offset(struct slice group, const struct topic *topic)
{
    struct offset_commit_request_offset_commit_request_partition partition = {.committed_offset = INT64_MAX / 2};
    struct offset_commit_request_offset_commit_request_topic of = {
        .name = topic->name, .topic_id = topic->id, .partitions = {&partition, 1}};
    struct offset_commit_request request;
    struct offset_commit_response response;
    WIRE_DEFAULTS(offset_commit_request_schema, &request);
    request.group_id = group;
    request.topics.items = &of;
    request.topics.count = 1;
    handler_ask(API_OFFSET_COMMIT, &request, &response);
    return response.topics.items[0].partitions.items[0].error_code;
}

static struct init_producer_id_response init_producer(struct slice transactional_id)
{
    struct init_producer_id_request request = {
        .transactional_id = transactional_id, .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response response;
    handler_ask(API_INIT_PRODUCER_ID, &request, &response);
    return response;
}

static void start_coordinators(void)
{
    struct slice key = SLICE_LITERAL("any");
    for (int8_t type = 0; type < 2; type++) {
        struct find_coordinator_request request = {.key_type = type, .coordinator_keys = {&key, 1}};
        struct find_coordinator_response response;
        handler_ask(API_FIND_COORDINATOR, &request, &response);
    }
    client_pause(&handler.client, 2000);
    init_producer(SLICE_NULL); /* it requests the first block of producer ids */
    client_pause(&handler.client, 1000);
}

/* Its sequence numbers wrap around. */
static void run_producer(const struct topic *topic, int number)
{
    struct init_producer_id_response producer = init_producer(SLICE_NULL);
    assert_int_equal(producer.error_code, KAFKA_ERROR_NONE);
    for (int i = 0; i < 2; i++) {
        struct batch_header header = {.producer_id = producer.producer_id, .base_sequence = i == 0 ? INT32_MAX : 0};
        struct slice batch = handler_batch(name_of("key", number % KEYS), SLICE_LITERAL("a value"), &header);
        assert_int_equal(handler_produce(topic, number % PARTITIONS, batch, -1)->error_code, KAFKA_ERROR_NONE);
    }
}

static void delete_topic(struct slice name)
{
    struct delete_topics_request_delete_topic_state topic = {.name = name};
    struct delete_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    struct delete_topics_response response;
    handler_ask(API_DELETE_TOPICS, &request, &response);
    assert_int_equal(response.responses.items[0].error_code, KAFKA_ERROR_NONE);
}

static void work(int day)
{
    struct topic daily = handler_topic((const char *)name_of("daily", day).data, PARTITIONS, NULL);
    const struct topic *topics[] = {&events, &table, &daily};
    if (day >= TOPIC_LIFE_DAYS)
        delete_topic(name_of("daily", day - TOPIC_LIFE_DAYS));
    for (int i = 0; i < PRODUCERS_PER_DAY; i++)
        run_producer(topics[i % 3], day * PRODUCERS_PER_DAY + i);
    for (int i = 0; i < GROUPS_PER_DAY; i++)
        assert_int_equal(commit_offset(name_of("group", day * GROUPS_PER_DAY + i), topics[i % 3]), KAFKA_ERROR_NONE);
    for (int i = 0; i < TRANSACTIONAL_IDS_PER_DAY; i++)
        assert_int_equal(init_producer(name_of("job", day * TRANSACTIONAL_IDS_PER_DAY + i)).error_code, 0);
    const fetched *read = handler_fetch(&daily, 0, 0, 0);
    assert_true(read->error_code == KAFKA_ERROR_NONE && read->records.data.length > 0);
}

struct listing {
    const char *directory;
    int64_t *values;
};

static bool count_file(void *context, const char *name, bool is_directory) // NOLINT(misc-no-recursion)
{
    const struct listing *listing = context;
    struct fs *fs = sim_disk_fs(sim_node_disk(handler.host.node));
    char path[FS_PATH_MAX];
    struct fs_info info;
    snprintf(path, sizeof path, "%s/%s", listing->directory, name);
    assert_int_equal(fs_info(fs, path, &info), ERR_OK);
    listing->values[FILES]++;
    listing->values[STORED_BYTES] += is_directory ? 0 : info.size;
    if (is_directory)
        assert_int_equal(fs_list(fs, path, count_file, &(struct listing){path, listing->values}), ERR_OK);
    return true;
}

static void run_day(int day)
{
    struct sim_node *node = handler.host.node;
    int64_t *values = measured[day], written_bytes = sim_disk_written_bytes(sim_node_disk(node));
    work(day);
    client_pause(&handler.client, AWAKE_MS);
    values[MEMORY_BYTES] = (int64_t)sim_node_memory_used(node);
    values[OPEN_FILES] = sim_node_open_files(node);
    count_file(&(struct listing){"", values}, "data", true);
    client_close(&handler.client);
    sim_node_stall(node, (int64_t)(DAY_MS - AWAKE_MS) * 1000000);
    sim_run_for(handler.host.sim, (int64_t)(DAY_MS - AWAKE_MS) * 1000000);
    sim_node_wake(handler.host.other); /* so that the client reads the clock */
    sim_run_for(handler.host.sim, 1000000000);
    values[WRITTEN_BYTES] = sim_disk_written_bytes(sim_node_disk(node)) - written_bytes;
    handler_connect();
}

static int64_t mean_from(int first_day, enum measure measure)
{
    int64_t sum = 0;
    for (int day = first_day; day < first_day + WINDOW_DAYS; day++)
        sum += measured[day][measure];
    return sum / WINDOW_DAYS;
}

static void resources_level_off_in_a_year(void **state)
{
    const char *settings[] = {"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
                              "ringmain.journal.bytes=65536"};
    sim_broker_machine.data_shards = 4;
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 256 << 20);
    events = handler_topic("events", PARTITIONS, NULL);
    table = handler_topic("table", PARTITIONS, "cleanup.policy=compact");
    start_coordinators();
    for (int day = 0; day < DAYS; day++)
        run_day(day);
    int grown_count = 0;
    for (enum measure measure = 0; measure < MEASURES; measure++) {
        int64_t early = mean_from(WINDOW_DAYS, measure), late = mean_from(DAYS - WINDOW_DAYS, measure);
        print_message("%s: %lld, and later %lld\n", measure_names[measure], (long long)early, (long long)late);
        grown_count += late > early + early / 50;
    }
    assert_int_equal(grown_count, 0);
    handler_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(resources_level_off_in_a_year)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
