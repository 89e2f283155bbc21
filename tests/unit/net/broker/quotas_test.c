/* Goal: quotas limit the clients that they apply to, to the configured rate, on all shards together, and nobody else.
 * Method: a simulated broker with two data shards; requests come from a socket, and from inside under chosen names. */
#include "core/controller/recovery_offset.h"
#include "core/meta/quotas.h"
#include "net/broker/quota_metrics.h"
#include "tests/unit/net/handlers/pipeline_fixture.h"

#include <pthread.h>

#define DEFAULT "" /* as the name of an entity; NULL: the entity does not have that part */

static int64_t now_ms(void)
{
    return sim_now_ns(handler.host.sim) / 1000000;
}

/* value 0 removes the quota. Returns the error code. */
static int16_t alter(const char *const names[QUOTA_PART_COUNT], const char *key, double value)
{
    struct alter_client_quotas_request_entity parts[QUOTA_PART_COUNT];
    struct alter_client_quotas_request_op op = {.key = slice_from_string(key), .value = value, .remove = value == 0};
    struct alter_client_quotas_request_entry entry = {.entity = {parts, 0}, .ops = {&op, 1}};
    const struct alter_client_quotas_request request = {.entries = {&entry, 1}};
    for (int i = 0; i < QUOTA_PART_COUNT; i++)
        if (names[i] != NULL)
            parts[entry.entity.count++] = (struct alter_client_quotas_request_entity){
                .entity_type = slice_from_string(quota_entity_types[i]),
                .entity_name = slice_from_string(names[i][0] == '\0' ? NULL : names[i])};
    struct alter_client_quotas_response *response = fixture_call(API_ALTER_CLIENT_QUOTAS, 1, &request);
    assert_int_equal(response->entries.count, 1);
    return response->entries.items[0].error_code;
}

static void set(const char *user, const char *client_id, enum quota_kind kind, double value)
{
    assert_int_equal(alter((const char *const[]){user, client_id, NULL}, quota_keys[kind], value), KAFKA_ERROR_NONE);
}

static int16_t set_ip(const char *host, double value)
{
    return alter((const char *const[]){NULL, NULL, host}, "connection_creation_rate", value);
}

static struct slice batch_of(size_t bytes)
{
    return handler_batch(SLICE_LITERAL("k"), slice_of(arena_alloc(&handler.arena, bytes), bytes), NULL);
}

static struct produce_request *produce_request_of(size_t bytes)
{
    struct produce_request *request = fixture_request(API_PRODUCE, 13);
    request->transactional_id = SLICE_NULL;
    request->topic_data.count = 1;
    request->topic_data.items[0].partition_data.items[0].records.data = batch_of(bytes);
    return request;
}

static void *call_as(int shard, const char *user, const char *client_id, int16_t api_key, const void *request)
{
    fixture_start(shard, BROKER_LISTENER, api_key, wire_api_find(api_key)->highest, request);
    submission.internal.session.principal.name = slice_from_string(user);
    submission.internal.header.client_id = slice_from_string(client_id);
    sim_node_wake(handler.host.node);
    while (!submission.is_done)
        sim_broker_turn(&handler.host);
    fixture_wait_ms(1);
    return submission.response;
}

/* Returns the throttle time. */
static int32_t produce_as(int shard, const char *user, const char *client_id, size_t bytes)
{
    struct produce_response *response = call_as(shard, user, client_id, API_PRODUCE, produce_request_of(bytes));
    assert_int_equal(response->responses.items[0].partition_responses.items[0].error_code, KAFKA_ERROR_NONE);
    return response->throttle_time_ms;
}

static size_t account_count(void)
{
    return broker_control(handler.host.broker)->control->quotas.registry.accounts.count;
}

/* ---- which quota applies ----------------------------------------------------------------------------------------- */

static void the_most_specific_quota_applies(void **state)
{
    static const char *const levels[][2] = {{"alice", "app"},   {"alice", DEFAULT}, {"alice", NULL}, {DEFAULT, "app"},
                                            {DEFAULT, DEFAULT}, {DEFAULT, NULL},    {NULL, "app"},   {NULL, DEFAULT}};
    for (size_t i = 0; i < COUNT_OF(levels); i++)
        set(levels[i][0], levels[i][1], QUOTA_PRODUCE, 1000 + (double)i);
    set("alice", "app", QUOTA_FETCH, 7); /* an entity without a limit of this kind is passed over */
    set("bob", "other", QUOTA_PRODUCE, 7);
    for (size_t i = 0; i < COUNT_OF(levels); i++) {
        const struct quota_rule *rule =
            quota_rule_for(image_quotas(fixture_image()), QUOTA_PRODUCE, SLICE_LITERAL("alice"), SLICE_LITERAL("app"));
        assert_int_equal((int)rule->limits[QUOTA_PRODUCE], 1000 + i);
        set(levels[i][0], levels[i][1], QUOTA_PRODUCE, 0);
    }
    assert_int_equal(produce_as(0, "alice", "app", 100000), 0);
}

