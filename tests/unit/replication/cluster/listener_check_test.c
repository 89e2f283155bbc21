/* The rounds of a node's check of its listeners, beside each kind of peer. This node has the id 1. */
#include "replication/cluster/listener_check.h"

#include "core/wire/error.h"
#include "io/base/duration.h"
#include "io/base/page.h"
#include "tests/support/marks.h"
#include "tests/support/test.h"

#define DENIED    "ClusterAction is denied; check super.users and the nodes' principal"
#define THIS_NODE "this broker at 10.0.0.1:9092"

enum { OWN_ID = 1, NODES_MAX = 5 };

/* What a query to a node gives. The texts are literals, because released nodes send them. */
struct peer {
    enum err err;
    int16_t error;
    const char *message, *report;
    bool lists_brokers, has_connected;
    const struct peer *of_voter; /* if it differs for the controller listener */
};

static const struct peer current = {.report = "allowed"};
static const struct peer release_0_7 = {.error = KAFKA_ERROR_NONE};
static const struct peer release_0_6 = {.error = KAFKA_ERROR_INVALID_REQUEST};
static const struct peer kafka_broker = {.lists_brokers = true};
static const struct peer silent = {.err = ERR_TIMEOUT};
static const struct peer denying = {.error = KAFKA_ERROR_CLUSTER_AUTHORIZATION_FAILED};
static const struct peer admitting = {.error = KAFKA_ERROR_NONE}; /* this node, of its own attempt */

static struct peer failing_with(const char *message)
{
    return (struct peer){.error = KAFKA_ERROR_BROKER_NOT_AVAILABLE, .message = message};
}

static struct {
    struct broker_config config;
    struct config_listener listener;
    struct image_endpoint endpoint;
    struct image_broker brokers[NODES_MAX];
    struct image image;
    struct listener_check_facts facts;
    struct peer nodes[NODES_MAX + 1]; /* by id */
    struct listener_check check;
    char steps[64]; /* of the last round: each node's id, and b or c for the listener */
} world;

/* A broker with the PLAINTEXT protocol, among `count` brokers of this release. */
static void start(int32_t count)
{
    memset(&world, 0, sizeof world);
    world.config.is_broker = true;
    world.config.inter_broker_listener_name = "INTERNAL";
    world.listener.security = CONFIG_PLAINTEXT;
    world.config.listeners_parsed = &world.listener;
    world.endpoint = (struct image_endpoint){.name = "INTERNAL", .host = "10.0.0.1", .port = 9092};
    for (int32_t id = 1; id <= count; id++) {
        world.brokers[id - 1] = (struct image_broker){.id = id, .endpoints = &world.endpoint, .endpoint_count = 1};
        world.nodes[id] = id == OWN_ID ? admitting : current;
    }
    world.image =
        (struct image){.node_id = OWN_ID, .brokers = world.brokers, .broker_count = count, .config = &world.config};
    world.facts = (struct listener_check_facts){&world.image, .active_controller_id = 2, .now_ns = NS_PER_SECOND};
    listener_check_init(&world.check, &world.facts);
    marks_reset();
}

static void start_secured(int32_t count)
{
    start(count);
    world.config.has_authorizer = true;
    listener_check_init(&world.check, &world.facts);
}

static void start_controller(struct peer active)
{
    start(3);
    world.config.is_broker = false;
    world.config.is_controller = true;
    world.nodes[2] = active;
}

static void respond(const struct peer *peer)
{
    struct describe_cluster_response response = {
        .error_code = peer->error,
        .error_message = peer->message == NULL ? SLICE_NULL : slice_from_string(peer->message),
        .ringmain_report = peer->report == NULL ? SLICE_NULL : slice_from_string(peer->report),
        .brokers.count = peer->lists_brokers};
    struct listener_check_result result = {peer->err, peer->err == ERR_OK ? &response : NULL, peer->has_connected};
    listener_check_take(&world.check, &world.facts, &result);
}

static const char *run_round(void)
{
    struct page steps = {.text = world.steps, .capacity = sizeof world.steps};
    world.steps[0] = '\0';
    listener_check_begin(&world.check, &world.facts);
    while (listener_check_next(&world.check, &world.facts)) {
        struct listener_check_step step = world.check.step;
        const struct peer *peer = &world.nodes[step.node_id];
        page_add(&steps, "%s%d%c", steps.length > 0 ? " " : "", step.node_id, step.is_of_voter ? 'c' : 'b');
        respond(step.is_of_voter && peer->of_voter != NULL ? peer->of_voter : peer);
    }
    return world.steps;
}

