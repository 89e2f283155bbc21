/* Goal: each response to a copier's Produce request belongs to one run.
 * Method: a copier for one partition, between scripted brokers whose logs have one record in each batch. The
 * destination's leader can hold its responses back, while another broker still answers Metadata. */
#include "core/wire/batch.h"
#include "io/base/duration.h"
#include "io/sim/sim.h"
#include "net/tools/mirror/copier.h"
#include "tests/support/marks.h"
#include "tests/support/sim_far.h"
#include "tests/support/test.h"

enum { RECORDS = 20, TIMEOUT_MS = 30000, BATCH_BYTES = 128, FIRST_PORT = 9092 };
enum role { SOURCE, BOOTSTRAP, LEADER, ROLES }; /* the last two are the destination */

#define BROKERS_HOST "10.0.0.1"

static struct fake_broker {
    struct sim_far far;
    int32_t leader_port;
    int64_t log_end;
} brokers[ROLES];

static struct sim *sim;
static struct sim_node *brokers_node, *mirror_node;
static struct network networks[MIRROR_SIDES];
static struct mirror_copier copier;
static int repeating_request_count; /* Produce requests that have named the partition more than once */

/* ---- the brokers ------------------------------------------------------------------------------------------------- */

/* The arena has room for each of these small responses. */
#define ADD_ONE(arena, array) ((array).count = 1, (array).items = arena_alloc_array(arena, 1, sizeof *(array).items))

static void answer_metadata(const struct fake_broker *broker, struct arena *arena, struct metadata_response *response)
{
    ADD_ONE(arena, response->brokers);
    ADD_ONE(arena, response->topics);
    *response->brokers.items = (struct metadata_response_metadata_response_broker){
        .node_id = 1, .host = SLICE_LITERAL(BROKERS_HOST), .port = broker->leader_port};
    struct metadata_response_metadata_response_topic *topic = response->topics.items;
    *topic = (struct metadata_response_metadata_response_topic){.name = SLICE_LITERAL("t"), .topic_id = {{1}}};
    ADD_ONE(arena, topic->partitions);
    *topic->partitions.items = (struct metadata_response_metadata_response_partition){.leader_id = 1};
}

static struct slice batch_at(struct arena *arena, int64_t offset)
{
    struct batch_builder builder;
    uint8_t *bytes = arena_alloc(arena, BATCH_BYTES);
    batch_builder_init(&builder, bytes, BATCH_BYTES);
    assert_true(batch_builder_add(&builder, 1, SLICE_NULL, slice_of(&offset, sizeof offset), SLICE_NULL, 0));
    struct slice batch = batch_builder_finish(&builder, NULL);
    batch_set_offset(bytes, offset, 0);
    return batch;
}

/* One batch at a time, so that each record becomes a run. */
static void answer_fetch(const struct fake_broker *broker, const struct sim_far_question *asked,
                         struct fetch_response *response)
{
    const struct fetch_request_fetch_topic *wanted = ((const struct fetch_request *)asked->request)->topics.items;
    int64_t offset = wanted->partitions.items[0].fetch_offset;
    ADD_ONE(asked->arena, response->responses);
    struct fetch_response_fetchable_topic_response *topic = response->responses.items;
    *topic = (struct fetch_response_fetchable_topic_response){.topic_id = wanted->topic_id};
    ADD_ONE(asked->arena, topic->partitions);
    struct fetch_response_partition_data *data = topic->partitions.items;
    wire_set_defaults(&fetch_response_partition_data_struct, data);
    data->high_watermark = data->last_stable_offset = broker->log_end;
    data->log_start_offset = 0;
    data->records.data = offset < broker->log_end ? batch_at(asked->arena, offset) : SLICE_LITERAL("");
}

/* Appends the run only if it continues the log, and returns the earlier log end in either case. */
static int64_t append_run(struct fake_broker *broker, struct slice run)
{
    struct batch_header header;
    int64_t log_end = broker->log_end;
    if (batch_read_header(run.data, run.length, &header) == ERR_OK && header.base_offset == log_end)
        broker->log_end = batch_last_offset(&header) + 1;
    return log_end;
}

static void answer_produce(struct fake_broker *broker, const struct sim_far_question *asked,
                           struct produce_response *response)
{
    const struct produce_request *request = asked->request;
    const struct produce_request_topic_produce_data *sent = request->topic_data.items;
    repeating_request_count += request->topic_data.count > 1 || sent->partition_data.count > 1;
    ADD_ONE(asked->arena, response->responses);
    struct produce_response_topic_produce_response *topic = response->responses.items;
    *topic = (struct produce_response_topic_produce_response){.name = SLICE_LITERAL("t")};
    ADD_ONE(asked->arena, topic->partition_responses);
    struct produce_response_partition_produce_response *result = topic->partition_responses.items;
    wire_set_defaults(&produce_response_partition_produce_response_struct, result);
    result->log_start_offset = 0;
    result->base_offset = append_run(broker, sent->partition_data.items[0].ringmain_batches);
}

