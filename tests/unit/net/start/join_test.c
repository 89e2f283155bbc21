/* Goal: a broker finds its controller, takes part, passes its clients' wishes on, and leaves without a gap.
 * Method: two simulated nodes, the first of them the controller, too, and a client in a third. Some tests have one
 * more broker, or three voters. */
#include "core/controller/controller.h"
#include "core/dirs/checkpoint.h"
#include "core/wire/error.h"
#include "io/base/array.h"
#include "io/base/duration.h"
#include "net/broker/control.h"
#include "net/client/client.h"
#include "net/http/gauges.h"
#include "tests/support/client_pipeline.h"
#include "tests/support/marks.h"
#include "tests/support/sim_broker.h"
#include "tests/support/sim_tree.h"
#include "tests/unit/net/start/join_fixture.h"

#include <stdio.h>

static void what_a_client_wants_goes_to_the_controller(void **state)
{
    assert_int_equal(create("t", 2), KAFKA_ERROR_NONE);
    assert_int_equal(create("t", 2), KAFKA_ERROR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(create("u", 3), KAFKA_ERROR_INVALID_REPLICATION_FACTOR);
    wait_ms(SECOND_MS);
    for (int i = 0; i < NODES; i++)
        assert_int_equal(image_topic_by_name(image_at(i), SLICE_LITERAL("t"))->partition_count, 2);
}

static void an_undelete_time_in_the_file_of_a_broker_causes_a_warning(void **state)
{
    struct node *node = &nodes[1];
    struct config_problems problems = {0};
    assert_int_equal(undelete_warnings, 0);
    stop(node);
    assert_int_equal(config_add_override("ringmain.topic.undelete.ms=9", &node->arena, &node->settings, &problems),
                     ERR_OK);
    start(node, false);
    while (!node->is_ready)
        turn();
    assert_int_equal(undelete_warnings, 1);
}

/* The broker has enough memory to fetch the records, but not for their image. */
static void a_broker_whose_memory_is_full_still_applies_metadata(void **state)
{
    enum { PARTITION_COUNT = 400, BALLAST_BYTES = 8 << 20, SPARE_BYTES = 128 << 10 };
    struct create_topics_request_creatable_topic topic = {
        .name = SLICE_LITERAL("t"), .num_partitions = PARTITION_COUNT, .replication_factor = 1};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = ANSWER_MS};
    struct create_topics_response response;
    struct mem *mem = io_mem(broker_control(nodes[1].broker)->io);
    mem->limit = mem->used + BALLAST_BYTES + SPARE_BYTES;
    void *ballast = mem_alloc(mem, BALLAST_BYTES);
    assert_non_null(ballast);
    assert_int_equal(client_know(&client, 1, SLICE_LITERAL("10.0.0.1"), 9092), ERR_OK);
    assert_int_equal(client_call(&client, 1, API_CREATE_TOPICS, &request, &response, &arena), ERR_OK);
    wait_ms(SECOND_MS);
    assert_false(sim_node_ended(nodes[1].sim));
    assert_non_null(
        image_topic_by_name(metadata_latest(broker_control(nodes[1].broker)->control->metadata), topic.name));
    mem_free(mem, ballast, BALLAST_BYTES);
    wait_ms(2 * SECOND_MS);
    assert_int_equal(image_topic_by_name(image_at(1), topic.name)->partition_count, PARTITION_COUNT);
}

/* A broker may not have heard yet what another client was told: that a move is called off, say. */
static void what_moves_is_the_controllers_to_tell(void **state)
{
    struct list_partition_reassignments_request request;
    struct list_partition_reassignments_response response;
    WIRE_DEFAULTS(list_partition_reassignments_request_schema, &request);
    request.topics.count = -1;
    for (int is_gone = 0; is_gone < 2; is_gone++) {
        enum err err =
            client_call(&client, CLIENT_ANY_BROKER, API_LIST_PARTITION_REASSIGNMENTS, &request, &response, &arena);
        assert_int_equal(err != ERR_OK || response.error_code != KAFKA_ERROR_NONE, is_gone);
        if (!is_gone)
            stop(&nodes[0]);
    }
}

