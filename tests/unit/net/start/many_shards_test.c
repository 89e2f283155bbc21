/* Goal: a broker with the shards of a large server accepts what one with a single shard accepts, in the same memory. */
#include "tests/support/handler_test.h"

#include <stdio.h>
#include <stdlib.h>

enum { MANY_SHARDS = 52, ID_BYTES = 30000 };

static void open_with(int data_shards, size_t memory_bytes)
{
    const char *settings[] = {"queued.max.request.bytes=104857600", "message.max.bytes=104857600",
                              "transaction.state.log.num.partitions=1", "ringmain.journal.bytes=0"};
    sim_broker_machine = (struct sim_node_options){.data_shards = data_shards, .memory_bytes = memory_bytes};
    sim_broker_open(&handler.host, 1, settings, COUNT_OF(settings));
    handler_connect();
    arena_init(&handler.arena, test_mem(), 256 << 20);
}

static void a_request_of_nearly_a_third_of_the_memory_is_served(void **state)
{
    enum { MEMORY_BYTES = 64 << 20, VALUE_BYTES = 21 << 20 };
    open_with(MANY_SHARDS, MEMORY_BYTES);
    struct topic topic = handler_topic("t", 1, NULL);
    void *value = calloc(1, VALUE_BYTES);
    struct slice batch = handler_batch(SLICE_NULL, slice_of(value, VALUE_BYTES), NULL);
    free(value);
    assert_int_equal(handler_produce(&topic, 0, batch, -1)->error_code, KAFKA_ERROR_NONE);
    handler_close(state);
}

/* The ids are long, so that few of them fill the memory. */
static int16_t init_producer(int number)
{
    static char id[ID_BYTES];
    struct init_producer_id_request request = {.transactional_id = slice_of(id, sizeof id),
                                               .transaction_timeout_ms = 60000,
                                               .producer_id = -1,
                                               .producer_epoch = -1};
    struct init_producer_id_response response;
    memset(id, 'x', sizeof id);
    id[snprintf(id, sizeof id, "%d", number)] = '-';
    handler_ask(API_INIT_PRODUCER_ID, &request, &response);
    return response.error_code;
}

static void wait_for_coordinator(void)
{
    struct slice key = SLICE_LITERAL("any");
    struct find_coordinator_request request = {.key_type = 1, .coordinator_keys = {&key, 1}};
    struct find_coordinator_response response;
    handler_ask(API_FIND_COORDINATOR, &request, &response);
    for (int i = 0; init_producer(0) != KAFKA_ERROR_NONE; i++) {
        assert_true(i < 100);
        client_pause(&handler.client, 100);
    }
}

static int fill_with_transactional_ids(void)
{
    int count = 1;
    wait_for_coordinator();
    while (init_producer(count) == KAFKA_ERROR_NONE)
        count++;
    return count;
}

static void transactional_ids_fit_and_load_with_any_number_of_shards(void **state)
{
    enum { MEMORY_BYTES = 128 << 20 };
    open_with(MANY_SHARDS, MEMORY_BYTES);
    int with_many = fill_with_transactional_ids();
    handler_close(state);
    open_with(1, MEMORY_BYTES);
    int with_one = fill_with_transactional_ids();
    assert_in_range(with_one, MEMORY_BYTES / 5 / ID_BYTES, MEMORY_BYTES / 4 / ID_BYTES);
    assert_in_range(with_many, with_one * 9 / 10, with_one);

    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    sim_broker_machine.data_shards = MANY_SHARDS;
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
    wait_for_coordinator();
    assert_int_equal(init_producer(with_one - 1), KAFKA_ERROR_NONE);
    handler_close(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_of_nearly_a_third_of_the_memory_is_served),
        cmocka_unit_test(transactional_ids_fit_and_load_with_any_number_of_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
