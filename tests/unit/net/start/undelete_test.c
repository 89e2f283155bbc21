/* Goal: a deleted topic's files stay for their time, and an undelete brings back its records, settings and offsets.
 * Method: one simulated broker with its journal, which loses power between the steps. */
#include "core/meta/deleted_topics.h"
#include "net/broker/control.h"
#include "net/client/coordinator.h"
#include "tests/support/share_test.h"

#include <stdio.h>

enum { NONE = KAFKA_ERROR_NONE, PARTITIONS = 2, HOUR_MS = 3600000 };

#define UNDELETE "ringmain.topic.undelete.ms=3600000"

static struct topic topic;
static int given_up_count, aborted_count;

static void hear(const struct sim *sim, int node, const char *line, size_t length)
{
    given_up_count += memmem(line, length, "needs the space", strlen("needs the space")) != NULL;
    aborted_count += memmem(line, length, "open at a deletion", strlen("open at a deletion")) != NULL;
    if (getenv("RINGMAIN_TEST") != NULL)
        printf("%.*s\n", (int)length, line);
}

static void produce(const struct topic *to, int count)
{
    for (int i = 0; i < count * PARTITIONS; i++)
        assert_int_equal(handler_produce(to, i % PARTITIONS, handler_text("v"), -1)->error_code, NONE);
}

static void open_with(const char *setting)
{
    const char *settings[] = {setting, "offsets.topic.num.partitions=1",
                              "share.coordinator.state.topic.num.partitions=1", "log.retention.ms=-1",
                              "ringmain.journal.bytes=4194304"};
    sim_broker_print = hear;
    given_up_count = aborted_count = 0;
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    topic = handler_topic("t", PARTITIONS, "max.message.bytes=12345");
    client_pause(&handler.client, 500); /* until the journal is in use */
    produce(&topic, 5);
}

static void pass(int ms)
{
    client_pause(&handler.client, ms);
}

static struct fs *disk(void)
{
    return sim_disk_fs(sim_node_disk(handler.host.node));
}

static const char *data_dir(void)
{
    return handler.host.config->log_dirs_parsed[0];
}

static void boot(void)
{
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
}

static void cut_power(void)
{
    client_close(&handler.client);
    sim_node_crash(handler.host.node, SIM_POWER_CUT);
    boot();
}

struct count {
    const char *prefix;
    int found;
};

static bool count_visit(void *context, const char *name, bool is_directory)
{
    struct count *count = context;
    count->found += strncmp(name, count->prefix, strlen(count->prefix)) == 0 && strstr(name, "-delete") != NULL;
    return true;
}

static int deleted_dirs(const char *prefix)
{
    struct count count = {prefix, 0};
    assert_int_equal(fs_list(disk(), data_dir(), count_visit, &count), ERR_OK);
    return count.found;
}

static void delete (const struct topic *deleted)
{
    struct delete_topics_request_delete_topic_state state = {.topic_id = deleted->id};
    struct delete_topics_response response;
    handler_ask(API_DELETE_TOPICS, &(struct delete_topics_request){.topics = {&state, 1}, .timeout_ms = 1000},
                &response);
    assert_int_equal(response.responses.items[0].error_code, NONE);
}

static int16_t undelete(const struct topic *deleted)
{
    struct create_topics_request_creatable_topic asked = {.name = deleted->name};
    struct create_topics_request request = {
        .topics = {&asked, 1}, .timeout_ms = 1000, .ringmain_undelete_id = deleted->id};
    struct create_topics_response response;
    handler_ask(API_CREATE_TOPICS, &request, &response);
    return response.topics.items[0].error_code;
}

static void expect_log(const struct topic *of, int32_t index, int64_t start_offset, int64_t end_offset)
{
    const fetched *log = handler_fetch(of, index, start_offset, 0);
    struct batch_header header;
    assert_int_equal(log->error_code, NONE);
    assert_int_equal(log->log_start_offset, start_offset);
    assert_int_equal(log->high_watermark, end_offset);
    assert_int_equal(batch_read_header(log->records.data.data, log->records.data.length, &header), ERR_OK);
    assert_int_equal(log->records.data.length, header.size * (size_t)(end_offset - start_offset));
}

