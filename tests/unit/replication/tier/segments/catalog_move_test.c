/* Goal:   a replica that is reassigned to a broker finds its remote segments on the shard that it is assigned.
 * Method: a simulated broker to whose catalog the test writes the segments of another leader; see fixture.h. */
#include "replication/tier/segments/internal.h"
#include "tests/unit/replication/tier/segments/fixture.h"

enum { US = 1, OTHER = 2, PARTITIONS = 16, SEGMENTS = 6, PAUSE_MS = 2000 };

static const struct uuid far_id = {{1, 2, 3, 4, 5, 6, 7, 8, 9}};

static void write_record(int32_t index, int number, enum catalog_state state)
{
    static uint8_t bytes[1000];
    struct manifest_epoch epoch = {0, number};
    const struct catalog_record record = {.is_update = state != CATALOG_COPY_STARTED,
                                          .state = state,
                                          .size_bytes = 1000,
                                          .segment = {.name = {.topic = SLICE_LITERAL("far"),
                                                               .topic_id = far_id,
                                                               .partition = index,
                                                               .start_offset = number,
                                                               .segment_id = {{7, (uint8_t)number}}},
                                                      .end_offset = number,
                                                      .broker_id = OTHER,
                                                      .epochs = &epoch,
                                                      .epoch_count = 1}};
    struct batch_builder builder;
    struct wire_writer writer;
    struct topic catalog = catalog_topic();
    batch_builder_init(&builder, bytes, sizeof bytes);
    wire_writer_init(&writer, handler.arena.mem);
    assert_int_equal(catalog_record_encode(&record, &handler.arena, &writer), ERR_OK);
    assert_true(batch_builder_add(&builder, io_wall_ms(handler.client.io), SLICE_NULL,
                                  slice_of(writer.data, writer.length), SLICE_NULL, 0));
    wire_writer_fini(&writer);
    assert_int_equal(handler_produce(&catalog, 0, batch_builder_finish(&builder, NULL), -1)->error_code,
                     KAFKA_ERROR_NONE);
}

/* With a count of 2 this broker is a follower. */
static void set_replicas(int32_t index, int32_t count)
{
    static int32_t replicas[] = {OTHER, US};
    struct meta_record record;
    meta_record_init(&record, META_PARTITION);
    record.partition.topic_id = far_id;
    record.partition.partition_id = index;
    record.partition.leader = OTHER;
    record.partition.replicas.items = record.partition.isr.items = replicas;
    record.partition.replicas.count = count;
    record.partition.isr.count = 1;
    handler_commit(&record);
}

static struct remote_shard *remote_of(int shard)
{
    return shard_data_context(handler.host.broker->shards[shard].data)->remote;
}

static int owner_of(int32_t index)
{
    return shard_map_find(handler.host.broker->shard_map, far_id, index);
}

static void add_segments_of_another_broker(void)
{
    const struct meta_record creation = {.type = META_TOPIC,
                                         .topic = {.name = SLICE_LITERAL("far"), .topic_id = far_id}};
    create(SETTINGS(TIERED));
    pass(SETTLE_MS);
    handler_commit(&creation);
    for (int32_t index = 0; index < PARTITIONS; index++) {
        set_replicas(index, 1);
        for (int number = 0; number < SEGMENTS; number++)
            write_record(index, number, CATALOG_COPY_STARTED);
        write_record(index, 0, CATALOG_COPY_FINISHED);
    }
    pass(PAUSE_MS);
}

static void expect_listed_only_on_owner(int32_t index, int32_t finished_count)
{
    const struct catalog_log *log = catalog_find(&remote_of(owner_of(index))->catalog, far_id, index);
    assert_non_null(log);
    assert_int_equal(log->count, SEGMENTS);
    assert_int_equal(log->finished_count, finished_count);
    assert_null(catalog_find(&remote_of(1 - owner_of(index))->catalog, far_id, index));
}

static void the_segments_move_to_the_shard_of_a_new_replica(void **state)
{
    int counts[2] = {0}, moved_count = 0;
    add_segments_of_another_broker();
    uint32_t generation = handler.host.broker->tiering->generation;
    for (int32_t index = 0; index < PARTITIONS; index++) {
        int before = owner_of(index);
        set_replicas(index, 2);
        expect_listed_only_on_owner(index, 1);
        write_record(index, 1, CATALOG_COPY_FINISHED); /* its delivery may meet the next move */
        moved_count += owner_of(index) != before;
        counts[owner_of(index)]++;
    }
    pass(PAUSE_MS);
    for (int32_t index = 0; index < PARTITIONS; index++)
        expect_listed_only_on_owner(index, 2);
    assert_true(moved_count > 0);
    assert_int_equal(counts[0], counts[1]);
    assert_int_equal(handler.host.broker->tiering->generation, generation);

    handler_commit(&(struct meta_record){.type = META_REMOVE_TOPIC, .remove_topic.topic_id = far_id});
    pass(4 * SETTLE_MS);
    assert_int_equal(remote_of(0)->catalog.segment_count + remote_of(1)->catalog.segment_count, 0);
}

static int allocations_left, failure_count;

static bool fails_during_move(struct sim_memory_watch *watch, struct sim_node *node)
{
    bool fails = handler.host.broker->tiering->move.request != NULL && allocations_left-- == 0;
    failure_count += fails;
    return fails;
}

static void without_memory_for_the_move_the_catalog_is_read_again(void **state)
{
    static struct sim_memory_watch watch = {fails_during_move};
    add_segments_of_another_broker();
    uint32_t generation = handler.host.broker->tiering->generation;
    sim_node_set_memory_watch(handler.host.node, &watch);
    for (int32_t index = 0; index < PARTITIONS; index++) {
        allocations_left = failure_count;
        set_replicas(index, 2);
        if (remote_of(owner_of(index))->positions[0].current_ns >= 0)
            expect_listed_only_on_owner(index, 1);
        pass(PAUSE_MS);
        for (int32_t other = 0; other < PARTITIONS; other++)
            expect_listed_only_on_owner(other, 1);
    }
    sim_node_set_memory_watch(handler.host.node, NULL);
    assert_true(handler.host.broker->tiering->generation >= generation + 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TIERING_TEST(the_segments_move_to_the_shard_of_a_new_replica),
        TIERING_TEST(without_memory_for_the_move_the_catalog_is_read_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