/* One that hangs may be looked for on each replica. */
static void producers_are_told_by_followers_too(void **state)
{
    int32_t indexes[] = {0, 1}; /* led by different nodes */
    struct describe_producers_request_topic_request topic = {.name = SLICE_LITERAL("t"),
                                                             .partition_indexes = {indexes, COUNT_OF(indexes)}};
    struct describe_producers_request request = {.topics = {&topic, 1}};
    struct describe_producers_response response;
    assert_int_equal(create("t", 2), KAFKA_ERROR_NONE);
    wait_ms(SECOND_MS);
    const struct image_topic *made = image_topic_by_name(image_at(1), topic.name);
    assert_int_not_equal(made->partitions[0].leader, made->partitions[1].leader);
    assert_int_equal(client_call(&client, CLIENT_ANY_BROKER, API_DESCRIBE_PRODUCERS, &request, &response, &arena),
                     ERR_OK);
    for (size_t i = 0; i < COUNT_OF(indexes); i++)
        assert_int_equal(response.topics.items[0].partitions.items[i].error_code, KAFKA_ERROR_NONE);
}

static const struct api_versions_response_api_version *range_of(const struct api_versions_response *response,
                                                                int16_t api_key)
{
    for (int32_t i = 0; i < response->api_keys.count; i++)
        if (response->api_keys.items[i].api_key == api_key)
            return &response->api_keys.items[i];
    return NULL;
}

/* As beside an older controller: what it cannot do a client must not ask, since requests travel as they came. */
static void a_broker_shows_what_the_controller_can_do_as_well(void **state)
{
    struct forwardable_ranges *ranges = &nodes[1].broker->shards[0].forwardable;
    struct api_versions_request request;
    struct api_versions_response response;
    WIRE_DEFAULTS(api_versions_request_schema, &request);
    request.client_software_name = request.client_software_version = SLICE_LITERAL("test");
    assert_true(ranges->is_known);
    assert_false(nodes[0].broker->shards[0].forwardable.is_known); /* it decides itself */
    assert_int_equal(client_call(&client, CLIENT_ANY_BROKER, API_VERSIONS, &request, &response, &arena), ERR_OK);
    assert_int_equal(range_of(&response, API_CREATE_TOPICS)->max_version, wire_api_find(API_CREATE_TOPICS)->highest);
    assert_non_null(range_of(&response, API_ELECT_LEADERS));
    ranges->of[API_CREATE_TOPICS].highest = 5;
    ranges->of[API_ELECT_LEADERS].highest = -1;
    assert_int_equal(create("next", 2), KAFKA_ERROR_NONE); /* answers are kept for one image */
    wait_ms(SECOND_MS);
    assert_int_equal(client_call(&client, CLIENT_ANY_BROKER, API_VERSIONS, &request, &response, &arena), ERR_OK);
    assert_int_equal(range_of(&response, API_CREATE_TOPICS)->max_version, 5);
    assert_null(range_of(&response, API_ELECT_LEADERS));
    assert_int_equal(range_of(&response, API_METADATA)->max_version, wire_api_find(API_METADATA)->highest);
}

static void who_leaves_gives_its_partitions_away_and_may_come_back_at_once(void **state)
{
    assert_int_equal(create("t", 2), KAFKA_ERROR_NONE);
    wait_ms(SECOND_MS);
    int64_t epoch = image_broker_by_id(image_at(0), 2)->epoch, begun_ns = sim_now_ns(sim);
    client_close(&client); /* the connections of nodes do not delay a stop */
    stop(&nodes[1]);
    assert_true(sim_now_ns(sim) - begun_ns < SECOND_MS * (int64_t)1000000);
    assert_true(image_broker_by_id(image_at(0), 2)->fenced);
    for (int32_t p = 0; p < 2; p++)
        assert_int_equal(image_topic_by_name(image_at(0), SLICE_LITERAL("t"))->partitions[p].leader, 1);
    begun_ns = sim_now_ns(sim);
    start(&nodes[1], false);
    while (!nodes[1].is_ready)
        turn();
    assert_true(sim_now_ns(sim) - begun_ns < SECOND_MS * (int64_t)1000000);
    assert_true(image_broker_by_id(image_at(0), 2)->epoch > epoch);
}

