/* Goal: a record that a share group gives up gets a dead letter, or its loss is counted. */
#include "net/broker/shard.h"
#include "net/client/consume/fetched.h"
#include "tests/support/share_test.h"

#define QUEUE_NAME "errors.deadletterqueue.topic.name"
#define COPIES     "errors.deadletterqueue.copy.record.enable"
#define IS_QUEUE   "errors.deadletterqueue.group.enable"
#define CREATES    "errors.deadletterqueue.auto.create.topics.enable"
#define REJECTED   "Offset rejected by client."
#define EXCEEDED   "Offset delivery count exceeded the threshold."

enum { LETTERS_MAX = 500, SETTLE_MS = 2000, BACKOFF_MAX_MS = 10000 };

static struct topic topic, queue;
static struct share_test_member member;
static struct fetched_record letters[LETTERS_MAX];

static int open_group(void **state)
{
    const char *settings[] = {"share.coordinator.state.topic.num.partitions=1"};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    topic = handler_topic("t", 1, NULL);
    queue = handler_topic("dlq.t", 1, IS_QUEUE "=true");
    share_test_initialize(&topic, 0, 1, 0);
    share_test_configure(QUEUE_NAME, "dlq.t");
    share_test_configure(COPIES, "true");
    share_test_join(&member, "a", &topic, 1);
    return 0;
}

static void configure_brokers(const char *key, const char *value)
{
    handler_commit(&(struct meta_record){.type = META_CONFIG,
                                         .config = {.resource_type = CONFIG_RESOURCE_BROKER,
                                                    .resource_name = SLICE_LITERAL(""),
                                                    .name = slice_from_string(key),
                                                    .value = slice_from_string(value)}});
}

static uint64_t counted(enum metric metric)
{
    uint64_t sum = 0;
    for (int i = 0; i < handler.host.broker->data_shards; i++)
        sum += (uint64_t)handler.host.broker->shards[i].metrics.values[metric];
    return sum;
}

static void give_back(int64_t first, int64_t last, int8_t type)
{
    assert_int_equal(share_test_acknowledge(&member, first, last, type), KAFKA_ERROR_NONE);
    client_pause(&handler.client, SETTLE_MS);
}

static void reject_one(struct slice key, struct slice value)
{
    int64_t offset = handler_produce(&topic, 0, handler_batch(key, value, NULL), -1)->base_offset;
    assert_string_not_equal(share_test_fetch(&member), "");
    give_back(offset, offset, SHARE_REJECT);
}

static int read_letters(void)
{
    struct fetched records;
    int count = 0;
    fetched_init(&records, test_mem(), 0);
    fetched_begin(&records, handler_fetch(&queue, 0, 0, 0), 0, INT64_MAX);
    while (count < LETTERS_MAX && fetched_next(&records, &letters[count]) == ERR_OK)
        count++;
    fetched_fini(&records);
    return count;
}

/* value: NULL if the dead letter has no copy. */
static void expect_letter(int index, int offset, int delivery_count, const char *cause, const char *value)
{
    const char *text = "";
    struct slice headers = letters[index].headers, name, content;
    while (batch_next_header(&headers, &name, &content))
        text = arena_printf(&handler.arena, "%s%.*s=%.*s ", text, (int)name.length, name.data, (int)content.length,
                            content.data);
    assert_string_equal(text, arena_printf(&handler.arena,
                                           "__dlq.errors.topic=t __dlq.errors.partition=0 __dlq.errors.offset=%d "
                                           "__dlq.errors.group=g __dlq.errors.delivery.count=%d "
                                           "__dlq.errors.message=%s ",
                                           offset, delivery_count, cause));
    if (value == NULL)
        assert_true(slice_is_null(letters[index].key) && slice_is_null(letters[index].value));
    else
        assert_true(slice_equal_string(letters[index].key, "k") && slice_equal_string(letters[index].value, value));
}

static int64_t finished_count(void)
{
    struct share_request summary = share_test_state((struct share_request){.action = SHARE_SUMMARIZE}, &topic);
    return summary.start_offset + summary.complete_count;
}

static void only_rejected_and_exhausted_records_get_dead_letters(void **state)
{
    share_test_configure("share.delivery.count.limit", "2");
    share_test_produce(&topic, 0, 7, NULL);
    assert_string_equal(share_test_fetch(&member), "0-6/1");
    give_back(0, 0, SHARE_ACCEPT);
    give_back(1, 1, SHARE_GAP);
    give_back(2, 2, SHARE_REJECT);
    give_back(3, 6, SHARE_RELEASE);
    assert_string_equal(share_test_fetch(&member), "3-6/2");
    share_test_configure(COPIES, "false");
    give_back(3, 3, SHARE_REJECT);
    give_back(4, 4, SHARE_RELEASE);
    client_pause(&handler.client, 15000);
    give_back(6, 6, SHARE_RENEW);
    client_pause(&handler.client, 15000); /* the lock of 5 expires */
    assert_int_equal(read_letters(), 4);
    share_test_close_session(&member);
    client_pause(&handler.client, SETTLE_MS);
    assert_int_equal(read_letters(), 5);
    expect_letter(0, 2, 1, REJECTED, "job");
    expect_letter(1, 3, 2, REJECTED, NULL);
    for (int i = 2; i < 5; i++)
        expect_letter(i, i + 2, 2, EXCEEDED, NULL);
    assert_int_equal(finished_count(), 7);
    assert_int_equal(counted(METRIC_DEAD_LETTERS), 5);
    assert_int_equal(counted(METRIC_DEAD_LETTERS_UNCOPIED), 0);
}

