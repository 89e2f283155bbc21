/* Goal: Apache Kafka's brokers find the share coordinator at any broker of a mixed cluster, also at this one. */
#include "tests/support/handler_test.h"

static const struct find_coordinator_response_coordinator *find_share_coordinator(const char *text)
{
    struct slice key = slice_from_string(text);
    struct find_coordinator_request request = {.key_type = 2, .coordinator_keys = {&key, 1}};
    struct find_coordinator_response response;
    handler_ask(API_FIND_COORDINATOR, &request, &response);
    assert_int_equal(response.coordinators.count, 1);
    return response.coordinators.items;
}

static int32_t find_share_partition_count(void)
{
    struct slice name = SLICE_LITERAL("__share_group_state");
    struct metadata_response metadata;
    assert_int_equal(client_metadata(&handler.client, &name, 1, false, &metadata, &handler.arena), ERR_OK);
    return metadata.topics.items[0].partitions.count;
}

static void only_a_valid_share_key_creates_the_state_topic_and_finds_its_leader(void **state)
{
    static const char *const invalid[] = {
        "", "g", "g:id:0", ":AAAAAAAAAAAAAAAAAAAAAg:0", "g:AAAAAAAAAAAAAAAAAAAAAg:", "g:AAAAAAAAAAAAAAAAAAAA!g:0"};
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        assert_int_equal(find_share_coordinator(invalid[i])->error_code, KAFKA_ERROR_INVALID_REQUEST);
    assert_int_equal(find_share_partition_count(), 0);
    assert_int_equal(find_share_coordinator("a:group:AAAAAAAAAAAAAAAAAAAAAg:12")->node_id, 1);
    assert_int_equal(find_share_partition_count(), 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HANDLER_TEST(only_a_valid_share_key_creates_the_state_topic_and_finds_its_leader)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