static void who_is_stopped_after_the_controllers_does_not_wait_for_them(void **state)
{
    assert_int_equal(create("t", 2), KAFKA_ERROR_NONE);
    stop(&nodes[0]);
    int64_t begun_ns = sim_now_ns(sim);
    stop(&nodes[1]);
    assert_true(sim_now_ns(sim) - begun_ns < 2 * SECOND_MS * (int64_t)1000000);
}

static void who_waits_for_a_controller_in_vain_forgets_nothing(void **state)
{
    int64_t epoch = image_broker_by_id(image_at(0), 2)->epoch;
    stop(&nodes[1]);
    stop(&nodes[0]);
    start(&nodes[1], false);
    wait_ms(5 * SECOND_MS);
    assert_false(nodes[1].is_ready);
    stop(&nodes[1]);
    start(&nodes[1], false);
    assert_int_equal(log_dirs_previous_epoch(nodes[1].broker->dirs), epoch);
    start(&nodes[0], false);
    while (!nodes[0].is_ready || !nodes[1].is_ready)
        turn();
}

static struct {
    struct io_op op;
    bool is_done;
} probe;

static void probe_done(struct io_op *op)
{
    probe.is_done = true;
}

static bool accepts_connections(const char *host, uint16_t port)
{
    struct io *io = sim_node_io(elsewhere, 0);
    struct io_address address;
    assert_true(io_address_parse(host, port, &address));
    probe.op = (struct io_op){.done = probe_done};
    probe.is_done = false;
    io_connect(io, &probe.op, &address);
    while (!probe.is_done)
        turn();
    if (probe.op.err == ERR_OK)
        io_close_socket(io, (io_socket)probe.op.result);
    return probe.op.err == ERR_OK;
}

static void the_client_port_refuses_connections_until_the_broker_serves(void **state)
{
    stop(&nodes[1]);
    stop(&nodes[0]);
    start(&nodes[1], false);
    wait_ms(5 * SECOND_MS);
    assert_false(accepts_connections("10.0.0.2", 9092));
    start(&nodes[0], false);
    while (!accepts_connections("10.0.0.2", 9092))
        continue;
    assert_false(image_broker_by_id(image_at(0), 2)->fenced);
    wait_ms(1);
    assert_true(nodes[1].is_ready);
    while (!nodes[0].is_ready)
        turn();
}

static void who_is_killed_is_missed_at_once(void **state)
{
    wait_ms(SECOND_MS);
    sim_node_crash(nodes[1].sim, SIM_KILL);
    nodes[1].broker = NULL;
    wait_ms(SECOND_MS / 2);
    assert_true(image_broker_by_id(image_at(0), 2)->fenced);
}

/* Kafka's nodes end as well. */
static void who_cannot_write_the_metadata_ends_to_be_started_anew(void **state)
{
    struct node *node = &nodes[1];
    int64_t until_ns = sim_now_ns(sim) + 10 * SECOND_MS * (int64_t)1000000;
    sim_disk_faults(sim_node_disk(node->sim))->write_ppm = 1000000;
    while (!sim_node_ended(node->sim) && sim_now_ns(sim) < until_ns)
        turn();
    assert_true(sim_node_ended(node->sim));
    assert_false(broker_stopped_cleanly(node->broker));
    broker_free(node->broker);
    sim_node_off(node->sim);
    sim_disk_faults(sim_node_disk(node->sim))->write_ppm = 0;
    start(node, false);
    while (!node->is_ready)
        turn();
    assert_int_equal(create("t", 2), KAFKA_ERROR_NONE);
}