static void await_coordinator(void)
{
    int32_t node;
    int16_t error;
    assert_int_equal(client_find_coordinator(&handler.client, CLIENT_COORDINATOR_GROUP, SLICE_LITERAL("g"),
                                             &handler.arena, &node, &error),
                     ERR_OK);
    pass(500);
}

static void commit(const struct topic *of, int64_t offset)
{
    struct offset_commit_request_offset_commit_request_partition part = {.committed_offset = offset};
    struct offset_commit_request_offset_commit_request_topic asked = {
        .name = of->name, .topic_id = of->id, .partitions = {&part, 1}};
    struct offset_commit_request request = {.group_id = SLICE_LITERAL("g"),
                                            .generation_id_or_member_epoch = -1,
                                            .member_id = SLICE_LITERAL(""),
                                            .retention_time_ms = -1,
                                            .topics = {&asked, 1}};
    struct offset_commit_response response;
    await_coordinator();
    handler_ask(API_OFFSET_COMMIT, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, NONE);
}

/* The group's only offset; -1: it has none. */
static int64_t committed(void)
{
    struct offset_fetch_request_offset_fetch_request_group group = {
        .group_id = SLICE_LITERAL("g"), .member_epoch = -1, .topics.count = -1};
    struct offset_fetch_response response;
    await_coordinator();
    handler_ask(API_OFFSET_FETCH, &(struct offset_fetch_request){.groups = {&group, 1}}, &response);
    assert_int_equal(response.groups.items[0].error_code, NONE);
    assert_in_range(response.groups.items[0].topics.count, 0, 1);
    return response.groups.items[0].topics.count == 0
               ? -1
               : response.groups.items[0].topics.items[0].partitions.items[0].committed_offset;
}

/* ---- the delay --------------------------------------------------------------------------------------------------- */

static void the_files_stay_for_the_delay_which_a_restart_does_not_begin_again(void **state)
{
    open_with("log.segment.delete.delay.ms=60000");
    delete (&topic);
    assert_int_equal(undelete(&topic), KAFKA_ERROR_UNKNOWN_TOPIC_ID);
    pass(30000);
    cut_power();
    pass(27000);
    assert_int_equal(deleted_dirs("t-"), PARTITIONS);
    pass(5000);
    assert_int_equal(deleted_dirs("t-"), 0);
    assert_int_equal(given_up_count, 0);
}

static void the_oldest_files_are_given_up_before_a_producer_is_refused(void **state)
{
    static const uint8_t value[500000];
    open_with(UNDELETE);
    struct topic older = handler_topic("older", 1, NULL), live = handler_topic("live", PARTITIONS, NULL);
    struct slice batch = handler_batch(SLICE_NULL, slice_of(value, sizeof value), NULL);
    for (int i = 0; i < 4; i++)
        assert_int_equal(handler_produce(&older, 0, batch, -1)->error_code, NONE);
    delete (&older);
    pass(1000);
    delete (&topic);
    pass(3000);
    int64_t wanted_bytes = 2 * handler.host.config->ringmain_disk_reserve_bytes;
    sim_disk_set_free(sim_node_disk(handler.host.node), wanted_bytes - (1 << 19));
    pass(5000);
    assert_int_equal(given_up_count, 1);
    assert_int_equal(deleted_dirs("older-"), 0);
    produce(&live, 1);
    assert_int_equal(undelete(&topic), NONE);
    expect_log(&topic, 1, 0, 5);
    assert_int_equal(undelete(&older), NONE);
    assert_int_equal(handler_produce(&older, 0, batch, -1)->error_code, KAFKA_ERROR_KAFKA_STORAGE_ERROR);
}

