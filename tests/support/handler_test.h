/* tests/support/handler_test.h -- for tests of handlers: one request on a whole simulated broker, and its answer.
 *
 *     static void a_topic_has_one_partition_at_least(void **state)
 *     {
 *         struct create_topics_request request; ...
 *         handler_ask(API_CREATE_TOPICS, &request, &response);
 *         assert_int_equal(response.topics.items[0].error_code, KAFKA_ERROR_INVALID_PARTITIONS);
 *     }
 *     HANDLER_TEST(a_topic_has_one_partition_at_least)     in main's list: each test has a new broker
 *
 * The broker has two data shards, and a client in a second node that asks in the newest version. Answers, and what is
 * made here, stay until the test ends.
 */
#ifndef RINGMAIN_TESTS_SUPPORT_HANDLER_TEST_H
#define RINGMAIN_TESTS_SUPPORT_HANDLER_TEST_H

#include "core/meta/record.h"
#include "core/wire/batch.h"
#include "core/wire/error.h"
#include "tests/support/client_pipeline.h"
#include "tests/support/sim_broker.h"
#include "tests/support/test.h"

typedef struct produce_response_partition_produce_response produced;
typedef struct fetch_response_partition_data fetched;

struct handler_test {
    struct sim_broker host;
    struct client client;
    struct arena arena;
};
extern struct handler_test handler;

#define HANDLER_TEST(test) cmocka_unit_test_setup_teardown(test, handler_open, handler_close)
int handler_open(void **state);
int handler_close(void **state);

void handler_connect(void); /* again, after client_close and another start of handler.host */

/* request and response: the API's structs. The second says ERR_CLOSED where the broker ends the connection instead. */
void handler_ask(int16_t api_key, const void *request, void *response);
enum err handler_try(int16_t api_key, const void *request, void *response);

/* A record of the cluster's metadata, as another controller might have written it; applied everywhere then. */
void handler_commit(const struct meta_record *record);

struct topic {
    struct slice name;
    struct uuid id;
};
/* setting: NULL or "key=value". */
struct topic handler_topic(const char *name, int partitions, const char *setting);
void handler_configure(const struct topic *topic, const char *key, const char *value);

/* One uncompressed batch; header: producer and attributes, or NULL. */
struct slice handler_batch(struct slice key, struct slice value, const struct batch_header *header);
struct slice handler_text(const char *value); /* the same with a key and that value */
/* One batch for one partition. */
produced *handler_produce(const struct topic *topic, int32_t index, struct slice batch, int16_t acks);
/* One partition, without a session. */
fetched *handler_fetch(const struct topic *topic, int32_t index, int64_t offset, int32_t max_wait_ms);
void handler_fetch_request(const struct topic *topic, int32_t index, int64_t offset, int32_t max_wait_ms,
                           struct fetch_request *request);

#endif