/* Sends a record with acks=all to the leader that this node knows. `error` is set only if a response comes. */
static enum err try_acks_all(int node, const char *name, int32_t index, int32_t timeout_ms, int16_t *error)
{
    const struct image_topic *made = image_topic_by_name(image_at(node), slice_from_string(name));
    struct produce_request_partition_produce_data data = {.index = index};
    struct produce_request_topic_produce_data topic = {.topic_id = made->id, .partition_data = {&data, 1}};
    struct produce_request request = {.acks = -1, .timeout_ms = timeout_ms, .topic_data = {&topic, 1}};
    struct produce_response response;
    struct batch_builder builder;
    uint8_t bytes[256];
    batch_builder_init(&builder, bytes, sizeof bytes);
    assert_true(batch_builder_add(&builder, 1, SLICE_NULL, SLICE_LITERAL("v"), SLICE_NULL, 0));
    data.records.data = batch_builder_finish(&builder, NULL);
    enum err err = client_call(&client, made->partitions[index].leader, API_PRODUCE, &request, &response, &arena);
    if (err == ERR_OK)
        *error = response.responses.items[0].partition_responses.items[0].error_code;
    return err;
}

static void write_with_acks_all(const char *name, int32_t index)
{
    int16_t error = KAFKA_ERROR_NONE;
    assert_int_equal(try_acks_all(1, name, index, SECOND_MS, &error), ERR_OK);
    if (error != KAFKA_ERROR_NONE)
        fail_msg("acks=all fails with %s", kafka_error_name(error));
}

/* From the second topic on, followers have fetches that wait for half a second at the leaders. */
static void a_new_partition_is_followed_at_once(void **state)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    struct metadata_response brokers;
    assert_int_equal(client_metadata(&client, NULL, 0, false, &brokers, &arena), ERR_OK);
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        assert_int_equal(create(names[i], 2), KAFKA_ERROR_NONE);
        wait_ms(20);
        int64_t begin_ns = sim_now_ns(sim);
        write_with_acks_all(names[i], 0);
        write_with_acks_all(names[i], 1);
        assert_in_range((sim_now_ns(sim) - begin_ns) / 1000000, 0, 50);
    }
}

static void a_clock_that_is_hours_off_is_said_once_and_old_records_are_not(void **state)
{
    enum { HOUR_MS = 3600000 };
    stop(&nodes[1]);
    wait_ms(120 * (int64_t)SECOND_MS);
    start(&nodes[1], false);
    wait_ms(5 * (int64_t)SECOND_MS);
    assert_int_equal(clock_warnings, 0);
    sim_node_jump_clock(nodes[1].sim, 3 * (int64_t)HOUR_MS);
    wait_ms(5 * (int64_t)SECOND_MS);
    assert_int_equal(clock_warnings, 1);
}

static void a_command_that_was_given_up_does_not_arrive_later(void **state)
{
    assert_int_equal(create("first", 1), KAFKA_ERROR_NONE); /* its connection is there */
    sim_block(sim, nodes[1].sim, nodes[0].sim, true);
    client.timeout_ms = 2 * ANSWER_MS;
    assert_int_equal(create("late", 1), KAFKA_ERROR_REQUEST_TIMED_OUT);
    sim_block(sim, nodes[1].sim, nodes[0].sim, false);
    wait_ms(5 * (int64_t)SECOND_MS);
    assert_null(image_topic_by_name(image_at(0), SLICE_LITERAL("late")));
}

static uint64_t broker_state(int node)
{
    struct shard *control = broker_control(nodes[node].broker);
    gauges_of_node(control->control);
    return control->metrics.values[METRIC_BROKER_STATE];
}

static void wait_for_broker_state(int node, uint64_t wanted)
{
    for (int64_t until_ns = sim_now_ns(sim) + 20 * (int64_t)1000000000; broker_state(node) != wanted; turn())
        assert_true(sim_now_ns(sim) < until_ns);
}