static void old_deleted_files_do_not_hide_that_a_successor_has_lost_its_directory(void **state)
{
    char path[FS_PATH_MAX], elsewhere[FS_PATH_MAX];
    open_with(UNDELETE);
    delete (&topic);
    pass(20000);
    topic = handler_topic("t", PARTITIONS, NULL);
    produce(&topic, 1);
    pass(130000);
    client_close(&handler.client);
    sim_node_crash(handler.host.node, SIM_KILL);
    snprintf(path, sizeof path, "%s/t-0", data_dir());
    snprintf(elsewhere, sizeof elsewhere, "%s/elsewhere", data_dir());
    assert_int_equal(fs_rename(disk(), path, elsewhere), ERR_OK);
    boot();
    assert_int_not_equal(handler_produce(&topic, 0, handler_text("v"), -1)->error_code, NONE);
    expect_log(&topic, 1, 0, 1);
}

/* ---- undelete ---------------------------------------------------------------------------------------------------- */

static void a_topic_comes_back_as_it_was_whenever_the_power_fails(void **state)
{
    struct delete_records_request_delete_records_partition part = {.offset = 2};
    struct delete_records_request_delete_records_topic asked = {.name = SLICE_LITERAL("t"), .partitions = {&part, 1}};
    struct delete_records_response trimmed;
    open_with(UNDELETE);
    commit(&topic, 3);
    handler_ask(API_DELETE_RECORDS, &(struct delete_records_request){.topics = {&asked, 1}, .timeout_ms = 1000},
                &trimmed);
    for (int cuts = 0; cuts < 4; cuts++) {
        produce(&topic, 1); /* it is only in the journal */
        delete (&topic);
        if (cuts & 1)
            cut_power();
        assert_int_equal(handler_fetch(&topic, 0, 2, 0)->error_code, KAFKA_ERROR_UNKNOWN_TOPIC_ID);
        assert_int_equal(committed(), -1);
        assert_int_equal(undelete(&topic), NONE);
        if (cuts & 2)
            cut_power();
        expect_log(&topic, 0, 2, 6 + cuts);
        expect_log(&topic, 1, 0, 6 + cuts);
        assert_int_equal(committed(), 3);
    }
    const struct image_topic *back = image_topic_by_id(handler.host.broker->shards[0].image, topic.id);
    assert_int_equal(back->config.max_message_bytes, 12345);
    assert_in_range(back->partitions[0].leader_epoch, 4, 20);
    assert_int_equal(deleted_dirs("t-"), 0);
}

/* A lack of file descriptors that lasts for a few operations of the disk. */
struct shortage {
    struct sim_disk_watch watch;
    int begins_in;
};

static void shortage_advance(struct sim_disk_watch *watch, struct sim_disk *of)
{
    int begins_in = CONTAINER_OF(watch, struct shortage, watch)->begins_in--;
    sim_disk_faults(of)->no_descriptors = begins_in <= 0 && begins_in > -6;
}

static void a_topic_comes_back_whenever_descriptors_were_short(void **state)
{
    static struct shortage shortage;
    open_with(UNDELETE);
    shortage = (struct shortage){.watch.before = shortage_advance};
    for (int start = 0; shortage.begins_in <= 0; start++) { /* until it would begin after the undelete */
        produce(&topic, 1);
        shortage.begins_in = start;
        sim_disk_set_watch(sim_node_disk(handler.host.node), &shortage.watch);
        delete (&topic);
        assert_int_equal(undelete(&topic), NONE);
        sim_disk_set_watch(sim_node_disk(handler.host.node), NULL);
        sim_disk_faults(sim_node_disk(handler.host.node))->no_descriptors = false;
        pass(5500); /* a log that could not be opened is tried again every 5 s */
        expect_log(&topic, 0, 0, 6 + start);
        expect_log(&topic, 1, 0, 6 + start);
        assert_int_equal(deleted_dirs("t-"), 0);
    }
}

