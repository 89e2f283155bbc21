/* A consumer in a rack (KIP-392): reads partition 0 from its beginning, and says each record's offset and value, and
 * each time it goes to another broker which one that is.
 *       usage: reader BOOTSTRAP TOPIC RACK, until SIGTERM */
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static volatile sig_atomic_t stopping;

static void on_signal(int number)
{
    (void)number;
    stopping = 1;
}

/* In the statistics a partition begins with `"partition":0,"broker":2,"leader":1`. */
static int on_statistics(rd_kafka_t *rk, char *json, size_t length, void *opaque)
{
    static long last = -1;
    static const char key[] = "\"broker\":";
    const char *partition = strstr(json, "\"partition\":0");
    const char *broker = partition == NULL ? NULL : strstr(partition, key);
    long from = broker == NULL ? -1 : strtol(broker + strlen(key), NULL, 10);
    if (from > 0 && from != last)
        printf("from %ld\n", last = from);
    fflush(stdout);
    return 0;
}

static rd_kafka_t *open_consumer(char **argv)
{
    char why[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    const char *const settings[][2] = {
        {"bootstrap.servers", argv[1]},  {"client.rack", argv[3]},          {"group.id", "reader"},
        {"enable.auto.commit", "false"}, {"statistics.interval.ms", "100"}, {"log_level", "0"}};
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (rd_kafka_conf_set(conf, settings[i][0], settings[i][1], why, sizeof why) != RD_KAFKA_CONF_OK)
            return NULL;
    rd_kafka_conf_set_stats_cb(conf, on_statistics);
    return rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof why);
}

int main(int argc, char **argv)
{
    rd_kafka_t *rk = argc == 4 ? open_consumer(argv) : NULL;
    if (rk == NULL)
        return 2;
    signal(SIGTERM, on_signal);
    rd_kafka_poll_set_consumer(rk);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, argv[2], 0)->offset = RD_KAFKA_OFFSET_BEGINNING;
    rd_kafka_assign(rk, list);
    while (!stopping) {
        rd_kafka_message_t *m = rd_kafka_consumer_poll(rk, 100);
        if (m != NULL && m->err == RD_KAFKA_RESP_ERR_NO_ERROR)
            printf("%lld %.*s\n", (long long)m->offset, (int)m->len, (const char *)m->payload);
        if (m != NULL)
            rd_kafka_message_destroy(m);
    }
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_consumer_close(rk);
    rd_kafka_destroy(rk);
    return 0;
}