static void the_broker_state_follows_the_lifecycle(void **state)
{
    enum { RECOVERY = 2, RUNNING = 3, PENDING_CONTROLLED_SHUTDOWN = 6 };
    wait_ms(SECOND_MS);
    assert_true(broker_state(0) == RUNNING && broker_state(1) == RUNNING);
    sim_block(sim, nodes[1].sim, nodes[0].sim, true); /* it is fenced, and cannot learn of it */
    wait_for_broker_state(1, RECOVERY);
    assert_true(image_broker_by_id(image_at(0), 2)->fenced && broker_state(0) == RUNNING);
    sim_block(sim, nodes[1].sim, nodes[0].sim, false);
    wait_for_broker_state(1, RUNNING);
    begin_stop(&nodes[1]);
    wait_for_broker_state(1, PENDING_CONTROLLED_SHUTDOWN);
    wait_until_stopped(&nodes[1]);
}

/* ---- requests whose client has given up ------------------------------------------------------------------------- */

static void send_create(const char *name, int32_t timeout_ms)
{
    struct create_topics_request_creatable_topic topic = {
        .name = slice_from_string(name), .num_partitions = 1, .replication_factor = 1};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = timeout_ms};
    assert_int_equal(client_send(&client, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request), ERR_OK);
    wait_ms(300);
}

static void give_up(void)
{
    client_drop_responses(&client);
    wait_ms(300);
}

static void cut_link(bool is_cut)
{
    sim_block(sim, nodes[1].sim, nodes[0].sim, is_cut);
    sim_block(sim, nodes[0].sim, nodes[1].sim, is_cut);
}

/* Whatever was still on its way has arrived when a later request has got through. */
static void assert_never_created(const char *name)
{
    wait_ms(10 * SECOND_MS);
    assert_int_equal(create("later", 1), KAFKA_ERROR_NONE);
    assert_null(image_topic_by_name(image_at(0), slice_from_string(name)));
}

static void a_request_in_flight_is_dropped_with_its_client(void **state)
{
    assert_int_equal(create("connects", 1), KAFKA_ERROR_NONE);
    cut_link(true);
    send_create("stale", 60000);
    give_up();
    cut_link(false);
    assert_never_created("stale");
}

static void a_request_that_waits_for_a_controller_is_dropped_with_its_client(void **state)
{
    stop(&nodes[0]);
    send_create("stale", 60000);
    give_up();
    start(&nodes[0], false);
    assert_never_created("stale");
}

static void a_request_is_not_sent_after_its_timeout(void **state)
{
    struct create_topics_response response;
    assert_int_equal(create("connects", 1), KAFKA_ERROR_NONE);
    cut_link(true);
    int64_t begun_ns = sim_now_ns(sim);
    send_create("stale", 2 * SECOND_MS);
    assert_int_equal(client_receive(&client, CLIENT_ANY_BROKER, &response, &arena), ERR_OK);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_REQUEST_TIMED_OUT);
    assert_in_range((sim_now_ns(sim) - begun_ns) / 1000000, 2 * SECOND_MS, 4 * SECOND_MS);
    cut_link(false);
    assert_never_created("stale");
}

static void a_client_that_waits_gets_its_topic_after_the_repair(void **state)
{
    struct create_topics_response response;
    cut_link(true);
    send_create("wanted", 60000);
    cut_link(false);
    assert_int_equal(client_receive(&client, CLIENT_ANY_BROKER, &response, &arena), ERR_OK);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
}

/* The request is in the paused node's socket, and the end of the connection behind it. */
static void a_paused_node_drops_what_arrived_on_a_closed_connection(void **state)
{
    for (int paused = 0; paused < NODES; paused++) {
        assert_int_equal(create(paused == 0 ? "connects" : "connects-again", 1), KAFKA_ERROR_NONE);
        sim_node_stall(nodes[paused].sim, 1500 * (int64_t)1000000);
        send_create("stale", 60000);
        give_up();
        wait_ms(5 * SECOND_MS);
    }
    assert_never_created("stale");
}