static void a_successor_is_not_overwritten_and_keeps_its_own_offsets(void **state)
{
    open_with(UNDELETE);
    commit(&topic, 3);
    delete (&topic);
    struct topic successor = handler_topic("t", PARTITIONS, NULL);
    assert_int_equal(committed(), -1);
    produce(&successor, 1);
    commit(&successor, 1);
    assert_int_equal(undelete(&topic), KAFKA_ERROR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(undelete(&(struct topic){SLICE_LITERAL("mine"), topic.id}), KAFKA_ERROR_UNKNOWN_TOPIC_ID);
    expect_log(&successor, 0, 0, 1);
    delete (&successor);
    assert_int_equal(undelete(&topic), NONE);
    expect_log(&topic, 0, 0, 5);
    assert_int_equal(committed(), 3);
    delete (&topic);
    assert_int_equal(undelete(&successor), NONE);
    expect_log(&successor, 0, 0, 1);
    assert_int_equal(committed(), 1);
}

static void set_metadata_version(int16_t level)
{
    handler_commit(
        &(struct meta_record){.type = META_FEATURE_LEVEL,
                              .feature_level = {.name = SLICE_LITERAL("metadata.version"), .feature_level = level}});
}

/* Kafka 3.4's format has no topic id. Other deleted topics are on both sides of its name, and one has the same. */
static void an_offset_without_a_topic_id_belongs_to_the_next_deleted_topic_of_its_name(void **state)
{
    enum { LEVEL_3_4 = 8 };
    open_with(UNDELETE);
    delete (&topic);
    pass(100);
    for (const char *const *name = (const char *const[]){"a", "u", "s", "tt", NULL}; *name != NULL; name++) {
        struct topic other = handler_topic(*name, 1, NULL);
        delete (&other);
    }
    topic = handler_topic("t", PARTITIONS, NULL);
    const struct image *image = metadata_current(broker_control(handler.host.broker)->control->metadata);
    int16_t level = image_feature_named(image, "metadata.version")->level;
    await_coordinator();
    set_metadata_version(LEVEL_3_4);
    commit(&topic, 3);
    set_metadata_version(level);
    cut_power();
    assert_int_equal(committed(), 3);
    delete (&topic);
    assert_int_equal(committed(), -1);
    assert_int_equal(undelete(&topic), NONE);
    assert_int_equal(committed(), 3);
}

static void offsets_that_need_several_batches_hold_up_their_group_only_briefly(void **state)
{
    enum { WIDE_COUNT = 150 };
    static char note[4000];
    struct offset_commit_request_offset_commit_request_partition parts[WIDE_COUNT];
    open_with(UNDELETE);
    commit(&topic, 3);
    struct topic wide = handler_topic("wide", WIDE_COUNT, NULL);
    memset(note, 'm', sizeof note);
    for (int32_t i = 0; i < WIDE_COUNT; i++)
        parts[i] = (struct offset_commit_request_offset_commit_request_partition){
            .partition_index = i, .committed_metadata = slice_of(note, sizeof note)};
    struct offset_commit_request_offset_commit_request_topic asked = {
        .name = wide.name, .topic_id = wide.id, .partitions = {parts, WIDE_COUNT}};
    struct offset_commit_request request = {.group_id = SLICE_LITERAL("g"),
                                            .generation_id_or_member_epoch = -1,
                                            .member_id = SLICE_LITERAL(""),
                                            .topics = {&asked, 1}};
    struct offset_commit_response response;
    handler_ask(API_OFFSET_COMMIT, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, NONE);
    delete (&wide);
    pass(500);
    assert_int_equal(committed(), 3);
}

static void a_share_group_continues_where_it_was(void **state)
{
    open_with(UNDELETE);
    share_test_initialize(&topic, 0, 5, 4);
    delete (&topic);
    cut_power();
    pass(10000);
    assert_int_equal(undelete(&topic), NONE);
    assert_int_equal(share_test_state((struct share_request){.action = SHARE_SUMMARIZE}, &topic).start_offset, 4);
}

#define TRANSACTIONAL_ID SLICE_LITERAL("x")

static struct batch_header init_producer(void)
{
    struct init_producer_id_request request = {
        .transactional_id = TRANSACTIONAL_ID, .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response response;
    int32_t node;
    int16_t error;
    assert_int_equal(client_find_coordinator(&handler.client, CLIENT_COORDINATOR_TRANSACTION, TRANSACTIONAL_ID,
                                             &handler.arena, &node, &error),
                     ERR_OK);
    pass(1000);
    handler_ask(API_INIT_PRODUCER_ID, &request, &response);
    assert_int_equal(response.error_code, NONE);
    return (struct batch_header){.producer_id = response.producer_id,
                                 .producer_epoch = response.producer_epoch,
                                 .attributes = BATCH_TRANSACTIONAL};
}

static int16_t produce_in_transaction(struct batch_header producer)
{
    struct produce_request_partition_produce_data partition = {
        .records.data = handler_batch(SLICE_NULL, SLICE_LITERAL("v"), &producer)};
    struct produce_request_topic_produce_data data = {.topic_id = topic.id, .partition_data = {&partition, 1}};
    struct produce_request request = {
        .acks = -1, .timeout_ms = 1000, .transactional_id = TRANSACTIONAL_ID, .topic_data = {&data, 1}};
    struct produce_response response;
    handler_ask(API_PRODUCE, &request, &response);
    return response.responses.items[0].partition_responses.items[0].error_code;
}

static struct end_txn_response try_to_end(const struct batch_header *producer, bool commits)
{
    struct end_txn_request request = {.transactional_id = TRANSACTIONAL_ID,
                                      .producer_id = producer->producer_id,
                                      .producer_epoch = producer->producer_epoch,
                                      .committed = commits};
    struct end_txn_response response;
    handler_ask(API_END_TXN, &request, &response);
    return response;
}

static void end_transaction(struct batch_header *producer, bool commits)
{
    struct end_txn_response response = try_to_end(producer, commits);
    assert_int_equal(response.error_code, NONE);
    producer->producer_epoch = response.producer_epoch;
    pass(1000);
}

/* Everything is stable, and only the transaction that began at offset 5 is aborted. */
static void expect_first_transaction_aborted(int64_t end_offset)
{
    struct fetch_request fetch;
    struct fetch_response response;
    handler_fetch_request(&topic, 0, 0, 0, &fetch);
    fetch.isolation_level = 1;
    handler_ask(API_FETCH, &fetch, &response);
    const fetched *log = &response.responses.items[0].partitions.items[0];
    assert_int_equal(log->high_watermark, end_offset);
    assert_int_equal(log->last_stable_offset, end_offset);
    assert_int_equal(log->aborted_transactions.count, 1);
    assert_int_equal(log->aborted_transactions.items[0].first_offset, 5);
    assert_int_equal(aborted_count, 1);
}

static struct batch_header delete_in_transaction(void)
{
    open_with(UNDELETE);
    struct batch_header producer = init_producer();
    assert_int_equal(produce_in_transaction(producer), NONE);
    delete (&topic);
    return producer;
}

static void a_transaction_that_was_aborted_meanwhile_is_not_committed_by_the_next(void **state)
{
    struct batch_header producer = delete_in_transaction();
    end_transaction(&producer, false);
    assert_int_equal(undelete(&topic), NONE);
    pass(1000);
    expect_first_transaction_aborted(7);
    assert_int_equal(produce_in_transaction(producer), NONE);
    cut_power();
    pass(6000);
    producer.base_sequence++;
    assert_int_equal(produce_in_transaction(producer), NONE);
    end_transaction(&producer, true);
    expect_first_transaction_aborted(10);
}

static void a_transaction_is_committed_without_its_deleted_topic(void **state)
{
    struct batch_header producer = delete_in_transaction();
    end_transaction(&producer, true);
    assert_int_equal(undelete(&topic), NONE);
    pass(1000);
    expect_first_transaction_aborted(7);
}

static void a_transaction_that_outlasts_the_deletion_commits_its_later_records(void **state)
{
    struct batch_header producer = delete_in_transaction();
    pass(1000);
    assert_int_equal(undelete(&topic), NONE);
    pass(1000);
    producer.base_sequence++;
    assert_int_equal(produce_in_transaction(producer), NONE);
    end_transaction(&producer, true);
    expect_first_transaction_aborted(9);
}

static void a_transaction_is_aborted_although_the_last_leader_has_written_nothing(void **state)
{
    struct meta_record change;
    open_with(UNDELETE);
    assert_int_equal(produce_in_transaction(init_producer()), NONE);
    meta_record_init(&change, META_PARTITION_CHANGE);
    change.partition_change.topic_id = topic.id;
    change.partition_change.partition_id = 0;
    change.partition_change.leader = -1;
    handler_commit(&change);
    change.partition_change.leader = 1;
    handler_commit(&change);
    delete (&topic);
    pass(1000);
    assert_int_equal(undelete(&topic), NONE);
    pass(1000);
    expect_first_transaction_aborted(7);
}

static void nothing_is_left_when_the_time_is_over(void **state)
{
    struct list_groups_response groups;
    struct deleted_topic entry;
    open_with("ringmain.topic.undelete.ms=100000");
    commit(&topic, 3);
    delete (&topic);
    pass(98000);
    assert_int_equal(deleted_dirs("t-"), PARTITIONS);
    pass(5000);
    assert_int_equal(undelete(&topic), KAFKA_ERROR_UNKNOWN_TOPIC_ID);
    assert_int_equal(deleted_dirs("t-"), 0);
    assert_false(deleted_topic_find(handler.host.broker->shards[0].image, topic.id, &entry));
    pass(HOUR_MS / 5); /* a group without offsets expires */
    handler_ask(API_LIST_GROUPS, &(struct list_groups_request){0}, &groups);
    assert_int_equal(groups.groups.count, 0);
}

static bool deny_the_cluster(const struct request *request, const struct acl_action *action)
{
    return action->resource != ACL_CLUSTER || action->operation != ACL_ALTER;
}

static void all_rights_on_the_name_are_not_enough_to_undelete(void **state)
{
    open_with(UNDELETE);
    delete (&topic);
    handler.host.broker->hooks.authorize = deny_the_cluster;
    assert_int_equal(undelete(&topic), KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED);
    handler_topic("other", 1, NULL);
    handler.host.broker->hooks.authorize = NULL;
    assert_int_equal(undelete(&topic), NONE);
}

#define UNDELETE_TEST(test) cmocka_unit_test_teardown(test, handler_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        UNDELETE_TEST(the_files_stay_for_the_delay_which_a_restart_does_not_begin_again),
        UNDELETE_TEST(the_oldest_files_are_given_up_before_a_producer_is_refused),
        UNDELETE_TEST(old_deleted_files_do_not_hide_that_a_successor_has_lost_its_directory),
        UNDELETE_TEST(a_topic_comes_back_as_it_was_whenever_the_power_fails),
        UNDELETE_TEST(a_topic_comes_back_whenever_descriptors_were_short),
        UNDELETE_TEST(a_successor_is_not_overwritten_and_keeps_its_own_offsets),
        UNDELETE_TEST(an_offset_without_a_topic_id_belongs_to_the_next_deleted_topic_of_its_name),
        UNDELETE_TEST(offsets_that_need_several_batches_hold_up_their_group_only_briefly),
        UNDELETE_TEST(a_share_group_continues_where_it_was),
        UNDELETE_TEST(a_transaction_that_was_aborted_meanwhile_is_not_committed_by_the_next),
        UNDELETE_TEST(a_transaction_is_committed_without_its_deleted_topic),
        UNDELETE_TEST(a_transaction_that_outlasts_the_deletion_commits_its_later_records),
        UNDELETE_TEST(a_transaction_is_aborted_although_the_last_leader_has_written_nothing),
        UNDELETE_TEST(nothing_is_left_when_the_time_is_over),
        UNDELETE_TEST(all_rights_on_the_name_are_not_enough_to_undelete),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
