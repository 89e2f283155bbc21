/* Goal: a sender leaves no item behind, and keeps no memory for brokers that have left the cluster.
 * Method: a sender on the control shard of a whole simulated broker; the other broker is a script. */
#include "core/sender/broker_sender.h"

#include "net/broker/control.h"
#include "tests/support/handler_test.h"
#include "tests/support/sim_far.h"

enum { FAR = 2, ITEMS = 3 };

static struct sim_far far;
static struct broker_sender sender;
static struct list items[ITEMS];
static int failing_builds, failed_count, sent_count;

static bool far_answer(struct sim_far *of, const struct sim_far_question *asked, void *response)
{
    return true;
}

static const void *build(struct broker_queue *queue)
{
    static const struct metadata_request request;
    list_push_back(&queue->sent, list_pop_front(&queue->waiting));
    return failing_builds-- > 0 ? NULL : &request;
}

static void responded(struct broker_queue *queue, enum err err)
{
    while (list_pop_front(&queue->sent) != NULL)
        (*(err == ERR_OK ? &sent_count : &failed_count))++;
}

static const struct image *image(void)
{
    return metadata_latest(broker_control(handler.host.broker)->control->metadata);
}

static void pass(void)
{
    sim_node_wake(handler.host.node);
    client_pause(&handler.client, 100);
}

static void register_far(void)
{
    struct register_broker_record_broker_endpoint endpoint = {
        .name = SLICE_LITERAL("PLAINTEXT"), .host = SLICE_LITERAL("10.0.0.2"), .port = 9092};
    struct meta_record record;
    meta_record_init(&record, META_REGISTER_BROKER);
    record.register_broker.broker_id = FAR;
    record.register_broker.broker_epoch = image()->offset + 1;
    record.register_broker.fenced = false;
    record.register_broker.end_points.items = &endpoint;
    record.register_broker.end_points.count = 1;
    handler_commit(&record);
}

static void add_all(void)
{
    for (int i = 0; i < ITEMS; i++)
        assert_true(broker_sender_add(&sender, image(), FAR, &items[i]));
    pass();
}

static int open_all(void **state)
{
    handler_open(state);
    far = (struct sim_far){.answer = far_answer};
    sim_far_open(&far, sim_broker_other_io(&handler.host), 9092);
    register_far();
    failing_builds = failed_count = sent_count = 0;
    sender = (struct broker_sender){.api_key = API_METADATA, .build = build, .responded = responded};
    broker_sender_init(&sender, broker_control(handler.host.broker)->io, 1, &handler.host.broker->to_brokers);
    return 0;
}

static int close_all(void **state)
{
    broker_sender_stop(&sender);
    pass();
    assert_true(broker_sender_is_idle(&sender));
    broker_sender_fini(&sender);
    int result = handler_close(state);
    sim_far_close(&far);
    return result;
}

static void items_behind_a_request_that_had_no_memory_are_sent(void **state)
{
    failing_builds = 1;
    add_all();
    assert_int_equal(failed_count, 1);
    assert_int_equal(sent_count, ITEMS - 1);
}

static void an_unregistered_broker_is_forgotten_and_may_return(void **state)
{
    struct meta_record record;
    add_all();
    meta_record_init(&record, META_UNREGISTER_BROKER);
    record.unregister_broker.broker_id = FAR;
    record.unregister_broker.broker_epoch = image_broker_by_id(image(), FAR)->epoch;
    handler_commit(&record);
    broker_sender_apply(&sender, image());
    pass();
    assert_true(list_empty(&sender._list));
    register_far();
    add_all();
    assert_int_equal(sent_count, 2 * ITEMS);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)
    const struct CMUnitTest tests[] = {
        TEST(items_behind_a_request_that_had_no_memory_are_sent),
        TEST(an_unregistered_broker_is_forgotten_and_may_return),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