static void share_version_1_writes_no_dead_letters(void **state)
{
    handler_commit(&(struct meta_record){
        .type = META_FEATURE_LEVEL, .feature_level = {.name = SLICE_LITERAL("share.version"), .feature_level = 1}});
    reject_one(SLICE_NULL, SLICE_NULL);
    assert_int_equal(read_letters(), 0);
    assert_int_equal(finished_count(), 1);
}

static void compressed_records_are_copied_in_batches_that_fit_the_queue(void **state)
{
    const char *codecs[] = {"gzip", "snappy", "lz4", "zstd"};
    handler_configure(&queue, "max.message.bytes", "3000");
    for (size_t i = 0; i < COUNT_OF(codecs); i++) {
        handler_configure(&topic, "compression.type", codecs[i]);
        share_test_produce(&topic, 0, 50, NULL);
    }
    assert_string_equal(share_test_fetch(&member), "0-199/1");
    give_back(10, 189, SHARE_REJECT);
    assert_int_equal(read_letters(), 180);
    for (int i = 0; i < 180; i++)
        expect_letter(i, i + 10, 1, REJECTED, "job");
    assert_int_equal(counted(METRIC_DEAD_LETTER_FAILURES), 0);
}

static void a_large_record_is_copied_only_if_it_fits_with_its_headers(void **state)
{
    enum { BYTES = 400000 };
    char *value = arena_alloc(&handler.arena, BYTES + 1);
    memset(value, 'v', BYTES);
    reject_one(SLICE_LITERAL("k"), slice_from_string(value));
    handler_configure(&queue, "max.message.bytes", "400100");
    reject_one(SLICE_LITERAL("k"), slice_from_string(value));
    assert_int_equal(read_letters(), 2);
    expect_letter(0, 0, 1, REJECTED, value);
    expect_letter(1, 1, 1, REJECTED, NULL);
    assert_int_equal(counted(METRIC_DEAD_LETTERS_UNCOPIED), 1);
}

static int open_group_with_little_memory(void **state)
{
    struct sim_node_options usual = sim_broker_machine;
    sim_broker_machine.memory_bytes = 32 << 20;
    int result = open_group(state);
    sim_broker_machine = usual;
    return result;
}

static void a_record_that_the_broker_has_no_memory_to_copy_does_not_stop_its_partition(void **state)
{
    enum { BYTES = 6 << 20 };
    handler_configure(&topic, "max.message.bytes", "10000000");
    handler_configure(&queue, "max.message.bytes", "10000000");
    reject_one(SLICE_LITERAL("k"), slice_of(arena_alloc(&handler.arena, BYTES), BYTES));
    assert_int_equal(finished_count(), 1);
    assert_int_equal(read_letters(), 1);
    expect_letter(0, 0, 1, REJECTED, NULL);
    assert_int_equal(counted(METRIC_DEAD_LETTERS_UNCOPIED), 1);
}

static void a_record_that_the_queue_refuses_is_the_only_one_dropped(void **state)
{
    handler_configure(&queue, "cleanup.policy", "compact");
    share_test_produce(&topic, 0, 1, NULL);
    handler_produce(&topic, 0, handler_batch(SLICE_NULL, SLICE_LITERAL("no key"), NULL), -1);
    share_test_produce(&topic, 0, 1, NULL);
    assert_string_equal(share_test_fetch(&member), "0-2/1");
    give_back(0, 2, SHARE_REJECT);
    assert_int_equal(read_letters(), 2);
    expect_letter(1, 2, 1, REJECTED, "job");
    assert_int_equal(counted(METRIC_DEAD_LETTERS_DROPPED), 1);
    assert_int_equal(finished_count(), 3);
}

static void a_misconfigured_queue_is_not_written_and_the_loss_is_counted(void **state)
{
    const char *names[] = {"dlq.missing", "dlq.ordinary", "dlq.not valid", "dlq.mirrored", "other"};
    queue = handler_topic("dlq.mirrored", 1, IS_QUEUE "=true");
    handler_configure(&queue, "ringmain.mirror", "site-a/source/AAAAAAAAAAAAAAAAAAAAAA");
    handler_topic("dlq.ordinary", 1, NULL);
    queue = handler_topic("other", 1, IS_QUEUE "=true");
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        share_test_configure(QUEUE_NAME, names[i]);
        reject_one(SLICE_NULL, SLICE_NULL);
        assert_int_equal(counted(METRIC_DEAD_LETTERS_DROPPED), i + 1);
        assert_int_equal(finished_count(), i + 1);
        configure_brokers(CREATES, "true");
    }
    assert_int_equal(counted(METRIC_DEAD_LETTER_WRITES), 0);
    configure_brokers("errors.deadletterqueue.topic.name.prefix", "");
    reject_one(SLICE_NULL, SLICE_NULL);
    assert_int_equal(read_letters(), 1);
}