static void a_users_clients_share_its_quota_on_all_shards(void **state)
{
    set("alice", NULL, QUOTA_PRODUCE, 10000);
    assert_int_equal(produce_as(1, "alice", "b", 10), 0);
    assert_int_equal(produce_as(0, "alice", "a", 90000), 0);
    assert_in_range(produce_as(1, "alice", "b", 210000), 19500, 20100);
    assert_in_range(produce_as(0, "alice", "c", 10), 19500, 20100);
    assert_int_equal(produce_as(0, "bob", "a", 300000), 0);
    assert_int_equal(account_count(), 1);
    fixture_wait_ms(11000);
    assert_int_equal(produce_as(1, "alice", "a", 90000), 0);
}

static void a_default_gives_each_client_its_own_account(void **state)
{
    set(NULL, DEFAULT, QUOTA_PRODUCE, 10000);
    assert_in_range(produce_as(0, "alice", "a", 300000), 19500, 20100);
    assert_in_range(produce_as(0, "bob", "a", 10), 19500, 20100);
    assert_int_equal(produce_as(0, "alice", "b", 90000), 0);
    set(NULL, "a", QUOTA_PRODUCE, 20000); /* a new limit keeps what was used */
    assert_in_range(produce_as(0, "alice", "a", 10), 4000, 5100);
}

static void nothing_remains_when_the_last_quota_is_removed(void **state)
{
    assert_true(handler.host.broker->hooks.throttle == NULL);
    set(DEFAULT, NULL, QUOTA_PRODUCE, 1);
    assert_true(produce_as(1, "alice", "a", 1000) > 0 && account_count() == 1);
    set(DEFAULT, NULL, QUOTA_PRODUCE, 0);
    fixture_wait_ms(10);
    assert_true(handler.host.broker->hooks.throttle == NULL && account_count() == 0);
    assert_int_equal(produce_as(1, "alice", "a", 1000), 0);
}

static void ever_new_client_ids_take_bounded_memory(void **state)
{
    enum { ID_BYTES = 32000, CLIENTS = 400 };
    char *id = arena_alloc(&handler.arena, ID_BYTES + 1);
    memset(id, 'x', ID_BYTES);
    set(NULL, DEFAULT, QUOTA_REQUEST, 50);
    for (int i = 0; i < CLIENTS; i++) {
        memcpy(id, arena_printf(&handler.arena, "%04d", i), 4);
        call_as(0, "alice", id, API_DESCRIBE_CLUSTER, fixture_request(API_DESCRIBE_CLUSTER, 0));
    }
    assert_in_range(account_count(), QUOTA_CACHE_BYTES / ID_BYTES - 10, QUOTA_CACHE_BYTES / ID_BYTES + 3);
}

static void quotas_survive_a_restart(void **state)
{
    set("alice", NULL, QUOTA_PRODUCE, 10000);
    client_close(&handler.client);
    sim_broker_stop(&handler.host);
    sim_broker_boot(&handler.host);
    while (!handler.host.ready)
        sim_broker_turn(&handler.host);
    handler_connect();
    fixture_wait_ms(1000); /* until it leads its partitions again */
    assert_in_range(produce_as(0, "alice", "a", 300000), 19500, 20100);
}

/* ---- rates ------------------------------------------------------------------------------------------------------- */