/* ---- replicas whose disk fails ---------------------------------------------------------------------------------- */

/* Topic "t" gets one partition with min.insync.replicas=2, and a record. */
static void create_replicated(int32_t leader, int32_t follower)
{
    int32_t replicas[] = {leader, follower};
    struct create_topics_request_creatable_replica_assignment assignment = {.broker_ids = {replicas, 2}};
    struct create_topics_request_creatable_topic_config config = {.name = SLICE_LITERAL("min.insync.replicas"),
                                                                  .value = SLICE_LITERAL("2")};
    struct create_topics_request_creatable_topic topic = {.name = SLICE_LITERAL("t"),
                                                          .num_partitions = -1,
                                                          .replication_factor = -1,
                                                          .assignments = {&assignment, 1},
                                                          .configs = {&config, 1}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = ANSWER_MS};
    struct create_topics_response response;
    struct metadata_response brokers;
    assert_int_equal(client_call(&client, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request, &response, &arena), ERR_OK);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
    wait_ms(SECOND_MS);
    assert_int_equal(client_metadata(&client, NULL, 0, false, &brokers, &arena), ERR_OK);
    write_with_acks_all("t", 0);
}

static const struct image_partition *partition_at(int node)
{
    return &image_topic_by_name(image_at(node), SLICE_LITERAL("t"))->partitions[0];
}

/* The page cache still takes records, but no fsync returns. A voter then fetches no metadata, and asks to be fenced.
 * The simulation has no cutoff (io/reactor/cutoff.h), which would also close the connection. */
static void a_fenced_broker_whose_metadata_log_is_stalled_disconnects_a_waiting_producer(void **state)
{
    enum { HANG_MS = 25000, TIMEOUT_MS = 10000 };
    int hung = metadata_is_active(broker_control(nodes[1].broker)->control->metadata) ? 2 : 1;
    int32_t hung_id = hung + 1;
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(nodes[hung].sim));
    int16_t error = KAFKA_ERROR_NONE;
    marks_reset();
    create_replicated(hung_id, 1);
    faults->spares_buffered_writes = true;
    faults->hangs_until_ns = sim_now_ns(sim) + HANG_MS * NS_PER_MS;
    for (; !image_broker_by_id(image_at(0), hung_id)->fenced; turn())
        assert_true(sim_now_ns(sim) + TIMEOUT_MS * NS_PER_MS < faults->hangs_until_ns);
    assert_int_equal(partition_at(0)->leader, 1);
    assert_int_equal(partition_at(hung)->leader, hung_id);

    int64_t begin_ns = sim_now_ns(sim);
    enum err err = try_acks_all(hung, "t", 0, TIMEOUT_MS, &error);
    int64_t waited_ms = (sim_now_ns(sim) - begin_ns) / NS_PER_MS;
    assert_int_equal(partition_at(hung)->leader, hung_id); /* it has still not learned of its successor */
    wait_ms(HANG_MS);                                      /* so that it can stop */
    if (err == ERR_OK)
        fail_msg("the producer gets %s after %lld ms", kafka_error_name(error), (long long)waited_ms);
    assert_int_equal(err, ERR_CLOSED);
    assert_in_range(waited_ms, 0, SECOND_MS);
    assert_mark_reached(fenced_broker_counts_as_isolated);
}

static void create_on_all_nodes(void)
{
    int32_t replicas[] = {1, 2, 3};
    struct create_topics_request_creatable_replica_assignment assignment = {.broker_ids = {replicas, 3}};
    struct create_topics_request_creatable_topic topic = {
        .name = SLICE_LITERAL("t"), .num_partitions = -1, .replication_factor = -1, .assignments = {&assignment, 1}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = ANSWER_MS};
    struct create_topics_response response;
    assert_int_equal(client_call(&client, 1, API_CREATE_TOPICS, &request, &response, &arena), ERR_OK);
}

