/* Goal: who has caught up counts as in sync, and who lags does not, as the controller agrees.
 * Method: a whole simulated broker, 1, that is its own controller and leads; the test fetches as broker 2. */
#include "core/controller/controller.h"
#include "net/broker/control.h"
#include "tests/support/handler_test.h"
#include "tests/support/sim_far.h"

enum { MS = 1000000, FOLLOWER = 2, LAG_MS = 600 };

static struct sim_far far; /* whoever does not listen is fenced */
static struct topic topic;
static struct meta_record record;
static int64_t follower_epoch;

static const struct image *newest(void)
{
    return metadata_latest(broker_control(handler.host.broker)->control->metadata);
}

static int32_t in_sync(void)
{
    return image_topic_by_id(newest(), topic.id)->partitions[0].isr_count;
}

static void pass(int ms)
{
    int64_t until_ns = sim_now_ns(handler.host.sim) + (int64_t)ms * MS;
    while (sim_now_ns(handler.host.sim) < until_ns)
        sim_broker_turn(&handler.host);
}

static fetched *fetch_with_start(int64_t epoch, int64_t start_offset, int64_t offset)
{
    struct fetch_request request;
    static struct fetch_response response;
    handler_fetch_request(&topic, 0, offset, 0, &request);
    request.replica_state.replica_id = FOLLOWER;
    request.replica_state.replica_epoch = epoch;
    request.topics.items[0].partitions.items[0].log_start_offset = start_offset;
    handler_ask(API_FETCH, &request, &response);
    return &response.responses.items[0].partitions.items[0];
}

static fetched *fetch_as(int64_t epoch, int64_t offset)
{
    return fetch_with_start(epoch, 0, offset);
}

static void make_registration(bool is_fenced)
{
    static struct register_broker_record_broker_endpoint endpoint = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("10.0.0.2"), .port = 9092};
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = FOLLOWER;
    record.register_broker.broker_epoch = follower_epoch = newest()->offset + 1;
    record.register_broker.fenced = is_fenced;
    record.register_broker.end_points.items = &endpoint;
    record.register_broker.end_points.count = 1;
}

static void register_follower(bool is_fenced)
{
    make_registration(is_fenced);
    handler_commit(&record);
}

static bool far_answer(struct sim_far *of, const struct sim_far_question *asked, void *response)
{
    return false;
}

static int close_all(void **state)
{
    int result = handler_close(state);
    sim_far_close(&far);
    return result;
}

static int open_with(const char *between_brokers)
{
    static int32_t replicas[] = {1, FOLLOWER};
    static struct uuid directories[2]; /* nobody has said yet */
    const char *const settings[] = {"replica.lag.time.max.ms=600",
                                    "broker.session.timeout.ms=600000",
                                    "listeners=PLAINTEXT://0.0.0.0:9092,INSIDE://0.0.0.0:9094",
                                    "advertised.listeners=PLAINTEXT://10.0.0.1:9092,INSIDE://10.0.0.1:9094",
                                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT",
                                    between_brokers};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    far = (struct sim_far){.answer = far_answer};
    sim_far_open(&far, sim_broker_other_io(&handler.host), 9092);
    topic = handler_topic("t", 1, NULL);
    register_follower(false);
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 0;
    record.partition_change.replicas.items = replicas;
    record.partition_change.replicas.count = 2;
    record.partition_change.directories.items = directories;
    record.partition_change.directories.count = 2;
    handler_commit(&record);
    assert_int_equal(handler_produce(&topic, 0, handler_text("v"), 1)->error_code, KAFKA_ERROR_NONE);
    assert_int_equal(handler_fetch(&topic, 0, 0, 2000)->high_watermark, 1);
    assert_int_equal(in_sync(), 1);
    return 0;
}

static int open_all(void **state)
{
    return open_with("inter.broker.listener.name=PLAINTEXT");
}

static int open_apart(void **state)
{
    return open_with("inter.broker.listener.name=INSIDE");
}

static void on_the_brokers_listener_its_id_makes_a_follower(void **state)
{
    assert_int_equal(fetch_as(-1, 1)->error_code, KAFKA_ERROR_NONE);
}

