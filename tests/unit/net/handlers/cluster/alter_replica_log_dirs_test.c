/* AlterReplicaLogDirs on a whole simulated broker with two log directories: partitions move, and each is answered once.
 * */
#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "net/broker/shard.h"
#include "net/client/client.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"

enum { NODE = 1 };

static struct sim_broker host;
static struct client client;
static struct arena arena;

static void turn(struct client *one)
{
    sim_broker_turn(&host);
}

static int open_room(void **state)
{
    const char *log_dirs = *state != NULL ? *state : "log.dirs=/a,/b";
    const char *const settings[] = {log_dirs, "auto.create.topics.enable=true", "num.partitions=2"};
    struct slice name = SLICE_LITERAL("t");
    struct metadata_response metadata;
    sim_broker_open(&host, 7, settings, COUNT_OF(settings));
    assert_int_equal(client_open_on(&client, sim_broker_other_io(&host), turn, SIM_BROKER_ADDRESS, 60000), ERR_OK);
    arena_init(&arena, client.mem, 16 << 20);
    for (int i = 0; i < 2; i++) /* the request that has it made is told that it is unknown */
        assert_int_equal(client_metadata(&client, &name, 1, true, &metadata, &arena), ERR_OK);
    assert_int_equal(metadata.topics.items[0].error_code, KAFKA_ERROR_NONE);
    return 0;
}

static int close_room(void **state)
{
    arena_fini(&arena);
    client_close(&client);
    sim_broker_close(&host);
    return 0;
}

/* The directory that a partition of "t" lies in, or its copy; none: SLICE_NULL. */
static struct slice place_of(int32_t index, bool is_future)
{
    struct describe_log_dirs_request request;
    struct describe_log_dirs_response response;
    WIRE_DEFAULTS(describe_log_dirs_request_schema, &request);
    request.topics.count = -1;
    assert_int_equal(client_call(&client, NODE, API_DESCRIBE_LOG_DIRS, &request, &response, &arena), ERR_OK);
    assert_int_equal(response.results.count, 2);
    for (int32_t d = 0; d < response.results.count; d++)
        for (int32_t t = 0; t < response.results.items[d].topics.count; t++)
            for (int32_t i = 0; i < response.results.items[d].topics.items[t].partitions.count; i++)
                if (slice_equal_string(response.results.items[d].topics.items[t].name, "t") &&
                    response.results.items[d].topics.items[t].partitions.items[i].partition_index == index &&
                    response.results.items[d].topics.items[t].partitions.items[i].is_future_key == is_future)
                    return response.results.items[d].log_dir;
    return SLICE_NULL;
}

static struct slice home_of(int32_t index)
{
    struct slice home = place_of(index, false);
    assert_true(home.length > 0);
    return home;
}

static struct slice other_than(struct slice dir)
{
    return slice_equal_string(dir, "/a") ? SLICE_LITERAL("/b") : SLICE_LITERAL("/a");
}

static void wait_until_in(int32_t index, struct slice dir)
{
    for (int i = 0; i < 2000 && !slice_equal(home_of(index), dir); i++)
        sim_broker_turn(&host);
    assert_true(slice_equal(home_of(index), dir));
    assert_true(place_of(index, true).length == 0);
}

typedef struct alter_replica_log_dirs_response_alter_replica_log_dir_topic_result answer;

/* Partition 0 and 5 of "t" into each of the directories, one after the other; the answer for "t". */
static answer move(const struct slice *dirs, int count)
{
    int32_t partitions[] = {0, 5};
    struct alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {.name = SLICE_LITERAL("t"),
                                                                               .partitions = {partitions, 2}};
    struct alter_replica_log_dirs_request_alter_replica_log_dir items[2];
    struct alter_replica_log_dirs_request request = {.dirs = {items, count}};
    struct alter_replica_log_dirs_response response;
    for (int i = 0; i < count; i++)
        items[i] =
            (struct alter_replica_log_dirs_request_alter_replica_log_dir){.path = dirs[i], .topics = {&topic, 1}};
    assert_int_equal(client_call(&client, NODE, API_ALTER_REPLICA_LOG_DIRS, &request, &response, &arena), ERR_OK);
    assert_int_equal(response.results.count, 1);
    assert_true(slice_equal_string(response.results.items[0].topic_name, "t"));
    assert_int_equal(response.results.items[0].partitions.count, 2);
    assert_int_equal(response.results.items[0].partitions.items[0].partition_index, 0);
    assert_int_equal(response.results.items[0].partitions.items[1].partition_index, 5);
    return response.results.items[0];
}

