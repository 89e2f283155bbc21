/* Goal: a topic that replaces one of the same name within one image starts empty and keeps its records, although its
 * partitions are on other shards than the old ones. A broker that lags or waits for a drive gets such images. */
#include "net/broker/control.h"
#include "tests/support/handler_test.h"

#include <stdio.h>

enum { PARTITIONS = 3 };

static struct meta_record records[2 + PARTITIONS + 2];
static struct metadata_change change;
static bool is_applied;

static void replace_done(struct metadata_change *done)
{
    assert_int_equal(done->err, ERR_OK);
    is_applied = true;
}

static void replace_here(struct io_msg *msg, struct io *io)
{
    change = (struct metadata_change){.done = replace_done, .records = records, .count = COUNT_OF(records)};
    assert_int_equal(metadata_change(broker_control(handler.host.broker)->control->metadata, &change), ERR_OK);
}

/* It is assigned first and takes a shard of the deleted topic, so that the successor's partitions get others. */
static void add_earlier_topic(struct uuid id)
{
    static char name[8];
    struct meta_record *added = &records[2 + PARTITIONS];
    snprintf(name, sizeof name, "a%d", id.bytes[0]);
    id.bytes[1]++;
    added[0] = records[1];
    added[0].topic.name = slice_from_string(name);
    added[1] = records[2];
    added[0].topic.topic_id = added[1].partition.topic_id = id;
}

static void replace(struct topic *topic)
{
    static int32_t one = 1;
    struct io_msg msg = {.run = replace_here};
    struct io *io = broker_control(handler.host.broker)->io;
    meta_record_init(&records[0], META_REMOVE_TOPIC);
    records[0].remove_topic.topic_id = topic->id;
    topic->id.bytes[0]++;
    meta_record_init(&records[1], META_TOPIC);
    records[1].topic.name = topic->name;
    records[1].topic.topic_id = topic->id;
    for (int i = 0; i < PARTITIONS; i++) {
        struct meta_record *record = &records[2 + i];
        meta_record_init(record, META_PARTITION);
        record->partition.partition_id = i;
        record->partition.topic_id = topic->id;
        record->partition.replicas.items = record->partition.isr.items = &one;
        record->partition.replicas.count = record->partition.isr.count = 1;
        record->partition.leader = one;
    }
    add_earlier_topic(topic->id);
    is_applied = false;
    io_post(io, io_shard(io), &msg);
    sim_node_wake(handler.host.node);
    while (!is_applied)
        sim_broker_turn(&handler.host);
}

static void expect_next_offset(const struct topic *topic, int64_t offset)
{
    for (int i = 0; i < PARTITIONS; i++) {
        const produced *response = handler_produce(topic, i, handler_text("v"), -1);
        assert_int_equal(response->error_code, KAFKA_ERROR_NONE);
        assert_int_equal(response->base_offset, offset);
    }
}

static void a_topic_that_is_replaced_within_one_image_starts_empty_and_keeps_its_records(void **state)
{
    const char *settings[] = {"ringmain.journal.bytes=0"};
    sim_broker_machine = (struct sim_node_options){.data_shards = 12};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 64 << 20);
    struct topic topic = handler_topic("t", PARTITIONS, NULL);
    expect_next_offset(&topic, 0);
    int moved_count = 0;
    for (int round = 0; round < 20; round++) {
        int shard = shard_map_find(handler.host.broker->shard_map, topic.id, 0);
        replace(&topic);
        moved_count += shard_map_find(handler.host.broker->shard_map, topic.id, 0) != shard;
        expect_next_offset(&topic, 0);
    }
    assert_in_range(moved_count, 10, 20);
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
    expect_next_offset(&topic, 1);
    handler_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_that_is_replaced_within_one_image_starts_empty_and_keeps_its_records)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
