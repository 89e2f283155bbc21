/* Goal: a corrupt batch in __consumer_offsets stops its groups until the operator accepts the loss, and no longer.
 * Method: a whole simulated broker. Three groups commit one batch each, and a byte of the second batch is changed. */
#include "net/client/coordinator.h"
#include "tests/support/handler_test.h"

#define SEGMENT "/data/__consumer_offsets-0/00000000000000000000.log"

enum { PARTITIONS = 3, UNAVAILABLE = -2, CRC_POS = 17, LAST_OFFSET_DELTA_POS = 24, MAGIC_POS = 16, LENGTH_POS = 9 };

static struct topic topic;

static void commit(const char *group, int64_t offset)
{
    struct offset_commit_request_offset_commit_request_partition partitions[PARTITIONS];
    for (int32_t i = 0; i < PARTITIONS; i++)
        partitions[i] = (struct offset_commit_request_offset_commit_request_partition){.partition_index = i,
                                                                                       .committed_offset = offset};
    struct offset_commit_request_offset_commit_request_topic committed = {
        .name = topic.name, .topic_id = topic.id, .partitions = {partitions, PARTITIONS}};
    struct offset_commit_request request = {.group_id = slice_from_string(group),
                                            .generation_id_or_member_epoch = -1,
                                            .member_id = SLICE_LITERAL(""),
                                            .retention_time_ms = -1,
                                            .topics = {&committed, 1}};
    struct offset_commit_response response;
    handler_ask(API_OFFSET_COMMIT, &request, &response);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, KAFKA_ERROR_NONE);
}

/* -1: the group has none. */
static int64_t offset_of(const char *name)
{
    struct offset_fetch_request_offset_fetch_request_group group = {
        .group_id = slice_from_string(name), .member_epoch = -1, .topics.count = -1};
    struct offset_fetch_response response;
    handler_ask(API_OFFSET_FETCH, &(struct offset_fetch_request){.groups = {&group, 1}}, &response);
    const struct offset_fetch_response_offset_fetch_response_group *result = response.groups.items;
    if (result->error_code != KAFKA_ERROR_NONE)
        return UNAVAILABLE;
    return result->topics.count == 0 ? -1 : result->topics.items[0].partitions.items[0].committed_offset;
}

static void open_with_commits(void)
{
    static const char *const settings[] = {"offsets.topic.num.partitions=1"};
    int32_t node;
    int16_t error;
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    topic = handler_topic("t", PARTITIONS, NULL);
    assert_int_equal(client_find_coordinator(&handler.client, CLIENT_COORDINATOR_GROUP, SLICE_LITERAL("a"),
                                             &handler.arena, &node, &error),
                     ERR_OK);
    client_pause(&handler.client, 500);
    commit("a", 1);
    commit("b", 2);
    commit("c", 3);
}

static void restart_with_corruption(int64_t pos_in_batch)
{
    io_file file;
    struct fs_info info;
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    struct fs *fs = sim_disk_fs(sim_node_disk(handler.host.node));
    assert_int_equal(fs_info(fs, SEGMENT, &info), ERR_OK);
    assert_int_equal(fs_open(fs, SEGMENT, FS_WRITE, &file), ERR_OK);
    assert_int_equal(fs_write(fs, file, "\x55\x55", 2, info.size / 3 + pos_in_batch), ERR_OK);
    fs_close(fs, file);
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
    client_pause(&handler.client, 10000);
}

static void only_the_corrupt_commit_is_lost_once_that_is_accepted(void **state)
{
    const struct topic offsets = {.name = SLICE_LITERAL("__consumer_offsets")};
    open_with_commits();
    restart_with_corruption((intptr_t)*state);
    assert_int_equal(offset_of("a"), UNAVAILABLE);
    handler_configure(&offsets, "unclean.leader.election.enable", "true");
    client_pause(&handler.client, 10000);
    assert_int_equal(offset_of("a"), 1);
    assert_int_equal(offset_of("b"), -1);
    assert_int_equal(offset_of("c"), 3);
    commit("b", 4);
    assert_int_equal(offset_of("b"), 4);
}

#define CORRUPT_AT(pos)                                                                                                \
    {                                                                                                                  \
        "a corrupt batch at " #pos " can be skipped", only_the_corrupt_commit_is_lost_once_that_is_accepted, NULL,     \
            handler_close, (void *)(pos)                                                                               \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        CORRUPT_AT(CRC_POS),
        CORRUPT_AT(LAST_OFFSET_DELTA_POS),
        CORRUPT_AT(MAGIC_POS),
        CORRUPT_AT(LENGTH_POS),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
