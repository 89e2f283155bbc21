/* librdkafka with its defaults goes on where a group has committed: resume BOOTSTRAP TOPIC GROUP
 * Prints the first offset that it reads of partition 0, or the first error that the library gives up on. */
#include <librdkafka/rdkafka.h>
#include <stdio.h>

enum { WAIT_MS = 60000 };

int main(int argc, char **argv)
{
    char why[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    if (argc != 4 || rd_kafka_conf_set(conf, "bootstrap.servers", argv[1], why, sizeof(why)) != RD_KAFKA_CONF_OK ||
        rd_kafka_conf_set(conf, "group.id", argv[3], why, sizeof(why)) != RD_KAFKA_CONF_OK)
        return 2;
    rd_kafka_t *consumer = rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof(why));
    rd_kafka_topic_partition_list_t *partitions = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(partitions, argv[2], 0);
    if (consumer == NULL || rd_kafka_assign(consumer, partitions) != RD_KAFKA_RESP_ERR_NO_ERROR)
        return 2;
    const rd_kafka_message_t *message = rd_kafka_consumer_poll(consumer, WAIT_MS);
    if (message == NULL || message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        puts(message == NULL ? "nothing" : rd_kafka_message_errstr(message));
        return 1;
    }
    printf("%lld\n", (long long)message->offset);
    return 0;
}