static void on_a_listener_of_clients_it_takes_the_brokers_epoch_too(void **state)
{
    assert_int_equal(fetch_as(follower_epoch, 1)->error_code, KAFKA_ERROR_NONE);
    pass(50);
    assert_int_equal(in_sync(), 2);
    handler_produce(&topic, 0, handler_text("v"), 1);
    assert_int_equal(fetch_as(-1, 2)->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(fetch_as(follower_epoch + 1, 2)->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(handler_fetch(&topic, 0, 1, 100)->high_watermark, 1);
}

static void who_has_caught_up_joins_and_who_lags_leaves(void **state)
{
    fetch_as(follower_epoch, 0);
    pass(50);
    assert_int_equal(in_sync(), 1);
    fetch_as(follower_epoch, 1);
    pass(50);
    assert_int_equal(in_sync(), 2);
    pass(3 * LAG_MS); /* it has everything: silence alone is no lag */
    assert_int_equal(in_sync(), 2);
    handler_produce(&topic, 0, handler_text("v"), 1);
    assert_int_equal(handler_fetch(&topic, 0, 1, 0)->high_watermark, 1);
    pass(3 * LAG_MS);
    assert_int_equal(in_sync(), 1);
    assert_int_equal(handler_fetch(&topic, 0, 1, 0)->high_watermark, 2);
}

/* As the leader, it would serve the deleted record again. */
static void a_follower_joins_only_after_it_has_learned_the_log_start(void **state)
{
    struct delete_records_request_delete_records_partition partition = {.offset = 1};
    struct delete_records_request_delete_records_topic of = {.name = topic.name, .partitions = {&partition, 1}};
    struct delete_records_response response;
    handler_ask(API_DELETE_RECORDS, &(struct delete_records_request){.topics = {&of, 1}}, &response);
    assert_int_equal(fetch_with_start(follower_epoch, 0, 1)->log_start_offset, 1);
    pass(50);
    assert_int_equal(in_sync(), 1);
    fetch_with_start(follower_epoch, 1, 1);
    pass(50);
    assert_int_equal(in_sync(), 2);
}

/* It was started again, and the leader has not heard of it: its log may have lost what it had. */
static void one_of_an_earlier_life_does_not_join(void **state)
{
    int64_t before = follower_epoch;
    register_follower(false);
    assert_int_equal(fetch_as(before, 1)->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    pass(50);
    assert_int_equal(in_sync(), 1);
    register_follower(true);
    fetch_as(follower_epoch, 1);
    pass(50);
    assert_int_equal(in_sync(), 1); /* fenced */
}

static void assign_follower_directory(struct uuid id)
{
    struct uuid directories[] = {image_topic_by_id(newest(), topic.id)->partitions[0].directories[0], id};
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 0;
    record.partition_change.directories.items = directories;
    record.partition_change.directories.count = 2;
    handler_commit(&record);
}

/* The fetch was sent before its directory failed. An idle partition would never remove the replica again. */
static void an_offline_replica_joins_only_when_it_has_a_directory_again(void **state)
{
    assign_follower_directory(CONTROLLER_DIRECTORY_LOST);
    fetch_as(follower_epoch, 1);
    pass(50);
    assert_int_equal(in_sync(), 1);
    assign_follower_directory((struct uuid){{200, FOLLOWER}});
    fetch_as(follower_epoch, 1);
    pass(50);
    assert_int_equal(in_sync(), 2);
}

static struct io_msg message;
static struct metadata_change change;
static bool is_committed;

static void committed(struct metadata_change *of)
{
    is_committed = true;
}

static void propose(struct io_msg *msg, struct io *io)
{
    change = (struct metadata_change){.done = committed, .records = &record, .count = 1};
    assert_int_equal(metadata_change(broker_control(handler.host.broker)->control->metadata, &change), ERR_OK);
}

static uint64_t failures(void)
{
    uint64_t count = 0;
    for (int i = 0; i < handler.host.broker->data_shards; i++)
        count += handler.host.broker->shards[i].metrics.values[METRIC_ISR_FAILURES];
    return count;
}

/* The controller knows of its next life when the leader asks, the leader does not yet: INELIGIBLE_REPLICA. */
static void one_that_is_started_anew_meanwhile_joins_with_its_next_life(void **state)
{
    struct io *io = broker_control(handler.host.broker)->io;
    struct sim_disk_faults *disk = sim_disk_faults(sim_node_disk(handler.host.node));
    int64_t before = follower_epoch;
    disk->slow_ppm = 1000000;
    disk->slow_ns = 300 * (int64_t)MS;
    is_committed = false;
    make_registration(false);
    message.run = propose;
    io_post(io, io_shard(io), &message);
    sim_node_wake(handler.host.node);
    fetch_as(before, 1);
    pass(50);
    assert_false(is_committed);
    disk->slow_ppm = 0;
    while (!is_committed)
        sim_broker_turn(&handler.host);
    pass(50); /* what was decided on a change is told when that is committed */
    assert_int_equal(failures(), 1);
    assert_int_equal(in_sync(), 1);
    fetch_as(follower_epoch, 1);
    pass(50);
    assert_int_equal(in_sync(), 2);
}

static int64_t ms_of_a_fetch_with_a_request_behind_it(int32_t replica_id)
{
    struct fetch_request fetch;
    struct fetch_response response;
    struct metadata_request other = {0};
    struct metadata_response other_response;
    int64_t begin_ns = sim_now_ns(handler.host.sim);
    handler_fetch_request(&topic, 0, 1, 500, &fetch);
    fetch.replica_state.replica_id = replica_id;
    assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_FETCH, &fetch), ERR_OK);
    pass(20);
    assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_METADATA, &other), ERR_OK);
    assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
    assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &other_response, &handler.arena), ERR_OK);
    assert_int_equal(response.responses.items[0].partitions.items[0].error_code, KAFKA_ERROR_NONE);
    return (sim_now_ns(handler.host.sim) - begin_ns) / MS;
}