static bool answer(struct sim_far *far, const struct sim_far_question *asked, void *response)
{
    struct fake_broker *broker = CONTAINER_OF(far, struct fake_broker, far);
    if (asked->api_key == API_METADATA)
        answer_metadata(broker, asked->arena, response);
    else if (asked->api_key == API_FETCH)
        answer_fetch(broker, asked, response);
    else if (asked->api_key == API_PRODUCE)
        answer_produce(broker, asked, response);
    else
        fail_msg("The copier has sent a request with the API key %d.", asked->api_key);
    return true;
}

/* ---- the copier -------------------------------------------------------------------------------------------------- */

static void run_for_ms(int64_t ms)
{
    sim_node_wake(brokers_node);
    sim_node_wake(mirror_node);
    sim_run_for(sim, ms * NS_PER_MS);
}

static int open_copier(void **state)
{
    static const struct peer_security plaintext;
    sim = sim_open(&(struct sim_options){.seed = 1});
    brokers_node = sim_node_open(sim, &(struct sim_node_options){0});
    mirror_node = sim_node_open(sim, &(struct sim_node_options){0});
    sim_node_start(brokers_node, 0);
    sim_node_start(mirror_node, 0);
    for (int role = 0; role < ROLES; role++) {
        brokers[role].far.answer = answer;
        brokers[role].leader_port = FIRST_PORT + (role == SOURCE ? SOURCE : LEADER);
        sim_far_open(&brokers[role].far, sim_node_io(brokers_node, 0), (uint16_t)(FIRST_PORT + role));
    }
    for (int side = 0; side < MIRROR_SIDES; side++) {
        int32_t port = FIRST_PORT + (side == MIRROR_SOURCE ? SOURCE : BOOTSTRAP);
        network_init(&networks[side], sim_node_io(mirror_node, 0), &plaintext, TIMEOUT_MS);
        assert_int_equal(network_add_address(&networks[side], NETWORK_ANY_BROKER, SLICE_LITERAL(BROKERS_HOST), port),
                         ERR_OK);
    }
    mirror_copier_init(
        &copier, &(struct mirror_copier_options){
                     .purpose = MIRROR_COPY, .networks = {&networks[MIRROR_SOURCE], &networks[MIRROR_DESTINATION]}});
    return 0;
}

static int close_copier(void **state)
{
    mirror_copier_close(&copier);
    sim_node_crash(mirror_node, SIM_KILL);
    sim_node_crash(brokers_node, SIM_KILL);
    for (int role = 0; role < ROLES; role++)
        sim_far_close(&brokers[role].far);
    sim_close(sim);
    return 0;
}

static void assign_partition(void)
{
    const struct mirror_assignment partition = {.topic = SLICE_LITERAL("t"), .setting = SLICE_LITERAL("")};
    assert_int_equal(mirror_copier_assign(&copier, &partition, 1), ERR_OK);
}

static void no_request_names_a_partition_twice_after_it_is_assigned_again(void **state)
{
    marks_reset();
    assign_partition();
    run_for_ms(500);

    /* The first runs fill the requests in flight, and the others stay in the queue. */
    brokers[LEADER].far.holds = true;
    brokers[SOURCE].log_end = RECORDS;
    run_for_ms(500);
    assert_in_range(brokers[LEADER].log_end, 1, RECORDS / 2);

    /* The first request of the new assignment is queued behind them. */
    assert_int_equal(mirror_copier_assign(&copier, NULL, 0), ERR_OK);
    assign_partition();
    run_for_ms(500);
    assert_int_equal(copier.partitions[0]->phase, MIRROR_PROBING);

    sim_far_release(&brokers[LEADER].far);
    run_for_ms(1000);
    if (repeating_request_count > 0)
        fail_msg("The partition is named twice in %d of the Produce requests.", repeating_request_count);
    assert_int_equal(brokers[LEADER].log_end, RECORDS);
    assert_int_equal(copier.partitions[0]->copy_end, RECORDS);
    assert_mark_reached(mirror_drops_run_of_removed_partition);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_request_names_a_partition_twice_after_it_is_assigned_again, open_copier,
                                        close_copier),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
