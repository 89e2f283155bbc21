/* Goal: requests to a node are told once, whatever becomes of its connection, and the next one connects anew.
 * Method: a simulated broker, which stops, starts and is looked for at wrong addresses. */
#include "core/peer/node_link.h"
#include "core/wire/messages.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"

struct question {
    struct node_call call;
    struct arena arena;
    struct describe_cluster_request request;
    struct describe_cluster_response response;
    int told;
};

static struct sim_broker host;
static struct node_link link;
static bool is_closed;

static void told(struct node_call *call)
{
    struct question *question = CONTAINER_OF(call, struct question, call);
    question->told++;
    if (call->err == ERR_OK)
        assert_int_equal(peer_decode(&call->got, &question->response), ERR_OK);
}

static void ask(struct question *question, int16_t api_key)
{
    *question = (struct question){
        .call = {.done = told, .api_key = api_key, .timeout_ms = 5000, .request = &question->request}};
    arena_init(&question->arena, test_mem(), 1 << 20);
    question->call.arena = &question->arena;
    WIRE_DEFAULTS(describe_cluster_request_schema, &question->request);
    node_link_request(&link, &question->call);
    assert_int_equal(question->told, 0);
}

static void finish(struct question *question, enum err expected)
{
    while (question->told == 0)
        sim_broker_turn(&host);
    assert_int_equal(question->told, 1);
    assert_int_equal(question->call.err, expected);
    arena_fini(&question->arena);
}

static void closed(struct node_link *closing)
{
    is_closed = true;
}

static int open_all(void **state)
{
    sim_broker_open(&host, 1, NULL, 0);
    node_link_init(&link, sim_broker_other_io(&host));
    link.client_id = SLICE_LITERAL("test");
    is_closed = false;
    return 0;
}

static int close_all(void **state)
{
    node_link_close(&link, closed);
    while (!is_closed)
        sim_broker_turn(&host);
    node_link_fini(&link);
    sim_broker_close(&host);
    return 0;
}

static void several_questions_share_a_connection(void **state)
{
    struct question questions[3];
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), 9092);
    for (int i = 0; i < 3; i++)
        ask(&questions[i], API_DESCRIBE_CLUSTER);
    for (int i = 0; i < 3; i++) {
        finish(&questions[i], ERR_OK);
        assert_int_equal(questions[i].response.brokers.count, 1);
    }
    assert_true(node_link_is_up(&link));
}

static void without_an_address_nobody_is_asked(void **state)
{
    struct question question;
    ask(&question, API_DESCRIBE_CLUSTER);
    finish(&question, ERR_NOT_FOUND);
}

static void an_api_that_is_not_served_is_an_answer_too(void **state)
{
    struct question question;
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), 9092);
    ask(&question, API_VOTE);
    finish(&question, ERR_UNSUPPORTED);
    ask(&question, API_DESCRIBE_CLUSTER);
    finish(&question, ERR_OK);
}

static void a_new_address_is_asked_what_waits(void **state)
{
    struct question question;
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), 9093);
    ask(&question, API_DESCRIBE_CLUSTER);
    sim_broker_turn(&host);
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), 9092);
    finish(&question, ERR_OK);
}

static void a_node_that_comes_back_is_connected_to_again(void **state)
{
    struct question question;
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), 9092);
    ask(&question, API_DESCRIBE_CLUSTER);
    finish(&question, ERR_OK);
    sim_broker_stop(&host);
    while (node_link_is_up(&link))
        sim_broker_turn(&host);
    sim_broker_boot(&host);
    while (!host.ready)
        sim_broker_turn(&host);
    ask(&question, API_DESCRIBE_CLUSTER);
    finish(&question, ERR_OK);
}

/* A machine that has lost power closes nothing. */
static void a_connection_does_not_outlive_the_process_that_it_was_made_to(void **state)
{
    struct question question;
    node_link_aim(&link, SLICE_LITERAL("10.0.0.1"), 9092);
    node_link_set_epoch(&link, 7);
    ask(&question, API_DESCRIBE_CLUSTER);
    finish(&question, ERR_OK);
    node_link_set_epoch(&link, 7);
    assert_true(node_link_is_up(&link));
    node_link_set_epoch(&link, 8);
    assert_false(node_link_is_up(&link));
    ask(&question, API_DESCRIBE_CLUSTER);
    finish(&question, ERR_OK);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, open_all, close_all)
    const struct CMUnitTest tests[] = {
        TEST(several_questions_share_a_connection),
        TEST(without_an_address_nobody_is_asked),
        TEST(an_api_that_is_not_served_is_an_answer_too),
        TEST(a_new_address_is_asked_what_waits),
        TEST(a_node_that_comes_back_is_connected_to_again),
        TEST(a_connection_does_not_outlive_the_process_that_it_was_made_to),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