static void a_missing_queue_is_created_on_request(void **state)
{
    configure_brokers(CREATES, "true");
    share_test_configure(QUEUE_NAME, "dlq.new");
    reject_one(SLICE_LITERAL("k"), SLICE_LITERAL("v"));
    queue.name = SLICE_LITERAL("dlq.new");
    const struct image_topic *created = image_topic_by_name(handler.host.broker->shards[0].image, queue.name);
    assert_non_null(created);
    queue.id = created->id;
    assert_int_equal(read_letters(), 1);
    expect_letter(0, 0, 1, REJECTED, "v");
}

/* The name collides with that of "dlq.t_x", so the queue is never created. */
static void reject_three_while_the_queue_is_unavailable(void)
{
    handler_topic("dlq.t_x", 1, NULL);
    configure_brokers(CREATES, "true");
    share_test_configure(QUEUE_NAME, "dlq.t.x");
    share_test_produce(&topic, 0, 3, NULL);
    assert_string_equal(share_test_fetch(&member), "0-2/1");
    give_back(0, 2, SHARE_REJECT);
    client_pause(&handler.client, 100000);
    assert_int_equal(finished_count(), 0);
}

static void dead_letters_wait_for_their_queue_across_a_restart(void **state)
{
    reject_three_while_the_queue_is_unavailable();
    share_test_restart();
    share_test_configure(QUEUE_NAME, "dlq.t");
    share_test_join(&member, "b", &topic, 1);
    assert_string_equal(share_test_fetch(&member), "");
    client_pause(&handler.client, SETTLE_MS);
    assert_int_equal(read_letters(), 3);
    expect_letter(2, 2, 1, REJECTED, "job");
    assert_int_equal(finished_count(), 3);
}

static void deleted_records_still_get_their_dead_letters(void **state)
{
    struct delete_records_request_delete_records_partition partition = {.offset = 4};
    struct delete_records_request_delete_records_topic deleted = {.name = topic.name, .partitions = {&partition, 1}};
    struct delete_records_response response;
    reject_three_while_the_queue_is_unavailable();
    share_test_produce(&topic, 0, 2, NULL);
    handler_ask(API_DELETE_RECORDS, &(struct delete_records_request){.topics = {&deleted, 1}, .timeout_ms = 1000},
                &response);
    assert_string_equal(share_test_fetch(&member), "");
    share_test_configure(QUEUE_NAME, "dlq.t");
    member.request.max_wait_ms = 2 * BACKOFF_MAX_MS;
    assert_string_equal(share_test_fetch(&member), "4-4/1");
    assert_int_equal(read_letters(), 3);
    expect_letter(2, 2, 1, REJECTED, NULL);
    assert_int_equal(counted(METRIC_DEAD_LETTERS_UNCOPIED), 3);
}

static void a_stop_during_the_write_loses_no_dead_letter(void **state)
{
    for (int offset = 0; offset < 8; offset++) {
        share_test_produce(&topic, 0, 1, NULL);
        assert_string_not_equal(share_test_fetch(&member), "");
        assert_int_equal(share_test_acknowledge(&member, offset, offset, SHARE_REJECT), KAFKA_ERROR_NONE);
        for (int turn = 0; turn < offset * offset; turn++)
            sim_broker_turn(&handler.host);
        share_test_restart();
        share_test_join(&member, "a", &topic, 1);
        assert_string_equal(share_test_fetch(&member), "");
        int count = read_letters();
        assert_true(count > offset);
        expect_letter(count - 1, offset, 1, REJECTED, "job");
    }
}

#define GROUP_TEST(test) cmocka_unit_test_setup_teardown(test, open_group, handler_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        GROUP_TEST(only_rejected_and_exhausted_records_get_dead_letters),
        GROUP_TEST(share_version_1_writes_no_dead_letters),
        GROUP_TEST(compressed_records_are_copied_in_batches_that_fit_the_queue),
        GROUP_TEST(a_large_record_is_copied_only_if_it_fits_with_its_headers),
        cmocka_unit_test_setup_teardown(a_record_that_the_broker_has_no_memory_to_copy_does_not_stop_its_partition,
                                        open_group_with_little_memory, handler_close),
        GROUP_TEST(a_record_that_the_queue_refuses_is_the_only_one_dropped),
        GROUP_TEST(a_misconfigured_queue_is_not_written_and_the_loss_is_counted),
        GROUP_TEST(a_missing_queue_is_created_on_request),
        GROUP_TEST(dead_letters_wait_for_their_queue_across_a_restart),
        GROUP_TEST(deleted_records_still_get_their_dead_letters),
        GROUP_TEST(a_stop_during_the_write_loses_no_dead_letter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