/* As /in-sync does. */
static const char *ask_after(int ms)
{
    world.facts.now_ns += ms * NS_PER_MS;
    world.check.has_callers = true;
    return run_round();
}

static void repeat(void)
{
    assert_true(listener_check_pause_ms(&world.check) > 0);
    world.facts.now_ns += listener_check_pause_ms(&world.check) * NS_PER_MS;
    run_round();
}

static void assert_passes(const char *steps)
{
    assert_string_equal(ask_after(0), steps);
    assert_string_equal(world.check.reasons, "");
    assert_true(world.check.is_confirmed);
    assert_false(world.check.is_unreachable);
    assert_int_equal(listener_check_pause_ms(&world.check), 0);
}

static void assert_is_reported_after_one_repetition(void)
{
    ask_after(0);
    assert_false(world.check.is_unreachable);
    assert_int_equal(listener_check_pause_ms(&world.check), 2000);
    repeat();
    assert_true(world.check.is_unreachable);
}

/* For longer than replica.lag.time.max.ms. */
static void assert_fails_without_a_report(void)
{
    for (int i = 0; i < 60; i++) {
        ask_after(1000);
        assert_string_not_equal(world.check.reasons, "");
        assert_false(world.check.is_unreachable);
    }
}

/* ---- each kind of peer ------------------------------------------------------------------------------------------- */

static void each_unfenced_broker_of_this_release_is_asked_about_each_role(void **state)
{
    start(4);
    world.brokers[2].fenced = true;
    assert_passes("2b 4b");
    start(3);
    world.config.is_controller = true;
    assert_passes("2b 2c 3b 3c");
}

static void beside_release_0_7_the_node_tests_the_permission_itself(void **state)
{
    start(3);
    world.config.is_controller = true;
    world.nodes[2] = world.nodes[3] = release_0_7;
    world.nodes[OWN_ID] = denying;
    assert_is_reported_after_one_repetition();
    assert_string_equal(world.check.reasons,
                        "unreachable: broker 1 itself does not reach " THIS_NODE ": " DENIED "\n"
                        "unreachable: broker 1 itself does not reach this node's controller listener: " DENIED "\n");
    world.nodes[OWN_ID] = (struct peer){.err = ERR_REFUSED}; /* by a NAT */
    assert_passes("2b 3b 1b 1c");
}

static void beside_earlier_releases_and_kafka_the_node_connects_to_itself(void **state)
{
    const struct peer kinds[] = {release_0_6, kafka_broker, {.err = ERR_UNSUPPORTED}};
    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        start(3);
        world.nodes[2] = world.nodes[3] = kinds[i];
        world.nodes[OWN_ID] = (struct peer){.err = ERR_REFUSED};
        assert_fails_without_a_report();
        world.nodes[OWN_ID] = (struct peer){.err = ERR_TLS};
        assert_is_reported_after_one_repetition();
        world.nodes[OWN_ID] = admitting;
        assert_passes("2b 3b 1b");
    }
}

static void one_confirmation_makes_the_own_attempt_unnecessary(void **state)
{
    start(3);
    world.nodes[2] = kafka_broker;
    world.nodes[OWN_ID] = denying; /* the ACLs name the other brokers' addresses */
    assert_passes("2b 3b");
}

static void a_name_waits_for_dns_caches_unless_kafka_has_connected(void **state)
{
    start(2);
    world.endpoint.host = "pod-1";
    world.nodes[2] = kafka_broker;
    ask_after(29999);
    assert_string_equal(world.check.reasons, "unreachable: broker 2 cannot confirm that it reaches this broker at "
                                             "pod-1:9092: the check waits until DNS caches have expired\n");
    world.facts.now_ns += NS_PER_MS;
    assert_passes("2b 1b");

    start(2);
    world.endpoint.host = "pod-1";
    world.nodes[2] = kafka_broker;
    world.nodes[2].has_connected = true;
    assert_passes("2b 1b");
}