/* The client ignores the throttle times and keeps its pipeline full. */
static void a_producer_gets_its_rate_and_delays_nobody_else(void **state)
{
    enum { RATE = 20000, BYTES = 4000, SECONDS = 330, IN_FLIGHT = 8 };
    struct produce_request *request = produce_request_of(BYTES);
    int64_t begun_ms = now_ms(), total = 0;
    set(NULL, "ringmain", QUOTA_PRODUCE, RATE);
    for (int waiting = 0; now_ms() - begun_ms < SECONDS * 1000; waiting--, total += BYTES) {
        struct produce_response response;
        for (; waiting < IN_FLIGHT; waiting++)
            assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_PRODUCE, request), ERR_OK);
        assert_int_equal(client_receive(&handler.client, CLIENT_ANY_BROKER, &response, &handler.arena), ERR_OK);
        if (response.throttle_time_ms < 1000)
            continue;
        int64_t before_ms = now_ms();
        assert_int_equal(produce_as(total / BYTES % 2, "bob", "other", 10), 0);
        assert_in_range(now_ms() - before_ms, 0, 200);
    }
    assert_in_range(total / SECONDS, RATE * 95 / 100, RATE * 105 / 100);
}

static void a_pipeline_stops_at_the_first_request_over_the_quota(void **state)
{
    struct produce_request *request = produce_request_of(30000);
    set(NULL, "ringmain", QUOTA_PRODUCE, 1000);
    for (int i = 0; i < 4; i++)
        assert_int_equal(client_send(&handler.client, CLIENT_ANY_BROKER, API_PRODUCE, request), ERR_OK);
    sim_node_wake(handler.host.other);
    fixture_wait_ms(15000);
    struct fetch_request fetch;
    handler_fetch_request(&topics[0], 0, 0, 0, &fetch);
    struct fetch_response *response = call_as(0, "bob", "other", API_FETCH, &fetch);
    assert_int_equal(response->responses.items[0].partitions.items[0].high_watermark, 1);
}

static void a_muted_connection_does_not_outlive_its_client_for_long(void **state)
{
    const struct conn_gate *gate = &broker_control(handler.host.broker)->control->gate;
    set(NULL, "ringmain", QUOTA_PRODUCE, 1);
    handler_produce(&topics[0], 0, batch_of(100000), 1);
    fixture_wait_ms(700000);
    assert_int_equal(gate->count, 1);
    client_close(&handler.client);
    sim_node_wake(handler.host.other);
    fixture_wait_ms(60000);
    assert_int_equal(gate->count, 0);
    handler_connect();
}

/* Fetches in a session until `end`, checks that no record is skipped, and returns the number of empty responses. */
static int consume(int64_t end, int32_t max_bytes)
{
    struct fetch_request request;
    int throttled_count = 0;
    handler_fetch_request(&topics[0], 0, 0, 100, &request);
    request.session_epoch = 0;
    request.topics.items[0].partitions.items[0].partition_max_bytes = max_bytes;
    for (int64_t *offset = &request.topics.items[0].partitions.items[0].fetch_offset; *offset < end;) {
        struct fetch_response response;
        struct batch_header header;
        handler_ask(API_FETCH, &request, &response);
        assert_int_equal(response.error_code, KAFKA_ERROR_NONE);
        assert_true(request.session_id == 0 || response.session_id == request.session_id);
        request.session_id = response.session_id;
        request.session_epoch += response.session_id != 0;
        throttled_count += response.responses.count == 0;
        assert_true(response.responses.count > 0 || response.throttle_time_ms > 0);
        struct slice left =
            response.responses.count == 0 ? SLICE_NULL : response.responses.items[0].partitions.items[0].records.data;
        while (batch_read_header(left.data, left.length, &header) == ERR_OK && header.size <= left.length) {
            assert_int_equal(header.base_offset, (*offset)++);
            left = slice_of(left.data + header.size, left.length - header.size);
        }
    }
    return throttled_count;
}

static void a_throttled_consumer_gets_empty_responses_and_its_rate(void **state)
{
    enum { RATE = 10000, BYTES = 10000, COUNT = 200 };
    size_t batch_bytes = batch_of(BYTES).length;
    for (int i = 0; i < COUNT; i++)
        handler_produce(&topics[0], 0, batch_of(BYTES), 1);
    set(NULL, "ringmain", QUOTA_FETCH, RATE);
    int64_t begun_ms = now_ms();
    assert_true(consume(COUNT, (int32_t)batch_bytes) > 0);
    assert_in_range(now_ms() - begun_ms, (COUNT - 11) * 1000, COUNT * 1100);
}

static void a_batch_larger_than_the_window_is_still_delivered(void **state)
{
    for (int i = 0; i < 3; i++)
        handler_produce(&topics[0], 0, batch_of(20000), 1);
    set(NULL, "ringmain", QUOTA_FETCH, 1000);
    int64_t begun_ms = now_ms();
    consume(3, 1 << 20);
    assert_in_range(now_ms() - begun_ms, 20000, 90000);
}