/* It never fetches that partition, so it has no append that could hang. */
static void a_follower_whose_hung_disk_blocks_a_new_replica_leaves_the_isr_within_three_seconds(void **state)
{
    enum { HANG_MS = 8000 };
    int hung = metadata_is_active(broker_control(nodes[1].broker)->control->metadata) ? 2 : 1;
    struct metadata_response brokers;
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(nodes[hung].sim));
    int16_t error = KAFKA_ERROR_NONE;
    assert_int_equal(client_metadata(&client, NULL, 0, false, &brokers, &arena), ERR_OK);
    faults->spares_buffered_writes = true;
    faults->hangs_until_ns = sim_now_ns(sim) + HANG_MS * NS_PER_MS;
    create_on_all_nodes();
    wait_ms(100);
    assert_int_equal(try_acks_all(0, "t", 0, 3 * SECOND_MS, &error), ERR_OK);
    wait_ms(HANG_MS); /* so that it can stop */
    assert_int_equal(error, KAFKA_ERROR_NONE);
}

/* An append takes two operations, so the follower reports its disk. But no request waits for two seconds. */
static void a_follower_with_slow_fsyncs_stays_in_the_isr(void **state)
{
    enum { OPERATION_MS = 850, WRITES = 8, ALWAYS_PPM = 1000000 };
    int slow = metadata_is_active(broker_control(nodes[1].broker)->control->metadata) ? 2 : 1;
    struct sim_disk_faults *faults = sim_disk_faults(sim_node_disk(nodes[slow].sim));
    struct metadata_response brokers;
    assert_int_equal(client_metadata(&client, NULL, 0, false, &brokers, &arena), ERR_OK);
    create_on_all_nodes();
    wait_ms(SECOND_MS);
    write_with_acks_all("t", 0); /* the first append needs more operations */
    int32_t partition_epoch = partition_at(0)->partition_epoch;
    faults->slow_ppm = ALWAYS_PPM;
    faults->slow_ns = OPERATION_MS * NS_PER_MS;
    faults->spares_buffered_writes = faults->spares_other_jobs = true;
    int64_t begin_ns = sim_now_ns(sim);
    for (int i = 0; i < WRITES; i++) {
        int16_t error = KAFKA_ERROR_NONE;
        assert_int_equal(try_acks_all(0, "t", 0, 3 * SECOND_MS, &error), ERR_OK);
        assert_int_equal(error, KAFKA_ERROR_NONE);
    }
    faults->slow_ppm = 0;
    assert_int_equal(partition_at(0)->partition_epoch, partition_epoch);
    assert_true(sim_now_ns(sim) - begin_ns >= WRITES * faults->slow_ns);
}

static void restart(struct node *node)
{
    start(node, false);
    while (!node->is_ready)
        turn();
    wait_ms(3 * SECOND_MS);
}

/* The ELR is cleared only at min.insync.replicas, and a missing log is fetched again only outside the ELR. */
static void a_replica_that_was_reported_missing_without_a_leader_rejoins_once_there_is_one(void **state)
{
    struct fs *fs = sim_disk_fs(sim_node_disk(nodes[1].sim));
    marks_reset();
    create_replicated(3, 2);
    stop(&nodes[1]);
    stop(&nodes[2]);
    sim_tree_empty(fs, "/data/t-0");
    assert_int_equal(fs_remove_directory(fs, "/data/t-0"), ERR_OK);

    restart(&nodes[1]);
    assert_int_equal(partition_at(0)->leader, -1);
    assert_true(uuid_equal(controller_directory_of(partition_at(0), 2), CONTROLLER_DIRECTORY_LOST));
    assert_true(ids_contain(partition_at(0)->elr, partition_at(0)->elr_count, 2));

    restart(&nodes[2]);
    assert_int_equal(partition_at(0)->leader, 3);
    write_with_acks_all("t", 0);
    assert_int_equal(partition_at(0)->isr_count, 2);
    assert_mark_reached(missing_replica_reported_again_to_leave_elr);
}