static void a_partition_moves_where_it_is_asked_to(void **state)
{
    struct slice here = home_of(0), nowhere = SLICE_LITERAL("/c"), inside = SLICE_LITERAL("/");
    struct slice there = other_than(here);
    answer got = move(&here, 1);
    assert_int_equal(got.partitions.items[0].error_code, KAFKA_ERROR_NONE);
    assert_int_equal(got.partitions.items[1].error_code, KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    got = move(&there, 1);
    assert_int_equal(got.partitions.items[0].error_code, KAFKA_ERROR_NONE);
    assert_true(slice_equal(place_of(0, true), there));
    wait_until_in(0, there);
    assert_int_equal(move(&here, 1).partitions.items[0].error_code, KAFKA_ERROR_NONE);
    wait_until_in(0, here);
    got = move(&nowhere, 1);
    assert_int_equal(got.partitions.items[0].error_code, KAFKA_ERROR_LOG_DIR_NOT_FOUND);
    assert_int_equal(got.partitions.items[1].error_code, KAFKA_ERROR_LOG_DIR_NOT_FOUND);
    got = move(&inside, 1);
    assert_int_equal(got.partitions.items[0].error_code, KAFKA_ERROR_LOG_DIR_NOT_FOUND);
}

static void the_last_directory_that_is_named_for_a_partition_counts(void **state)
{
    struct slice here = home_of(0), nowhere = SLICE_LITERAL("/c");
    struct slice forth[] = {here, nowhere}, back[] = {nowhere, here};
    assert_int_equal(move(forth, 2).partitions.items[0].error_code, KAFKA_ERROR_LOG_DIR_NOT_FOUND);
    assert_int_equal(move(back, 2).partitions.items[0].error_code, KAFKA_ERROR_NONE);
}

/* "t" has partitions 0 and 1 so far; it is deleted, and made again with six. */
static void a_partition_to_come_is_made_where_it_is_wished(void **state)
{
    struct slice name = SLICE_LITERAL("t");
    for (int round = 0; round < 4; round++) {
        struct slice wanted = round % 2 == 0 ? SLICE_LITERAL("/a") : SLICE_LITERAL("/b");
        assert_int_equal(move(&wanted, 1).partitions.items[1].error_code, KAFKA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        struct delete_topics_request_delete_topic_state deleted = {.name = name};
        struct delete_topics_request deletion;
        struct delete_topics_response gone;
        WIRE_DEFAULTS(delete_topics_request_schema, &deletion);
        deletion.topics.items = &deleted;
        deletion.topics.count = 1;
        deletion.topic_names.items = &name;
        deletion.topic_names.count = 1;
        deletion.timeout_ms = 1000;
        assert_int_equal(client_call(&client, NODE, API_DELETE_TOPICS, &deletion, &gone, &arena), ERR_OK);
        struct create_topics_request_creatable_topic topic;
        struct create_topics_request creation;
        struct create_topics_response made;
        wire_set_defaults(&create_topics_request_creatable_topic_struct, &topic);
        WIRE_DEFAULTS(create_topics_request_schema, &creation);
        topic.name = name;
        topic.num_partitions = 6;
        topic.replication_factor = 1;
        creation.topics.items = &topic;
        creation.topics.count = 1;
        creation.timeout_ms = 1000;
        assert_int_equal(client_call(&client, NODE, API_CREATE_TOPICS, &creation, &made, &arena), ERR_OK);
        assert_int_equal(made.topics.items[0].error_code, KAFKA_ERROR_NONE);
        assert_true(slice_equal(home_of(5), wanted));
        struct slice other = other_than(wanted); /* a wish is carried out once */
        move(&other, 1);
        wait_until_in(5, other);
        assert_int_equal(client_call(&client, NODE, API_DELETE_TOPICS, &deletion, &gone, &arena), ERR_OK);
    }
}

static char relative_dirs[] = "log.dirs=./a,b/";

static void a_relative_directory_is_described_as_absolute_and_has_both_names(void **state)
{
    struct slice absolute = SLICE_LITERAL("/srv/./a"), relative = SLICE_LITERAL("b");
    host.broker->working_directory = "/srv";
    assert_int_equal(move(&absolute, 1).partitions.items[0].error_code, KAFKA_ERROR_NONE);
    wait_until_in(0, absolute);
    assert_int_equal(move(&relative, 1).partitions.items[0].error_code, KAFKA_ERROR_NONE);
    wait_until_in(0, SLICE_LITERAL("/srv/b"));
    host.broker->working_directory = "/";
    assert_true(slice_equal_string(home_of(0), "/b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_partition_moves_where_it_is_asked_to, open_room, close_room),
        cmocka_unit_test_setup_teardown(a_partition_to_come_is_made_where_it_is_wished, open_room, close_room),
        cmocka_unit_test_setup_teardown(the_last_directory_that_is_named_for_a_partition_counts, open_room, close_room),
        cmocka_unit_test_prestate_setup_teardown(a_relative_directory_is_described_as_absolute_and_has_both_names,
                                                 open_room, close_room, relative_dirs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