static void a_follower_that_has_more_to_ask_does_not_wait(void **state)
{
    assert_in_range(ms_of_a_fetch_with_a_request_behind_it(FOLLOWER), 20, 50);
    assert_in_range(ms_of_a_fetch_with_a_request_behind_it(-1), 500, 550);
}

/* Completes a reassignment that leaves only the follower. */
static void give_partition_away(void)
{
    static int32_t replicas[] = {FOLLOWER};
    static struct uuid directories[1];
    meta_record_init(&record, META_PARTITION_CHANGE);
    record.partition_change.topic_id = topic.id;
    record.partition_change.partition_id = 0;
    record.partition_change.leader = FOLLOWER;
    record.partition_change.replicas.items = record.partition_change.isr.items = replicas;
    record.partition_change.replicas.count = record.partition_change.isr.count = 1;
    record.partition_change.directories.items = directories;
    record.partition_change.directories.count = 1;
    handler_commit(&record);
}

static void a_waiting_producer_learns_that_the_leader_was_reassigned(void **state)
{
    struct produce_request_partition_produce_data partition = {.records.data = handler_text("v")};
    struct produce_request_topic_produce_data data = {.topic_id = topic.id, .partition_data = {&partition, 1}};
    struct produce_request request = {
        .acks = -1, .timeout_ms = 10000, .transactional_id = SLICE_NULL, .topic_data = {&data, 1}};
    struct produce_response response;
    fetch_as(follower_epoch, 1);
    pass(50);
    assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_PRODUCE, &request), ERR_OK);
    pass(20);
    give_partition_away();
    assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
    assert_int_equal(response.responses.items[0].partition_responses.items[0].error_code,
                     KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void a_waiting_consumer_learns_that_the_leader_was_reassigned(void **state)
{
    struct fetch_request request;
    struct fetch_response response;
    handler_fetch_request(&topic, 0, 1, 10000, &request);
    assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_FETCH, &request), ERR_OK);
    pass(20);
    give_partition_away();
    assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
    assert_int_equal(response.responses.items[0].partitions.items[0].error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
}

static int32_t leader(void)
{
    return image_topic_by_id(newest(), topic.id)->partitions[0].leader;
}

/* The follower is in sync, and lacks one acknowledged record. */
static void begin_handover(void)
{
    fetch_as(follower_epoch, 1);
    pass(50);
    assert_int_equal(handler_produce(&topic, 0, handler_text("v"), 1)->error_code, KAFKA_ERROR_NONE);
    struct shard *shard = &handler.host.broker->shards[shard_map_find(handler.host.broker->shard_map, topic.id, 0)];
    assert_true(alter_partition_resign(&shard->isr, shard_data_find(shard->data, topic.id, 0)));
    sim_node_wake(handler.host.node);
    pass(1000);
    assert_int_equal(leader(), 1);
}

static void a_handover_waits_until_the_followers_have_what_was_acknowledged(void **state)
{
    begin_handover();
    fetch_as(follower_epoch, 2);
    pass(100);
    assert_int_equal(leader(), FOLLOWER);
}

static void a_handover_acknowledges_no_more_and_does_not_wait_for_a_follower_without_progress(void **state)
{
    begin_handover();
    assert_int_equal(handler_produce(&topic, 0, handler_text("v"), 1)->error_code, KAFKA_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(leader(), FOLLOWER);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)
    const struct CMUnitTest tests[] = {
        TEST(who_has_caught_up_joins_and_who_lags_leaves),
        TEST(on_the_brokers_listener_its_id_makes_a_follower),
        cmocka_unit_test_setup_teardown(on_a_listener_of_clients_it_takes_the_brokers_epoch_too, open_apart, close_all),
        TEST(a_follower_joins_only_after_it_has_learned_the_log_start),
        TEST(one_of_an_earlier_life_does_not_join),
        TEST(an_offline_replica_joins_only_when_it_has_a_directory_again),
        TEST(one_that_is_started_anew_meanwhile_joins_with_its_next_life),
        TEST(a_follower_that_has_more_to_ask_does_not_wait),
        TEST(a_handover_waits_until_the_followers_have_what_was_acknowledged),
        TEST(a_handover_acknowledges_no_more_and_does_not_wait_for_a_follower_without_progress),
        TEST(a_waiting_producer_learns_that_the_leader_was_reassigned),
        TEST(a_waiting_consumer_learns_that_the_leader_was_reassigned),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