static void a_controller_asks_the_active_one_or_else_itself(void **state)
{
    start_controller(current);
    assert_passes("2c");
    const struct peer of_kafka[] = {
        {.error = KAFKA_ERROR_MISMATCHED_ENDPOINT_TYPE}, {.error = KAFKA_ERROR_UNSUPPORTED_VERSION}, denying};
    for (size_t i = 0; i < COUNT_OF(of_kafka); i++) {
        start_controller(of_kafka[i]);
        assert_passes("2c 1c");
    }
    start_controller(silent);
    assert_fails_without_a_report();
    assert_string_equal(world.check.reasons, "unreachable: controller 2 does not respond to this controller\n");
    world.facts.active_controller_id = OWN_ID;
    assert_string_equal(ask_after(0), "");
    assert_string_equal(world.check.reasons, "");
    assert_false(world.check.is_confirmed);
}

static void a_round_ends_after_two_silent_brokers(void **state)
{
    start(4);
    world.nodes[2] = world.nodes[3] = silent;
    assert_fails_without_a_report();
    assert_string_equal(world.steps, "2b 3b");
    assert_string_equal(world.check.reasons,
                        "unreachable: broker 2 does not respond to this broker, and is not fenced\n"
                        "unreachable: broker 3 does not respond to this broker, and is not fenced\n");
}

static void a_broker_that_refuses_this_node_proves_nothing_about_its_listener(void **state)
{
    start(2);
    world.nodes[2] = denying;
    assert_fails_without_a_report();
    assert_string_equal(world.check.reasons,
                        "unreachable: broker 2 refuses this node's requests: CLUSTER_AUTHORIZATION_FAILED\n");
}

static void a_broker_whose_peers_are_all_fenced_tries_its_own_listeners(void **state)
{
    start(2);
    world.config.is_controller = true;
    world.brokers[1].fenced = true;
    assert_string_equal(ask_after(0), "1b 1c");
    assert_string_equal(world.check.reasons, "");
    assert_false(world.check.is_confirmed);
    world.nodes[OWN_ID] = (struct peer){.err = ERR_AUTHENTICATION};
    assert_is_reported_after_one_repetition();
}

/* ---- the report in the heartbeats -------------------------------------------------------------------------------- */

static void a_broker_that_refuses_all_others_is_reported_until_one_succeeds(void **state)
{
    const char *causes[] = {DENIED,          "authentication failed",
                            "TLS failed",    "connection refused",
                            "not supported", "the address belongs to another node or cluster"};
    for (size_t i = 0; i < COUNT_OF(causes); i++) {
        start(3);
        world.nodes[2] = world.nodes[3] = failing_with(causes[i]);
        assert_is_reported_after_one_repetition();
        assert_non_null(strstr(world.check.reasons, causes[i]));
        world.nodes[2] = world.nodes[3] = silent;
        repeat();
        assert_true(world.check.is_unreachable);
        world.nodes[3] = current;
        repeat();
        assert_false(world.check.is_unreachable);
    }
}

static void an_attempt_without_a_response_is_never_reported(void **state)
{
    const char *causes[] = {"timed out",
                            "the peer does not acknowledge packets",
                            "no route to host",
                            "the name server does not respond",
                            "the host name does not resolve",
                            "connection reset by peer",
                            "the connection or object is closed",
                            "a cause of a later release",
                            NULL};
    for (size_t i = 0; i < COUNT_OF(causes); i++) {
        start_secured(3);
        world.nodes[2] = world.nodes[3] = failing_with(causes[i]);
        for (int round = 0; round < 3; round++) {
            repeat();
            assert_false(world.check.is_unreachable);
        }
        assert_fails_without_a_report();
        assert_mark_reached(listener_attempt_had_no_response);
    }
}

/* Broker 2 may be the one with the wrong truststore. */
static void a_silent_broker_may_be_the_one_that_reaches_this_one(void **state)
{
    const struct peer kinds[] = {silent, {.err = ERR_STALLED}, failing_with("timed out")};
    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        start(3);
        world.nodes[2] = failing_with("TLS failed");
        world.nodes[3] = kinds[i];
        assert_fails_without_a_report();
        assert_mark_reached(listener_refusal_beside_silence);
        world.brokers[2].fenced = true;
        assert_is_reported_after_one_repetition();
    }
}

static void a_broker_that_refuses_this_node_does_not_delay_the_report(void **state)
{
    start(3);
    world.nodes[2] = failing_with("TLS failed");
    world.nodes[3] = (struct peer){.err = ERR_TLS};
    assert_is_reported_after_one_repetition();
}

