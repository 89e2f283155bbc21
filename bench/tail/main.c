/* The command line that tail.h describes. */
#include "bench/tail/tail.h"
#include "core/wire/api.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <unistd.h>

enum { PING_INTERVAL_US = 4000, CONSUMER_WAIT_MAX_MS = 60000, RECORD_MAX_BYTES = 1 << 18 };
enum { LIVE_BATCH_BYTES = 16384 }; /* the default batch.size */

static int tail_number(const char *text, int least, int most)
{
    char *end = NULL;
    long number = text == NULL ? 0 : strtol(text, &end, 10);
    if (end == text || *end != '\0' || number < least || number > most)
        load_fail("An argument is not a number from %d to %d", least, most);
    return (int)number;
}

static const struct tail_broker *tail_broker_at(struct tail_topic *topic, const char *host, int port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    if (inet_pton(AF_INET, host, &address.sin_addr) != 1)
        load_fail("%s is not an IPv4 address", host);
    for (int i = 0; i < topic->broker_count; i++)
        if (memcmp(&topic->brokers[i].address, &address, sizeof address) == 0)
            return &topic->brokers[i];
    if (topic->broker_count == TAIL_BROKERS_MAX)
        load_fail("There are more than %d leaders", TAIL_BROKERS_MAX);
    topic->brokers[topic->broker_count] = (struct tail_broker){topic, address};
    return &topic->brokers[topic->broker_count++];
}

static struct tail_topic *tail_parse_topic(const char *name, char **partitions, int count)
{
    static struct tail_topic topic;
    topic.name = slice_from_string(name);
    topic.partitions = load_alloc(sizeof *topic.partitions * (size_t)count);
    topic.partition_count = count;
    for (int i = 0; i < count; i++) {
        char *rest = partitions[i];
        const char *host = strsep(&rest, ":");
        topic.partitions[i].leader = tail_broker_at(&topic, host, tail_number(strsep(&rest, ":"), 1, UINT16_MAX));
        topic.partitions[i].next_offset = tail_number(rest, 0, INT32_MAX);
    }
    return &topic;
}

static _Noreturn void *tail_ping(void *broker)
{
    struct api_versions_request request;
    struct api_versions_response response;
    struct tail_link link;
    tail_link_open(&link, broker);
    WIRE_DEFAULTS(api_versions_request_schema, &request);
    for (;;) {
        usleep(PING_INTERVAL_US);
        int64_t due_ns = load_now_ns();
        tail_link_send(&link, API_VERSIONS, &api_versions_request_schema, 0, &request);
        tail_link_receive(&link, &api_versions_response_schema, 0, &response);
        tail_sample(TAIL_PING, due_ns);
    }
}

static void *tail_follow(void *broker)
{
    tail_consume(broker, INT64_MAX);
    return NULL;
}

static void tail_live(struct tail_topic *topic, const struct tail_load *load)
{
    int64_t producer_id = tail_producer_id(&topic->brokers[0]);
    tail_samples_begin();
    tail_watch_machine();
    for (int i = 0; i < topic->broker_count; i++) {
        tail_spawn(tail_follow, &topic->brokers[i]);
        tail_spawn(tail_ping, &topic->brokers[i]);
    }
    int64_t count = tail_produce(topic, load, producer_id);
    for (int waited_ms = 0; topic->consumed_count < count && waited_ms < CONSUMER_WAIT_MAX_MS; waited_ms++)
        usleep(1000);
    if (topic->consumed_count != count)
        load_fail("%lld records were acknowledged, but %lld consumed", (long long)count,
                  (long long)topic->consumed_count);
}

static struct tail_load tail_parse_paced(const char *rate, const char *record_bytes)
{
    int bytes = tail_number(record_bytes, sizeof(int64_t), RECORD_MAX_BYTES);
    return (struct tail_load){.rate = tail_number(rate, 1, INT32_MAX),
                              .record_bytes = bytes,
                              .batch_records = MAX(1, LIVE_BATCH_BYTES / bytes)};
}

int main(int argc, char **argv)
{
    if (argc > 5 && strcmp(argv[1], "live") == 0) {
        const struct tail_load load = tail_parse_paced(argv[3], argv[4]);
        tail_live(tail_parse_topic(argv[2], argv + 5, argc - 5), &load);
    } else if (argc > 6 && strcmp(argv[1], "fill") == 0) {
        const struct tail_topic *topic = tail_parse_topic(argv[2], argv + 6, argc - 6);
        const struct tail_load load = {.record_count = tail_number(argv[3], 1, INT32_MAX),
                                       .record_bytes = tail_number(argv[4], sizeof(int64_t), RECORD_MAX_BYTES),
                                       .batch_records = tail_number(argv[5], 1, INT16_MAX)};
        tail_produce(topic, &load, tail_producer_id(&topic->brokers[0]));
    } else if (argc > 4 && strcmp(argv[1], "read") == 0) {
        tail_consume(&tail_parse_topic(argv[2], argv + 4, argc - 4)->brokers[0], tail_number(argv[3], 1, INT32_MAX));
    } else if (argc == 5 && strcmp(argv[1], "bare") == 0) {
        const struct tail_load load = tail_parse_paced(argv[3], argv[4]);
        tail_write_bare(argv[2], &load);
    } else {
        load_fail("This program is for bench/run/tail_client.py; see bench/tail/tail.h");
    }
    tail_exit();
}