static void an_idle_consumer_does_not_hold_back_a_large_batch_of_its_user(void **state)
{
    struct fetch_request at_end, at_start;
    handler_produce(&topics[0], 0, batch_of(20000), -1);
    set(DEFAULT, NULL, QUOTA_FETCH, 1000);
    handler_fetch_request(&topics[0], 0, 1, 0, &at_end);
    handler_fetch_request(&topics[0], 0, 0, 0, &at_start);
    call_as(0, "alice", "idle", API_FETCH, &at_end);
    struct fetch_response *response = call_as(0, "alice", "busy", API_FETCH, &at_start);
    assert_true(response->responses.count == 1 && response->throttle_time_ms > 0);
    response = call_as(0, "alice", "busy", API_FETCH, &at_start);
    assert_int_equal(response->responses.count, 0);
}

static void a_consumer_with_a_backlog_gets_what_the_others_of_its_user_leave(void **state)
{
    enum { RATE = 10000, BYTES = 2000, COUNT = 60, SECONDS = 55 };
    struct fetch_request steady, behind;
    size_t total = 0;
    for (int i = 0; i < COUNT; i++)
        handler_produce(&topics[0], 0, batch_of(BYTES), -1);
    set(DEFAULT, NULL, QUOTA_FETCH, RATE);
    handler_fetch_request(&topics[0], 0, COUNT - 1, 0, &steady);
    handler_fetch_request(&topics[0], 0, 0, 0, &behind);
    for (int second = -10; second < SECONDS; second++, fixture_wait_ms(1000)) {
        call_as(0, "alice", "steady", API_FETCH, &steady);
        struct fetch_response *response = second < 0 ? NULL : call_as(0, "alice", "behind", API_FETCH, &behind);
        if (response != NULL && response->responses.count > 0)
            total += response->responses.items[0].partitions.items[0].records.data.length;
    }
    assert_in_range(total / SECONDS, RATE * 6 / 10, RATE);
}

static void a_follower_is_not_throttled(void **state)
{
    struct fetch_request request;
    set(DEFAULT, NULL, QUOTA_FETCH, 1);
    handler_fetch_request(&topics[0], 0, 0, 0, &request);
    request.replica_id = request.replica_state.replica_id = 2;
    struct fetch_response *response = call_as(0, "broker", "replica", API_FETCH, &request);
    assert_true(response->throttle_time_ms == 0 && response->responses.count == 1 && account_count() == 0);
}

static void the_console_and_the_registry_of_a_node_are_not_throttled(void **state)
{
    struct fetch_request request;
    struct fetch_response *response;
    for (int i = 0; i < 3; i++)
        handler_produce(&topics[0], 0, batch_of(20000), -1);
    set(DEFAULT, NULL, QUOTA_FETCH, 1);
    handler_fetch_request(&topics[0], 0, 0, 0, &request);
    fixture_start(0, BROKER_LISTENER, API_FETCH, wire_api_find(API_FETCH)->highest, &request);
    submission.internal.is_brokers_own = true;
    response = fixture_finish();
    assert_true(response->throttle_time_ms == 0 && account_count() == 0);
    assert_in_range(response->responses.items[0].partitions.items[0].records.data.length, 60000, 70000);
    response = call_as(0, "node", "ringmain-monitor", API_FETCH, &request);
    assert_true(response->throttle_time_ms == 0 && account_count() == 0);
    response = call_as(0, "node", "ringmain-registry", API_FETCH, &request);
    assert_true(response->throttle_time_ms == 0 && account_count() == 0);
    response = call_as(0, "node", "ringmain-rest", API_FETCH, &request);
    assert_true(response->throttle_time_ms > 0);
}

static void the_query_of_a_leader_recovery_passes_an_exhausted_quota(void **state)
{
    struct fetch_request request;
    handler_produce(&topics[0], 0, batch_of(20000), -1);
    set(DEFAULT, NULL, QUOTA_FETCH, 1);
    handler_fetch_request(&topics[0], 0, 0, 0, &request);
    call_as(0, "ANONYMOUS", "app", API_FETCH, &request);
    struct fetch_response *response = call_as(0, "ANONYMOUS", "app", API_FETCH, &request);
    assert_true(response->throttle_time_ms > 0 && response->responses.count == 0);
    handler_fetch_request(&topics[0], 0, RECOVERY_FETCH_OFFSET, 0, &request);
    response = call_as(0, "ANONYMOUS", "1", API_FETCH, &request);
    assert_true(response->throttle_time_ms == 0 && response->responses.count == 1);
}