/* A listener opens a moment after its broker was unfenced. */
static void callers_do_not_hasten_the_report(void **state)
{
    start(3);
    world.nodes[2] = world.nodes[3] = failing_with("connection refused");
    for (int i = 0; i < 20; i++) {
        ask_after(100);
        assert_false(world.check.is_unreachable);
    }
    ask_after(100);
    assert_true(world.check.is_unreachable);
}

static void refusals_with_a_silence_between_them_do_not_add_up(void **state)
{
    start(2);
    world.nodes[2] = failing_with("connection refused");
    ask_after(0);
    world.nodes[2] = silent;
    repeat();
    assert_int_equal(listener_check_pause_ms(&world.check), 2000);
    world.nodes[2] = failing_with("connection refused");
    assert_is_reported_after_one_repetition();
}

static void a_pause_of_this_process_does_not_prolong_a_refusal(void **state)
{
    start(2);
    world.nodes[2] = failing_with("connection refused");
    ask_after(0);
    listener_check_begin(&world.check, &world.facts);
    assert_true(listener_check_next(&world.check, &world.facts));
    world.facts.now_ns += 5 * NS_PER_SECOND;
    respond(&world.nodes[2]);
    assert_false(listener_check_next(&world.check, &world.facts));
    assert_false(world.check.is_unreachable);
}

static void every_broker_is_asked_before_a_report(void **state)
{
    start(5);
    world.nodes[2] = world.nodes[3] = world.nodes[4] = failing_with("TLS failed");
    assert_fails_without_a_report();
    assert_string_equal(world.steps, "2b 3b 4b 5b");
}

static void a_refusal_on_the_controller_listener_is_not_reported(void **state)
{
    const struct peer refused = failing_with(DENIED);
    start(2);
    world.config.is_controller = true;
    world.nodes[2].of_voter = &refused;
    assert_fails_without_a_report();
    start_controller(refused);
    assert_fails_without_a_report();
}

static void only_a_secured_broker_checks_by_itself_until_one_has_reached_it(void **state)
{
    start(3);
    assert_int_equal(listener_check_pause_ms(&world.check), 0);
    start_secured(3);
    world.nodes[2] = world.nodes[3] = silent;
    const int pauses_ms[] = {2000, 4000, 8000, 16000, 32000, 64000, 64000};
    for (size_t i = 0; i < COUNT_OF(pauses_ms); i++) {
        assert_int_equal(listener_check_pause_ms(&world.check), pauses_ms[i]);
        repeat();
    }
    world.nodes[2] = world.nodes[3] = current;
    repeat();
    assert_int_equal(listener_check_pause_ms(&world.check), 0);
    assert_false(world.check.is_confirmed); /* the first caller gets a round of its own */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_unfenced_broker_of_this_release_is_asked_about_each_role),
        cmocka_unit_test(beside_release_0_7_the_node_tests_the_permission_itself),
        cmocka_unit_test(beside_earlier_releases_and_kafka_the_node_connects_to_itself),
        cmocka_unit_test(one_confirmation_makes_the_own_attempt_unnecessary),
        cmocka_unit_test(a_name_waits_for_dns_caches_unless_kafka_has_connected),
        cmocka_unit_test(a_controller_asks_the_active_one_or_else_itself),
        cmocka_unit_test(a_round_ends_after_two_silent_brokers),
        cmocka_unit_test(a_broker_that_refuses_this_node_proves_nothing_about_its_listener),
        cmocka_unit_test(a_broker_whose_peers_are_all_fenced_tries_its_own_listeners),
        cmocka_unit_test(a_broker_that_refuses_all_others_is_reported_until_one_succeeds),
        cmocka_unit_test(an_attempt_without_a_response_is_never_reported),
        cmocka_unit_test(a_silent_broker_may_be_the_one_that_reaches_this_one),
        cmocka_unit_test(a_broker_that_refuses_this_node_does_not_delay_the_report),
        cmocka_unit_test(callers_do_not_hasten_the_report),
        cmocka_unit_test(refusals_with_a_silence_between_them_do_not_add_up),
        cmocka_unit_test(a_pause_of_this_process_does_not_prolong_a_refusal),
        cmocka_unit_test(every_broker_is_asked_before_a_report),
        cmocka_unit_test(a_refusal_on_the_controller_listener_is_not_reported),
        cmocka_unit_test(only_a_secured_broker_checks_by_itself_until_one_has_reached_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
