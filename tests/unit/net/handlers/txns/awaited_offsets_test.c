/* Goal: the transaction coordinator knows whether a TxnOffsetCommit has followed AddOffsetsToTxn (net/conn/wakeup.h).
 * Method: a whole simulated broker. */
#include "tests/unit/net/handlers/txns/coordinators_fixture.h"

static enum wakeup_need need(void)
{
    return txn_verifier_find_wakeup_need(&handler.host.broker->shards[0], SLICE_LITERAL("x"));
}

static void add_offsets(struct producer producer)
{
    struct add_offsets_to_txn_request request = {.transactional_id = SLICE_LITERAL("x"),
                                                 .producer_id = producer.id,
                                                 .producer_epoch = producer.epoch,
                                                 .group_id = SLICE_LITERAL("g")};
    struct add_offsets_to_txn_response response;
    handler_ask(API_ADD_OFFSETS_TO_TXN, &request, &response);
    assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
}

/* As the leader of a partition on another broker does. */
static void verify(struct producer producer, struct slice topic)
{
    int32_t index = 0;
    txn_asked_topic of = {.name = topic, .partitions = {&index, 1}};
    struct add_partitions_to_txn_request_add_partitions_to_txn_transaction one = {
        .transactional_id = SLICE_LITERAL("x"), .verify_only = true, .topics = {&of, 1}};
    struct add_partitions_to_txn_request request;
    struct add_partitions_to_txn_response response;
    one.producer_id = producer.id;
    one.producer_epoch = producer.epoch;
    WIRE_DEFAULTS(add_partitions_to_txn_request_schema, &request);
    request.transactions.items = &one;
    request.transactions.count = 1;
    handler_ask(API_ADD_PARTITIONS_TO_TXN, &request, &response);
}

static void offsets_are_awaited_until_their_partition_is_verified(void **state)
{
    struct producer producer = begin_producer();
    assert_int_equal(need(), WAKEUP_NONE);
    for (int i = 0; i < 2; i++) {
        add_offsets(producer);
        assert_int_equal(add_partitions(producer, 1), KAFKA_ERROR_NONE);
        verify(producer, spread.name);
        verify((struct producer){.id = producer.id + 1}, SLICE_LITERAL(CONTROLLER_GROUP_TOPIC));
        assert_int_equal(need(), WAKEUP_NOW);
        verify(producer, SLICE_LITERAL(CONTROLLER_GROUP_TOPIC));
        assert_int_equal(need(), WAKEUP_NONE);
    }
}

static void offsets_are_not_awaited_after_an_abort(void **state)
{
    struct producer producer = begin_producer();
    add_offsets(producer);
    assert_int_equal(end_transaction(producer, false), KAFKA_ERROR_NONE);
    assert_int_equal(need(), WAKEUP_NONE);
}

static void the_wakeup_waits_for_a_group_coordinator(void **state)
{
    add_offsets(begin_producer());
    lead(CONTROLLER_GROUP_TOPIC, 0, -1);
    assert_int_equal(need(), WAKEUP_LATER);
    lead(CONTROLLER_GROUP_TOPIC, 0, FAR);
    assert_int_equal(need(), WAKEUP_NOW);
}

static void a_former_coordinator_assumes_that_offsets_are_awaited(void **state)
{
    add_offsets(begin_producer());
    lead(CONTROLLER_TRANSACTION_TOPIC, 0, FAR);
    assert_int_equal(need(), WAKEUP_NOW);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(offsets_are_awaited_until_their_partition_is_verified),
        TEST(offsets_are_not_awaited_after_an_abort),
        TEST(the_wakeup_waits_for_a_group_coordinator),
        TEST(a_former_coordinator_assumes_that_offsets_are_awaited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