/* Simulated handlers take no time, so the test adds it to the account. */
static void request_time_throttles_for_at_most_one_sample(void **state)
{
    struct fetch_request fetch;
    set("carol", NULL, QUOTA_REQUEST, 1);
    assert_int_equal(produce_as(0, "carol", "a", 10), 0);
    struct map *accounts = &broker_control(handler.host.broker)->control->quotas.registry.accounts;
    MAP_EACH (i, accounts)
        quota_rate_add(&((struct quota_account *)accounts->entries[i].value)->rate, sim_now_ns(handler.host.sim),
                       500000000);
    assert_int_equal(produce_as(0, "carol", "a", 10), 1000);
    handler_fetch_request(&topics[0], 0, 0, 0, &fetch);
    struct fetch_response *response = call_as(0, "carol", "a", API_FETCH, &fetch);
    assert_true(response->throttle_time_ms == 1000 && response->responses.count == 0);
    assert_int_equal(produce_as(0, "bob", "a", 10), 0);
    fixture_wait_ms(11000);
    assert_int_equal(produce_as(0, "carol", "a", 10), 0);
}

/* ---- mutations and connections ----------------------------------------------------------------------------------- */

static struct create_topics_response *create(int16_t version, const char *name, int32_t partitions)
{
    struct create_topics_request_creatable_topic topic = {
        .name = slice_from_string(name), .num_partitions = partitions, .replication_factor = 1};
    const struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 1000};
    return fixture_call(API_CREATE_TOPICS, version, &request);
}

static void an_overdrawn_mutation_quota_refuses_new_clients_and_throttles_old_ones(void **state)
{
    struct delete_topics_request_delete_topic_state named = {.name = SLICE_LITERAL("first")};
    const struct delete_topics_request deletion = {.topics = {&named, 1}, .timeout_ms = 1000};
    set("alice", NULL, QUOTA_MUTATION, 0.5); /* a bucket of 5.5 */
    struct create_topics_response *response = create(7, "first", 8);
    assert_true(response->topics.items[0].error_code == KAFKA_ERROR_NONE && response->throttle_time_ms == 0);
    response = create(7, "second", 1);
    assert_int_equal(response->topics.items[0].error_code, KAFKA_ERROR_THROTTLING_QUOTA_EXCEEDED);
    assert_in_range(response->throttle_time_ms, 4000, 5000);
    assert_null(image_topic_by_name(fixture_image(), SLICE_LITERAL("second")));
    struct delete_topics_response *deleted = fixture_call(API_DELETE_TOPICS, 6, &deletion);
    assert_int_equal(deleted->responses.items[0].error_code, KAFKA_ERROR_THROTTLING_QUOTA_EXCEEDED);
    response = create(5, "old", 1);
    assert_int_equal(response->topics.items[0].error_code, KAFKA_ERROR_NONE);
    assert_in_range(response->throttle_time_ms, 6000, 7000);
    handler_topic("by-another-user", 3, NULL);
    fixture_wait_ms(7000);
    assert_int_equal(create(7, "second", 1)->topics.items[0].error_code, KAFKA_ERROR_NONE);
}

static void automatic_creation_counts_as_mutations(void **state)
{
    const struct slice names[] = {SLICE_LITERAL("a"), SLICE_LITERAL("b"), SLICE_LITERAL("c")};
    struct metadata_response response;
    set(NULL, "ringmain", QUOTA_MUTATION, 0.1); /* a bucket of 1.1 */
    assert_int_equal(client_metadata(&handler.client, names, 3, true, &response, &handler.arena), ERR_OK);
    assert_true(image_topic_by_name(fixture_image(), names[1]) != NULL &&
                image_topic_by_name(fixture_image(), names[2]) == NULL);
    fixture_wait_ms(10000);
    assert_int_equal(client_metadata(&handler.client, names, 3, true, &response, &handler.arena), ERR_OK);
    assert_non_null(image_topic_by_name(fixture_image(), names[2]));
}

static int count_accepted(int attempts)
{
    int count = 0;
    for (int i = 0; i < attempts; i++) {
        client_close(&handler.client);
        handler_connect();
        if (client_version(&handler.client, CLIENT_ANY_BROKER, API_METADATA) == CLIENT_NOT_THERE)
            break;
        count++;
    }
    return count;
}