/* The topic arrives before the broker is fenced. */
static void an_only_replica_that_was_created_on_a_failed_drive_is_led_after_a_restart(void **state)
{
    int32_t id = 2;
    struct create_topics_request_creatable_replica_assignment assignment = {.broker_ids = {&id, 1}};
    struct create_topics_request_creatable_topic topic = {
        .name = SLICE_LITERAL("t"), .num_partitions = -1, .replication_factor = -1, .assignments = {&assignment, 1}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = ANSWER_MS};
    struct create_topics_response response;
    log_dirs_fail(nodes[id - 1].broker->dirs, 0);
    assert_int_equal(client_call(&client, CLIENT_ANY_BROKER, API_CREATE_TOPICS, &request, &response, &arena), ERR_OK);
    assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_NONE);
    wait_ms(3 * SECOND_MS);
    assert_int_equal(partition_at(0)->leader, -1);

    stop(&nodes[id - 1]);
    restart(&nodes[id - 1]);
    assert_int_equal(partition_at(0)->leader, id);
}

int main(void)
{
    /* With the others an image comes in the middle of a stop. */
    static uint64_t usual = 3, early = 11, late = 29;
#define TEST_OF(test, seed) cmocka_unit_test_prestate_setup_teardown(test, open_all, close_all, &(seed))
#define TEST_ON(test, open) cmocka_unit_test_prestate_setup_teardown(test, open, close_all, &usual)
#define TEST(test)          TEST_OF(test, usual)
    const struct CMUnitTest tests[] = {
        TEST(what_a_client_wants_goes_to_the_controller),
        TEST(a_broker_whose_memory_is_full_still_applies_metadata),
        TEST(an_undelete_time_in_the_file_of_a_broker_causes_a_warning),
        TEST(producers_are_told_by_followers_too),
        TEST(what_moves_is_the_controllers_to_tell),
        TEST(a_broker_shows_what_the_controller_can_do_as_well),
        TEST(who_leaves_gives_its_partitions_away_and_may_come_back_at_once),
        TEST_OF(who_leaves_gives_its_partitions_away_and_may_come_back_at_once, early),
        TEST_OF(who_leaves_gives_its_partitions_away_and_may_come_back_at_once, late),
        TEST(who_is_stopped_after_the_controllers_does_not_wait_for_them),
        TEST(who_waits_for_a_controller_in_vain_forgets_nothing),
        TEST(the_client_port_refuses_connections_until_the_broker_serves),
        TEST(who_is_killed_is_missed_at_once),
        TEST(who_cannot_write_the_metadata_ends_to_be_started_anew),
        TEST(a_new_partition_is_followed_at_once),
        TEST(a_clock_that_is_hours_off_is_said_once_and_old_records_are_not),
        TEST(a_command_that_was_given_up_does_not_arrive_later),
        TEST(the_broker_state_follows_the_lifecycle),
        TEST(a_request_in_flight_is_dropped_with_its_client),
        TEST(a_request_that_waits_for_a_controller_is_dropped_with_its_client),
        TEST(a_request_is_not_sent_after_its_timeout),
        TEST(a_client_that_waits_gets_its_topic_after_the_repair),
        TEST(a_paused_node_drops_what_arrived_on_a_closed_connection),
        TEST_ON(a_follower_whose_hung_disk_blocks_a_new_replica_leaves_the_isr_within_three_seconds, open_three_voters),
        TEST_ON(a_follower_with_slow_fsyncs_stays_in_the_isr, open_three_voters),
        TEST_ON(a_fenced_broker_whose_metadata_log_is_stalled_disconnects_a_waiting_producer, open_three_voters),
        TEST_ON(a_replica_that_was_reported_missing_without_a_leader_rejoins_once_there_is_one, open_three_brokers),
        TEST_ON(an_only_replica_that_was_created_on_a_failed_drive_is_led_after_a_restart, open_three_brokers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