static void connections_above_the_rate_of_an_address_are_closed(void **state)
{
    assert_int_equal(set_ip(DEFAULT, 2), KAFKA_ERROR_NONE);
    assert_in_range(count_accepted(100), 20, 22);
    fixture_wait_ms(12000);
    assert_int_equal(count_accepted(15), 15);
    assert_int_equal(set_ip("10.0.0.2", 1000), KAFKA_ERROR_NONE);
    assert_int_equal(count_accepted(40), 40);
    assert_int_equal(set_ip("nobody.invalid", 1), KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(set_ip("10.0.0.2:1,10.0.0.3", 1), KAFKA_ERROR_INVALID_REQUEST);
}

/* ---- metrics and threads ----------------------------------------------------------------------------------------- */

static void metrics_name_the_client_as_text(void **state)
{
    struct quota_metrics metrics;
    char text[8192] = "";
    set(DEFAULT, DEFAULT, QUOTA_PRODUCE, 10000);
    produce_as(0, "alice", "a\"\\\n", 300000);
    quota_metrics_copy(&metrics, broker_control(handler.host.broker)->control, &handler.arena, sizeof text);
    assert_int_equal(quota_metrics_text(&metrics, text, 10), quota_metrics_text(&metrics, text, sizeof text - 1));
    assert_non_null(strstr(text, "\nringmain_quota_throttled_total{quota=\"producer_byte_rate\",user=\"alice\",client_"
                                 "id=\"a\\\"\\\\\\n\"} 1\n"));
    assert_non_null(strstr(text, "\nkafka_server_quota_byte_rate{resource=\"Produce\",user=\"alice\",clientId="));
}

enum { ADDERS = 4, ADDS = 50000 };

static void *add_many(void *rate)
{
    for (int i = 0; i < ADDS; i++)
        quota_rate_add(rate, 1100 + i / 10, 3);
    return NULL;
}

static void threads_lose_no_amount_while_samples_are_reused(void **state)
{
    _Atomic(uint64_t) samples[51] = {0};
    struct quota_rate rate = {.sample_ns = 100, .count = COUNT_OF(samples), .samples = samples};
    pthread_t threads[ADDERS];
    for (int64_t now_ns = 0; now_ns < 1000; now_ns++)
        quota_rate_add(&rate, now_ns, 1000); /* these leave the window */
    for (int i = 0; i < ADDERS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, add_many, &rate), 0);
    for (int i = 0; i < ADDERS; i++)
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    assert_int_equal(quota_rate_sum(&rate, 6099), ADDERS * ADDS * 3);
    assert_int_equal(quota_rate_sum(&rate, 20000), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PIPELINE_TEST(the_most_specific_quota_applies),
        PIPELINE_TEST(a_users_clients_share_its_quota_on_all_shards),
        PIPELINE_TEST(a_default_gives_each_client_its_own_account),
        PIPELINE_TEST(nothing_remains_when_the_last_quota_is_removed),
        PIPELINE_TEST(ever_new_client_ids_take_bounded_memory),
        PIPELINE_TEST(quotas_survive_a_restart),
        PIPELINE_TEST(a_producer_gets_its_rate_and_delays_nobody_else),
        PIPELINE_TEST(a_pipeline_stops_at_the_first_request_over_the_quota),
        PIPELINE_TEST(a_muted_connection_does_not_outlive_its_client_for_long),
        PIPELINE_TEST(a_throttled_consumer_gets_empty_responses_and_its_rate),
        PIPELINE_TEST(a_batch_larger_than_the_window_is_still_delivered),
        PIPELINE_TEST(an_idle_consumer_does_not_hold_back_a_large_batch_of_its_user),
        PIPELINE_TEST(a_consumer_with_a_backlog_gets_what_the_others_of_its_user_leave),
        PIPELINE_TEST(a_follower_is_not_throttled),
        PIPELINE_TEST(the_query_of_a_leader_recovery_passes_an_exhausted_quota),
        PIPELINE_TEST(the_console_and_the_registry_of_a_node_are_not_throttled),
        PIPELINE_TEST(request_time_throttles_for_at_most_one_sample),
        PIPELINE_TEST(an_overdrawn_mutation_quota_refuses_new_clients_and_throttles_old_ones),
        PIPELINE_TEST(automatic_creation_counts_as_mutations),
        PIPELINE_TEST(connections_above_the_rate_of_an_address_are_closed),
        PIPELINE_TEST(metrics_name_the_client_as_text),
        cmocka_unit_test(threads_lose_no_amount_while_samples_are_reused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
